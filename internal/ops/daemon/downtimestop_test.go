package daemon_test

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// stopWatcher runs commands, and keeps the kinds of its order events since the last start.
type stopWatcher struct{ log *stopLog }

type stopLog struct {
	sync.Mutex
	command func(*strategy.Context)
	kinds   []string
}

func (s *stopWatcher) OnStart(c *strategy.Context, _ strategy.Start) error {
	s.log.Lock()
	defer s.log.Unlock()
	s.log.kinds = nil
	c.Every("command", time.Second)
	return nil
}

func (s *stopWatcher) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	s.log.Lock()
	defer s.log.Unlock()
	callIfSet(s.log.command, c)
	s.log.command = nil
	return nil
}

func (s *stopWatcher) OnOrder(_ *strategy.Context, e strategy.OrderEvent) error {
	s.log.Lock()
	defer s.log.Unlock()
	s.log.kinds = append(s.log.kinds, e.Kind)
	return nil
}

func TestStopThatFillsInDowntimeIsNotReportedAbsent(t *testing.T) {
	for venue, tc := range map[string]struct {
		with func(*testing.T, int, func(*trader), ...string)
		in   market.Instrument
	}{"alpaca": {withStocks, stock(0)}, "binance": {withCoins, coin(0)}} {
		for name, end := range map[string]func(*trader){
			"kill": func(r *trader) { r.Kill(n1) },
			"stop": func(r *trader) { r.Stop(n1) },
		} {
			t.Run(venue+" "+name, func(t *testing.T) {
				tc.with(t, 1, func(r *trader) { fillStopInDowntime(r, tc.in, end) },
					"strategies: [{use: manual}]", "orders: {keep_stops: true}\nstrategies: [{use: watcher}]")
			})
		}
	}
}

func fillStopInDowntime(r *trader, i market.Instrument, end func(*trader)) {
	log := &stopLog{}
	r.defs = []strategy.Def{strategy.Define("watcher", func() *stopWatcher { return &stopWatcher{log} })}
	r.start()
	for _, command := range []func(*strategy.Context){
		func(c *strategy.Context) { c.Buy(i, 10*share) },
		func(c *strategy.Context) { c.Sell(i, 10*share, strategy.StopAt(97*dollar)) },
	} {
		log.Lock()
		log.command = command
		log.Unlock()
		r.Pass(3 * time.Second)
	}
	end(r)
	r.must(r.Move(i.Symbol(), 9_690*cent))
	r.expect(i, time.Minute, "holds 0")
	r.start()
	r.Pass(10 * time.Second)
	r.expectHealthy()
	log.Lock()
	defer log.Unlock()
	if want := []string{"unknown", "fill", "resolved", "closed"}; !slices.Equal(log.kinds, want) {
		r.t.Errorf("OnOrder got %q, want %q", log.kinds, want)
	}
}
