package config

import (
	"fmt"
	"strings"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Currency sets the currency of all money limits. It is required if instruments use several
// currencies.
type Currency struct {
	// Currency in which money limits are expressed.
	Base string `yaml:"base" upper:""`
	// Fixed conversion rates, one for each other currency in `instruments`.
	Rates []CurrencyRate `yaml:"rates" opt:""`
}

// CurrencyRate is a conversion rate into the base currency.
type CurrencyRate struct {
	// Currency to convert from.
	Currency string `yaml:"currency" upper:""`
	// Value of one unit in the base currency.
	Rate market.Factor `yaml:"rate" above:"0"`
}

// Currencies returns the conversion table of the file. Without risk.controls.currency, the base
// is the currency of the first instrument.
func (n *Node) Currencies() risk.Currencies {
	c := risk.Currencies{Base: n.Risk.Controls.Currency.Base, Rates: map[string]market.Factor{}}
	if c.Base == "" && len(n.Instruments) > 0 {
		c.Base = n.Instruments[0].Currency
	}
	for _, r := range n.Risk.Controls.Currency.Rates {
		c.Rates[r.Currency] = r.Rate
	}
	return c
}

func (d *decoder) checkCurrencies(n *Node) {
	const key = "risk.controls.currency"
	c, table := n.Risk.Controls.Currency, n.Currencies()
	if c.Base == "" && len(c.Rates) > 0 {
		d.errorf(key, "the config section %s has exchange rates but no base currency", key)
	}
	distinct(d, c.Rates, key+".rates", ".currency", func(r CurrencyRate) string { return r.Currency })
	for i, r := range c.Rates {
		if r.Currency == c.Base && r.Rate != 0 && r.Rate != market.One {
			path := fmt.Sprintf("%s.rates[%d].rate", key, i)
			d.errorf(path, "%s is %s, want 1: %s is the base currency", path, r.Rate, c.Base)
		}
	}
	for i, l := range n.Instruments {
		rate, listed := table.Rates[l.Currency]
		if table.Base == "" || l.Currency == "" || !l.Multiplier.Valid() || listed && rate == 0 {
			continue // reported by the decoder
		}
		if _, err := table.Convert(market.Contract{Currency: l.Currency, Multiplier: l.Multiplier}); err != nil {
			path := fmt.Sprintf("instruments[%d].currency", i)
			d.errorf(path, "%s: %v; set base and rates in %s", path, err, key)
		}
	}
	if c.Base != "" && (len(c.Base) > 16 || strings.Trim(c.Base, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789") != "") {
		d.errorf(key+".base", "%s.base is %q, want 1 to 16 upper-case letters and digits", key, c.Base)
	}
}
