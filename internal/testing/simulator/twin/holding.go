package twin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
)

// Holding is the position and the open orders in one symbol.
type Holding struct {
	Qty    market.Qty
	orders []Order // sorted; those that differ only in quantity are added up
}

// Order is an open order.
type Order struct {
	Side         market.Side
	Leaves       market.Qty
	Limit, Level market.Price // Level is that of a stop, and 0 for another order
}

// Add includes an open order.
func (h *Holding) Add(o Order) {
	if o.Level != 0 {
		o.Limit = 0 // a venue may need one for a stop
	}
	n, found := slices.BinarySearchFunc(h.orders, o, func(a, b Order) int {
		return cmp.Or(cmp.Compare(a.Side, b.Side), cmp.Compare(a.Level, b.Level), cmp.Compare(a.Limit, b.Limit))
	})
	if found {
		h.orders[n].Leaves += o.Leaves
	} else {
		h.orders = slices.Insert(h.orders, n, o)
	}
}

// matches reports whether h is the backtest's holding. A trailing stop starts from a fill, and so may be
// the spread away.
func (h Holding) matches(want Holding) bool {
	return h.Qty == want.Qty && slices.EqualFunc(h.orders, want.orders, func(a, b Order) bool {
		return a.Side == b.Side && a.Leaves == b.Leaves && a.Limit == b.Limit && max(a.Level-b.Level, b.Level-a.Level) <= Tick
	})
}

// String describes the holding in one line.
func (h Holding) String() string {
	parts := []string{fmt.Sprint("holds ", h.Qty)}
	for _, o := range h.orders {
		kind := "limit"
		if o.Level != 0 {
			kind = "stop"
		}
		parts = append(parts, fmt.Sprintf("%s %s %s %s", o.Side, o.Leaves, kind, max(o.Level, o.Limit)))
	}
	return strings.Join(parts, ", ")
}
