package orders_test

import (
	"errors"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// elsewhere starts the process again after another node has had the account.
func (b *bench) elsewhere(takeover uint64) {
	b.wrap = func(p orders.Deps) orders.Deps {
		p.Risk = func(m risk.Message) { _ = b.risk.Desk.Tell(m) }
		p.Takeover, p.Heir = takeover, func(market.Instrument) string { return strategy }
		return p
	}
	b.restart()
	b.wire.cancelled, b.wire.asked = nil, nil
	b.hear(orders.Link{Event: orders.LinkLogon})
	b.hear(orders.Link{Event: orders.LinkReplayed})
}

func (b *bench) isOpen() bool {
	b.risk.Pass(200 * time.Millisecond)
	mode, _ := b.risk.Desk.Mode(account, b.risk.Now)
	return mode == risk.Open
}

func TestTakeoverOpensAfterCancelsAndPositionReport(t *testing.T) {
	b := newBench(t)
	b.place(1)
	b.commit()
	n := b.wire.placed[0]
	b.hear(fill(n, "E1", n.Qty, n.Qty)) // 10 long, and then the node is given up
	b.commit()

	b.elsewhere(7)
	theirs := stranger(orders.StatusPartFilled, "0") // an order of the node before, of which 2 have executed
	theirs.ID = otherNodesID
	theirs.Type, theirs.Cum, theirs.Leaves, theirs.Price, theirs.Avg, theirs.HasAvg = orders.ExecStatus, 2*market.Unit, 3*market.Unit, 50*1e9, 50*1e9, true
	b.hear(orders.Found(theirs))
	b.hear(orders.MassEnd{Count: 1})
	if len(b.wire.cancelled) != 1 || b.wire.cancelled[0].OrderID != theirs.OrderID {
		t.Fatalf("cancelled %+v, want the order of the node before", b.wire.cancelled)
	}
	b.handle(orders.AskPositions{})
	if len(b.wire.asked) != 1 || b.isOpen() {
		t.Fatalf("with an order at work: asked %+v, open %v", b.wire.asked, b.isOpen())
	}
	over := theirs
	over.Type, over.ExecID, over.Status, over.Leaves = orders.ExecCanceled, "E9", orders.StatusCanceled, 0
	b.hear(over)
	b.handle(orders.AskPositions{})
	if q := b.wire.asked[len(b.wire.asked)-1]; !q.Positions || b.isOpen() {
		t.Fatalf("when nothing works: asked %+v, open %v", q, b.isOpen())
	}
	b.hear(orders.PositionReport{Instrument: acme, Qty: -3 * market.Unit, Price: 51 * 1e9, Total: 1})
	if got := b.manager.Machine().PositionsOf(strategy); len(got) != 1 || got[0].Qty != -3*market.Unit {
		t.Errorf("the strategy holds %v, want 3 short", got)
	}
	if got := b.manager.Machine().Positions(); len(got) != 1 || got[0].Qty != -3*market.Unit {
		t.Errorf("the account holds %v, want 3 short", got)
	}
	if n := b.told.deeds[risk.Executed]; n != 0 { // a strategy that trades too often is latched
		t.Errorf("%d executions were counted of what was taken over, want none", n)
	}
	if !b.isOpen() {
		t.Error("the account is not open")
	}
	b.commit()

	held := b.manager.Machine().Digest()
	b.elsewhere(7) // the same takeover: the journal knows all of it
	if b.told.taken != 1 {
		t.Errorf("the gate was told %d times to go on with the day of the node before, want once", b.told.taken)
	}
	b.hear(orders.MassEnd{})
	b.handle(orders.AskPositions{})
	if b.manager.Machine().Digest() != held || len(b.wire.asked) != 1 || !b.isOpen() {
		t.Errorf("after a restart: asked %+v, open %v", b.wire.asked, b.isOpen())
	}
	b.elsewhere(9) // another one
	b.hear(orders.MassEnd{})
	if b.isOpen() {
		t.Error("the account is open after another takeover, and nobody has asked what it holds")
	}
	b.handle(orders.AskPositions{})
	b.hear(orders.PositionReport{})
	if got := b.manager.Machine().Positions(); len(got) != 0 && got[0].Qty != 0 || !b.isOpen() {
		t.Errorf("the account holds %v, want nothing, and to be open", got)
	}
}

func TestTakeoverStaysClosedWithoutOrderList(t *testing.T) {
	b := newBench(t)
	b.elsewhere(7)
	others := b.wrap
	b.wrap = func(p orders.Deps) orders.Deps {
		p = others(p)
		p.Options.NoMassStatus = true
		return p
	}
	b.restart()
	b.logon()
	b.handle(orders.AskPositions{})
	b.hear(orders.PositionReport{})
	if b.isOpen() {
		t.Error("the account is open, and nobody knows what works for it")
	}
}

// TestTakeoverCancelsOrdersWhileDiskHangs is P7 for an account that another node had: its session
// is taken without a journal.
func TestTakeoverCancelsOrdersWhileDiskHangs(t *testing.T) {
	onVirtualTime(t, func(h *house) {
		h.open()
		h.slow.Store(true)
		h.taken.Store(7)
		h.crash("orders")
		h.until("a desk that closes", func() bool { return errors.Is(h.account.Status().Partial, orders.ErrUnsettled) })
		h.until("its session", func() bool { return h.account.Status().Session != "down" })
		if next := h.ear.NextIn("S1"); h.ear.Takeover != 7 || next != 1 {
			t.Errorf("the session goes on at %d, by takeover %d, want it begun anew by the 7th", next, h.ear.Takeover)
		}
		h.slow.Store(false)
		h.open()
	})
}

// TestFillDuringPositionRequestIsNotCountedTwice: an answer that was given before an execution, and
// comes after it, says nothing.
func TestFillDuringPositionRequestIsNotCountedTwice(t *testing.T) {
	b := newBench(t)
	b.commit()
	b.elsewhere(7)
	b.hear(orders.MassEnd{})
	b.handle(orders.AskPositions{})
	late := stranger(orders.StatusFilled, "E1")
	late.Type, late.Cum, late.Leaves, late.LastQty, late.LastPx = orders.ExecTrade, late.Qty, 0, late.Qty, 50*1e9
	b.hear(late)
	b.handle(orders.AskPositions{}) // nothing has come yet
	for _, held := range []market.Qty{0, 5 * market.Unit} {
		if b.isOpen() {
			t.Fatal("the account is open")
		}
		r := orders.PositionReport{Instrument: acme, Qty: held, Price: 50 * 1e9, Total: 1}
		if held == 0 {
			r = orders.PositionReport{}
		}
		b.hear(r)
		b.handle(orders.AskPositions{})
	}
	b.hear(orders.PositionReport{Instrument: acme, Qty: 5 * market.Unit, Price: 50 * 1e9, Total: 1})
	if got := b.manager.Machine().Positions(); len(got) != 1 || got[0].Qty != 5*market.Unit || !b.isOpen() {
		t.Errorf("the account holds %v, open %v, want 5 long", got, b.isOpen())
	}
}

// TestContradictoryReportsDoNotCompleteTakeover reports the position in one of two instruments, and
// then that the account has no positions.
func TestContradictoryReportsDoNotCompleteTakeover(t *testing.T) {
	b := newBench(t)
	b.commit()
	b.elsewhere(7)
	b.hear(orders.MassEnd{})
	b.handle(orders.AskPositions{})
	b.hear(orders.PositionReport{Instrument: acme, Qty: market.Unit, Price: 50 * 1e9, Total: 2})
	b.hear(orders.PositionReport{})
	if b.isOpen() {
		t.Errorf("the account is open, and holds %v", b.manager.Machine().Positions())
	}
}

// TestDropCopyNeedNotConfirmFillsBeforeTakeover fills an order while another node owns the account.
// The drop copy session starts afresh and never reports that fill.
func TestDropCopyNeedNotConfirmFillsBeforeTakeover(t *testing.T) {
	b, n := copyBench(t)
	b.commit()
	copied := b.wrap
	b.wrap = func(p orders.Deps) orders.Deps {
		p.Takeover = 7
		return copied(p)
	}
	b.restart()
	b.connect()
	state := fill(n, "0", n.Qty, 0)
	state.Type = orders.ExecStatus
	b.hear(orders.Found(state))
	b.hear(orders.CancelReject{ID: b.wire.cancelled[0].ID, Status: orders.StatusFilled})
	b.handle(orders.AskPositions{})
	b.hear(orders.PositionReport{Instrument: acme, Qty: n.Qty, Price: n.Price, Total: 1})
	if b.manager.Status().Heir {
		t.Fatal("the takeover has not ended")
	}
	b.stands(2*time.Second, risk.Open)
}

// TestBustInvalidatesPendingPositionReport: nobody knows whether the answer has it.
func TestBustInvalidatesPendingPositionReport(t *testing.T) {
	b := newBench(t)
	b.commit()
	b.elsewhere(7)
	b.hear(orders.MassEnd{})
	trade := stranger(orders.StatusFilled, "E1")
	trade.Type, trade.Cum, trade.Leaves, trade.LastQty, trade.LastPx = orders.ExecTrade, trade.Qty, 0, trade.Qty, 50*1e9
	b.hear(trade)
	b.handle(orders.AskPositions{})
	bust := trade
	bust.Type, bust.Status, bust.ExecID, bust.ExecRef, bust.Cum = orders.ExecBust, orders.StatusCanceled, "E2", "E1", 0
	b.hear(bust)
	bust.Type, bust.ExecID = orders.ExecStatus, "0"
	b.hear(orders.Found(bust))
	b.hear(orders.PositionReport{Instrument: acme, Qty: trade.Qty, Price: 50 * 1e9, Total: 1})
	b.handle(orders.AskPositions{})
	b.hear(orders.PositionReport{})
	if got := b.manager.Machine().Positions(); len(got) != 0 && got[0].Qty != 0 || !b.isOpen() {
		t.Errorf("the account holds %v, open %v, want nothing", got, b.isOpen())
	}
}
