package venues_test

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

var firstSeed = flag.Uint64("seed", 1, "first seed of the random test")

// TestRandomFaults checks that, once the faults stop, the order manager agrees with the venue and
// no order was placed twice.
func TestRandomFaults(t *testing.T) {
	for n := range soak.N(4, 1000) {
		seed := *firstSeed + uint64(n)
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			withRig(t, nil, func(r *rig) {
				random := rand.New(rand.NewPCG(seed, 0))
				var ids []market.ClOrdID
				for range 60 {
					ids = act(r, random, ids)
					r.run(time.Duration(random.IntN(3)) * step)
				}
				r.venue.with(func() { r.venue.silent, r.venue.onPlace = false, nil; clear(r.venue.fail) })
				for range 5 {
					r.handle(orders.CancelAll{})
					r.handle(orders.AskUnknown{})
					r.run(6 * time.Second)
				}
				var held market.Qty
				var placed int
				r.venue.with(func() { held, placed = r.venue.balances["BTC"]-3*one, len(r.venue.stamps) })
				r.wantPosition(held, orders.PositionsVerified)
				r.wantClean()
				if live := r.manager.Machine().Live(orders.Scope{}); len(live) > 0 || placed > len(ids) {
					r.t.Fatalf("live orders = %v; %d orders were sent for %d created", live, placed, len(ids))
				}
			})
		})
	}
}

// act performs one random action or fault, and returns the IDs of the orders created so far.
func act(r *rig, random *rand.Rand, ids []market.ClOrdID) []market.ClOrdID {
	v := r.venue
	switch random.IntN(14) {
	case 0, 1, 2, 3:
		if id := r.submit(market.Qty(2+len(ids))*one, market.GTC); id != "" {
			return append(ids, id)
		}
	case 4, 5, 6:
		nth := -1
		v.with(func() {
			if len(v.orders) > 0 {
				if i := random.IntN(len(v.orders)); isOpen(v.orders[i]) {
					nth = i
				}
			}
		})
		if nth >= 0 {
			v.execute(nth, one, milli, "BTC")
		}
	case 7:
		if len(ids) > 0 {
			r.handle(orders.CancelOrder{ID: ids[random.IntN(len(ids))]})
		}
	case 8:
		v.with(func() { v.silent = !v.silent })
	case 9:
		answers := []func(orders.New) venues.Outcome{nil, nil, lost, func(n orders.New) venues.Outcome { v.accept(n); return lost(n) }}
		v.with(func() { v.onPlace = answers[random.IntN(len(answers))] })
	case 10:
		queries := []venues.Op{venues.OpOrder, venues.OpWorking, venues.OpFills, venues.OpHoldings}
		v.with(func() { v.fail[queries[random.IntN(len(queries))]] = errors.New("unavailable") })
	case 11:
		v.with(func() { clear(v.fail) })
	case 12:
		v.with(func() { v.stream.Fail(errors.New("connection reset")) })
	case 13:
		r.kill()
		r.start()
	}
	return ids
}
