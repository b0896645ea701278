package risk

import (
	"fmt"
	"hash/fnv"

	"github.com/failshut/failshut/market"
)

// Currencies names the currency of all money limits and gives fixed conversion rates into it. The
// zero value is valid when all contracts have the same currency.
type Currencies struct {
	Base  string
	Rates map[string]market.Factor // units of Base for one unit of the key
}

// Convert returns a copy of the contract k whose notional values are in the base currency. It
// scales the contract multiplier and leaves prices as quoted. It fails if the exchange rate is
// missing or the scaled multiplier cannot be represented exactly.
func (c Currencies) Convert(k market.Contract) (market.Contract, error) {
	if k.Currency == c.Base {
		return k, nil
	}
	rate := c.Rates[k.Currency]
	if !rate.Valid() {
		return k, fmt.Errorf("no conversion rate from %s to %s", k.Currency, c.Base)
	}
	down, errDown := market.Worth(market.Price(rate), market.Unit, k.Multiplier, false)
	up, errUp := market.Worth(market.Price(rate), market.Unit, k.Multiplier, true)
	if first(errDown, errUp) != nil || down != up || amount(narrow(up)) != up {
		return k, fmt.Errorf("contract multiplier %s times the %s exchange rate %s is too large or has more than 9 decimals",
			k.Multiplier, k.Currency, rate)
	}
	k.Currency, k.Multiplier = c.Base, market.Factor(narrow(up))
	return k, nil
}

// convertAll converts a whole catalogue. The gates see only the result, so every amount that they
// compute is in the base currency.
func (c Currencies) convertAll(catalogue *market.Catalogue) (*market.Catalogue, error) {
	var converted []market.Contract
	for _, k := range catalogue.All() {
		if c.Base == "" {
			c = Currencies{Base: k.Currency}
		}
		k, err := c.Convert(k)
		if err != nil {
			return nil, fmt.Errorf("%w: controls.currency: %s: %w", ErrInvalid, k.Instrument, err)
		}
		converted = append(converted, k)
	}
	return market.NewCatalogue(converted)
}

// valuationOf returns a fingerprint of the multipliers of a converted catalogue, 0 if all are 1.
func valuationOf(catalogue *market.Catalogue) (sum uint64) {
	for _, k := range catalogue.All() {
		if k.Multiplier != market.One {
			h := fnv.New64a()
			_, _ = fmt.Fprint(h, k.Instrument, k.Multiplier) // a hash never fails
			sum += h.Sum64()
		}
	}
	return sum
}

// rebase adapts a stored day to changed rates or multipliers. Such a change revalues the whole
// journal, and an apparent gain from it must not offset the day's loss.
func (d *dayMark) rebase(worth market.Notional, valuation uint64) {
	if d.Valuation == valuation {
		return
	}
	gain := minusSigned(worth, d.Last).Max(market.Notional{})
	d.From, d.Peak, d.Last, d.Valuation = plus(d.From, gain), plus(d.Peak, gain), plus(d.Last, gain), valuation
}
