package market

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
)

// Float returns the float64 that is nearest to p. Use it for statistics, not for accounting.
func (p Price) Float() float64 { return decimalOf(p).float() }

// Float returns the float64 that is nearest to q, so Unit is 1.
func (q Qty) Float() float64 { return decimalOf(q).float() }

// Float returns the float64 that is nearest to n. Use it for statistics, not for accounting.
func (n Notional) Float() float64 { return n.decimal().float() }

// PriceFromFloat returns f rounded to nine decimal places, but not to a tick. It returns ErrInvalid
// for NaN, and ErrOverflow if f is infinite or out of range.
func PriceFromFloat(f float64) (Price, error) { return fromFloat(f, ParsePriceBytes) }

// QtyFromFloat returns f rounded to nine decimal places, but not to a lot. It returns ErrInvalid for
// NaN, and ErrOverflow if f is infinite or out of range.
func QtyFromFloat(f float64) (Qty, error) { return fromFloat(f, ParseQtyBytes) }

// NotionalFromFloat returns f rounded to nine decimal places. It returns ErrInvalid for NaN, and
// ErrOverflow if f is infinite or out of range.
func NotionalFromFloat(f float64) (Notional, error) { return fromFloat(f, ParseNotionalBytes) }

// float rounds once, so the result equals that of parsing the decimal text.
func (d decimal) float() float64 {
	if d.hi != 0 || d.lo > 1<<53 {
		f, _ := strconv.ParseFloat(d.String(), 64) // every decimal is valid and in range
		return f
	}
	if d.neg {
		return -float64(d.lo) / one
	}
	return float64(d.lo) / one
}

// fromFloat prefers the shortest decimal that identifies f, so that 123456789.1 does not become
// 123456789.099999994.
func fromFloat[T any](f float64, parse func([]byte) (T, error)) (none T, err error) {
	switch {
	case math.IsNaN(f):
		return none, fmt.Errorf("%w: NaN, want a number", ErrInvalid)
	case math.Abs(f) > 1e30:
		return none, overflow(strconv.FormatFloat(f, 'g', -1, 64))
	}
	text := strconv.AppendFloat(make([]byte, 0, 48), f, 'f', -1, 64)
	if point := bytes.IndexByte(text, '.'); point >= 0 && len(text)-point-1 > 9 {
		text = strconv.AppendFloat(text[:0], f, 'f', 9, 64)
	}
	return parse(text)
}
