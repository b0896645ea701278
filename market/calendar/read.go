package calendar

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/failshut/failshut/internal/textfile"
)

const maxFileSize = 16 << 20

// Read parses a calendar file, which may be compressed with gzip. The calendar and any error carry
// the given name. The file lists weekly hours and their exceptions:
//
//	timezone Asia/Tokyo
//	years 2025-2026                  # by default, the years of the dates below
//	mon-fri 09:00-11:30 12:30-15:30  # one range, or two around a break
//	2025-01-01 closed
//	2025-12-30 09:00-11:30
//
// A day names the date on which its session closes, so "mon 17:00-16:00" opens on Sunday.
//
// Read also accepts a CSV file with one row for each session, such as the schedule that the Python
// package exchange_calendars writes: the date, then columns named open and close, and optionally
// break_start and break_end. Its calendar is in UTC, as are its times unless they have an offset.
func Read(r io.Reader, name string) (*Calendar, error) {
	c, err := read(r)
	if err != nil {
		return nil, fmt.Errorf("read calendar %s: %w", name, err)
	}
	c.name = name
	return c, nil
}

func read(r io.Reader) (*Calendar, error) {
	data, err := readAll(r)
	if err == nil && bytes.HasPrefix(data, []byte{0x1f, 0x8b}) {
		if r, err = gzip.NewReader(bytes.NewReader(data)); err == nil {
			data, err = readAll(r)
		}
	}
	if err != nil {
		return nil, err
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(textfile.String(string(data)))
	if strings.Contains(text, "\x00") {
		return nil, errors.New("the file is not text; UTF-16 needs a byte order mark")
	}
	c, err := parse(text)
	if err != nil {
		return nil, err
	}
	c.source = text
	return c, nil
}

func parse(text string) (*Calendar, error) {
	first, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	if first, _, _ = strings.Cut(strings.ToLower(first), "#"); strings.Contains(first, "open") {
		return readTable(text, first)
	}
	return readRules(text)
}

func readAll(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxFileSize+1))
	if len(data) > maxFileSize {
		return nil, fmt.Errorf("the file is larger than %d MiB", maxFileSize>>20)
	}
	return data, err
}

// An entry is the hours of a weekday or a date, with the line that gave them.
type entry struct {
	hours
	line int
}

type rules struct {
	loc         *time.Location
	first, last time.Time
	week        [7]entry
	dates       map[int64]entry
}

func readRules(text string) (*Calendar, error) {
	r := rules{dates: map[int64]entry{}}
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if words := strings.Fields(line); len(words) > 0 {
			if err := r.add(words, i+1); err != nil {
				return nil, fmt.Errorf("line %d: %w", i+1, err)
			}
		}
	}
	if r.loc == nil {
		return nil, errors.New(`no time zone; add a line such as "timezone America/New_York"`)
	}
	if !slices.ContainsFunc(r.week[:], func(e entry) bool { return !e.closed() }) {
		return nil, errors.New(`no weekly hours; add a line such as "mon-fri 09:30-16:00"`)
	}
	days := slices.Sorted(maps.Keys(r.dates))
	if err := r.checkOverlaps(days); err != nil {
		return nil, err
	}
	if r.last.IsZero() && len(days) > 0 {
		r.first = civil(dateOf(days[0]).Year(), time.January, 1)
		r.last = civil(dateOf(days[len(days)-1]).Year(), time.December, 31)
	}
	return &Calendar{loc: r.loc, first: r.first, last: r.last, rule: func(date time.Time) Session {
		return r.entry(dayOf(date)).on(date, r.loc)
	}}, nil
}

func (r *rules) entry(day int64) entry {
	if e, ok := r.dates[day]; ok {
		return e
	}
	return r.week[dateOf(day).Weekday()]
}

func (r *rules) checkOverlaps(days []int64) error {
	var pairs [][2]entry
	for w := range r.week {
		pairs = append(pairs, [2]entry{r.week[w], r.week[(w+1)%7]})
	}
	for _, day := range days {
		pairs = append(pairs, [2]entry{r.entry(day - 1), r.entry(day)}, [2]entry{r.entry(day), r.entry(day + 1)})
	}
	for _, p := range pairs {
		if !p[0].closed() && !p[1].closed() && p[1].open+24*time.Hour < p[0].close {
			return fmt.Errorf("line %d: the session opens before the previous day's closes (line %d)", p[1].line, p[0].line)
		}
	}
	return nil
}

func (r *rules) add(words []string, line int) (err error) {
	switch key, value := strings.ToLower(words[0]), strings.Join(words[1:], " "); {
	case key == "timezone" && r.loc != nil, key == "years" && !r.last.IsZero():
		return fmt.Errorf("%s is given twice", key)
	case key == "timezone":
		r.loc, err = location(value)
		return err
	case key == "years":
		from, to := cutRange(value)
		first, err1 := strconv.Atoi(from)
		last, err2 := strconv.Atoi(to)
		if err1 != nil || err2 != nil || first < 1000 || last < first || last > 9999 {
			return fmt.Errorf("years %s is not a year or a range such as 2025-2026", quote(value))
		}
		r.first, r.last = civil(first, time.January, 1), civil(last, time.December, 31)
		return nil
	case key[0] >= '0' && key[0] <= '9':
		return r.addDate(key, words[1:], line)
	default:
		return r.addWeekdays(key, words[1:], line)
	}
}

func (r *rules) addDate(key string, words []string, line int) error {
	date, err := parseDate(key)
	if err != nil {
		return err
	}
	if e, ok := r.dates[dayOf(date)]; ok {
		return fmt.Errorf("%s is already on line %d", key, e.line)
	}
	h, err := parseHours(words)
	r.dates[dayOf(date)] = entry{h, line}
	return err
}

func (r *rules) addWeekdays(key string, words []string, line int) error {
	var days []time.Weekday
	for part := range strings.SplitSeq(key, ",") {
		from, to := cutRange(part)
		first, last := weekday(from), weekday(to)
		if first < 0 || last < 0 {
			return fmt.Errorf("%s is not timezone, years, a date or weekdays such as mon-fri or mon,wed", quote(key))
		}
		for n := range (last-first+7)%7 + 1 {
			days = append(days, (first+n)%7)
		}
	}
	h, err := parseHours(words)
	for _, w := range days {
		if r.week[w].line != 0 {
			return fmt.Errorf("%s is already on line %d", w, r.week[w].line)
		}
		r.week[w] = entry{h, line}
	}
	return err
}

// weekday parses a lower-case name of at least three letters, or returns -1.
func weekday(s string) time.Weekday {
	for w := range time.Weekday(7) {
		if len(s) >= 3 && strings.HasPrefix(strings.ToLower(w.String()), s) {
			return w
		}
	}
	return -1
}

// cutRange splits "a-b". A single value is both ends.
func cutRange(s string) (from, to string) {
	if from, to, ok := strings.Cut(s, "-"); ok {
		return from, to
	}
	return s, s
}

func parseDate(s string) (time.Time, error) {
	date, err := time.Parse(time.DateOnly, s)
	if err != nil || date.Year() < 1000 {
		return time.Time{}, fmt.Errorf("%s is not a valid date in the form YYYY-MM-DD", quote(s))
	}
	return date, nil
}

func parseHours(words []string) (hours, error) {
	text := strings.Join(words, " ")
	if strings.EqualFold(text, "closed") {
		return hours{}, nil
	}
	bad := fmt.Errorf(`hours %s are not "closed", a range such as 09:30-16:00, or two ranges around a break`, quote(text))
	if len(words) != 1 && len(words) != 2 {
		return hours{}, bad
	}
	var times []time.Duration
	for _, word := range words {
		from, to, _ := strings.Cut(word, "-")
		for _, s := range []string{from, to} {
			t, err := time.Parse("15:04", s)
			if err != nil && s != "24:00" {
				return hours{}, bad
			}
			times = append(times, time.Duration(t.Hour()*60+t.Minute())*time.Minute)
		}
	}
	// The close is on the trading date, where midnight means its end. Each time precedes the next.
	last := len(times) - 1
	if times[last] == 0 {
		times[last] = 24 * time.Hour
	}
	for i := last - 1; i >= 0; i-- {
		for times[i] >= times[i+1] {
			times[i] -= 24 * time.Hour
		}
	}
	if times[last]-times[0] > 24*time.Hour {
		return hours{}, fmt.Errorf("hours %s overlap, touch or last more than a day", quote(text))
	}
	h := hours{open: times[0], close: times[last]}
	if len(words) == 2 {
		h.breakStart, h.breakEnd = times[1], times[2]
	}
	return h, nil
}

// quote quotes the start of s, so that a file of another kind does not fill the terminal.
func quote(s string) string {
	if utf8.RuneCountInString(s) > 60 {
		return fmt.Sprintf("%.60q...", s)
	}
	return strconv.Quote(s)
}
