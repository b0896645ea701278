package daemon_test

import (
	"testing"
	"testing/synctest"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// The ask is 100.1, and with an average of 92 the venue takes purchases up to 101.2.
func TestMarketEntryPassesBinancePriceBandAfterRise(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newAdapterNode(t)
		r.start()
		r.exchanges[east].SetReference("BTCUSDT", 9_200*cent)
		r.do(func(c *strategy.Context) { c.Buy(east, market.Unit) })
		r.expect("fill BTCUSDT@EAST 1")
	})
}

// The bid is 99.9, and with an average of 110 the venue takes sales down to 99.
func TestExitsPassBinancePriceBandAfterFall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newAdapterNode(t)
		r.start()
		x := r.exchanges[east]
		r.do(func(c *strategy.Context) { c.Buy(east, 3*market.Unit, strategy.Limit(10_010*cent)) })
		r.expect("fill BTCUSDT@EAST 3")
		x.SetReference("BTCUSDT", 11_000*cent)

		r.do(func(c *strategy.Context) { c.Sell(east, market.Unit) })
		r.expect("fill BTCUSDT@EAST 1")
		r.do(func(c *strategy.Context) { c.Sell(east, 2*market.Unit, strategy.StopAt(9000*cent)) })
		r.until("the stop", func() bool { return len(x.State().Orders) == 3 })

		request := control.FlattenRequest{Operation: control.Operation{Reason: "test", Who: "ann"}, Scope: "E1/*/*", WaitMS: 60_000}
		response, flat, err := r.cluster.Process(n1).Admin.Flatten(t.Context(), request)
		r.must(err)
		if state := x.State(); !flat || len(state.Fills) != 3 || len(x.Received()) != len(state.Orders) {
			t.Errorf("flatten returned %+v; the venue accepted %d of %d orders", response, len(state.Orders), len(x.Received()))
		}
	})
}
