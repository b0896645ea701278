package run

import (
	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// Sizing holds the bounds on the quantity of one order. A zero field sets no bound.
type Sizing struct {
	Lot, MinQty, maxQty market.Qty
	MinValue            market.Notional
	minPurchase         market.Notional // replaces a lower MinValue for a purchase; see On
	Multiplier          market.Factor
}

// On returns z with the minimum value of an order on side.
func (z Sizing) On(side market.Side) Sizing {
	if side == market.Buy {
		z.MinValue = z.MinValue.Max(z.minPurchase)
	}
	return z
}

// terms returns the lower bounds of z.
func (z Sizing) terms() ordersize.Sizes {
	return ordersize.Sizes{Lot: z.Lot, MinQty: z.MinQty, MinValue: z.MinValue, Multiplier: z.Multiplier}
}

// At returns z with the minimum quantity raised to what is worth MinValue at price.
func (z Sizing) At(price market.Price) Sizing {
	z.MinQty = z.terms().Least(price)
	return z
}

// Round returns qty rounded down to the lot, or 0 if that is below the minimum.
func (z Sizing) Round(qty market.Qty) market.Qty { return z.terms().Tradable(qty, 0) }

// First returns the size of the first order when qty, which is on the lot, is split by the size
// limit. If the limit allows no order at all it returns qty, so that the gate names the limit.
func (z Sizing) First(qty market.Qty) market.Qty {
	most := z.Round(z.maxQty)
	if most == 0 || qty <= most {
		return qty
	}
	if part := z.Round(min(most, qty-z.MinQty)); part > 0 { // leaves enough for another order
		return part
	}
	return most
}

// Within returns z with the venue's lot and minimum.
func (z Sizing) Within(t ExitTerms) Sizing {
	z.Lot = max(z.Lot, t.Lot)
	z.MinQty = max(z.MinQty, t.MinQty)
	return z
}

// SizingOf returns the bounds for i. Only exits are split, so a flat position needs no size limit.
func (s *State) SizingOf(i market.Instrument, position market.Qty) Sizing {
	c := s.Contract(i)
	z := Sizing{Lot: c.Lot, MinQty: c.MinQty, maxQty: c.MaxQty, Multiplier: c.Multiplier}
	if s.Config.MinOrderValue != nil {
		z.MinValue = s.Config.MinOrderValue(i)
	}
	if least := s.Config.MinPurchase; len(least) > 0 && position >= 0 {
		z.minPurchase = least[i.Venue()]
	}
	if position != 0 {
		z = z.Within(s.ExitTerms(i))
	}
	if position != 0 && s.Config.OrderSizeLimit != nil {
		if most, ok := s.Config.OrderSizeLimit(i); ok {
			z.maxQty = most
		}
	}
	return z
}

// unscaledBelow is the quantity, 0.00001, below which a number probably lacks its market.Unit.
const unscaledBelow = market.Unit / 100_000

// WarnIfUnscaled logs one warning in a run for a quantity such as 10, which is 0.00000001 units.
func (s *State) WarnIfUnscaled(i market.Instrument, qty market.Qty) {
	size := signed.Abs(qty)
	// Warn below 0.001 units, if the quantity is also below unscaledBelow or the lot.
	if size == 0 || size >= market.Unit/1000 || size >= unscaledBelow && size >= s.Contract(i).Lot {
		return
	}
	if s.FirstWarning("unscaled") {
		s.Log.Warn("order quantity is tiny: quantities count billionths, so write 10 units as 10 * market.Unit",
			"instrument", i.String(), "qty", qty.String(), "lot", s.Contract(i).Lot.String())
	}
}
