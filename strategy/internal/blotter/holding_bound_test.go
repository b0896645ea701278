package blotter

import (
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

func TestPositionIsExactAfterOldExecutionsAreMerged(t *testing.T) {
	a := Holding{multiplier: market.One}
	for range 20_000 {
		a.execute(Execution{Qty: qty("2"), Price: px("10")})
		a.execute(Execution{Qty: qty("-1"), Price: px("11")})
	}
	a.execute(Execution{Exec: "last", Qty: qty("5"), Price: px("99")})
	a.amend("last", Execution{Qty: qty("-5"), Price: px("99")})
	want := Position{Instrument: lotted, Qty: qty("20000"), Avg: px("10"), Realised: money("20000")}
	if got := a.Position(lotted); got != want || len(a.executions) > maxExecutions {
		t.Errorf("position %+v from %d executions, want %+v", got, len(a.executions), want)
	}
}

func TestPositionAddsUpRestoredAndNewFees(t *testing.T) {
	b := New(Recovered{
		Stocks:     []orders.Stock{{Instrument: lotted, Fees: money("10")}},
		Executions: []Execution{{Exec: "E1", Instrument: lotted, Qty: qty("1"), Price: px("5"), Fee: money("2")}},
	}, noContract)
	e := orders.Event{Kind: orders.EventFill, Instrument: lotted, Side: market.Buy, LastQty: qty("1"), LastPx: px("5"), Fee: money("0.5")}
	b.fill(&e)
	e.Kind, e.Ref, e.LastQty, e.Fee = orders.EventBusted, "E1", qty("-1"), money("-2")
	b.fill(&e)
	if got := b.FullPosition(lotted).Fees; got != money("10.5") {
		t.Errorf("fees = %s, want 10.5", got)
	}
}

// The strategy bought 10 at 10, 10 at 20 and 20 at 30, and then started with only the total.
func TestOldFillsAreAmendedAsIfTheStrategyHadThem(t *testing.T) {
	b := New(Recovered{Stocks: []orders.Stock{{Instrument: lotted, Inventory: market.Opened(px("22.5"), qty("40"))}}},
		noContract)
	for _, c := range []struct {
		kind                    orders.EventKind
		by, price, cum, n, cost string
	}{
		{orders.EventBusted, "-20", "30", "0", "20", "15"},
		{orders.EventCorrected, "0", "12", "10", "20", "16"},
		{orders.EventRestated, "20", "0", "30", "40", "8"},
	} {
		b.Apply(&orders.Event{
			Kind: c.kind, Ref: "old", Instrument: lotted, Side: market.Buy, LastQty: qty(c.by), LastPx: px(c.price), Cum: qty(c.cum),
			Inventory: new(market.Opened(px(c.cost), qty(c.n))),
		})
		if got, want := b.FullPosition(lotted), (Position{Instrument: lotted, Qty: qty(c.n), Avg: px(c.cost)}); got != want {
			t.Errorf("%s: position %+v, want %+v", c.kind, got, want)
		}
	}
}
