package timers

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy/internal/bars"
	"github.com/failshut/failshut/strategy/internal/run"
)

func TestSessionTimerOccurrences(t *testing.T) {
	const (
		layout  = "2006-01-02 15:04" // in the calendar's time zone
		atOpen  = false
		atClose = true
		day     = 24 * time.Hour
	)
	for _, c := range []struct {
		name, calendar    string
		atClose           bool
		offset, barLength time.Duration
		from, first, next string
	}{
		{"over a weekend", "XNYS", atOpen, 0, day, "2024-03-08 09:30", "2024-03-08 09:30", "2024-03-11 09:30"},
		{"before the open", "XNYS", atOpen, -time.Hour, day, "2024-03-04 09:00", "2024-03-05 08:30", "2024-03-06 08:30"},
		{"after the close", "XNYS", atClose, time.Hour, day, "2024-03-04 16:30", "2024-03-04 17:00", "2024-03-05 17:00"},
		{
			"a holiday and a half day", "XNYS", atClose, -15 * time.Minute, day,
			"2024-11-27 12:00", "2024-11-27 15:45", "2024-11-29 12:45",
		},
		{"waits for a daily bar", "CMES", atClose, 0, day, "2024-03-04 12:00", "2024-03-04 17:00", "2024-03-05 17:00"},
		{"not for hourly bars", "CMES", atClose, 0, time.Hour, "2024-03-04 12:00", "2024-03-04 16:00", "2024-03-05 16:00"},
		{
			"nor with a negative offset", "CMES", atClose, -15 * time.Minute, day,
			"2024-03-04 12:00", "2024-03-04 15:45", "2024-03-05 15:45",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			cal, err := calendar.Lookup(c.calendar)
			if err != nil {
				t.Fatal(err)
			}
			from, err := time.ParseInLocation(layout, c.from, cal.Location())
			if err != nil {
				t.Fatal(err)
			}
			rs := run.New(nil, false, nil)
			rs.Now = from
			bs := bars.New(&rs, bars.Config{Interval: c.barLength}, nil)
			ts := New(&rs, Config{}, nil, &bs, nil, nil)

			rule := SessionRule{Key: "k", Offset: c.offset, AtClose: c.atClose, calendar: cal}
			first := ts.firstOccurrence(rule, market.StampOf(from))
			next := ts.nextOccurrence(&first)
			local := func(t SessionTimer) string { return t.Due.Time().In(cal.Location()).Format(layout) }
			if local(first) != c.first || local(next) != c.next {
				t.Errorf("due at %s and %s, want %s and %s", local(first), local(next), c.first, c.next)
			}
		})
	}
}
