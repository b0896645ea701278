package e2e_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// resetter holds one share with a stop of its own, and rests one order. It takes bars, so its start
// waits for the venue's history. Some variants cancel the stop in OnStart, and some of those then fail.
type resetter struct {
	hazard[hazardState]
}

func (s *resetter) OnStart(c *strategy.Context, start strategy.Start) error {
	c.SubscribeBars(time.Minute)
	switch {
	case strings.HasPrefix(variant(), "sweeps"):
		c.CancelAll()
	case strings.HasPrefix(variant(), "cancels"):
		for _, w := range c.Working(c.Instruments()[0]) {
			c.Cancel(w.Decision)
		}
	}
	return s.hazard.OnStart(c, start)
}

func (*resetter) OnBar(*strategy.Context, feeds.Bar) error { return nil }

// OnGate is the last call of a warm-up.
func (*resetter) OnGate(*strategy.Context, strategy.Gate) error {
	if strings.HasSuffix(variant(), "and fails") {
		return errors.New("the warm-up has failed")
	}
	return nil
}

func (s *resetter) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	for n, i := range c.Instruments() {
		q, err := c.Quote(i)
		if err != nil || c.Gate(i).Mode != risk.Open || len(c.Working(i)) > 0 {
			continue
		}
		away := 300 * c.Contract(i).Tick
		switch held := c.Position(i).Qty; {
		case n > 0:
			c.Buy(i, market.Unit, strategy.Limit(q.Bid.Price-away/6))
		case held > 0:
			c.Sell(i, held, strategy.StopAt(q.Bid.Price-away))
		case held < 0:
			c.Buy(i, -held, strategy.StopAt(q.Ask.Price+away))
		case s.Short:
			c.Sell(i, market.Unit, strategy.Once("entry"))
		default:
			c.Buy(i, market.Unit, strategy.Once("entry"))
		}
	}
	return nil
}

func TestStopThatOnStartCancelsStaysUntilTheWarmUpSucceeds(t *testing.T) {
	t.Parallel()
	for params, held := range map[string]market.Qty{"short: false": market.Unit, "short: true": -market.Unit} {
		t.Run(params, func(t *testing.T) {
			r := newWorkerRun(t, "long, use: hazard", "long, use: resetter, bars: 1m", "params: {file:", "params: {"+params+", file:")
			for _, how := range []string{"cancels", "sweeps"} {
				r.reload(how+" and fails", 1, "the warm-up has failed")
				r.report("long")
				r.expectUnharmed()

				r.reload(how, 0, "strategy long runs build")
				before := r.stops
				r.await("a new stop replaces the cancelled one", func() bool {
					r.stops = r.openOrders(market.Stop)
					return len(r.stops) == 2 && !slices.Equal(r.stops, before)
				})
				r.reload("first", 0, "strategy long runs build")
				r.expectUnharmed()
			}
			if got := r.held("ACME"); got != held {
				t.Errorf("the venue holds %s, want %s", got, held)
			}
		})
	}
}
