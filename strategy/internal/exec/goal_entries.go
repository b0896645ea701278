package exec

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file reconciles a target with the plain entries that precede it. A target counts the
// position, not the open orders. After Buy(10), a Target(0) would therefore be reached at once, and
// the purchase would fill just afterwards. So a target withdraws such an entry if it is still
// buffered, and otherwise stays active until the entry has ended.

// withdrawEntries takes back the market orders with which the current handler call would enlarge
// the position in i, if its later target of qty asks for no such addition.
func (x *Executor) withdrawEntries(i market.Instrument, qty market.Qty) {
	overruled := func(e *request.Order) bool {
		if e.Goal != nil || e.Intent.Instrument != i || e.Intent.Type != market.Market {
			return false
		}
		// Quantities are signed so that the order's side is positive. The order adds to the
		// position if held is not negative, and the target wants no more than is held.
		sign := market.Qty(e.Intent.Side.Sign())
		held := x.run.Blotter.Position(i) * sign
		return held >= 0 && qty*sign <= held
	}
	for n := range x.buffered {
		if overruled(&x.buffered[n]) && targetsOverruleEntries(x.run) {
			x.withdraw(func(e request.Order) bool { return overruled(&e) })
			return
		}
	}
}

// entryUnderWay reports whether a plain order is about to enlarge the position in i. An order that
// rests away from the market does not count.
func (x *Executor) entryUnderWay(i market.Instrument) bool {
	return targetsAwaitEntries(x.run) && slices.ContainsFunc(x.run.Blotter.In(i), func(w *blotter.OpenOrder) bool {
		adds := x.run.Blotter.Position(i)*market.Qty(w.Side.Sign()) >= 0
		if !adds || w.Leaves == 0 || w.StopPrice != 0 || x.goalOf(i, w.Key) != nil {
			return false
		}
		q, _ := x.run.Config.Quotes.Quote(i)
		touch := request.TouchOf(&q, w.Side)
		return w.Price == 0 || touch == 0 || request.AtOrPast(w.Side, w.Price, touch)
	})
}
