package exec

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file holds replaces, which change the quantity or the prices of an open order. A replace is
// a request with its own key, and Intent.Amends names its order.

// Amendment holds the new terms of an order. A zero field stays unchanged. It must have the same
// fields as strategy.Amendment, which is converted to it.
type Amendment struct {
	Qty       market.Qty // total quantity, including what has been filled
	Price     market.Price
	StopPrice market.Price
}

// Replace implements Context.Replace, after CheckReplace has allowed it, and returns the key of the
// request. The order d may be open, waiting for the open, or still buffered.
func (x *Executor) Replace(d risk.Cause, to Amendment) risk.Cause {
	e := request.Order{Key: x.run.NextKey(), Intent: risk.Intent{Qty: to.Qty, Price: to.Price, StopPrice: to.StopPrice}}
	e.Intent.Amends.Of = d
	if w := x.run.Blotter.Order(d); w != nil {
		e.Intent.Instrument, e.Intent.Side = w.Instrument, w.Side
	} else if o := x.opening.waiting(d); o != nil {
		e.Intent.Instrument, e.Intent.Side = o.Intent.Instrument, o.Intent.Side
	} else if n := slices.IndexFunc(x.buffered, func(e request.Order) bool { return e.Key == d && !e.Amends() }); n >= 0 {
		e.Intent.Instrument, e.Intent.Side = x.buffered[n].Intent.Instrument, x.buffered[n].Intent.Side
	} else {
		x.refuse(e, request.ReasonNotMine)
		return e.Key
	}
	x.request(&e)
	return e.Key
}

// identify sets the idempotency key of the order that a names by its ID. An order that is not open
// is left to the order manager, because some venues allow replacing a filled one.
func (x *Executor) identify(a *risk.Amends) {
	if a.Order == "" {
		return
	}
	a.Of = risk.Cause{}
	for w := range x.run.Blotter.All() {
		if w.Order == a.Order {
			a.Of = w.Key
		}
	}
}

// managed reports whether a goal or a bracket controls the terms of order d.
func (x *Executor) managed(d risk.Cause) bool {
	w := x.run.Blotter.Order(d)
	return w != nil && (x.goalOf(w.Instrument, d) != nil || x.brackets.Manages(w))
}

// amendRest moves the order of a Rest to new terms. It cancels the order instead, so that the goal
// sends another, whenever a replace is likely to be refused. A partly filled order is cancelled
// because its total quantity would have to grow with every replace.
func (x *Executor) amendRest(a *goalState, m target.Move) {
	i, w := a.key.Instrument, orderOf(x.run, a)
	q, known := x.run.Config.Quotes.Quote(i)
	a.withdrawOrder() // if the order ends first, the new terms still need an order
	if !x.run.Route(i).Replace || w.Order == "" || w.Leaves != w.Qty ||
		x.holdReason(a, q, known, x.run.Config.Gate(a.key.Instrument).Mode) != "" || x.crossesOwn(w, m.Price) {
		x.Cancel(a.order)
		return
	}
	a.beginAmend()
	in := risk.Intent{Instrument: i, Side: w.Side, Qty: m.Qty, Price: m.Price, Amends: risk.Amends{Of: a.order}}
	x.request(&request.Order{Intent: in, Key: x.run.NextKey(), Goal: a})
}

// crossesOwn reports whether w, moved to price, could trade with another order of the strategy.
func (x *Executor) crossesOwn(w *blotter.Working, price market.Price) bool {
	return slices.ContainsFunc(x.run.Blotter.In(w.Instrument), func(o *blotter.OpenOrder) bool {
		return o.Side != w.Side && o.StopPrice == 0 && request.AtOrPast(w.Side, price, o.Price)
	})
}

// replaceEnded passes the outcome of a replace of order d to the goal or bracket that requested it.
func (x *Executor) replaceEnded(i market.Instrument, d risk.Cause, outcome orders.EventKind) {
	x.brackets.ReplaceEnded(i, d, outcome)
	a := x.goalOf(i, d)
	if a == nil || !a.endAmend() {
		return
	}
	switch w := orderOf(x.run, a); {
	case w == nil || w.Closing:
	case outcome == orders.EventReplaced:
		a.wantOrder()
	// The replace has failed. Cancel the order, so that the goal sends one with the new terms.
	case w.Leaves > 0:
		x.Cancel(d)
	}
}
