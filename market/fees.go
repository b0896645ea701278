package market

import "fmt"

// Fees holds a venue's commission rates, as fractions of the value of each fill. A negative rate is
// a rebate. The zero value charges nothing.
type Fees struct {
	Maker Rate `json:"maker"` // for a fill of a resting order
	Taker Rate `json:"taker"` // for a fill that takes liquidity
}

// Validate returns ErrInvalid if a rate is out of range.
func (f Fees) Validate() error {
	if !f.Maker.Valid() || !f.Taker.Valid() {
		return fmt.Errorf("%w: fees of %s (maker) and %s (taker), want each above -10%% and below 10%%", ErrInvalid, f.Maker, f.Taker)
	}
	return nil
}

// On returns the fee for a fill of q at price p, in the currency of c and rounded up to 1e-9. It is
// negative for a rebate. On returns the same errors as [Worth].
func (f Fees) On(c Contract, p Price, q Qty, maker bool) (Notional, error) {
	rate := f.Taker
	if maker {
		rate = f.Maker
	}
	if rate == 0 {
		return Notional{}, nil
	}
	value, err := c.Worth(p, q, rate > 0)
	if err != nil {
		return Notional{}, err
	}
	return rate.Of(value)
}
