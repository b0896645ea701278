package market

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// Timestamp is a wall-clock time in Unix nanoseconds, covering the years 1677 to 2262. Zero means
// unset. Timestamps are for reporting; timeouts and expiry use the monotonic clock.
type Timestamp int64

// stampLayout always has nine decimals, so that formatted timestamps sort chronologically.
const stampLayout = "2006-01-02T15:04:05.000000000Z"

// StampOf converts t to a Timestamp. The zero Time becomes 0, and times out of range are clamped.
func StampOf(t time.Time) Timestamp {
	const limit = math.MaxInt64 / int64(time.Second)
	switch sec := t.Unix(); {
	case -limit < sec && sec < limit:
	case t.IsZero():
		return 0
	case t.Before(time.Unix(0, math.MinInt64)):
		return math.MinInt64
	case t.After(time.Unix(0, math.MaxInt64)):
		return math.MaxInt64
	}
	return Timestamp(t.UnixNano())
}

// ParseTimestamp parses an RFC 3339 time with any UTC offset. The empty string yields 0. It returns
// ErrSyntax, ErrOverflow, or ErrPrecision for a fraction of a nanosecond.
func ParseTimestamp(s string) (Timestamp, error) {
	if s == "" {
		return 0, nil
	}
	t, err := time.Parse(time.RFC3339, s)
	if err != nil || s[13] != ':' || s[19] == ',' { // time.Parse accepts a one-digit hour and a comma; RFC 3339 does not
		return 0, fmt.Errorf("%w: time %q, want RFC 3339 such as 2026-01-02T15:04:05Z", ErrSyntax, clip(s))
	}
	if !nineDecimals(s) {
		return 0, fmt.Errorf("%w: time %q", ErrPrecision, clip(s))
	}
	stamp := StampOf(t)
	if !time.Unix(0, int64(stamp)).Equal(t) {
		return 0, overflow("time " + clip(s))
	}
	return stamp, nil
}

// nineDecimals reports whether the decimals of s past the ninth are all 0.
func nineDecimals(s string) bool {
	_, fraction, _ := strings.Cut(s, ".")
	for i := 0; i < len(fraction) && fraction[i] >= '0' && fraction[i] <= '9'; i++ {
		if i >= 9 && fraction[i] != '0' {
			return false
		}
	}
	return true
}

// Time returns t in UTC, or the zero Time if t is unset.
func (t Timestamp) Time() time.Time {
	if t == 0 {
		return time.Time{}
	}
	return time.Unix(0, int64(t)).UTC()
}

// String formats t as RFC 3339 in UTC with nine decimals. It returns "" if t is unset.
func (t Timestamp) String() string {
	var buf [len(stampLayout)]byte
	b, _ := t.AppendText(buf[:0]) // it never fails
	return string(b)
}

// AppendText appends the String form to b. It never fails, and allocates only to grow b.
func (t Timestamp) AppendText(b []byte) ([]byte, error) {
	if t == 0 {
		return b, nil
	}
	return t.Time().AppendFormat(b, stampLayout), nil
}

// MarshalText returns the String form, which is also what JSON shows. It never fails.
func (t Timestamp) MarshalText() ([]byte, error) { return t.AppendText(nil) }

// UnmarshalText parses b with ParseTimestamp. On error, t is unchanged.
func (t *Timestamp) UnmarshalText(b []byte) error {
	return parseInto(t, string(b), ParseTimestamp)
}
