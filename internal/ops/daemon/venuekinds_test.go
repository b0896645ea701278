package daemon_test

import (
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func TestCheckAcceptsSimulatedVenuesWithoutAddresses(t *testing.T) {
	r := newRealDaemon(t)
	for _, venue := range []string{"venues: [{name: X, kind: sim}]", "venues: [{name: X, kind: paper}]\nfeeds: [{format: steady}]"} {
		r.text = "node: {data: data}\n" + venue + `
instruments: [{symbol: ACME, currency: USD, tick: 0.01, lot: 1, multiplier: 1}]
strategies: [{use: remote}]
risk: {preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}}
`
		r.check()
	}
}

func TestPaperVenueHasItsFeedsMinimumValue(t *testing.T) {
	r := newRealDaemon(t,
		"kind: binance-spot, accounts: [{account: W1}], options: {WEST_OPTIONS, recv_window: 1m}", "kind: paper, accounts: [{account: W1}]",
		"bid: 99.8", "bid: 99.8, min_value: 50")
	r.start()
	if _, found := r.node.TreeSnapshot().Find("paper-WEST"); !found {
		t.Error("the tree has no child paper-WEST")
	}
	r.do(func(c *strategy.Context) { c.Buy(west, market.Unit*4/10, strategy.Limit(10_010*cent)) })
	r.expect("unsent BTCUSDT@WEST gateway")
	r.do(func(c *strategy.Context) { c.Buy(west, market.Unit/2, strategy.Limit(10_010*cent)) })
	r.expect("accepted BTCUSDT@WEST")
}
