package strategy

import (
	"time"

	"github.com/failshut/failshut/market"
)

// dateSignal dates the call of OnSignal r, unless TradeOnRetained accepts the age of x.
func (s *signals) dateSignal(r *root, x *Signal) {
	delay := s.inheritDelay(currentDelay(s.cfg.Signals))
	var age time.Duration
	if !x.Time.IsZero() {
		age = s.now.Sub(x.Time)
	}
	switch {
	case s.tradeAge == 0:
		s.delayDerived(r, delay)
	case age > s.tradeAge:
		s.delayEvent(r, delay)
	case age+delay > s.tradeAge: // the event stays undated, so that the delay cuts no exit
		s.delayEvent(r, age+delay)
	}
	if age > s.tradeAge {
		s.dateEvent(r, queuedEvent, s.instantOf(market.StampOf(x.Time)))
	}
}
