package strategy

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/exec"
	"github.com/failshut/failshut/strategy/internal/target"
)

// Target trades toward a signed position of qty in i. By default it sends an IOC limit order for
// the difference, priced 5 basis points past the best opposite price; see [At] for resting orders.
// Repeating a target places no extra order. A reversal closes the position before opening the new
// one. In a backtest on history files the order has no limit and a reversal is one order, so the
// target is reached at the next price.
//
// A target stands until it is reached or replaced. It waits through a closed market, a quiet quote,
// an election, a disconnect, a restart or an order in an unknown state, which is reported as [KindHeld]. It
// retries an order that did not fill, that the venue rejected, or that was refused for a reason that
// passes. A reduction has no deadline. An order that adds risk stays within 0.5% of the quote at the
// call, or of the first one after a closure, and ends after five minutes of open market or in a halt;
// see [Within].
//
// If the handler's event is more than five seconds old, the target only reduces the position, and the rest
// ends with the reason "late". A bar may still enter within 0.5% of its close, until the next bar ends. See
// docs/guides/late-events.md.
//
// A target also ends with a kill switch that forbids it, a size or exposure limit,
// [Context.CancelAll], an order other than a stop in i, and an operator's cancel or adjustment. It
// does not trade back what a stop order or a take-profit has closed since the call. An end short of
// the target is reported as [KindLapsed], with the remainder and the reason. A later call is a new
// request.
//
// Orders are rounded down to the lot, and what is left is reported once as [KindRemainder]. A
// reduction that exceeds the order size limits is split into orders that are sent one at a time. An
// order that adds risk is never split: the size limits refuse it.
//
// Targets go through a queue, whether one handler call sets them or many. Their orders leave as fast
// as the account's rate and count limits allow, and the sales among those that wait go first.
//
// Without [At], a reduction first cancels the strategy's stop orders that would exceed the new
// position, whether or not they belong to a [Bracket]. They are placed again for what remains. [Protect]
// gives the position a stop.
//
// See docs/guides/targets.md for all rules, and docs/reference/continuity.md for those of `continuity: false`.
func (c *Context) Target(i market.Instrument, qty market.Qty, options ...TargetOption) {
	s := c.shell()
	if !c.valid() || s.exec.IgnoresEvent() {
		return
	}
	s.timers.OnRequest()
	if s.run.Warming() {
		o := applyOptions(options).of
		o.Restates = o.Stop != 0 && s.exec.Restates(i, qty)
		s.exec.NoteMissed(i, exec.MissedTarget{Qty: qty, Price: o.Price, Call: s.exec.MissedCall(i, &o)})
		return
	}
	var o target.Options
	if len(options) > 0 {
		o = applyOptions(options).of
		if reason, err := o.Check(s.run.TargetsStand()); err != nil {
			s.exec.RefuseTarget(risk.Intent{Instrument: i, Qty: qty}, reason, err)
			s.exec.NoteFailedTarget(i, qty, &o, reason)
			return
		}
		o.Restates = o.Stop != 0 && s.exec.Restates(i, qty)
	}
	if wait := &s.warmup.overdue; wait.inTimer() {
		var allowed bool
		if qty, allowed = wait.limitTarget(s.run.Blotter.Position(i), qty); !allowed {
			return
		}
	}
	if s.run.Startup.CatchingUp() {
		s.exec.NoteMissed(i, exec.MissedTarget{})
	}
	s.run.WarnIfUnscaled(i, qty)
	s.exec.SetTarget(i, qty, &o)
}

// TargetOption configures a call to Target.
type TargetOption func(*targetOptions)

// targetOptions hides the internal type from the signature of TargetOption.
type targetOptions struct{ of target.Options }

// At makes Target use limit orders at price, like those of [Context.Rest], instead of marketable IOC
// orders. The target ends when its order expires. The price must be a multiple of the tick size. A
// zero price is refused with BAD_INTENT.
func At(price market.Price) TargetOption {
	return func(t *targetOptions) { t.of.Price, t.of.Rests = price, true }
}

// Protect gives the position of a target a stop-loss at price: a sell stop if the target is long, and a
// buy stop if it is short. A target of 0 ignores the option. The price is rounded to the tick, toward the
// market.
//
// The stop waits at the venue, and follows the position through partial fills, additions and reductions.
// It covers whatever no [Bracket] or other stop covers. [Context.Protect], or this option with another
// price, moves it at most once a second; a price that the market has passed closes the position. A later
// target without the option takes the level of its side. The stop ends when the position is flat or
// reversed, and with [Context.CancelAll] or a [Context.Cancel] of its order, which is in [Context.Working].
//
// Do not restate the position in order to move its stop: that replaces a target that is under way, which
// is then reported as unreached with the reason "restated".
//
// An entry ends with the reason "passed" if the market has reached the price, and waits if only one side of
// a wide quote has. It is refused with BAD_INTENT:Protect if the price is below one tick or the limit of
// [At] has reached it, and with MIXED_BUILDS while an earlier release could take over the account. None
// of this holds up the part of a target that reduces a position.
func Protect(price market.Price) TargetOption {
	if price <= 0 {
		price = target.InvalidLevel
	}
	return func(t *targetOptions) { t.of.Stop = price }
}

// Within sets the bounds of the part of a target that adds risk: a price that is at most bps basis
// points worse than the quote at the call, and a deadline after d of open market. Unlike the default
// bounds, they hold unchanged through a closure, a halt and a partial fill. Use it to let a hedge
// follow the market further, or to keep an entry from trading after an overnight gap.
//
// The time counts from the handler's event, and replaces the limit on that event's age. For a trade or a
// bar that is more than five seconds old, the price counts from that trade or close.
//
// The call is refused with BAD_INTENT:Within unless bps is 0 to 9,999 and d is positive and at most
// 366 days, and also together with [At] or `continuity: false`.
func Within(bps int, d time.Duration) TargetOption {
	return func(t *targetOptions) { t.of.Within, t.of.Bounded = target.Bounds{Bps: int64(bps), Time: d}, true }
}

// Values of OrderEvent.Reason for a call of [Context.TargetWeight] or [Context.Rebalance] that
// cannot be sized. The strategy's log has the details.
const (
	ReasonUnknownEquity = "UNKNOWN_EQUITY" // see [Context.Equity]
	ReasonNoEquity      = "NO_EQUITY"      // the equity is zero or negative
	ReasonUnknownPrice  = "UNKNOWN_PRICE"  // the instrument has no current, positive price
)

// TargetWeight is like [Context.Target], for a position that is worth weight times the equity. A
// negative weight is a short position. The quantity is weight × equity / (price × multiplier),
// rounded toward zero to the lot. The price is that of [At], or else the one that [Context.Equity]
// uses. All weights of one handler call are sized from the same equity.
//
// Sales go first, and a purchase waits for the sales that pay for it. If the cash does not cover all
// purchases with their fees, they shrink in proportion, and the rest is reported as [KindRemainder]
// with [ReasonCash]. Weights that add up to more than 1 may borrow the excess, except at a spot
// venue. In a backtest on bars, sales and purchases fill at the same open.
//
// On a live node, a weight waits like any target while an outage hides its price or the equity.
// Otherwise, if the quantity cannot be computed, the call is refused with [ReasonUnknownEquity],
// [ReasonNoEquity], [ReasonUnknownPrice], UNKNOWN_INSTRUMENT or BAD_INTENT:Weight, and an earlier
// target stays in force. A weight of 0 needs neither the equity nor a price.
func (c *Context) TargetWeight(i market.Instrument, weight float64, options ...TargetOption) {
	switch o := &c.shell().warmup.overdue; {
	case !c.valid(), c.shell().exec.IgnoresEvent():
	case !o.inTimer():
		c.shell().exec.TargetWeight(i, weight, applyOptions(options).of)
	case weight == 0:
		c.Target(i, 0, options...)
	default:
		o.note(timerWithheld)
	}
}

// Rebalance calls [Context.TargetWeight] for each of the strategy's instruments, in configuration
// order, with a weight of 0 for those that are not in weights. If any weight is refused, the whole
// call is, and nothing trades. [At] and [Protect] are refused with BAD_INTENT:At and BAD_INTENT:Protect.
func (c *Context) Rebalance(weights map[market.Instrument]float64, options ...TargetOption) {
	switch o := &c.shell().warmup.overdue; {
	case !c.valid(), c.shell().exec.IgnoresEvent():
	case o.inTimer(): // weights come from a ranking, which may be empty without bars
		o.note(timerWithheld)
	default:
		c.shell().exec.Rebalance(weights, applyOptions(options).of)
	}
}

// Rest maintains one day limit order for qty at price on the given side. A qty of 0 cancels it.
// Repeating the call has no effect while the order is working, even if it is partly filled. At a
// venue without day orders, the order is good till cancelled.
//
// If the price or size changes, Rest amends the order in place. If the venue cannot do that, the
// replace fails or the order is partly filled, Rest cancels the order instead. The new order is
// sent only after the old one has ended, so a side never has two. A fully filled order is not
// replaced until Rest is called again. A blocked request is reported as [KindHeld]. Unless the call
// is repeated, it expires after the account's time to live for order requests.
func (c *Context) Rest(i market.Instrument, side market.Side, price market.Price, qty market.Qty) {
	c.rest(i, side, price, qty, false)
}

// RestPostOnly is like [Context.Rest] with the option [PostOnly]: the venue rejects the order if it
// would trade on arrival. Changing between the two calls cancels the order and sends a new one.
//
// Prefer [Context.Rest], unless the order must never take liquidity.
func (c *Context) RestPostOnly(i market.Instrument, side market.Side, price market.Price, qty market.Qty) {
	c.rest(i, side, price, qty, true)
}

func (c *Context) rest(i market.Instrument, side market.Side, price market.Price, qty market.Qty, postOnly bool) {
	if c.valid() && !c.shell().run.Warming() && !c.shell().exec.IgnoresEvent() {
		c.shell().exec.SetRest(i, side, price, qty, postOnly)
	}
}

// TargetState is the state of a target in a [TargetStatus].
type TargetState uint8

// Values of TargetStatus.State.
const (
	TargetWaiting   TargetState = iota + 1
	TargetEnded                 // it was reached, or the strategy replaced or withdrew it
	TargetUnreached             // it ended short for another reason
)

// TargetStatus describes a target of [Context.Target], [Context.TargetWeight] or
// [Context.Rebalance] to Events.Target. A strategy has at most one target for each instrument.
type TargetStatus struct {
	Instrument market.Instrument
	State      TargetState
	Qty        market.Qty // the position that was asked for
	Remainder  market.Qty // Qty less the position
	Weight     float64    // not 0 only while the weight cannot be sized
	Reason     string     // why it waits or has ended
	Text       string     // the venue's own words, if Reason is "rejected"; may hold any characters
	Since      time.Time  // when the strategy set it
	Deadline   time.Time  // zero if it has none at present
	Exit       bool       // its next order reduces the position
	// Hedge marks a target that was set in OnFill, a leg of a Rebalance with long and short weights,
	// and a late purchase of a Rebalance whose sales go ahead. A weight counts as one of the first two
	// only while it lacks more than a tenth of its position.
	Hedge bool
	// Unbalanced marks such a late purchase in a run that commits its state, a plain exit that has
	// failed at the venue, and a position whose exit may have been lost with a timer. It is reported
	// as TargetUnreached, again at each start, and as TargetEnded once its position is reached.
	// Another target also ends the first two.
	Unbalanced bool `json:",omitzero" shape:"-"`
	// Unhedged names the instruments that are held without this entry, if one handler call has
	// requested both as a long and a short. Hedge is then set, and the entry may still be under way.
	Unhedged string `json:",omitzero" shape:"-"`
	// Bracket marks the exits of the instrument's brackets whose take-profit or stop-loss the market has
	// reached. They are reported apart from its target, as TargetWaiting and then as TargetEnded.
	Bracket bool `json:",omitzero" shape:"-"`
}
