package strategy

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// A target counts the position, not the open orders. After Buy(10), a Target(0) would therefore be
// reached at once, and the purchase would fill just afterwards. This file keeps that exit.

// withdrawEntries takes back the market orders with which the current handler call would enlarge the
// position in i, if its later target of qty asks for no such addition.
func (x *exec) withdrawEntries(i market.Instrument, qty market.Qty) {
	overruled := func(e *request.Order) bool {
		if e.Goal != nil || e.Intent.Instrument != i || e.Intent.Type != market.Market {
			return false
		}
		sign := market.Qty(e.Intent.Side.Sign())
		held := x.run.Blotter.Position(i) * sign
		return held >= 0 && qty*sign <= held
	}
	for n := range x.effects {
		if overruled(&x.effects[n]) && x.run.TargetsOverruleEntries() {
			x.withdraw(func(e request.Order) bool { return overruled(&e) })
			return
		}
	}
}

// entryUnderWay reports whether a plain order is about to enlarge the position in i. An order that
// rests away from the market does not count.
func (x *exec) entryUnderWay(i market.Instrument) bool {
	return x.run.TargetsAwaitEntries() && slices.ContainsFunc(x.run.Blotter.In(i), func(w *blotter.OpenOrder) bool {
		adds := x.run.Blotter.Position(i)*market.Qty(w.Side.Sign()) >= 0
		if !adds || w.Leaves == 0 || w.StopPrice != 0 || x.goalOf(i, w.Decision) != nil {
			return false
		}
		q, _ := x.run.Config.Quotes.Quote(i)
		touch := request.TouchOf(&q, w.Side)
		return w.Price == 0 || touch == 0 || request.AtOrPast(w.Side, w.Price, touch)
	})
}

// awaitsEntry reports whether only such an order keeps the target from being reached. A late target
// does not wait, because the entry may follow from a newer event.
func (w *targetGoal) awaitsEntry(need market.Qty, s *situation) bool {
	return s.entering && w.final == "" && w.verdict.age <= run.FreshFor && s.size.Round(signed.Abs(need)) == 0
}
