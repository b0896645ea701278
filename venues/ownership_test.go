package venues_test

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

// withStandby makes the rig's account one that another node can take over.
func withStandby(r *rig, leaseLost *atomic.Bool) {
	r.cfg.Ownership = &venues.Ownership{
		Leased: func() bool { return !leaseLost.Load() }, LeaseTTL: 500 * time.Millisecond,
		Knows: func(id market.ClOrdID) bool { return strings.HasPrefix(string(id), "10") },
	}
}

func withDeadline(r *rig) {
	withStandby(r, new(atomic.Bool))
	r.venue.traits.Fence, r.venue.traits.AcceptWithin = venues.FenceDeadline, 2*time.Second
}

func TestOwnOrderIsCancelledWithoutLeaseOnlyIfAllowed(t *testing.T) {
	var leaseLost, allowed atomic.Bool
	withRig(t, func(r *rig) {
		withStandby(r, &leaseLost)
		r.cfg.Ownership.MayCancel = func(market.ClOrdID) bool { return allowed.Load() }
	}, func(r *rig) {
		id := r.buy(one)
		leaseLost.Store(true)
		r.handle(orders.CancelAll{})
		r.run(time.Minute)
		r.wantCalls(venues.OpCancel, 0)
		allowed.Store(true)
		r.run(10 * time.Second)
		r.wantStatus(id, orders.StatusCanceled)
		r.wantCalls(venues.OpCancelAll, 0)
	})
}

func TestManualOrderIsCancelledOnlyUnderLease(t *testing.T) {
	var leaseLost atomic.Bool
	withRig(t, func(r *rig) { withStandby(r, &leaseLost) }, func(r *rig) {
		leaseLost.Store(true)
		r.venue.accept(orders.New{ID: "web-1", Instrument: btc, Side: market.Buy, Qty: one, Price: price})
		r.settle()
		r.handle(orders.CancelOrder{ID: "web-1"})
		r.run(10 * time.Second)
		r.wantCalls(venues.OpCancel, 0)
		leaseLost.Store(false)
		r.run(10 * time.Second)
		r.wantStatus("web-1", orders.StatusCanceled)
		r.handle(orders.CancelAll{})
		r.run(time.Second)
		r.wantCalls(venues.OpCancelAll, 0) // it could arrive after a successor's first order
	})
}

func TestMassCancelIsNotSentBesideAnOrderThatTheManagerHasYetToSee(t *testing.T) {
	withRig(t, func(*rig) {}, func(r *rig) {
		r.handle(orders.CancelAll{})
		r.run(time.Second)
		r.wantCalls(venues.OpCancelAll, 1)
		id := r.buy(one)
		r.venue.accept(orders.New{ID: "web-1", Instrument: btc, Side: market.Buy, Qty: one, Price: price})
		r.handle(orders.CancelAll{})
		r.run(10 * time.Second)
		r.wantCalls(venues.OpCancelAll, 1)
		r.wantStatus(id, orders.StatusCanceled)
		r.wantStatus("web-1", orders.StatusNew)
	})
}

// The earlier run stands for another node, whose order may carry any timestamp up to the cap.
func TestDeadlineFenceDelaysAbsenceOfEarlierOrder(t *testing.T) {
	withRig(t, func(r *rig) { withDeadline(r); r.venue.onPlace = lost }, func(r *rig) {
		id := r.buy(one)
		r.kill()
		r.start()
		for range (venues.StampCap + r.venue.traits.AbsentAfter) / step {
			r.handle(orders.AskUnknown{})
			r.run(step)
		}
		r.wantStatus(id, orders.StatusUnknown)
		r.run(time.Minute)
		r.wantStatus(id, orders.StatusRejected)
	})
}

func TestDeadlineFenceSendsNoOrderWithoutRecentVenueTime(t *testing.T) {
	withRig(t, withDeadline, func(r *rig) {
		r.venue.with(func() { r.venue.fail[venues.OpTime] = errors.New("unavailable") })
		r.buy(one)
		r.run(venues.StampCap + step)
		r.buy(2 * one)
		r.wantCalls(venues.OpPlace, 1)
	})
}

func TestDeadlineFenceNeverPassesWithoutFlush(t *testing.T) {
	withRig(t, withDeadline, func(r *rig) {
		r.kill()
		r.takeover = 1
		r.start()
		r.run(2 * time.Minute)
		waits := func(why string) bool { return strings.Contains(why, "deadline fence") }
		if s := r.manager.Status(); !s.Heir || !slices.ContainsFunc(r.session.Status().Refusals, waits) {
			t.Errorf("status = %+v, %+v, want a takeover that waits for the fence", s, r.session.Status())
		}
	})
}
