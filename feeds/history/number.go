package history

import (
	"bytes"
	"errors"
	"math"

	"github.com/failshut/failshut/market"
)

var (
	errNumber = errors.New("is not a number")
	errRange  = errors.New("is out of range")
)

func isDigit(c byte) bool { return c-'0' <= 9 }

var powersOfTen = [...]int64{1, 10, 100, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9}

// plainNumber parses the usual form of a number, up to nine digits and an optional fraction, in
// units of 1e-9. It returns ok false for any other form, and when it would have to round.
func plainNumber(b []byte, mark byte) (v int64, ok bool) {
	i := 0
	for ; i < len(b) && isDigit(b[i]); i++ {
		v = v*10 + int64(b[i]-'0')
	}
	if i == 0 || i > 9 {
		return 0, false
	}
	if i == len(b) {
		return v * 1e9, true
	}
	fraction := b[i+1:]
	if b[i] != mark || len(fraction) > 9 {
		return 0, false
	}
	for _, c := range fraction {
		if !isDigit(c) {
			return 0, false
		}
		v = v*10 + int64(c-'0')
	}
	return v * powersOfTen[9-len(fraction)], true
}

// decimal is a number as written: digits, of which point stand before the decimal mark. point can
// be negative or beyond the digits.
type decimal struct {
	digits   [64]byte
	n, point int
	negative bool
}

// affixes can stand before or after a number.
var affixes = []string{" ", "$", "€", "£", "¥", "₹", "₩", "\u00a0", "\u202f"}

// groupMarks separate thousands, as does whichever of '.' and ',' is not the decimal mark.
var groupMarks = []string{" ", "'", "_", "’", "\u00a0", "\u202f"}

func cutAny(b []byte, prefixes []string) ([]byte, bool) {
	for _, p := range prefixes {
		if len(b) >= len(p) && string(b[:len(p)]) == p {
			return b[len(p):], true
		}
	}
	return b, false
}

func skipAffixes(b []byte) []byte {
	for found := true; found && len(b) > 0 && !isDigit(b[0]); {
		b, found = cutAny(b, affixes)
	}
	return b
}

// parse reads a number with optional sign, currency symbol, thousands separators, and an exponent
// or a suffix K, M or B. It reports whether b is such a number.
func (d *decimal) parse(b []byte, mark byte) bool {
	d.n, d.negative = 0, false
	if b = skipAffixes(b); len(b) > 0 && !isDigit(b[0]) {
		if b, d.negative = cutAny(b, []string{"-", "−"}); !d.negative {
			b = bytes.TrimPrefix(b, []byte("+"))
		}
		b = skipAffixes(b)
	}
	if isScientific(b) {
		mark = b[1]
	}
	b, ok := d.whole(b, mark)
	d.point = d.n
	if len(b) > 0 && b[0] == mark {
		b = d.take(b[1:])
	}
	if !ok || d.n == 0 {
		return false
	}
	return len(skipAffixes(d.scale(b))) == 0
}

// isScientific reports whether b has the form of 3.63E+07 or 3,63E+07. Such a number has no thousands
// separators, so its mark is the decimal mark, whatever the other cells use.
func isScientific(b []byte) bool {
	if len(b) < 2 || !isDigit(b[0]) || b[1] != '.' && b[1] != ',' {
		return false
	}
	_, _, rest := leadingInt(b[2:], len(b))
	return len(rest) > 0 && rest[0]|0x20 == 'e'
}

// take moves leading digits of b into d.
func (d *decimal) take(b []byte) []byte {
	for ; len(b) > 0 && isDigit(b[0]) && d.n < len(d.digits); b = b[1:] {
		d.digits[d.n] = b[0]
		d.n++
	}
	return b
}

// whole reads the digits before the decimal mark. Groups have three digits, or two before the last
// one as in India.
func (d *decimal) whole(b []byte, mark byte) (rest []byte, ok bool) {
	b = d.take(b)
	last := 3
	for first := d.n; len(b) > 1 && b[0] != mark; {
		after, found := b[1:], b[0] == '.' || b[0] == ','
		if !found {
			after, found = cutAny(b, groupMarks)
		}
		if !found || len(after) == 0 || !isDigit(after[0]) {
			break
		}
		before := d.n
		b = d.take(after)
		if last = d.n - before; first == 0 || first > 3 || d.digits[0] == '0' || last < 2 || last > 3 {
			return b, false
		}
	}
	return b, last == 3
}

// scale applies the exponent or suffix at the start of b, and returns the rest.
func (d *decimal) scale(b []byte) []byte {
	if len(b) == 0 {
		return b
	}
	if n := bytes.IndexByte([]byte("KMB"), b[0]&^0x20); n >= 0 {
		d.point += 3 * (n + 1)
		return b[1:]
	}
	if b[0]|0x20 != 'e' {
		return b
	}
	rest, sign := b[1:], 1
	if len(rest) > 0 && (rest[0] == '-' || rest[0] == '+') {
		if rest[0] == '-' {
			sign = -1
		}
		rest = rest[1:]
	}
	exponent, width, rest := leadingInt(rest, 3)
	if width == 0 {
		return b
	}
	d.point += sign * exponent
	return rest
}

// leadingInt parses up to limit leading digits of b.
func leadingInt(b []byte, limit int) (v, width int, rest []byte) {
	for ; width < len(b) && width < limit && isDigit(b[width]); width++ {
		v = v*10 + int(b[width]-'0')
	}
	return v, width, b[width:]
}

// fixed returns d in units of 1e-9, rounded half away from zero, and whether it was rounded.
func (d *decimal) fixed() (v market.Notional, rounded bool, err error) {
	keep := d.point + 9
	for i := 0; i < keep && err == nil; { // 18 digits at a time fit an int64
		var part, scale int64 = 0, 1
		for ; i < keep && scale < 1e18; i++ {
			part, scale = part*10, scale*10
			if i < d.n {
				part += int64(d.digits[i] - '0')
			}
		}
		if !v.IsZero() {
			v, err = v.Mul(scale)
		}
		if err == nil {
			v, err = v.Add(widen(part))
		}
	}
	for i := max(keep, 0); i < d.n; i++ {
		rounded = rounded || d.digits[i] != '0'
	}
	if err == nil && keep >= 0 && keep < d.n && d.digits[keep] >= '5' {
		v, err = v.Add(widen(1))
	}
	if err == nil && d.negative {
		v, err = v.Neg()
	}
	if err != nil {
		return v, false, errRange
	}
	return v, rounded, nil
}

// widen converts units of 1e-9 to a Notional.
func widen(v int64) market.Notional { return market.NotionalFromWords(v>>63, uint64(v)) }

// narrow is the inverse of widen. A value that does not fit gives the largest int64 and false.
func narrow(n market.Notional) (int64, bool) {
	hi, lo := n.Words()
	if hi != int64(lo)>>63 {
		return math.MaxInt64, false
	}
	return int64(lo), true
}

// readings reports whether b is a number with a decimal point, and with a decimal comma.
func readings(b []byte) (point, comma bool) {
	var d decimal
	return d.parse(b, '.'), d.parse(b, ',')
}

// undefinedPrice is how Databento writes a missing price: the largest int64.
const undefinedPrice = "9223372036854775807"

var nullWords = []string{"null", "nan", "na", "n/a", "#n/a", "none", "nil", "nat", "<na>", "-", "--", ".", `\n`}

// isNull reports whether a cell stands for a missing value.
func isNull(b []byte) bool {
	if len(b) == 0 || isDigit(b[0]) {
		return len(b) == 0 || string(b) == undefinedPrice
	}
	return isAnyOf(b, nullWords...)
}

// isAnyOf reports whether b is one of words, in any case.
func isAnyOf(b []byte, words ...string) bool {
	for _, word := range words {
		if len(b) == len(word) && bytes.EqualFold(b, []byte(word)) {
			return true
		}
	}
	return false
}
