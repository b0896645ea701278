package exec

import (
	"time"

	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file handles a remainder: the part of a target that is too small for an order. If that is a
// reduction which only lacks the venue's minimum value, the target is parked, and resumes once the
// price has risen.

// recheckEvery is the interval at which a parked target is compared with the price.
const recheckEvery = 30 * time.Second

// parkRemainder keeps the target a under review if its remainder is a reduction that lacks only
// value.
func (x *Executor) parkRemainder(a *goalState) {
	w, position := a.target(), positionOf(x.run, a)
	// NetsFees is false only in the replay of a recording before version 3.
	if !w.Stands || !x.run.NetsFees() || x.run.OnHistory() || position == 0 ||
		signed.Side(w.Remainder) == signed.Side(position) {
		return
	}
	c, rest := x.run.Contract(a.key.Instrument), signed.Abs(w.Remainder)
	// The quantity is valid and only reduces, so what it lacks is the minimum value.
	if rest <= signed.Abs(position) && c.ToLot(rest) >= max(1, c.MinQty) {
		w.Parked = true
		x.scheduleReview(a, recheckEvery)
	}
}

// recheck resumes the parked target a if its remainder can be traded. Any change of the position
// ends it.
func (x *Executor) recheck(a *goalState) {
	w := a.target()
	if w.Remainder == 0 || remainingQty(x.run, a) != w.Remainder {
		w.Parked = false
		x.track(a)
	} else if s := x.situation(a); w.RemainderIsTradable(&s) {
		w.Unpark()
	}
}
