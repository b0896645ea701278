package backtest_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/strategy"
)

// barGambler is a gambler that takes only bars, bets on a fifth of them, and fails now and then.
type barGambler struct {
	g     gambler
	child strategy.Child[uint64]
}

func (s *barGambler) OnStart(c *strategy.Context, _ strategy.Start) error {
	inbox := strategy.Inbox(c, "child", func(c *strategy.Context, sum uint64) error {
		s.g.log(c, sum)
		return s.g.bet(c)
	})
	s.child = strategy.Spawn(c, "sum", func() actors.Actor[uint64] {
		var sum uint64
		return actors.Func[uint64](func(_ *actors.Context[uint64], n uint64) error {
			if sum += n; sum%7 == 0 {
				panic("unlucky")
			}
			return inbox.Tell(sum)
		})
	})
	c.Every("bet", 7*time.Minute) // due together with a bar, at least after a restart
	return nil
}

func (s *barGambler) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	s.g.log(c, "timer")
	return s.g.bet(c)
}

func (s *barGambler) OnBar(c *strategy.Context, b feeds.Bar) error {
	q, _ := c.Quote(b.Instrument)
	s.g.log(c, []any{b, q})
	if b.Seq%23 == 0 {
		s.child.Tell(c, b.Seq)
	}
	switch {
	case b.Seq%211 == 0:
		return errors.New("unlucky")
	case b.Seq%307 == 0:
		panic("unlucky")
	case c.Rand().IntN(5) == 0:
		return s.g.bet(c)
	case c.Rand().IntN(5) == 0:
		c.CancelAll()
	}
	return nil
}

func (s *barGambler) OnOrder(c *strategy.Context, e strategy.OrderEvent) error {
	return s.g.OnOrder(c, e)
}

func TestBarRunsChangeNoEvent(t *testing.T) {
	const minutes = 250
	for seed := *firstSeed; seed < *firstSeed+soak.N[uint64](3, 200); seed++ {
		var lines []string
		for n, line := range rowKinds[0].lines(seeded(seed), minutes, minutes, 0) {
			lines = append(lines, line)
			for _, symbol := range []string{",C,", ",D,"}[:n%3] { // two to four bars end together
				if strings.Contains(line, ",B,") {
					lines = append(lines, strings.Replace(line, ",B,", symbol, 1))
				}
			}
		}
		src := file(t, lines...)
		var logs [2][]string
		var results [2]backtest.Result
		for n := range logs {
			data, err := backtest.Survey(t.Context(), src, nil)
			if err != nil {
				t.Fatal(err)
			}
			if n == 1 {
				data.DisableBarRuns()
			}
			s := settings(t, "gambler", "", strategy.Define("gambler", func() *barGambler {
				return &barGambler{g: gambler{func(c *strategy.Context, what any) {
					logs[n] = append(logs[n], fmt.Sprintf("%s %+v", c.Now().UTC(), what))
				}}}
			}))
			s.Seed = seed / 2
			if results[n], err = data.Run(t.Context(), s); err != nil {
				t.Fatal(err)
			}
		}
		if !slices.Equal(logs[0], logs[1]) {
			t.Errorf("seed %d: events with bar runs:\n%s\nwithout:\n%s", seed, strings.Join(logs[0], "\n"), strings.Join(logs[1], "\n"))
		}
		with, without := results[0], results[1]
		if !reflect.DeepEqual(with.ReplaySummary, without.ReplaySummary) {
			t.Errorf("seed %d: result with bar runs = %+v, without = %+v", seed, with, without)
		}
		if with.Fills == 0 || len(with.Failures) == 0 || with.Steps() > without.Steps()-minutes {
			t.Errorf("seed %d: %d fills, failures %v, and %d steps against %d; the test proves nothing",
				seed, with.Fills, with.Failures, with.Steps(), without.Steps())
		}
	}
}

func TestCancellationStopsABarRun(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	const cancelAt, most = 100, 1200
	played := 0
	s := barSettings(t, func(*strategy.Context, int, feeds.Bar) error {
		if played++; played == cancelAt {
			cancel()
		}
		return nil
	})
	_, err := backtest.Run(ctx, backtest.Config{Source: randomWalk(t, 5000, time.Minute), Settings: s})
	if !errors.Is(err, context.Canceled) || played > cancelAt+most {
		t.Errorf("Run() = %v after %d bars, want context.Canceled within %d bars of bar %d", err, played, most, cancelAt)
	}
}
