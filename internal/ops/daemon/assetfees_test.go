package daemon_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/binance/binancetest"
)

func TestFeeInAnAssetWithoutAPriceCounts(t *testing.T) {
	// Ten coins at the ask of 100.10.
	for name, tc := range map[string]struct{ commission, keys, want string }{
		"standard": {commission: "0", want: "1.001"},
		"account":  {commission: "0.0002", want: "0.2002"},
		"file":     {commission: "0.0002", keys: " fees: {maker: 0.075%, taker: 0.075%},", want: "0.75075"},
	} {
		t.Run(name, func(t *testing.T) {
			withCoins(t, 1, func(r *trader) {
				r.Binance.SetAccount(binancetest.AccountRules{Commission: tc.commission})
				r.Exchange.SetFees(market.Fees{Maker: market.Percent / 10, Taker: market.Percent / 10}, "BNB")
				r.start()
				r.do(func(c *strategy.Context) { c.Buy(coin(0), 10*share) })
				r.expect(coin(0), soon, "holds 10")
				expectFees := func() {
					r.t.Helper()
					r.Pass(time.Second)
					r.do(func(c *strategy.Context) {
						if got := c.Position(coin(0)).Fees.String(); got != tc.want {
							r.t.Errorf("the fees are %s, want %s", got, tc.want)
						}
					})
				}
				expectFees()
				r.Kill(n1)
				r.start()
				expectFees()
				r.expectHealthy()
			}, "kind: binance-spot,", "kind: binance-spot,"+tc.keys)
		})
	}
}

// Each round trip of 40 coins loses 8 on the spread, and 80 in fees. The daily limit is 100.
func TestFeeInAnAssetWithoutAPriceCountsTowardsTheLossLimit(t *testing.T) {
	withCoins(t, 1, func(r *trader) {
		r.Binance.SetAccount(binancetest.AccountRules{Commission: "0.01"})
		r.Exchange.SetFees(market.Fees{Maker: market.Percent, Taker: market.Percent}, "BNB")
		r.start()
		for _, target := range []market.Qty{40, 0, 40} {
			r.do(func(c *strategy.Context) { c.Target(coin(0), target*share) })
			r.expect(coin(0), soon, "holds "+(target*share).String())
		}
		r.Pass(soon)
		r.expectOnlyExits("DAILY_LOSS")
	})
}
