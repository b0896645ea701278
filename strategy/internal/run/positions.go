package run

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/blotter"
)

// FeesIn returns the fees that the venue has taken from the position in i itself, as a crypto
// exchange does. The replay of an older recording has none.
func (s *State) FeesIn(i market.Instrument) blotter.CoinFees {
	if s.NetsFees() {
		return s.Blotter.CoinFeesIn(i)
	}
	return blotter.CoinFees{}
}

// WithoutDust returns p without the fraction of a lot that fees have left. No order could sell it,
// and it would keep a closed position from being flat.
func (s *State) WithoutDust(p blotter.Position) blotter.Position {
	if p.Qty <= 0 || !s.NetsFees() {
		return p
	}
	lot := s.Contract(p.Instrument).Lot
	if lot <= 0 || p.Qty%lot == 0 {
		return p
	}
	// Old executions are summed up, so at a spot venue any fraction may be due to a fee.
	if !s.FeesIn(p.Instrument).Ever && !s.Config.CashOnly[p.Instrument.Venue()] {
		return p
	}
	p.Qty -= p.Qty % lot
	if p.Qty == 0 {
		p.Avg = 0
		p.Opened = 0
	}
	return p
}

// OpenPositions returns the positions that are more than dust, sorted by instrument.
func (s *State) OpenPositions() []blotter.Position {
	all := s.Blotter.Positions()
	for n := range all {
		all[n] = s.WithoutDust(all[n])
	}
	return slices.DeleteFunc(all, func(p blotter.Position) bool { return p.Qty == 0 && !p.Unknown })
}

// Exposed reports whether the strategy has a position or an open order.
func (s *State) Exposed() bool {
	return slices.ContainsFunc(s.Instruments, func(i market.Instrument) bool {
		return s.Blotter.Position(i) != 0 || len(s.Blotter.In(i)) > 0
	})
}
