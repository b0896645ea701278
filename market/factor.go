package market

// Factor is a contract multiplier in units of 1e-9: the value of one price point per unit of
// quantity. It is 1 for a share and, for example, 50 for an index future. It must be positive.
type Factor int64

// One is a multiplier of 1, as used for shares and spot crypto.
const One Factor = one

// ParseFactor parses a decimal such as "-12.5", with no exponent, plus sign or separators. It
// returns ErrSyntax, ErrOverflow, or ErrPrecision for a non-zero digit after the ninth decimal
// place.
func ParseFactor(s string) (Factor, error) { return parse[Factor](s) }

// ParseFactorBytes is like ParseFactor for a byte slice. It does not retain or modify b, and
// allocates only on error.
func ParseFactorBytes(b []byte) (Factor, error) { return parse[Factor](b) }

// Valid reports whether f is positive.
func (f Factor) Valid() bool { return f > 0 }

// String returns f as a canonical decimal, which round-trips through ParseFactor.
func (f Factor) String() string { return decimalOf(f).String() }

// AppendText appends the String form to b. It never fails, and allocates only to grow b.
func (f Factor) AppendText(b []byte) ([]byte, error) { return decimalOf(f).append(b), nil }

// MarshalText returns the String form. It never fails.
func (f Factor) MarshalText() ([]byte, error) { return f.AppendText(nil) }

// UnmarshalText parses b with ParseFactorBytes. On error, f is unchanged.
func (f *Factor) UnmarshalText(b []byte) error {
	return parseInto(f, b, ParseFactorBytes)
}

// MarshalJSON returns the String form as a JSON string. It never fails.
func (f Factor) MarshalJSON() ([]byte, error) { return decimalOf(f).quoted(), nil }

// UnmarshalJSON parses a decimal in a JSON string. It rejects JSON numbers and null with ErrSyntax.
func (f *Factor) UnmarshalJSON(b []byte) error {
	return unmarshalQuoted(b, f.UnmarshalText)
}
