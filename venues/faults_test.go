package venues_test

import (
	"errors"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

func TestCancelsWorkWhileInstrumentsCannotBeListed(t *testing.T) {
	withRig(t, nil, func(r *rig) {
		resting, filling := r.buy(one), r.buy(2*one)
		r.kill()
		r.venue.with(func() { r.venue.fail[venues.OpInstruments] = errors.New("unavailable") })
		r.start()
		r.run(time.Second)
		r.venue.execute(1, 2*one, milli, "BTC") // its fee cannot be booked without the listing
		r.handle(orders.CancelOrder{ID: resting})
		r.run(time.Second)
		r.wantStatus(resting, orders.StatusCanceled)
		if s := r.manager.Status(); s.Session != "recovering" {
			r.t.Fatalf("session is %s, want recovering", s.Session)
		}
		r.venue.with(func() { clear(r.venue.fail) })
		r.run(12 * time.Second)
		r.wantStatus(filling, orders.StatusFilled)
		r.wantPosition(2*one-milli, orders.PositionsVerified)
		r.wantClean()
	})
}

func TestInstrumentRequestsLeaveTheReserveToCancels(t *testing.T) {
	withRig(t, func(r *rig) {
		cost := map[venues.Op]int{venues.OpInstruments: 1, venues.OpPlace: 1, venues.OpCancel: 1}
		r.venue.traits.Limits = []venues.Limit{{Max: 3, Per: time.Hour, Reserve: 1, Cost: cost}}
	}, func(r *rig) {
		id := r.buy(one)
		r.venue.stream.Fail(errors.New("connection reset"))
		r.run(time.Second)
		r.handle(orders.CancelOrder{ID: id})
		r.run(time.Second)
		r.wantStatus(id, orders.StatusCanceled)
	})
}

func TestOrderThatAppearsAfterItsRefusalIsReopened(t *testing.T) {
	for _, eventLost := range []bool{false, true} {
		withRig(t, func(r *rig) {
			r.venue.onPlace = func(orders.New) venues.Outcome { return venues.Outcome{Result: venues.Refused} }
		}, func(r *rig) {
			id := r.buy(one)
			r.wantStatus(id, orders.StatusRejected)
			r.venue.with(func() { r.venue.silent = eventLost })
			r.venue.accept(orders.New{ID: id, Instrument: btc, Side: market.Buy, Qty: one, Price: price})
			if eventLost {
				r.venue.stream.Fail(errors.New("connection reset"))
			}
			r.run(time.Second)
			r.wantStatus(id, orders.StatusNew)
			r.handle(orders.CancelOrder{ID: id})
			r.run(time.Second)
			r.wantStatus(id, orders.StatusCanceled)
		})
	}
}
