package orders_test

import (
	"math"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// swapBench is a stopBench whose standbys have stopped answering after the cancel of its stop.
type swapBench struct {
	*bench
	standbys
	stop orders.New
}

func withSwap(t *testing.T, test func(*testing.T, *swapBench), edits ...func(*orders.Deps)) {
	for _, name := range []string{"move", "exit"} {
		t.Run(name, func(t *testing.T) {
			b := &swapBench{}
			b.bench, b.stop = stopBench(t, append(edits, b.attach)...)
			b.handle(swapRequests[name](b.stop))
			b.commit()
			if len(b.wire.cancelled) != 1 {
				t.Fatalf("cancelled %v, want the stop", b.wire.cancelled)
			}
			b.commit()
			b.have = b.log.Watermark()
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

func TestSuccessorIsSentAlthoughTheStandbysHaveStoppedAnswering(t *testing.T) {
	withSwap(t, func(t *testing.T, b *swapBench) {
		if next := b.confirmCancel(0); len(next) != 1 || next[0].Qty != 10*market.Unit {
			t.Errorf("the stop is followed by %+v, want one order for 10", next)
		}
		if b.awaited <= b.have {
			t.Errorf("awaits record %d, want one after %d, so that a silent standby is dropped", b.awaited, b.have)
		}
	})
}

func TestOrderWithOtherTermsThanTheSuccessorWaitsForTheStandbys(t *testing.T) {
	var s standbys
	b, stop := stopBench(t, s.attach)
	b.handle(orders.ReplaceOrder{ID: stop.ID, StopPrice: 46 * dollar})
	b.commit()
	s.have = b.log.Watermark()
	b.hear(fill(stop, "E2", 4*market.Unit, 4*market.Unit))
	swap := swapBench{bench: b, stop: stop}
	if next := swap.confirmCancel(4 * market.Unit); len(next) != 0 {
		t.Fatalf("sent %+v, which the standbys do not know", next)
	}
	s.have = math.MaxUint64
	b.commit()
	if next := b.wire.placed[2:]; len(next) != 1 || next[0].Qty != 6*market.Unit {
		t.Errorf("the stop is followed by %+v, want one order for 6", next)
	}
}

func TestNoSuccessorIsJournalledThatANewOwnerCouldNotSettle(t *testing.T) {
	for name, edit := range map[string]func(*orders.Deps){
		"older standbys": func(p *orders.Deps) { p.OlderStandbys = func() bool { return true } },
		"no resends":     func(p *orders.Deps) { p.StaysLost = true },
	} {
		t.Run(name, func(t *testing.T) {
			withSwap(t, func(t *testing.T, b *swapBench) {
				if next := b.confirmCancel(0); len(next) != 0 {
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

func TestDenialDoesNotEndASuccessorWhoseFillMayHaveBeenMissed(t *testing.T) {
	noResend := func(p *orders.Deps) { p.Options.NoResend = true }
	withSwap(t, func(t *testing.T, b *swapBench) {
		next := b.confirmCancel(0)[0]
		b.takeOverFromCopy()
		b.logOn(stopReport(b.stop, orders.ExecStatus, orders.StatusCanceled))
		for range 3 {
			b.hear(orders.Absent(next.ID))
			b.tickFor(2500 * time.Millisecond)
		}
		if o := b.order(next.ID); o.Status != orders.StatusUnknown || len(b.wire.placed) != 3 {
			t.Errorf("the successor is %v and %+v were placed, want it UNKNOWN and no other order", o.Status, b.wire.placed)
		}
	}, noResend)
}

func TestNewOwnerAdoptsASuccessorThatItsCopyOnlyNames(t *testing.T) {
	for name, restarts := range map[string]int{"at once": 0, "after another restart": 1} {
		t.Run(name, func(t *testing.T) {
			withSwap(t, func(t *testing.T, b *swapBench) {
				next := b.confirmCancel(0)[0]
				b.takeOverFromCopy()
				for range restarts {
					b.commit()
					b.restart()
				}
				b.logOn(stopReport(next, orders.ExecStatus, orders.StatusNew), stopReport(b.stop, orders.ExecStatus, orders.StatusCanceled))
				b.tickFor(time.Second)
				o := b.order(next.ID)
				if o.Status != orders.StatusNew || o.Strategy != strategy || len(b.wire.placed) != 3 || len(b.wire.cancelled) != 1 {
					t.Errorf("the successor is %+v; placed %+v and cancelled %+v, want it to stay alone", o, b.wire.placed, b.wire.cancelled)
				}
			})
		})
	}
}

func TestNewOwnerLooksForTheSuccessorOfACancelledStop(t *testing.T) {
	withSwap(t, func(t *testing.T, b *swapBench) {
		next := b.confirmCancel(0)[0]
		b.takeOverFromCopy()
		b.logOn(stopReport(b.stop, orders.ExecStatus, orders.StatusCanceled))
		b.tickFor(time.Second)
		if o := b.order(next.ID); o.Status != orders.StatusUnknown || len(b.wire.placed) != 3 {
			t.Errorf("the successor is %v and %+v were placed, want it UNKNOWN and no other order", o.Status, b.wire.placed)
		}
	})
}

// A journal that has been continued through an earlier takeover is no longer marked as a copy.
func TestStandbyInheritsASuccessorAfterAnEarlierStart(t *testing.T) {
	withSwap(t, func(t *testing.T, b *swapBench) {
		next := b.confirmCancel(0)[0]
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
			t.Errorf("the successor is %v, want UNKNOWN", o.Status)
		}
	})
}

func TestNewOwnerForgetsASuccessorWhoseStopIsOpen(t *testing.T) {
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

func TestNewOwnerKeepsAMoveThatFollowedTheSuccessor(t *testing.T) {
	b := &swapBench{}
	b.bench, b.stop = stopBench(t, b.attach)
	for _, price := range []market.Price{46 * dollar, 47 * dollar} {
		b.handle(orders.ReplaceOrder{ID: b.stop.ID, StopPrice: price})
		b.commit()
	}
	b.have = b.log.Watermark()
	b.takeOverFromCopy()
	b.logOn(stopReport(b.stop, orders.ExecStatus, orders.StatusCanceled))
	next := b.order(b.manager.Machine().InDoubt()[0].ID).New
	b.hear(orders.Found(stopReport(next, orders.ExecStatus, orders.StatusNew)))
	b.tickFor(time.Second)
	if next.StopPrice != 46*dollar || len(b.wire.cancelled) != 2 || b.wire.cancelled[1].Orig != next.ID {
		t.Errorf("the successor is at %v and %+v were cancelled, want that of 46 to move on", next.StopPrice, b.wire.cancelled)
	}
}

func TestNewOwnerDoesNotLookForAnExitThatWasCancelled(t *testing.T) {
	b := &swapBench{}
	b.bench, b.stop = stopBench(t, b.attach)
	exit := exitOfTen()
	b.handle(exit)
	b.commit()
	b.handle(orders.CancelOrder{Strategy: strategy, Cause: exit.Intent.Cause})
	b.commit()
	b.have = b.log.Watermark()
	b.takeOverFromCopy()
	b.expectNoSuccessor()
}

// expectNoSuccessor reports the stop as cancelled to a new manager.
func (b *swapBench) expectNoSuccessor() {
	b.t.Helper()
	b.logOn(stopReport(b.stop, orders.ExecStatus, orders.StatusCanceled))
	for _, o := range b.manager.Machine().InDoubt() {
		if o.ID != b.stop.ID {
			b.t.Errorf("order %s is UNKNOWN, but cannot have been sent", o.ID)
		}
	}
}

func TestRestartForgetsASuccessorThatHasNoOrderOnDisk(t *testing.T) {
	withSwap(t, func(t *testing.T, b *swapBench) {
		b.restart()
		b.expectNoSuccessor()
	})
}

func TestNewOwnerDoesNotLookForASuccessorThatWasGivenUp(t *testing.T) {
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
				b.expectNoSuccessor()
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
		b.have = math.MaxUint64
		b.confirmCancel(0)
		if swapping() {
			t.Error("a swap is reported after its order has been sent")
		}
	})
}
