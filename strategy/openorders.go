package strategy

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// openOrders indexes a strategy's open orders, so that the cost of an operation does not depend on
// the orders in other instruments. The zero value is empty.
type openOrders struct {
	byInstrument   map[market.Instrument][]*openOrder // oldest first
	oldest, newest *openOrder
	spare          []*openOrder // entries of ended orders, for reuse
}

type openOrder struct {
	Working
	older, newer *openOrder
}

// add stores a copy of w as the newest order, and returns the copy.
func (x *openOrders) add(w *Working) *Working {
	var o *openOrder
	if n := len(x.spare); n > 0 {
		o, x.spare = x.spare[n-1], x.spare[:n-1]
	} else {
		o = new(openOrder)
	}
	o.Working, o.older = *w, x.newest
	if x.newest == nil {
		x.oldest = o
	} else {
		x.newest.newer = o
	}
	x.newest = o
	if x.byInstrument == nil {
		x.byInstrument = map[market.Instrument][]*openOrder{}
	}
	x.byInstrument[w.Instrument] = append(x.byInstrument[w.Instrument], o)
	return &o.Working
}

// remove deletes and clears an entry that add returned.
func (x *openOrders) remove(w *Working) {
	list := x.byInstrument[w.Instrument]
	at := slices.IndexFunc(list, func(o *openOrder) bool { return &o.Working == w })
	o := list[at]
	x.byInstrument[w.Instrument] = slices.Delete(list, at, at+1)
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
	*o = openOrder{}
	x.spare = append(x.spare, o)
}
