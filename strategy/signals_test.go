package strategy_test

import (
	"slices"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/strategy"
)

// endlessSignals is a SignalRouter that has two more signals whenever it is asked.
type endlessSignals struct {
	rig    *rig
	rounds int
}

func (*endlessSignals) Subscribe([]string)     {}
func (*endlessSignals) Publish(string, string) {}

func (e *endlessSignals) Queued() int {
	if e.rounds--; e.rounds > 0 {
		if err := e.rig.to.Tell(strategy.SignalsQueued()); err != nil {
			e.rig.t.Error(err)
		}
	}
	return 2
}

func (*endlessSignals) Next(handle func(strategy.Signal) error) error {
	return handle(strategy.Signal{Topic: "t"})
}

type signalCounter struct{ events []string }

func (s *signalCounter) OnTrade(*strategy.Context, feeds.Trade) error {
	s.events = append(s.events, "trade")
	return nil
}

func (s *signalCounter) OnSignal(*strategy.Context, strategy.Signal) error {
	s.events = append(s.events, "signal")
	return nil
}

func TestSignalsAndMarketDataDoNotDisplaceEachOther(t *testing.T) {
	router, u := &endlessSignals{rounds: 2}, &signalCounter{}
	r := newRig(t, func(r *rig) {
		r.box.Lanes[mailbox.Data-1].Cap = r.box.MaxKeys + 2
		r.cfg.Signals, router.rig = router, r
	})
	r.start(u, strategy.State{})
	feed := strategy.Inlet(r.to, 0, r.cfg.Contracts, strategy.NeedsOf(u))
	if err := r.to.Tell(strategy.SignalsQueued()); err != nil {
		t.Fatal(err)
	}
	feed.Trade(trade(acme, 1))
	feed.Trade(trade(acme, 2)) // the mailbox is full when the second round is announced
	r.settle()
	if want := []string{"signal", "signal", "trade", "trade", "signal", "signal"}; !slices.Equal(u.events, want) {
		t.Errorf("events = %v, want %v", u.events, want)
	}
}
