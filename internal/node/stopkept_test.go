package node_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

// crashDuringFlatten kills the node after a flatten has cancelled the stops and before it has closed
// anything. It calls last just before that.
func (r *stopRig) crashDuringFlatten(last func(*stopRig)) {
	r.t.Helper()
	r.rejectsLimits = true
	ctx, cancel := context.WithCancel(r.t.Context())
	defer cancel()
	svc := admin.New(r.node, nil)
	go func() {
		_, _, _ = svc.Flatten(ctx, control.FlattenRequest{Operation: control.Operation{Reason: "test", Who: "ann"}, Scope: "*/*/*"})
	}()
	for range 30 {
		<-time.After(50 * time.Millisecond) // the command uses the clock of the bubble
		synctest.Wait()
		r.run(0.05)
	}
	r.wantWorking()
	r.rejectsLimits = false
	last(r)
	r.restart()
}

// wantWaiting checks that status names the cause for each of the two missing stops.
func (r *stopRig) wantWaiting(cause string) {
	r.t.Helper()
	r.wantUnprotected("s1 5", "s2 3")
	for _, u := range r.status().Unprotected {
		if !strings.Contains(u.Why, cause) {
			r.t.Errorf("%s has no stop because %q, want %s", u.Strategy, u.Why, cause)
		}
	}
}

func (r *stopRig) venueCancelsStops() {
	r.t.Helper()
	r.venueCancels(plainStop)
	r.venueCancels(bracketStop)
	r.run(1)
}

func (r *stopRig) stopStrategies() {
	r.t.Helper()
	for _, name := range []string{"s1", "s2"} {
		r.operate(func(svc *admin.Service) (any, bool, error) {
			return svc.StopStrategy(r.t.Context(), control.StopRequest{Operation: control.Operation{Target: name, Reason: "test", Who: "ann"}})
		})
	}
	r.run(1)
}

func TestStopsReturnAfterCrashDuringFlatten(t *testing.T) {
	nothing := func(*stopRig) {}
	for name, c := range map[string]struct{ before, last func(*stopRig) }{
		"open account":        {nothing, nothing},
		"earlier kill switch": {func(r *stopRig) { r.trip(risk.CancelOnly, nil) }, nothing},
		"strategy removed":    {nothing, (*stopRig).forgetS2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newStopRig(t)
				c.before(r)
				r.crashDuringFlatten(c.last)
				r.wantWorking(plainStop, bracketStop)
				r.wantUnprotected()
				r.flatten("*/*/*", `"flat":true`)
				r.restart()
				r.wantWorking()
			})
		})
	}
}

func TestLaterKillSwitchHoldsBackStopsOfCrashedFlatten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStopRig(t)
		r.crashDuringFlatten(func(r *stopRig) {
			_, err := r.node.Risk.Trip(risk.TripRequest{Scope: risk.AccountScope("A1"), Mode: risk.CancelOnly, By: "ann"}, r.node.Now())
			r.must(err)
		})
		r.wantWorking()
		r.wantWaiting("SHUT (TRIPPED) in A1/*/*")
		r.reset()
		r.wantWorking(plainStop, bracketStop)
	})
}

// A stop would open a position in an account that the flatten has reported as flat.
func TestStopOfNettedPositionStaysCancelledAfterFlatten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStopRig(t)
		r.holds["ACME"] = 0
		r.adjust(orders.Adjustment{Key: "k", Strategy: "s1", Qty: -8 * market.Unit, Price: r.mid})
		r.run(1)
		r.flatten("*/*/*", `"flat":true`, "OFFSET")
		r.run(1)
		r.restart()
		r.wantWorking()
	})
}

func TestKeptStopIsPlacedAgainUnderKillSwitch(t *testing.T) {
	for name, c := range map[string]struct {
		keepStops string
		closing   func(*stopRig)
	}{
		"trip --keep-stops":        {"false", func(r *stopRig) { r.trip(risk.Closed, new(true)) }},
		"CANCEL_ONLY --keep-stops": {"false", func(r *stopRig) { r.trip(risk.CancelOnly, new(true)); r.crash(r.s2) }},
		"trip":                     {"true", func(r *stopRig) { r.trip(risk.Closed, nil) }},
		"strategy stop":            {"true", (*stopRig).stopStrategies},
		"loss limit":               {"false", func(r *stopRig) { r.mid = 95 * rigDollar; r.run(2) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newStopRig(t, "orders.keep_stops="+c.keepStops, `risk.limits[1].daily_loss_reduce="10"`, `risk.limits[1].daily_loss_close="20"`)
				c.closing(r)
				r.wantUntouched()
				r.log.Reset()
				r.venueCancelsStops()
				r.wantWorking(plainStop, bracketStop)
				if r.wantUnprotected(); r.received[sim.NewOrder] != 5+2 || r.logged("events were missed") {
					t.Errorf("%d more orders, want the two stops and no strategy restart", r.received[sim.NewOrder]-5)
				}

				r.working = nil // cancelled on disconnect
				r.restart()
				r.run(20) // until the node has written off the orders that the venue has forgotten
				r.wantWorking(plainStop, bracketStop)
			})
		})
	}
}

func TestKillSwitchThatKeepsStopsPassesNothingElse(t *testing.T) {
	r := newStopRig(t)
	r.trip(risk.Closed, new(true))
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) {
		c.Cancel(r.stop)
		sellStop(c, i, 5, 95)
		c.Sell(i, market.Unit, strategy.Limit(r.mid), strategy.ReduceOnly())
	})
	r.do(r.s2, func(c *strategy.Context, i market.Instrument) {
		c.SetExits(c.Brackets(i)[0].Entry, 91*rigDollar, 99*rigDollar) // the market is past the take-profit
	})
	r.venueCancels(bracketStop)
	r.wantWorking(bracketStop)

	r.tell(orders.CancelOrder{ID: r.working[0].ClOrdID})
	r.run(2)
	r.restart()
	if r.wantWorking(); r.received[sim.NewOrder] != 5+1 {
		t.Errorf("%d orders passed the kill switch, want one stop", r.received[sim.NewOrder]-5)
	}
}

func TestKeptStopThatMarketHasPassedClosesPosition(t *testing.T) {
	r := newStopRig(t)
	r.trip(risk.Closed, new(true))
	r.mid = 90 * rigDollar
	r.run(0.1)
	r.venueCancelsStops()
	r.wantWorking("sell 5 at 88.2", "sell 3 at 89.95")
}

func TestStopWaitsUnderOtherKillSwitchesAndIsPlacedFirst(t *testing.T) {
	for name, closing := range map[string]func(*stopRig){
		"CANCEL_ONLY": func(r *stopRig) { r.trip(risk.CancelOnly, nil); r.crash(r.s2) },
		"failure":     func(r *stopRig) { r.node.Risk.TripAccount("A1", risk.Closed, "test", r.node.Now()); r.run(1) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newStopRig(t, "orders.keep_stops=true")
				r.trip(risk.Closed, nil)
				closing(r)
				r.venueCancelsStops()
				r.wantWorking()
				r.wantWaiting("SHUT (TRIPPED) in A1/*/*")
				r.reset()
				r.wantWorking(plainStop, bracketStop)
			})
		})
	}
}

func TestKillSwitchOfFailurePassesStopsOnlyWithKeepStops(t *testing.T) {
	for keep, want := range map[string][]string{"false": nil, "true": {plainStop, bracketStop}} {
		r := newStopRig(t, "orders.keep_stops="+keep)
		_, err := r.node.Risk.Withhold(risk.Evidence{ID: 1, Account: "A1", What: "test"}, r.node.Now())
		r.must(err)
		r.venueCancelsStops()
		r.wantWaiting("SHUT (EVIDENCE_WAITS)")
		r.node.Risk.Handle(1)
		r.run(2)
		r.wantWorking(want...)
	}
}

func TestKeptStopWaitsWhileJournalIsDead(t *testing.T) {
	r := newStopRig(t)
	r.trip(risk.Closed, new(true))
	r.node.Risk.Fallen(risk.CodeJournalDead)
	r.venueCancelsStops()
	r.wantWorking()
	r.wantWaiting("SHUT (JOURNAL_DEAD)")
}

func TestRequotesDoNotStarveExitOfBracketWithoutItsStrategy(t *testing.T) {
	r := newStopRig(t, `risk.limits[3].collar_bps="1500"`, `risk.limits[3].collar_ticks="1500"`)
	r.keepDown(r.s2)
	r.mid = 90 * rigDollar
	r.run(0.1)
	r.s1.onCancel = func(c *strategy.Context, i market.Instrument) { c.Buy(i, market.Unit, strategy.Limit(89*rigDollar)) }
	r.do(r.s1, r.s1.onCancel)
	r.wantWorking(plainStop, bracketStop, "buy 1 at 89")
	r.venueCancels(bracketStop)
	r.wantWorking(plainStop, "buy 1 at 89", "sell 3 at 89.01")
}

// The journal has lost a stop of ours, and an operator accepts it. It stays while it fits the position.
func TestStopAcceptedAfterRepairSurvivesRestart(t *testing.T) {
	for shares, want := range map[market.Qty][]string{2: {"sell 2 stop 90"}, 11: nil} {
		r := newStopRig(t)
		r.do(r.s1, func(c *strategy.Context, i market.Instrument) { c.Buy(i, 2*market.Unit, strategy.Limit(r.mid)) })
		r.fillOf("buy 2 at 100")
		group, epoch, _, _ := orders.ParseID(r.working[0].ClOrdID)
		id, err := orders.MakeID(group, epoch, 999)
		r.must(err)
		r.replies(sim.Request{
			Kind: sim.NewOrder, ClOrdID: id, Symbol: "ACME", Side: market.Sell, Type: market.Stop, Qty: shares * market.Unit, StopPx: 90 * rigDollar,
		})
		r.must(risk.SaveLatch(&r.trips, risk.Latch{
			ID: node.RepairLatch + "test", Scope: risk.AccountScope("A1"), Mode: risk.CancelOnly, By: "journal repair", Origin: "n1", At: 1, Reason: "test",
		}))
		r.restart()
		differences := r.status().Differing
		if len(differences) != 1 {
			t.Fatalf("differences %v, want the lost stop", differences)
		}
		r.tell(orders.AcceptDifference{Accept: orders.Accept{Difference: differences[0].Number, By: "ann", Why: "statement"}})
		r.trip(risk.Closed, new(true)) // so that the account is CLOSED at the next logon
		r.restart()
		r.wantWorking(slices.Concat(want, []string{plainStop, bracketStop})...)
	}
}
