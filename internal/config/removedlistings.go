package config

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// WithRemoved returns a copy of f that also lists c, which f no longer has, and gets it from a
// feed. No strategy is configured for it. It returns false if f lacks the venue, or could not value
// the instrument.
func (f *File) WithRemoved(c market.Contract) (*File, bool) {
	out, n := *f, *f.Node
	l := Listing{Symbol: c.Instrument.Symbol(), Venue: c.Instrument.Venue()}
	l.complete(c)
	if i := slices.IndexFunc(n.Instruments, func(other Listing) bool { return other.Venue == l.Venue }); i >= 0 {
		l.Calendar = n.Instruments[i].Calendar
		l.Sessions = n.Instruments[i].Sessions
	} else if n.Risk.Controls.Loss.DayStarts == AtClose {
		return f, false // an instrument without a calendar would move the day of the loss limits
	}
	n.Instruments = append(slices.Clone(n.Instruments), l)
	if n.feedsBySelector()[Selector(l.name())] == nil {
		i := slices.IndexFunc(n.Feeds, func(x Feed) bool { return x.Venue == l.Venue })
		if i < 0 {
			return f, false
		}
		n.Feeds = slices.Clone(n.Feeds)
		n.Feeds[i].Instruments = append(slices.Clone(n.Feeds[i].Instruments), l.Symbol)
	}
	out.Node = &n
	if out.WithContracts(nil).Err() != nil {
		return f, false
	}
	return &out, true
}
