package market

import (
	"cmp"
	"fmt"
	"strings"
)

// Instrument identifies a symbol on one venue. It is an 8-byte comparable handle, cheap to copy and
// usable as a map key. The zero Instrument is invalid. Use Compare to sort instruments
// deterministically.
type Instrument struct{ to *listing }

// Listed returns the Instrument for symbol s on venue v, or ErrInvalid if either is malformed.
// Equal arguments give equal Instruments. It does not check that the venue lists the symbol; use a
// Catalogue for that.
func Listed(v Venue, s Symbol) (Instrument, error) {
	// The errors take copies, so that a caller can keep its arguments on the stack.
	if !v.Valid() {
		return Instrument{}, fmt.Errorf("%w: venue %q, want 1 to 64 visible ASCII characters other than / * + @", ErrInvalid, strings.Clone(clip(string(v))))
	}
	if !s.Valid() {
		return Instrument{}, fmt.Errorf("%w: symbol %q, want 1 to 32 visible ASCII characters other than * @", ErrInvalid, strings.Clone(clip(string(s))))
	}
	return Instrument{listings.intern(v, s)}, nil
}

// MustListed is like Listed but panics on error. Use it only with constant arguments and in tests.
func MustListed(v Venue, s Symbol) Instrument {
	i, err := Listed(v, s)
	if err != nil {
		panic(err)
	}
	return i
}

// ParseInstrument parses SYMBOL@VENUE, such as "ACME@SIM". It returns ErrSyntax if the '@' is
// missing, and ErrInvalid for an invalid symbol or venue.
func ParseInstrument(s string) (Instrument, error) {
	symbol, venue, ok := strings.Cut(s, "@")
	if !ok {
		return Instrument{}, fmt.Errorf("%w: instrument %q, want SYMBOL@VENUE", ErrSyntax, clip(s))
	}
	return Listed(Venue(venue), Symbol(symbol))
}

// Valid reports whether i is not the zero Instrument.
func (i Instrument) Valid() bool { return i != Instrument{} }

// Venue returns the venue, or "" for the zero Instrument.
func (i Instrument) Venue() Venue { return i.listing().venue }

// Symbol returns the symbol, or "" for the zero Instrument.
func (i Instrument) Symbol() Symbol { return i.listing().symbol }

// Compare orders instruments by venue, then by symbol, and returns -1, 0 or +1. The zero Instrument
// comes first.
func (i Instrument) Compare(o Instrument) int {
	if i == o {
		return 0
	}
	a, b := i.listing(), o.listing()
	return cmp.Or(cmp.Compare(a.venue, b.venue), cmp.Compare(a.symbol, b.symbol))
}

// String returns SYMBOL@VENUE, such as "ACME@SIM", and "" for the zero Instrument, which
// ParseInstrument rejects.
func (i Instrument) String() string { return i.listing().name }

// AppendText appends the String form to b, or returns ErrInvalid for the zero Instrument. It
// allocates only to grow b.
func (i Instrument) AppendText(b []byte) ([]byte, error) {
	if !i.Valid() {
		return b, fmt.Errorf("%w: cannot marshal an empty Instrument", ErrInvalid)
	}
	return append(b, i.String()...), nil
}

// MarshalText returns the String form, or ErrInvalid for the zero Instrument.
func (i Instrument) MarshalText() ([]byte, error) { return i.AppendText(nil) }

// UnmarshalText parses b with ParseInstrument. On error, i is unchanged.
func (i *Instrument) UnmarshalText(b []byte) error {
	return parseInto(i, string(b), ParseInstrument)
}

func (i Instrument) listing() listing {
	if !i.Valid() {
		return listing{}
	}
	return *i.to
}
