package run

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Gate is a trading mode. It has the fields of strategy.Gate, which documents them.
type Gate struct {
	Scope      risk.Scope
	Instrument market.Instrument
	Mode       risk.Mode
	Why        risk.Code
	Since      time.Time
}

// EntryBan returns the code of a restriction that lasts until a position is reduced, or "". An entry
// must not wait for that, because it would buy what a stop has just sold.
func (g *Gate) EntryBan() string {
	if g.Why == risk.CodeRemoved || g.Why == risk.CodeBreach {
		return string(g.Why)
	}
	return ""
}

// GateAllowsExit reports whether the trading mode and the quote allow an exit on side.
func (s *State) GateAllowsExit(i market.Instrument, side market.Side) bool {
	if s.OnHistory() {
		return true
	}
	mode := s.Config.Gate(i).Mode
	return (mode == risk.Open || mode == risk.ReduceOnly) && !s.UnknownBlocks(i, side) && s.TradablePrice(i, side) != 0
}

// EndedByOperator reports whether an intervention since the given time, such as a kill switch, has
// ended all requests in i. The current mode of the gate would not show one that was set and reset
// between two polls.
func (s *State) EndedByOperator(i market.Instrument, since market.Timestamp) bool {
	mode := risk.Open
	if f := s.Config.Intervention; f != nil {
		mode, _ = f(i, min(s.InstantOf(since), s.Instant-1))
	}
	return mode != risk.Open && mode != risk.ReduceOnly
}
