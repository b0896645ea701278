package blotter

import (
	"fmt"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/signed"
)

func TestPositionIsOpenedByTheFillThatLeavesFlat(t *testing.T) {
	type step struct {
		qty  string // signed; a bust has that of its fill
		bust int    // the number of the busted step, from 1
		want market.Timestamp
	}
	for name, steps := range map[string][]step{
		"additions and reductions": {{"10", 0, 1}, {"5", 0, 1}, {"-12", 0, 1}, {"-3", 0, 0}, {"-2", 0, 5}},
		"reversal":                 {{"10", 0, 1}, {"-15", 0, 2}, {"-1", 0, 2}},
		"busted reversal":          {{"10", 0, 1}, {"-15", 0, 2}, {"-15", 2, 1}},
		"busted exit":              {{"10", 0, 1}, {"-10", 0, 0}, {"4", 0, 3}, {"-10", 2, 1}},
		"busted entry":             {{"10", 0, 1}, {"5", 0, 1}, {"10", 1, 2}},
		"less than a lot is left":  {{"10", 0, 1}, {"-9.5", 0, 1}, {"10", 0, 3}},
	} {
		b := New(Recovered{}, func(market.Instrument) market.Contract { return market.Contract{Lot: market.Unit} })
		for n, s := range steps {
			e := orders.Event{Kind: orders.EventFill, Instrument: lotted, Exec: fmt.Sprint(n + 1), LastPx: px("10")}
			e.Side = signed.Side(qty(s.qty))
			e.LastQty = signed.Abs(qty(s.qty))
			e.Time = market.Timestamp(n + 1)
			if s.bust != 0 {
				e.Kind = orders.EventBusted
				e.Ref = fmt.Sprint(s.bust)
				e.LastQty = -e.LastQty
			}
			b.Apply(&e)
			if got := b.FullPosition(lotted).Opened; got != s.want {
				t.Errorf("%s, step %d: opened at %d, want %d", name, n+1, got, s.want)
			}
		}
	}
}

func TestSplitKeepsTheOpeningTime(t *testing.T) {
	b := New(Recovered{
		Stocks:     []orders.Stock{{Instrument: lotted, Inventory: market.Opened(px("10"), qty("4")), Opened: 3}},
		Executions: []Execution{{Instrument: lotted, Qty: qty("-10"), Price: px("10"), Time: 7}},
	}, noContract)
	b.touch(lotted).split(qty("-6"))
	if p := b.FullPosition(lotted); p.Qty != qty("-12") || p.Opened != 7 {
		t.Errorf("position %+v, want -12 since 7", p)
	}
}
