package venues_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

// A new data directory repeats the client order IDs of the previous one.
func TestOrderOlderThanTheJournalIsNotAdopted(t *testing.T) {
	for age, want := range map[time.Duration]orders.Status{time.Hour: orders.StatusUnknown, 0: orders.StatusCanceled} {
		withRig(t, func(r *rig) { r.venue.onPlace = lost }, func(r *rig) {
			id := r.submit(one, market.GTC)
			r.venue.with(func() {
				r.venue.orders = append(r.venue.orders, &venues.Order{
					ID: id, OrderID: "V0", Instrument: btc, Side: market.Buy, Status: orders.StatusCanceled, Qty: one,
					Price: price, Created: r.venue.now() - market.Timestamp(age),
				})
			})
			r.run(12 * time.Second)
			r.handle(orders.AskUnknown{})
			r.run(3 * time.Second)
			r.wantStatus(id, want)
			r.wantClean()
		})
	}
}
