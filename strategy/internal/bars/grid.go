package bars

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file divides time into bars, and measures gaps in bars and sessions.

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

	session sessionSpan // the last result of sessionAfter
	last    barInterval // the last result of intervalAt
}

// sessionSpan is a cached session: the first that closes after each time in [from, close). date is
// its trading date, as midnight UTC.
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

// intervalAt returns the interval that contains t, which must be in a session. With a calendar,
// intraday bars count from the open and the last one ends at the close, and longer bars consist of
// whole sessions.
func (g *barGrid) intervalAt(t market.Timestamp) barInterval {
	switch wholeDays := g.length%day == 0; {
	case g.last.start <= t && t < g.last.end: // cached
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
	// The second remainder makes the offset positive for times before the origin.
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

// opensAt returns the first time from t on at which the market is open.
func (g *barGrid) opensAt(t market.Timestamp) market.Timestamp {
	if g.calendar == nil {
		return t
	}
	return max(t, g.sessionAfter(t).open)
}

// gapNeedsRequest reports whether a gap is worth a request to the venue. One of up to run.BriefGap
// without a whole bar is not, and only makes the open bar partial.
func (g *barGrid) gapNeedsRequest(from, until market.Timestamp) bool {
	return until-g.opensAt(from) > run.BriefGap || g.gapHasBar(from, until)
}

// gapHasBar reports whether a gap contains a whole bar.
func (g *barGrid) gapHasBar(from, until market.Timestamp) bool {
	in := g.intervalAt(g.opensAt(from))
	if in.start < from {
		in = g.intervalAt(g.opensAt(in.end))
	}
	return in.end <= until
}

// gapHasSession reports whether a gap contains a whole session, and the end of a bar.
func (g *barGrid) gapHasSession(from, until market.Timestamp) bool {
	if g.calendar == nil {
		return until-from >= day && g.intervalAt(from).end <= until
	}
	s := *g.sessionAfter(from)
	if s.open < from {
		s = *g.sessionAfter(s.close)
	}
	return s.close <= until && g.intervalAt(s.open).end <= until
}

// tradesUntil returns the time from which a missed bar with the given end no longer trades. For a
// daily or weekly bar, that is the next open. For an intraday bar, or if the market never closes,
// it is the end of the next bar.
func (g *barGrid) tradesUntil(end market.Timestamp) market.Timestamp {
	opens := g.opensAt(end)
	if g.length >= day && opens > end {
		return opens
	}
	return max(g.intervalAt(opens).end, end+g.length)
}
