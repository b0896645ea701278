package strategy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
)

// valuation sums what a strategy's executions add to its equity and cash. It is created by the first
// request for either. It reads each price once for all bars that end together, and after a fill only
// that instrument's, so that a request for each of thousands of symbols stays cheap.
type valuation struct {
	s     *shell
	mixed error // the contracts have several currencies
	parts map[market.Instrument]*valuedPart
	open  []*valuedPart // those with a position or an error, in a reproducible order
	total amounts

	equityErr, cashErr error

	instant int64  // when the prices were read
	call    uint64 // in which handler call
	onBar   bool   // it handled a bar
}

type amounts struct{ equity, cash market.Notional }

// valuedPart is one instrument's part of a valuation.
type valuedPart struct {
	instrument market.Instrument
	amounts
	equityErr, cashErr error
	listed             bool // in valuation.open
}

func newValuation(s *shell) *valuation {
	v := &valuation{s: s, parts: map[market.Instrument]*valuedPart{}}
	s.blotter.changed = map[market.Instrument]bool{}
	for i := range s.blotter.held {
		s.blotter.changed[i] = true
	}
	for _, c := range s.cfg.Contracts {
		if first := s.cfg.Contracts[0]; c.Currency != first.Currency && s.cfg.Funds.Currencies.Base == "" {
			v.mixed = fmt.Errorf("%s is traded in %s and %s in %s, want one currency", first.Instrument, first.Currency, c.Instrument, c.Currency)
			break
		}
	}
	return v
}

// refresh applies the fills and prices since the last call.
func (v *valuation) refresh() {
	s, changed := v.s, v.s.blotter.changed
	onBar := s.onBars || s.root.ofBar()
	moved := v.instant != s.instant || v.call != s.calls && (!onBar || !v.onBar)
	if !moved && len(changed) == 0 {
		return
	}
	v.instant, v.call, v.onBar = s.instant, s.calls, onBar
	failed := v.equityErr != nil
	if moved {
		v.open = slices.DeleteFunc(v.open, func(p *valuedPart) bool {
			p.listed = v.update(p)
			failed = failed || p.equityErr != nil
			return !p.listed
		})
	}
	for _, i := range slices.SortedFunc(maps.Keys(changed), market.Instrument.Compare) {
		p := v.parts[i]
		if p == nil {
			p = &valuedPart{instrument: i}
			v.parts[i] = p
		}
		if v.update(p) && !p.listed {
			p.listed, v.open = true, append(v.open, p)
		}
		failed = failed || p.equityErr != nil
		delete(changed, i)
	}
	if v.equityErr, v.cashErr = nil, nil; failed {
		for _, p := range v.open {
			v.equityErr, v.cashErr = cmp.Or(v.equityErr, p.equityErr), cmp.Or(v.cashErr, p.cashErr)
		}
	}
}

// update values p again, and reports whether a price can change the result.
func (v *valuation) update(p *valuedPart) (open bool) {
	a, before := v.s.blotter.held[p.instrument], p.amounts
	p.amounts, p.equityErr, p.cashErr = v.s.amountsOf(p.instrument, a)
	// These sums wrap around, so an overflow lasts only as long as its cause. Position limits keep
	// them far from it.
	v.total.equity, _ = v.total.equity.Minus(before.equity)
	v.total.equity, _ = v.total.equity.Plus(p.equity)
	v.total.cash, _ = v.total.cash.Minus(before.cash)
	v.total.cash, _ = v.total.cash.Plus(p.cash)
	return a.sum.Qty() != 0 || p.equityErr != nil
}

// amountsOf returns what the executions in i add to the equity and to the cash, and for each the
// reason if it is unknown.
func (s *shell) amountsOf(i market.Instrument, a *holding) (out amounts, equityErr, cashErr error) {
	err := a.broken
	check := func(n market.Notional, e error) market.Notional {
		err = cmp.Or(err, e)
		return n
	}
	out.cash = check(check(a.sum.Realised(a.factor)).Add(a.gained))
	out.cash = check(check(out.cash.Sub(a.fees)).Sub(check(a.sum.Cost(a.factor))))
	out.equity = out.cash
	if qty := a.sum.Qty(); qty != 0 {
		var price market.Price
		price, equityErr = s.markOf(i)
		if equityErr == nil {
			out.equity = check(out.cash.Add(check(market.Worth(price, qty, a.factor, false))))
		}
		if margin, ok := s.cfg.Funds.Margins[i]; ok {
			out.cash, cashErr = check(out.equity.Sub(check(margin.Share(magnitude(qty), market.Unit, true)))), equityErr
		}
	}
	if to, currency := s.cfg.Funds.Currencies, s.contract(i).Currency; to.Base != "" && currency != to.Base {
		rate := market.Qty(to.Rates[currency])
		out = amounts{check(out.equity.Share(rate, market.Unit, false)), check(out.cash.Share(rate, market.Unit, false))}
	}
	if err != nil {
		err = fmt.Errorf("value the position in %s: %w", i, err)
		return amounts{}, err, err
	}
	return out, equityErr, cashErr
}

// ofBar reports whether r identifies a bar.
func (r *root) ofBar() bool { return r[0] == ofData && r[6] == 'R' }
