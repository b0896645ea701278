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

// mind is what a venue asks for the next step: a want, or a mutant of one.
type mind interface {
	Set(qty market.Qty, price market.Price, s Situation) Move
	Next(s Situation) Move
	End(filled bool, s Situation) Move
}

// venue is the smallest market a want can meet: one order at a time, which fills in part or whole, is refused, ends, or
// ends late after a cancel.
type venue struct {
	broken   string // the first rule that was
	r        *rand.Rand
	w        mind
	asked    market.Qty // what was said last
	saidAt   int64
	over     bool // its order has ended unfilled, and nothing was said since
	now      int64
	position market.Qty
	order    WorkingOrder
	doubt    string
	own      bool
}

func (v *venue) look() Situation {
	return Situation{Now: v.now, Ttl: int64(1e9), Position: v.position, Order: v.order, HoldReason: v.doubt, Touch: Touch{Bid: market.Price(v.now)}}
}

func (v *venue) breaks(format string, args ...any) {
	if v.broken == "" {
		v.broken = fmt.Sprintf(format, args...)
	}
}

func (v *venue) do(m Move) {
	switch m.Kind {
	case Amend:
		v.broken = "a target never amends its order"
	case Send:
		v.judge(m)
		v.order = WorkingOrder{Side: m.Side, Leaves: m.Qty, Present: true}
	case Cancel:
		v.order.Closing, v.own = true, true
	case Hold, BackOff, Lapse, Absorb, Remainder, Nothing:
	}
}

// judge holds an order against the rules of Target.
func (v *venue) judge(m Move) {
	after := v.position + m.Qty*market.Qty(m.Side.Sign())
	switch {
	case v.order.Present:
		v.breaks("a second order while %+v works", v.order)
	case v.doubt != "":
		v.breaks("sent in doubt %q", v.doubt)
	case m.Qty <= 0:
		v.breaks("sent %v", m.Qty)
	case v.position != 0 && after != 0 && (after > 0) != (v.position > 0):
		v.breaks("one leg from %v through zero to %v", v.position, after)
	case m.Reduce && signed.Abs(after) > signed.Abs(v.position):
		v.breaks("marked reducing from %v to %v", v.position, after)
	case between(v.asked, v.position, after):
		v.breaks("sent beyond the want %v: from %v to %v", v.asked, v.position, after)
	case v.now-v.saidAt > int64(1e9):
		v.breaks("fired a wish that is %d ns old", v.now-v.saidAt)
	case v.over:
		v.breaks("tried again by itself")
	}
}

// between reports whether the want lies strictly between, so that the order would pass it.
func between(want, from, to market.Qty) bool {
	return from < want && want < to || to < want && want < from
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
		v.doubt = [...]string{"", "", "gate", "book", "unknown"}[v.r.IntN(5)]
	default:
		if !v.order.Present {
			v.do(v.w.Next(v.look()))
		}
	}
}

func (v *venue) set(qty market.Qty) {
	v.asked, v.saidAt, v.over = qty, v.now, false
	v.do(v.w.Set(qty, 0, v.look()))
}

func (v *venue) finish(filled bool) {
	v.order = WorkingOrder{}
	v.over = !filled && !v.own
	if v.own {
		v.own = false
		v.do(v.w.Next(v.look()))
		return
	}
	v.do(v.w.End(filled, v.look()))
}

// walk lets minds meet random wants, fills, ends, late cancels and doubts: 120,000 steps, or up to the first broken rule.
func walk(make func() mind) (broken string) {
	r := rand.New(rand.NewPCG(*targetSeed, 0))
	for range 2000 {
		v := &venue{w: make(), r: r}
		for range 60 {
			if v.step(); v.broken != "" {
				return v.broken
			}
		}
	}
	return ""
}

func TestTargetKeepsInvariantsUnderRandomInput(t *testing.T) {
	if broken := walk(func() mind { return &Target{} }); broken != "" {
		t.Errorf("-target.seed=%d: %s", *targetSeed, broken)
	}
}

// mutant is a want with a mistake in it.
type mutant struct {
	Target
	sees  func(s Situation) Situation                    // what it takes for the present
	hears func(qty market.Qty, s Situation) market.Qty   // what it takes for the want
	does  func(w *Target, m Move, s Situation) Move      // what it makes of a step
	ends  func(w *Target, filled bool, s Situation) Move // what it does at an end
}

func (m *mutant) look(s Situation) Situation {
	if m.sees != nil {
		s = m.sees(s)
	}
	return s
}

func (m *mutant) act(step Move, s Situation) Move {
	if m.does != nil {
		step = m.does(&m.Target, step, s)
	}
	return step
}

func (m *mutant) Set(qty market.Qty, price market.Price, s Situation) Move {
	if m.hears != nil {
		qty = m.hears(qty, s)
	}
	s = m.look(s)
	return m.act(m.Target.Set(qty, price, s), s)
}

func (m *mutant) Next(s Situation) Move { s = m.look(s); return m.act(m.Target.Next(s), s) }

func (m *mutant) End(filled bool, s Situation) Move {
	s = m.look(s)
	if m.ends != nil {
		return m.ends(&m.Target, filled, s)
	}
	return m.act(m.Target.End(filled, s), s)
}

// TestEveryTargetMutantViolatesInvariants says which rule finds each: a walk that finds none of
// them would prove nothing.
func TestEveryTargetMutantViolatesInvariants(t *testing.T) {
	for name, c := range map[string]struct {
		mutant mutant
		finds  string
	}{
		"a sound one": {mutant{}, ""},
		"delta instead of want": {
			mutant{hears: func(qty market.Qty, s Situation) market.Qty { return s.Position + qty }}, "sent beyond the want",
		},
		"end not awaited": {mutant{sees: func(s Situation) Situation {
			if s.Order.Closing {
				s.Order = WorkingOrder{}
			}
			return s
		}}, "a second order"},
		"one-leg flip": {mutant{does: func(w *Target, m Move, s Situation) Move {
			if m.Kind == Send {
				m.Qty, m.Reduce = signed.Abs(w.Qty-s.Position), false
			}
			return m
		}}, "through zero"},
		"leaves forgotten": {mutant{sees: func(s Situation) Situation {
			if !s.Order.Closing {
				s.Order = WorkingOrder{}
			}
			return s
		}}, "a second order"},
		"doubt forgotten":        {mutant{sees: func(s Situation) Situation { s.HoldReason = ""; return s }}, "sent in doubt"},
		"a want that never ends": {mutant{sees: func(s Situation) Situation { s.Ttl = 1e18; return s }}, "fired a wish"},
		"a retry by itself": {mutant{ends: func(w *Target, _ bool, s Situation) Move {
			return w.End(true, s)
		}}, "tried again by itself"},
	} {
		t.Run(name, func(t *testing.T) {
			broken := walk(func() mind { m := c.mutant; return &m })
			if (broken == "") != (c.finds == "") || !strings.Contains(broken, c.finds) {
				t.Errorf("-target.seed=%d: the walk finds %q, want %q", *targetSeed, broken, c.finds)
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
		if v.position != c.to || legs != wantLegs || v.broken != "" {
			t.Errorf("from %v to %v: position %v in %d legs, want %d; broken: %q", c.from, c.to, v.position, legs, wantLegs, v.broken)
		}
	}
}

func TestTargetRules(t *testing.T) {
	at := func(now int64) Situation { return Situation{Now: now, Ttl: 1e9, Touch: Touch{Bid: 1, Ask: 2}} }
	t.Run("the same want again changes nothing", func(t *testing.T) {
		var w Target
		w.Set(2, 0, at(0))
		s := at(1)
		s.Order = WorkingOrder{Side: market.Buy, Leaves: 2, Present: true}
		if m := w.Set(2, 0, s); m.Kind != Nothing {
			t.Fatalf("move %+v, want nothing", m)
		}
	})
	t.Run("a want held past its time to live lapses", func(t *testing.T) {
		var w Target
		s := at(0)
		s.HoldReason = "gate"
		if m := w.Set(2, 0, s); m.Kind != Hold || m.Reason != "gate" {
			t.Fatalf("move %+v, want held by the gate", m)
		}
		if m := w.Next(s); m.Kind != Nothing {
			t.Fatalf("move %+v, want to be told once", m)
		}
		if m := w.Next(at(1e9 + 1)); m.Kind != Lapse {
			t.Fatalf("move %+v, want lapsed", m)
		}
		if m := w.Next(at(2e9)); m.Kind != Nothing {
			t.Fatalf("move %+v after the lapse, want nothing", m)
		}
	})
	t.Run("a want that ended unfilled is absorbed until something changes", func(t *testing.T) {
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
			t.Fatalf("move %+v after the end, want the new want sent", m)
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
