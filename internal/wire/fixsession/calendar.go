package fixsession

import (
	"time"

	"github.com/failshut/failshut/market/calendar"
)

// sessionMargin is how long a session is logged on before the open and after the close. It leaves
// time to reconcile, and to receive the closing auction's fills and the expiries of day orders.
const sessionMargin = 30 * time.Minute

// Follow makes the session's hours those of the markets, unless they are set. It does nothing if
// markets is nil.
func (s *Settings) Follow(markets *calendar.Calendar) {
	if s.InHours != nil || markets == nil {
		return
	}
	s.InHours = func(wall int64) bool {
		now := time.Unix(0, wall)
		return !markets.Next(now.Add(-sessionMargin)).Open.After(now.Add(sessionMargin))
	}
}
