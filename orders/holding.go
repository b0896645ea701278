package orders

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// holding is what one strategy executed in one instrument.
type holding struct {
	strategy     string
	instrument   market.Instrument
	bought, sold turnover
	fees         market.Notional
}

type turnover struct {
	qty  market.Qty
	cost product
}

// holdings returns the totals for each strategy and instrument: those with a carried-forward
// position first, then the rest in order of appearance.
func (m *Machine) holdings() []holding {
	at := map[positionKey]int{}
	var out []holding
	for _, k := range slices.SortedFunc(maps.Keys(m.carried), positionKey.compare) {
		s := m.carried[k]
		at[k] = len(out)
		out = append(out, holding{strategy: k.strategy, instrument: k.instrument, bought: s.bought, sold: s.sold, fees: s.fees})
	}
	for o := range m.each(everyPage) {
		if o.cum == 0 {
			continue
		}
		k := o.positionKey()
		n, ok := at[k]
		if !ok {
			n = len(out)
			at[k] = n
			out = append(out, holding{strategy: o.Strategy, instrument: o.Instrument})
		}
		t := &out[n].bought
		if o.Side == market.Sell {
			t = &out[n].sold
		}
		t.add(o)
		for i := range o.execs {
			if e := &o.execs[i]; e.listed() {
				out[n].fees = addFee(out[n].fees, e.fee)
			}
		}
	}
	return out
}

// cash returns sale proceeds minus purchase costs, truncated to 1e-9.
func (h *holding) cash() market.Notional {
	got := market.NotionalFromWords(h.sold.cost.hi, h.sold.cost.lo)
	got, err := got.Sub(market.NotionalFromWords(h.bought.cost.hi, h.bought.cost.lo))
	if err == nil {
		got, err = got.Share(1, market.Unit, false)
	}
	if err != nil {
		return market.Notional{} // 128-bit overflow, unreachable in practice
	}
	return got
}

func (t *turnover) add(o *order) {
	t.qty = sumQty(t.qty, o.cum)
	for i := range o.execs {
		if e := &o.execs[i]; !e.gone {
			t.cost.add(e.qty, e.px)
		}
	}
}

// Restored returns the positions and open orders to pass to [risk.Gate.Restore] after a restart.
// Each strategy's position is priced at the average of its executions on the position's side. Each
// order has the largest quantity that could still execute.
func (m *Machine) Restored() ([]risk.Position, []risk.Held) {
	var positions []risk.Position
	for _, h := range m.holdings() {
		p := risk.Position{Strategy: h.strategy, Instrument: h.instrument, Qty: h.bought.qty - h.sold.qty, Fees: h.fees}
		t := h.bought
		if p.Qty < 0 {
			t = h.sold
		}
		p.Price, p.Cash = t.cost.div(t.qty), h.cash()
		if p.Qty != 0 || !p.Cash.IsZero() || !p.Fees.IsZero() {
			positions = append(positions, p)
		}
	}
	var held []risk.Held
	for o := range m.each(everyPage) {
		if h := o.heldNow(); !o.phantom && (h.Qty > 0 || h.Unknown || h.Parent != (risk.Cause{})) {
			held = append(held, h)
		}
	}
	return positions, held
}
