package market

import (
	"errors"
	"fmt"
	"strings"
)

// Contract holds an instrument's trading terms, such as its tick size, lot size and multiplier. The
// zero Contract is invalid.
type Contract struct {
	Instrument Instrument `json:"instrument"`
	Currency   string     `json:"currency"`   // quote currency: 1 to 16 upper-case letters and digits
	Tick       Price      `json:"tick"`       // price increment; positive
	Lot        Qty        `json:"lot"`        // quantity increment; positive
	MinQty     Qty        `json:"min_qty"`    // minimum order quantity; positive
	MaxQty     Qty        `json:"max_qty"`    // maximum order quantity; at least MinQty and Lot
	Multiplier Factor     `json:"multiplier"` // value of one price point per unit of quantity; positive
}

// Validate checks every field and returns all errors joined, each wrapping ErrInvalid.
func (c Contract) Validate() error { return errors.Join(c.validationErrors()...) }

func (c Contract) validationErrors() []error {
	var errs []error
	want := func(ok bool, field string, found any, wanted string) {
		if !ok {
			errs = append(errs, fmt.Errorf("%w: %s = %v, want %s", ErrInvalid, field, found, wanted))
		}
	}
	want(c.Instrument.Valid(), "instrument", fmt.Sprintf("%q", c.Instrument), "SYMBOL@VENUE")
	want(validCurrency(c.Currency), "currency", fmt.Sprintf("%q", clip(c.Currency)), "1 to 16 upper-case letters and digits")
	want(c.Tick > 0, "tick", c.Tick, "above 0")
	want(c.Lot > 0, "lot", c.Lot, "above 0")
	want(c.MinQty > 0, "min_qty", c.MinQty, "above 0")
	least := max(c.MinQty, c.Lot)
	want(c.MaxQty > 0 && c.MaxQty >= least, "max_qty", c.MaxQty, fmt.Sprintf("at least min_qty and one lot, %s", least))
	want(c.Multiplier.Valid(), "multiplier", c.Multiplier, "above 0")
	return errs
}

// OnTick reports whether p is a non-zero multiple of the tick size.
func (c Contract) OnTick(p Price) bool { return c.Tick > 0 && p != 0 && p%c.Tick == 0 }

// OnLot reports whether q is a multiple of the lot size. Zero counts as a multiple.
func (c Contract) OnLot(q Qty) bool { return c.Lot > 0 && q%c.Lot == 0 }

// ToTick rounds p to a multiple of the tick size, upward if up is true and downward otherwise. The
// result may be 0, which is not a valid price. It returns ErrInvalid if c has no tick size, or
// ErrOverflow.
func (c Contract) ToTick(p Price, up bool) (Price, error) {
	if c.Tick <= 0 {
		return 0, fmt.Errorf("%w: tick size = %s, want above 0", ErrInvalid, c.Tick)
	}
	over := p % c.Tick
	switch {
	case up && over > 0:
		return (p - over).Add(c.Tick)
	case !up && over < 0:
		return (p - over).Sub(c.Tick)
	default:
		return p - over, nil // the remainder has the sign of p, so this goes toward zero and always fits
	}
}

// ToLot rounds q toward zero to a multiple of the lot size. It returns 0 if c has no lot size.
func (c Contract) ToLot(q Qty) Qty {
	if c.Lot <= 0 {
		return 0
	}
	return q - q%c.Lot
}

// Ticks returns the distance between a and b in ticks, rounded up. It returns ErrInvalid if c has
// no tick size.
func (c Contract) Ticks(a, b Price) (uint64, error) {
	if c.Tick <= 0 {
		return 0, fmt.Errorf("%w: tick size = %s, want above 0", ErrInvalid, c.Tick)
	}
	gap := uint64(max(a, b)) - uint64(min(a, b)) // a signed difference could overflow
	n := gap / uint64(c.Tick)
	if gap%uint64(c.Tick) != 0 {
		n++
	}
	return n, nil
}

// Worth returns the notional value of q at price p, in c.Currency. See the function Worth for
// rounding and errors.
func (c Contract) Worth(p Price, q Qty, up bool) (Notional, error) {
	return Worth(p, q, c.Multiplier, up)
}

func validCurrency(s string) bool {
	invalid := func(r rune) bool { return (r < 'A' || r > 'Z') && (r < '0' || r > '9') }
	return s != "" && len(s) <= 16 && !strings.ContainsFunc(s, invalid)
}
