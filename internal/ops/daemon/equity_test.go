package daemon

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func fundsOf(c *strategy.Context) string {
	equity, err := c.Equity()
	if err != nil {
		return err.Error()
	}
	cash, _ := c.Cash()
	return fmt.Sprint(equity, " ", cash)
}

func TestEquityAtAlpacaFollowsDepositsAndRestarts(t *testing.T) {
	withStocks(t, 1, func(r *stockRig) {
		want := func(want string) {
			t.Helper()
			var got string
			if r.do(func(c *strategy.Context) { got = fundsOf(c) }); !strings.Contains(got, want) {
				t.Fatalf("equity and cash are %q, want %q", got, want)
			}
		}
		deposit, _ := market.NotionalOf(10_000, 0)
		r.x.Deposit("USD", deposit)
		r.start()
		want("10000 10000")
		r.do(func(c *strategy.Context) { c.Target(stock(0), 10*market.Unit) })
		r.pass(2 * time.Second)
		want("9999 8999") // bought at the ask, 100.10
		r.x.Deposit("USD", deposit)
		r.pass(35 * time.Second)
		want("19999 18999")
		r.kill()
		r.start()
		want("19999 18999")
		r.network.SetOffline(true)
		r.pass(time.Minute)
		want("the venue is not connected")
	})
}

// Each venue has 100,000 USDT and 5 BTC. The middle is 100 at EAST and 99.95 at WEST.
func TestEquityAtBinanceValuesBalancesAtOurPrices(t *testing.T) {
	r := newRig(t)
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
}
