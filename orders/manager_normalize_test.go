package orders_test

import (
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// workingOrder returns a day order for 10 that the venue has acknowledged.
func (b *bench) workingOrder() orders.New {
	b.place(1)
	b.commit()
	n := b.wire.placed[0]
	b.hear(newReport(n))
	return n
}

// dayEnd returns a report of n with the given type, status and executed quantity.
func dayEnd(n orders.New, t orders.ExecType, s orders.Status, cum market.Qty) orders.Report {
	r := newReport(n)
	r.ExecID, r.Type, r.Status, r.Cum, r.Leaves = t.String(), t, s, cum*market.Unit, 0
	return r
}

func TestEndOfDayReportClosesOrder(t *testing.T) {
	calculated := func(n orders.New, cum market.Qty) orders.Report {
		return dayEnd(n, orders.ExecCalculated, orders.StatusCalculated, cum)
	}
	status := func(n orders.New, s orders.Status, cum market.Qty) orders.Inbound {
		return orders.Found(dayEnd(n, orders.ExecStatus, s, cum))
	}
	for name, tt := range map[string]struct {
		rest func(n orders.New) []orders.Inbound // after a fill of 4
		want orders.Status
		cum  market.Qty
	}{
		"done for day, then calculated": {func(n orders.New) []orders.Inbound {
			return []orders.Inbound{dayEnd(n, orders.ExecDoneForDay, orders.StatusDoneForDay, 4), calculated(n, 4)}
		}, orders.StatusExpired, 4},
		"cancelled, then calculated": {func(n orders.New) []orders.Inbound {
			return []orders.Inbound{
				dayEnd(n, orders.ExecCanceled, orders.StatusCanceled, 4), calculated(n, 4), status(n, orders.StatusCalculated, 4),
			}
		}, orders.StatusCanceled, 4},
		"last fill lost": {func(n orders.New) []orders.Inbound {
			return []orders.Inbound{calculated(n, 10), status(n, orders.StatusCalculated, 10)}
		}, orders.StatusFilled, 10},
		"fill reported after the close": {func(n orders.New) []orders.Inbound {
			late := fill(n, "t2", 6*market.Unit, 2*market.Unit)
			late.Status, late.Leaves = orders.StatusDoneForDay, 0
			return []orders.Inbound{dayEnd(n, orders.ExecDoneForDay, orders.StatusDoneForDay, 4), late}
		}, orders.StatusExpired, 6},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			n := b.workingOrder()
			b.hear(fill(n, "t1", 4*market.Unit, 4*market.Unit))
			for _, in := range tt.rest(n) {
				b.hear(in)
			}
			b.commit()
			for range 2 {
				if o := b.order(n.ID); o.Status != tt.want || o.Cum != tt.cum*market.Unit || b.manager.Status().Live != 0 {
					t.Fatalf("order %+v, want it closed as %v with %d executed", o, tt.want, tt.cum)
				}
				b.restart()
			}
		})
	}
}

// Older releases journalled these reports unchanged, and left the order open.
func TestStatusReplyClosesOrderThatOldRecordsLeftOpen(t *testing.T) {
	for _, s := range []orders.Status{orders.StatusDoneForDay, orders.StatusCalculated} {
		b := newBench(t)
		n := b.workingOrder()
		r := dayEnd(n, map[bool]orders.ExecType{true: orders.ExecCalculated, false: orders.ExecDoneForDay}[s == orders.StatusCalculated], s, 0)
		b.manager.Machine().Step(b.risk.Now.Mono, r)
		if b.order(n.ID).Status != s {
			t.Fatalf("status %v, want the record to mean %v as before", b.order(n.ID).Status, s)
		}
		b.hear(orders.Found(dayEnd(n, orders.ExecStatus, s, 0)))
		if got := b.order(n.ID).Status; got != orders.StatusExpired || b.manager.Status().Live != 0 {
			t.Errorf("status %v after a reply of %v, want a closed order", got, s)
		}
	}
}

func TestTakeoverCancelsOnlyOrdersThatCanResume(t *testing.T) {
	b := newBench(t)
	b.elsewhere(7)
	ids := map[string]market.ClOrdID{"filled": "ZZ00001000000001", "day": "ZZ00001000000002", "gtc": "ZZ00001000000003"}
	listed := func(id string, s orders.Status, cum, leaves market.Qty) {
		r := dayEnd(orders.New{ID: ids[id], Instrument: acme, Side: market.Buy, Qty: 10 * market.Unit, Price: 50e9}, orders.ExecStatus, s, cum)
		r.OrderID, r.Leaves, r.Price = id, leaves*market.Unit, 50e9
		b.hear(orders.Found(r))
	}
	listed("filled", orders.StatusCalculated, 10, 0)
	listed("day", orders.StatusDoneForDay, 3, 0)
	listed("gtc", orders.StatusDoneForDay, 3, 7)
	b.hear(orders.MassEnd{Count: 3})
	if live := b.manager.Status().Live; live != 1 || len(b.wire.cancelled) != 1 || b.wire.cancelled[0].OrderID != "gtc" {
		t.Errorf("%d live orders and cancels %+v, want only the GTC order", live, b.wire.cancelled)
	}
}

func TestNewOrderIDSurvivesDropCopyAndCheckpoint(t *testing.T) {
	b, n := copyBench(t)
	first, second := fill(n, "t1", 4*market.Unit, 4*market.Unit), fill(n, "t2", 6*market.Unit, 2*market.Unit)
	restated := dayEnd(n, orders.ExecRestated, orders.StatusPartFilled, 4)
	restated.OrderID, restated.Leaves, second.OrderID = "new", 6*market.Unit, "new"
	reports := []orders.Report{first, restated, second}
	for _, r := range reports {
		b.hear(r)
	}
	for _, r := range reports {
		b.copies(r)
	}
	b.stands(20*look, risk.Open)

	m, err := b.manager.Machine().Checkpointed()
	if err != nil {
		t.Fatal(err)
	}
	o, _ := m.Order(orders.Ref{OrderID: "new"})
	if _, stale := m.Order(orders.Ref{OrderID: first.OrderID}); o.ID != n.ID || stale {
		t.Errorf("the new OrderID finds %q and the old one an order: %v, want %q and false", o.ID, stale, n.ID)
	}
}

func TestExecutionReportRejectsOnlyTheCancel(t *testing.T) {
	b := newBench(t)
	n := b.workingOrder()
	b.handle(orders.CancelOrder{ID: n.ID})
	reject := dayEnd(n, orders.ExecRejected, orders.StatusRejected, 0)
	reject.ID, reject.Orig = b.wire.cancelled[0].ID, n.ID
	b.hear(reject)
	if held := b.told.held[n.ID]; held != n.Qty {
		t.Errorf("%v is reserved after the reject, want %v", held, n.Qty)
	}
	b.hear(orders.Found(newReport(n)))
	if len(b.wire.cancelled) != 2 {
		t.Errorf("%d cancels, want another one for the working order", len(b.wire.cancelled))
	}
}

func TestRejectedOrderOfAnotherTraderCountsInMassStatus(t *testing.T) {
	b := newBench(t)
	b.restart()
	b.hear(orders.Link{Event: orders.LinkLogon})
	b.hear(orders.Link{Event: orders.LinkReplayed})
	b.hear(orders.Found(stranger(orders.StatusRejected, "0")))
	b.hear(orders.MassEnd{Count: 1})
	if !b.manager.Status().ListWhole {
		t.Error("the list counts as incomplete")
	}
}
