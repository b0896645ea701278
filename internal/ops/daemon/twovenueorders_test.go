package daemon_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func TestUnsentOnceOrderMayGoToAnotherVenue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newAdapterNode(t)
		r.exchanges[west].SetReference("BTCUSDT", 5000*cent)
		r.start()
		r.do(func(c *strategy.Context) { c.Buy(west, market.Unit, strategy.Once("entry")) })
		r.expect("unsent BTCUSDT@WEST price_band")
		r.do(func(c *strategy.Context) { c.Buy(east, market.Unit, strategy.Once("entry")) })
		r.expect("fill BTCUSDT@EAST 1")
		r.cluster.Stop(n1)
		r.start()
		r.do(func(c *strategy.Context) { c.Buy(west, market.Unit, strategy.Once("entry")) })
		r.expect("refused BTCUSDT@WEST REPEATED:E1")
	})
}

func TestSixthBracketAtBinanceIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newAdapterNode(t, "[{use: remote}]", "[{name: a, use: remote}, {name: b, use: remote}]")
		r.start()
		as := func(name string, f func(*strategy.Context)) {
			r.until("strategy "+name, func() (done bool) {
				r.do(func(c *strategy.Context) {
					if done = c.Gate().Scope.Strategy == name; done {
						f(c)
					}
				})
				return done
			})
		}
		bracket := func(name string, n, limit market.Price) {
			as(name, func(c *strategy.Context) {
				c.Buy(east, market.Unit, strategy.Limit(limit), strategy.StopLoss(9_500*cent-n*cent))
			})
		}
		x := r.exchanges[east]
		r.must(x.Quote("BTCUSDT", 9_990*cent, 10_010*cent, 100*market.Unit))
		openStops := func(want int) {
			r.until(fmt.Sprint(want, " stops"), func() bool {
				got := 0
				for _, o := range x.State().Orders {
					if o.Type == market.Stop && o.Status.Open() {
						got++
					}
				}
				return got == want
			})
		}
		for n, name := range []string{"a", "a", "b", "b"} {
			bracket(name, market.Price(n), 10_010*cent)
			openStops(n + 1)
		}
		bracket("a", 4, insideSpread) // its stop has a place although it has not filled
		r.until("the fifth entry", func() bool { return len(x.Received()) == 9 })
		bracket("b", 5, 10_010*cent)
		r.expect("refused BTCUSDT@EAST MAX_STOPS")
		as("b", func(c *strategy.Context) {
			c.Buy(east, market.Unit, strategy.StopAt(10_200*cent), strategy.Limit(10_210*cent))
		})
		r.expect("refused BTCUSDT@EAST MAX_STOPS")
		r.must(x.Trade("BTCUSDT", market.Sell, market.Unit, insideSpread))
		openStops(5)
		if got := len(x.Received()); got != 10 || r.take("rejected") {
			t.Errorf("the venue received %d orders, want five entries, five stops and no rejection", got)
		}
	})
}

// fundsOf describes the equity and the cash of a strategy.
func fundsOf(c *strategy.Context) string {
	equity, err := c.Equity()
	if err != nil {
		return err.Error()
	}
	cash, _ := c.Cash()
	return fmt.Sprint(equity, " ", cash)
}

// Each venue has 100,000 USDT and 5 BTC. The middle is 100 at EAST and 99.95 at WEST.
func TestEquityAtBinanceValuesBalancesAtOurPrices(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newAdapterNode(t)
		r.start()
		var got string
		r.do(func(c *strategy.Context) {
			got = fundsOf(c)
			c.Buy(east, market.Unit, strategy.Limit(10_010*cent))
		})
		if want := "200999.75 200000"; got != want {
			t.Errorf("equity and cash are %q, want %q", got, want)
		}
		r.expect("fill BTCUSDT@EAST 1")
		r.do(func(c *strategy.Context) { got = fundsOf(c) })
		if want := "200999.65 199899.9"; got != want {
			t.Errorf("after a purchase at 100.10, equity and cash are %q, want %q", got, want)
		}
	})
}
