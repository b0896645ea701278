package bracket

import (
	"cmp"

	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file validates and changes the levels of brackets: ExitsRefusal for a new entry, SetLevels
// at the strategy's request, and Restate for a split or a dividend. saveExits journals them, so
// that they survive a restart.

// ExitLevels rounds the levels of an entry on side to the tick, so that the stop is no looser and
// the profit no smaller. It returns a refusal reason unless they lie on their sides of each other
// and of entry, the expected entry price, which may be 0.
func ExitLevels(c market.Contract, side market.Side, entry market.Price, x orders.Exits) (orders.Exits, string) {
	stop, errStop := c.ToTick(x.StopLoss, side == market.Buy)
	profit, errProfit := c.ToTick(x.TakeProfit, side == market.Buy)
	// The names are those of a long position: the prices above the stop and below the take-profit.
	above, below := cmp.Or(entry, profit), cmp.Or(entry, stop)
	switch {
	case x.StopLoss != 0 && (errStop != nil || stop <= 0 || above != 0 && request.AtOrPast(side, stop, above)):
		return x, request.ReasonBadIntent + ":StopLoss"
	case x.TakeProfit != 0 && (errProfit != nil || profit <= 0 || below != 0 && request.AtOrPast(side, below, profit)):
		return x, request.ReasonBadIntent + ":TakeProfit"
	}
	return orders.Exits{StopLoss: stop, TakeProfit: profit, Trail: x.Trail, FromFill: x.FromFill}, ""
}

// ExitsRefusal rounds the levels of a bracket's entry, and returns why they are refused, or "".
func (bs *Set) ExitsRefusal(e *request.Order) (reason string) {
	if e.Exits == (orders.Exits{}) {
		return ""
	}
	in := &e.Intent
	if e.Amends() {
		return request.ReasonBadIntent + ":Amends"
	}
	if e.Exits.Trail != 0 && e.Exits.StopLoss == 0 {
		if reason = bs.startTrail(e); reason != "" {
			return reason
		}
	}
	entry := cmp.Or(in.StopPrice, in.Price, bs.run.TradablePrice(in.Instrument, in.Side))
	e.Exits, reason = ExitLevels(bs.run.Contract(in.Instrument), in.Side, entry, e.Exits)
	return reason
}

// SetLevels changes the levels of the bracket of entry. Two zeros end the bracket. If the change is
// refused, it returns the reason and an intent for the report.
func (bs *Set) SetLevels(entry risk.Cause, stopLoss, takeProfit market.Price) (_ risk.Intent, reason string) {
	b := bs.byEntry[entry]
	if b == nil {
		return risk.Intent{}, request.ReasonNotMine
	}
	levels, bad := ExitLevels(bs.run.Contract(b.Instrument), b.Side.Opposite(), 0,
		orders.Exits{StopLoss: stopLoss, TakeProfit: takeProfit})
	if stopLoss != 0 {
		levels.Trail = b.Levels.Trail
	}
	if bad == "" {
		levels.StopLoss = b.withinBound(levels.StopLoss)
		bad = bs.refusesLooserStop(b, levels.StopLoss)
	}
	switch {
	case bad != "":
		return risk.Intent{Instrument: b.Instrument, Side: b.Side}, bad
	case levels == orders.Exits{}:
		bs.run.Uncommitted.Need(run.CommitBeforeOrders)
		bs.end(b)
	case levels != b.Levels:
		bs.run.Uncommitted.Need(run.CommitBeforeOrders)
		b.Levels, b.trail = levels, trailState{}
		bs.saveExits(bs.run.Route(b.Instrument), entry, levels)
		bs.Review(b.Instrument)
	}
	return risk.Intent{}, ""
}

// adoptBound takes the price to which the account's owner has tightened the stop order of b. The order
// manager has journalled it.
func (b *Bracket) adoptBound(price market.Price) {
	if b.Levels.StopLoss != 0 && !stoprule.IsTighter(b.Side, b.Levels.StopLoss, price) {
		b.bound = price
		b.Levels.StopLoss = price
	}
}

// withinBound returns the stop-loss that b gets in place of a new one. The bound lasts only while
// it is the level.
func (b *Bracket) withinBound(stopLoss market.Price) market.Price {
	if b.bound != b.Levels.StopLoss {
		b.bound = 0
	}
	if b.bound != 0 && stopLoss != 0 && stoprule.IsTighter(b.Side, b.bound, stopLoss) {
		return b.bound
	}
	return stopLoss
}

// saveExits journals the levels of entry. Zero levels delete them.
func (bs *Set) saveExits(at run.Route, entry risk.Cause, to orders.Exits) {
	if save := at.SetExits; save != nil {
		if err := save(entry, to); err != nil {
			bs.run.Log.Error("failed to journal a bracket's levels; a restart would restore the previous ones",
				"err", err, "decision", orderkey.Text(entry))
		}
	}
}

// Restate converts the brackets for a corporate action by the rules of
// market.CorporateAction.LimitPrice. A live venue may treat their exit orders differently: Alpaca
// does not adjust a buy stop, and cancels GTC orders for a reverse split.
func (bs *Set) Restate(a market.CorporateAction) {
	i := a.Instrument
	c, split := bs.run.Contract(i), market.CorporateAction{NewShares: a.NewShares, OldShares: a.OldShares}
	for _, b := range bs.byInstrument[i] {
		if a.IsSplit() {
			change := c.ToLot(a.Qty(b.open())) - b.open()
			b.filled, b.restated = b.filled+change, b.restated+change
		}
		levels := &b.Levels
		levels.StopLoss = a.LimitPrice(c, b.Side.Opposite(), levels.StopLoss)
		levels.TakeProfit = a.LimitPrice(c, b.Side, levels.TakeProfit)
		levels.Trail = split.LimitPrice(c, market.Sell, levels.Trail) // a dividend changes no distance
		b.carried, b.marked, b.lastTrade = a.LimitPrice(c, b.Side, b.carried), 0, 0
		bs.saveExits(bs.run.Route(i), b.entry, *levels)
	}
}
