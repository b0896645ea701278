package venues_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

// Alpaca documents that a replacement is rejected if the order fills before it arrives.
func TestRejectedReplacementLeavesTheOrderAsItIs(t *testing.T) {
	for name, c := range map[string]struct {
		filled market.Qty
		want   orders.Status
	}{
		"open":   {0, orders.StatusNew},
		"filled": {market.Unit, orders.StatusFilled},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, nil, func(r *rig) {
				id := r.buy(market.Unit)
				if c.filled > 0 {
					r.venue.execute(0, c.filled, 0, "")
				}
				r.venue.with(func() {
					attempt := &venues.Order{
						ID: "web", OrderID: "V1", Replaces: "V0", Instrument: btc, Side: market.Buy, Qty: market.Unit,
						Price: price, Status: orders.StatusRejected,
					}
					r.venue.orders = append(r.venue.orders, attempt)
					r.venue.publish(attempt)
				})
				r.run(10 * time.Second)
				r.wantStatus(id, c.want)
				if got := r.manager.Machine().Position(btc); got != c.filled {
					r.t.Errorf("the position is %s, want %s", got, c.filled)
				}
				r.wantCalls(venues.OpCancel, 0)
				r.wantClean()
			})
		})
	}
}
