package bracket

import (
	"cmp"

	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file keeps a stop order unchanged if the venue would reject its successor, the order that is
// to replace it. A venue may restrict the size and the price of stop orders, and a failed change
// could leave the position without a stop.

// lacksSuccessor reports whether the venue would reject a new stop order for b. If one is due, it
// reports that to the strategy, once for each open order.
func (bs *Set) lacksSuccessor(b *Bracket, v *exitView) bool {
	if v.want == 0 || v.order.Closing || v.order.Leaves == 0 || !v.terms.RestrictsStops() {
		return false
	}
	terms := v.terms.ForStops(bs.run.Contract(b.Instrument).Multiplier)
	next := ordersize.Order{Side: b.Side, Qty: v.want, StopPrice: b.Levels.StopLoss, Quote: cmp.Or(v.mark, b.marked)}
	why := terms.FitStop(next).StopReason()
	due := v.order.Leaves < v.want || !v.terms.SentAs(b.Side, next.StopPrice, v.order.StopPrice, true)
	if why != "" && due && b.keptOrder != b.order {
		b.keptOrder = b.order
		bs.events.AddHeld(b.Instrument, why)
		bs.run.Log.Warn("a stop order stays unchanged, because the venue would reject its successor",
			"instrument", b.Instrument.String(), "stop", v.order.StopPrice, "stop_loss", next.StopPrice, "reason", why)
	}
	return why != ""
}

// refusesLooserStop returns why the open stop order of b cannot move away from the market to level,
// or "". A tighter level is never refused, because the bracket itself closes the position there.
func (bs *Set) refusesLooserStop(b *Bracket, level market.Price) string {
	o := bs.run.Blotter.Order(b.order)
	if o == nil || o.StopPrice == 0 || o.Leaves == 0 || level == 0 || request.AtOrPast(b.Side, o.StopPrice, level) ||
		!bs.run.KeepsExits() || bs.run.OnHistory() {
		return ""
	}
	terms := bs.run.ExitTerms(b.Instrument).ForStops(bs.run.Contract(b.Instrument).Multiplier)
	return terms.FitStop(ordersize.Order{Side: b.Side, Qty: o.Leaves, StopPrice: level, Quote: b.marked}).StopReason()
}
