package exec

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/opening"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file supports a refill: the catch-up, in a running strategy, of the bars that a feed outage
// has withheld. Its missed bars must not withdraw an exit, because a handler may have requested
// that exit after them.

// inMissedRefill reports whether the handler has a missed bar of a feed outage.
func inMissedRefill(s *run.State) bool { return s.Source == run.SourceMissed && s.Startup.Refilling() }

// keepsTarget reports whether a refill leaves the target in i alone: it reduces the position, and
// the missed bars have asked for no exit that replaces it.
func (x *Executor) keepsTarget(i market.Instrument) bool {
	if !x.run.Startup.Refilling() {
		return false
	}
	a, held := x.goalsOf(i)[targetSlot], x.run.Blotter.Position(i)
	if a == nil {
		return false
	}
	w := a.target()
	left := signed.ReducedBy(held, signed.Side(w.Qty-held), signed.Abs(w.Qty-held))
	if !w.Active || w.Final != "" || left == held {
		return false
	}
	// A target at the market also stays if it leaves no more than the missed exit would.
	return !x.downtime.exits(i) || w.Price == 0 && w.Weight == 0 && signed.Abs(left) <= signed.Abs(x.downtime.position(i))
}

// keepsWaitingExit reports whether the missed target in i would only withdraw a plain exit that
// waits.
func (x *Executor) keepsWaitingExit(i market.Instrument) bool {
	return inMissedRefill(x.run) && !x.downtime.exits(i) && slices.ContainsFunc(x.opening.in(i), (*opening.Order).IsExit)
}

// ignoresCancelAll is ignoresCancel for CancelAll.
func (x *Executor) ignoresCancelAll(w *blotter.Working) bool {
	held := x.run.Blotter.Position(w.Instrument)
	return x.ignoresCancel(w) || inMissedRefill(x.run) && held != 0 && w.Side != signed.Side(held)
}

// TargetSetAt returns when the target was set whose order e is about, or 0. The shell calls it for
// each live fill, which a later refill may need.
func (x *Executor) TargetSetAt(e *orders.Event) market.Timestamp {
	if a := x.goalsOf(e.Instrument)[targetSlot]; a != nil && a.hasOrder() && a.order == e.Cause {
		return x.run.WallOf(a.target().Requested)
	}
	return 0
}

// NoteTargetFill marks e as the fill of a target from before the missed bars. It then does not void
// their targets, which replace that one. The shell calls it before a refill.
func (x *Executor) NoteTargetFill(e *orders.Event) {
	x.downtime.setTargetOrder(e.Instrument, e.Cause)
}
