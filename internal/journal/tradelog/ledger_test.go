package tradelog

import (
	"fmt"
	"testing"

	"github.com/failshut/failshut/market"
)

func TestEveryPositionIsValuedAtTheLastFillOfItsInstrument(t *testing.T) {
	const dollar = market.Price(1e9)
	acme := market.MustListed("SIM", "ACME")
	buy := func(strategy string, at market.Timestamp, price market.Price, origin Origin) booking {
		k := Key{Account: "A1", Strategy: strategy, Instrument: acme}
		f := &Fill{Key: k, Time: at, Qty: market.Unit, Price: price * dollar, Origin: origin}
		return booking{Fill: f, counts: at}
	}
	prices := func(positions []Position) (all []market.Price) {
		for _, p := range positions {
			all = append(all, p.Price/dollar)
		}
		return all
	}
	for _, c := range []struct {
		name             string
		from, to         market.Timestamp
		opening, closing []market.Price
	}{
		{"fills at one time", 1, 25, nil, []market.Price{103, 103}},
		{"a later mark", 25, 35, []market.Price{103, 103}, []market.Price{105, 105}},
		{"a fill after the mark", 35, 45, []market.Price{105, 105}, []market.Price{107, 107}},
		{"an adjustment at an old price", 45, 55, []market.Price{107, 107}, []market.Price{107, 107, 50}},
	} {
		var all []booking
		for _, b := range []booking{
			buy("a", 10, 100, Reported), buy("a", 20, 102, Reported), buy("b", 20, 103, Reported),
			buy("b", 40, 107, Reported), buy("c", 50, 50, Adjusted),
		} {
			if b.counts < c.to {
				all = append(all, b)
			}
		}
		h := &History{From: c.from, To: c.to, Contracts: map[market.Instrument]Contract{}}
		marks := []Mark{{30, acme, 105 * dollar, 105 * dollar}}
		if err := newLedger(h, func(int64) int64 { return 0 }, nil, Query{}.selects).run(all, marks); err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprintf("%d %d", prices(h.Opening), prices(h.Closing))
		if want := fmt.Sprintf("%d %d", c.opening, c.closing); got != want {
			t.Errorf("%s: opening and closing prices are %s, want %s", c.name, got, want)
		}
	}
}
