package node_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

func TestFailureLeavesProtectiveStops(t *testing.T) {
	for name, fail := range map[string]func(*stopRig){
		"strategy crash": func(r *stopRig) { r.crash(r.s1); r.crash(r.s2) },
		"node crash":     func(r *stopRig) { r.restart(); r.crash(r.s2) },
		"failed component": func(r *stopRig) {
			r.node.Risk.Fallen(risk.CodeJournalDead)
			r.run(2)
		},
		"kill switch of a failure": func(r *stopRig) {
			r.node.Risk.TripAccount("A1", risk.Closed, "test", r.node.Now())
			r.run(2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newStopRig(t)
			fail(r)
			r.wantUntouched()
			r.wantUnprotected()
			if s := r.status(); s.StopsIn(risk.Firm) != 2 || len(r.s1.working) != 1 {
				t.Errorf("%d protective stops, of which s1 sees %v; want 2 and one", s.StopsIn(risk.Firm), r.s1.working)
			}
		})
	}
}

func TestFailureCancelsStopsThatCouldOpenPosition(t *testing.T) {
	r := newStopRig(t)
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) {
		sellStop(c, i, 1, 90)
		c.Buy(i, market.Unit, strategy.StopAt(105*rigDollar))
	})
	r.wantWorking(plainStop, bracketStop, restingBid, "sell 1 stop 90", "buy 1 stop 105")
	r.crash(r.s1)
	r.wantWorking(plainStop, bracketStop, restingBid)
	if len(r.s1.working) != 1 {
		t.Errorf("s1 sees %v, want only its first stop", r.s1.working)
	}
}

func TestKeepStopsDecidesAboutRequestedClosings(t *testing.T) {
	closings := map[string]func(*stopRig){
		"trip":     func(r *stopRig) { r.trip(risk.Closed, nil) },
		"shutdown": func(r *stopRig) { r.node.Shutdown(); r.run(0.5) },
	}
	for name, closing := range closings {
		for _, keep := range []string{"", "false"} {
			t.Run(name+"/keep_stops="+keep, func(t *testing.T) {
				r := newStopRig(t, "orders.keep_stops="+keep)
				if closing(r); r.mode() != risk.Closed {
					t.Fatalf("mode is %s, want CLOSED", r.mode())
				}
				if keep == "" {
					r.wantUntouched()
				} else {
					r.wantWorking()
				}
			})
		}
	}
}

func TestShutdownReturnsStopsThatMadeWay(t *testing.T) {
	exit := func(c *strategy.Context, i market.Instrument) { c.Target(i, 0) }
	for name, begin := range map[string]func(*stopRig){
		"the exits are slow": func(r *stopRig) {
			r.s1.next, r.s2.next = exit, exit
			r.run(0.2)
			r.node.Shutdown()
		},
		"the stop is being cancelled": func(r *stopRig) {
			r.s2.next = func(c *strategy.Context, i market.Instrument) {
				exit(c, i)
				r.node.Shutdown()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newStopRig(t, "orders.keep_stops=true")
			begin(r)
			r.run(3)
			r.wantWorking(plainStop, bracketStop)
		})
	}
}

func TestTripOverridesKeepStops(t *testing.T) {
	for _, keep := range []bool{false, true} {
		r := newStopRig(t, "orders.keep_stops="+map[bool]string{false: "true", true: "false"}[keep])
		if got := r.trip(risk.Closed, &keep); got.State != node.TripConfirmed || got.KeepStops != keep || got.LiveOrders != 0 {
			t.Errorf("keep %t: got %+v, want a confirmed trip without live orders", keep, got)
		}
		for range 2 {
			if keep {
				r.wantUntouched()
				r.wantUnprotected()
			} else {
				r.wantWorking()
				r.wantUnprotected("s1 5", "s2 3")
			}
			r.restart()
		}
	}
}

func TestFlattenCancelsKeptStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStopRig(t, "orders.keep_stops=true")
		r.trip(risk.Closed, nil)
		r.flatten("*/*/*", `"flat":true`)
		r.run(1)
		r.wantWorking()
		r.wantUnprotected()
	})
}

func TestStopThatVenueCancelledIsPlacedAgain(t *testing.T) {
	for _, mode := range []risk.Mode{risk.Open, risk.ReduceOnly} {
		r := newStopRig(t)
		if mode != risk.Open {
			r.trip(mode, nil)
		}
		r.venueCancels(plainStop)
		r.wantWorking(plainStop, bracketStop, restingBid)
		r.wantUnprotected()
		if w := r.s1.working; !slices.Equal(r.s1.events, []string{"accepted"}) || len(w) != 1 || w[0].Decision != r.stop {
			t.Errorf("%s: s1 got %q and sees %v, want only accepted, and its stop", mode, r.s1.events, w)
		}
		r.do(r.s1, func(c *strategy.Context, _ market.Instrument) { c.Cancel(r.stop) })
		r.run(2)
		r.wantWorking(bracketStop, restingBid)
		r.wantUnprotected()
	}
}

// waitingStop returns a rig in which the stop of s1 cannot be placed until reopen is called.
func waitingStop(t *testing.T) (r *stopRig, reopen func()) {
	r = newStopRig(t)
	r.trip(risk.CancelOnly, nil)
	r.venueCancels(plainStop)
	r.wantUnprotected("s1 5")
	return r, r.reset
}

func (r *stopRig) reset() {
	r.operate(func(svc *admin.Service) (any, bool, error) {
		response, err := svc.Reset(r.t.Context(), control.ResetRequest{Scope: "A1/*/*", Reason: "test", Who: "ann"})
		return response, true, err
	})
	r.run(2)
}

func TestWaitingStop(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(*stopRig)
		want      []string
	}{
		"survives a restart": {func(r *stopRig) {
			if r.restart(); len(r.s1.working) != 1 || r.s1.working[0].Leaves != 5*market.Unit {
				r.t.Errorf("s1 sees %v, want its stop", r.s1.working)
			}
			r.wantUnprotected("s1 5")
			r.crash(r.s2)
		}, []string{plainStop, bracketStop}},
		"can be cancelled": {func(r *stopRig) {
			r.do(r.s1, func(c *strategy.Context, _ market.Instrument) { c.Cancel(r.stop) })
			if !slices.Contains(r.s1.events, "cancelled") || len(r.s1.working) != 0 {
				r.t.Errorf("s1 got %q and sees %v, want cancelled and no order", r.s1.events, r.s1.working)
			}
		}, []string{bracketStop, restingBid}},
		"shrinks with the position": {func(r *stopRig) {
			r.holds["ACME"] -= 2 * market.Unit
			r.adjust(orders.Adjustment{Key: "k", Strategy: "s1", Instrument: market.MustListed("SIM", "ACME"), Qty: -2 * market.Unit, Price: r.mid})
		}, []string{"sell 3 stop 92", bracketStop, restingBid}},
		"closes a position that the market has passed": {func(r *stopRig) {
			r.mid = 91*rigDollar + rigDollar/2
		}, []string{"sell 5 at 89.67", bracketStop}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, reopen := waitingStop(t)
				c.meanwhile(r)
				reopen()
				r.wantWorking(c.want...)
				r.wantUnprotected()
			})
		})
	}
}

func TestStopMovedWhileGateIsClosedIsPlacedFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStopRig(t)
		r.trip(risk.CancelOnly, nil)
		r.do(r.s1, func(c *strategy.Context, i market.Instrument) { c.Cancel(r.stop); sellStop(c, i, 5, 95) })
		r.wantWorking(bracketStop, restingBid)
		r.wantUnprotected("s1 5")
		r.reset()
		r.wantWorking("sell 5 stop 95", bracketStop, restingBid)
	})
}

func TestStopTakesRoomFromTakeProfitInReduceOnly(t *testing.T) {
	r := newStopRig(t)
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) {
		c.Sell(i, 5*market.Unit, strategy.Limit(101*rigDollar))
	})
	r.trip(risk.ReduceOnly, nil)
	r.venueCancels(plainStop)
	r.wantWorking(plainStop, bracketStop, restingBid)
}

func TestRejectedStopIsRetriedWithoutTripping(t *testing.T) {
	r := newStopRig(t)
	r.rejects = true
	r.venueCancels(plainStop)
	r.run(120)
	r.wantUnprotected("s1 5")
	// After 0, 0.5, 1.5, 3.5 and 7.5 seconds, and then every five.
	if tries := r.received[sim.NewOrder] - 5; tries < 25 || tries > 27 || r.mode() != risk.Open {
		t.Errorf("%d attempts in mode %s, want 25 to 27 in OPEN", tries, r.mode())
	}
	r.rejects = false
	r.run(6)
	r.wantWorking(plainStop, bracketStop, restingBid)
}

// A strategy written for a runtime that cancels stops after a crash must not end up short.
func TestInheritedStopCannotReversePosition(t *testing.T) {
	t.Run("new stop", func(t *testing.T) {
		r := newStopRig(t)
		r.s1.onStart = func(c *strategy.Context, i market.Instrument) { sellStop(c, i, 5, 93) }
		r.crash(r.s1)
		r.wantWorking("sell 5 stop 93", bracketStop, restingBid)
	})
	for sold, want := range map[market.Qty][]string{5: {bracketStop, restingBid}, 1: {"sell 4 stop 92", bracketStop, restingBid}} {
		t.Run("sale", func(t *testing.T) {
			r := newStopRig(t)
			r.crash(r.s1)
			r.do(r.s1, func(c *strategy.Context, i market.Instrument) { c.Sell(i, sold*market.Unit, strategy.Limit(r.mid)) })
			r.fillOf("sell " + (sold * market.Unit).String() + " at 100")
			r.wantWorking(want...)
		})
	}
}

func TestStopSentWithItsEntryFollowsTheEntry(t *testing.T) {
	for _, fills := range []bool{false, true} {
		r := newStopRig(t)
		r.do(r.s1, func(c *strategy.Context, i market.Instrument) {
			c.Buy(i, market.Unit, strategy.Limit(r.mid))
			sellStop(c, i, 1, 90)
		})
		r.ignores = []sim.RequestKind{sim.CancelOrder}
		r.do(r.s1, func(*strategy.Context, market.Instrument) { panic("test") })
		r.ignores = nil
		want := []string{plainStop, bracketStop, restingBid}
		if fills {
			r.fillOf("buy 1 at 100")
			want = append(want, "sell 1 stop 90")
		} else {
			r.venueCancels("buy 1 at 100")
		}
		r.run(1)
		r.wantWorking(want...)
	}
}

func TestPositionMismatchKeepsOnlyStopsThatReduceVenuePosition(t *testing.T) {
	for atVenue, want := range map[market.Qty][]string{20: {plainStop, bracketStop}, 6: {"sell 1 stop 91", plainStop}, 0: nil} {
		r := newStopRig(t, "orders.position_check=1s")
		r.holds["ACME"] = atVenue * market.Unit
		r.run(5)
		r.wantWorking(want...)
	}
}

func TestNewStopThatVenueRejects(t *testing.T) {
	for _, lasting := range []bool{false, true} {
		r := newStopRig(t)
		r.rejects = true
		r.do(r.s1, func(c *strategy.Context, i market.Instrument) { c.Cancel(r.stop); sellStop(c, i, 5, 95) })
		r.rejects = lasting
		r.run(10)
		if slices.Contains(r.s1.events, "rejected") != lasting {
			t.Errorf("lasting %t: s1 got %q", lasting, r.s1.events)
		}
		if lasting {
			r.wantUnprotected("s1 5")
			r.rejects = false
			r.run(6)
		}
		r.wantWorking("sell 5 stop 95", bracketStop, restingBid)
	}
}

func TestStopUnderKillSwitchThatCancelsStopsIsRefused(t *testing.T) {
	r := newStopRig(t)
	r.trip(risk.Closed, new(false))
	r.s1.events = nil
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) { sellStop(c, i, 5, 93) })
	if !slices.Equal(r.s1.events, []string{"refused"}) {
		t.Errorf("s1 got %q, want one refusal", r.s1.events)
	}
	r.wantUnprotected("s1 5", "s2 3")
}

func TestWaitingStopTakesRoomFromTakeProfit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStopRig(t)
		r.do(r.s1, func(c *strategy.Context, i market.Instrument) {
			c.Cancel(r.stop)
			c.Sell(i, 5*market.Unit, strategy.Limit(101*rigDollar))
		})
		r.trip(risk.CancelOnly, nil)
		r.do(r.s1, func(c *strategy.Context, i market.Instrument) {
			c.Sell(i, 5*market.Unit, strategy.StopAt(92*rigDollar), strategy.ReduceOnly())
		})
		r.reset()
		r.wantWorking(plainStop, bracketStop, restingBid)
	})
}

func TestStopPlacedAgainCoversItsOpenEntry(t *testing.T) {
	r := newStopRig(t)
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) {
		c.Cancel(r.stop)
		c.Buy(i, 2*market.Unit, strategy.Limit(r.mid))
		sellStop(c, i, 7, 92)
	})
	r.venueCancels("sell 7 stop 92")
	r.wantWorking("sell 7 stop 92", "buy 2 at 100", bracketStop, restingBid)
	r.venueCancels("buy 2 at 100")
	r.run(2)
	r.wantWorking(plainStop, bracketStop, restingBid)
}

func TestStrategyViewOfStopSurvivesRepeatAndLostReplace(t *testing.T) {
	r := newStopRig(t)
	place := func(c *strategy.Context, i market.Instrument) {
		r.stop = c.Sell(i, 5*market.Unit, strategy.StopAt(93*rigDollar), strategy.Once("stop"))
	}
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) { c.Cancel(r.stop); place(c, i) })
	r.crash(r.s1)
	r.do(r.s1, place)
	if w := r.s1.working; len(w) != 1 || w[0].StopPrice != 93*rigDollar {
		t.Errorf("after the repeat s1 sees %+v, want its stop at 93", w)
	}
	r.do(r.s1, func(c *strategy.Context, _ market.Instrument) {
		c.Replace(r.stop, strategy.Terms{StopPrice: 94 * rigDollar})
	})
	r.venueCancels("sell 5 stop 93")
	if w := r.s1.working; len(w) != 1 || w[0].Replacing != 0 || !slices.Contains(r.s1.events, "replace_lost") {
		t.Errorf("s1 got %q and sees %+v, want replace_lost and its stop", r.s1.events, w)
	}
}

func TestUnknownOrderOfOtherStrategyDoesNotHoldBackStops(t *testing.T) {
	r := newStopRig(t, `risk.limits[1].max_unknown_orders="0"`, "orders.quiet_after=1h")
	r.ignores = []sim.RequestKind{sim.NewOrder, sim.StatusRequest}
	r.do(r.s2, func(c *strategy.Context, i market.Instrument) { c.Buy(i, market.Unit, strategy.Limit(r.mid)) })
	r.run(6)
	r.ignores = r.ignores[1:]
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) { c.Buy(i, market.Unit, strategy.StopAt(105*rigDollar)) })
	r.venueCancels(plainStop)
	if unknown := r.status().Unknown; unknown != 1 {
		t.Fatalf("%d orders are UNKNOWN, want 1", unknown)
	}
	r.wantWorking(plainStop, bracketStop, restingBid)
}

func TestInheritedStopGivesWayToExit(t *testing.T) {
	r := newStopRig(t)
	r.crash(r.s1)
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) {
		c.Sell(i, 2*market.Unit, strategy.Limit(r.mid-rigDollar/2), strategy.TimeInForce(market.IOC), strategy.ReduceOnly())
	})
	r.wantWorking("sell 2 at 99.5", bracketStop, restingBid)
	r.fillOf("sell 2 at 99.5")
	r.wantWorking("sell 3 stop 92", bracketStop, restingBid)
}

func TestSmallerStopLeavesRestUnprotected(t *testing.T) {
	r := newStopRig(t)
	r.tell(orders.CancelOrder{ID: r.s1.working[0].Order})
	r.run(0.5)
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) { sellStop(c, i, 2, 92) })
	r.wantUnprotected("s1 3")
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) { sellStop(c, i, 3, 92) })
	r.wantUnprotected()
}

func TestStopLossExitCancelsOrdersThatItCouldTradeAgainst(t *testing.T) {
	r := newStopRig(t)
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) { c.Cancel(r.stop) })
	r.mid = 90 * rigDollar
	r.run(4)
	r.wantWorking("sell 3 at 89.95")
}
