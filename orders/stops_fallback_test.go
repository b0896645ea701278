package orders_test

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// swapBench is a stopBench with standbys and a lease.
type swapBench struct {
	*bench
	standbys
	stop        orders.New
	leaseEnding bool
}

func newSwapBench(t *testing.T, edits ...func(*orders.Deps)) *swapBench {
	b := &swapBench{}
	lease := func(p *orders.Deps) { p.LeaseEnding = func(risk.Reading) bool { return b.leaseEnding } }
	b.bench, b.stop = stopBench(t, append(edits, b.attach, lease)...)
	return b
}

// beginSwap makes the stop give way. The standbys stop answering after its cancel.
func (b *swapBench) beginSwap(request orders.Message) {
	b.t.Helper()
	b.handle(request)
	b.commit()
	if len(b.wire.cancelled) != 1 {
		b.t.Fatalf("cancelled %v, want the stop", b.wire.cancelled)
	}
	b.commit()
	b.have = b.log.Watermark()
}

// withSwap runs test after beginSwap, for each of the swapRequests.
func withSwap(t *testing.T, test func(*testing.T, *swapBench), edits ...func(*orders.Deps)) {
	for name, request := range swapRequests {
		t.Run(name, func(t *testing.T) {
			b := newSwapBench(t, edits...)
			b.beginSwap(request(b.stop))
			test(t, b)
		})
	}
}

// confirmCancel reports the end of the stop, and returns the orders that follow it.
func (b *swapBench) confirmCancel(filled market.Qty) []orders.New {
	r := stopReport(b.stop, orders.ExecCanceled, orders.StatusCanceled)
	r.ID, r.Orig, r.Cum = b.wire.cancelled[0].ID, b.stop.ID, filled
	b.hear(r)
	b.commit()
	return b.wire.placed[2:]
}

// endLease lets the lease run out, and returns the orders that have followed the stop.
func (b *swapBench) endLease() []orders.New {
	b.leaseEnding = true
	b.tickFor(200 * time.Millisecond)
	b.commit()
	b.leaseEnding = false
	return b.wire.placed[2:]
}

// fallBack confirms the cancel and lets the lease run out. It returns the fallback.
func (b *swapBench) fallBack() orders.New {
	b.t.Helper()
	b.confirmCancel(0)
	next := b.endLease()
	if len(next) != 1 || next[0].Type != market.Stop || next[0].StopPrice != b.stop.StopPrice || next[0].Qty != b.stop.Qty {
		b.t.Fatalf("the stop is followed by %+v, want one order with its terms", next)
	}
	return next[0]
}

// takeOverFromCopy starts a manager on the records that the standbys have.
func (b *swapBench) takeOverFromCopy() {
	_, parts, err := orders.Copy(orders.Options{Account: account}, b.log.Replay(), b.have)
	if err != nil {
		b.t.Fatal(err)
	}
	appendRecords(b.t, b.log, parts)
	commitAll(b.t, b.log)
	b.restart()
}

func TestStopReturnsWithoutTheStandbysOnlyWhenTheLeaseIsEnding(t *testing.T) {
	withSwap(t, func(t *testing.T, b *swapBench) {
		b.confirmCancel(0)
		b.tickFor(100 * time.Millisecond)
		if next := b.wire.placed[2:]; len(next) != 0 {
			t.Fatalf("sent %+v, which the standbys do not know", next)
		}
		if next := b.endLease(); len(next) != 1 || next[0].StopPrice != b.stop.StopPrice || next[0].Qty != b.stop.Qty {
			t.Errorf("the stop is followed by %+v, want one order with its terms", next)
		}
		if b.awaited <= b.have {
			t.Errorf("awaits record %d, want one after %d, so that a silent standby is dropped", b.awaited, b.have)
		}
	})
}

func TestStopReturnsAtOnceIfItsCancelIsConfirmedLate(t *testing.T) {
	withSwap(t, func(t *testing.T, b *swapBench) {
		b.have = 0 // as when a standby disconnects
		b.leaseEnding = true
		if next := b.confirmCancel(0); len(next) != 1 || next[0].StopPrice != b.stop.StopPrice {
			t.Errorf("the stop is followed by %+v, want one order at its price", next)
		}
	})
}

func TestNoStopMakesWayWhileTheLeaseIsEnding(t *testing.T) {
	for name, request := range swapRequests {
		t.Run(name, func(t *testing.T) {
			b := newSwapBench(t)
			b.leaseEnding = true
			b.handle(request(b.stop))
			b.tickFor(300 * time.Millisecond)
			if len(b.wire.cancelled) != 0 {
				t.Fatalf("cancelled %v, want the stop to stay", b.wire.cancelled)
			}
			b.leaseEnding = false
			b.tickFor(300 * time.Millisecond)
			if len(b.wire.cancelled) != 1 {
				t.Errorf("cancelled %v after a renewal, want the stop", b.wire.cancelled)
			}
		})
	}
}

func TestStopReturnsForWhatAnExitHasLeft(t *testing.T) {
	b := newSwapBench(t)
	exit := exitOfTen()
	exit.Intent.Qty = 4 * market.Unit
	b.beginSwap(exit)
	b.have = math.MaxUint64
	sent := b.confirmCancel(0)[0]
	b.have = b.log.Watermark()
	if next := b.endLease(); len(next) != 1 {
		t.Fatalf("sent %+v, want no stop beside the open exit", next)
	}
	b.leaseEnding = true
	b.hear(fill(sent, "E2", sent.Qty, sent.Qty))
	if next := b.endLease()[1:]; len(next) != 1 || next[0].StopPrice != b.stop.StopPrice || next[0].Qty != 6*market.Unit {
		t.Errorf("the exit is followed by %+v, want a stop for 6", next)
	}
}

func TestStopReturnsInPlaceOfARestingOrderThatWaits(t *testing.T) {
	b := newSwapBench(t, func(p *orders.Deps) { p.Rules.NoWashTrades = true })
	addition := intent(3)
	addition.LiftStops = true
	b.beginSwap(orders.Place{Intent: addition})
	b.fallBack()
}

func TestStopReturnsAfterARefusalThatPasses(t *testing.T) {
	gate := refusingGate{}
	withSwap(t, func(t *testing.T, b *swapBench) {
		b.confirmCancel(0)
		gate.code = risk.CodeRate
		b.endLease()
		gate.code = ""
		if next := b.endLease(); len(next) != 1 || next[0].StopPrice != b.stop.StopPrice {
			t.Errorf("the stop is followed by %+v, want one order at its price", next)
		}
	}, gate.attach)
}

// refusingGate refuses every order with its code, unless that is empty.
type refusingGate struct {
	orders.Gate
	code risk.Code
}

func (g *refusingGate) attach(p *orders.Deps) {
	g.Gate = p.Gate
	p.Gate = g
}

func (g *refusingGate) Check(in risk.Intent, now risk.Reading) (risk.Permit, error) {
	if g.code != "" {
		return risk.Permit{}, risk.Refusal{Code: g.code}
	}
	return g.Gate.Check(in, now)
}

func TestFallbackIsNotWithdrawnWhileItWaitsForTheDisk(t *testing.T) {
	b := newSwapBench(t)
	b.beginSwap(swapRequests["flatten"](b.stop))
	b.confirmCancel(0)
	b.leaseEnding = true
	b.handle(orders.Tick{})
	b.handle(orders.CancelOrder{ID: b.manager.Machine().Live(orders.Scope{})[0].ID, Lift: true})
	if next := b.endLease(); len(next) != 1 || len(b.wire.cancelled) != 1 {
		t.Errorf("placed %+v and cancelled %+v, want the stop to return and stay", next, b.wire.cancelled)
	}
}

func TestStopThatWasToMoveAwayFromTheMarketReturnsAtItsNewPrice(t *testing.T) {
	b := newSwapBench(t)
	b.beginSwap(orders.ReplaceOrder{ID: b.stop.ID, StopPrice: 44 * dollar})
	b.confirmCancel(0)
	if next := b.endLease(); len(next) != 1 || next[0].StopPrice != 44*dollar {
		t.Errorf("the stop is followed by %+v, want one at 44", next)
	}
}

func TestNewOwnerEndsTheLostOrderThatAFallbackHasFollowed(t *testing.T) {
	for _, name := range []string{"move", "exit"} {
		t.Run(name, func(t *testing.T) {
			b := newSwapBench(t)
			b.beginSwap(swapRequests[name](b.stop))
			b.confirmCancel(0)
			copied := b.log.Watermark() // but the owner has not heard that
			next := b.endLease()[0]
			b.have = copied
			b.takeOverFromCopy()
			b.have = 0 // or a move would go on
			b.logOn(stopReport(next, orders.ExecStatus, orders.StatusNew))
			givenUp := b.manager.Machine().InDoubt()
			if len(givenUp) != 1 {
				t.Fatalf("%v are UNKNOWN, want the order that followed the cancel", givenUp)
			}
			for range 2 {
				b.hear(orders.NotFound(givenUp[0].ID))
				b.tickFor(2500 * time.Millisecond)
			}
			if live := b.manager.Machine().Live(orders.Scope{}); len(live) != 1 || live[0].ID != next.ID {
				t.Errorf("%v are live, want only the fallback", live)
			}
		})
	}
}

func TestNewOwnerLooksForNoFallbackBesideAnOpenExit(t *testing.T) {
	b := newSwapBench(t)
	b.beginSwap(exitOfTen())
	b.have = math.MaxUint64
	exit := b.confirmCancel(0)[0]
	b.have = b.log.Watermark()
	b.takeOverFromCopy()
	b.logOn(stopReport(exit, orders.ExecStatus, orders.StatusNew))
	if unknown := b.manager.Machine().InDoubt(); len(unknown) > 0 {
		t.Errorf("%v are UNKNOWN, but no order can have followed the exit", unknown)
	}
}

func TestStopThatItsStrategyHasCancelledDoesNotReturn(t *testing.T) {
	withSwap(t, func(t *testing.T, b *swapBench) {
		b.handle(orders.CancelOrder{Strategy: strategy, Cause: intent(2).Cause})
		b.confirmCancel(0)
		if next := b.endLease(); len(next) != 0 {
			t.Errorf("sent %+v, want no order", next)
		}
	})
}

func TestMoveGoesOnAfterTheStopHasReturned(t *testing.T) {
	b := newSwapBench(t)
	b.beginSwap(swapRequests["move"](b.stop))
	b.stop = b.fallBack()
	b.hear(stopReport(b.stop, orders.ExecNew, orders.StatusNew))
	b.have = math.MaxUint64
	b.wire.cancelled = nil
	b.tickFor(time.Second)
	if len(b.wire.cancelled) != 1 {
		t.Fatalf("cancelled %+v, want the stop that has returned", b.wire.cancelled)
	}
	if next := b.confirmCancel(0)[1:]; len(next) != 1 || next[0].StopPrice != 46*dollar {
		t.Errorf("it is followed by %+v, want a stop at 46", next)
	}
}

func TestNoFallbackIsJournalledThatANewOwnerCouldNotSettle(t *testing.T) {
	for name, edit := range map[string]func(*orders.Deps){
		"older standbys":                func(p *orders.Deps) { p.OlderStandbys = func() bool { return true } },
		"neither reports nor positions": func(p *orders.Deps) { p.Options.NoResend = true },
		"no resends":                    func(p *orders.Deps) { p.StaysLost = true },
	} {
		t.Run(name, func(t *testing.T) {
			withSwap(t, func(t *testing.T, b *swapBench) {
				b.confirmCancel(0)
				if next := b.endLease(); len(next) != 0 {
					t.Errorf("sent %+v, which the standbys do not know", next)
				}
				for r, err := range b.log.Replay() {
					if err != nil || r.Kind == orders.KindVerdict && r.Version > 6 {
						t.Errorf("record %d has version %d and error %v, want one that 0.7.0 reads", r.LSN, r.Version, err)
					}
				}
			}, edit)
		})
	}
}

func TestDenialDoesNotEndAFallbackWhoseFillMayHaveBeenMissed(t *testing.T) {
	withSwap(t, func(t *testing.T, b *swapBench) {
		next := b.fallBack()
		b.takeOverFromCopy()
		b.hear(orders.Missed{})
		b.logOn(stopReport(b.stop, orders.ExecStatus, orders.StatusCanceled))
		for range 3 {
			b.hear(orders.Absent(next.ID))
			b.tickFor(2500 * time.Millisecond)
		}
		if o := b.order(next.ID); o.Status != orders.StatusUnknown || len(b.wire.placed) != 3 {
			t.Errorf("the fallback is %v and %+v were placed, want it UNKNOWN and no other order", o.Status, b.wire.placed)
		}
	})
}

func TestNewOwnerAdoptsAFallbackThatItsCopyOnlyNames(t *testing.T) {
	for name, restarts := range map[string]int{"at once": 0, "after another restart": 1} {
		t.Run(name, func(t *testing.T) {
			withSwap(t, func(t *testing.T, b *swapBench) {
				next := b.fallBack()
				b.takeOverFromCopy()
				for range restarts {
					b.commit()
					b.restart()
				}
				b.have = 0 // or a move would go on
				b.logOn(stopReport(next, orders.ExecStatus, orders.StatusNew), stopReport(b.stop, orders.ExecStatus, orders.StatusCanceled))
				b.tickFor(time.Second)
				o := b.order(next.ID)
				if o.Status != orders.StatusNew || o.Strategy != strategy || len(b.wire.placed) != 3 || len(b.wire.cancelled) != 1 {
					t.Errorf("the fallback is %+v; placed %+v and cancelled %+v, want it to stay alone", o, b.wire.placed, b.wire.cancelled)
				}
			})
		})
	}
}

func TestNewOwnerLooksForTheFallbackOfACancelledStop(t *testing.T) {
	withSwap(t, func(t *testing.T, b *swapBench) {
		next := b.fallBack()
		b.takeOverFromCopy()
		b.logOn(stopReport(b.stop, orders.ExecStatus, orders.StatusCanceled))
		b.tickFor(time.Second)
		if o := b.order(next.ID); o.Status != orders.StatusUnknown || len(b.wire.placed) != 3 {
			t.Errorf("the fallback is %v and %+v were placed, want it UNKNOWN and no other order", o.Status, b.wire.placed)
		}
	})
}

// A journal that has been continued through an earlier takeover is no longer marked as a copy.
func TestStandbyInheritsAFallbackAfterAnEarlierStart(t *testing.T) {
	withSwap(t, func(t *testing.T, b *swapBench) {
		next := b.fallBack()
		log, _, err := journal.Open(journal.NewMemFS(1), "j", journal.Options{Node: "n2", Group: "20", Segment: 1 << 20, Floor: 1})
		if err != nil {
			t.Fatal(err)
		}
		for r, err := range b.log.Replay() {
			if err == nil && r.Kind >= orders.KindIntent && r.LSN <= b.have {
				appendRecords(t, log, []journal.Record{r})
			}
		}
		commitAll(t, log)
		b.log = log
		if b.manager, err = orders.Open(b.parts(), b.risk.Now); err != nil {
			t.Fatal(err)
		}
		b.logOn(stopReport(b.stop, orders.ExecStatus, orders.StatusCanceled))
		if o := b.order(next.ID); o.Status != orders.StatusUnknown {
			t.Errorf("the fallback is %v, want UNKNOWN", o.Status)
		}
	})
}

func TestNewOwnerForgetsAFallbackWhoseStopIsOpen(t *testing.T) {
	shut := false
	gate := func(p *orders.Deps) {
		p.ModeOf = func(string, market.Instrument, risk.Reading) risk.Mode {
			if shut {
				return risk.CancelOnly
			}
			return risk.Open
		}
	}
	withSwap(t, func(t *testing.T, b *swapBench) {
		shut = true
		defer func() { shut = false }()
		b.takeOverFromCopy()
		b.logOn(stopReport(b.stop, orders.ExecStatus, orders.StatusNew))
		b.tickFor(time.Second)
		if live := b.manager.Machine().Live(orders.Scope{}); len(live) != 1 || live[0].ID != b.stop.ID {
			t.Errorf("%v are live, want only the stop", live)
		}
	}, gate)
}

func TestNewOwnerKeepsTheMoveOfAStopThatHasReturned(t *testing.T) {
	b := newSwapBench(t)
	b.beginSwap(swapRequests["move"](b.stop))
	next := b.fallBack()
	b.takeOverFromCopy()
	b.have = math.MaxUint64
	b.logOn(stopReport(b.stop, orders.ExecStatus, orders.StatusCanceled))
	b.hear(orders.Found(stopReport(next, orders.ExecStatus, orders.StatusNew)))
	b.tickFor(time.Second)
	if len(b.wire.cancelled) != 2 || b.wire.cancelled[1].Orig != next.ID {
		t.Errorf("cancelled %+v, want the fallback to move on", b.wire.cancelled)
	}
}

func TestNewOwnerTakesTheQuantityOfAFallbackFromTheVenue(t *testing.T) {
	withSwap(t, func(t *testing.T, b *swapBench) {
		next := b.fallBack()
		next.Qty = 6 * market.Unit
		b.takeOverFromCopy()
		b.logOn(stopReport(next, orders.ExecStatus, orders.StatusNew), stopReport(b.stop, orders.ExecStatus, orders.StatusCanceled))
		if o := b.order(next.ID); o.Qty != next.Qty || len(b.manager.Status().Differing) > 0 {
			t.Errorf("the fallback is %+v, want the venue's quantity and no difference", o)
		}
	})
}

// Two lost orders for the same shares would keep each other from being sent again.
func TestNewOwnerLooksForNoFallbackBesideALostOrder(t *testing.T) {
	for _, name := range []string{"move", "exit"} {
		t.Run(name, func(t *testing.T) {
			b := newSwapBench(t)
			b.beginSwap(swapRequests[name](b.stop))
			b.confirmCancel(0)
			b.have = b.log.Watermark() // but the owner has not heard that
			b.takeOverFromCopy()
			b.logOn(stopReport(b.stop, orders.ExecStatus, orders.StatusCanceled))
			next := b.manager.Machine().InDoubt()
			if len(next) != 1 {
				t.Fatalf("%v are UNKNOWN, want the order that followed the cancel", next)
			}
			for range 3 {
				b.hear(orders.NotFound(next[0].ID))
				b.tickFor(2500 * time.Millisecond)
			}
			if others := slices.DeleteFunc(b.manager.Machine().InDoubt(), func(r orders.Ref) bool { return r == next[0] }); len(others) > 0 {
				t.Errorf("%v are UNKNOWN too", others)
			}
		})
	}
}

// expectNoFallback reports the stop as cancelled to a new manager.
func (b *swapBench) expectNoFallback() {
	b.t.Helper()
	b.logOn(stopReport(b.stop, orders.ExecStatus, orders.StatusCanceled))
	for _, o := range b.manager.Machine().InDoubt() {
		if o.ID != b.stop.ID {
			b.t.Errorf("order %s is UNKNOWN, but cannot have been sent", o.ID)
		}
	}
}

func TestRestartForgetsAFallbackThatHasNoOrderOnDisk(t *testing.T) {
	withSwap(t, func(t *testing.T, b *swapBench) {
		b.restart()
		b.expectNoFallback()
	})
}

func TestNewOwnerDoesNotLookForAFallbackThatWasGivenUp(t *testing.T) {
	for name, giveUp := range map[string]func(*swapBench){
		"at a shutdown": func(b *swapBench) { b.manager.Close() },
		"after a fill": func(b *swapBench) {
			b.hear(fill(b.stop, "E2", 10*market.Unit, 10*market.Unit))
			b.tickFor(time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSwap(t, func(t *testing.T, b *swapBench) {
				giveUp(b)
				b.commit()
				b.have = b.log.Watermark()
				b.takeOverFromCopy()
				b.expectNoFallback()
			})
		})
	}
}

func TestRecallShowsAStopThatIsMakingWay(t *testing.T) {
	withSwap(t, func(t *testing.T, b *swapBench) {
		swapping := func() (is bool) {
			b.handle(orders.Recall{Strategy: strategy, Committed: true, Reply: func(r orders.Recalled) { is = r.Swapping }})
			return is
		}
		if !swapping() {
			t.Error("no swap is reported while the cancel is unanswered")
		}
		b.fallBack()
		if swapping() {
			t.Error("a swap is reported after the stop has returned")
		}
	})
}
