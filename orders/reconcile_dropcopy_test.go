package orders_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// copyBench is a desk with a drop copy that may differ for a second, and one order of 10 that works.
func copyBench(t *testing.T) (*bench, orders.New) {
	b := newBench(t)
	b.wrap = func(p orders.Deps) orders.Deps {
		p.DropCopy, p.BreakAfter = true, time.Second
		return p
	}
	b.restart()
	b.connect()
	b.place(1)
	b.commit()
	n := b.wire.placed[0]
	b.hear(newReport(n))
	b.copies(newReport(n))
	return b, n
}

func (b *bench) copies(r orders.Report) { b.handle(orders.Copied{In: r}) }

// stands looks so much later, and wants what the drop copy leaves open.
func (b *bench) stands(after time.Duration, want risk.Mode) {
	b.t.Helper()
	b.pass(after)
	b.handle(orders.Tick{})
	if b.told.broke != want {
		b.t.Fatalf("after %v the drop copy leaves %v, want %v", after, b.told.broke, want)
	}
}

const look = 100 * time.Millisecond

func TestDropCopyAheadOfSessionSetsReduceOnly(t *testing.T) {
	b, n := copyBench(t)
	b.copies(fill(n, "t1", 4*market.Unit, 4*market.Unit))
	b.stands(0, risk.Open) // it may only have been the faster
	asked := len(b.wire.asked)
	b.stands(look, risk.ReduceOnly)
	if got := b.wire.asked[asked:]; len(got) != 1 || got[0].ID != n.ID {
		t.Errorf("asked for %v, want once for %s", got, n.ID)
	}
	b.hear(fill(n, "t1", 4*market.Unit, 4*market.Unit))
	b.stands(look, risk.Open)
}

func TestLaggingDropCopyClosesNothing(t *testing.T) {
	b, n := copyBench(t)
	for cum := market.Unit; cum <= 10*market.Unit; cum += market.Unit {
		r := fill(n, "t"+cum.String(), cum, market.Unit)
		b.hear(r)
		b.stands(look, risk.Open)
		b.copies(r)
	}
	b.stands(time.Minute, risk.Open)
}

func TestPersistentFillMismatchClosesAccount(t *testing.T) {
	for name, c := range map[string]struct {
		differ func(b *bench, n orders.New)
		mend   func(b *bench, n orders.New)
	}{
		"a fill that nobody reported": {
			func(b *bench, n orders.New) { b.copies(fill(n, "t1", market.Unit, market.Unit)) },
			func(b *bench, n orders.New) { b.hear(fill(n, "t1", market.Unit, market.Unit)) },
		},
		"a fill that the copy lacks": {
			func(b *bench, n orders.New) { b.hear(fill(n, "t1", market.Unit, market.Unit)) },
			func(b *bench, n orders.New) { b.copies(fill(n, "t1", market.Unit, market.Unit)) },
		},
		"an order that nobody knows": {
			func(b *bench, n orders.New) {
				n.ID, n.Qty = "STRANGE", market.Unit
				b.copies(fill(n, "t1", market.Unit, market.Unit))
			},
			func(b *bench, n orders.New) {
				n.ID, n.Qty = "STRANGE", market.Unit
				b.hear(fill(n, "t1", market.Unit, market.Unit))
			},
		},
		"a bust that nobody reported": {
			func(b *bench, n orders.New) {
				b.hear(fill(n, "t1", market.Unit, market.Unit))
				b.copies(fill(n, "t1", market.Unit, market.Unit))
				b.copies(busted(n))
			},
			func(b *bench, n orders.New) { b.hear(busted(n)) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			b, n := copyBench(t)
			c.differ(b, n)
			b.pass(time.Second - time.Nanosecond)
			b.handle(orders.Tick{})
			if b.told.broke == risk.Closed {
				t.Fatal("CLOSED before its time")
			}
			b.stands(time.Nanosecond, risk.Closed)
			c.mend(b, n)
			b.stands(look, risk.Open)
		})
	}
}

func busted(n orders.New) orders.Report {
	r := fill(n, "b1", 0, 0)
	r.Type, r.Status, r.ExecRef = orders.ExecBust, orders.StatusNew, "t1"
	return r
}

// TestReplayedDropCopyIsDeduplicated: the next incarnation hears the whole story, from its first
// chapter on.
func TestReplayedDropCopyIsDeduplicated(t *testing.T) {
	b, n := copyBench(t)
	var story []orders.Report
	for cum := market.Unit; cum <= 3*market.Unit; cum += market.Unit {
		story = append(story, fill(n, "t"+cum.String(), cum, market.Unit))
		b.hear(story[len(story)-1])
	}
	b.commit()
	b.restart()
	b.connect()
	for _, r := range story {
		r.PossDup = true
		b.copies(r)
		b.handle(orders.Tick{})
	}
	b.stands(time.Minute, risk.Open)
}

// TestIncompleteOrderListIsFlaggedAndRequestedLater: the desk says that it was, and asks nobody by
// itself.
func TestIncompleteOrderListIsFlaggedAndRequestedLater(t *testing.T) {
	b, _ := copyBench(t)
	b.handle(orders.Reconcile{})
	asked := len(b.wire.asked)
	b.hear(orders.MassEnd{Count: 7}) // and none of them came
	b.stands(look, risk.Open)
	if s := b.manager.Status(); !s.ListShort || len(b.wire.asked) != asked {
		t.Fatalf("the list is short: %v, and %d questions left since, want it said and none", s.ListShort, len(b.wire.asked)-asked)
	}
	var r orders.Rounds
	_, wait := r.Next(1, b.manager.Status(), 7)
	if m, _ := r.Next(1+int64(wait), b.manager.Status(), 7); m != (orders.Reconcile{}) {
		t.Errorf("then %T is sent, want another question for the list", m)
	}
}

func TestGarbledCopyDoesNotConfirmFills(t *testing.T) {
	b, n := copyBench(t)
	b.hear(fill(n, "t1", market.Unit, market.Unit))
	for range 2 { // before and after the account closes
		b.handle(orders.Copied{In: orders.Missed{Why: "bad checksum"}})
		b.stands(time.Second, risk.Closed)
	}
}
