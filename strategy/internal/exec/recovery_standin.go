package exec

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file takes over from a stand-in (run.Config.StandIn). That is a run without handlers, which
// continues the stored exits while the strategy is down, and stores nothing. The next run therefore
// loads the same exits, and has to recognise what the stand-in has sent for them: a plain order by
// its own key, and the order of a target by the first byte of its key.

// adoptStandInOrder makes the open order of a stand-in in i, if there is one, that of the target t.
func (x *Executor) adoptStandInOrder(i market.Instrument, t *target.Stored) {
	for _, w := range x.run.Blotter.In(i) {
		if orderkey.SentByStandIn(w.Key) && !w.Closing {
			t.Order = w.Key
			t.Rests = t.Price != 0
			t.Cancelling = false
			t.PlacedAt = market.StampOf(x.run.Now)
		}
	}
}

// AdoptSentOrders marks the stored orders as sent that a stand-in has sent since the last commit.
// The shell calls it after LoadWaiting.
func (x *Executor) AdoptSentOrders(missed []blotter.Unprocessed) {
	if x.run.KeepsExits() && x.opening.active() {
		x.opening.adoptSent(missed)
	}
}
