package strategy

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// dateSignal dates the call of OnSignal r, unless TradeOnRetained accepts the age of x.
func (s *signals) dateSignal(r *orderkey.Root, x *Signal) {
	delay := s.run.inheritDelay(currentDelay(s.cfg.Signals))
	var age time.Duration
	if !x.Time.IsZero() {
		age = s.run.now.Sub(x.Time)
	}
	switch {
	case s.tradeAge == 0:
		s.run.delayDerived(r, delay)
	case age > s.tradeAge:
		s.run.delayEvent(r, delay)
	case age+delay > s.tradeAge: // the event stays undated, so that the delay cuts no exit
		s.run.delayEvent(r, age+delay)
	}
	if age > s.tradeAge {
		s.run.dateEvent(r, queuedEvent, s.run.instantOf(market.StampOf(x.Time)))
	}
}
