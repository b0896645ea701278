package backtest_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// listener targets the position in each message, fails on 99, and logs what it receives.
type listener struct{ log *[]string }

func (s *listener) note(c *strategy.Context, what string, n any) {
	text := fmt.Sprintf("%s %s %v holds %s", c.Now().UTC().Format("02T15:04:05.999"), what, n, c.Position(c.Instruments()[0]).Qty)
	if c.WarmingUp() {
		text += " warming"
	}
	*s.log = append(*s.log, text)
}

func (s *listener) OnStart(c *strategy.Context, _ strategy.Start) error {
	strategy.Accept(c, "target", func(c *strategy.Context, n int) error {
		if s.note(c, "message", n); n == 99 {
			return errors.New("unlucky")
		}
		c.Target(c.Instruments()[0], market.Qty(n)*market.Unit)
		return nil
	})
	return nil
}

func (s *listener) OnBar(c *strategy.Context, b feeds.Bar) error {
	s.note(c, "bar", b.Close)
	return nil
}

func listen(t *testing.T, log *[]string) backtest.Settings {
	return settings(t, "listener", "", strategy.Define("listener", func() *listener { return &listener{log} }))
}

// withSeries adds rows of "TIME,VALUE" for the topic target.
func withSeries(t *testing.T, src backtest.Source, rows ...string) backtest.Source {
	src.Messages = []backtest.MessageFile{{Name: file(t, append([]string{"time,value"}, rows...)...).Files[0], Topic: "target"}}
	return src
}

func TestMessageComesBetweenTheFillsAndTheBarOfItsInstant(t *testing.T) {
	for _, latency := range []time.Duration{0, time.Millisecond} {
		var log []string
		s := listen(t, &log)
		s.Latency = latency
		src := withSeries(t, flatBars(t, "10", "11", "12"), "2024-01-03,3", "2024-01-01,1", "2024-01-04,4", "2023-06-01,7", "2024-01-02,2")
		data, err := backtest.Survey(t.Context(), src, nil)
		if err != nil || !slices.Contains(data.Notices, "1 of 5 messages come after the end of the market data, and are not delivered") {
			t.Fatalf("Survey() = %+v, %v", data, err)
		}
		_, p := run(t, src, s)
		if !strings.HasSuffix(log[0], "message 7 holds 0 warming") {
			t.Errorf("the row before the data: %s", log[0])
		}
		scenario.Want(t, log[1:], "02T00:00:00 message 1 holds 0", "02T00:00:00 bar 10 holds 0", "03T00:00:00 message 2 holds 1",
			"03T00:00:00 bar 11 holds 1", "04T00:00:00 message 3 holds 2", "04T00:00:00 bar 12 holds 2")
		scenario.Want(t, p.texts(), "2024-01-02T00:00 buy 1 at 11", "2024-01-03T00:00 buy 1 at 12")
	}
}

func TestOrderOnAMessageNeverFillsAtAnEarlierPrice(t *testing.T) {
	bars := flatBars(t, "10", "11", "12")
	trades := file(t, "time,price,size", "2024-01-02T00:00:00Z,10,9", "2024-01-02T00:00:01Z,11,9", "2024-01-02T00:00:02Z,12,9")
	for _, c := range []struct {
		src       backtest.Source
		at, price string
	}{
		{bars, "00:00:00", "11"},
		{bars, "00:00:00.001", "12"},
		{bars, "12:00:00", "12"},
		{bars, "23:59:59.999999999", "12"},
		{trades, "00:00:00.5", "11"},
		{trades, "00:00:01", "12"},
	} {
		for _, latency := range []time.Duration{0, time.Millisecond} {
			s := listen(t, new([]string))
			s.Latency = latency
			if _, p := run(t, withSeries(t, c.src, "2024-01-02T"+c.at+"Z,1"), s); len(p.fills) != 1 || p.fills[0].Price.String() != c.price {
				t.Errorf("message at %s, latency %v: fills %q, want one at %s", c.at, latency, p.texts(), c.price)
			}
		}
	}
}

func TestMessagesOutsideThePeriodDoNotTrade(t *testing.T) {
	var log []string
	s := listen(t, &log)
	s.From, s.Until = market.StampOf(start.AddDate(0, 0, 2)), market.StampOf(start.AddDate(0, 0, 4))
	result, _ := run(t, withSeries(t, flatBars(t, "10", "11", "12", "13", "14"), "2024-01-02T23:00Z,1", "2024-01-05T00:00Z,2"), s)
	log = slices.DeleteFunc(log, func(line string) bool { return strings.Contains(line, "bar") })
	if scenario.Want(t, log, "02T23:00:00 message 1 holds 0 warming"); result.Intents != 0 {
		t.Errorf("%d orders, want none", result.Intents)
	}
}

// relay passes each message through a child, and then targets its position.
type relay struct{}

func (*relay) OnStart(c *strategy.Context, _ strategy.Start) error {
	back := strategy.Inbox(c, "back", func(c *strategy.Context, n int) error {
		c.Target(c.Instruments()[0], market.Qty(n)*market.Unit)
		return nil
	})
	child := strategy.Spawn(c, "sum", func() actors.Actor[int] {
		sum := 0
		return actors.Func[int](func(_ *actors.Context[int], n int) error { sum += n; return back.Tell(sum) })
	})
	strategy.Accept(c, "target", func(c *strategy.Context, n int) error { child.Tell(c, n); return nil })
	return nil
}

func TestWarmupMessageReachesNoChild(t *testing.T) {
	s := settings(t, "relay", "", strategy.Define("relay", func() *relay { return &relay{} }))
	_, p := run(t, withSeries(t, flatBars(t, "10", "11", "12"), "2023-06-01,7", "2024-01-01,1"), s)
	scenario.Want(t, p.texts(), "2024-01-02T00:00 buy 1 at 11")
}

func TestMessageThatCrashesIsReportedAndNotRepeated(t *testing.T) {
	result, p := run(t, withSeries(t, flatBars(t, "10", "11", "12"), "2024-01-02T01:00Z,99", "2024-01-02T01:00Z,5", "2024-01-02T02:00Z,1"), listen(t, new([]string)))
	if text := strings.Join(result.Warnings, " "); len(result.Failures) != 1 || result.Failures[0].Count != 1 || !strings.Contains(text, "not handled: 2.") || !strings.Contains(text, "line 2") {
		t.Errorf("failures %+v and warnings %q, want one failure and two messages lost", result.Failures, text)
	}
	scenario.Want(t, p.texts(), "2024-01-03T00:00 buy 1 at 12")
}

func TestBadMessageIsReportedBeforeAnythingIsPlayed(t *testing.T) {
	for line, want := range map[string]string{
		`"topic": "other"`:                   `line 2: no strategy accepts the topic "other"; listener accepts target`,
		`"topic": "target", "data": 1.5`:     "line 2: strategy listener: invalid data for topic target: found 1.5, want an integer",
		`"topic": "target", "strategy": "x"`: `line 2: strategy "x" is not in this run`,
	} {
		var log []string
		src := flatBars(t, "10", "11")
		name := file(t, `{"time": "2024-01-01", "topic": "target", "data": 1, "strategy": "listener"}`, `{"time": "2030-01-01", `+line+"}").Files[0]
		src.Messages = []backtest.MessageFile{{Name: name}}
		if _, err := backtest.Run(t.Context(), backtest.Config{Source: src, Settings: listen(t, &log)}); err == nil || !strings.Contains(err.Error(), name+": "+want) || log != nil {
			t.Errorf("error %v after %q, want %s", err, log, want)
		}
	}
}

func TestLaterMessagesChangeNothingEarlier(t *testing.T) {
	const bars, shared = 60, 20
	prices := randomWalk(t, bars, time.Minute)
	for seed := *firstSeed; seed < *firstSeed+soak.N[uint64](3, 200); seed++ {
		var logs [3][]string // the rows; the same without bar runs; other later rows
		for n := range logs {
			r, at, rows := rand.New(rand.NewPCG(seed, 1)), start, []string{}
			for i := range 2 * shared {
				if i == shared {
					at, r = at.Add(time.Minute), rand.New(rand.NewPCG(seed, uint64(2+n/2)))
				}
				at = at.Add([]time.Duration{0, time.Millisecond, 30 * time.Second, at.Truncate(time.Minute).Add(time.Minute).Sub(at)}[r.IntN(4)])
				rows = append(rows, fmt.Sprintf("%s,%d", at.Format(time.RFC3339Nano), i*(1-2*r.IntN(2))))
			}
			data, err := backtest.Survey(t.Context(), withSeries(t, prices, rows...), nil)
			if err != nil {
				t.Fatal(err)
			}
			if n == 1 {
				data.DisableBarRuns()
			}
			if result, err := data.Run(t.Context(), listen(t, &logs[n])); err != nil || result.Fills == 0 {
				t.Fatalf("seed %d: %d fills, error %v", seed, result.Fills, err)
			}
		}
		cut := func(log []string) []string {
			last := slices.IndexFunc(log, func(line string) bool {
				return strings.Contains(line, fmt.Sprint(shared-1, " holds")) && strings.Contains(line, "message")
			})
			return log[:last+2] // and the next bar
		}
		if !slices.Equal(logs[0], logs[1]) || !slices.Equal(cut(logs[0]), cut(logs[2])) || slices.Equal(logs[0], logs[2]) {
			t.Errorf("seed %d: events\n%q\nwithout bar runs\n%q\nwith other later rows\n%q", seed, logs[0], logs[1], logs[2])
		}
	}
}
