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
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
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

// markLog is an Observer that logs its calls.
type markLog struct{ log *[]string }

func (markLog) Start([]market.Contract, risk.Currencies) {}
func (l markLog) Fill(f backtest.Fill)                   { *l.log = append(*l.log, fmt.Sprint(f)) }
func (l markLog) Mark(at market.Timestamp, contract int, price market.Price) {
	*l.log = append(*l.log, fmt.Sprint(at, contract, price))
}

func TestBarRunsOnOneSeriesChangeNoEvent(t *testing.T) {
	src := randomWalk(t, 600, time.Minute)
	for seed := range uint64(4) {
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
			s := barSettings(t, func(c *strategy.Context, _ int, b feeds.Bar) error {
				q, _ := c.Quote(b.Instrument)
				logs[n] = append(logs[n], fmt.Sprint(c.Now(), c.BarLength(), b, q, c.Position(b.Instrument)))
				switch c.Rand().IntN(20) {
				case 0:
					c.Target(b.Instrument, market.Qty(c.Rand().IntN(3)-1)*market.Unit)
				case 1:
					logs[n] = append(logs[n], c.Buy(b.Instrument, market.Unit, strategy.Limit(b.Low)).String())
				case 2, 3:
					c.CancelAll()
				}
				return nil
			})
			s.Seed, s.Observer = seed, markLog{&logs[n]}
			if seed%2 == 1 {
				s.From, s.Until = data.Start+market.Timestamp(time.Hour), data.End-market.Timestamp(time.Hour)
			}
			if results[n], err = data.Run(t.Context(), s); err != nil {
				t.Fatal(err)
			}
		}
		with, without := results[0], results[1]
		if !slices.Equal(logs[0], logs[1]) {
			t.Errorf("seed %d: events with bar runs:\n%s\nwithout:\n%s", seed, strings.Join(logs[0], "\n"), strings.Join(logs[1], "\n"))
		}
		if !reflect.DeepEqual(with.ReplaySummary, without.ReplaySummary) || with.Rows != without.Rows || with.End != without.End || with.Fills == 0 {
			t.Errorf("seed %d: result with bar runs = %+v, without = %+v", seed, with, without)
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
