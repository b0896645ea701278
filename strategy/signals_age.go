package strategy

import "github.com/failshut/failshut/market"

// dateSignal dates the call of OnSignal r, unless TradeOnRetained accepts the age of x.
func (s *signals) dateSignal(r *root, x *Signal) {
	if s.tradeAge == 0 {
		s.delayDerived(r)
	}
	if !x.Time.IsZero() && s.now.Sub(x.Time) > s.tradeAge {
		s.dateEvent(r, queuedEvent, s.instantOf(market.StampOf(x.Time)))
	}
}
