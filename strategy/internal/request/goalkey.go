package request

import "github.com/failshut/failshut/market"

// GoalKey identifies a target or a resting order, and the timer that expires it if no market data
// arrives. The side is zero for a target.
type GoalKey struct {
	Instrument market.Instrument
	Side       market.Side
	Brackets   bool // not a goal, but the timer of the instrument's brackets
}
