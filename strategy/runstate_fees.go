package strategy

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/blotter"
)

// feesIn returns the fees in coins of the position in i. Older rules know of none.
func (s *runState) feesIn(i market.Instrument) coinFees {
	if s.netsFees() {
		return s.blotter.coinFeesIn(i)
	}
	return coinFees{}
}

// withoutDust returns p without the fraction of a lot that fees have left. No order could sell it, and
// it would keep a closed position from being flat.
func (s *runState) withoutDust(p blotter.Position) blotter.Position {
	if p.Qty <= 0 || !s.netsFees() {
		return p
	}
	lot := s.contract(p.Instrument).Lot
	if lot <= 0 || p.Qty%lot == 0 {
		return p
	}
	// Old executions are summed up, so at a spot venue any fraction may be due to a fee.
	if !s.feesIn(p.Instrument).ever && !s.cfg.CashOnly[p.Instrument.Venue()] {
		return p
	}
	p.Qty -= p.Qty % lot
	if p.Qty == 0 {
		p.Avg = 0
		p.Opened = 0
	}
	return p
}

// openPositions returns the positions that are more than dust, sorted by instrument.
func (s *runState) openPositions() []blotter.Position {
	all := s.blotter.positions()
	for n := range all {
		all[n] = s.withoutDust(all[n])
	}
	return slices.DeleteFunc(all, func(p blotter.Position) bool { return p.Qty == 0 && !p.Unknown })
}
