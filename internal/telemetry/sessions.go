package telemetry

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/risk"
)

var (
	instrumentInSession = desc("instrument_in_session",
		"0 while an instrument's calendar is closed or in a break, otherwise 1. Absent without a calendar.", "instrument")
	accountInSession = desc("account_in_session",
		"0 outside an account's session hours, and while all calendars of its venue are closed or in a break, otherwise 1. "+
			"Absent without hours, unless each instrument has a calendar.", "account")
	awaitingOpen = desc("feed_open_pending_seconds",
		"Time since a calendar opened if the feed has had no market data for it since, otherwise 0.", "venue", "feed")
)

// Feed describes a live feed.
type Feed struct {
	Name        string
	Venue       market.Venue
	Instruments []market.Instrument
}

// markets is a set of distinct calendars. An empty set is always trading.
type markets []*calendar.Calendar

func (m markets) trading(wall int64) bool {
	return len(m) == 0 || slices.ContainsFunc(m, func(c *calendar.Calendar) bool { return trading(c, wall) })
}

// trading reports whether c, which may be nil, is in a session and not in a break.
func trading(c *calendar.Calendar, wall int64) bool {
	if c == nil {
		return true
	}
	_, ok := c.Trading(time.Unix(0, wall))
	return ok
}

// marketsAt returns the calendars of a venue's instruments, or nil unless each has one.
func (n *Node) marketsAt(v market.Venue) (out markets) {
	for _, i := range n.Instruments {
		switch c := n.Calendars[i]; {
		case i.Venue() != v:
		case c == nil:
			return nil
		case !slices.Contains(out, c):
			out = append(out, c)
		}
	}
	return out
}

// sessionMonitor follows the instruments' calendars. Only Sample modifies it.
type sessionMonitor struct {
	node     *Node
	accounts map[market.Account]markets            // of the accounts whose instruments all have a calendar
	days     map[market.Account]*calendar.Calendar // the union of each
	opens    []*openWatch
	watchOf  map[market.Instrument]*openWatch
}

func newSessionMonitor(n *Node) *sessionMonitor {
	s := &sessionMonitor{
		node: n, accounts: map[market.Account]markets{}, days: map[market.Account]*calendar.Calendar{},
		watchOf: map[market.Instrument]*openWatch{},
	}
	for _, v := range n.Venues {
		all := n.marketsAt(v)
		days := calendar.Union(all...)
		for a, at := range n.VenueOf {
			if at == v && all != nil {
				s.accounts[a], s.days[a] = all, days
			}
		}
	}
	for i := range n.Feeds {
		watches := map[*calendar.Calendar]*openWatch{}
		for _, instrument := range n.Feeds[i].Instruments {
			c := n.Calendars[instrument]
			if c == nil {
				continue
			}
			if watches[c] == nil {
				watches[c] = &openWatch{feed: &n.Feeds[i], sessions: c, books: map[market.Instrument]topOfBook{}}
				s.opens = append(s.opens, watches[c])
			}
			watches[c].books[instrument], s.watchOf[instrument] = topOfBook{}, watches[c]
		}
	}
	return s
}

// inSession reports whether an account is scheduled to be logged on, and one of its markets trades.
func (s *sessionMonitor) inSession(a market.Account, wall int64) bool {
	inHours := s.node.InHours[a]
	return (inHours == nil || inHours(wall)) && s.accounts[a].trading(wall)
}

// sessionTime returns the part of the period d before now in which the account's markets were open.
func (s *sessionMonitor) sessionTime(a market.Account, d time.Duration, now risk.Reading) (open time.Duration) {
	days := s.days[a]
	if days == nil || d <= 0 {
		return d
	}
	from := now.Wall - int64(d)
	for _, session := range days.Sessions(time.Unix(0, from), time.Unix(0, now.Wall)) {
		open += time.Duration(min(session.Close.UnixNano(), now.Wall) - max(session.Open.UnixNano(), from))
	}
	return open
}

// silentAfter is how long after the open a feed may be without market data before its books count as
// stale. FailshutFeedSilentAtOpen has the same threshold.
const silentAfter = time.Minute

// silent reports whether the feed of i has been without market data for too long since the open.
func (s *sessionMonitor) silent(i market.Instrument) bool {
	w := s.watchOf[i]
	return w != nil && w.waited.Load() > int64(silentAfter)
}

// topOfBook is the part of a quote that heartbeats leave unchanged.
type topOfBook struct {
	bid, ask feeds.Level
	last     market.Price
	event    market.Timestamp
}

// openWatch waits for a feed's first market data after a calendar opens. Heartbeats keep the books
// of a connected feed live, even if it has lost its subscriptions. One instrument suffices, since
// others may be illiquid.
type openWatch struct {
	feed     *Feed
	sessions *calendar.Calendar
	books    map[market.Instrument]topOfBook // as last seen
	heard    bool                            // since the open
	since    int64                           // monotonic time of the first sample after the open, or 0
	waited   atomic.Int64                    // nanoseconds
}

func (w *openWatch) sample(board *feeds.Board, now risk.Reading) {
	open := trading(w.sessions, now.Wall)
	if open && w.heard {
		return
	}
	for i, before := range w.books {
		if q, _ := board.Read(i); q.State == feeds.Live {
			w.books[i] = topOfBook{q.Bid, q.Ask, q.Last, q.Event}
			w.heard = w.heard || w.books[i] != before || q.Status == market.StatusHalted
		}
	}
	switch w.heard = w.heard && open; {
	case !open || w.heard:
		w.since = 0
		w.waited.Store(0)
	case w.since == 0:
		w.since = max(1, now.Mono)
	default:
		w.waited.Store(now.Mono - w.since)
	}
}

func (s *sessionMonitor) collect(out gauges) {
	wall := s.node.Now().Wall
	for i, c := range s.node.Calendars {
		out.flag(instrumentInSession, trading(c, wall), i.String())
	}
	for _, a := range s.node.Accounts {
		if s.accounts[a] != nil || s.node.InHours[a] != nil {
			out.flag(accountInSession, s.inSession(a, wall), string(a))
		}
	}
	longest := map[*Feed]int64{}
	for _, w := range s.opens {
		longest[w.feed] = max(longest[w.feed], w.waited.Load())
	}
	for f, waited := range longest {
		out.set(awaitingOpen, seconds(0, waited), string(f.Venue), f.Name)
	}
}

// logonTime is how long a session may take to log on and reconcile once its hours begin.
const logonTime = time.Minute

// outOfHours reports whether the account's session is outside its hours, or has just entered
// them. Its open orders are then UNKNOWN as a matter of course.
func (m *Monitor) outOfHours(a market.Account, wall int64) bool {
	inHours := m.node.InHours[a]
	return inHours != nil && (!inHours(wall) || !inHours(wall-int64(logonTime)))
}

// restartUnknown makes the age of the UNKNOWN orders count from now.
func (a *accountMonitor) restartUnknown(now int64) {
	a.unknownMu.Lock()
	defer a.unknownMu.Unlock()
	for id := range a.unknownSince {
		a.unknownSince[id] = now
	}
	if a.untrackedSince != 0 {
		a.untrackedSince = max(1, now)
	}
}
