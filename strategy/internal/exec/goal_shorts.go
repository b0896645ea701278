package exec

import (
	"errors"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/signed"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file applies a venue's rules about short positions to targets, and marks the targets of a
// Rebalance that hedge each other.

// onLotOfSide returns the position qty, rounded towards zero to what the venue can hold on that
// side.
func (x *Executor) onLotOfSide(i market.Instrument, qty market.Qty) market.Qty {
	if qty%market.Unit == 0 || !x.run.KeepsExits() {
		return qty
	}
	terms := x.run.ExitTerms(i)
	lot := terms.LongLot
	if qty < 0 {
		lot = terms.ShortLot
	}
	return qty - qty%max(lot, 1)
}

// pairLegs sets what the targets of a Rebalance with short positions have in common. If the venue
// forbids one of its short sales, none of them adds to a position. Otherwise its long and short
// legs hedge each other.
func (x *Executor) pairLegs(call *target.Call, targetOf func(market.Instrument) sizedWeight) {
	if !x.run.KeepsExits() {
		return
	}
	var long, short bool
	for _, i := range x.run.Instruments {
		z, held := targetOf(i), x.run.Blotter.Position(i)
		long = long || z.qty > 0 || z.waits > 0
		short = short || z.qty < 0 || z.waits < 0
		// z.waits is a weight that has no quantity yet. The target needs a short sale if it opens
		// or enlarges a short position.
		if (z.qty < min(held, 0) || z.waits < 0 && held >= 0) && x.run.ExitTerms(i).NoShort {
			call.NoShort = true
		}
	}
	call.Hedge = long && short && !call.NoShort
}

// pairWaitingLegs repeats pairLegs for the legs that wait, because the venue's terms may have been
// unknown at the call. Once a leg has sent an order they all stay hedges, so that a missing one pages.
func (x *Executor) pairWaitingLegs() {
	isLeg := func(a *goalState) bool { return a != nil && a.pace.weighted && a.target().Hedge }
	isForbidden := func(a *goalState) bool {
		w, i := a.target(), a.key.Instrument
		return isLeg(a) && w.Active && w.Qty < min(x.run.Blotter.Position(i), 0) && x.run.ExitTerms(i).NoShort
	}
	hasBegun := func(i market.Instrument) bool {
		a := x.goalsOf(i)[targetSlot]
		return isLeg(a) && a.target().Progress == target.SentEntry
	}
	if !slices.ContainsFunc(x.waiting.all, isForbidden) || slices.ContainsFunc(x.run.Instruments, hasBegun) {
		return
	}
	for _, a := range x.waiting.all {
		if isLeg(a) {
			a.target().ForbidShorts()
		}
	}
}

// keepToReductions cuts targets to the parts that reduce positions. It is for targets that get one
// attempt, which have no later step in which to drop their entries.
func (x *Executor) keepToReductions(targets map[market.Instrument]sizedWeight) {
	x.refuseWeights(market.Instrument{}, target.ReasonNoShort,
		errors.New("the venue forbids one of its short sales, so it only reduces"))
	for i, z := range targets {
		held := x.run.Blotter.Position(i)
		z.qty = signed.ReducedBy(held, signed.Side(z.qty-held), signed.Abs(z.qty-held))
		targets[i] = z
	}
}

// endsUnhedged reports whether the target a is a hedge that lacks enough to matter. A weight often
// misses a small adjustment, so that counts only from a tenth of its position.
func (x *Executor) endsUnhedged(a *goalState) bool {
	w := a.target()
	return w.Hedge && (!a.pace.weighted || w.Weight != 0 || signed.Abs(remainingQty(x.run, a)) > signed.Abs(w.Qty)/10)
}
