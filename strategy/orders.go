package strategy

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/exec"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// Place requests an order and returns a [Decision] that identifies it in later events and cancels.
// It is the general form of [Context.Buy] and [Context.Sell]. The order is refused with BAD_INTENT,
// and the field is logged, unless Instrument, Side, Type, TIF and Qty are set; a market order
// without a TIF is immediate-or-cancel. Price, StopPrice, PostOnly, ReduceOnly, Confirm, Marketable,
// Parent with Whole, and TTL are honoured; the account's TTL applies if it is shorter. The
// timestamps Decided, Read and DecidedWall default to now. The gate marks a sale as short from the
// account's position, whether or not Short is set.
//
// If Amends.Order is the ID of one of the strategy's orders, Place acts like [Context.Replace]. Zero
// fields then keep the order's values.
//
// Other fields are refused with a reason that names them:
//
//   - RESERVED:ID, RESERVED:Cause, RESERVED:TakeProfit, RESERVED:LiftStops, RESERVED:Trim,
//     RESERVED:Repeat, RESERVED:Paced, RESERVED:Exemption, RESERVED:Attribution, RESERVED:Bounds and
//     RESERVED:Amends, which the runtime sets. Account and Strategy must be empty or the strategy's own.
//   - BAD_INTENT:Whole without a Parent, BAD_INTENT:Short on a buy, BAD_INTENT:TTL if it is
//     negative, BAD_INTENT:StopPrice if a stop order lacks it, and BAD_INTENT:PostOnly on an order
//     that cannot rest.
//
// If [Context.Target], [Context.Rest] or a [Bracket] manages the same side, Place needs the [Beside]
// option or is refused with MIXED. Stops and brackets make way for a market order that only reduces
// the position, so that needs no option beside them. In OnStart, Place is refused with NOT_READY, and
// in OnStop with STOPPING.
//
// An order from the last bar of a session waits for the open, as in a backtest, unless it is a stop
// that protects the position. It is reported as [KindHeld], is listed by [Context.Working], and survives
// a restart. So does an exit that is refused for a cause that passes, unless it has an explicit IOC or
// FOK. A target ends a waiting order. A later handler's order on the same side takes the place of an
// entry, and of an exit that it repeats; other exits add up. An entry has the bounds of a
// [Context.Target], and an exit is capped at the position. An order that ends before it was sent is
// reported as [KindLapsed], or as [KindRefused] if it is an exit from trading hours. See
// docs/reference/orders.md for all rules.
//
// Prefer [Context.Target] or a [Bracket]. See docs/reference/plain-orders.md.
func (c *Context) Place(in risk.Intent, options ...PlaceOption) Decision {
	o := applyOptions(options).of
	return c.place(in, &o)
}

func (c *Context) place(in risk.Intent, o *request.Options) Decision {
	if !c.valid() {
		return Decision{}
	}
	if x := c.shell().exec; x.StateLost() {
		whole := in
		o.Apply(&whole)
		if !x.CheckOrder(&whole) {
			return DecisionOf(x.RefuseLost(whole))
		}
	}
	c.shell().timers.OnRequest()
	return DecisionOf(c.shell().place(&in, o))
}

// Cancel requests cancellation of the order identified by d. The request is sent immediately, even
// if the order manager's mailbox is full or trading is closed. Only the cancel of a stop order waits
// for the handler's orders, so the stop stays if the handler fails. OnStart's cancel of any order that
// reduces a position waits until warm-up has succeeded. An order placed earlier in the same
// handler has not been sent yet; it is withdrawn and reported as refused, with reason "cancelled". So is
// a waiting exit from trading hours. Any other waiting order is reported as lapsed, with that reason.
// Cancelling the exit order of a [Bracket] ends the bracket. In OnStart, in OnStop and during
// warm-up, Cancel leaves the same stop orders as [Context.CancelAll]. While the strategy is suspended for
// lost state, both cancel a protective stop only once an exit or a tighter stop takes its place.
// At a closed market, both may leave a protective stop until the open; see docs/reference/orders.md.
// Cancelling the zero Decision does nothing.
//
// Use Cancel for entries. To change an exit or a stop, prefer [Context.Target], [Context.Protect] or
// [Context.SetExits].
func (c *Context) Cancel(d Decision) {
	if c.valid() && !namesNoOrder(&c.shell().run, d) && !c.shell().exec.KeepsStop(d.cause) {
		c.shell().exec.NoteCancel(d.cause)
		c.shell().exec.CancelOrder(d.cause)
	}
}

// namesNoOrder reports whether d is the zero Decision of a field that has never held an order.
func namesNoOrder(s *run.State, d Decision) bool {
	return d.Zero() && s.KeepsExits() && s.Blotter.Order(d.cause) == nil
}

// CancelAll immediately requests cancellation of all the strategy's open orders, and withdraws any
// placed earlier in the same handler. It ends every target. It also ends every [Bracket], unless it
// is called in OnStart, in OnStop or during warm-up. In those cases the brackets remain with their
// stop orders, and their other exit orders are sent again. Warm-up is based on past data, so it also
// leaves the strategy's own stop orders that protect a position. Orders that wait for the open end when
// brackets do. As with [Context.Cancel], protective stops stay if the handler fails.
//
// Prefer [Context.Target] to close a position, since it removes the stop only when the exit can follow.
func (c *Context) CancelAll() {
	if c.valid() && !c.shell().exec.CancelAllButStops() {
		c.shell().exec.NoteCancelAll()
		c.shell().exec.CancelAll()
	}
}

// Terms are the new terms of an order for [Context.Replace]. A zero field stays unchanged.
type Terms struct {
	Qty       market.Qty // total quantity, including what has been filled
	Price     market.Price
	StopPrice market.Price
}

// Replace amends the open limit or stop order identified by d. The order keeps its [Decision] and
// its type. Like a new order, the request is sent when the handler returns nil, must pass the
// pre-trade checks, and takes effect at most once.
//
// The venue's answer is an OrderEvent for d of kind "replaced" or "replace_rejected". A refusal
// carries the Decision that Replace returns, and leaves the order as it was. The reason is NOT_MINE
// if the order has ended, and MIXED if Target, Rest or a bracket manages the order.
//
// Replace moves a protective stop at every venue. If the venue has no such request, "replaced" means
// that the node has stored the terms. It cancels the order as soon as another can follow, and then places
// one for no more than the position. If the market has passed the new price, it closes that quantity.
//
// Prefer [Context.Protect] or [Context.SetExits] to move a stop, and [Context.Rest] to move a quote.
func (c *Context) Replace(d Decision, to Terms) Decision {
	if !c.valid() {
		return Decision{}
	}
	if refusal, refused := c.shell().exec.CheckReplace(d.cause, exec.Amendment(to)); refused {
		return DecisionOf(refusal)
	}
	return DecisionOf(c.shell().exec.Replace(d.cause, exec.Amendment(to)))
}

// Buy places an order to buy qty of i, as [Context.Place] does. It is a market order unless [Limit]
// or [StopAt] is given. A market order is immediate-or-cancel, and any other is good till
// cancelled, or for the day at a venue without that time in force; see [TimeInForce].
//
// At a venue where one order cannot reverse a position, an immediate-or-cancel order that would is
// split. The returned Decision identifies the order that closes the position. If that fills, an
// order with another Decision follows for the rest. Other such orders are refused with REVERSAL.
//
// Prefer [Context.Target], which retries, unless the order is the entry of a [Bracket].
func (c *Context) Buy(i market.Instrument, qty market.Qty, options ...PlaceOption) Decision {
	return c.trade(i, market.Buy, qty, options)
}

// Sell places an order to sell qty of i. It takes the same options and defaults as [Context.Buy].
// A sale that only fees in coins have made larger than the position is trimmed to the whole lots that
// are left.
//
// Prefer [Context.Target], which retries, unless the order is the entry of a [Bracket].
func (c *Context) Sell(i market.Instrument, qty market.Qty, options ...PlaceOption) Decision {
	return c.trade(i, market.Sell, qty, options)
}

func (c *Context) trade(i market.Instrument, side market.Side, qty market.Qty, options []PlaceOption) Decision {
	if qty == 0 && c.valid() {
		c.shell().timers.OnEmptyOrder(i, side)
	}
	in, o := risk.Intent{Instrument: i, Side: side, Type: market.Market, Qty: qty}, applyOptions(options).of
	if o.Price != 0 || o.Stop != 0 {
		in.TIF = c.shell().run.RestingTIF(i, market.GTC)
	}
	return c.place(in, &o)
}

// PlaceOption configures an order of [Context.Buy], [Context.Sell] or [Context.Place].
type PlaceOption func(*placeOptions)

// placeOptions hides the internal type from the signature of PlaceOption.
type placeOptions struct{ of request.Options }

// Limit makes a limit order or, with [StopAt], a stop-limit order. The price must be a multiple of
// the tick size.
func Limit(price market.Price) PlaceOption {
	return func(p *placeOptions) { p.of.Positive("Limit", &p.of.Price, price) }
}

// StopAt makes a stop order, which waits at the venue until the market trades at or through price.
// Without [Limit], the triggered order fills at any price.
//
// Prefer [Protect] for a stop-loss, which follows the position.
func StopAt(price market.Price) PlaceOption {
	return func(p *placeOptions) { p.of.Positive("StopAt", &p.of.Stop, price) }
}

// TimeInForce sets how long the order may wait for a fill.
//
// Prefer [Context.Target] with [Within] or [At], unless the order needs a particular time in force.
func TimeInForce(tif market.TIF) PlaceOption { return func(p *placeOptions) { p.of.TIF = tif } }

// PostOnly makes the venue reject a day or GTC limit order that would trade on arrival.
//
// Prefer [Context.Rest], unless the order must never take liquidity.
func PostOnly() PlaceOption { return func(p *placeOptions) { p.of.Post = true } }

// ReduceOnly makes the pre-trade checks refuse the order unless it can only reduce the position.
// The check also counts the strategy's other open orders on the same side. The part of a refused order
// that does reduce the position is sent by itself, unless the order has an explicit IOC or FOK.
//
// Prefer [Context.Target], which sizes each order from the position.
func ReduceOnly() PlaceOption { return func(p *placeOptions) { p.of.Reduce = true } }

// StopLoss makes the order the entry of a [Bracket] with a stop-loss at price. The filled quantity
// is closed when the market falls to price after a buy, or rises to price after a sell.
func StopLoss(price market.Price) PlaceOption {
	return func(p *placeOptions) { p.of.Positive("StopLoss", &p.of.Exits.StopLoss, price) }
}

// TakeProfit makes the order the entry of a [Bracket] that closes the filled quantity at price or
// better.
func TakeProfit(price market.Price) PlaceOption {
	return func(p *placeOptions) { p.of.Positive("TakeProfit", &p.of.Exits.TakeProfit, price) }
}

// Once sets an idempotency key. At most one order is placed per key, even across crashes. A key
// expires only after no call has used it for orders.retain_ids. A key covers all instruments of the
// strategy, so include the symbol to place one order in each. The order is refused with NO_MEMORY
// if the account runs in horizon mode. That mode sends orders before they are journalled, so a
// crash can lose keys.
//
// An order that is refused, unsent or closed as absent never reached the venue, so its key can be
// used again. The exception is an exit of a missed bar, which the node carries out after the catch-up.
//
// Prefer [Context.Target], which is safe to repeat without a key.
func Once(key string) PlaceOption { return func(p *placeOptions) { p.of.Once = key } }

// Beside lets an order be sent even though [Context.Target], [Context.Rest] or a [Bracket] manages
// the same side of the instrument.
//
// Prefer [Context.Target] to change the size of such a position.
func Beside() PlaceOption { return func(p *placeOptions) { p.of.Beside = true } }

// ReasonFirstLeg is the OrderEvent.Reason for an order that [IfAccepted] withheld.
const ReasonFirstLeg = "FIRST_LEG"

// IfAccepted withholds the order until the venue has accepted first, which must be an order of the
// same handler call. If first is refused or rejected, this order is refused with FIRST_LEG. Place the
// leg that is more likely to be refused first, such as a short sale.
//
// An accepted order need not fill, and this order must still pass its own checks. It is not in
// [Context.Working] while it waits. If first waits for the open, this order waits with it, under the same
// rules.
//
// Prefer [Context.Target] in OnFill for a hedge, which follows what has filled.
func IfAccepted(first Decision) PlaceOption {
	return func(p *placeOptions) {
		p.of.After = first.cause
		if first.Zero() {
			p.of.Bad = "IfAccepted"
		}
	}
}

// applyOptions evaluates options. It does not allocate if there are none.
func applyOptions[T any, O ~func(*T)](options []O) (none T) {
	if len(options) == 0 {
		return none
	}
	o := new(T)
	for _, set := range options {
		set(o)
	}
	return *o
}

// Bracket is an entry order placed with [StopLoss], [Trail] or [TakeProfit]. When the market reaches
// either level, the runtime closes the quantity that the entry order has filled. It then cancels
// the rest of the entry order.
//
// A bracket has one exit order at a time, never larger than the position, so it cannot open a
// reverse position. The stop-loss waits at the venue as a stop-market order. When the market
// reaches the take-profit level, the runtime cancels the stop order and sends an immediate limit
// order. If the stop order is refused, the runtime monitors the stop-loss level itself until the
// order is accepted. If the market stays beyond the stop-loss for two seconds and the stop order has
// not filled, the runtime cancels it and closes the position. A stop order that has triggered and can
// fill at the market gets five minutes. The levels are ignored outside continuous trading.
//
// A stop order that the venue cancels or expires is placed again, ahead of the strategy's other
// orders.
//
// Other orders on the same side as the exit orders are refused or held, with reason MIXED. The
// exceptions are a marketable [Context.Target] and an immediate order that only reduces the position,
// which take priority over the exit orders. A bracket ends when the position is closed, or through
// [Context.SetExits] or [Context.CancelAll]. If the entry order is cancelled, the exits still apply to
// the quantity that it filled.
//
// The levels are journalled, so a bracket resumes after the strategy or the node restarts. It
// keeps a stop order that is still open.
type Bracket struct {
	Entry      Decision
	Instrument market.Instrument
	Side       market.Side // of the entry
	StopLoss   market.Price
	TakeProfit market.Price
	Open       market.Qty   // filled by the entry, less fees in coins, and not yet by an exit
	Exit       Decision     // the open exit order; zero if there is none
	Trail      market.Price // the distance at which StopLoss follows the market, or 0
}

// Brackets returns the strategy's brackets in i, oldest first. A bracket placed during the current
// handler call is not included yet.
func (c *Context) Brackets(i market.Instrument) []Bracket {
	if !c.valid() {
		return nil
	}
	return convertAll(c.shell().exec.BracketsIn(i), bracketOf)
}

// SetExits changes the stop-loss and take-profit levels of the [Bracket] with the given entry
// order. A zero price removes that exit. If both prices are zero, the bracket ends. A trailing
// stop-loss goes on trailing from its new level. The change is committed with the handler's
// orders. It is refused with NOT_MINE if there is no such bracket.
func (c *Context) SetExits(entry Decision, stopLoss, takeProfit market.Price) {
	if c.valid() && c.shell().exec.CheckExits(entry.cause, stopLoss) {
		c.shell().exec.SetExits(entry.cause, stopLoss, takeProfit)
	}
}

// Trail makes the order the entry of a [Bracket] whose stop-loss follows the market at the given
// distance. The level starts that far from the entry's first fill, unless [StopLoss] sets it.
// Once the entry has filled, the level follows the best price at which the position could close, and
// never moves back. On a file of bars it follows the closes.
//
// The stop order at the venue follows the level in steps, to stay within rate limits. If the market
// reaches the level first, the runtime closes the position. The distance and the level are
// journalled, the level at least once a second while it moves.
func Trail(distance market.Price) PlaceOption {
	return func(p *placeOptions) { p.of.Positive("Trail", &p.of.Exits.Trail, distance) }
}
