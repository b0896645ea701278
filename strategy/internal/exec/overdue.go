package exec

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file holds the part of shell_overdue.go that concerns requests.

// PlaceEarly is place for a timer's handler that runs without bars. It reports whether the order was buffered.
func (x *Executor) PlaceEarly(in *risk.Intent, o *request.Options, needsBars bool) (d risk.Cause, accepted bool) {
	if needsBars {
		e := request.Order{Intent: *in, Key: x.run.NextKey()}
		x.refuse(e, request.ReasonWarmingUp)
		return e.Key, false
	}
	before := len(x.effects) + len(x.laterLegs) + x.opening.addedNow()
	d = x.Place(in, o)
	return d, len(x.effects)+len(x.laterLegs)+x.opening.addedNow() > before
}

// ExitsSince returns the reductions that were set since the given instant and are still under way.
func (x *Executor) ExitsSince(instant int64) map[market.Instrument]MissedTarget {
	exits := map[market.Instrument]MissedTarget{}
	for _, i := range x.run.Instruments {
		a := x.goalsOf(i)[0]
		if a == nil {
			continue
		}
		w, held := a.target(), x.run.Blotter.Position(i)
		if w.Active && w.Requested >= instant && w.Weight == 0 && (held > w.Qty && w.Qty >= 0 || held < w.Qty && w.Qty <= 0) {
			exits[i] = MissedTarget{Qty: w.Qty, Price: w.Price}
		}
	}
	return exits
}

// MergeMissed applies the missed bars to the targets that have resumed before them. The given exits are
// more recent than those bars.
func (x *Executor) MergeMissed(exits map[market.Instrument]MissedTarget) {
	for _, i := range x.run.Instruments {
		a := x.goalsOf(i)[0]
		if exit, ok := exits[i]; ok {
			x.downtime.keepExit(i, exit)
		} else if x.keepsTarget(i) {
			x.downtime.dropTarget(i)
		} else if a != nil && a.target().Active && x.downtime.replaces(i, a.target()) {
			x.finish(i, request.EndedCancelled)
		}
	}
}
