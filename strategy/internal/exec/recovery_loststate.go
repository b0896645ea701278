package exec

import (
	"slices"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file limits a strategy that is suspended because it has lost its state. The gate already
// refuses its entries. Its other requests may rest on wrong state too, but ignoring them all would
// strand its positions. So the rules of this file apply: it may reduce on live events only, and a
// stop yields only to an exit or a tighter stop.
//
// A handler's cancel of a protective stop waits in lostState.cancels (KeepsStop) until the strategy
// requests an order that can take its place (CheckOrder, releaseCancels).

// reasonStateLost is the OrderEvent.Reason of a request that these rules refuse.
const reasonStateLost = "STATE_LOST"

// lostState lasts from the start of such a run until its gate opens.
type lostState struct {
	active  bool
	cancels []risk.Cause // of protective stops that nothing replaces yet
}

func loadLostState(stored commit.Entries) lostState {
	return lostState{active: stored.Get(commit.Lost) != nil}
}

// StateLost reports whether the strategy is suspended because it has lost its state. The shell
// calls it before it places an order, to decide whether to call CheckOrder.
func (x *Executor) StateLost() bool {
	x.reviewLostState()
	return x.lost.active
}

// reviewLostState ends the rules if the suspension has been reset.
func (x *Executor) reviewLostState() {
	if x.lost.active && x.run.Config.Gate(market.Instrument{}).Mode == risk.Open {
		x.lost = lostState{}
	}
}

// IgnoresEvent reports whether the current handler may not trade, because its event is from the
// downtime. OnGate is always about the present. The shell calls it first for each target, weight
// and Rest, and drops the call if it is true.
func (x *Executor) IgnoresEvent() bool {
	if !x.lost.active {
		return false
	}
	missed := x.run.Source == run.SourceMissed || x.run.Origin == run.FromExpired ||
		x.run.Startup.CatchingUp() && x.run.Root[0] != orderkey.OfGate
	return missed && x.StateLost()
}

// CheckOrder applies the rules to a handler's order or replace, and reports whether it may proceed.
// It sends the cancels that have waited for it. The shell calls it before Place, if StateLost is
// true.
func (x *Executor) CheckOrder(in *risk.Intent) bool {
	e := request.Order{Intent: *in}
	x.identify(&e.Intent.Amends)
	switch {
	case x.run.Warming(): // refused anyway, but a missed bar's order would be kept for later
		return x.run.Source != run.SourceMissed
	case e.Amends():
		return !x.loosens(&e)
	case in.Type != market.Stop && x.IgnoresEvent():
		return false
	}
	x.releaseCancels(&e)
	return in.Type != market.Stop || !x.crowdsKeptStop(in)
}

// CheckReplace is CheckOrder for Context.Replace. If it refuses the replace, it returns the key of that
// refusal and true. The shell calls it before Replace.
func (x *Executor) CheckReplace(d risk.Cause, to Amendment) (refusal risk.Cause, refused bool) {
	if !x.StateLost() {
		return risk.Cause{}, false
	}
	w := x.run.Blotter.Order(d)
	if w == nil {
		return risk.Cause{}, false
	}
	in := risk.Intent{Instrument: w.Instrument, Side: w.Side, Qty: to.Qty, Price: to.Price, StopPrice: to.StopPrice}
	in.Amends.Of = d
	if x.CheckOrder(&in) {
		return risk.Cause{}, false
	}
	return x.RefuseLost(in), true
}

// RefuseLost reports a request that the rules do not allow, and returns its key. The shell calls it
// when CheckOrder has returned false.
func (x *Executor) RefuseLost(in risk.Intent) risk.Cause {
	e := request.Order{Intent: in, Key: x.run.NextKey()}
	e.Intent.Amends = risk.Amends{} // it has not reached its order
	x.refuse(e, reasonStateLost)
	return e.Key
}

// loosens reports whether the replace e makes a protective stop smaller or moves it away from the
// market.
func (x *Executor) loosens(e *request.Order) bool {
	w, to := x.run.Blotter.Order(e.Amended()), &e.Intent
	if w == nil || !x.run.Blotter.Protects(w) {
		return false
	}
	return to.Qty != 0 && to.Qty < w.Qty || to.StopPrice != 0 && !request.AtOrPast(w.Side, w.StopPrice, to.StopPrice)
}

// CheckExits reports whether a handler may give the bracket of entry this stop-loss, and refuses it
// if not. The shell calls it before SetExits.
func (x *Executor) CheckExits(entry risk.Cause, stopLoss market.Price) bool {
	b := x.brackets.WithEntry(entry)
	if b == nil || !x.StateLost() {
		return true
	}
	if x.run.Warming() {
		return false
	}
	if now := b.Levels.StopLoss; now != 0 && (stopLoss == 0 || !request.AtOrPast(b.Side, now, stopLoss)) {
		x.RefuseLost(risk.Intent{Instrument: b.Instrument, Side: b.Side, StopPrice: stopLoss})
		return false
	}
	return true
}

// KeepsStop reports whether a handler's cancel of d has to wait for an order that takes its place.
// If so, it records the cancel. The shell calls it first for Context.Cancel.
func (x *Executor) KeepsStop(d risk.Cause) bool {
	if !x.StateLost() || x.run.Warming() {
		return false
	}
	w := x.run.Blotter.Order(d)
	if w == nil || !x.run.Blotter.Protects(w) ||
		slices.ContainsFunc(x.buffered, func(e request.Order) bool { return x.replacesStop(&e, w) }) {
		return false
	}
	if !slices.Contains(x.lost.cancels, d) {
		x.lost.cancels = append(x.lost.cancels, d)
	}
	if x.run.FirstWarning(reasonStateLost) {
		x.run.Log.Warn("the strategy has lost its state, so a stop is cancelled only for an exit or a tighter stop",
			"instrument", w.Instrument.String(), "reason", reasonStateLost)
	}
	return true
}

// CancelAllButStops is CancelAll under the rules. It does nothing and returns false if they keep no
// stop. The shell calls it first for Context.CancelAll.
func (x *Executor) CancelAllButStops() bool {
	if !x.StateLost() || x.run.Warming() ||
		!slices.ContainsFunc(slices.Collect(x.run.Blotter.All()), x.run.Blotter.Protects) {
		return false
	}
	x.opening.cancelAll()
	x.endTargets()
	x.withdraw(func(request.Order) bool { return true })
	for _, w := range slices.Collect(x.run.Blotter.All()) {
		if !x.KeepsStop(w.Key) && !x.ignoresCancel(w) {
			x.Cancel(w.Key)
		}
	}
	return true
}

// releaseCancels sends the waiting cancels of the stops that the new order e replaces.
func (x *Executor) releaseCancels(e *request.Order) {
	x.lost.cancels = slices.DeleteFunc(x.lost.cancels, func(d risk.Cause) bool {
		w := x.run.Blotter.Order(d)
		if w == nil || !x.replacesStop(e, w) {
			return w == nil
		}
		e.Intent.Qty -= w.Leaves // the rest of a stop can replace another
		x.CancelOrder(d)
		return true
	})
}

// replacesStop reports whether e covers as much of the position as the stop w, and is an immediate
// exit, or a stop that is at least as tight and that the market has not passed.
func (x *Executor) replacesStop(e *request.Order, w *blotter.Working) bool {
	in := &e.Intent
	if in.Instrument != w.Instrument || in.Side != w.Side || e.Amends() || !x.run.Trading() {
		return false
	}
	net := in.Qty - x.run.FeesIn(in.Instrument).SinceSale // the order manager trims an order to that
	if in.Qty < w.Leaves || net > signed.Abs(x.run.Blotter.Position(in.Instrument)) {
		return false
	}
	if in.Type != market.Stop {
		return request.IsImmediate(e)
	}
	return request.AtOrPast(w.Side, w.StopPrice, in.StopPrice) && !x.downtime.passed(in)
}

// crowdsKeptStop reports whether the new stop in has room only without a stop whose cancel waits.
func (x *Executor) crowdsKeptStop(in *risk.Intent) bool {
	room, kept := signed.Abs(x.run.Blotter.Position(in.Instrument)), false
	for _, w := range x.run.Blotter.In(in.Instrument) {
		if w.Side == in.Side && !w.Closing {
			room -= w.Leaves
			kept = kept || slices.Contains(x.lost.cancels, w.Key)
		}
	}
	return kept && in.Qty > room
}
