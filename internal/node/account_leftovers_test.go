package node

import (
	"slices"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

func TestLeftoverKeepsTheStopOfAnEntryThatMayHaveFilled(t *testing.T) {
	order := func(side market.Side, trigger market.Price, doubts ...string) *orders.OrderRow {
		o := &orders.OrderRow{}
		o.Side = side
		o.Trigger = trigger
		o.Leaves = 10
		o.Doubts = doubts
		return o
	}
	stop := order(market.Sell, 98)
	for name, c := range map[string]struct {
		open      []*orders.OrderRow
		cancelled []bool
	}{
		"a limit entry":          {[]*orders.OrderRow{order(market.Buy, 0), stop}, []bool{true, false}},
		"a stop entry in doubt":  {[]*orders.OrderRow{order(market.Buy, 102, "crash"), stop}, []bool{true, false}},
		"two open stop entries":  {[]*orders.OrderRow{order(market.Buy, 102), stop}, []bool{true, true}},
		"an entry without fills": {[]*orders.OrderRow{stop}, []bool{true}},
	} {
		var got []bool
		for _, o := range c.open {
			got = append(got, enters(o, c.open, nil))
		}
		if !slices.Equal(got, c.cancelled) {
			t.Errorf("%s: cancelled %v, want %v", name, got, c.cancelled)
		}
	}
}
