package orders_test

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// checkedBench has verified that it is flat, and then sent n orders to buy 10.
func checkedBench(t *testing.T, n byte, options ...func(*orders.Deps)) *bench {
	t.Helper()
	b := newBench(t)
	b.wrap = func(p orders.Deps) orders.Deps {
		p.PositionsEvery, p.CancelRate = time.Second, 1
		for _, set := range options {
			set(&p)
		}
		return p
	}
	b.restart()
	for _, in := range []orders.Inbound{
		orders.Link{Event: orders.LinkLogon}, orders.Link{Event: orders.LinkReplayed}, orders.MassEnd{}, orders.PositionReport{},
	} {
		b.hear(in)
	}
	for i := range n {
		b.place(i + 1)
	}
	b.commit()
	return b
}

func (b *bench) tickAfter(d time.Duration) {
	b.risk.Now.Mono += int64(d)
	b.handle(orders.Tick{})
}

// venueHolds answers the next position request, after the given messages.
func (b *bench) venueHolds(shares market.Qty, first ...orders.Inbound) orders.PositionState {
	b.tickAfter(time.Second)
	for _, in := range first {
		b.hear(in)
	}
	b.hear(orders.PositionReport{Instrument: acme, Qty: shares * market.Unit, Total: 1})
	return b.manager.Status().PositionCheck.State
}

func (b *bench) acknowledgeAll() {
	for _, n := range b.wire.placed {
		r := fill(n, "ack", 0, 0)
		r.Type, r.Status = orders.ExecNew, orders.StatusNew
		b.hear(r)
	}
}

func (b *bench) denyAll(times int) {
	for range times {
		b.risk.Now.Mono += int64(3 * time.Second)
		for _, n := range b.wire.placed {
			b.hear(orders.Absent(n.ID))
		}
	}
}

func TestPositionReportSettlesForgottenOrders(t *testing.T) {
	for name, c := range map[string]struct {
		orders     byte
		venue, own market.Qty
		unknown    int
	}{
		"not filled": {2, 0, 0, 0}, "partly filled": {1, 4, 4, 0}, "all filled": {2, 20, 20, 0},
		"either of two": {2, 10, 0, 2}, "more than ordered": {1, 11, 0, 1}, "other side": {1, -4, 0, 1},
	} {
		t.Run(name, func(t *testing.T) {
			b := checkedBench(t, c.orders)
			b.acknowledgeAll()
			b.denyAll(200)
			if o := b.order(b.wire.placed[0].ID); o.Status != orders.StatusUnknown || b.told.held[o.ID] != o.Qty {
				t.Fatalf("%+v, want it UNKNOWN and charged", o)
			}
			b.venueHolds(c.venue)
			if got := b.venueHolds(c.venue); (got == orders.PositionsMismatch) != (c.own != c.venue) {
				t.Errorf("positions are %s", got)
			}
			b.commit()
			b.restart()
			if m := b.manager.Machine(); m.Position(acme) != c.own*market.Unit || m.Unknown() != c.unknown {
				t.Errorf("position %s with %d UNKNOWN, want %d with %d", m.Position(acme), m.Unknown(), c.own, c.unknown)
			}
		})
	}
}

func TestSettlementByPositionRequestsOrderListAtOnce(t *testing.T) {
	b := checkedBench(t, 1)
	b.acknowledgeAll()
	b.denyAll(200)
	b.venueHolds(0)
	b.venueHolds(0)
	b.commit()
	b.hear(orders.MassEnd{}) // ignored unless the manager has asked for it
	if s := b.manager.Status(); s.Unknown != 0 || !s.ListWhole {
		t.Fatalf("%d orders are UNKNOWN, list complete: %t; want 0 and true", s.Unknown, s.ListWhole)
	}
}

func TestFillsSettleForgottenOrder(t *testing.T) {
	b := checkedBench(t, 1)
	b.acknowledgeAll()
	b.denyAll(2)
	n := b.wire.placed[0]
	b.hear(fill(n, "E1", n.Qty, n.Qty))
	if o := b.order(n.ID); o.Status != orders.StatusFilled {
		t.Errorf("%+v, want it filled", o)
	}
}

func TestCancelThatCrossesLastFillLeavesNoDoubt(t *testing.T) {
	b := checkedBench(t, 1)
	n := b.wire.placed[0]
	b.handle(orders.CancelOrder{ID: n.ID})
	b.hear(fill(n, "E1", n.Qty, n.Qty))
	b.hear(orders.CancelReject{ID: b.wire.cancelled[0].ID, Status: orders.StatusRejected, Reason: orders.ReasonUnknownOrder})
	if o := b.order(n.ID); !o.Closed || b.saw(orders.EventUnknown) {
		t.Errorf("%+v, want it filled and never UNKNOWN", o)
	}
}

func TestAbsenceDoesNotExcuseMissingFill(t *testing.T) {
	b := checkedBench(t, 1)
	r := fill(b.wire.placed[0], "E2", 4*market.Unit, 0)
	r.Type, r.Status, r.Leaves = orders.ExecCanceled, orders.StatusCanceled, 0
	b.hear(r)
	b.denyAll(3)
	if o := b.order(r.ID); o.Status != orders.StatusUnknown {
		t.Errorf("%+v, want it UNKNOWN: 4 executed without a fill report", o)
	}
}

func TestLostMessageStartsReconciliation(t *testing.T) {
	for _, in := range []orders.Inbound{orders.Missed{Why: "reset"}, orders.Garbled("unheard-of")} {
		b := checkedBench(t, 1)
		b.hear(in)
		if s := b.manager.Status(); s.ListWhole || s.Unknown != 1 {
			t.Errorf("%T: %+v, want a list outstanding and the order UNKNOWN", in, s)
		}
		b.denyAll(3)
		b.commit()
		b.restart()
		if b.manager.Machine().Unknown() != 1 {
			t.Errorf("%T: absence ended an order whose fill may have been the lost message", in)
		}
	}
}

func TestReservedIDsNeedPositionsOrOperatorAfterLostMessages(t *testing.T) {
	for _, operator := range []bool{false, true} {
		b := newBench(t)
		b.wrap = func(p orders.Deps) orders.Deps { p.PositionsEvery, p.Block = time.Second, 4; return p }
		b.restart()
		b.commit()
		b.restart()
		for _, in := range []orders.Inbound{
			orders.Link{Event: orders.LinkLogon},
			orders.Missed{},
			orders.Link{Event: orders.LinkReplayed},
			orders.MassEnd{},
			orders.PositionsUnavailable{},
		} {
			b.hear(in)
		}
		b.risk.Now.Mono += int64(3 * time.Second)
		for _, of := range b.manager.Machine().InDoubt() {
			b.hear(orders.Absent(of.ID))
		}
		b.venueHolds(5)
		b.hear(orders.MassEnd{})
		s := b.manager.Status()
		if s.Session != "reconciling" || s.Reserved != 4 || len(s.Differing) != 1 {
			t.Fatalf("%+v, want 4 IDs as one difference", s)
		}
		if operator {
			b.handle(orders.AcceptDifference{Accept: orders.Accept{Difference: s.Differing[0].Number, By: "ann", Why: "checked"}})
		} else {
			b.venueHolds(0)
		}
		b.handle(orders.Reconcile{})
		b.hear(orders.MassEnd{})
		if s := b.manager.Status(); s.Session != "open" || s.Reserved != 0 || len(s.Differing) != 0 {
			t.Errorf("operator %t: %+v, want it open", operator, s)
		}
	}
}

func TestMismatchSurvivesRestartAndCheckpoint(t *testing.T) {
	b := checkedBench(t, 0)
	b.venueHolds(11)
	b.venueHolds(11)
	for range 2 {
		b.commit()
		b.restart()
		for _, in := range []orders.Inbound{
			orders.Link{Event: orders.LinkLogon},
			orders.Link{Event: orders.LinkReplayed},
			orders.MassEnd{},
			orders.PositionReport{Superseded: true},
			orders.PositionsUnavailable{},
		} {
			b.hear(in)
		}
		if b.place(1); b.last().Reason != "BREAK" {
			t.Fatalf("%+v, want the order refused", b.last())
		}
		b.commit()
		if err := writeCheckpoint(b.log, b.folded(), 4096, b.commit); err != nil {
			t.Fatal(err)
		}
	}
	b.venueHolds(0)
	b.commit()
	if b.restart(); b.manager.Status().PositionCheck.State == orders.PositionsMismatch {
		t.Error("a cleared mismatch came back")
	}
}

func TestEqualPositionDoesNotSettleOffsettingOrders(t *testing.T) {
	b := checkedBench(t, 1)
	sell := b.wire.placed[0]
	sell.ID, sell.Side = "DESK7", market.Sell
	b.wire.placed = append(b.wire.placed, sell)
	b.acknowledgeAll()
	b.denyAll(2)
	b.venueHolds(0)
	if b.venueHolds(0); b.manager.Machine().Unknown() != 2 {
		t.Error("settled a buy and a sell that may both have been filled")
	}
}

func TestConfiguredResetIsNoSecondTakeover(t *testing.T) {
	for _, configured := range []bool{false, true} {
		b := checkedBench(t, 0)
		b.manager.Machine().Step(0, orders.TakeOver{Number: 1})
		b.manager.Machine().Step(0, orders.Inherit{})
		b.hear(orders.Link{Event: orders.LinkLogon})
		if configured {
			b.hear(orders.Missed{})
		}
		b.hear(orders.Link{Origin: orders.Origin{Seq: 1}, Event: orders.LinkReplayed})
		if b.manager.Status().Heir == configured {
			t.Errorf("configured reset %t: takeover %t", configured, b.manager.Status().Heir)
		}
	}
}

func TestDropCopyResetKeepsUnconfirmedFillsInDispute(t *testing.T) {
	for name, settle := range map[string]func(b *bench, number uint64){
		"position report": func(b *bench, _ uint64) { b.venueHolds(1) },
		"operator": func(b *bench, number uint64) {
			b.handle(orders.AcceptDifference{Accept: orders.Accept{Difference: number, By: "ann", Why: "statement"}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, want := range []risk.Mode{risk.Open, risk.Closed} {
				b := checkedBench(t, 1, func(p *orders.Deps) { p.DropCopy = true })
				n := b.wire.placed[0]
				b.hear(fill(n, "E1", market.Unit, market.Unit))
				b.venueHolds(1) // without a reset, only the copy can confirm
				b.handle(orders.Copied{In: orders.Missed{Reset: true}})
				b.venueHolds(0)
				b.stands(look, risk.Closed)
				breaks := b.manager.Status().Differing
				if len(breaks) != 1 {
					t.Fatalf("breaks: %v, want one", breaks)
				}
				b.handle(orders.AcceptDifference{Accept: orders.Accept{Difference: breaks[0].Number}}) // unsigned
				b.stands(look, risk.Closed)
				if want == risk.Closed { // a fill that only the copy reported cannot be settled
					b.copies(fill(n, "E2", 2*market.Unit, market.Unit))
					b.handle(orders.Copied{In: orders.Missed{Reset: true}})
				}
				settle(b, breaks[0].Number)
				b.stands(look, want)
				b.commit()
				b.restart()
			}
		})
	}
}

func TestFillsInTransitAreNoMismatch(t *testing.T) {
	b := checkedBench(t, 1)
	n := b.wire.placed[0]
	for i, got := range []orders.PositionState{
		b.venueHolds(0, fill(n, "E1", market.Unit, market.Unit)), // the fill overtakes the reply
		b.venueHolds(1, fill(n, "E2", 2*market.Unit, market.Unit)),
		b.venueHolds(3), // the reply overtakes the fill
		b.venueHolds(3, fill(n, "E3", 3*market.Unit, market.Unit)),
	} {
		if got == orders.PositionsMismatch {
			t.Errorf("comparison %d is a mismatch", i)
		}
	}
	if got := b.venueHolds(3, orders.PositionsUnavailable{}); got != orders.PositionsUnverified {
		t.Errorf("positions are %s after a rejected request", got)
	}
}

func TestPacedCancelSurvivesReconnect(t *testing.T) {
	b := checkedBench(t, 2)
	b.acknowledgeAll()
	b.handle(orders.CancelAll{})
	if len(b.wire.cancelled) != 1 {
		t.Fatalf("%d cancels at a rate of 1", len(b.wire.cancelled))
	}
	b.hear(orders.Link{Event: orders.LinkLogout})
	b.hear(orders.Link{Event: orders.LinkLogon})
	b.tickAfter(time.Second)
	if c := b.wire.cancelled; len(c) != 2 || c[1].Orig != b.wire.placed[1].ID {
		t.Errorf("cancels %+v, want one for each order", c)
	}
}

func TestOrderWithdrawnInGatewayEndsAtOnce(t *testing.T) {
	b := checkedBench(t, 1)
	id := b.wire.placed[0].ID
	b.wire.refuse = orders.ErrWithdrawn
	b.handle(orders.CancelOrder{ID: id})
	b.tickAfter(time.Minute)
	if o := b.order(id); !o.Closed || o.Reason != orders.ReasonUnsent || b.saw(orders.EventUnknown) || len(b.wire.cancelled) != 1 {
		t.Errorf("%+v after %d cancels, want it unsent and never UNKNOWN", o, len(b.wire.cancelled))
	}
}

func TestOneLaggingReportDoesNotReleaseForgottenOrder(t *testing.T) {
	b := checkedBench(t, 1)
	b.acknowledgeAll()
	b.denyAll(2)
	if b.venueHolds(0); b.manager.Machine().Unknown() != 1 {
		t.Fatal("one report released the order")
	}
	b.venueHolds(10)
	b.venueHolds(10)
	if o := b.order(b.wire.placed[0].ID); o.Status != orders.StatusFilled {
		t.Errorf("%+v, want it filled", o)
	}
}

func TestOnlyRejectOpensAccountWithoutFirstPositions(t *testing.T) {
	for _, garbled := range []bool{false, true} {
		b := newBench(t)
		b.wrap = func(p orders.Deps) orders.Deps { p.PositionsEvery = time.Second; return p }
		b.restart()
		for _, in := range []orders.Inbound{
			orders.Link{Event: orders.LinkLogon},
			orders.Link{Event: orders.LinkReplayed},
			orders.MassEnd{},
			orders.PositionsUnavailable{Garbled: garbled},
		} {
			b.hear(in)
		}
		if why := b.manager.Status().PositionCheck.Why; strings.Contains(why, "does not open") != garbled {
			t.Errorf("garbled %t: positions are unverified because %q", garbled, why)
		}
	}
}
