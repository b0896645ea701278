// Package period parses the limits of a period, such as the values of --from and --until.
package period

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
)

// Limit is the start or end of a period as it was typed. Its user supplies the zone and the current
// time. The zero value means no limit.
type Limit struct {
	form form
	time time.Time // of an instant; what the calendar and clock show for a date or wallTime
}

type form int

const (
	none form = iota
	now
	today
	yesterday
	date
	wallTime
	instant
)

var words = [...]string{none: "", now: "now", today: "today", yesterday: "yesterday"}

// The layouts leave out dates such as 03/04/2024, which have two readings. time.Parse accepts the
// names of months in any case.
var (
	dayLayouts = []string{
		"2006-1-2", "2006/1/2", "2 Jan 2006", "2 January 2006", "Jan 2 2006", "January 2 2006", "Jan 2, 2006",
		"January 2, 2006",
	}
	monthLayouts = []string{"2006-1", "2006/1", "Jan 2006", "January 2006"}
	clockLayouts = []string{"15:04", "15:04:05"}
	zoneLayouts  = []string{"Z07:00", "Z0700", "Z07"}
)

// compactForms are the layouts without separators.
var compactForms = map[string]form{"2006": date, "20060102": date, "20060102150405": wallTime}

// looksLikeNanoseconds accepts the times of 1970-01-01 that data without dates has, and real times.
// Other numbers are more likely a mistyped date, or a time in another unit.
func looksLikeNanoseconds(n int64) bool { return n >= 1e13 && n < 1e15 || n >= 1e16 }

// dayClockZone splits upper-case text that has a time of day.
var dayClockZone = regexp.MustCompile(`^(.+\d)[T ](\d+:[\d:.,]+) ?(Z|UTC|[+-][\d:]+)?$`)

// Parse parses now, today, yesterday, a year, a month, a date, a time with or without seconds and UTC
// offset, or Unix nanoseconds, in any letter case. A year or month means its first day. Empty text
// gives no limit. An error continues a sentence that starts with the name of the flag.
func Parse(text string) (Limit, error) {
	if text == "" {
		return Limit{}, nil
	}
	typed := strings.ToUpper(strings.Join(strings.Fields(text), " "))
	for f := now; f <= yesterday; f++ {
		if strings.EqualFold(typed, words[f]) {
			return Limit{form: f}, nil
		}
	}
	for layout, f := range compactForms {
		if t, err := time.Parse(layout, typed); err == nil && t.Year() >= 1900 && t.Year() < 2200 {
			return Limit{f, t}, nil
		}
	}
	if ns, err := strconv.ParseInt(typed, 10, 64); err == nil && looksLikeNanoseconds(ns) {
		return Limit{instant, time.Unix(0, ns).UTC()}, nil
	}
	if t, ok := parseAny(typed, dayLayouts); ok {
		return Limit{date, t}, nil
	}
	if t, ok := parseAny(typed, monthLayouts); ok {
		return Limit{date, t}, nil
	}
	if l, ok := parseTime(typed); ok {
		return l, nil
	}
	return Limit{}, fmt.Errorf("is %q, want a date such as 2024-01-31, a month such as 2024-01, "+
		"a time such as 2024-01-31T14:30 or 2024-01-31T14:30:00Z, today, yesterday or now", text)
}

func parseTime(text string) (Limit, bool) {
	parts := dayClockZone.FindStringSubmatch(text)
	if parts == nil {
		return Limit{}, false
	}
	day, isDay := parseAny(parts[1], dayLayouts)
	clock, isClock := parseAny(parts[2], clockLayouts)
	wall := day.Add(clock.Sub(time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC)))
	if parts[3] == "" {
		return Limit{wallTime, wall}, isDay && isClock
	}
	zoned, isZone := parseAny(strings.Replace(parts[3], "UTC", "Z", 1), zoneLayouts)
	_, offset := zoned.Zone()
	at := wall.Add(-time.Duration(offset) * time.Second)
	return Limit{instant, at}, isDay && isClock && isZone
}

func parseAny(text string, layouts []string) (time.Time, bool) {
	for _, layout := range layouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// String returns text that Parse accepts: a word in lower case, a date as YYYY-MM-DD, or an RFC 3339
// time with or without its zone.
func (l Limit) String() string {
	switch l.form {
	case date:
		return l.time.Format(time.DateOnly)
	case wallTime:
		return l.time.Format("2006-01-02T15:04:05.999999999")
	case instant:
		return market.StampOf(l.time).Time().UTC().Format(time.RFC3339Nano)
	default:
		return words[l.form]
	}
}

// IsNow reports whether l is the current time.
func (l Limit) IsNow() bool { return l.form == now }

// IsLocal reports whether the instant of l depends on a zone.
func (l Limit) IsLocal() bool { return l.form != none && l.form != now && l.form != instant }

// In returns l with zone as the zone of its time of day, if it has such a time and no zone.
func (l Limit) In(zone *time.Location) Limit {
	if l.form != wallTime {
		return l
	}
	return Limit{instant, inZone(l.time, zone)}
}

// Date returns the date of l as midnight UTC, or false if l is not a whole day. Today is the date of
// current in its own zone.
func (l Limit) Date(current time.Time) (time.Time, bool) {
	year, month, day := current.Date()
	switch l.form {
	case today:
		return time.Date(year, month, day, 0, 0, 0, 0, time.UTC), true
	case yesterday:
		return time.Date(year, month, day-1, 0, 0, 0, 0, time.UTC), true
	default:
		return l.time, l.form == date
	}
}

// At returns the instant of l in the zone of current, where a date means its midnight. It returns 0
// only if there is no limit.
func (l Limit) At(current time.Time) market.Timestamp {
	t := l.In(current.Location()).time
	switch day, isDate := l.Date(current); {
	case l.form == none:
		return 0
	case l.form == now:
		t = current
	case isDate:
		t = inZone(day, current.Location())
	}
	return cmp.Or(market.StampOf(t), -1)
}

// inZone returns the instant at which clocks in zone show w. If they skip w, it returns the instant
// of the change, so that a day without a midnight does not start on the evening before.
func inZone(w time.Time, zone *time.Location) time.Time {
	t := time.Date(w.Year(), w.Month(), w.Day(), w.Hour(), w.Minute(), w.Second(), w.Nanosecond(), zone)
	_, offset := t.Zone()
	start, end := t.ZoneBounds()
	switch shown := t.Add(time.Duration(offset) * time.Second); {
	case shown.Before(w):
		return end
	case shown.After(w):
		return start
	}
	return t
}

// Period holds the limits of the flags --from and --until. Until is not included.
type Period struct{ From, Until Limit }

// ParseFlags parses the values of --from and --until.
func ParseFlags(from, until string) (p Period, err error) {
	if p.From, err = Parse(from); err != nil {
		return p, fmt.Errorf("--from %w", err)
	}
	if p.Until, err = Parse(until); err != nil {
		return p, fmt.Errorf("--until %w", err)
	}
	return p, nil
}
