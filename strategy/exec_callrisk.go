package strategy

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// CallAddsRisk reports whether the handler call that has just ended may have requested an entry, or
// cancelled the last stop of a position. It also counts an earlier one of those that is still waiting.
func (x *exec) CallAddsRisk() bool {
	enters := func(d risk.Cause) bool {
		w := x.run.Blotter.Order(d)
		_, reverses := x.secondLegs[d]
		return reverses || w != nil && x.enlarges(w.Instrument, w.Leaves*market.Qty(w.Side.Sign()))
	}
	return slices.ContainsFunc(x.run.Submitted, enters) || slices.ContainsFunc(x.run.Instruments, x.awaitsEntryIn) ||
		slices.ContainsFunc(x.run.Instruments, x.cancelsLastStop)
}

// enlarges reports whether a signed change of the position in i does more than reduce it.
func (x *exec) enlarges(i market.Instrument, by market.Qty) bool {
	held := x.run.Blotter.Position(i)
	return signed.ReducedBy(held, signed.Side(by), signed.Abs(by)) != held+by
}

// awaitsEntryIn reports whether a target, or an order that waits for the open, is to add risk in i.
func (x *exec) awaitsEntryIn(i market.Instrument) bool {
	held := x.run.Blotter.Position(i)
	if m := x.downtime.target(i); m.call.verdict.judged && !m.call.verdict.reducesOnly() { // by Within
		return m.weight != 0 || x.enlarges(i, m.qty-held)
	}
	if a := x.goalsOf(i)[0]; a != nil {
		w := a.target()
		if w.active && w.final == "" && w.noEntry == "" && (w.weight != 0 || x.enlarges(i, w.qty-held)) {
			return true
		}
	}
	return slices.ContainsFunc(x.opening.in(i), func(o *openingOrder) bool { return o.opens() > 0 && o.noEntry == "" })
}

func (x *exec) cancelsLastStop(i market.Instrument) bool {
	return slices.ContainsFunc(x.working(i), func(w blotter.Working) bool {
		if !w.Closing || w.StopPrice == 0 || x.managed(w.Decision) {
			return false
		}
		stops, _ := x.openExits(i, w.Side)
		return stops == 0
	})
}
