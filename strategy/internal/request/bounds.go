package request

import (
	"time"

	"github.com/failshut/failshut/market/calendar"
)

// The bounds of an entry without the option Within: how far the price may move against it, in basis
// points, and how long it may wait.
const (
	EntryBps  = 50
	EntryTime = 5 * time.Minute
)

// AfterOpenTime returns when the market has been open for d since from. Nights and breaks do not
// count. A nil calendar is always open.
func AfterOpenTime(cal *calendar.Calendar, from time.Time, d time.Duration) time.Time {
	for cal != nil {
		// Each pass uses up one period of trading: a session, or its part before or after the
		// break.
		s := cal.Next(from)
		open, end := s.Open, s.Close
		if from.Before(s.BreakStart) {
			end = s.BreakStart
		} else if !s.BreakEnd.IsZero() {
			open = s.BreakEnd
		}
		if from.Before(open) {
			from = open
		}
		if d < end.Sub(from) {
			break
		}
		from, d = end, d-end.Sub(from)
	}
	return from.Add(d)
}
