package strategy

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
)

const (
	hour = market.Timestamp(time.Hour)
	day  = 24 * hour
	week = 7 * day
	// firstMonday is the offset of weekly bars. The Unix epoch is a Thursday.
	firstMonday = 4 * day
)

// barGrid divides time into the intervals of one bar length, for the instruments that share a
// calendar or a time zone. It caches its latest answers.
type barGrid struct {
	length   market.Timestamp
	calendar *calendar.Calendar // nil without sessions
	days     *calendar.Calendar // local days, for days and weeks without a calendar; nil for UTC

	session sessionSpan
	last    barInterval
}

// sessionSpan is the first session that closes after each time in [from, close).
type sessionSpan struct{ from, open, close, date market.Timestamp }

// barInterval is the period of one bar.
type barInterval struct {
	start, end market.Timestamp
	atClose    bool // end is the close of a session
}

// sessionAfter returns the first session that closes after t.
func (g *barGrid) sessionAfter(t market.Timestamp) *sessionSpan {
	if t < g.session.from || t >= g.session.close {
		s := g.calendar.Next(t.Time())
		g.session = sessionSpan{t, market.StampOf(s.Open), market.StampOf(s.Close), market.StampOf(s.Date)}
	}
	return &g.session
}

// inSession reports whether data at t belongs to a bar.
func (g *barGrid) inSession(t market.Timestamp) bool {
	return g.calendar == nil || t >= g.sessionAfter(t).open
}

// intervalAt returns the interval that contains t, which must be in a session.
func (g *barGrid) intervalAt(t market.Timestamp) barInterval {
	switch wholeDays := g.length%day == 0; {
	case g.last.start <= t && t < g.last.end:
	case g.calendar != nil && wholeDays:
		g.last = g.sessionsFrom(g.floor(g.sessionAfter(t).date))
	case g.calendar != nil:
		s := g.sessionAfter(t)
		start := t - (t-s.open)%g.length
		g.last = barInterval{start, min(start+g.length, s.close), start+g.length >= s.close}
	case g.days != nil && wholeDays:
		first := g.floor(market.StampOf(g.days.Next(t.Time()).Date))
		g.last = spanOfSessions(g.days, first, first+g.length)
	default:
		g.last = barInterval{start: g.floor(t), end: g.floor(t) + g.length}
	}
	return g.last
}

// floor rounds t down to a multiple of the length, counted from the epoch or its first Monday.
func (g *barGrid) floor(t market.Timestamp) market.Timestamp {
	since := t
	if g.length%week == 0 {
		since -= firstMonday
	}
	return t - (since%g.length+g.length)%g.length
}

// sessionsFrom returns the interval of the bar whose first possible trading date is given.
func (g *barGrid) sessionsFrom(date market.Timestamp) barInterval {
	in := spanOfSessions(g.calendar, date, date+g.length)
	in.atClose = true
	return in
}

// spanOfSessions returns the time from the first open to the last close of the dates in [from,
// until).
func spanOfSessions(c *calendar.Calendar, from, until market.Timestamp) (in barInterval) {
	found := false
	for date := from; date < until; date += day {
		s, ok := c.On(date.Time().UTC().Date())
		if !ok {
			continue
		}
		if !found {
			in.start, found = market.StampOf(s.Open), true
		}
		in.end = market.StampOf(s.Close)
	}
	return in
}

// lastEdge returns the last time up to end at which a series of bars like [from, to) has an edge.
// A merged bar ends there, because a part cannot be split.
func lastEdge(from, to, end market.Timestamp) market.Timestamp {
	length, left := to-from, end-to
	if length <= 0 || length > week+hour { // months have no fixed length
		return end
	}
	if length >= day-hour { // a change of the clocks moves the edges of days by an hour
		length = (length + hour) / day * day
		if left >= length-hour && (left+hour)%length <= 2*hour {
			return end
		}
	}
	return end - left%length
}

// nextEdge returns the first time from end on at which a series of bars like [from, to) has an edge.
func nextEdge(from, to, end market.Timestamp) market.Timestamp {
	length := max(to-from, 1)
	return end + (length-(end-to)%length)%length
}
