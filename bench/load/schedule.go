package load

import (
	"fmt"
	"math"
	"math/rand/v2"
)

// Pace is the distribution of the intervals between messages.
type Pace string

// Supported distributions.
const (
	Constant Pace = "constant" // equal intervals
	Poisson  Pace = "poisson"  // exponentially distributed intervals
)

// Schedule generates send times that do not depend on the receiver's progress. It is not safe for
// concurrent use.
type Schedule struct {
	period float64
	at     float64
	draw   *rand.Rand
}

// NewSchedule returns a schedule of rate messages per second. The rate must be positive and finite.
func NewSchedule(p Pace, rate float64, seed uint64) (*Schedule, error) {
	if rate <= 0 || math.IsNaN(rate) || math.IsInf(rate, 0) {
		return nil, fmt.Errorf("rate = %v, want more than 0 messages per second", rate)
	}
	s := &Schedule{period: 1e9 / rate}
	switch p {
	case Constant:
	case Poisson:
		s.draw = rand.New(rand.NewPCG(seed, 0x706f6973736f6e))
	default:
		return nil, fmt.Errorf("send time distribution (pace) = %q, want constant or poisson", p)
	}
	return s, nil
}

// Next returns the next send time, in nanoseconds since the start. It does not allocate.
func (s *Schedule) Next() int64 {
	gap := s.period
	if s.draw != nil {
		gap *= s.draw.ExpFloat64()
	}
	s.at += gap
	return int64(s.at)
}
