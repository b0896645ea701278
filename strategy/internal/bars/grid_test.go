package bars

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
)

func TestMissedBarTradesUntil(t *testing.T) {
	for _, c := range []struct {
		name, calendar string
		length         time.Duration
		end, want      string
	}{
		{"a minute, until the next ends", "", time.Minute, "03-04 10:02", "03-04 10:03"},
		{"a day without a calendar, until the next ends", "", oneDay, "03-05 00:00", "03-06 00:00"},
		{"an hour within a session", "XNYS", time.Hour, "03-04 15:30", "03-04 16:30"},
		{"a session's last hour, until the next session's first ends", "XNYS", time.Hour, "03-04 21:00", "03-05 15:30"},
		{"a session, until the next open", "XNYS", oneDay, "03-04 21:00", "03-05 14:30"},
		{"a Friday before summer time", "XNYS", oneDay, "03-08 21:00", "03-11 13:30"},
		{"a week before Good Friday", "XNYS", 7 * oneDay, "03-28 20:00", "04-01 13:30"},
	} {
		g := barGrid{length: market.Timestamp(c.length), calendar: calendarOf(t, c.calendar)}
		if got := g.tradesUntil(stamp(c.end)); got != stamp(c.want) {
			t.Errorf("%s: trades until %s, want %s", c.name, minuteOf(got), c.want)
		}
	}
}

func TestGapIsMeasuredInBarsAndSessions(t *testing.T) {
	type measure struct{ request, bar, session bool }
	for _, c := range []struct {
		name, calendar string
		length         time.Duration
		from, until    string
		want           measure
	}{
		{"five seconds", "", time.Minute, "03-04 10:00:10", "03-04 10:00:15", measure{}},
		{"six seconds", "", time.Minute, "03-04 10:00:10", "03-04 10:00:16", measure{request: true}},
		{"two short bars", "", time.Second, "03-04 10:00:10", "03-04 10:00:12", measure{true, true, false}},
		{"parts of two bars", "", time.Minute, "03-04 10:00:10", "03-04 10:01:59", measure{request: true}},
		{"a day without a calendar", "", time.Minute, "03-04 10:00", "03-05 10:00", measure{true, true, true}},
		{"a weekend", "XNYS", time.Minute, "03-08 21:00", "03-11 13:30", measure{}},
		{"parts of two sessions", "XNYS", time.Minute, "03-04 15:00", "03-05 20:00", measure{true, true, false}},
		{"a whole session", "XNYS", time.Minute, "03-04 15:00", "03-05 21:00", measure{true, true, true}},
	} {
		g := barGrid{length: market.Timestamp(c.length), calendar: calendarOf(t, c.calendar)}
		from, until := stamp(c.from), stamp(c.until)
		got := measure{g.gapNeedsRequest(from, until), g.gapHasBar(from, until), g.gapHasSession(from, until)}
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}
