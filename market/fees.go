package market

import "fmt"

// Fees holds a venue's commissions. The rates are fractions of the value of each fill, and a
// negative rate is a rebate. Amounts are in the contract's currency. The zero value charges nothing.
type Fees struct {
	Maker Rate `json:"maker"` // for a fill of a resting order
	Taker Rate `json:"taker"` // for a fill that takes liquidity

	PerUnit Notional `json:"per_unit,omitzero"` // for each share or contract, on top of the rate
	Min     Notional `json:"min,omitzero"`      // least total for an order with fills
}

// Validate returns ErrInvalid if a rate is out of range or an amount is negative.
func (f Fees) Validate() error {
	if !f.Maker.Valid() || !f.Taker.Valid() {
		return fmt.Errorf("%w: fees of %s (maker) and %s (taker), want each above -10%% and below 10%%", ErrInvalid, f.Maker, f.Taker)
	}
	if f.PerUnit.Sign() < 0 || f.Min.Sign() < 0 {
		return fmt.Errorf("%w: fees of %s a unit and at least %s an order, want 0 or more", ErrInvalid, f.PerUnit, f.Min)
	}
	return nil
}

// On returns the fee for an order that fills q at price p, in the currency of c and rounded up to
// 1e-9. It is negative for a rebate. On returns the same errors as [Worth].
func (f Fees) On(c Contract, p Price, q Qty, maker bool) (fee Notional, err error) {
	rate := f.Taker
	if maker {
		rate = f.Maker
	}
	if rate != 0 {
		if fee, err = c.Worth(p, q, rate > 0); err == nil {
			fee, err = rate.Of(fee)
		}
	}
	if err == nil && !f.PerUnit.IsZero() {
		var byUnit Notional
		if byUnit, err = f.PerUnit.Share(max(q, -q), Unit, true); err == nil {
			fee, err = fee.Add(byUnit)
		}
	}
	if err != nil {
		return Notional{}, err
	}
	if q != 0 && f.Min.Sign() > 0 {
		fee = fee.Max(f.Min)
	}
	return fee, nil
}
