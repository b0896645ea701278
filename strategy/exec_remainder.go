package strategy

import (
	"time"

	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file takes a target up again whose remainder was worth too little for an order, once the price
// has risen.

// recheckEvery is the interval at which a parked target is compared with the price.
const recheckEvery = 30 * time.Second

// restIsTradable reports whether an order can now have the remainder that the target has left.
func (w *targetGoal) restIsTradable(s *situation) bool {
	side := signed.Side(w.left)
	price := w.lowestLimit(side, s.touch)
	return !s.order.present && price > 0 && s.size.On(side).At(price).Round(signed.Abs(w.left)) > 0
}

// parkRemainder keeps the target a under review if its remainder is a reduction that lacks only value.
func (x *exec) parkRemainder(a *goalState) {
	w, position := a.target(), positionOf(x.run, a)
	if !w.stands || !x.run.NetsFees() || x.run.OnHistory() || position == 0 || signed.Side(w.left) == signed.Side(position) {
		return
	}
	c, rest := x.run.Contract(a.key.Instrument), signed.Abs(w.left)
	if rest <= signed.Abs(position) && c.ToLot(rest) >= max(1, c.MinQty) {
		w.parked = true
		x.review(a, recheckEvery)
	}
}

// recheck resumes the parked target a if its remainder can be traded. Any change of the position ends it.
func (x *exec) recheck(a *goalState) {
	w := a.target()
	if w.left == 0 || needOf(x.run, a) != w.left {
		w.parked = false
		x.track(a)
	} else if s := x.situation(a); w.restIsTradable(&s) {
		w.unpark()
	}
}
