package binance

import (
	"encoding/json"

	"github.com/failshut/failshut/internal/util/venueaccount"
	"github.com/failshut/failshut/market"
)

// standardCommission is the rate of an account without a discount.
const standardCommission = market.Percent / 10

var _ venueaccount.Commissioned = (*conn)(nil)

// Commission implements venueaccount.Commissioned. It is asked only about a fill that has cost a
// fee, so a rate of zero counts as unknown.
func (c *conn) Commission(maker bool) market.Rate {
	var rates market.Fees
	if last := c.commission.Load(); last != nil {
		rates = *last
	}
	rate := rates.Taker
	if maker {
		rate = rates.Maker
	}
	if rate <= 0 {
		return standardCommission
	}
	return rate
}

// commission decodes the rates of an account. One that is missing or invalid is zero.
func (decoder) commission(data []byte) market.Fees {
	rates := parseFields(optional[json.RawMessage](parseFields(data), "commissionRates"))
	maker, _ := market.ParseRate(rates.text("maker"))
	taker, _ := market.ParseRate(rates.text("taker"))
	return market.Fees{Maker: maker, Taker: taker}
}
