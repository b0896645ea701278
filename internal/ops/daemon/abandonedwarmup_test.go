package daemon_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/strategy"
)

// runCounter takes a second for each bar, and counts those of its first run and of later ones.
type runCounter struct {
	first, later *atomic.Int32
	bars         *atomic.Int32
}

func (s *runCounter) OnStart(_ *strategy.Context, start strategy.Start) error {
	s.bars = s.later
	if start.Epoch == 1 {
		s.bars = s.first
	}
	return nil
}

func (s *runCounter) OnBar(*strategy.Context, feeds.Bar) error {
	s.bars.Add(1)
	<-time.After(time.Second)
	return nil
}

func TestAbandonedRunDoesNotContinueItsWarmUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const pastBars = 30
		broker := nodetest.NewBinance(t, 1)
		symbol := broker.Exchange.Listings()[0].Contract.Instrument.Symbol()
		for n := pastBars; n > 0; n-- {
			broker.AddPastTrade(symbol, time.Now().Add(-time.Duration(n)*time.Minute), 100*dollar, 100)
		}
		var first, later atomic.Int32
		slow := strategy.Define("slow", func() *runCounter { return &runCounter{first: &first, later: &later} })
		c := nodetest.New(t, nodetest.Setup{
			Members: []string{n1}, Venues: []nodetest.Venue{broker},
			Defs: func(*nodetest.Process) []strategy.Def { return []strategy.Def{slow} },
			File: func(id string) string {
				return broker.Keys(id, n1) + "instruments: [" + broker.Instruments("") + "]\n" +
					"strategies: [{use: slow, bars: 1m}]\n" +
					"risk: {first_open: auto,\n" +
					"  preset: {name: standard, max_order_value: 5000, max_position_value: 5000, max_daily_loss: 100}}\n"
			},
		})
		c.Start(n1)
		c.Until("the third bar", time.Minute, func() bool { return first.Load() == 3 })
		if err := c.Process(n1).System().Abandon("strategies/slow/strategy", 1); err != nil {
			t.Fatal(err)
		}
		c.Until("the next run's warm-up", 2*time.Minute, func() bool { return later.Load() >= pastBars })
		c.Pass(2 * time.Second)
		if got := first.Load(); got != 3 {
			t.Errorf("the abandoned run has handled %d bars, want 3", got)
		}
	})
}
