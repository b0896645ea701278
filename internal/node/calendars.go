package node

import (
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/market"
)

// describeSessions tells the metrics when the node's markets are open and its sessions are logged on.
func (n *Node) describeSessions(to *telemetry.Node) {
	p := n.plan
	to.Calendars, to.VenueOf, to.InHours = p.Calendars, map[market.Account]market.Venue{}, map[market.Account]func(int64) bool{}
	for _, v := range p.Venues {
		for _, a := range v.Accounts {
			to.VenueOf[a], to.InHours[a] = v.Venue, v.FIX.InHours
		}
	}
	for _, f := range p.Feeds {
		feed := telemetry.Feed{Name: f.Name, Venue: f.Venue}
		for _, s := range f.Symbols {
			if i, err := market.Listed(f.Venue, s); err == nil {
				feed.Instruments = append(feed.Instruments, i)
			}
		}
		to.Feeds = append(to.Feeds, feed)
	}
}

// calendarWarnings names the calendars that do not know the current holidays.
func (n *Node) calendarWarnings() []string {
	now := n.sys.Now()
	out := n.plan.CalendarWarnings(now, now)
	for i := range out {
		out[i] += "; " + config.CalendarRemedy
	}
	return out
}

// logCalendarWarnings logs them if they are due, and returns when they are due next.
func (n *Node) logCalendarWarnings(now, due time.Time) time.Time {
	if now.Before(due) {
		return due
	}
	for _, text := range n.calendarWarnings() {
		n.Log().Warn(text, "event", "calendar")
	}
	return now.Add(24 * time.Hour)
}
