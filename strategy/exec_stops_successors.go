package strategy

import (
	"cmp"

	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
)

// A stop order is cancelled only if the stop that has to follow it fits the venue's terms. This file
// applies that rule to partial exits and to brackets. The order manager applies it to its own changes.

// liftedStops are the protective stops of a position, which all make way for an exit that they leave
// no room for.
type liftedStops struct {
	terms      ordersize.Terms
	successors []ordersize.Order
	qty        market.Qty // their sum
}

// refuses returns why the stops cannot make way for an exit that leaves rest, or "". l may be nil.
func (l *liftedStops) refuses(rest market.Qty) string {
	if l == nil || rest <= 0 || l.qty <= rest {
		return ""
	}
	for _, o := range l.successors {
		o.Qty = min(o.Qty, rest)
		if why := l.terms.FitStop(o).StopReason(); why != "" {
			return why
		}
	}
	return ""
}

// stopsToLift returns the protective stops in i, or nil if the venue's terms cannot refuse one.
func (x *exec) stopsToLift(i market.Instrument) (l *liftedStops) {
	if x.onHistory() || !x.keepsExits() {
		return nil
	}
	for _, w := range x.blotter.in(i) {
		if w.Closing || w.Order == "" || w.Leaves == 0 || !x.blotter.protects(&w.Working) {
			continue
		}
		if l == nil {
			terms := x.exitTerms(i)
			if !terms.restrictsStops() {
				return nil
			}
			l = &liftedStops{terms: terms.forStops(x.contract(i).Multiplier)}
		}
		next := ordersize.Order{Side: w.Side, Qty: w.Leaves, Price: w.Price, StopPrice: w.StopPrice, Quote: x.tradablePrice(i, w.Side)}
		if b := x.brackets.withExit(i, w.Decision); b != nil {
			next.StopPrice = cmp.Or(b.levels.StopLoss, w.StopPrice)
		}
		l.successors = append(l.successors, next)
		l.qty += w.Leaves
	}
	return l
}

// refusesLift returns why the stops cannot make way for e, if that is a plain exit, or "". Only a
// bracket's stop makes way for an order that rests.
func (x *exec) refusesLift(e *effect) string {
	in := &e.intent
	if in.Type == market.Stop || !isImmediate(e) && !x.brackets.hasExits(in.Instrument, in.Side) {
		return ""
	}
	stops := x.stopsToLift(in.Instrument)
	if stops == nil {
		return ""
	}
	rest := x.opening.reducible(in) - x.exits.ahead(e) - in.Qty
	if x.isDust(in, rest) {
		return ""
	}
	return stops.refuses(rest)
}

// lacksSuccessor reports whether the venue would reject a new stop order for b. If one is due, it
// reports that to the strategy, once for each open order.
func (bs *brackets) lacksSuccessor(b *bracket, v *exitView) bool {
	if v.want == 0 || v.order.Closing || v.order.Leaves == 0 || !v.terms.restrictsStops() {
		return false
	}
	terms := v.terms.forStops(bs.contract(b.instrument).Multiplier)
	next := ordersize.Order{Side: b.side, Qty: v.want, StopPrice: b.levels.StopLoss, Quote: cmp.Or(v.mark, b.marked)}
	why := terms.FitStop(next).StopReason()
	due := v.order.Leaves < v.want || !v.terms.sentAs(b.side, next.StopPrice, v.order.StopPrice, true)
	if why != "" && due && b.keptOrder != b.order {
		b.keptOrder = b.order
		bs.events.addHeld(b.instrument, why)
		bs.log.Warn("a stop order stays unchanged, because the venue would reject its successor",
			"instrument", b.instrument.String(), "stop", v.order.StopPrice, "stop_loss", next.StopPrice, "reason", why)
	}
	return why != ""
}

// refusesLooserStop returns why the open stop order of b cannot move away from the market to level, or "".
// A tighter level is never refused, because the bracket itself closes the position there.
func (bs *brackets) refusesLooserStop(b *bracket, level market.Price) string {
	o := bs.blotter.live.Get(b.order)
	if o == nil || o.StopPrice == 0 || o.Leaves == 0 || level == 0 || atOrPast(b.side, o.StopPrice, level) || !bs.keepsExits() || bs.onHistory() {
		return ""
	}
	terms := bs.exitTerms(b.instrument).forStops(bs.contract(b.instrument).Multiplier)
	return terms.FitStop(ordersize.Order{Side: b.side, Qty: o.Leaves, StopPrice: level, Quote: b.marked}).StopReason()
}
