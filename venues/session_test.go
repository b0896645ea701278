package venues_test

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/util/records"
	"github.com/failshut/failshut/internal/util/stoplevels"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues"
)

const one = market.Unit

func lost(orders.New) venues.Outcome { return venues.Outcome{Err: context.DeadlineExceeded} }

// acceptSilently makes the venue accept orders without an answer or any later event.
func acceptSilently(r *rig) {
	r.venue.with(func() {
		r.venue.silent = true
		r.venue.onPlace = func(n orders.New) venues.Outcome { r.venue.accept(n); return lost(n) }
	})
}

func TestOrderIsFilledAndCancelledWithoutAnomalies(t *testing.T) {
	withRig(t, nil, func(r *rig) {
		id := r.buy(2 * one)
		r.wantStatus(id, orders.StatusNew)
		r.venue.execute(0, one, 0, "")
		r.settle()
		r.handle(orders.CancelOrder{ID: id})
		r.run(12 * time.Second) // includes a poll, which lists the fill again
		r.wantStatus(id, orders.StatusCanceled)
		r.wantPosition(one, orders.PositionsVerified)
		unsolicited := slices.ContainsFunc(r.events, func(e orders.Event) bool { return e.Reason == orders.ReasonUnsolicited })
		if len(r.flags) > 0 || unsolicited {
			r.t.Fatalf("flags = %v, unsolicited cancel = %t, want neither", r.flags, unsolicited)
		}
	})
}

func TestLostAnswerIsResolvedWithoutResending(t *testing.T) {
	withRig(t, nil, func(r *rig) {
		acceptSilently(r)
		id := r.buy(one)
		r.wantStatus(id, orders.StatusNew)
		r.run(time.Second)
		r.wantCalls(venues.OpPlace, 1)
	})
}

func TestAbsenceCountsOnlyAfterTheDeadline(t *testing.T) {
	withRig(t, func(r *rig) { r.venue.onPlace = lost }, func(r *rig) {
		id := r.buy(one)
		r.handle(orders.CancelOrder{ID: id}) // refused cancels must not count as absence
		r.run(8 * time.Second)
		r.wantStatus(id, orders.StatusUnknown)
		for range 2 {
			r.handle(orders.AskUnknown{})
			r.run(3 * time.Second)
		}
		r.wantStatus(id, orders.StatusRejected)
		r.wantCalls(venues.OpPlace, 1)

		r.venue.accept(orders.New{ID: id, Instrument: btc, Side: market.Buy, Qty: one, Price: price})
		r.settle()
		if !slices.Equal(r.trips, []risk.Mode{risk.Closed}) {
			r.t.Fatalf("trips after the order arrived late = %v, want CLOSED", r.trips)
		}
	})
}

func TestAbsenceNeverCountsWithoutADeadline(t *testing.T) {
	withRig(t, func(r *rig) { r.venue.onPlace, r.venue.traits.AbsentAfter = lost, 0 }, func(r *rig) {
		id := r.buy(one)
		r.run(time.Minute)
		r.wantStatus(id, orders.StatusUnknown)
	})
}

func TestRestartBeginsTheAbsenceDeadlineAgain(t *testing.T) {
	withRig(t, func(r *rig) { r.venue.onPlace = lost }, func(r *rig) {
		id := r.buy(one)
		r.kill()
		r.start()
		r.run(7 * time.Second)
		r.wantStatus(id, orders.StatusUnknown)
	})
}

func TestFillsMissedWhileKilledAreBookedOnce(t *testing.T) {
	withRig(t, nil, func(r *rig) {
		first := r.buy(2 * one)
		r.venue.execute(0, one, milli, "BTC")
		r.settle()
		acceptSilently(r)
		r.venue.with(func() { r.venue.fail[venues.OpOrder] = errors.New("unavailable") })
		second := r.buy(one) // the journal never learns its venue ID
		r.kill()
		r.venue.with(func() { clear(r.venue.fail) })
		r.venue.execute(0, one, milli, "BTC")
		r.venue.execute(1, one, milli, "BTC")
		<-time.After(3 * time.Hour)
		for range 2 {
			r.start()
			r.run(2 * time.Second)
			r.wantStatus(first, orders.StatusFilled)
			r.wantStatus(second, orders.StatusFilled)
			r.wantPosition(3*one-3*milli, orders.PositionsVerified)
			r.kill()
		}
		r.wantClean()
	})
}

func TestFees(t *testing.T) {
	for name, c := range map[string]struct {
		asset         string
		fee, position market.Qty
		want          string // in USDT
	}{
		"quote asset": {"USDT", 50 * milli, one, "0.05"},
		"base asset":  {"BTC", milli, one - milli, "0.05"}, // leaves dust of less than a lot
		"base rebate": {"BTC", -milli, one + milli, "-0.05"},
		"third asset": {"BNB", milli, one, "0"}, // estimated from the rates, which are zero
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, nil, func(r *rig) {
				r.buy(one)
				r.venue.execute(0, one, c.fee, c.asset)
				r.run(6 * time.Second)
				r.wantPosition(c.position, orders.PositionsVerified)
				positions, _ := r.manager.Machine().Restored()
				want, _ := market.ParseNotional(c.want)
				if len(positions) != 1 || positions[0].Strategy != "s" || positions[0].Fees != want {
					r.t.Fatalf("positions = %+v, want one of strategy s with fees of %s", positions, want)
				}
			})
		})
	}
}

func TestLostFillEventIsPolled(t *testing.T) {
	withRig(t, nil, func(r *rig) {
		id := r.buy(2 * one)
		r.venue.with(func() { r.venue.silent = true })
		r.venue.execute(0, one, 0, "")
		r.handle(orders.CancelOrder{ID: id}) // its answer includes the fill
		r.settle()
		r.wantStatus(id, orders.StatusCanceled)
		if len(r.flags) > 0 || r.manager.Machine().Position(btc) != one {
			r.t.Fatalf("flags = %v, position = %s, want the fill before the cancel", r.flags, r.manager.Machine().Position(btc))
		}
	})
}

func TestStatusWaitsForLaggingFills(t *testing.T) {
	withRig(t, nil, func(r *rig) {
		id := r.buy(one)
		r.venue.with(func() { r.venue.silent, r.venue.hideFill = true, true })
		r.venue.execute(0, one, milli, "BTC")
		r.handle(orders.Reconcile{})
		r.run(5 * time.Second)
		r.wantStatus(id, orders.StatusUnknown)
		r.venue.with(func() { r.venue.hideFill = false })
		r.run(12 * time.Second)
		r.wantStatus(id, orders.StatusFilled)
		r.wantPosition(one-milli, orders.PositionsVerified)
		r.wantClean()
	})
}

func TestStaleQueryDoesNotReopenAnOrder(t *testing.T) {
	withRig(t, nil, func(r *rig) {
		id := r.buy(one)
		r.venue.with(func() { r.venue.stale = r.venue.visible() })
		r.handle(orders.CancelOrder{ID: id})
		r.settle()
		r.handle(orders.Reconcile{})
		r.settle()
		r.wantStatus(id, orders.StatusCanceled)
	})
}

func TestVenueReducesAnOrder(t *testing.T) {
	withRig(t, nil, func(r *rig) {
		id := r.buy(3 * one)
		r.venue.with(func() {
			r.venue.orders[0].Removed = 2 * one
			r.venue.publish(r.venue.orders[0])
		})
		r.venue.execute(0, one, 0, "")
		r.settle()
		r.wantStatus(id, orders.StatusFilled)
	})
}

func TestDepositIsNeverAbsorbed(t *testing.T) {
	withRig(t, nil, func(r *rig) {
		r.wantPosition(0, orders.PositionsVerified)
		r.kill()
		r.venue.with(func() { r.venue.balances["BTC"] += one })
		for range 2 {
			r.start()
			r.run(2 * time.Second)
			r.wantPosition(0, orders.PositionsMismatch)
			if id := r.submit(one, market.GTC); id != "" {
				r.t.Fatal("an order was accepted during the mismatch")
			}
			r.kill()
			_ = os.Remove(r.cfg.StateFile) // losing the baseline must not make the node take a new one
		}
	})
}

func TestTakeoverInheritsOnlyBalanceAboveBaseline(t *testing.T) {
	setup := func(baseline map[string]market.Qty) func(*rig) {
		return func(r *rig) {
			r.takeover, r.cfg.Baseline = 1, baseline
			r.cfg.Price = func(market.Instrument) (market.Price, bool) { return price, true }
		}
	}
	withRig(t, setup(map[string]market.Qty{"BTC": 2 * one}), func(r *rig) {
		r.run(3 * time.Second)
		r.wantPosition(one, orders.PositionsVerified)
	})
	withRig(t, setup(nil), func(r *rig) {
		r.run(3 * time.Second)
		if !r.manager.Status().Heir {
			r.t.Fatal("the takeover completed without a baseline")
		}
	})
}

// The takeover requests the status of a bid that filled before it, while fills cannot be listed.
func TestFillOfASavedOrderIsInheritedOnce(t *testing.T) {
	withRig(t, func(r *rig) {
		const bid = "2000001000000007"
		r.takeover, r.cfg.Baseline = 1, map[string]market.Qty{"BTC": 3 * one}
		r.cfg.Price = func(market.Instrument) (market.Price, bool) { return price, true }
		r.venue.silent = true
		r.venue.accept(orders.New{ID: bid, Instrument: btc, Side: market.Buy, Qty: one, Price: price})
		r.venue.execute(0, one, 0, "")
		<-time.After(time.Second)

		store := &stoplevels.Store{Records: records.NewMemory(), Needed: func() bool { return false }}
		store.Propose = func(v records.Record, _ func(error)) {
			_, _ = store.Records.Set(t.Context(), v.Key, v.Value, v.Revision)
		}
		store.Trusted = func() bool { // called just before the request
			r.venue.with(func() { r.venue.fail[venues.OpFills] = errors.New("unavailable") })
			return true
		}
		store.Save(stoplevels.State{
			Levels: []stoplevels.Level{{Strategy: "s", Instrument: btc, Side: market.Sell, TIF: market.GTC, Qty: one, Stop: price / 2, Adding: one}},
			Orders: []stoplevels.Order{{ID: bid, Instrument: btc, Side: market.Buy, Open: one}},
		}, true, 1)
		r.edit = func(d *orders.Deps) {
			d.StopLevels = store
			d.ModeOf = func(string, market.Instrument, risk.Reading) risk.Mode { return risk.Open }
		}
	}, func(r *rig) {
		r.run(3 * time.Second)
		r.wantCalls(venues.OpOrder, 1)
		r.venue.with(func() { clear(r.venue.fail) })
		r.run(30 * time.Second)
		r.wantPosition(one, orders.PositionsVerified)
		if len(r.trips) > 0 {
			r.t.Errorf("trips = %v, want none", r.trips)
		}
	})
}

func TestForeignOrdersTrip(t *testing.T) {
	for id, want := range map[market.ClOrdID]risk.Mode{"web_1": risk.CancelOnly, "2000001000000007": risk.Closed} {
		withRig(t, nil, func(r *rig) {
			r.venue.with(func() { r.venue.silent = true })
			r.venue.accept(orders.New{ID: id, Instrument: btc, Side: market.Buy, Qty: one, Price: price})
			r.venue.execute(0, one, 0, "") // so no list of open orders shows it
			r.run(11 * time.Second)
			if !slices.Equal(r.trips, []risk.Mode{want}) {
				r.t.Fatalf("order %s: trips = %v, want %v", id, r.trips, want)
			}
		})
	}
}

func TestFillsBeforeTheFirstLogonAreIgnored(t *testing.T) {
	withRig(t, func(r *rig) {
		r.venue.silent = true
		r.venue.accept(orders.New{ID: "web_1", Instrument: btc, Side: market.Buy, Qty: one, Price: price})
		r.venue.execute(0, one, 0, "")
		<-time.After(time.Second)
	}, func(r *rig) {
		r.kill()
		r.start()
		r.run(time.Second)
		r.wantPosition(0, orders.PositionsVerified)
		r.wantClean()
	})
}

func TestCancelsUseTheReserve(t *testing.T) {
	withRig(t, func(r *rig) {
		r.venue.traits.Limits = []venues.Limit{{Max: 4, Per: time.Minute, Reserve: 2, Cost: map[venues.Op]int{venues.OpPlace: 1, venues.OpCancel: 1}}}
	}, func(r *rig) {
		a, b := r.buy(one), r.buy(2*one)
		r.submit(3*one, market.GTC)
		if e := r.events[len(r.events)-1]; e.Kind != orders.EventRefused || e.Reason != orders.Reason(risk.CodeRate) {
			r.t.Errorf("the third order ended with %+v, want a refusal with RATE", e)
		}
		r.handle(orders.CancelOrder{ID: a})
		r.handle(orders.CancelOrder{ID: b})
		r.settle()
		r.wantStatus(a, orders.StatusCanceled)
		r.wantStatus(b, orders.StatusCanceled)
		r.wantCalls(venues.OpPlace, 2)
	})
}

func TestStatusRequestFollowsTheEndOfARateLimit(t *testing.T) {
	withRig(t, func(r *rig) {
		r.venue.traits.Limits = []venues.Limit{{Max: 1, Per: 20 * time.Second, Cost: map[venues.Op]int{venues.OpOrder: 1}}}
	}, func(r *rig) {
		id := r.buy(one)
		for range 2 { // the second request is over the limit
			r.must(r.line.Ask(orders.Question{ID: id, Instrument: btc, Side: market.Buy}))
			r.settle()
		}
		r.wantStatus(id, orders.StatusUnknown)
		<-time.After(21 * time.Second) // the order manager asks nothing meanwhile
		r.settle()
		r.wantStatus(id, orders.StatusNew)
	})
}

func TestLastChecksRunAfterTheRateLimitWait(t *testing.T) {
	for name, revoke := range map[string]func(*rig, market.ClOrdID){
		"fence":  func(r *rig, _ market.ClOrdID) { r.fenced.Store(true) },
		"permit": func(r *rig, _ market.ClOrdID) { r.risk.Desk.Gate(account).Break(risk.Closed) },
		"cancel": func(r *rig, id market.ClOrdID) { r.handle(orders.CancelOrder{ID: id}) },
		"logout": func(r *rig, _ market.ClOrdID) { r.must(r.line.Logout()) },
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				r.venue.traits.Limits = []venues.Limit{{Max: 1, Per: 2 * step, Cost: map[venues.Op]int{venues.OpPlace: 1}}}
			}, func(r *rig) {
				r.buy(one)
				id := r.buy(2 * one)
				r.wantStatus(id, orders.StatusSent)
				revoke(r, id)
				r.run(5 * step)
				r.wantStatus(id, orders.StatusRejected)
				r.wantCalls(venues.OpPlace, 1)
			})
		})
	}
}

// Eight slow orders occupy every worker for 200 ms.
func TestQueuedOrderExpiresAfterTTL(t *testing.T) {
	for ttl, sent := range map[time.Duration]int{100 * time.Millisecond: 8, time.Second: 9} {
		withRig(t, func(r *rig) {
			r.ttl = ttl
			r.venue.onPlace = func(orders.New) venues.Outcome {
				<-time.After(200 * time.Millisecond)
				return venues.Outcome{Result: venues.Refused}
			}
		}, func(r *rig) {
			for n := range market.Qty(9) {
				r.buy((n + 1) * one)
			}
			r.run(5 * time.Second)
			r.wantCalls(venues.OpPlace, sent)
		})
	}
}

func TestCancelDoesNotOvertakeItsOrder(t *testing.T) {
	withRig(t, func(r *rig) {
		r.venue.silent, r.venue.traits.CancelByOrderID = true, true
		r.venue.onPlace = func(n orders.New) venues.Outcome {
			<-time.After(time.Second)
			r.venue.accept(n)
			return lost(n)
		}
	}, func(r *rig) {
		id := r.buy(one)
		r.handle(orders.CancelOrder{ID: id})
		r.run(2 * time.Second)
		r.wantStatus(id, orders.StatusCanceled)
		r.wantCalls(venues.OpCancel, 1)
	})
}

func TestBanSurvivesARestart(t *testing.T) {
	withRig(t, func(r *rig) {
		r.venue.onPlace = func(orders.New) venues.Outcome {
			return venues.Outcome{Result: venues.Refused, Err: &venues.RateLimitError{RetryAfter: 5 * time.Second}}
		}
	}, func(r *rig) {
		r.wantStatus(r.buy(one), orders.StatusRejected)
		r.kill()
		r.start()
		r.run(4 * time.Second)
		r.wantCalls(venues.OpOpen, 1)
		r.run(2 * time.Second)
		r.wantCalls(venues.OpOpen, 2)
	})
}

func TestClockErrorStopsOrdersUntilTheClockIsRead(t *testing.T) {
	withRig(t, nil, func(r *rig) {
		first := r.buy(one)
		r.venue.with(func() {
			r.venue.skew, r.venue.fail[venues.OpTime], r.venue.fail[venues.OpCancel] = -time.Hour, errors.New("unavailable"), venues.ErrClock
		})
		r.handle(orders.CancelOrder{ID: first})
		r.settle()
		r.wantStatus(r.buy(2*one), orders.StatusRejected)
		r.venue.with(func() { clear(r.venue.fail) })
		r.run(3 * time.Second)
		r.wantStatus(first, orders.StatusCanceled)
		last := r.buy(3 * one)
		r.venue.with(func() {
			if r.venue.silent = true; r.venue.stamps[1] != r.venue.now() {
				r.t.Errorf("stamp = %v, want the venue's time %v", r.venue.stamps[1], r.venue.now())
			}
		})
		r.venue.execute(1, 3*one, 0, "") // dated before the account's first logon
		r.run(11 * time.Second)
		r.wantStatus(last, orders.StatusFilled)
		r.wantClean()
	})
}

func TestOwnFillDatedBeforeTheFirstLogonIsPolled(t *testing.T) {
	withRig(t, nil, func(r *rig) {
		id := r.buy(one)
		r.venue.with(func() { r.venue.silent, r.venue.skew = true, -5*time.Second })
		r.venue.execute(0, one, 0, "")
		r.run(11 * time.Second)
		r.wantStatus(id, orders.StatusFilled)
		r.wantClean()
	})
}

func TestDriverFaultsEndOnlyTheConnection(t *testing.T) {
	for name, fault := range map[string]func(*rig){
		"panic in Place": func(r *rig) {
			r.venue.with(func() { r.venue.onPlace = func(n orders.New) venues.Outcome { r.venue.accept(n); panic("bug") } })
			r.buy(2 * one)
		},
		"panic in a reader": func(r *rig) { r.venue.stream.Go(func(context.Context) error { panic("bug") }) },
		"malformed frame":   func(r *rig) { r.venue.stream.Fail(errors.New("unexpected end of JSON input")) },
		"invalid order":     func(r *rig) { r.venue.stream.Update(venues.Order{OrderID: "V0"}) },
		"invalid fill":      func(r *rig) { r.venue.stream.Fill(venues.Fill{OrderID: "V0", Qty: -1}) },
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, nil, func(r *rig) {
				id := r.buy(one)
				fault(r)
				r.settle()
				r.wantStatus(id, orders.StatusUnknown)
				r.run(time.Second)
				r.wantStatus(id, orders.StatusNew)
				if s := r.manager.Status(); s.Session != "open" {
					r.t.Fatalf("status = %+v, want an open session", s)
				}
				r.wantClean()
			})
		})
	}
}

func TestCancelsWorkWhileFillsCannotBeListed(t *testing.T) {
	withRig(t, nil, func(r *rig) {
		id := r.buy(one)
		r.venue.with(func() { r.venue.fail[venues.OpFills] = errors.New("unavailable") })
		r.venue.stream.Fail(errors.New("connection reset"))
		r.run(time.Second)
		r.handle(orders.CancelAll{})
		r.run(time.Second)
		r.wantStatus(id, orders.StatusCanceled)
		if s := r.manager.Status(); s.Session != "recovering" {
			r.t.Fatalf("session is %s, want recovering", s.Session)
		}
	})
}

func TestOrdersThatTheVenueWouldRejectAreNotSent(t *testing.T) {
	minimum, _ := market.ParseNotional("51")
	for name, c := range map[string]struct {
		change  func(*venues.Listing)
		tif     market.TIF
		refusal string
	}{
		"time in force": {func(*venues.Listing) {}, market.Day, ""},
		"notional":      {func(l *venues.Listing) { l.MinNotional = minimum }, market.GTC, ""},
		"tick":          {func(l *venues.Listing) { l.Tick *= 10 }, market.GTC, "tick 0.01 is not a multiple of the venue's 0.1"},
		"halt":          {func(l *venues.Listing) { l.Halted = true }, market.GTC, "halted"},
		"not listed":    {func(l *venues.Listing) { *l = venues.Listing{} }, market.GTC, "does not list"},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) { c.change(&r.venue.listings[0]) }, func(r *rig) {
				id := r.submit(one, c.tif)
				r.settle()
				r.wantStatus(id, orders.StatusRejected)
				r.wantCalls(venues.OpPlace, 0)
				if got := strings.Join(r.session.Status().Refusals, "\n"); !strings.Contains(got, c.refusal) {
					r.t.Fatalf("refusals = %q, want %q", got, c.refusal)
				}
			})
		})
	}
}
