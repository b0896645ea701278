package market

import (
	"fmt"
	"strings"
)

// Rate is a fraction of a price or of a traded value, such as a commission, in units of 1e-9. A
// valid Rate lies strictly between -10% and 10%.
type Rate int64

// Common rates.
const (
	BasisPoint Rate = one / 10_000
	Percent    Rate = one / 100
)

// maxRate is low enough to catch "0.1" written for 0.1%.
const maxRate = 10 * Percent

// ParseRate parses a percentage ("0.1%"), basis points ("10bps") or a fraction ("0.001"). It
// returns ErrSyntax, ErrPrecision for a rate finer than 1e-9, or ErrInvalid for 10% or more.
func ParseRate(s string) (Rate, error) {
	number, per := strings.ToLower(strings.TrimSpace(s)), Rate(1)
	if rest, ok := strings.CutSuffix(number, "%"); ok {
		number, per = rest, 100
	} else if rest, ok := strings.CutSuffix(strings.TrimSuffix(number, "s"), "bp"); ok {
		number, per = rest, 10_000
	}
	v, err := parse[Rate](strings.TrimSpace(number))
	switch {
	case err != nil:
		return 0, fmt.Errorf("%w: rate %q, want a value such as 0.1%%, 10bps or 0.001", ErrSyntax, clip(s))
	case v%per != 0:
		return 0, fmt.Errorf("%w: rate %q is not a multiple of the smallest step, 0.0000001%%", ErrPrecision, clip(s))
	case !(v / per).Valid() && per == 1:
		return 0, fmt.Errorf("%w: rate %q has no unit, so it is read as a fraction and means 10%% or more; add %% or bps", ErrInvalid, clip(s))
	case !(v / per).Valid():
		return 0, fmt.Errorf("%w: rate %q, want above -10%% and below 10%%", ErrInvalid, clip(s))
	}
	return v / per, nil
}

// Valid reports whether r lies strictly between -10% and 10%.
func (r Rate) Valid() bool { return -maxRate < r && r < maxRate }

// Of returns r times the absolute value of n, rounded up to 1e-9. The only possible error is
// ErrOverflow.
func (r Rate) Of(n Notional) (Notional, error) {
	return n.scale(int64(r), one, n.Sign() < 0, r > 0)
}

// OfPrice is like [Rate.Of], but applies r to a price.
func (r Rate) OfPrice(p Price) (Price, error) {
	p, err := p.Abs()
	if err != nil {
		return 0, err
	}
	return scale(p, int64(r), one, r > 0)
}

// String returns r as a percentage. A valid rate round-trips through ParseRate.
func (r Rate) String() string {
	d := decimalOf(r)
	w := d.times(100)
	d.magnitude = magnitude{w.w1, w.w0}
	return d.String() + "%"
}

// MarshalText returns the String form. It never fails.
func (r Rate) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText parses b with ParseRate. On error, r is unchanged.
func (r *Rate) UnmarshalText(b []byte) error { return parseInto(r, string(b), ParseRate) }
