package strategy

import "time"

// Order events wait while past data is replayed, which can take minutes. A bracket would not learn of
// the end of its order until then, and its position would have no stop. So brackets cancel no stop
// during the replay, and the replay does not begin while one of them is between two stops.

// maxReplayDelay is how long the replay waits for the answer to one request of a bracket.
const maxReplayDelay = int64(5 * time.Second)

// holdsOrderEvents reports whether a live run is replaying past data.
func (s *runState) holdsOrderEvents() bool {
	return s.startup.replaysPast() && s.keepsExits() && !s.onHistory()
}

// delaysReplay reports whether a bracket needs an order event before it can place its stop again.
func (bs *brackets) delaysReplay() bool {
	for _, b := range bs.byEntry {
		if !b.order.Zero() && (b.cancelling || b.immediate) && bs.instant-b.sentAt < maxReplayDelay {
			return bs.keepsExits()
		}
	}
	return false
}
