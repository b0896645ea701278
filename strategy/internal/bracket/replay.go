package bracket

import (
	"time"

	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file keeps a replay of past bars from beginning while a bracket is between two stops. The
// replay holds back order events, so the position would have no stop until it ends.

// maxReplayDelay is how long the replay waits for the answer to one request of a bracket.
const maxReplayDelay = int64(5 * time.Second)

// DelaysReplay reports whether a bracket needs an order event before it can place its stop again.
func (bs *Set) DelaysReplay() bool {
	for _, b := range bs.byEntry {
		if !orderkey.IsZero(b.order) && (b.cancelling || b.immediate) && bs.run.Instant-b.sentAt < maxReplayDelay {
			return bs.run.KeepsExits()
		}
	}
	return false
}

// holdsOrderEvents reports whether a live run is replaying past data.
func holdsOrderEvents(s *run.State) bool {
	return s.Startup.ReplaysPast() && s.KeepsExits() && !s.OnHistory()
}
