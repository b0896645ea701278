package twin

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

func (p *player) OnCorporateAction(c *strategy.Context, a market.CorporateAction) error {
	t := p.turnOf(c, a.Instrument)
	in := &p.state.Inputs[t.leg]
	in.Splits++
	in.Filled = a.Qty(in.Filled)
	t.Want = a.Qty(t.Want)
	t.Level = a.Price(t.Level)
	t.StopAtSplit = a.Price(t.StopAtSplit)
	p.averages[t.leg].Adjust(a)
	t.did("OnCorporateAction")
	return nil
}

// step returns the size of a move of the price, which a split converts.
func (t turn) step() market.Price {
	if t.p.state.Inputs[t.leg].Splits > 0 {
		return t.p.run.Split.price(step)
	}
	return step
}

// awaitsSplit reports whether the market may have prices that the program has yet to convert to.
func (t turn) awaitsSplit() bool {
	return t.p.run.precedesSplit(t.bar) && t.symbol() == t.p.run.Split.Symbol && t.p.state.Inputs[t.leg].Splits == 0
}

// stopLevel returns the price of an open stop, or 0.
func (t turn) stopLevel() market.Price {
	all := t.Working(t.i)
	if n := slices.IndexFunc(all, func(w strategy.Working) bool { return w.StopPrice != 0 }); n >= 0 {
		return all[n].StopPrice
	}
	return 0
}

// resumeAfterSplit makes up for the exits that a live split ends, once the program may trade again.
func (t turn) resumeAfterSplit() {
	level := t.StopAtSplit
	if level == 0 || t.WarmingUp() || t.Gate(t.i).Mode != risk.Open {
		return
	}
	t.StopAtSplit = 0
	t.p.family.split(t.withPosition(), level)
}

// protectAgain and stopAgain do nothing in a backtest, whose converted stop is thus the expected one.
func protectAgain(t turn, level market.Price) {
	if t.stopLevel() == 0 {
		t.target(t.held(), strategy.Protect(level))
	}
}

func stopAgain(t turn, level market.Price) {
	if t.stopLevel() == 0 {
		t.exit(t.held(), strategy.StopAt(level))
	}
}

// closeAfterSplit is for a bracket, which cannot be given to a position that is already open.
func closeAfterSplit(t turn, _ market.Price) { t.target(0) }
