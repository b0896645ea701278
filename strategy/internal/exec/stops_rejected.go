package exec

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// This file lets a strategy cancel a stop that the venue has rejected. The order manager retries
// such a stop, although the blotter no longer lists it.

// rejectedStops lists the plain stops that have left the blotter as rejected, and that the order
// manager may still retry. It is not stored, because a start finds them in the blotter again.
type rejectedStops []rejectedStop

type rejectedStop struct {
	instrument market.Instrument
	key        risk.Cause
}

// maxRejectedStops bounds the list. The oldest go first: they have given way to later stops.
const maxRejectedStops = 1024

func (r *rejectedStops) add(s rejectedStop) {
	*r = append((*r)[max(0, len(*r)+1-maxRejectedStops):], s)
}

// take removes the stops that match, and returns them.
func (r *rejectedStops) take(match func(rejectedStop) bool) (taken []rejectedStop) {
	*r = slices.DeleteFunc(*r, func(s rejectedStop) bool {
		matches := match(s)
		if matches {
			taken = append(taken, s)
		}
		return matches
	})
	return taken
}

// trackRejectedStop handles the event e, which has ended a stop order or opened it again.
func (x *Executor) trackRejectedStop(e *orders.Event) {
	s := rejectedStop{e.Instrument, e.Cause}
	x.rejectedStops.take(func(other rejectedStop) bool { return other == s })
	if e.Status != orders.StatusRejected || !x.run.CommitsState() || !ordersAwaitOpen(x.run) || x.brackets.Placed(e) {
		return
	}
	x.rejectedStops.add(s)
	if x.holdsCancel(s.instrument, s.key) {
		x.cancelRejected(func(other rejectedStop) bool { return other == s })
	}
}

// cancelRejected ends the rejected stops that match, and reports whether there were any.
func (x *Executor) cancelRejected(match func(rejectedStop) bool) bool {
	taken := x.rejectedStops.take(match)
	for _, s := range taken {
		x.holdStopCancel()
		if err := x.run.Route(s.instrument).Desk.Cancel(x.run.Config.Name, s.key); err != nil {
			x.rejectedStops.add(s)
			x.run.Log.Error("failed to submit cancel request", "err", err, "decision", orderkey.Text(s.key))
		}
	}
	return len(taken) > 0
}

// mayEndRejected reports whether the current handler may end s, by the rules for open stops.
func (x *Executor) mayEndRejected(s rejectedStop) bool {
	return x.run.Trading() && !x.run.Repeating() && !x.StateLost() && !x.protectsLaterFill(s.instrument)
}
