package run

import "github.com/failshut/failshut/market"

// This file converts between the two clocks of a run. State.Now and State.Instant are read
// together, so their difference links wall-clock time to monotonic time.

// Clock returns the current monotonic time. Timers need it because State.Instant is stale after a
// slow handler. It is not recorded, so a caller must pass it through the Tape before it can
// influence the strategy.
func (s *State) Clock() int64 {
	if s.Replaying {
		return s.Instant
	}
	return s.System.Mono()
}

// MessageInstant returns the monotonic time at which the current message began. Unlike
// State.Instant, it is the same for all of its handlers.
func (s *State) MessageInstant() int64 { return s.Instant - s.Elapsed }

// WallOf converts a monotonic time to wall-clock time.
func (s *State) WallOf(instant int64) market.Timestamp {
	return market.StampOf(s.Now) + market.Timestamp(instant-s.Instant)
}

// InstantOf converts a wall-clock time to monotonic time.
func (s *State) InstantOf(t market.Timestamp) int64 {
	return s.Instant + int64(t-market.StampOf(s.Now))
}

// StartTime returns the time of OnStart.
func (s *State) StartTime() market.Timestamp {
	if s.Startup.InOnStart() {
		return market.StampOf(s.Now)
	}
	return s.WallOf(s.Startup.ReadySince())
}
