package strategy

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/bits"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/userstate"
)

// Average is an exponential moving average of prices. It uses integer arithmetic, so results are
// identical on every machine. The zero value is ready to use. It is not safe for concurrent use.
type Average struct {
	value market.Price
	seen  int
}

// Add updates an n-period average with p and returns the new value, value + (p − value) × 2/(n+1),
// with the step rounded toward zero. The first price initializes the average. An n below 1 is
// treated as 1, and a zero price is ignored.
func (a *Average) Add(p market.Price, n int) market.Price {
	if p == 0 {
		return a.value
	}
	if a.seen == 0 {
		a.value = p
	} else {
		a.value += step(p, a.value, uint64(max(1, n))+1)
	}
	a.seen++
	return a.value
}

// Value returns the current average, or 0 if no price has been added.
func (a *Average) Value() market.Price { return a.value }

// Seen returns how many prices were added.
func (a *Average) Seen() int { return a.seen }

// step is (p − v) × 2 / d in 128 bits, which never leaves the interval between p and v and so never overflows.
func step(p, v market.Price, d uint64) market.Price {
	up := p >= v
	distance := uint64(p) - uint64(v)
	if !up {
		distance = uint64(v) - uint64(p)
	}
	hi, lo := bits.Mul64(distance, 2)
	quotient, _ := bits.Div64(hi, lo, max(d, 2))
	if up {
		return market.Price(quotient)
	}
	return -market.Price(quotient)
}

type averageState struct {
	Value *market.Price `json:"value"`
	Seen  *int          `json:"seen"`
}

// MarshalJSON returns the average's state.
func (a Average) MarshalJSON() ([]byte, error) { return json.Marshal(averageState{&a.value, &a.seen}) }

// UnmarshalJSON restores the state that MarshalJSON returned. On error, a is unchanged.
func (a *Average) UnmarshalJSON(data []byte) error {
	var s averageState
	if err := userstate.DecodeWhole(data, &s); err != nil {
		return fmt.Errorf("restore strategy.Average: %w", err)
	}
	if s.Value == nil || s.Seen == nil || *s.Seen < 0 || *s.Seen == 0 && *s.Value != 0 {
		return errors.New("restore strategy.Average: value and seen are missing, out of range or contradict each other")
	}
	*a = Average{*s.Value, *s.Seen}
	return nil
}
