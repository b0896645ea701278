package market

import (
	"fmt"
	"math"
	"math/bits"
)

// Notional is an amount of money, such as price × quantity × multiplier, in units of 1e-9 of the
// contract's currency. It is a signed 128-bit integer with a range of about ±1.7e29, so firm-wide
// totals do not overflow. The zero value is 0, and amounts can be compared with ==.
type Notional struct {
	hi int64
	lo uint64
}

// MaxNotional returns the largest Notional, 170141183460469231731687303715.884105727.
func MaxNotional() Notional { return Notional{math.MaxInt64, math.MaxUint64} }

// MinNotional returns the smallest Notional, -170141183460469231731687303715.884105728.
func MinNotional() Notional { return Notional{hi: math.MinInt64} }

// NotionalOf returns v × 10^-decimals; NotionalOf(5, 0) is 5. It returns ErrPrecision if that needs
// more than nine decimal places, and ErrInvalid unless decimals is 0 to 18.
func NotionalOf(v int64, decimals int) (Notional, error) {
	if decimals < 0 || decimals > 9 {
		short, err := shift[Price](v, decimals)
		return Notional{int64(short) >> 63, uint64(short)}, err
	}
	m, neg := abs(v)
	hi, lo := bits.Mul64(m, pow10[9-decimals])
	n, _ := amount(magnitude{hi, lo}, neg) // 2^63 · 1e9 is far from 2^127
	return n, nil
}

// NotionalFromWords is the inverse of Notional.Words. Every pair of words is valid.
func NotionalFromWords(hi int64, lo uint64) Notional { return Notional{hi, lo} }

// ParseNotional parses a decimal such as "-12.5", with no exponent, plus sign or separators. It
// returns ErrSyntax, ErrOverflow, or ErrPrecision for a non-zero digit after the ninth decimal
// place.
func ParseNotional(s string) (Notional, error) { return parseNotional(s) }

// ParseNotionalBytes is like ParseNotional for a byte slice. It does not retain or modify b, and
// allocates only on error.
func ParseNotionalBytes(b []byte) (Notional, error) { return parseNotional(b) }

func parseNotional[S ~string | ~[]byte](s S) (Notional, error) {
	d, err := scan(s)
	if err != nil {
		return Notional{}, err
	}
	n, ok := amount(d.magnitude, d.neg)
	if !ok {
		return Notional{}, overflow(clip(string(s)))
	}
	return n, nil
}

// amount joins magnitude and sign, and reports whether the number fits.
func amount(m magnitude, neg bool) (Notional, bool) {
	limit := magnitude{1 << 63, 0}
	if neg {
		lo, borrow := bits.Sub64(0, m.lo, 0)
		hi, _ := bits.Sub64(0, m.hi, borrow)
		return Notional{int64(hi), lo}, !limit.less(m)
	}
	return Notional{int64(m.hi), m.lo}, m.less(limit)
}

// split is the reverse of amount.
func (n Notional) split() (m magnitude, neg bool) {
	if n.hi >= 0 {
		return magnitude{uint64(n.hi), n.lo}, false
	}
	lo, borrow := bits.Sub64(0, n.lo, 0)
	hi, _ := bits.Sub64(0, uint64(n.hi), borrow)
	return magnitude{hi, lo}, true
}

func (n Notional) decimal() decimal {
	m, neg := n.split()
	return decimal{m, neg}
}

// Words returns the high and low 64 bits of n in two's complement, so that n is hi·2^64 + lo. Use
// it to encode n or store it atomically.
func (n Notional) Words() (hi int64, lo uint64) { return n.hi, n.lo }

// Plus is like Add, but reports overflow with a boolean and can be inlined.
func (n Notional) Plus(o Notional) (sum Notional, fits bool) {
	lo, carry := bits.Add64(n.lo, o.lo, 0)
	hi := n.hi + o.hi + int64(carry)
	return Notional{hi, lo}, (n.hi^hi)&(o.hi^hi) >= 0 // on overflow, the sum's sign differs from both operands
}

// Add returns n + o, or ErrOverflow.
func (n Notional) Add(o Notional) (Notional, error) {
	if sum, fits := n.Plus(o); fits {
		return sum, nil
	}
	return Notional{}, overflow(n.String() + " + " + o.String())
}

// Minus is like Sub, but reports overflow with a boolean and can be inlined.
func (n Notional) Minus(o Notional) (diff Notional, fits bool) {
	lo, borrow := bits.Sub64(n.lo, o.lo, 0)
	hi := n.hi - o.hi - int64(borrow)
	return Notional{hi, lo}, (n.hi^o.hi)&(n.hi^hi) >= 0
}

// Sub returns n - o, or ErrOverflow.
func (n Notional) Sub(o Notional) (Notional, error) {
	if diff, fits := n.Minus(o); fits {
		return diff, nil
	}
	return Notional{}, overflow(n.String() + " - " + o.String())
}

// Neg returns -n, or ErrOverflow for the smallest Notional.
func (n Notional) Neg() (Notional, error) { return Notional{}.Sub(n) }

// Abs returns the absolute value of n, or ErrOverflow for the smallest Notional.
func (n Notional) Abs() (Notional, error) {
	if n.hi < 0 {
		return n.Neg()
	}
	return n, nil
}

// Mul returns n × k, or ErrOverflow.
func (n Notional) Mul(k int64) (Notional, error) { return n.scale(k, 1, false, false) }

// MulBps returns n × bps / 10000, or ErrOverflow. It rounds away from zero if up is true, and
// toward zero otherwise. To test exactly whether x is at most bps basis points of a non-negative n,
// round down and check x <= result.
func (n Notional) MulBps(bps int64, up bool) (Notional, error) {
	return n.scale(bps, 10_000, false, up)
}

// Share returns the pro-rata amount n × part / whole, such as a partial fill's share of an order's
// value. It rounds away from zero if up is true, and toward zero otherwise. It returns ErrInvalid
// if whole is 0, or ErrOverflow.
func (n Notional) Share(part, whole Qty, up bool) (Notional, error) {
	if whole == 0 {
		return Notional{}, fmt.Errorf("%w: cannot prorate %s over a total quantity of 0", ErrInvalid, part)
	}
	den, neg := abs(whole)
	return n.scale(int64(part), den, neg, up)
}

// scale returns n·num/den for a non-zero den, negated if negative is true. It rounds away from zero
// if up is true, and toward zero otherwise.
func (n Notional) scale(num int64, den uint64, negative, up bool) (Notional, error) {
	m, neg := n.split()
	k, other := abs(num)
	q, ok := m.times(k).over(den, up)
	v, fits := amount(q, (neg != other) != negative)
	if !ok || !fits {
		sign := ""
		if negative {
			sign = "-"
		}
		return Notional{}, overflow(fmt.Sprintf("%s · %d / %s%d", n, num, sign, den))
	}
	return v, nil
}

// Cmp returns -1, 0 or +1 as n is below, equal to or above o.
func (n Notional) Cmp(o Notional) int {
	switch {
	case n.hi < o.hi || n.hi == o.hi && n.lo < o.lo:
		return -1
	case n == o:
		return 0
	}
	return 1
}

// Min returns the lower of n and o.
func (n Notional) Min(o Notional) Notional {
	if o.Cmp(n) < 0 {
		return o
	}
	return n
}

// Max returns the higher of n and o.
func (n Notional) Max(o Notional) Notional {
	if o.Cmp(n) > 0 {
		return o
	}
	return n
}

// Sign returns -1, 0 or +1.
func (n Notional) Sign() int { return n.Cmp(Notional{}) }

// IsZero reports whether n is 0.
func (n Notional) IsZero() bool { return n == Notional{} }

// String returns n as a canonical decimal, which round-trips through ParseNotional.
func (n Notional) String() string { return n.decimal().String() }

// AppendText appends the String form to b. It never fails, and allocates only to grow b.
func (n Notional) AppendText(b []byte) ([]byte, error) { return n.decimal().append(b), nil }

// MarshalText returns the String form. It never fails.
func (n Notional) MarshalText() ([]byte, error) { return n.AppendText(nil) }

// UnmarshalText parses b with ParseNotionalBytes. On error, n is unchanged.
func (n *Notional) UnmarshalText(b []byte) error {
	return parseInto(n, b, ParseNotionalBytes)
}

// MarshalJSON returns the String form as a JSON string. It never fails.
func (n Notional) MarshalJSON() ([]byte, error) { return n.decimal().quoted(), nil }

// UnmarshalJSON parses a decimal in a JSON string. It rejects JSON numbers and null with ErrSyntax.
func (n *Notional) UnmarshalJSON(b []byte) error {
	return unmarshalQuoted(b, n.UnmarshalText)
}
