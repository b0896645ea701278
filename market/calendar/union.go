package calendar

import (
	"slices"
	"strings"
	"time"
)

// Union returns the common trading days of several markets. The session of a date runs from their
// first open to their last close, without a break, but does not open before the previous one has
// closed. The result has the first calendar's location and gives no [Calendar.Warning]. The union
// of one calendar is that calendar.
func Union(calendars ...*Calendar) *Calendar {
	var all []*Calendar
	var names []string
	for _, c := range calendars {
		if c = c.orAlways(); !slices.Contains(all, c) {
			all, names = append(all, c), append(names, c.name)
		}
	}
	switch len(all) {
	case 0:
		return always
	case 1:
		return all[0]
	}
	loc := all[0].loc
	return &Calendar{name: strings.Join(names, "+"), loc: loc, rule: func(date time.Time) Session {
		s := span(all, dayOf(date))
		for back := range int64(3) {
			if earlier := span(all, dayOf(date)-1-back); earlier.Close.After(s.Open) {
				s.Open = earlier.Close
			}
		}
		if !s.Open.Before(s.Close) {
			return Session{}
		}
		return Session{Open: s.Open.In(loc), Close: s.Close.In(loc)}
	}}
}

// span returns the first open and the last close of a day, or zero times.
func span(calendars []*Calendar, day int64) (all Session) {
	for _, c := range calendars {
		s := c.session(day)
		if !s.Close.IsZero() && (all.Open.IsZero() || s.Open.Before(all.Open)) {
			all.Open = s.Open
		}
		if s.Close.After(all.Close) {
			all.Close = s.Close
		}
	}
	return all
}
