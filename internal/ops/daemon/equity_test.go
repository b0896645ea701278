package daemon_test

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func TestEquityAtAlpacaFollowsDepositsAndRestarts(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		want := func(want string) {
			t.Helper()
			var got string
			if r.do(func(c *strategy.Context) { got = fundsOf(c) }); !strings.Contains(got, want) {
				t.Fatalf("equity and cash are %q, want %q", got, want)
			}
		}
		deposit, _ := market.NotionalOf(10_000, 0)
		r.Exchange.Deposit("USD", deposit)
		r.start()
		want("10000 10000")
		r.do(func(c *strategy.Context) { c.Target(stock(0), 10*market.Unit) })
		r.Pass(2 * time.Second)
		want("9999 8999") // bought at the ask, 100.10
		r.Exchange.Deposit("USD", deposit)
		r.Pass(35 * time.Second)
		want("19999 18999")
		r.Kill(n1)
		r.start()
		want("19999 18999")
		r.Network(n1).SetOffline(true)
		r.Pass(time.Minute)
		want("the venue is not connected")
	})
}
