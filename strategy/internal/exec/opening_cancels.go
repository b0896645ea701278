package exec

import (
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/opening"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file holds back the cancel of a protective stop at a closed market. A venue may leave that
// cancel pending until the open and take no other stop meanwhile, so the position would have none
// if no node runs at the open. The stop therefore stays:
//
//   - until the market trades, while a new stop waits to succeed it;
//   - otherwise until shortly before the open, because any handler may yet request a successor.
//
// If no node runs by then, the stop stays: an unwanted sale is bounded, and an unprotected position
// is not. An old stop is one whose cancel is held back, and its successor is a new stop that waits
// on the same side.

// The bounds of how long before the open a cancel without a successor is sent.
const (
	minCancelLead = 10 * time.Second
	maxCancelLead = 10 * time.Minute // some exchanges take no cancels just before the open
)

// heldCancel is the cancel of a stop that has not been sent.
type heldCancel struct {
	stop risk.Cause
	due  market.Timestamp // unless a successor waits
}

// cancelTime returns when to send a cancel that was requested at now. That is before the given open
// by a quarter of the time until then, within minCancelLead and maxCancelLead.
func cancelTime(now, open time.Time) time.Time {
	return open.Add(-min(max(open.Sub(now)/4, minCancelLead), maxCancelLead))
}

// isOvernightStop reports whether w is a protective stop at a closed market.
func (op *waitingOrders) isOvernightStop(w *blotter.Working) bool {
	return w.StopPrice != 0 && !w.Closing && op.run.CommitsState() && ordersAwaitOpen(op.run) && op.run.Trading() &&
		op.run.Blotter.Protects(w) && op.closedAt(w.Instrument, market.StampOf(op.run.Now))
}

// defersCancel holds back the cancel of d if that is a protective stop at a closed market, and
// reports whether it is.
func (op *waitingOrders) defersCancel(d risk.Cause) bool {
	w := op.run.Blotter.Order(d)
	if w == nil || !op.isOvernightStop(w) {
		return false
	}
	i := w.Instrument
	if op.holdsCancel(i, d) {
		return true
	}
	due := op.run.Now // a venue that takes a second stop needs no time for a later handler
	if op.run.Route(i).NoReversal {
		due = cancelTime(op.run.Now, request.AfterOpenTime(op.run.Config.Calendars[i], op.run.Now, 0))
	}
	q := op.queue(i)
	q.cancels = append(q.cancels, heldCancel{d, market.StampOf(due)})
	op.markStopsChanged(i)
	op.noteChange(i)
	return true
}

// CancelOrDefer is Cancel, except that it holds back the cancel of a protective stop at a closed
// market. Package bracket calls it for its stops.
func (x *Executor) CancelOrDefer(d risk.Cause) {
	if !x.opening.defersCancel(d) {
		x.Cancel(d)
	}
}

// holdsCancel reports whether the cancel of the order d in i is held back.
func (op *waitingOrders) holdsCancel(i market.Instrument, d risk.Cause) bool {
	q := op.of[i]
	return q != nil && slices.ContainsFunc(q.cancels, func(c heldCancel) bool { return c.stop == d })
}

func (x *Executor) holdsCancel(i market.Instrument, d risk.Cause) bool {
	return x.opening.holdsCancel(i, d)
}

// hasOldStop reports whether an open stop on the side of in has a cancel that is held back.
func (op *waitingOrders) hasOldStop(in *risk.Intent) bool {
	return slices.ContainsFunc(op.run.Blotter.In(in.Instrument), func(w *blotter.OpenOrder) bool {
		return w.Side == in.Side && !w.Closing && op.holdsCancel(w.Instrument, w.Key)
	})
}

// successors returns the waiting stops that can take the place of w.
func (op *waitingOrders) successors(w *blotter.Working) []*opening.Order {
	return slices.DeleteFunc(slices.Clone(op.in(w.Instrument)), func(o *opening.Order) bool {
		return !o.MayReplaceStop() || o.Intent.Side != w.Side
	})
}

// sendCancels sends the cancels in i that are due. state is the result of marketState.
func (op *waitingOrders) sendCancels(i market.Instrument, state string) {
	op.dropCancels(i, func(c heldCancel, w *blotter.Working) bool {
		next := op.successors(w)
		// Without a successor, the cancel is due at its time. With one, it is due once the market
		// trades (state is "") and the stop may be lifted.
		due := market.StampOf(op.run.Now) >= c.due && !op.run.Config.StandIn // no handler could place a successor
		if len(next) > 0 {
			due = state == "" && op.exec.mayLiftStops(i, w.Side)
		}
		if !due {
			return false
		}
		op.exec.Cancel(c.stop)
		// An earlier kill switch or adjustment must not end what alone protects the position now.
		for _, o := range next {
			o.Final = ""
			o.Since = market.StampOf(op.run.Now)
			o.Requested = op.run.Instant
		}
		return w.Closing
	})
}

// keepOldStops handles the end of the waiting stop o outside live trading, which must leave the old
// stops. A missed bar cancels them only for another; OnStart and OnStop never do.
func (op *waitingOrders) keepOldStops(o *opening.Order) {
	var kept []risk.Cause
	op.dropCancels(o.Intent.Instrument, func(c heldCancel, w *blotter.Working) bool {
		keeps := w.Side == o.Intent.Side && len(op.successors(w)) == 0
		if keeps && op.run.Source == run.SourceMissed {
			kept = append(kept, c.stop)
		}
		return keeps
	})
	for _, d := range kept {
		op.exec.CancelOrder(d)
	}
}

// keepPositionStop takes back the held cancel of the stop of Protect in i, and reports whether
// there was one. That cancel would end the level which is now set again.
func (op *waitingOrders) keepPositionStop(i market.Instrument) (kept bool) {
	if op.of[i] != nil {
		op.dropCancels(i, func(c heldCancel, _ *blotter.Working) bool {
			ofLevel := stoprule.IsPositionKey(c.stop)
			kept = kept || ofLevel
			return ofLevel
		})
	}
	return kept
}

// keepStops takes back the cancels on one side of i that wait for the open and for no successor,
// and reports whether any stop there is still open.
func (op *waitingOrders) keepStops(i market.Instrument, side market.Side) (open bool) {
	if op.of[i] != nil {
		op.dropCancels(i, func(_ heldCancel, w *blotter.Working) bool {
			open = open || w.Side == side
			return w.Side == side && len(op.successors(w)) == 0
		})
	}
	return open
}

// dropCancels removes the cancels in i for which done is true, and those of orders that are ending.
func (op *waitingOrders) dropCancels(i market.Instrument, done func(heldCancel, *blotter.Working) bool) {
	q := op.of[i]
	before := len(q.cancels)
	q.cancels = slices.DeleteFunc(slices.Clone(q.cancels), func(c heldCancel) bool {
		w := op.run.Blotter.Order(c.stop)
		return w == nil || w.Closing || done(c, w)
	})
	if len(q.cancels) < before {
		op.noteChange(i)
	}
}
