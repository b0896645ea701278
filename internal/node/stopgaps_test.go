package node_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

// failedFlatten runs a flatten of two seconds while the venue rejects every order but stops.
func (r *stopRig) failedFlatten(want ...string) {
	r.t.Helper()
	r.rejectsLimits = true
	r.operate(func(svc *admin.Service) (any, bool, error) {
		return svc.Flatten(r.t.Context(), control.FlattenRequest{Operation: control.Operation{Reason: "test", Who: "ann"}, Scope: "*/*/*", WaitMS: 2000})
	}, append(want, `"flat":false`)...)
	r.rejectsLimits = false
}

func TestFailedFlattenPlacesStopsAgain(t *testing.T) {
	for _, keep := range []string{"false", "true"} {
		synctest.Test(t, func(t *testing.T) {
			r := newStopRig(t, "orders.keep_stops="+keep)
			r.failedFlatten()
			r.wantWorking(plainStop, bracketStop)
			r.run(10)
			r.restart()
			r.wantWorking(plainStop, bracketStop)
			r.wantUnprotected()

			placed := r.received[sim.NewOrder]
			r.operate(func(svc *admin.Service) (any, bool, error) {
				return svc.StartStrategy(t.Context(), control.Operation{Target: "s2", Reason: "test", Who: "ann"})
			})
			if r.run(3); len(r.s2.working) != 1 || r.received[sim.NewOrder] != placed {
				t.Errorf("s2 sees %v after %d more orders, want its stop and none", r.s2.working, r.received[sim.NewOrder]-placed)
			}
			r.flatten("*/*/*", `"flat":true`)
			r.run(2)
			r.wantWorking()
		})
	}
}

func TestFailedFlattenWarnsOfStopThatIsNotBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStopRig(t)
		r.rejects = true
		r.failedFlatten("stop-loss of strategy s1 in ACME", "stop-loss of strategy s2 in ACME")
		r.rejects = false
		r.run(10)
		r.wantWorking(plainStop, bracketStop)

		r.trip(risk.CancelOnly, nil) // a later kill switch applies
		r.venueCancels(plainStop)
		r.venueCancels(bracketStop)
		r.run(10)
		r.wantWorking()
	})
}

// keepDown makes a strategy fail now and at every start.
func (r *stopRig) keepDown(s *puppetState) {
	s.failsToStart = true
	r.crash(s)
}

func TestBracketStopIsPlacedAgainWithoutItsStrategy(t *testing.T) {
	r := newStopRig(t)
	r.keepDown(r.s2)
	r.venueCancels(bracketStop)
	r.wantWorking(plainStop, bracketStop)
	r.wantUnprotected()

	r.working = nil // cancelled while the node is down
	r.restart()
	r.run(20)
	r.wantWorking(plainStop, bracketStop)

	r.s2.failsToStart = false
	placed := r.received[sim.NewOrder]
	r.restart()
	r.wantWorking(plainStop, bracketStop)
	if len(r.s2.working) != 1 || r.received[sim.NewOrder] != placed {
		t.Fatalf("s2 sees %v after %d more orders, want its stop and none", r.s2.working, r.received[sim.NewOrder]-placed)
	}
	r.venueCancels(bracketStop)
	r.wantWorking(plainStop, bracketStop)
	r.fillOf(bracketStop)
	r.run(2)
	r.wantWorking(plainStop)
}

// The stop ends at each phase of the strategy's restart.
func TestBracketStopIsNotDoubledDuringRestart(t *testing.T) {
	for wait := 0.0; wait < 0.5; wait += 0.1 {
		r := newStopRig(t)
		r.s2.next = func(*strategy.Context, market.Instrument) { panic("test") }
		r.run(wait)
		r.venueCancels(bracketStop)
		r.run(3)
		r.wantWorking(plainStop, bracketStop)
		if n := r.received[sim.NewOrder] - 5; n != 1 || len(r.s2.working) != 1 {
			t.Errorf("after %.1f s: %d new orders and s2 sees %v, want one of each", wait, n, r.s2.working)
		}
	}
}

func TestBracketWithoutItsStrategy(t *testing.T) {
	t.Run("closes a position that the market has passed", func(t *testing.T) {
		r := newStopRig(t)
		r.keepDown(r.s2)
		r.mid = 90 * rigDollar
		r.run(0.1)
		r.venueCancels(bracketStop)
		r.wantWorking(plainStop, "sell 3 at 88.2")
	})
	t.Run("stays cancelled by an operator", func(t *testing.T) {
		r := newStopRig(t)
		r.keepDown(r.s2)
		r.first(bracketStop)
		r.tell(orders.CancelOrder{ID: r.working[0].ClOrdID})
		r.run(2)
		r.wantWorking(plainStop)
		r.wantUnprotected("s2 3")
	})
	t.Run("is placed again if the plan retains the removed strategy", func(t *testing.T) {
		r := newStopRig(t)
		r.set = []string{r.set[0], r.set[2]}
		r.restart()
		r.venueCancels(bracketStop)
		r.first(bracketStop)
		r.wantUnprotected()
	})
	t.Run("is reported once it is no longer configured", func(t *testing.T) {
		r := newStopRig(t)
		r.forgetS2()
		r.restart()
		r.venueCancels(bracketStop)
		r.wantUnprotected("s2 3")
		if why := r.status().Unprotected[0].Why; !strings.Contains(why, "NOT_ENTITLED") {
			t.Errorf("the reason is %q, want NOT_ENTITLED", why)
		}
	})
}

func TestNewStopWaitsForOldOneWithoutShortSales(t *testing.T) {
	const noShorts = "risk.controls.short_sale.locates=[]"
	for shares, want := range map[market.Qty][]string{5: {"sell 5 stop 93"}, 3: {"sell 3 stop 93", "sell 2 stop 92"}} {
		r := newStopRig(t, noShorts)
		r.s1.onStart = func(c *strategy.Context, i market.Instrument) { sellStop(c, i, shares, 93) }
		r.crash(r.s1)
		r.wantWorking(append(want, bracketStop, restingBid)...)
		if r.wantUnprotected(); slices.Contains(r.s1.events, "refused") {
			t.Errorf("s1 got %q, want no refusal", r.s1.events)
		}
	}
	t.Run("moved in one handler", func(t *testing.T) {
		r := newStopRig(t, noShorts)
		r.ignores = []sim.RequestKind{sim.CancelOrder}
		r.do(r.s1, func(c *strategy.Context, i market.Instrument) { c.Cancel(r.stop); sellStop(c, i, 5, 93) })
		r.run(3)
		r.venueCancels(plainStop)
		r.wantWorking("sell 5 stop 93", bracketStop, restingBid)
	})
	t.Run("a second stop is refused", func(t *testing.T) {
		r := newStopRig(t, noShorts)
		r.do(r.s1, func(c *strategy.Context, i market.Instrument) { sellStop(c, i, 5, 93) })
		if r.wantWorking(plainStop, bracketStop, restingBid); !slices.Equal(r.refused, []string{"NO_LOCATE"}) {
			t.Errorf("refusals %q, want NO_LOCATE", r.refused)
		}
	})
}

func TestRefusedExitLeavesInheritedStop(t *testing.T) {
	for name, block := range map[string]func(*stopRig){
		"CANCEL_ONLY": func(r *stopRig) { r.trip(risk.CancelOnly, nil) },
		"no price":    func(r *stopRig) { r.page.State(feeds.StateChange{State: feeds.Stale}) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newStopRig(t)
			r.crash(r.s1)
			block(r)
			in := r.intent("ACME", 5)
			in.Side, in.TIF = market.Sell, market.IOC
			r.tell(orders.Place{Intent: in})
			r.must(r.sys.Drive(t.Context(), func() bool { return len(r.refused) > 0 }))
			r.wantWorking(plainStop, bracketStop, restingBid)
		})
	}
}

func TestStopTakesRoomFromTakeProfitBesideUnknownOrder(t *testing.T) {
	r := newStopRig(t)
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) {
		c.Sell(i, 5*market.Unit, strategy.Limit(101*rigDollar))
	})
	r.ignores = []sim.RequestKind{sim.NewOrder, sim.StatusRequest, sim.MassStatus}
	r.do(r.s2, func(c *strategy.Context, i market.Instrument) { c.Buy(i, market.Unit, strategy.Limit(99*rigDollar)) })
	r.run(6)
	r.ignores = r.ignores[1:]
	r.venueCancels(plainStop)
	r.wantWorking(plainStop, bracketStop, restingBid)
}

func TestBracketExitWaitsForCrossingOrder(t *testing.T) {
	for _, policy := range []string{"cancel_new", "cancel_old", "cancel_both"} {
		r := newStopRig(t, "risk.controls.self_trade="+policy)
		r.mid = 90 * rigDollar
		r.run(3.5)
		if r.wantWorking(plainStop, "sell 3 at 89.95"); len(r.refused) > 0 {
			t.Errorf("%s: refusals %q, want none", policy, r.refused)
		}
	}
}

// Both stops fill during an outage, for a loss of 67. The price then moves on.
func TestStopThatFillsUnseenDistortsNoLossLimit(t *testing.T) {
	for _, later := range []market.Price{70, 130} {
		r := newStopRig(t, `risk.limits[1].daily_loss_reduce="100"`, `risk.limits[1].drawdown_reduce="100"`)
		r.ignores = []sim.RequestKind{sim.MassStatus, sim.StatusRequest}
		r.disconnect()
		r.run(0.1)
		var fills []sim.Report
		for _, stop := range []string{plainStop, bracketStop} {
			r.first(stop)
			r.working[0].Price = r.working[0].StopPx
			fills = append(fills, r.execute())
		}
		r.mid = later * rigDollar
		r.run(3)
		r.ignores = nil
		for _, f := range fills {
			r.send("A1", f)
		}
		if r.run(15); r.mode() != risk.Open {
			t.Errorf("at %d: mode %s with the kill switches %v, want OPEN", later, r.mode(), r.node.Risk.Latches())
		}
	}
}

func TestLossDuringOutageTripsBeforeAccountReopens(t *testing.T) {
	r := newStopRig(t, `risk.limits[1].daily_loss_reduce="30"`)
	r.disconnect()
	r.mid = 95 * rigDollar
	r.log.Reset()
	if r.run(10); r.mode() != risk.ReduceOnly || r.logged("to=OPEN") {
		t.Errorf("mode is %s, want REDUCE_ONLY and never OPEN", r.mode())
	}
}

// The rig holds 8 shares from 100, with stops at 92 and 91. The node has no session, or does not know
// that it is dead.
func TestLossThatPassedBeforeARestartTrips(t *testing.T) {
	for name, c := range map[string]struct{ silent, stopsFill bool }{
		"disconnect":               {},
		"disconnect, stops filled": {stopsFill: true},
		"silence":                  {silent: true},
		"silence, stops filled":    {silent: true, stopsFill: true},
	} {
		run := func(t *testing.T) {
			r := newStopRig(t, `risk.limits[1].daily_loss_reduce="100"`)
			r.ignores = []sim.RequestKind{sim.CancelOrder, sim.MassStatus, sim.StatusRequest, sim.Positions}
			if !c.silent {
				r.disconnect()
			}
			r.run(1)
			var fills []sim.Report
			for _, stop := range []string{plainStop, bracketStop} {
				if r.first(stop); c.stopsFill {
					r.working[0].Price = r.working[0].StopPx
					fills = append(fills, r.execute())
				}
			}
			r.mid = 70 * rigDollar
			r.run(0.25)
			r.mid = 100 * rigDollar
			r.restart()
			for _, f := range fills {
				r.send("A1", f)
				r.run(0.5)
				r.restart() // the journal has a fill that the samples lack
			}
			r.ignores = nil
			if r.run(45); c.stopsFill {
				r.wantLimit(risk.Open, "")
				return
			}
			r.wantLimit(risk.ReduceOnly, risk.CodeDailyLoss)
			r.wantWorking(plainStop, bracketStop, restingBid)
			r.reset()
			r.restart()
			r.wantLimit(risk.Open, "")
		}
		t.Run(name, func(t *testing.T) { synctest.Test(t, run) })
	}
}

// ACME and BOLT move together. The account holds 8 ACME from 100, and offers 8 BOLT at 101.
func TestHedgeThatFillsUnseenDistortsNoLossLimit(t *testing.T) {
	for name, c := range map[string]struct {
		stops, fills bool
		price        market.Price
		want         risk.Code
	}{
		"loss":               {true, true, 95, ""},
		"peak":               {true, true, 110, ""},
		"loss without stops": {false, true, 95, ""},
		"no fill":            {false, false, 95, risk.CodeDrawdown},
	} {
		t.Run(name, func(t *testing.T) {
			r := newStopRig(t, `risk.limits[1].drawdown_reduce="30"`)
			if !c.stops {
				for _, stop := range []string{plainStop, bracketStop} {
					r.first(stop)
					r.tell(orders.CancelOrder{ID: r.working[0].ClOrdID})
					r.run(0.5)
				}
			}
			r.do(r.s1, func(c *strategy.Context, _ market.Instrument) {
				c.Sell(c.Instruments()[1], 8*market.Unit, strategy.Limit(101*rigDollar))
			})
			r.ignores = []sim.RequestKind{sim.MassStatus, sim.StatusRequest}
			r.disconnect()
			r.run(1)
			var fills []sim.Report
			if r.first("sell 8 at 101"); c.fills {
				fills = append(fills, r.execute())
			}
			r.mid = c.price * rigDollar
			r.run(1)
			r.mid = 100 * rigDollar
			r.run(1)
			r.ignores = nil
			for _, f := range fills {
				r.send("A1", f)
			}
			if r.run(45); c.want == "" {
				r.wantLimit(risk.Open, "")
			} else {
				r.wantLimit(risk.ReduceOnly, c.want)
			}
			if c.stops {
				r.wantWorking(plainStop, bracketStop, restingBid)
			}
		})
	}
}

// The outage is long enough for the gate to thin out its samples.
func TestDrawdownEarlyInALongOutageTrips(t *testing.T) {
	r := newStopRig(t, `risk.limits[1].drawdown_reduce="100"`)
	r.ignores = []sim.RequestKind{sim.MassStatus, sim.StatusRequest}
	r.disconnect()
	r.run(1)
	r.mid = 115 * rigDollar
	r.run(0.25)
	r.mid = 100 * rigDollar
	r.run(60)
	r.ignores = nil
	r.run(60)
	r.wantLimit(risk.ReduceOnly, risk.CodeDrawdown)
}

func TestUnansweredFirstPositionRequestKeepsAccountClosed(t *testing.T) {
	r := newVenueRig(t)
	r.ignores = []sim.RequestKind{sim.Positions}
	r.run(60)
	if why := r.status().PositionCheck.Why; r.logged("to=OPEN") || !strings.Contains(why, "position_check") {
		t.Fatalf("mode is %s because %q, want a closed account and the setting to change", r.mode(), why)
	}
	r.ignores = nil
	r.run(45)
	r.want("OPEN verified [] unknown=0")
}

// The journal has lost the stop of s1's last 2 shares, and a fill of 4 that the venue sends again.
func TestRepairReportsPositionsWithoutStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStopRig(t)
		r.do(r.s1, func(c *strategy.Context, i market.Instrument) { c.Buy(i, 2*market.Unit, strategy.Limit(r.mid)) })
		r.fillOf("buy 2 at 100")
		r.wantUnprotected()
		r.must(risk.SaveLatch(&r.trips, risk.Latch{
			ID: node.RepairLatch + "test", Scope: risk.AccountScope("A1"), Mode: risk.CancelOnly, By: "journal repair", Origin: "n1", At: 1, Reason: "test",
		}))
		r.restart()
		r.wantUnprotected("s1 2")

		r.must(r.Receive("A1", sim.Request{Kind: sim.NewOrder, ClOrdID: "LOST", Symbol: "ACME", Side: market.Buy, Qty: 4 * market.Unit, Price: r.mid}))
		r.fillOf("buy 4 at 100")
		r.wantUnprotected("- 4", "s1 2")
		warnings := strings.Join(admin.New(r.node, nil).Status().Warnings, "\n")
		if strings.Contains(warnings, "failshut flatten") || !strings.Contains(warnings, "positions adjust") {
			t.Errorf("status advises:\n%s\nwant positions adjust, and not flatten", warnings)
		}
		r.reset()
		r.wantUnprotected()
	})
}

func TestFailedComponentCancelsStopBeyondPosition(t *testing.T) {
	r := newStopRig(t)
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) { sellStop(c, i, 1, 90) })
	r.wantWorking(plainStop, bracketStop, restingBid, "sell 1 stop 90")
	r.node.Risk.Fallen(risk.CodeJournalDead)
	r.run(2)
	r.wantWorking(plainStop, bracketStop)
}
