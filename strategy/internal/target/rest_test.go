package target

import (
	"flag"
	"math/rand/v2"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/request"
)

var restSeed = flag.Uint64("rest.seed", 1, "seed of the random walk of Rest")

// bookSide simulates one side of a market for a resting order, which fills in part or whole, is
// refused, expires, or ends some time after a cancel.
type bookSide struct {
	t          *testing.T
	r          *rand.Rand
	w          Rest
	now        int64
	order      WorkingOrder
	holdReason string
	other      bool // another goal has an order there
	cancelled  bool
	sent       int
}

func (v *bookSide) situation() Situation {
	return Situation{
		Now: v.now, TTL: 1e9, Order: v.order, HoldReason: v.holdReason, Bought: v.other,
		Touch: Touch{Bid: market.Price(v.now / 1e9)},
	}
}

func (v *bookSide) do(m Move) {
	switch m.Kind {
	case Amend:
		if !v.order.Present || v.order.Closing || m.Qty != v.w.Qty || m.Price != v.w.Price {
			v.t.Fatalf("amended %+v to %+v, want an open order and the terms of %+v", v.order, m, v.w)
		}
		v.order.Qty, v.order.Leaves, v.order.Price = m.Qty, m.Qty, m.Price
	case Send:
		v.sent++
		switch {
		case v.order.Present:
			v.t.Fatalf("a second order while %+v works", v.order)
		case v.holdReason != "" || v.other:
			v.t.Fatalf("sent while held as %q, another goal's order there: %t", v.holdReason, v.other)
		case m.Qty != v.w.Qty || m.Price != v.w.Price || m.Side != market.Buy || m.Qty == 0:
			v.t.Fatalf("sent %+v, want the request: %+v", m, v.w)
		case v.now-v.w.requested > 1e9:
			v.t.Fatalf("sent %d ns after the request, want at most the time to live", v.now-v.w.requested)
		}
		v.order = WorkingOrder{Side: m.Side, Qty: m.Qty, Leaves: m.Qty, Price: m.Price, Present: true}
	case Cancel:
		if v.order.Closing || (v.order.Qty == v.w.Qty && v.order.Price == v.w.Price) {
			v.t.Fatalf("cancelled %+v, which fits %+v or is closing", v.order, v.w)
		}
		v.order.Closing, v.cancelled = true, true
	case Hold, BackOff, Lapse, Absorb, Remainder, Nothing:
	}
}

func (v *bookSide) step() {
	v.now += v.r.Int64N(3e8)
	switch k := v.r.IntN(10); {
	case k < 4:
		v.do(v.w.Set(market.Price(100+v.r.IntN(3)), market.Qty(v.r.IntN(3)), v.situation()))
	case k < 6 && v.order.Present:
		v.order.Leaves -= min(v.order.Leaves, market.Qty(1+v.r.IntN(2)))
		if v.order.Leaves == 0 {
			v.finish(true)
		}
	case k < 7 && v.order.Present:
		v.finish(false)
	case k == 7:
		v.holdReason = [...]string{"", "", "gate", "book", "unknown"}[v.r.IntN(5)]
		v.other = v.r.IntN(4) == 0
	default:
		v.do(v.w.Next(v.situation()))
	}
}

func (v *bookSide) finish(filled bool) {
	v.order = WorkingOrder{}
	if v.cancelled {
		v.cancelled = false
		v.do(v.w.Next(v.situation()))
		return
	}
	v.do(v.w.End(filled, v.situation()))
	if v.order.Present {
		v.t.Fatal("an order followed an end by itself")
	}
}

func TestRestKeepsInvariantsUnderRandomInput(t *testing.T) {
	t.Logf("-rest.seed %d", *restSeed)
	r := rand.New(rand.NewPCG(*restSeed, 0))
	sent := 0
	for range 2000 {
		v := &bookSide{t: t, r: r, w: Rest{Side: market.Buy}}
		for range 60 {
			v.step()
		}
		sent += v.sent
	}
	if sent < 5000 {
		t.Fatalf("%d orders were sent in 120,000 steps, want at least 5,000", sent)
	}
}

func TestRestRules(t *testing.T) {
	at := func(now int64) Situation { return Situation{Now: now, TTL: 1e9, Touch: Touch{Bid: 1, Ask: 2}} }
	working1 := WorkingOrder{Side: market.Buy, Qty: 2, Leaves: 2, Price: 100, Present: true}
	want := func(t *testing.T, m Move, k moveKind) {
		t.Helper()
		if m.Kind != k {
			t.Fatalf("move %+v, want kind %d", m, k)
		}
	}
	t.Run("the same again changes nothing, also when a part is filled", func(t *testing.T) {
		w := Rest{Side: market.Buy}
		want(t, w.Set(100, 2, at(0)), Send)
		s := at(1)
		s.Order = working1
		s.Order.Leaves = 1
		want(t, w.Set(100, 2, s), Nothing)
	})
	t.Run("another price waits for the end of the order before it", func(t *testing.T) {
		w := Rest{Side: market.Buy}
		want(t, w.Set(100, 2, at(0)), Send)
		s := at(1)
		s.Order = working1
		want(t, w.Set(101, 2, s), Amend)
		s.Order.Closing = true
		want(t, w.Set(102, 2, s), Nothing)
		if m := w.Next(at(2)); m.Kind != Send || m.Price != 102 {
			t.Fatalf("move %+v after the end, want the last price sent", m)
		}
	})
	t.Run("a quantity of 0 cancels the order even while orders are held", func(t *testing.T) {
		w := Rest{Side: market.Buy}
		want(t, w.Set(100, 2, at(0)), Send)
		s := at(1)
		s.Order, s.HoldReason = working1, "gate"
		want(t, w.Set(0, 0, s), Cancel)
	})
	t.Run("an order filled whole is followed by another only when it is requested again", func(t *testing.T) {
		w := Rest{Side: market.Buy}
		want(t, w.Set(100, 2, at(0)), Send)
		want(t, w.End(true, at(1)), Nothing)
		want(t, w.Next(at(2)), Nothing)
		want(t, w.Set(100, 2, at(3)), Send)
	})
	t.Run("a refusal is absorbed until the market moves or 250 ms have passed", func(t *testing.T) {
		w := Rest{Side: market.Buy}
		want(t, w.Set(100, 2, at(0)), Send)
		want(t, w.End(false, at(1)), Nothing)
		want(t, w.Set(100, 2, at(2)), Absorb)
		want(t, w.Set(100, 2, at(1+RetryAfter)), Send)
	})
	t.Run("a held request lapses after its time to live", func(t *testing.T) {
		w := Rest{Side: market.Buy}
		s := at(0)
		s.Bought = true
		if m := w.Set(100, 2, s); m.Kind != Hold || m.Reason != request.HeldMixed {
			t.Fatalf("move %+v, want held behind the other order on the side", m)
		}
		want(t, w.Next(s), Nothing)
		want(t, w.Next(at(1e9+1)), Lapse)
		want(t, w.Next(at(2e9)), Nothing)
	})
}
