package exec

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/opening"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file reconciles a target with the plain entries that precede it. A target counts the
// position, not the open orders. After Buy(10), a Target(0) would therefore be reached at once, and
// the purchase would fill just afterwards. So a target withdraws such an entry if it has not been
// sent, and otherwise stays active until the entry has ended. An entry that has not been sent is
// buffered, or waits for the open.

// withdrawEntries takes back the entries of the current handler call in i, if its later target of
// qty asks for no such addition. The waiting orders of earlier calls have already yielded to it.
func (x *Executor) withdrawEntries(i market.Instrument, qty market.Qty) {
	if !targetsOverruleEntries(x.run) {
		return
	}
	overruled := func(e *request.Order) bool {
		// Quantities are signed so that the order's side is positive.
		sign := market.Qty(e.Intent.Side.Sign())
		return qty*sign <= x.run.Blotter.Position(i)*sign && x.entersAtOnce(i, e)
	}
	for _, o := range x.opening.in(i) {
		if o.Call == x.run.Calls && overruled(&o.Order) {
			x.opening.withdraw(o, request.EndedCancelled)
		}
	}
	for n := range x.buffered {
		if overruled(&x.buffered[n]) {
			x.withdraw(func(e request.Order) bool { return overruled(&e) })
			return
		}
	}
}

// entryUnderWay reports whether a plain order is about to enlarge the position in i. An order that
// rests away from the market does not count.
func (x *Executor) entryUnderWay(i market.Instrument) bool {
	if !targetsAwaitEntries(x.run) {
		return false
	}
	for n := range x.buffered {
		if x.entersAtOnce(i, &x.buffered[n]) {
			return true
		}
	}
	waits := func(o *opening.Order) bool { return o.State == opening.Waits && x.entersAtOnce(i, &o.Order) }
	open := func(w *blotter.OpenOrder) bool {
		if !x.addsOn(i, w.Side) || w.Leaves == 0 || w.StopPrice != 0 || x.goalOf(i, w.Key) != nil {
			return false
		}
		touch := x.touchFor(i, w.Side)
		return w.Price == 0 || touch == 0 || request.AtOrPast(w.Side, w.Price, touch)
	}
	return slices.ContainsFunc(x.opening.in(i), waits) || slices.ContainsFunc(x.run.Blotter.In(i), open)
}

// entersAtOnce reports whether e is a plain market or marketable order that enlarges the position in i.
func (x *Executor) entersAtOnce(i market.Instrument, e *request.Order) bool {
	in := &e.Intent
	if e.Goal != nil || in.Instrument != i || e.Amends() || in.StopPrice != 0 || !x.addsOn(i, in.Side) {
		return false
	}
	if in.Type == market.Market {
		return true
	}
	touch := x.touchFor(i, in.Side)
	return touch != 0 && request.AtOrPast(in.Side, in.Price, touch)
}

// addsOn reports whether a fill on side adds to the position in i.
func (x *Executor) addsOn(i market.Instrument, side market.Side) bool {
	return x.run.Blotter.Position(i)*market.Qty(side.Sign()) >= 0
}

// touchFor returns the price at which an order on side would trade in i, or 0 if it is unknown.
func (x *Executor) touchFor(i market.Instrument, side market.Side) market.Price {
	q, _ := x.run.Config.Quotes.Quote(i)
	return request.TouchOf(&q, side)
}
