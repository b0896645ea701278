package orders

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// This file makes a strategy's protective stops give way to its immediate exits, so that an exit has
// the same result at every venue and in a backtest. The strategy runtime cancels a bracket's order
// itself. Manager.makeWay cancels the other stops, and the review places them again for what is left.

// reasonHeldByStop refuses an exit that cannot lift the stop which holds its quantity.
const reasonHeldByStop Reason = "HELD_BY_STOP"

// exitRoom describes the orders that compete with an exit for its position.
type exitRoom struct {
	free      market.Qty // what is left beside the orders that neither end nor give way
	liftable  market.Qty // of the open stops that can give way
	protected bool       // there is such a stop, or one that is being executed or is to be placed again
	oversized bool       // a stop exceeds the position, so it is an entry too, and stays
}

func (st *stops) exitRoomOf(k exitKey) exitRoom {
	held := st.reducible(k)
	r := exitRoom{free: held}
	r.protected = slices.ContainsFunc(st.keysIn(k.instrument), func(key idempotencyKey) bool {
		s := st.machine.stops[key]
		return s.exitKey() == k && !s.cancelled
	})
	for _, o := range st.machine.liveIn(k.instrument) {
		switch qty, _ := o.held(); {
		case qty == 0 || o.exitKey() != k || o.abandoned():
		case o.uncertain():
			r.free -= qty
		case st.isEnding(o):
		case st.executesStop(o):
			r.protected = true
		case o.foreign || !guardable(&o.New, o.cause):
			r.free -= qty
		case qty > held:
			r.oversized = true
		default:
			r.liftable = sumQty(r.liftable, qty)
			r.protected = true
		}
	}
	return r
}

// liftForExit lets in lift its strategy's stops, if it is an exit that can trade at once. It
// makes an exit beside a stop reduce-only, because the stop may fill before its cancel arrives. An order
// that exceeds the position together with the strategy's other orders may be meant to reverse it, and
// only waits its turn.
func (st *stops) liftForExit(in *risk.Intent) {
	if !st.usesStops[in.Strategy] && len(st.machine.stops) == 0 {
		return
	}
	if !immediate(in.TIF) || !st.restoresStops() || !st.reduces(in) {
		return
	}
	k := exitKeyOf(in)
	r := st.exitRoomOf(k)
	fits := sumQty(in.Qty, st.host.waitingExits(k)) <= r.free
	if !r.protected || r.oversized || !fits && st.deps.Rules.CashOnly {
		return
	}
	in.ReduceOnly = in.ReduceOnly || fits
	if in.LiftStops || !st.isMarketable(in) {
		return
	}
	// The venue of a backtest holds an order until its market opens.
	in.LiftStops = st.mayReduce(k.positionKey) && (st.discards() || st.isTradable(k.positionKey))
}

// isMarketable reports whether in is a market order, or its limit reaches the quote. A backtest on
// bars has no quote, and its stops return within the bar.
func (st *stops) isMarketable(in *risk.Intent) bool {
	if in.Type == market.Market || in.Marketable {
		return true
	}
	quote := st.closingQuote(in.Instrument, in.Side)
	if quote == 0 {
		return st.discards()
	}
	return crosses(in.Side, in.Price, quote)
}

// exitRefusal returns why, or reasonHeldByStop if the gate has taken the exit in for a short sale only
// because of its strategy's stops.
func (st *stops) exitRefusal(in *risk.Intent, why Reason) Reason {
	if why != Reason(risk.CodeNoLocate) || !st.reduces(in) {
		return why
	}
	if r := st.exitRoomOf(exitKeyOf(in)); in.Qty <= r.free && in.Qty > r.free-r.liftable {
		return reasonHeldByStop
	}
	return why
}
