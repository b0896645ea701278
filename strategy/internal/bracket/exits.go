package bracket

import (
	"time"

	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file chooses a bracket's next action, from the exitView that orders.go has collected. next
// is the entry point. It calls observe to keep the deadlines, and review if an exit order is open.
// In each switch the first case that matches wins, so their order is the priority.
//
// request.AtOrPast(side, a, b) means a <= b for a sale, and a >= b for a purchase.

// exitGoal is the pure state machine of a bracket. It has at most one order at a time and waits for
// that order to end before it sends another, so the stop-loss and the take-profit cannot both fill.
type exitGoal struct {
	Side    market.Side // of the exits
	Levels  orders.Exits
	stopped bool           // the stop-loss was reached, so the position closes even if the market recovers
	resend  bool           // the venue rejected a replace
	delayed bool           // the last resting order was refused for a reason that passes by itself
	last    exitConditions // at the previous step
	traded  bool           // a trade has reached the stop order since fillBy was set
	resting backoff        // of the order that waits at the venue
	closing backoff        // of immediate orders
	cancels backoff        // of cancel requests
	losses  backoff        // of orders that the venue cancelled in quick succession

	// Monotonic times, or 0.
	lostAt  int64 // when the venue last cancelled the order
	fillBy  int64 // the market is beyond the stop order, which has until then to fill
	placeBy int64 // opposite orders prevent the stop order, and have until then to end
}

// exitConditions are what can keep an exit order from the venue. A change ends the backoff of the
// resting order, because earlier failures say nothing about the new conditions.
type exitConditions struct {
	blocked bool // the gate or an UNKNOWN order prevents new orders
	closed  bool // outside trading hours, when a stop order needs no price
	opposed bool // the venue would reject a stop order because of the strategy's opposite orders
}

// stopTimeout is how long the market may stay beyond a stop order that has not filled. It is below
// the usual maximum age of a quote, so the quote that passed the stop can still price the exit.
const stopTimeout = int64(2 * time.Second)

// triggeredTimeout is how much longer a triggered stop order may take if it can fill at the market.
// Another order would only queue behind it, and fills just after the open can take minutes.
const triggeredTimeout = int64(5 * time.Minute)

// exitView holds the inputs to an exitGoal.
type exitView struct {
	exitConditions
	now        int64        // monotonic time
	exitAfter  int64        // end of the backoff after a failed exit, which a stop-loss ignores
	want       market.Qty   // quantity to protect, as far as a new order can
	slack      market.Qty   // how much smaller than want an order may stay
	most       market.Qty   // largest quantity of an order that may stay
	tradable   market.Qty   // the part of most that is large enough for an order at price
	last       market.Price // of the last trade
	terms      run.ExitTerms
	quiet      bool             // the market is open, but there is no price
	tolerant   bool             // see toleratesSlowStops
	price      market.Price     // best price that an exit can trade at; 0 if there is none
	mark       market.Price     // price that is compared with the stop-loss; unlike price, never a stub quote
	trailFrom  market.Price     // like mark, but the worse of the quote and a later trade
	order      *blotter.Working // nil if there is none
	immediate  bool             // order is immediate-or-cancel
	urgent     bool             // the strategy is about to send other orders
	stopPasses bool             // it is blocked, but a missing stop-loss may be placed or executed
	canReplace bool             // the venue supports replace
	history    bool             // a backtest on bars or history files
	onBars     bool             // the venue watches the take-profit
	staleLevel bool             // the order carries an earlier take-profit
	mayLag     bool             // the stop order may stay behind a trailing level until its next step
	outdated   bool             // the venue's new terms allow only a smaller order than the open one, or none

	roundsEitherWay bool // the order manager may have rounded the stop price away from the market
}

// exitStep is the action that an exitGoal returns. Those from exitStop on close the position.
type exitStep uint8

const (
	exitWait   exitStep = iota
	exitRest            // send the order that waits at the venue
	exitAmend           // replace that order
	exitCancel          // cancel that order
	exitStop            // close at the market
	exitProfit          // close at the take-profit or better
)

// next returns the next action. With an open order that is the result of review; without one, it
// chooses the order to send.
func (g *exitGoal) next(v *exitView) exitStep {
	priced := v.price != 0 && v.want > 0
	atStop, atProfit := g.reached(v)
	if !priced || v.onBars && g.resting.Failures == 0 { // the venue knows the bar's whole range
		atStop, atProfit = false, false
	}
	if !v.history {
		g.observe(v, atStop)
	}
	if v.order != nil {
		if step := g.review(v, atStop, atProfit); step != exitCancel || v.now >= g.cancels.Until {
			return step
		}
		return exitWait
	}
	g.stopped = g.stopped || atStop
	// A resting order waits for its backoff and for placeBy. After a temporary refusal it skips the
	// backoff if the strategy's other orders would otherwise get ahead of it.
	mayRest := (v.now >= g.resting.Until || v.urgent && g.delayed) && v.now >= g.placeBy
	switch {
	case v.blocked && !v.stopPasses:
	case (v.closed || v.quiet) && v.want > 0 && g.Levels.StopLoss != 0 && mayRest:
		return exitRest // a stop order needs no price
	case !priced: // the gate needs a price for any other order
	case g.stopped && v.now >= g.closing.Until && (atStop || v.now >= v.exitAfter):
		return exitStop
	case atProfit && !v.blocked && v.now >= max(g.closing.Until, v.exitAfter):
		return exitProfit
	case !g.stopped && mayRest:
		return exitRest
	case mayRest && !atStop && !v.history && v.tolerant: // the exit has failed, and the market has recovered
		return exitRest
	}
	return exitWait
}

// reached reports whether the market is at or beyond each level.
func (g *exitGoal) reached(v *exitView) (stop, profit bool) {
	if v.price == 0 {
		return false, false
	}
	stop = v.mark != 0 && g.Levels.StopLoss != 0 && request.AtOrPast(g.Side, v.mark, g.Levels.StopLoss)
	profit = g.Levels.TakeProfit != 0 && request.AtOrPast(g.Side.Opposite(), v.price, g.Levels.TakeProfit)
	return stop, profit
}

// observe starts and stops the deadlines, and ends the backoff if the conditions have changed.
func (g *exitGoal) observe(v *exitView, atStop bool) {
	if v.exitConditions != g.last {
		g.last, g.resting, g.lostAt = v.exitConditions, backoff{}, 0
	}
	// The deadline of a stop order runs from when the market is first seen at or beyond the level.
	switch {
	case v.order == nil || v.order.StopPrice == 0 || v.closed, v.price != 0 && !atStop && !g.stopped:
		g.fillBy = 0
	case g.fillBy == 0 && v.price != 0:
		g.fillBy = v.now + stopTimeout
	}
	g.traded = g.fillBy != 0 && (g.traded || v.last != 0 && request.AtOrPast(g.Side, v.last, v.order.StopPrice))
	// The entry gets a moment to finish filling, because the venue takes no stop order beside it.
	switch {
	case !v.opposed || v.want == 0:
		g.placeBy = 0
	case g.placeBy == 0 && v.order == nil:
		g.placeBy = v.now + int64(stoprule.EntryGrace)
	}
}

// review keeps the working order in line with the quantity and the levels. It gives up a stop order
// only if another order can follow at once, or if the stop is too large.
func (g *exitGoal) review(v *exitView, atStop, atProfit bool) exitStep {
	o := v.order
	stop, limit := g.restingPrices()
	// The limit of a stop order is not compared, because a venue may add one.
	moved := !v.terms.SentAs(g.Side, stop, o.StopPrice, v.roundsEitherWay) ||
		stop == 0 && !v.terms.SentAs(g.Side, limit, o.Price, false)
	// A stop order may be enlarged without a price, as it may be placed without one.
	grows := v.quiet && stop != 0 && o.Leaves < v.want && g.fillBy == 0
	switch {
	case o.Closing || v.immediate || o.Leaves == 0:
		return exitWait // it is about to end
	case o.Leaves > v.most:
		return exitCancel // it could close more than is held
	case v.blocked || v.terms.Blocked || v.want == 0 || v.price == 0 && !grows || o.Replacing > 0:
		return exitWait // no other order could follow
	case g.triggered(v) && v.now < g.fillBy+triggeredTimeout:
		return exitWait
	case g.fillBy != 0 && v.now >= g.fillBy && (atStop || v.now >= v.exitAfter):
		g.stopped = true // the stop order has not filled in time, so an immediate order follows
		return exitCancel
	case o.Order == "":
		return exitWait // the order manager has not assigned its ID yet
	case atProfit && stop != 0 && v.now >= max(g.closing.Until, v.exitAfter), atStop && moved:
		return exitCancel // the market has reached a level at which the order does not trade
	case v.outdated: // the venue would not accept an equal order in its place
		return exitWait
	case g.stopped || (!moved || v.mayLag) && !v.staleLevel && o.Leaves >= v.want-v.slack || v.now < g.resting.Until:
		return exitWait // it needs no change, or the change has to wait
	case g.resend || !v.canReplace || (stop == 0) != (o.StopPrice == 0):
		return exitCancel // a replace cannot make the change
	}
	return exitAmend
}

// triggered reports whether the stop order has probably become an order that can fill at the
// market. A feed need not show the trade that triggered it. A buy stop can have a limit that is not
// reported.
func (g *exitGoal) triggered(v *exitView) bool {
	switch o := v.order; {
	case !v.tolerant || g.fillBy == 0:
		return false
	// Without a trade at the stop price, the quote is evidence only at a venue with slow fills.
	case !g.traded && (!v.terms.SlowFills || !request.AtOrPast(g.Side, v.mark, o.StopPrice)):
		return false
	case o.Price == 0:
		return g.Side == market.Sell
	default: // a stop-limit order can fill only while its limit is marketable
		return request.AtOrPast(g.Side, o.Price, v.price)
	}
}

// restingPrices returns the prices of the order that waits at the venue: a stop-market order or, in
// a bracket without a stop-loss, a limit order.
func (g *exitGoal) restingPrices() (stop, limit market.Price) {
	if g.Levels.StopLoss != 0 {
		return g.Levels.StopLoss, 0
	}
	return 0, g.Levels.TakeProfit
}
