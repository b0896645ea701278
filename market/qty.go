package market

// Qty is a fixed-point number of shares, contracts or coins in units of 1e-9, so five shares are 5
// * Unit. A short position is negative. The range is ±9,223,372,036.854775807.
type Qty int64

// Unit is a quantity of 1.
const Unit Qty = one

// ParseQty parses a decimal such as "-12.5", with no exponent, plus sign or separators. It returns
// ErrSyntax, ErrOverflow, or ErrPrecision for a non-zero digit after the ninth decimal place.
func ParseQty(s string) (Qty, error) { return parse[Qty](s) }

// ParseQtyBytes is like ParseQty for a byte slice. It does not retain or modify b, and allocates
// only on error.
func ParseQtyBytes(b []byte) (Qty, error) { return parse[Qty](b) }

// QtyOf returns v × 10^-decimals, as binary feeds encode sizes; QtyOf(100, 0) is 100. It returns
// ErrOverflow, ErrPrecision if the result needs more than nine decimal places, or ErrInvalid unless
// decimals is 0 to 18.
func QtyOf(v int64, decimals int) (Qty, error) { return shift[Qty](v, decimals) }

// Plus is like Add, but reports overflow with a boolean.
func (q Qty) Plus(o Qty) (sum Qty, fits bool) {
	sum = q + o
	return sum, (q^sum)&(o^sum) >= 0
}

// Minus is like Sub, but reports overflow with a boolean.
func (q Qty) Minus(o Qty) (diff Qty, fits bool) {
	diff = q - o
	return diff, (q^o)&(q^diff) >= 0
}

// Add returns q + o, or ErrOverflow.
func (q Qty) Add(o Qty) (Qty, error) { return add(q, o) }

// Sub returns q - o, or ErrOverflow.
func (q Qty) Sub(o Qty) (Qty, error) { return sub(q, o) }

// Neg returns -q, or ErrOverflow for the smallest Qty.
func (q Qty) Neg() (Qty, error) { return negate(q) }

// Abs returns the absolute value of q, or ErrOverflow for the smallest Qty.
func (q Qty) Abs() (Qty, error) {
	if q < 0 {
		return negate(q)
	}
	return q, nil
}

// Mul returns q × n, or ErrOverflow.
func (q Qty) Mul(n int64) (Qty, error) { return scale(q, n, 1, false) }

// String returns q as a canonical decimal, which round-trips through ParseQty.
func (q Qty) String() string { return decimalOf(q).String() }

// AppendText appends the String form to b. It never fails, and allocates only to grow b.
func (q Qty) AppendText(b []byte) ([]byte, error) { return decimalOf(q).append(b), nil }

// MarshalText returns the String form. It never fails.
func (q Qty) MarshalText() ([]byte, error) { return q.AppendText(nil) }

// UnmarshalText parses b with ParseQtyBytes. On error, q is unchanged.
func (q *Qty) UnmarshalText(b []byte) error {
	return parseInto(q, b, ParseQtyBytes)
}

// MarshalJSON returns the String form as a JSON string. It never fails.
func (q Qty) MarshalJSON() ([]byte, error) { return decimalOf(q).quoted(), nil }

// UnmarshalJSON parses a decimal in a JSON string. It rejects JSON numbers and null with ErrSyntax.
func (q *Qty) UnmarshalJSON(b []byte) error {
	return unmarshalQuoted(b, q.UnmarshalText)
}
