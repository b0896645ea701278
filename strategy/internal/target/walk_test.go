package target

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/signed"
)

var targetSeed = flag.Uint64("target.seed", 1, "seed of the random walk of Target")

// machine is the state machine under test: a Target, or a mutant of one.
type machine interface {
	Set(qty market.Qty, price market.Price, s Situation) Move
	Next(s Situation) Move
	End(filled bool, s Situation) Move
}

// venue simulates a market with one order at a time, which fills in part or whole, is refused,
// expires, or ends some time after a cancel.
type venue struct {
	violation   string // the first invariant that was violated
	r           *rand.Rand
	w           machine
	requested   market.Qty // the latest target
	requestedAt int64
	failed      bool // its order has ended unfilled, and no target was set since
	now         int64
	position    market.Qty
	order       WorkingOrder
	holdReason  string
	cancelled   bool
}

func (v *venue) situation() Situation {
	return Situation{
		Now: v.now, TTL: int64(1e9), Position: v.position, Order: v.order, HoldReason: v.holdReason,
		Touch: Touch{Bid: market.Price(v.now)},
	}
}

func (v *venue) violate(format string, args ...any) {
	if v.violation == "" {
		v.violation = fmt.Sprintf(format, args...)
	}
}

func (v *venue) do(m Move) {
	switch m.Kind {
	case Amend:
		v.violation = "a target never amends its order"
	case Send:
		v.check(m)
		v.order = WorkingOrder{Side: m.Side, Leaves: m.Qty, Present: true}
	case Cancel:
		v.order.Closing, v.cancelled = true, true
	case Hold, BackOff, Lapse, Absorb, Remainder, Nothing:
	}
}

// check records the first invariant that the order m violates.
func (v *venue) check(m Move) {
	after := v.position + m.Qty*market.Qty(m.Side.Sign())
	switch {
	case v.order.Present:
		v.violate("a second order while %+v works", v.order)
	case v.holdReason != "":
		v.violate("sent while held as %q", v.holdReason)
	case m.Qty <= 0:
		v.violate("sent %v", m.Qty)
	case v.position != 0 && after != 0 && (after > 0) != (v.position > 0):
		v.violate("one leg from %v through zero to %v", v.position, after)
	case m.Reduce && signed.Abs(after) > signed.Abs(v.position):
		v.violate("marked reducing from %v to %v", v.position, after)
	case between(v.requested, v.position, after):
		v.violate("sent beyond the target %v: from %v to %v", v.requested, v.position, after)
	case v.now-v.requestedAt > int64(1e9):
		v.violate("sent for a request that is %d ns old", v.now-v.requestedAt)
	case v.failed:
		v.violate("tried again by itself")
	}
}

// between reports whether target lies strictly between from and to, so that an order would pass it.
func between(target, from, to market.Qty) bool {
	return from < target && target < to || to < target && target < from
}

func (v *venue) step() {
	v.now += v.r.Int64N(3e8)
	switch k := v.r.IntN(10); {
	case k < 3:
		v.set(market.Qty(v.r.IntN(7) - 3))
	case k < 6 && v.order.Present:
		q := min(v.order.Leaves, market.Qty(1+v.r.IntN(3)))
		v.position += q * market.Qty(v.order.Side.Sign())
		v.order.Leaves -= q
		if v.order.Leaves == 0 {
			v.finish(true)
		}
	case k < 7 && v.order.Present:
		v.finish(false)
	case k == 7:
		v.holdReason = [...]string{"", "", "gate", "book", "unknown"}[v.r.IntN(5)]
	default:
		if !v.order.Present {
			v.do(v.w.Next(v.situation()))
		}
	}
}

func (v *venue) set(qty market.Qty) {
	v.requested, v.requestedAt, v.failed = qty, v.now, false
	v.do(v.w.Set(qty, 0, v.situation()))
}

func (v *venue) finish(filled bool) {
	v.order = WorkingOrder{}
	v.failed = !filled && !v.cancelled
	if v.cancelled {
		v.cancelled = false
		v.do(v.w.Next(v.situation()))
		return
	}
	v.do(v.w.End(filled, v.situation()))
}

// walk applies random targets, fills, ends, slow cancels and hold reasons to new machines. It stops
// after 120,000 steps, or returns the first violation.
func walk(create func() machine) (violation string) {
	r := rand.New(rand.NewPCG(*targetSeed, 0))
	for range 2000 {
		v := &venue{w: create(), r: r}
		for range 60 {
			if v.step(); v.violation != "" {
				return v.violation
			}
		}
	}
	return ""
}

func TestTargetKeepsInvariantsUnderRandomInput(t *testing.T) {
	if violation := walk(func() machine { return &Target{} }); violation != "" {
		t.Errorf("-target.seed=%d: %s", *targetSeed, violation)
	}
}

// mutant is a Target with a planted fault.
type mutant struct {
	Target
	editSituation func(s Situation) Situation                    // changes its inputs
	editQty       func(qty market.Qty, s Situation) market.Qty   // changes the requested quantity
	editMove      func(w *Target, m Move, s Situation) Move      // changes its move
	end           func(w *Target, filled bool, s Situation) Move // replaces End
}

func (m *mutant) situation(s Situation) Situation {
	if m.editSituation != nil {
		s = m.editSituation(s)
	}
	return s
}

func (m *mutant) act(step Move, s Situation) Move {
	if m.editMove != nil {
		step = m.editMove(&m.Target, step, s)
	}
	return step
}

func (m *mutant) Set(qty market.Qty, price market.Price, s Situation) Move {
	if m.editQty != nil {
		qty = m.editQty(qty, s)
	}
	s = m.situation(s)
	return m.act(m.Target.Set(qty, price, s), s)
}

func (m *mutant) Next(s Situation) Move { s = m.situation(s); return m.act(m.Target.Next(s), s) }

func (m *mutant) End(filled bool, s Situation) Move {
	s = m.situation(s)
	if m.end != nil {
		return m.end(&m.Target, filled, s)
	}
	return m.act(m.Target.End(filled, s), s)
}

// A random walk that catches no planted fault would prove nothing.
func TestEveryTargetMutantViolatesInvariants(t *testing.T) {
	for name, c := range map[string]struct {
		mutant mutant
		want   string
	}{
		"no fault": {mutant{}, ""},
		"quantity taken as relative": {
			mutant{editQty: func(qty market.Qty, s Situation) market.Qty { return s.Position + qty }},
			"sent beyond the target",
		},
		"end not awaited": {mutant{editSituation: func(s Situation) Situation {
			if s.Order.Closing {
				s.Order = WorkingOrder{}
			}
			return s
		}}, "a second order"},
		"one-leg flip": {mutant{editMove: func(w *Target, m Move, s Situation) Move {
			if m.Kind == Send {
				m.Qty, m.Reduce = signed.Abs(w.Qty-s.Position), false
			}
			return m
		}}, "through zero"},
		"leaves forgotten": {mutant{editSituation: func(s Situation) Situation {
			if !s.Order.Closing {
				s.Order = WorkingOrder{}
			}
			return s
		}}, "a second order"},
		"hold reason ignored": {
			mutant{editSituation: func(s Situation) Situation { s.HoldReason = ""; return s }}, "sent while held",
		},
		"TTL ignored": {
			mutant{editSituation: func(s Situation) Situation { s.TTL = 1e18; return s }}, "sent for a request",
		},
		"a retry by itself": {mutant{end: func(w *Target, _ bool, s Situation) Move {
			return w.End(true, s)
		}}, "tried again by itself"},
	} {
		t.Run(name, func(t *testing.T) {
			violation := walk(func() machine { m := c.mutant; return &m })
			if (violation == "") != (c.want == "") || !strings.Contains(violation, c.want) {
				t.Errorf("-target.seed=%d: the walk found %q, want %q", *targetSeed, violation, c.want)
			}
		})
	}
}

func TestTargetIsReachedWhenOrdersFill(t *testing.T) {
	for _, c := range []struct{ from, to market.Qty }{{0, 3}, {3, -2}, {-1, 1}, {5, 0}, {0, -4}} {
		v := &venue{w: &Target{}, r: rand.New(rand.NewPCG(1, 1)), position: c.from}
		v.set(c.to)
		legs := 0
		for v.order.Present {
			legs++
			v.position += v.order.Leaves * market.Qty(v.order.Side.Sign())
			v.finish(true)
		}
		wantLegs := 1
		if c.from != 0 && c.to != 0 && (c.from > 0) != (c.to > 0) {
			wantLegs = 2
		}
		if v.position != c.to || legs != wantLegs || v.violation != "" {
			t.Errorf("from %v to %v: position %v in %d legs, want %d; violation: %q",
				c.from, c.to, v.position, legs, wantLegs, v.violation)
		}
	}
}

func TestTargetRules(t *testing.T) {
	at := func(now int64) Situation { return Situation{Now: now, TTL: 1e9, Touch: Touch{Bid: 1, Ask: 2}} }
	t.Run("the same target again changes nothing", func(t *testing.T) {
		var w Target
		w.Set(2, 0, at(0))
		s := at(1)
		s.Order = WorkingOrder{Side: market.Buy, Leaves: 2, Present: true}
		if m := w.Set(2, 0, s); m.Kind != Nothing {
			t.Fatalf("move %+v, want nothing", m)
		}
	})
	t.Run("a target held past its time to live lapses", func(t *testing.T) {
		var w Target
		s := at(0)
		s.HoldReason = "gate"
		if m := w.Set(2, 0, s); m.Kind != Hold || m.Reason != "gate" {
			t.Fatalf("move %+v, want held by the gate", m)
		}
		if m := w.Next(s); m.Kind != Nothing {
			t.Fatalf("move %+v, want only one report", m)
		}
		if m := w.Next(at(1e9 + 1)); m.Kind != Lapse {
			t.Fatalf("move %+v, want lapsed", m)
		}
		if m := w.Next(at(2e9)); m.Kind != Nothing {
			t.Fatalf("move %+v after the lapse, want nothing", m)
		}
	})
	t.Run("a target that ended unfilled is absorbed until something changes", func(t *testing.T) {
		var w Target
		w.Set(2, 0, at(0))
		w.End(false, at(10))
		if m := w.Set(2, 0, at(20)); m.Kind != Absorb {
			t.Fatalf("move %+v, want absorbed", m)
		}
		moved := at(20)
		moved.Touch.Bid++
		if m := w.Set(2, 0, moved); m.Kind != Send {
			t.Fatalf("move %+v at another price, want sent", m)
		}
		w = Target{}
		w.Set(2, 0, at(0))
		w.End(false, at(10))
		if m := w.Set(2, 0, at(10+RetryAfter)); m.Kind != Send {
			t.Fatalf("move %+v after 250 ms, want sent", m)
		}
	})
	t.Run("a working order that is too large is cancelled and its end awaited", func(t *testing.T) {
		var w Target
		w.Set(5, 0, at(0))
		s := at(1)
		s.Order = WorkingOrder{Side: market.Buy, Leaves: 5, Present: true}
		if m := w.Set(1, 0, s); m.Kind != Cancel {
			t.Fatalf("move %+v, want a cancel", m)
		}
		s.Order.Closing = true
		if m := w.Next(s); m.Kind != Nothing {
			t.Fatalf("move %+v while closing, want to wait", m)
		}
		if m := w.Next(at(2)); m.Kind != Send || m.Qty != 1 {
			t.Fatalf("move %+v after the end, want an order for the new target", m)
		}
	})
}

// Only the reason late pages for the purchase of a Rebalance whose sales have gone ahead.
func TestPurchaseOfALateRebalanceEndsAsLateBeyondItsBound(t *testing.T) {
	for _, c := range []struct {
		call Call
		want string
	}{
		{Call{Switches: true, Mark: 100}, request.EndedLate},
		{Call{Switches: true}, request.HeldPrice},
		{Call{Mark: 100}, request.HeldPrice},
		{Call{Switches: true, Mark: 100, Within: Bounds{50, time.Minute}}, request.HeldPrice},
	} {
		var w Target
		var s Situation
		w.Call, w.started = c.call, 1
		s.Now, s.Wall = int64(time.Hour), market.Timestamp(time.Hour)
		if got := w.EndReason(true, request.HeldPrice, &s); got != c.want {
			t.Errorf("%+v ends as %q, want %q", c.call, got, c.want)
		}
	}
}
