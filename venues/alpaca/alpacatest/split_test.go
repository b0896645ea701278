package alpacatest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
)

// The orders follow "What happens when a stock split occurs?" at
// https://docs.alpaca.markets/docs/mandatory-corporate-actions.
func TestSplit(t *testing.T) {
	long := []string{"buy 10 market day", "sell 6 stop gtc 98.01", "sell 4 limit gtc 103"}
	short := []string{"sell 10 market day", "buy 6 stop gtc 102", "buy 4 limit gtc 97"}
	for want, c := range map[string]struct {
		orders               []string
		newShares, oldShares int64
	}{
		"20, sell 4 at 103, sell 12 at 49":  {long, 2, 1},
		"-15, buy 6 at 102, buy 6 at 64.66": {short, 3, 2},
		"2.5":                               {long, 1, 4},
		"-5":                                {short, 1, 2},
	} {
		a := newAccount(t)
		a.SetHours(a.x.Now().Add(-time.Hour), a.x.Now().Add(time.Hour))
		for _, order := range c.orders {
			if message := a.place(order); message != "" {
				t.Fatalf("%s: %s", order, message)
			}
		}
		if a.Split("ACME", c.newShares, c.oldShares) == nil {
			t.Error("a split in regular hours returned no error")
		}
		a.x.StepClock(2 * time.Hour)
		a.must(a.Split("ACME", c.newShares, c.oldShares))

		state := a.x.State()
		got := state.Balances[0].Total.String()
		for _, o := range state.Orders {
			price := o.Price
			if o.Type == market.Stop {
				price = o.StopPrice
			}
			if o.Status.Open() {
				got += fmt.Sprintf(", %s %s at %s", o.Side, o.Leaves(), price)
			}
		}
		if got != want {
			t.Errorf("the account holds %s, want %s", got, want)
		}
	}
}
