package venues

import (
	"maps"
	"time"

	"github.com/failshut/failshut/market"
)

// undoneFor is how long the cancel of a successor is reported.
const undoneFor = 5 * time.Minute

// UndoneEdits returns how long ago the Session cancelled an order that the venue had replaced, for
// each instrument in which it has done so within five minutes. It is runtime plumbing, and safe for
// concurrent use.
func (s *Session) UndoneEdits() map[market.Instrument]time.Duration {
	s.mu.Lock()
	l := s.line
	s.mu.Unlock()
	if l == nil {
		return nil
	}
	now := s.clock.mono()
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.undoneAt, func(_ market.Instrument, at time.Duration) bool { return now-at >= undoneFor })
	ages := make(map[market.Instrument]time.Duration, len(l.undoneAt))
	for i, at := range l.undoneAt {
		ages[i] = now - at
	}
	return ages
}
