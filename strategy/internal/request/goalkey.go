package request

import "github.com/failshut/failshut/market"

// GoalKey identifies a goal and the timer that expires it if no market data arrives. The side is
// zero for Target.
type GoalKey struct {
	Instrument market.Instrument
	Side       market.Side
	Brackets   bool // not a goal, but the timer of the instrument's brackets
}
