// Package market defines the basic trading types: prices, quantities, money, sides, instruments,
// contracts and timestamps.
//
// [Price], [Qty] and [Notional] are fixed-point numbers with nine decimal places, and convert to
// and from decimal text without loss. Rounding is always explicit, and a result that does not fit
// returns [ErrOverflow] instead of wrapping. The zero Side, Symbol, Venue, Account, Instrument and
// Price are invalid, so an unset field cannot produce an order.
//
// Floating point is used only by conversions such as [Price.Float] and [PriceFromFloat]. The package
// uses no clocks or goroutines, and imports only the standard library.
// Everything is safe for concurrent use, except methods that modify their receiver, such as
// UnmarshalText and [Inventory.Take].
package market

import (
	"encoding/binary"
	"errors"
)

// Every error returned by this package wraps one of these.
var (
	// ErrOverflow means that a result is outside the range of its type.
	ErrOverflow = errors.New("market: value out of range")
	// ErrSyntax means that text could not be parsed.
	ErrSyntax = errors.New("market: bad syntax")
	// ErrPrecision means that a number has a non-zero digit after the ninth decimal place. Such
	// input is rejected, not rounded.
	ErrPrecision = errors.New("market: more than nine decimals")
	// ErrInvalid means that a value is not allowed, such as a zero Side or a negative multiplier.
	ErrInvalid = errors.New("market: invalid value")
)

// Symbol is a venue's ticker symbol, such as "ACME" or "BTC/USD". It has 1 to 32 visible ASCII
// characters. '*' and '@' are not allowed, because risk scopes and instrument names use them.
type Symbol string

// Valid reports whether s is a well-formed symbol.
func (s Symbol) Valid() bool { return visible(string(s), 32, "*@") }

// Venue is the name of an exchange, broker or data source, such as "SIM". It has 1 to 64 visible
// ASCII characters other than '/', '*', '+' and '@'.
type Venue string

// Valid reports whether v is a well-formed venue name.
func (v Venue) Valid() bool { return visible(string(v), 64, "/*+@") }

// Account is the name of a trading account. It has 1 to 64 visible ASCII characters. '/', '*', '+'
// and '@' are not allowed, because risk scopes use them.
type Account string

// Valid reports whether a is a well-formed account name.
func (a Account) Valid() bool { return visible(string(a), 64, "/*+@") }

// ClOrdID is a client order ID, as in FIX tag 11. It has 1 to 64 visible ASCII characters.
type ClOrdID string

// Valid reports whether id is a well-formed client order ID.
func (id ClOrdID) Valid() bool {
	s := string(id)
	if len(s) < 8 || len(s) > 64 {
		return visible(s, 64, "")
	}
	for rest := s; len(rest) > 8; rest = rest[8:] {
		if !visibleWord(rest[:8]) {
			return false
		}
	}
	return visibleWord(s[len(s)-8:])
}

// visibleWord is like visible for exactly eight bytes, which it tests at once.
func visibleWord(s string) bool {
	const each = 0x0101010101010101
	w := binary.LittleEndian.Uint64([]byte(s))
	return ((w-each*'!')|(w+each*(0x7f-'~'))|w)&(each*0x80) == 0
}

// visible reports whether s has 1 to limit printable, non-space ASCII characters, none of them in
// barred. This keeps names from corrupting logs, file names, FIX fields and scope patterns.
func visible(s string, limit int, barred string) bool {
	if s == "" || len(s) > limit {
		return false
	}
	for i := range len(s) {
		if s[i] <= ' ' || s[i] > '~' {
			return false
		}
		for j := range len(barred) {
			if s[i] == barred[j] {
				return false
			}
		}
	}
	return true
}
