package backtest

import (
	"fmt"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
)

// oneCalendar is the calendar of every symbol.
type oneCalendar struct{ sessions *calendar.Calendar }

// Calendar implements history.Calendars.
func (c oneCalendar) Calendar(market.Venue, market.Symbol) *calendar.Calendar { return c.sessions }

// ForAllSymbols returns the calendars in which every symbol has sessions.
func ForAllSymbols(sessions *calendar.Calendar) history.Calendars { return oneCalendar{sessions} }

// WithCalendars returns s with the calendars of a node config file, which may be nil, unless
// s.Calendar is set. If all instruments share a calendar, it becomes s.Calendar.
func (s Source) WithCalendars(f *config.File) Source {
	if s.Calendar != nil || f == nil {
		return s
	}
	if all := f.Node.Calendars(func(config.Listing) bool { return true }); len(all) == 1 {
		s.Calendar = all[0]
	} else {
		s.Reader.Calendars = nodeplan.ListedCalendars(f.Node)
	}
	return s
}

// countOutside counts a row that is not in any session. A trade at the close is in its session. If the
// row's zone is a guess, so are the rows in which orders fill, and the run ends.
func (h *historyChannel) countOutside(row *history.Row) {
	r, i := &h.run.result, h.series[row.Series].instrument
	sessions := h.run.plan.Calendars[i]
	from, to := row.Time-1, row.Time+1
	if row.Kind == history.Bars {
		from, to = row.Start, row.Time
	}
	if market.StampOf(sessions.Next(from.Time()).Open) < to {
		return
	}
	describe := func() string {
		return fmt.Sprintf("%s at %s, calendar %s", i.Symbol(), startOf(row).Time().In(sessions.Location()).Format("2006-01-02 15:04 MST"), sessions)
	}
	if r.OutsideSessions++; r.OutsideSessions == 1 {
		r.firstOutside = describe()
	}
	if h.data.summary.Symbols[row.Series].ZoneAssumed && h.failed == nil {
		h.ended = true
		h.failed = invalidf("the times have no zone, and read as UTC a row lies outside the trading sessions (%s); "+
			"set --timezone to the zone of the file, such as %s or UTC", describe(), sessions.Location())
	}
}

// noteSessions describes the data that the calendars of plan do not cover.
func (r *Result) noteSessions(plan *nodeplan.Plan) {
	if r.OutsideSessions > 0 {
		r.Notices = append(r.Notices, fmt.Sprintf("no order filled in the rows outside trading sessions: %d of %d (the first is %s); "+
			"--regular-hours also hides them from the strategy", r.OutsideSessions, r.Rows, r.firstOutside))
	}
	for _, text := range plan.CalendarWarnings(r.Start.Time(), r.End.Time().Add(-time.Nanosecond)) {
		r.Warnings = append(r.Warnings, "The "+text+".")
	}
}

// Calendar returns the calendar that all symbols share, or nil.
func (d *Data) Calendar() *calendar.Calendar { return d.source.Calendar }
