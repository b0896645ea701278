package venues

import (
	"github.com/failshut/failshut/internal/util/feenote"
	"github.com/failshut/failshut/internal/util/venueaccount"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// addFee values the fee of f in the contract's currency. If it was paid in the base asset of a
// configured instrument, it also reduces that position.
func (l *line) addFee(v *orders.Fill, f Fill) {
	if f.FeeAsset == "" {
		return
	}
	r, currency := &v.Report, l.terms.listings[f.Instrument].Currency
	r.Fee, _ = market.NotionalOf(int64(f.Fee), 9) // every Qty fits
	r.HasFee, r.FeeCurrency = true, f.FeeAsset
	if f.Fee == 0 {
		r.FeeCurrency = ""
	}
	held, ok := l.terms.byBase[f.FeeAsset]
	if !ok || f.FeeAsset == currency || f.Fee == 0 {
		return
	}
	px := f.Price
	if held != f.Instrument {
		px = l.s.price(held)
	}
	v.FeeInstrument, v.FeeQty, v.FeePrice = held, f.Fee, max(px, 1) // without a price, the asset counts as lost
	listing := l.terms.listings[held]
	if value, err := listing.Worth(px, f.Fee, true); err == nil && px > 0 && listing.Currency == currency {
		r.Text = feenote.Add(r.Text, r.Fee, r.FeeCurrency)
		r.Fee, r.FeeCurrency = value, ""
	}
}

// price returns the market price of i, or 0 if there is none.
func (s *Session) price(i market.Instrument) market.Price {
	if s.cfg.Price != nil {
		if px, ok := s.cfg.Price(i); ok {
			return max(0, px)
		}
	}
	return 0
}

// estimateFee values a fee that addFee has left in another asset at the account's commission rate.
// Configured rates take precedence, and the order manager applies those. The caller holds mu, and
// is the current connection.
func (l *line) estimateFee(r *orders.Report) {
	foreign := r.FeeCurrency != "" && r.FeeCurrency != l.terms.listings[r.Instrument].Currency
	if !foreign || r.Fee.Sign() <= 0 || l.s.hasRates != nil && l.s.hasRates(r.Instrument) {
		return
	}
	account, ok := l.conn.venue.(venueaccount.Commissioned)
	if !ok {
		return
	}
	r.Text = feenote.Add(r.Text, r.Fee, r.FeeCurrency)
	r.Fee = market.Notional{}
	r.FeeCurrency = ""
	r.FeeRate = account.Commission(r.Maker)
	r.NoCommission = true // marks the fee as an estimate
}

// hasRates returns whether an order manager with these Deps has rates for an instrument.
func hasRates(fees market.Fees, feesOf func(market.Instrument) market.Fees) func(market.Instrument) bool {
	return func(i market.Instrument) bool {
		own := fees
		if feesOf != nil {
			own = feesOf(i)
		}
		return own.Maker != 0 || own.Taker != 0
	}
}
