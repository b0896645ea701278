package history

import (
	"bytes"
	"errors"
	"math/bits"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

const (
	second = int64(time.Second)
	hour   = int64(time.Hour)
	day    = 24 * hour
	week   = 7 * day

	// Years outside this range are rejected, which keeps differences of times within an int64.
	firstYear, lastYear = 1900, 2189
	earliest, latest    = -2208988800 * second, 6942585600 * second
)

var (
	errTime      = errors.New("is not a date or time")
	errYear      = errors.New("is outside the years 1900 to 2189")
	errShortened = errors.New("has lost digits, probably because a spreadsheet rounded it; use the original file")
	errZoneName  = ambiguity("has a zone name that can mean several offsets; set --timezone")
)

// stamp is a time as written.
type stamp struct {
	wall   int64 // what a clock in the zone shows, in nanoseconds since 1970
	offset int32 // seconds east of UTC, if zoned
	zoned  bool
	clock  bool // it has a time of day
}

// numberStyle is the meaning of a time that is only a number.
type numberStyle uint8

const (
	epoch         numberStyle = iota // seconds to nanoseconds since 1970, by magnitude
	compact                          // YYYYMMDD, with optional HHMM or HHMMSS
	serial                           // a spreadsheet's days since 1899-12-30
	sinceMidnight                    // milliseconds since timeFormat.midnight
)

// timeFormat parses the times of one file.
type timeFormat struct {
	order    string // of dates that do not start with a four-digit year
	style    numberStyle
	mark     byte  // decimal mark
	zoneName bool  // zone names are ignored, because the user gave the zone
	midnight int64 // of the file's only day
	minguo   bool  // a short year at the start of a date counts from 1912

	// The last date of the form "2024-01-31T", which most rows share with the one before.
	lastDate     [11]byte
	lastMidnight int64
	hasLast      bool

	month plainMonth // of the last call to plainStamp
}

// styleOf returns the style of a file from its first time. ok is false for a number that is too
// small to be a time, such as a row number.
func styleOf(b []byte) (style numberStyle, ok bool) {
	_, width, rest := leadingInt(b, 20)
	if width == 8 || width == 12 || width == 14 {
		if _, err := (&timeFormat{style: compact}).parse(b); err == nil {
			return compact, true
		}
	}
	if len(rest) > 0 && (rest[0] == '.' || rest[0] == ',') {
		_, _, rest = leadingInt(rest[1:], 20)
	}
	switch {
	case len(rest) > 0 || width > 8:
		return epoch, true
	case width == 5:
		return serial, true
	}
	return epoch, false
}

// isTime reports whether b can be the first time of a file.
func isTime(b []byte) bool {
	if !slices.ContainsFunc(b, isDigit) { // as in most headers
		return false
	}
	style, ok := styleOf(b)
	for _, order := range []string{"mdy", "dmy", "ymd"} {
		if _, err := (&timeFormat{order: order, style: style, mark: '.', zoneName: true}).parse(b); ok && err == nil {
			return true
		}
	}
	return false
}

func (f *timeFormat) parse(b []byte) (stamp, error) {
	s, err := f.parsePlain(b)
	if err == nil {
		return s, nil
	}
	if plain := withPlainSpaces(b); !bytes.Equal(plain, b) {
		return f.parsePlain(plain)
	}
	return s, err
}

// withPlainSpaces replaces the no-break spaces that some locales write in dates and times.
func withPlainSpaces(b []byte) []byte {
	b = bytes.ReplaceAll(b, []byte("\u00a0"), []byte(" "))
	return bytes.ReplaceAll(b, []byte("\u202f"), []byte(" "))
}

// parsePlain is parse for text whose spaces are ASCII.
func (f *timeFormat) parsePlain(b []byte) (s stamp, err error) {
	if n := len(f.lastDate); f.hasLast && len(b) > n && [len(f.lastDate)]byte(b) == f.lastDate {
		if clock, zoned, ok := plainClock(b[n:]); ok {
			return stamp{wall: f.lastMidnight + clock, clock: true, zoned: zoned}, nil
		}
		s.wall = f.lastMidnight
		return s, f.addRest(&s, b[n-1:])
	}
	if _, width, rest := leadingInt(b, 9); f.style != compact && (len(rest) == 0 || width > 4 && width != 8) {
		return f.number(b)
	}
	var d date
	rest, ok := d.split(b)
	if !ok {
		return f.number(b)
	}
	if f.minguo {
		d.fromMinguo()
	}
	if s.wall, err = d.resolve(f.order); err != nil || len(rest) == 0 {
		return s, err
	}
	if len(b)-len(rest) == len(f.lastDate)-1 && d.width == [3]int{4, 2, 2} && (rest[0] == 'T' || rest[0] == ' ') {
		f.lastDate, f.lastMidnight, f.hasLast = [len(f.lastDate)]byte(b), s.wall, true
	}
	return s, f.addRest(&s, rest)
}

// addRest adds what follows the date in s.
func (f *timeFormat) addRest(s *stamp, rest []byte) error {
	for len(rest) > 1 && (rest[0] == ' ' || rest[0] == 'T' || rest[0] == ',' || rest[0] == '_') {
		rest = rest[1:]
	}
	return f.addClock(s, rest)
}

// number parses a time that is a number.
func (f *timeFormat) number(b []byte) (stamp, error) {
	whole, fraction, err := f.split(b)
	if err != nil {
		return stamp{}, err
	}
	if f.style == sinceMidnight {
		if whole < 0 || whole >= day/1e6 {
			return stamp{}, errTime
		}
		return stamp{wall: f.midnight + whole*1e6, clock: true}, nil
	}
	if f.style == serial {
		const days1970 = 25569
		if whole < 2 || whole >= days1970+latest/day {
			return stamp{}, errYear
		}
		clock := time.Duration(fraction * 86400).Round(time.Millisecond)
		if near := clock.Round(time.Second); (clock - near).Abs() <= 5*time.Millisecond { // few decimals were saved
			clock = near
		}
		return stamp{wall: (whole-days1970)*day + int64(clock), clock: fraction != 0}, nil
	}
	unit := second
	for limit := int64(1e11); unit > 1 && max(whole, -whole) >= limit; limit *= 1000 {
		unit /= 1000
	}
	if unit > 1 && max(whole, -whole) > 9e18/unit {
		return stamp{}, errYear
	}
	wall := whole*unit + fraction*unit/second
	if wall < earliest || wall >= latest {
		return stamp{}, errYear
	}
	return stamp{wall: wall, zoned: true, clock: true}, nil
}

// split returns the whole part of a number, and its fraction in units of 1e-9.
func (f *timeFormat) split(b []byte) (whole, fraction int64, err error) {
	if f.style == compact {
		return 0, 0, errTime
	}
	n, width, rest := leadingInt(b, 18)
	if width > 0 && len(rest) == 0 {
		return int64(n), 0, nil
	}
	var d decimal
	if !d.parse(b, f.mark) && !d.parse(b, '.'+','-f.mark) || !isDigit(b[len(b)-1]) {
		return 0, 0, errTime
	}
	if d.n <= 6 && d.point > 8 && bytes.Contains(b, []byte("E+")) {
		return 0, 0, errShortened
	}
	negative := d.negative
	d.negative = false
	v, _, err := d.fixed()
	hi, lo := v.Words()
	if err != nil || hi >= 4e8 {
		return 0, 0, errYear
	}
	quotient, remainder := bits.Div64(uint64(hi), lo, 1e9)
	if negative {
		return -int64(quotient), -int64(remainder), nil
	}
	return int64(quotient), int64(remainder), nil
}

// date holds the fields of a date in the order in which they were written.
type date struct {
	field, width [3]int // a month name has width 0
	dotted       bool
	monthOnly    bool // no day was written
}

var (
	monthNames = strings.Fields("january february march april may june july august september october november december")
	dayNames   = strings.Fields("monday tuesday wednesday thursday friday saturday sunday")
)

func isLetter(c byte) bool { return (c|0x20)-'a' < 26 }

func leadingWord(b []byte) (word, rest []byte) {
	n := 0
	for n < len(b) && isLetter(b[n]) {
		n++
	}
	return b[:n], b[n:]
}

// nameIndex returns the position, from 1, of the name that starts with word, or 0.
func nameIndex(names []string, word []byte) int {
	for i, name := range names {
		if len(word) >= 3 && len(word) <= len(name) && isAnyOf(word, name[:len(word)]) {
			return i + 1
		}
	}
	return 0
}

// dateUnits follow the year, month and day in Chinese, Japanese and Korean.
var dateUnits = [3][]string{{"年", "년"}, {"月", "월"}, {"日", "일"}}

// split reads the date at the start of b.
func (d *date) split(b []byte) (rest []byte, ok bool) {
	if word, after := leadingWord(b); len(word) > 0 && nameIndex(dayNames, word) > 0 {
		b = bytes.TrimLeft(after, ",. ")
	}
	for i := range d.field {
		d.field[i], d.width[i], b = leadingInt(b, 8)
		if n := d.field[0]; d.width[0] == 8 {
			d.field, d.width = [3]int{n / 1e4, n / 100 % 100, n % 100}, [3]int{4, 2, 2}
			return b, true
		}
		if d.width[i] == 0 {
			d.field[i], b = leadingMonth(b)
			if d.field[i] == 0 || i == 2 {
				return nil, false
			}
		} else if len(b) > 2 && b[0] >= 'e' && isAnyOf(b[:2], "st", "nd", "rd", "th", "er") {
			b = b[2:]
		} else if len(b) > 2 && b[0] >= utf8.RuneSelf && d.width[0] > 2 {
			b, _ = cutAny(b, dateUnits[i])
		}
		if i == 1 && len(b) == 0 {
			return nil, d.completeMonth()
		}
		for n := 0; i < 2 && n < 2 && len(b) > 0 && isDateSeparator(b[0]); n++ {
			d.dotted, b = d.dotted || b[0] == '.', b[1:]
		}
		if i < 2 && len(b) > 0 && !isDigit(b[0]) {
			b, _ = cutAny(b, dateFillers)
		}
	}
	return b, d.width[0] <= 4 && d.width[1] <= 2 && d.width[2] <= 4
}

func isDateSeparator(c byte) bool { return c == '-' || c == '/' || c == '.' || c == ' ' || c == ',' }

// completeMonth turns "2024-01" and "Jan 2024" into the first day of the month.
func (d *date) completeMonth() bool {
	if d.width[0] == 0 && d.width[1] == 4 {
		d.field[0], d.field[1] = d.field[1], d.field[0]
	} else if d.width[0] != 4 || d.width[1] > 2 || d.dotted {
		return false
	}
	d.field[2], d.width = 1, [3]int{4, 2, 2}
	d.monthOnly = true
	return true
}

// fromMinguo converts a year of Taiwan's calendar, in which 113 is 2024. Its exchanges publish nothing
// as old as the year 70, so a lower number is a day, a month or a Gregorian year.
func (d *date) fromMinguo() {
	if d.width[0] < 4 && d.field[0] >= 70 {
		d.field[0] += 1911
		d.width[0] = 4
	}
}

// ordered reports whether the date has only one reading.
func (d *date) ordered() bool { return d.width[0] == 4 || d.width[0] == 0 || d.width[1] == 0 }

// resolve returns midnight of the date. order applies only if the date is not ordered.
func (d *date) resolve(order string) (int64, error) {
	y, m, dom := 2, 1, 0
	switch {
	case d.width[0] == 4, order == "ymd" && d.width[0] == 2 && d.width[2] <= 2:
		y, dom = 0, 2
	case d.width[0] == 0, order == "mdy" && d.width[1] != 0:
		m, dom = 0, 1
	case order != "dmy" && d.width[1] != 0:
		return 0, errTime
	}
	year, month := d.field[y], time.Month(d.field[m])
	switch {
	case d.width[y] == 2 && year < 69: // as POSIX strptime does
		year += 2000
	case d.width[y] == 2:
		year += 1900
	case d.width[y] != 4:
		return 0, errTime
	}
	t := time.Date(year, month, d.field[dom], 0, 0, 0, 0, time.UTC)
	if month < 1 || month > 12 || d.field[dom] < 1 || d.width[dom] == 0 || d.field[dom] > 28 && t.Month() != month {
		return 0, errTime
	}
	if year < firstYear || year > lastYear {
		return 0, errYear
	}
	return t.UnixNano(), nil
}

// plainMonth is the start of a date of the form "2024-01-31".
type plainMonth struct {
	text  [8]byte
	start int64
	days  uint // 0 if text is not a month
}

func monthOf(text [8]byte) plainMonth {
	year, yearWidth, _ := leadingInt(text[:], 4)
	month, monthWidth, _ := leadingInt(text[5:], 2)
	if yearWidth != 4 || monthWidth != 2 || text[4] != '-' || text[7] != '-' || year < firstYear || year > lastYear || month < 1 || month > 12 {
		return plainMonth{text: text}
	}
	first := func(month int) int64 { return time.Date(year, time.Month(month), 1, 0, 0, 0, 0, time.UTC).UnixNano() }
	start := first(month)
	return plainMonth{text, start, uint((first(month+1) - start) / day)}
}

// plainStamp parses the usual forms of a time at the start of b: "2024-01-31", optionally followed
// by a space or T and a time for plainClock. width is 0 for any other form.
func (f *timeFormat) plainStamp(b []byte) (wall int64, width int, zoned bool) {
	const dateWidth, clockWidth = len("2024-01-31"), len("15:04:05")
	if len(b) < dateWidth || b[4] != '-' {
		return 0, 0, false
	}
	if [8]byte(b) != f.month.text {
		f.month = monthOf([8]byte(b))
	}
	days := 10*uint(b[8]-'0') + uint(b[9]-'0') - 1
	if days >= f.month.days || !isDigit(b[9]) {
		return 0, 0, false
	}
	wall, width = f.month.start+int64(days)*day, dateWidth+1+clockWidth
	if len(b) < width || b[dateWidth] != ' ' && b[dateWidth] != 'T' {
		return wall, dateWidth, false
	}
	if len(b) > width && b[width] == 'Z' {
		width++
	}
	clock, zoned, ok := plainClock(b[dateWidth+1 : width])
	if !ok {
		return 0, 0, false
	}
	return wall + clock, width, zoned
}

// plainClock parses the usual forms of a time of day, "15:04:05" and "15:04:05Z". It returns ok
// false for any other form.
func plainClock(b []byte) (clock int64, zoned, ok bool) {
	if zoned = len(b) == 9 && b[8] == 'Z'; len(b) != 8 && !zoned || b[2] != ':' || b[5] != ':' {
		return 0, false, false
	}
	h1, h0, m1, m0, s1, s0 := b[0]-'0', b[1]-'0', b[3]-'0', b[4]-'0', b[6]-'0', b[7]-'0'
	h := 10*int64(h1) + int64(h0)
	ok = h < 24 && max(h0, m0, s0) <= 9 && max(m1, s1) <= 5
	return (3600*h + 600*int64(m1) + 60*int64(m0) + 10*int64(s1) + int64(s0)) * second, zoned, ok
}

// addClock adds a time of day and its zone, if any, to the date in s.
func (f *timeFormat) addClock(s *stamp, b []byte) error {
	h, width, b := leadingInt(b, 9)
	var m, sec, ns int
	switch {
	case width == 0:
		return errTime
	case len(b) > 0 && b[0] == ':':
		if m, width, b = leadingInt(b[1:], 2); width == 2 && len(b) > 0 && b[0] == ':' {
			sec, width, b = leadingInt(b[1:], 2)
		} else if len(b) > 0 && b[0] == '.' { // a spreadsheet shows only minutes and seconds
			return errShortened
		}
		if width != 2 {
			return errTime
		}
	case width == 9:
		h, m, sec, ns = h/1e7, h/1e5%100, h/1e3%100, h%1e3*1e6
	case width > 4:
		h, m, sec = h/1e4, h/100%100, h%100
		if len(b) == 8 && b[0] == ' ' { // NinjaTrader's fraction of seven digits
			if n, digits, _ := leadingInt(b[1:], 7); digits == 7 {
				ns, b = 100*n, nil
			}
		}
	case width > 2:
		h, m = h/100, h%100
	}
	if len(b) > 1 && (b[0] == '.' || b[0] == ',' || b[0] == ':') {
		ns, width, b = leadingInt(b[1:], 9)
		ns *= int(powersOfTen[9-width])
		_, _, b = leadingInt(b, 9)
	}
	if len(b) == 3 && isAnyOf(b, "-am", "-pm") { // CryptoDataDownload's "08-PM"
		b = b[1:]
	}
	if len(b) > 1 && b[0] == ' ' {
		b = b[1:]
	}
	if len(b) >= 2 && b[1]|0x20 == 'm' && isAnyOf(b[:2], "am", "pm") {
		if h > 12 {
			return errTime
		}
		if h %= 12; b[0]|0x20 == 'p' {
			h += 12
		}
		b = trim(b[2:])
	}
	if h > 24 || m > 59 || sec > 59 || h == 24 && m+sec+ns > 0 {
		return errTime
	}
	s.wall, s.clock = s.wall+int64(h*3600+m*60+sec)*second+int64(ns), true
	if len(b) == 0 {
		return nil
	}
	return f.addZone(s, b)
}

// addZone parses "Z", "UTC", "+01:00", "GMT-0500" and the like.
func (f *timeFormat) addZone(s *stamp, b []byte) error {
	name, b := leadingWord(b)
	if len(name) > 0 && string(name) != "Z" && !isAnyOf(name, "z", "utc", "gmt") {
		if len(b) > 0 && b[0] != '/' {
			return errTime
		}
		if !f.zoneName {
			return errZoneName
		}
		return nil
	}
	s.zoned, s.offset = true, 0
	if len(b) == 0 {
		return nil
	}
	h, width, rest := leadingInt(b[1:], 4)
	m := 0
	if width > 2 {
		h, m = h/100, h%100
	} else if len(rest) > 2 && rest[0] == ':' {
		m, _, rest = leadingInt(rest[1:], 2)
	}
	named := len(rest) > 0 && (rest[0] == '[' || rest[0] == ' ') // the name of the zone adds nothing
	if b[0] != '+' && b[0] != '-' || width == 0 || h > 18 || m > 59 || len(rest) > 0 && !named {
		return errTime
	}
	if s.offset = int32(h*3600 + m*60); b[0] == '-' {
		s.offset = -s.offset
	}
	return nil
}

// localZone converts wall-clock times of a zone to offsets.
type localZone struct {
	location *time.Location
	from, to int64 // offset holds for wall-clock times in this range
	offset   int32
}

// offsets returns the offsets that wall can have, the one that gives the earlier instant first.
// They differ in the hour that repeats when clocks go back. ok is false in the hour that is skipped.
func (z *localZone) offsets(wall int64) (early, late int32, ok bool) {
	if z.from <= wall && wall < z.to {
		return z.offset, z.offset, true
	}
	at := func(t int64) int32 {
		_, offset := time.Unix(0, t).In(z.location).Zone()
		return int32(offset)
	}
	early, late = at(wall-day), at(wall+day)
	if early == late {
		z.from, z.to, z.offset = wall-6*hour, wall+6*hour, early
		return early, late, true
	}
	before, after := at(wall-int64(early)*second) == early, at(wall-int64(late)*second) == late
	switch {
	case before && after:
		return early, late, true
	case after:
		return late, late, true
	}
	return early, early, before
}

// timeAt returns the instant ns in a zone with the given offset.
func timeAt(ns int64, offset int32) time.Time {
	if offset == 0 {
		return time.Unix(0, ns).UTC()
	}
	return time.Unix(0, ns).In(time.FixedZone("", int(offset)))
}
