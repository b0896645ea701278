package backtest

import (
	"cmp"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// This file limits the orders of a strategy test to its cash and to the volume of its bars, as in a backtest.

// limitCash creates the follower that holds the cash account. It outlives a simulated process kill.
func (t *testRun) limitCash() (err error) {
	s := Settings{Latency: sim.PaperLatency}
	if !t.cfg.Borrow {
		s.Cash = cmp.Or(t.cfg.Cash, config.DefaultCash())
	}
	t.funds, err = newFollower(&s, t.plan, func() market.Timestamp { return market.StampOf(t.sys.Now()) })
	return err
}

// connectVenue gives the script the feed of the paper venue.
func (t *testRun) connectVenue() {
	feed := t.venue().Feed()
	t.script.venue = feed
	t.script.beforeBars = func(bars []feeds.Bar) {
		together := make([]closedBar, len(bars))
		for n, b := range bars {
			together[n] = closedBar{b, &series{contract: t.funds.index[b.Instrument], venue: feed}}
		}
		t.funds.cash.fund(together)
	}
	for _, step := range t.cfg.Script {
		for _, e := range step.Events {
			if b, ok := e.(feeds.Bar); ok && b.Volume > 0 && !t.cfg.IgnoreVolume {
				feed.LimitToVolume(b.Instrument, func(market.Timestamp) bool { return true })
			}
		}
	}
}
