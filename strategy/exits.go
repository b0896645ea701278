package strategy

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// exitGoal is the pure state machine behind a Bracket, which documents its rules. It has at most
// one order at a time and waits for that order to end before it sends another, so the stop-loss and
// the take-profit cannot both fill.
type exitGoal struct {
	side    market.Side // of the exits
	levels  orders.Exits
	stopped bool // the stop-loss was reached, so the position closes even if the market recovers
	resend  bool // the venue rejected a replace
	resting backoff
	closing backoff
	cancels backoff
}

// backoff spaces the attempts to send one kind of order.
type backoff struct {
	failures int
	until    int64 // monotonic time
}

// fail doubles the delay, from retryAfter up to limit.
func (b *backoff) fail(now int64, limit time.Duration) {
	b.until = now + min(retryAfter<<min(b.failures, 16), int64(limit))
	b.failures++
}

// Longest delays between attempts. Venue rejects count towards max_repeat_rejects, so a stop order
// that the venue never accepts must be retried rarely.
const (
	maxRestingDelay = time.Minute
	maxClosingDelay = 2 * time.Second
)

// exitView holds the inputs to an exitGoal.
type exitView struct {
	now        int64
	want       market.Qty   // quantity to protect
	price      market.Price // best price that an exit can trade at; 0 if there is none
	order      *Working     // nil if there is none
	immediate  bool         // order is immediate-or-cancel
	blocked    bool         // the gate or an UNKNOWN order prevents new orders
	canReplace bool
	onBars     bool // the venue watches the take-profit
	staleLevel bool // the order carries an earlier take-profit
}

type exitStep uint8

const (
	exitWait   exitStep = iota
	exitRest            // send the order that waits at the venue
	exitAmend           // replace that order
	exitCancel          // cancel that order
	exitStop            // close at the market
	exitProfit          // close at the take-profit or better
)

// next returns the next action.
func (g *exitGoal) next(v *exitView) exitStep {
	seen := v.price != 0 && v.want > 0
	atStop := seen && g.levels.StopLoss != 0 && atOrPast(g.side, v.price, g.levels.StopLoss)
	atProfit := seen && g.levels.TakeProfit != 0 && atOrPast(g.side.Opposite(), v.price, g.levels.TakeProfit)
	if v.onBars && g.resting.failures == 0 { // the venue knows the bar's whole range
		atStop, atProfit = false, false
	}
	if v.order != nil {
		if step := g.review(v, atStop, atProfit); step != exitCancel || v.now >= g.cancels.until {
			return step
		}
		return exitWait
	}
	g.stopped = g.stopped || atStop
	switch {
	case !seen || v.blocked: // the gate needs a price
	case g.stopped && v.now >= g.closing.until:
		return exitStop
	case atProfit && v.now >= g.closing.until:
		return exitProfit
	case !g.stopped && v.now >= g.resting.until:
		return exitRest
	}
	return exitWait
}

// review keeps the working order in line with the quantity and the levels. It gives up a stop order
// only if another order can follow at once, or if the stop is too large.
func (g *exitGoal) review(v *exitView, atStop, atProfit bool) exitStep {
	o := v.order
	stop, limit := g.restingPrices()
	moved := o.StopPrice != stop || o.Price != limit
	switch {
	case o.Closing || v.immediate || o.Leaves == 0:
		return exitWait
	case o.Leaves > v.want:
		return exitCancel
	case v.blocked || v.price == 0 || o.Replacing > 0 || o.Order == "":
		return exitWait
	case atProfit && stop != 0 && v.now >= g.closing.until, atStop && moved:
		return exitCancel
	case g.stopped || !moved && !v.staleLevel && o.Leaves == v.want || v.now < g.resting.until:
		return exitWait
	case g.resend || !v.canReplace || (stop == 0) != (o.StopPrice == 0):
		return exitCancel
	}
	return exitAmend
}

// restingPrices returns the prices of the order that waits at the venue: a stop-market order or, in
// a bracket without a stop-loss, a limit order.
func (g *exitGoal) restingPrices() (stop, limit market.Price) {
	if g.levels.StopLoss != 0 {
		return g.levels.StopLoss, 0
	}
	return 0, g.levels.TakeProfit
}

// ended takes the end or refusal of an order. Requested is true if the goal cancelled it.
func (g *exitGoal) ended(immediate, filled, requested bool, now int64) {
	g.resend, g.cancels = false, backoff{}
	switch {
	case filled:
		g.resting, g.closing = backoff{}, backoff{}
	case immediate:
		g.closing.fail(now, maxClosingDelay)
	case !requested:
		g.resting.fail(now, maxRestingDelay)
	}
}

// replaceEnded takes the outcome of a replace. After a refusal the old order stays, because the
// gate would refuse a new one too.
func (g *exitGoal) replaceEnded(outcome orders.EventKind, now int64) {
	switch outcome {
	case orders.EventReplaced:
		g.resting = backoff{}
	case orders.EventReplaceRejected:
		g.resend = true
	default:
		g.resting.fail(now, maxRestingDelay)
	}
}

// timedRetries is the number of failures after which only market data prompts another attempt.
const timedRetries = 8

// retryAt returns when a delayed attempt falls due, or 0.
func (g *exitGoal) retryAt(now int64) (at int64) {
	for _, b := range [...]backoff{g.resting, g.closing, g.cancels} {
		if b.until > now && b.failures <= timedRetries && (at == 0 || b.until < at) {
			at = b.until
		}
	}
	return at
}
