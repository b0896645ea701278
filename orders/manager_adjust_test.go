package orders_test

import (
	"fmt"
	"math"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

func (b *bench) adjust(a orders.Adjustment) (s orders.Signed) {
	b.t.Helper()
	a.Instrument, a.By, a.Why = acme, "ann", "statement"
	b.handle(orders.AdjustPosition{Adjustment: a, Reply: func(got orders.Signed) { s = got }})
	if s.LSN != 0 {
		b.t.Error("confirmed before it was durable")
	}
	b.commit()
	return s
}

func TestAdjustmentsApplyOnceAcrossRestartAndCheckpoint(t *testing.T) {
	const usd = market.Price(market.Unit)
	b := newBench(t)
	for round := range 4 {
		for _, a := range []orders.Adjustment{
			{Key: "opening", Strategy: strategy, Qty: 30 * market.Unit, Price: 40 * usd, Mark: 50 * usd},
			{Key: "manual", Strategy: strategy, Qty: -10 * market.Unit, Price: 55 * usd},
			{Key: "short", Strategy: "other", Qty: -8 * market.Unit, Price: 50 * usd},
			{Key: "reverse split", NewShares: 1, OldShares: 4},
		} {
			if s := b.adjust(a); s.Refused != "" || s.LSN == 0 || s.Repeated != (round > 0) {
				t.Fatalf("round %d, %s: %+v", round, a.Key, s)
			}
		}
		got := []any{b.manager.Machine().Position(acme)}
		gate, _ := b.manager.Machine().Restored()
		for i, p := range b.manager.Blotter().Positions {
			avg, _ := p.Inventory.Average()
			realised, _ := p.Inventory.Realised(market.One)
			got = append(got, fmt.Sprintf("| %s at %s realised %s, gate %s at %s cash %s",
				p.Inventory.Qty(), avg, realised, gate[i].Qty, gate[i].Price, gate[i].Cash))
		}
		const want = "[3 | -2 at 200 realised 0, gate -2 at 200 cash 400 | 5 at 160 realised 150, gate 5 at 200 cash -950]"
		if fmt.Sprint(got) != want {
			t.Fatalf("round %d: %v, want %s", round, got, want)
		}
		if round == 2 {
			if err := writeCheckpoint(b.log, b.folded(), 4096, b.commit); err != nil {
				t.Fatal(err)
			}
		}
		if round > 0 {
			b.restart()
		}
	}
}

func TestAdjustmentRefusals(t *testing.T) {
	b := newBench(t)
	b.adjust(orders.Adjustment{Key: "used", Strategy: strategy, Qty: market.Unit, Price: 50 * market.Price(market.Unit)})
	for a, want := range map[orders.Adjustment]orders.Reason{
		{Qty: 1, Price: 1}:                                 orders.ReasonInvalid,
		{Key: "k", Qty: 1}:                                 orders.ReasonInvalid,
		{Key: "k", NewShares: 2}:                           orders.ReasonInvalid,
		{Key: "k", NewShares: 2, OldShares: 1, Qty: 1}:     orders.ReasonInvalid,
		{Key: "used", Qty: 2, Price: 1}:                    orders.ReasonDuplicate,
		{Key: "k", Qty: math.MaxInt64, Price: 1}:           orders.ReasonOverflow,
		{Key: "k", NewShares: math.MaxInt64, OldShares: 1}: orders.ReasonOverflow,
	} {
		if s := b.adjust(a); s.Refused != want || b.manager.Machine().Position(acme) != market.Unit {
			t.Errorf("%+v: %+v, want %s and no change", a, s, want)
		}
	}
	b.place(1)
	if s := b.adjust(orders.Adjustment{Key: "k", NewShares: 2, OldShares: 1}); s.Refused != orders.ReasonWorkingOrders {
		t.Errorf("a split with a live order: %+v", s)
	}
}

func TestAdjustmentWaitsForTheResolutionOfAnUnknownOrderOnItsSide(t *testing.T) {
	b := newBench(t)
	b.place(1)
	b.commit()
	b.restart()
	trade := orders.Adjustment{Key: "buy", Strategy: strategy, Qty: 10 * market.Unit, Price: 50 * dollar}
	if s := b.adjust(trade); s.Refused != orders.ReasonUnknown || b.manager.Machine().Position(acme) != 0 {
		t.Fatalf("a purchase beside an UNKNOWN one: %+v, want it refused", s)
	}
	if s := b.adjust(orders.Adjustment{Key: "sell", Strategy: strategy, Qty: -market.Unit, Price: 50 * dollar}); s.Refused != "" {
		t.Fatalf("a sale beside an UNKNOWN purchase: %+v, want it applied", s)
	}
	outcome := orders.Resolve{Of: orders.Ref{ID: b.wire.placed[0].ID}, As: orders.EndingCancelled, By: "ann", Why: "asked the broker"}
	b.handle(orders.ResolveOrder{Resolve: outcome})
	if s := b.adjust(trade); s.Refused != "" || s.HeldAfter != 9*market.Unit {
		t.Errorf("a purchase after the resolution: %+v, want a position of 9", s)
	}
}
