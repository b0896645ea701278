package exec

import (
	"slices"

	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/target"
)

// Replace implements Context.Replace.
func (x *Executor) Replace(d risk.Cause, to Amendment) risk.Cause {
	e := request.Order{Key: x.run.NextKey(), Intent: risk.Intent{Qty: to.Qty, Price: to.Price, StopPrice: to.StopPrice}}
	e.Intent.Amends.Of = d
	if w := x.run.Blotter.Order(d); w != nil {
		e.Intent.Instrument, e.Intent.Side = w.Instrument, w.Side
	} else if o := x.opening.waiting(d); o != nil {
		e.Intent.Instrument, e.Intent.Side = o.Intent.Instrument, o.Intent.Side
	} else if n := slices.IndexFunc(x.effects, func(e request.Order) bool { return e.Key == d && !e.Amends() }); n >= 0 {
		e.Intent.Instrument, e.Intent.Side = x.effects[n].Intent.Instrument, x.effects[n].Intent.Side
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
	if !x.run.Route(i).Replace || w.Order == "" || w.Leaves != w.Qty || x.holdReason(a, q, known, x.run.Config.Gate(a.key.Instrument).Mode) != "" || x.crossesOwn(w, m.Price) {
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
	case w.Leaves > 0:
		x.Cancel(d)
	}
}

// CancelOrder implements Context.Cancel.
func (x *Executor) CancelOrder(d risk.Cause) {
	if w := x.run.Blotter.Order(d); w != nil {
		x.cancelledStops.note(x.run, w)
	}
	if x.opening.cancel(d) || x.run.Source == run.SourceMissed && x.downtime.takeCancel(d) {
		return
	}
	if w := x.run.Blotter.Order(d); w != nil {
		if x.spares(w) || x.run.Trading() && x.brackets.EndByExit(w) {
			return
		}
		if a := x.goalOf(w.Instrument, d); a != nil && a.stands() {
			x.finish(w.Instrument, request.EndedCancelled)
		}
	} else if x.cancelRejected(func(s rejectedStop) bool { return s.decision == d && x.mayEndRejected(s) }) {
		return
	}
	x.Cancel(d)
}

// Cancel requests cancellation of an order, or withdraws it if it is still buffered.
func (x *Executor) Cancel(d risk.Cause) {
	if x.withdraw(func(e request.Order) bool { return e.Key == d }) {
		return
	}
	w := x.run.Blotter.Order(d)
	if w == nil {
		x.refuse(request.Order{Key: d}, request.ReasonNotMine)
		return
	}
	x.markClosing(w)
	if err := x.run.Route(w.Instrument).Desk.Cancel(x.run.Config.Name, d); err != nil {
		w.Closing = false
		x.run.Log.Error("failed to submit cancel request", "err", err, "order", w.Order)
	} else if stoprule.IsPositionKey(d) {
		x.endLevel(w.Instrument)
	}
}

// markClosing records that the strategy is cancelling w. A Target does not repeat such an order.
func (x *Executor) markClosing(w *blotter.Working) {
	w.Closing = true
	x.exits.take(w.Key)
	if !orderkey.IsZero(w.Key) {
		x.pairs.NoteEnd(w.Instrument, w.Key, request.EndedCancelled, "")
	}
	if a := x.goalOf(w.Instrument, w.Key); a != nil {
		a.lifts = false
	}
}

// withdraw refuses the matching buffered requests and reports whether there were any.
func (x *Executor) withdraw(meant func(request.Order) bool) bool {
	var left, back []request.Order
	for _, e := range x.effects {
		if meant(e) {
			back = append(back, e)
		} else {
			left = append(left, e)
		}
	}
	x.effects, back = left, append(back, x.takeLegs(meant)...)
	for _, e := range back {
		x.refuse(e, string(orders.ReasonCancelled))
	}
	return len(back) > 0
}

// CancelAll cancels all orders with one high-priority message. That message can overtake orders
// that the order manager has not seen yet, so those are also cancelled individually. If a stop may
// have to outlast the night, all are.
func (x *Executor) CancelAll() {
	x.opening.cancelAll()
	if x.run.Source == run.SourceMissed {
		x.downtime.takeCancelAll()
		x.missed.forgetResting()
	}
	if x.cancelUnspared() || x.cancelUnshielded() {
		x.cancelRejected(x.mayEndRejected)
		return
	}
	x.endTargets()
	x.withdraw(func(request.Order) bool { return true })
	singly := slices.ContainsFunc(slices.Collect(x.run.Blotter.All()), x.opening.mustOutlastNight)
	if singly {
		x.cancelRejected(x.mayEndRejected)
	} else {
		x.rejectedStops = nil // the message ends them
		if err := x.run.Config.Route.Desk.CancelAll(x.run.Config.Name); err != nil {
			x.run.Log.Error("failed to submit cancel-all request", "err", err)
		}
		for _, i := range x.run.Instruments {
			x.endLevel(i)
		}
	}
	for w := range x.run.Blotter.All() {
		d := w.Key
		x.cancelledStops.note(x.run, w)
		if singly && x.opening.defersCancel(d) {
			continue
		}
		x.markClosing(w)
		if w.Order != "" && !singly {
			continue
		}
		if err := x.run.Route(w.Instrument).Desk.Cancel(x.run.Config.Name, d); err != nil {
			x.run.Log.Error("failed to submit cancel request", "err", err, "decision", d)
		}
	}
	if x.run.Trading() {
		x.brackets.EndAll()
	}
}

// endTargets is the part of a CancelAll that concerns targets.
func (x *Executor) endTargets() {
	if x.run.Stopping && x.run.CommitsState() { // a clean restart must not drop a waiting exit
		return
	}
	if inMissedRefill(x.run) { // MergeMissed ends those that are no exits
		return
	}
	for _, i := range x.run.Instruments {
		x.finish(i, request.EndedCancelled)
	}
	x.queue.drop(request.EndedCancelled, reducing)
}

// spares reports whether a cancel from the current handler leaves w open. Without that, a restart
// would remove stop orders, perhaps while the gate allows no new ones. A signal from the past
// cancels nothing, nor does a bar that is repeated.
func (x *Executor) spares(w *blotter.Working) bool {
	if (x.run.Blotter.Protects(w) || x.brackets.Manages(w)) && x.shields(w.Instrument) {
		return true
	}
	return x.run.Source == run.SourcePastSignal || x.run.Repeating() || !x.run.Trading() && x.run.Blotter.Protects(w) && (x.run.Warming() || x.brackets.Manages(w))
}

// cancelUnspared cancels every order that is not spared, one by one. If none is spared, it does
// nothing and returns false.
func (x *Executor) cancelUnspared() bool {
	if x.run.Source == run.SourcePastSignal || x.run.Repeating() {
		return true
	}
	if x.run.Trading() || !slices.ContainsFunc(slices.Collect(x.run.Blotter.All()), x.sparesFromAll) {
		return false
	}
	for w := range x.run.Blotter.All() {
		if !x.sparesFromAll(w) {
			x.Cancel(w.Key)
		}
	}
	return true
}

// Amendment holds the new terms of an order. A zero field stays unchanged.
type Amendment struct {
	Qty       market.Qty // total quantity, including what has been filled
	Price     market.Price
	StopPrice market.Price
}
