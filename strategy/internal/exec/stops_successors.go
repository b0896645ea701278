package exec

import (
	"cmp"

	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/target"
)

// A stop order is cancelled only if the stop that has to follow it fits the venue's terms. This file
// applies that rule to partial exits. The order manager applies it to its own changes.

// stopsToLift returns the protective stops in i, or nil if the venue's terms cannot refuse one.
func (x *Executor) stopsToLift(i market.Instrument) (l *target.LiftedStops) {
	if x.run.OnHistory() || !x.run.KeepsExits() {
		return nil
	}
	for _, w := range x.run.Blotter.In(i) {
		if w.Closing || w.Order == "" || w.Leaves == 0 || !x.run.Blotter.Protects(&w.Working) {
			continue
		}
		if l == nil {
			terms := x.run.ExitTerms(i)
			if !terms.RestrictsStops() {
				return nil
			}
			l = &target.LiftedStops{Terms: terms.ForStops(x.run.Contract(i).Multiplier)}
		}
		next := ordersize.Order{Side: w.Side, Qty: w.Leaves, Price: w.Price, StopPrice: w.StopPrice, Quote: x.run.TradablePrice(i, w.Side)}
		if b := x.brackets.WithExit(i, w.Key); b != nil {
			next.StopPrice = cmp.Or(b.Levels.StopLoss, w.StopPrice)
		}
		l.Successors = append(l.Successors, next)
		l.Qty += w.Leaves
	}
	return l
}

// refusesLift returns why the stops cannot make way for e, if that is a plain exit, or "". Only a
// bracket's stop makes way for an order that rests.
func (x *Executor) refusesLift(e *request.Order) string {
	in := &e.Intent
	if in.Type == market.Stop || !request.IsImmediate(e) && !x.brackets.HasExits(in.Instrument, in.Side) {
		return ""
	}
	stops := x.stopsToLift(in.Instrument)
	if stops == nil {
		return ""
	}
	rest := x.opening.reducible(in) - x.exits.ahead(e) - in.Qty
	if isDust(x.run, in, rest) {
		return ""
	}
	return stops.Refuses(rest)
}
