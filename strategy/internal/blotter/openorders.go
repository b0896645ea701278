package blotter

import (
	"slices"

	"github.com/failshut/failshut/internal/util/cyclemap"
	"github.com/failshut/failshut/market"
)

// openOrders indexes a strategy's open orders, so that the cost of an operation does not depend on
// the orders in other instruments. The zero value is empty.
type openOrders struct {
	byInstrument   cyclemap.Map[market.Instrument, []*OpenOrder] // oldest first
	oldest, newest *OpenOrder
	spare          []*OpenOrder // entries of ended orders, for reuse
}

// OpenOrder is an open order, linked into the list of all of them by age.
type OpenOrder struct {
	Working
	older, newer *OpenOrder
}

// add stores a copy of w as the newest order, and returns the copy.
func (x *openOrders) add(w *Working) *Working {
	var o *OpenOrder
	if n := len(x.spare); n > 0 {
		o, x.spare = x.spare[n-1], x.spare[:n-1]
	} else {
		o = new(OpenOrder)
	}
	o.Working, o.older = *w, x.newest
	if x.newest == nil {
		x.oldest = o
	} else {
		x.newest.newer = o
	}
	x.newest = o
	list := x.byInstrument.Of(w.Instrument)
	*list = append(*list, o)
	return &o.Working
}

// remove deletes and clears an entry that add returned.
func (x *openOrders) remove(w *Working) {
	list := x.byInstrument.Of(w.Instrument)
	at := slices.IndexFunc(*list, func(o *OpenOrder) bool { return &o.Working == w })
	o := (*list)[at]
	*list = slices.Delete(*list, at, at+1)
	if o.older == nil {
		x.oldest = o.newer
	} else {
		o.older.newer = o.newer
	}
	if o.newer == nil {
		x.newest = o.older
	} else {
		o.newer.older = o.older
	}
	*o = OpenOrder{}
	x.spare = append(x.spare, o)
}
