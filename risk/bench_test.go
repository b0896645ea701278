package risk_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// BenchmarkGate is the whole of a check with six scopes and every control built, and the end of the order by a fact of the venue.
func BenchmarkGate(b *testing.B) {
	ids := make([]market.ClOrdID, 4096)
	for i := range ids {
		ids[i] = market.ClOrdID(fmt.Sprintf("1000001%09d", i))
	}
	px100 := px("100")
	run := func(b *testing.B, in risk.Intent, end bool) {
		w := opened(b, twoOf(controls(func(c *risk.Controls) { c.DuplicateWindow = time.Microsecond }), limits(map[string]string{
			"+/*/* submit_rate": "1000000000", "+/*/* submit_burst": "100000000", "+/*/* max_order_to_trade": "1000000000000", "+/+/+ max_duplicates": "1000000000",
		})))
		g := w.engine.Gate("A1")
		for range 2 * len(ids) { // the table of ids reaches its working size
			in.ID = ids[w.ids%len(ids)]
			in.Price = px100 + market.Price(w.ids%100)*10_000_000
			w.ids++
			w.now.Mono, w.now.Wall = w.now.Mono+5, w.now.Wall+5
			if _, err := g.Check(in, w.now); err != nil {
				b.Fatal(err)
			}
			g.Hold(risk.Held{Order: in.ID, Strategy: in.Strategy, Instrument: in.Instrument, Side: in.Side, Price: in.Price})
		}
		b.ReportAllocs()
		for b.Loop() {
			in.ID = ids[w.ids%len(ids)]
			in.Price = px100 + market.Price(w.ids%100)*10_000_000
			w.ids++
			w.now.Mono, w.now.Wall = w.now.Mono+5, w.now.Wall+5
			if _, err := g.Check(in, w.now); err != nil {
				b.Fatal(err)
			}
			if end {
				g.Hold(risk.Held{Order: in.ID, Strategy: in.Strategy, Instrument: in.Instrument, Side: in.Side, Price: in.Price})
			}
		}
	}
	w := newWorld(b, nil)
	buy := w.order(nil)
	sell := w.order(func(in *risk.Intent) { in.Side = market.Sell })
	b.Run("buy, check and end", func(b *testing.B) { run(b, buy, true) })
	b.Run("sell, check and end", func(b *testing.B) { run(b, sell, true) })
	over := buy
	over.Qty = qty("21")
	b.Run("refused", func(b *testing.B) {
		w := opened(b, nil)
		g := w.engine.Gate("A1")
		b.ReportAllocs()
		for b.Loop() {
			if _, err := g.Check(over, w.now); err == nil {
				b.Fatal("admitted")
			}
		}
	})
}

// BenchmarkGateReports measures the gate's work for an order that fills, and for a valuation of the
// position.
func BenchmarkGateReports(b *testing.B) {
	node, all, _ := large(b, 1)
	node.Open(b)
	g := node.Desk.Gate("PAPER")
	ids := make([]market.ClOrdID, 1<<14)
	for i := range ids {
		ids[i] = market.ClOrdID(fmt.Sprintf("1000001%09d", i))
	}
	held := risk.Held{Strategy: "s", Instrument: all[0], Price: px("100")}
	fill := risk.Execution{Strategy: "s", Instrument: all[0], Qty: market.Unit, Price: held.Price}
	b.Run("hold, fill and release", func(b *testing.B) {
		b.ReportAllocs()
		for n := 0; b.Loop(); n++ {
			held.Order, held.Side, held.Qty = ids[n%len(ids)], market.Buy+market.Side(n%2), market.Unit
			g.Hold(held)
			fill.Order, fill.Side, held.Qty = held.Order, held.Side, 0
			g.Execute(fill)
			g.Hold(held)
		}
	})
	b.Run("mark", func(b *testing.B) {
		g.Execute(risk.Execution{Strategy: "s", Instrument: all[0], Side: market.Buy, Qty: 5 * market.Unit, Price: held.Price})
		b.ReportAllocs()
		for b.Loop() {
			g.Watch(node.Now)
		}
	})
}
