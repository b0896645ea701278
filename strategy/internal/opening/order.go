package opening

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/retry"
	"github.com/failshut/failshut/internal/util/mark"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file holds the pure rules for one order that waits for the open. docs/guides/orders.md
// describes them.

// State is the progress of an Order.
type State uint8

const (
	Waits State = iota
	Sent        // the order manager has it, and may still refuse it
	Ended
	Grows // a stop that has been sent for the position; the rest waits for the entry
)

// Order is a plain order or the entry of a bracket that waits for the open. The quantity up to
// closes is an exit, and the rest is an entry.
type Order struct {
	request.Order
	State     State
	Closes    market.Qty
	Since     market.Timestamp // when the strategy placed it
	Requested int64            // the same, in monotonic time
	Call      uint64           // the handler call that placed it; 0 in an earlier run

	Anchor  market.Price // the first price at which it could trade, or 0
	Final   string       // why it is not sent, or not again
	NoEntry string       // why only its exit may be sent

	Held    string // what it waits for
	Refusal string // of its latest attempt
	Backoff retry.Backoff
	Lifted  bool // stop orders made way for that attempt

	Rejection string // the venue's own words

	Growth market.Qty // the open quantity that a pending replace asks for, or 0
	Moved  bool       // this run has sent the prices of a Replace that waited
}

// View holds the inputs for the next step of an Order.
type View struct {
	Now      int64
	Wall     market.Timestamp
	Calendar *calendar.Calendar
	Contract market.Contract
	Allowed  risk.Mode // by the kill switches and operators since the call
	Ban      string    // why that is not OPEN

	Market     string       // what in the market keeps it from trading, or ""
	Price, Mid market.Price // that it trades against, and of the quote; 0 unless market is ""
	Mark       market.Price // price, or in a wide market the last trade within the spread; may be 0
	Obstacle   string       // what else does

	Position market.Qty     // that it could reduce
	Closable market.Qty     // the most that its exit may have
	Reserved market.Qty     // of the position, by open orders that do not make way
	Liftable market.Qty     // of the position, by stop orders that do
	Stops    []market.Price // of the stop orders that wait for it to fill
	FirstLeg bool           // the order of IfAccepted may still be accepted

	// For a stop: the entry that it protects has not ended, and it cannot be sent beside that
	// entry.
	AwaitsEntry, AwaitsFill bool
}

type Action uint8

const (
	Hold Action = iota
	Send
	End
	DropEntry // end the entry, and go on with the exit
)

type Step struct {
	Action Action
	Reason string
}

// Pending reports whether all or part of o has yet to be sent.
func (o *Order) Pending() bool { return o.State == Waits || o.State == Grows }

// Opens returns the quantity that adds risk.
func (o *Order) Opens() market.Qty { return o.Intent.Qty - o.Closes }

// Guards reports whether o is a stop order that protects what another waiting order will trade.
func (o *Order) Guards() bool { return o.Intent.Type == market.Stop && o.Opens() == 0 }

// Deadline returns when the entry ends.
func (o *Order) Deadline(cal *calendar.Calendar) time.Time {
	return request.AfterOpenTime(cal, o.Since.Time(), request.EntryTime)
}

// Next returns the next step of an order that has not been sent.
func (o *Order) Next(v *View) Step {
	o.observe(v)
	if o.Final != "" {
		return Step{End, o.Final}
	}
	if why := o.entryEnd(v); why != "" && o.Closes > 0 {
		return Step{DropEntry, why}
	} else if why != "" {
		return Step{End, why}
	}
	if why := o.obstacle(v); why != "" {
		return Step{Hold, why}
	}
	if o.Opens() == 0 && v.Closable == 0 {
		return Step{End, request.EndedFlat}
	}
	return Step{Action: Send}
}

// observe notes the conditions that outlast their cause.
func (o *Order) observe(v *View) {
	switch v.Allowed {
	case risk.Open:
	case risk.ReduceOnly:
		o.NoEntry = cmp.Or(o.NoEntry, v.Ban)
	default:
		o.Final = cmp.Or(o.Final, v.Ban)
	}
	if !orderkey.IsZero(o.After) && !v.FirstLeg {
		o.Final = cmp.Or(o.Final, request.ReasonFirstLeg)
	}
	switch v.Market {
	case "":
		if !o.awaitsNarrowQuote(v) {
			o.Anchor = cmp.Or(o.Anchor, v.Price)
		}
	case request.HeldClosed:
		o.Anchor = 0
	case request.HeldHalted:
		o.NoEntry = cmp.Or(o.NoEntry, request.HeldHalted)
	}
}

// entryEnd returns why the entry must not be sent any more, or "".
func (o *Order) entryEnd(v *View) string {
	switch {
	case o.Opens() == 0:
		return ""
	case o.NoEntry != "":
		return o.NoEntry
	case !v.Wall.Time().Before(o.Deadline(v.Calendar)):
		return cmp.Or(o.Held, request.HeldUnfilled)
	case v.Market != "":
		return ""
	case o.gapped(v):
		return request.EndedGap
	case o.Closes > 0 && (o.awaitsNarrowQuote(v) || o.tooFar(v)): // the exit must not wait for the price to return
		return request.HeldPrice
	}
	return ""
}

// gapped reports whether the entry would trade at or beyond one of its own exits. A price beyond a
// stop has the other side of the quote behind it, so only the take-profit needs the mark.
func (o *Order) gapped(v *View) bool {
	price := o.entryPrice(v.Price)
	for _, stop := range append(v.Stops, o.Exits.StopLoss) {
		if stop != 0 && request.AtOrPast(o.Intent.Side, stop, price) {
			return true
		}
	}
	return o.passesTakeProfit(cmp.Or(v.Mark, v.Price))
}

// awaitsNarrowQuote reports whether only one side of a wide quote is beyond the take-profit. That is no
// gap, and no price to enter at either.
func (o *Order) awaitsNarrowQuote(v *View) bool {
	return v.Mark != 0 && o.passesTakeProfit(v.Price) && !o.passesTakeProfit(v.Mark)
}

// passesTakeProfit reports whether the entry would trade at or beyond its take-profit in a market at price.
func (o *Order) passesTakeProfit(price market.Price) bool {
	return o.Exits.TakeProfit != 0 && request.AtOrPast(o.Intent.Side, o.entryPrice(price), o.Exits.TakeProfit)
}

// entryPrice returns the price at which the entry would trade in a market at price.
func (o *Order) entryPrice(price market.Price) market.Price {
	switch in := &o.Intent; {
	case in.Type == market.Stop && !request.AtOrPast(in.Side, price, in.StopPrice):
		return in.StopPrice
	case in.Type == market.Limit && request.AtOrPast(in.Side, price, in.Price):
		return in.Price
	}
	return price
}

// EntryMark returns View.mark for an entry on side. q has both sides. As for a stop-loss, one side of
// a wide quote alone reaches no level: that takes a trade, or both sides.
func EntryMark(q *feeds.Quote, side market.Side) market.Price {
	far := q.Bid.Price
	if side == market.Sell {
		far = q.Ask.Price
	}
	return mark.Price(q.Bid.Price, q.Ask.Price, cmp.Or(q.Last, far), side == market.Sell)
}

// atMarket reports whether o would go out as a market order. A stop entry that the market has passed
// does, because the gate refuses it, and a backtest fills it at the open. The order manager does the same for a
// protective stop, and retries it.
func (o *Order) atMarket(v *View) bool {
	in := &o.Intent
	passed := in.Type == market.Stop && !o.Guards() && in.Price == 0 && v.Mid != 0 && request.AtOrPast(in.Side, v.Mid, in.StopPrice)
	return in.Type == market.Market || passed
}

// worst returns the price bound of an entry at the market.
func (o *Order) worst() market.Price {
	return request.Beyond(o.Anchor, o.Intent.Side, request.EntryBps)
}

func (o *Order) tooFar(v *View) bool {
	return o.Opens() > 0 && o.atMarket(v) && !request.AtOrPast(o.Intent.Side, o.worst(), v.Price)
}

// obstacle returns what o has to wait for, or "".
func (o *Order) obstacle(v *View) string {
	switch {
	case !orderkey.IsZero(o.After), v.AwaitsFill:
		return cmp.Or(v.Market, request.HeldWorking)
	case o.Guards(): // a protective stop needs no market
	case v.Market != "":
		return v.Market
	case v.Obstacle != "":
		return v.Obstacle
	case o.awaitsNarrowQuote(v):
		return request.HeldBook
	case o.tooFar(v):
		return request.HeldPrice
	}
	if v.Now < o.Backoff.Until {
		return o.Refusal
	}
	return ""
}

// Attempt returns the request of o with a time to live that starts now.
func (o *Order) Attempt() request.Order {
	e := o.Order
	e.Waited = true
	e.Exit = 0 // closes takes its place
	e.Intent.Decided, e.Intent.Read, e.Intent.DecidedWall = 0, 0, 0
	return e
}

// Request returns what to send for o, once next has allowed that.
func (o *Order) Request(v *View) request.Order {
	e := o.Attempt()
	in := &e.Intent
	in.Qty = o.Opens() + min(o.Closes, v.Closable)
	if in.Type == market.Stop && o.atMarket(v) {
		in.Type, in.TIF, in.StopPrice = market.Market, market.IOC, 0
	}
	// With ReduceOnly, the gate catches a stop that fills before this order arrives.
	if free := v.Position - v.Reserved; o.Opens() == 0 && in.Type != market.Stop {
		in.LiftStops = request.IsImmediate(&e) && in.Qty <= free && in.Qty > free-v.Liftable
		in.ReduceOnly = in.ReduceOnly || in.LiftStops || in.Qty <= free-v.Liftable
	}
	return e
}

// Bound gives the entry in, if it is an immediate market order, the worst price as its limit. Where the
// gate's collar has proved to be tighter, that is the bound.
func (o *Order) Bound(in *risk.Intent, v *View) {
	if o.Closes > 0 || in.Type != market.Market || in.TIF == market.AtClose || o.Refusal == string(risk.CodeCollar) {
		return
	}
	in.Type, in.Marketable = market.Limit, true
	in.Price, _ = v.Contract.ToTick(o.worst(), in.Side == market.Sell) // the gate refuses a price of 0
}

// MayRetry reports whether o waits again after an event of the given kind. That needs proof that it never
// reached the venue. Transient is true if waiting can resolve the reason, and selling while sales that may
// make room for o are under way.
func (o *Order) MayRetry(kind orders.EventKind, reason string, transient, selling bool) bool {
	passes := transient || selling && o.Closes == 0 && request.IsExposure(reason)
	return o.Final == "" && (kind == orders.EventUnsent || kind == orders.EventRefused && passes)
}

// Postpone makes o wait for its next attempt.
func (o *Order) Postpone(reason string, now int64) {
	limit := request.MaxRefusalDelay
	if o.Lifted { // the stops must be able to return
		limit = retry.Max
	}
	o.State = Waits
	o.Refusal = cmp.Or(reason, string(orders.ReasonUnsent))
	o.Backoff.Fail(now, limit)
}

// Shortfall returns why the order that e has ended counts as unreached, or "". The end of a resting order
// is the strategy's business.
func (o *Order) Shortfall(e *orders.Event) string {
	switch {
	case o.Final != "":
	case e.Kind == orders.EventRefused, e.Kind == orders.EventUnsent:
		return cmp.Or(string(e.Reason), string(orders.ReasonUnsent))
	case e.Status == orders.StatusRejected:
		return request.HeldRejected
	case request.IsImmediate(&o.Order) && e.Cum < e.Qty:
		return request.HeldUnfilled
	}
	return ""
}

// Restate converts o for a corporate action, as the venue converts an open order.
func (o *Order) Restate(a market.CorporateAction, c market.Contract) {
	in, levels := &o.Intent, &o.Exits
	in.Qty, in.Price, in.StopPrice = a.Order(c, in.Side, in.Qty, in.Price, in.StopPrice)
	o.Closes, _, _ = a.Order(c, in.Side, o.Closes, 0, 0)
	o.Anchor = a.Price(o.Anchor)
	split := market.CorporateAction{NewShares: a.NewShares, OldShares: a.OldShares}
	levels.StopLoss = a.LimitPrice(c, in.Side, levels.StopLoss)
	levels.TakeProfit = a.LimitPrice(c, in.Side.Opposite(), levels.TakeProfit)
	levels.Trail = split.LimitPrice(c, market.Sell, levels.Trail)
	if in.Qty == 0 {
		o.Final = cmp.Or(o.Final, string(risk.CodeLot))
	}
}

// MaySucceed reports whether o can take the place of an old stop. Its price and quantity do not
// matter: the old stop may sell what o would have kept, but that loss is bounded, and the loss of a
// position without a stop is not.
func (o *Order) MaySucceed() bool {
	return o.State == Waits && o.Guards() && orderkey.IsZero(o.After)
}

// IsExit reports whether o is a market or limit order that reduces the position.
func (o *Order) IsExit() bool { return o.Closes > 0 && o.Intent.Type != market.Stop }

// IsUnderWay reports whether o is an immediate exit whose attempt has no outcome yet.
func (o *Order) IsUnderWay() bool {
	return o.State == Sent && o.IsExit() && request.IsImmediate(&o.Order)
}
