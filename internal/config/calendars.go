package config

import (
	"crypto/sha256"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/wire/fixsession"
	"github.com/failshut/failshut/market/calendar"
)

const lossKey = "risk.controls.loss"

// AtClose is the value of Loss.DayStarts for a day that follows the instruments' calendars.
const AtClose = "close"

func (d *decoder) checkLossDay(n *Node) {
	switch l := n.Risk.Controls.Loss; {
	case l.DayStarts != AtClose && l.DayStarts != "" && l.Zone == "" && !d.given(lossKey+".zone"):
		d.errorf(lossKey, `key "zone" is missing in %s`, lossKey)
	case l.DayStarts != AtClose:
		d.checkCalendar(lossKey, Calendar(l))
	case l.Zone != "":
		d.errorf(lossKey+".zone", "%s.zone is set, but day_starts: close uses the zones of the calendars; remove it", lossKey)
	case !slices.ContainsFunc(n.Instruments, func(l Listing) bool { return l.Calendar != "" }):
		d.errorf(lossKey+".day_starts", "%s.day_starts is close, but no instrument has a calendar", lossKey)
	}
}

// loadCalendars sets the Sessions of each instrument that names a calendar. Files are relative to
// dir.
func (d *decoder) loadCalendars(n *Node, dir string) {
	loaded := map[string]*calendar.Calendar{}
	for i := range n.Instruments {
		l := &n.Instruments[i]
		c, seen := loaded[l.Calendar]
		if l.Calendar != "" && !seen {
			c = d.loadCalendar(fmt.Sprintf("instruments[%d].calendar", i), dir, l.Calendar)
			loaded[l.Calendar] = c
		}
		l.Sessions = c
	}
	if len(loaded) > 0 && !d.given(lossKey) {
		n.Risk.Controls.Loss = Loss{DayStarts: AtClose}
	}
	n.implyCalendars()
}

// implyCalendars gives the Sessions of XNYS to each stock at Alpaca that names no calendar.
func (n *Node) implyCalendars() {
	for _, v := range n.Venues {
		if v.Kind != "alpaca" || isMock(v) {
			continue
		}
		xnys, _ := calendar.Lookup("XNYS") // built in
		for i, l := range n.Instruments {
			if l.Venue == v.Name && l.Calendar == "" {
				n.Instruments[i].Sessions = xnys
			}
		}
	}
}

// isMock reports whether an Alpaca venue is on this machine, where it is open at any hour.
func isMock(v Venue) bool {
	text, _ := v.Options.entry("rest_url")
	u, err := url.Parse(strings.Trim(text, `"`))
	return err == nil && fixsession.IsLoopback(net.JoinHostPort(u.Hostname(), "0"))
}

// WithStatedCalendars returns n without the calendars that its venues imply. Those set neither the
// fingerprint nor a trading day, on which the members must agree with earlier releases.
func (n *Node) WithStatedCalendars() *Node {
	out := *n
	out.Instruments = slices.Clone(n.Instruments)
	for i, l := range out.Instruments {
		if l.Calendar == "" {
			out.Instruments[i].Sessions = nil
		}
	}
	return &out
}

func (d *decoder) loadCalendar(key, dir, name string) *calendar.Calendar {
	path := name
	if !calendar.IsName(name) {
		if d.expandPath(key, dir, &path); !filepath.IsAbs(path) {
			path = filepath.Join(dir, path)
		}
	}
	c, err := calendar.Load(path)
	if err != nil {
		d.errorf(key, "%s: %v", key, err)
	}
	return c
}

// WithCalendar returns a copy of f in which every instrument has the calendar c.
func (f *File) WithCalendar(c *calendar.Calendar) *File {
	out, n := *f, *f.Node
	n.Instruments = slices.Clone(n.Instruments)
	for i := range n.Instruments {
		n.Instruments[i].Calendar, n.Instruments[i].Sessions = c.String(), c
	}
	if !f.source.given(lossKey) {
		n.Risk.Controls.Loss = Loss{DayStarts: AtClose}
	}
	out.Node = &n
	return &out
}

// Calendars returns the distinct calendars of the instruments that keep selects. An instrument
// without one adds nil, which is always open.
func (n *Node) Calendars(keep func(Listing) bool) (out []*calendar.Calendar) {
	for _, l := range n.Instruments {
		if keep(l) && !slices.Contains(out, l.Sessions) {
			out = append(out, l.Sessions)
		}
	}
	return out
}

// comparedInstruments returns the instruments as the nodes of a cluster compare them: a built-in
// calendar by its standard name, and a file by its sessions, because paths are local to a node.
func (n *Node) comparedInstruments() []Listing {
	out, names := slices.Clone(n.Instruments), map[*calendar.Calendar]string{}
	for i, l := range out {
		if l.Sessions == nil {
			continue
		}
		if names[l.Sessions] == "" {
			names[l.Sessions] = identity(l.Sessions)
		}
		out[i].Calendar = names[l.Sessions]
	}
	return out
}

func identity(c *calendar.Calendar) string {
	if calendar.IsName(c.String()) {
		return c.String()
	}
	sum := sha256.New()
	from := time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC)
	for _, s := range c.Sessions(from, from.AddDate(40, 0, 0)) {
		_, _ = fmt.Fprintln(sum, s.Open.Unix(), s.BreakStart.Unix(), s.BreakEnd.Unix(), s.Close.Unix())
	}
	return fmt.Sprintf("file %x", sum.Sum(nil)[:8])
}

// WarnOfCalendars adds a warning for each calendar that does not know the holidays at now, and for
// each strategy on daily bars whose targets would not last until the open.
func (f *File) WarnOfCalendars(now time.Time) {
	for i := range f.Node.Strategies {
		f.Warn(fmt.Sprintf("strategies[%d].bars", i), f.Node.checkOvernight(&f.Node.Strategies[i], now))
	}
	seen := map[*calendar.Calendar]bool{}
	for i, l := range f.Node.Instruments {
		if text := l.Sessions.Warning(now, now); text != "" && !seen[l.Sessions] {
			d, key := &decoder{lines: f.source.lines}, fmt.Sprintf("instruments[%d].calendar", i)
			d.warn(f.source.at(key), key, text, CalendarRemedy)
			f.Warnings, seen[l.Sessions] = append(f.Warnings, d.warnings...), true
		}
	}
}

func (n *Node) checkOvernight(s *Strategy, now time.Time) error {
	if s.Bars < 24*time.Hour || s.Continuity {
		return nil
	}
	for _, l := range n.Instruments {
		_, continuous := l.Sessions.Trading(l.Sessions.Next(now).Close)
		if !continuous && slices.ContainsFunc(s.Instruments, func(x Selector) bool { return x.Selects(l.Venue, l.Symbol) }) {
			return fmt.Errorf("the bars of strategy %s end while the market is closed, and an entry in %s would expire "+
				"before the open: continuity is false", s.Name, l.Symbol)
		}
	}
	return nil
}

// CalendarRemedy says what to do about a calendar that does not know the current holidays.
const CalendarRemedy = "upgrade Failshut, or use a calendar file with the current holidays"
