package market

import (
	"fmt"
	"math/bits"
)

// Worth returns the notional value p × q × m. The exact product is rounded to 1e-9: away from zero
// if up is true, as when reserving exposure, and toward zero otherwise, as when releasing it. It
// returns ErrInvalid if m is not positive, or ErrOverflow.
func Worth(p Price, q Qty, m Factor, up bool) (Notional, error) {
	// Most contracts have no multiplier, and most values need no more than 64 bits.
	if hi, lo := bits.Mul64(uint64(p), uint64(q)); m == One && int64(p)|int64(q) >= 0 && hi < one/2 {
		value, rest := bits.Div64(hi, lo, one)
		if up && rest != 0 {
			value++
		}
		return Notional{0, value}, nil
	}
	return wideWorth(p, q, m, up)
}

// wideWorth implements Worth for all arguments.
func wideWorth(p Price, q Qty, m Factor, up bool) (Notional, error) {
	if !m.Valid() {
		return Notional{}, badFactor(m)
	}
	price, negPrice := abs(p)
	size, negSize := abs(q)
	hi, lo := bits.Mul64(price, size)
	w, ok := magnitude{hi, lo}.times(uint64(m)).over(one*one, up)
	n, fits := amount(w, negPrice != negSize)
	if !ok || !fits {
		return Notional{}, overflow(fmt.Sprintf("%s × %s × %s", p, q, m))
	}
	return n, nil
}

// AvgPrice returns the average price cost / (qty × m), rounded half away from zero to 1e-9. It
// returns ErrInvalid if qty is 0 or m is not positive, or ErrOverflow.
func AvgPrice(cost Notional, qty Qty, m Factor) (Price, error) {
	if !m.Valid() {
		return 0, badFactor(m)
	}
	if qty == 0 {
		return 0, fmt.Errorf("%w: cannot compute the average price of a quantity of 0", ErrInvalid)
	}
	c, negCost := cost.split()
	size, negSize := abs(qty)
	w, r := c.times(one * one).quo(size)
	w, r2 := w.quo(uint64(m))

	// The remainder is r2·size + r and the divisor is size·m. Both are below 2^127, so doubling the
	// remainder cannot overflow.
	left := magnitude{0, size}.times(r2)
	lo, carry := bits.Add64(left.w0, r, 0)
	twice := magnitude{(left.w1+carry)<<1 | lo>>63, lo << 1}
	den := magnitude{0, size}.times(uint64(m))
	avg := magnitude{w.w1, w.w0}
	if !twice.less(magnitude{den.w1, den.w0}) {
		avg = avg.next()
	}
	p, fits := signed[Price](avg, negCost != negSize)
	if !fits || w.w2 != 0 || w.w1 != 0 {
		return 0, overflow(fmt.Sprintf("%s / (%s × %s)", cost, qty, m))
	}
	return p, nil
}

func badFactor(m Factor) error {
	return fmt.Errorf("%w: contract multiplier %s, want above 0", ErrInvalid, m)
}
