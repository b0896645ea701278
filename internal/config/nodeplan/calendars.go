package nodeplan

import (
	"slices"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/orders"
)

// Calendars holds the calendar of each instrument that has one.
type Calendars = map[market.Instrument]*calendar.Calendar

// calendarsOf returns nil if no instrument has a calendar. contracts are those of n.Instruments.
func calendarsOf(n *config.Node, contracts []market.Contract) (out Calendars) {
	for i, l := range n.Instruments {
		if l.Sessions == nil {
			continue
		}
		if out == nil {
			out = Calendars{}
		}
		out[contracts[i].Instrument] = l.Sessions
	}
	return out
}

// sessionDays returns trading days that end at the last close of each date, so that they do not
// turn while one of the markets is in that date's session. A weekend or a holiday belongs to the
// next session.
func sessionDays(calendars ...*calendar.Calendar) orders.Calendar {
	all := calendar.Union(calendars...)
	return orders.Calendar{Zone: all.Location(), Sessions: all}
}

// lossDays returns the days of the loss limits. They are the same on every node of a cluster.
func lossDays(n *config.Node) (orders.Calendar, error) {
	if n.Risk.Controls.Loss.DayStarts == config.AtClose {
		return sessionDays(n.WithStatedCalendars().Calendars(func(config.Listing) bool { return true })...), nil
	}
	return calendarOf(n.Risk.Controls.Loss)
}

// SetCalendar gives every instrument of a plan without a config file the calendar c.
func (p *Plan) SetCalendar(c *calendar.Calendar) {
	p.Calendars = make(Calendars, len(p.Contracts))
	for _, k := range p.Contracts {
		p.Calendars[k.Instrument] = c
	}
	for i := range p.Strategies {
		p.Strategies[i].Calendars = p.Calendars
	}
	days := sessionDays(c)
	days.Civil = true // a paper venue reports each expiry
	p.Risk.Controls.Day = days.Begun
	for _, v := range p.Venues {
		v.Calendar = days
	}
}

// CalendarWarnings returns a sentence for each calendar that does not know all of from..until.
func (p *Plan) CalendarWarnings(from, until time.Time) (out []string) {
	seen := map[*calendar.Calendar]bool{}
	for _, k := range p.Contracts {
		if c := p.Calendars[k.Instrument]; !seen[c] {
			seen[c] = true
			if text := c.Warning(from, until); text != "" {
				out = append(out, text)
			}
		}
	}
	return out
}

type symbolAt struct {
	venue  market.Venue // empty for any
	symbol market.Symbol
}

// bySymbol implements history.Calendars.
type bySymbol map[symbolAt]*calendar.Calendar

// Calendar returns the calendar of a symbol, or nil.
func (m bySymbol) Calendar(v market.Venue, s market.Symbol) *calendar.Calendar {
	return m[symbolAt{v, s}]
}

func (m bySymbol) add(v market.Venue, s market.Symbol, c *calendar.Calendar) {
	m[symbolAt{v, s}], m[symbolAt{"", s}] = c, c
}

// ListedCalendars returns the calendars of n's instruments, for reading their price files.
func ListedCalendars(n *config.Node) history.Calendars {
	m := bySymbol{}
	for _, l := range n.Instruments {
		m.add(l.Venue, l.Symbol, l.Sessions)
	}
	return m
}

// withCalendars returns o with the calendars of the strategy's instruments.
func (s *StrategyPlan) withCalendars(o history.Options) history.Options {
	if s.Calendars != nil {
		m := bySymbol{}
		for _, c := range s.Contracts {
			m.add(c.Instrument.Venue(), c.Instrument.Symbol(), s.Calendars[c.Instrument])
		}
		o.Calendars = m
	}
	return o
}

// Markets returns the union of the calendars of a venue's instruments, or of those among symbols
// unless that is nil. It returns nil if one of them has no calendar.
func Markets(n *config.Node, v market.Venue, symbols map[market.Symbol]bool) *calendar.Calendar {
	all := n.Calendars(func(l config.Listing) bool { return l.Venue == v && (symbols == nil || symbols[l.Symbol]) })
	if len(all) == 0 || slices.Contains(all, nil) {
		return nil
	}
	return calendar.Union(all...)
}
