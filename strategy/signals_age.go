package strategy

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// dateSignal dates the call of OnSignal r, unless TradeOnRetained accepts the age of x.
func (s *signals) dateSignal(r *orderkey.Root, x *Signal) {
	delay := s.run.InheritDelay(currentDelay(s.cfg.Signals))
	var age time.Duration
	if !x.Time.IsZero() {
		age = s.run.Now.Sub(x.Time)
	}
	switch {
	case s.tradeAge == 0:
		s.run.DelayDerived(r, delay)
	case age > s.tradeAge:
		s.run.DelayEvent(r, delay)
	case age+delay > s.tradeAge: // the event stays undated, so that the delay cuts no exit
		s.run.DelayEvent(r, age+delay)
	}
	if age > s.tradeAge {
		s.run.DateEvent(r, run.QueuedEvent, s.run.InstantOf(market.StampOf(x.Time)))
	}
}
