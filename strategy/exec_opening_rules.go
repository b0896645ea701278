package strategy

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

// openingState is the progress of an openingOrder.
type openingState uint8

const (
	orderWaits openingState = iota
	orderSent               // the order manager has it, and may still refuse it
	orderEnded
	orderGrows // a stop that has been sent for the position; the rest waits for the entry
)

// openingOrder is a plain order or the entry of a bracket that waits for the open. The quantity up to
// closes is an exit, and the rest is an entry.
type openingOrder struct {
	request.Order
	state     openingState
	closes    market.Qty
	since     market.Timestamp // when the strategy placed it
	requested int64            // the same, in monotonic time
	call      uint64           // the handler call that placed it; 0 in an earlier run

	anchor  market.Price // the first price at which it could trade, or 0
	final   string       // why it is not sent, or not again
	noEntry string       // why only its exit may be sent

	held    string // what it waits for
	refusal string // of its latest attempt
	backoff retry.Backoff
	lifted  bool // stop orders made way for that attempt

	rejection string // the venue's own words

	growth market.Qty // the open quantity that a pending replace asks for, or 0
	moved  bool       // this run has sent the prices of a Replace that waited
}

// openingView holds the inputs for the next step of an openingOrder.
type openingView struct {
	now      int64
	wall     market.Timestamp
	calendar *calendar.Calendar
	contract market.Contract
	allowed  risk.Mode // by the kill switches and operators since the call
	ban      string    // why that is not OPEN

	market     string       // what in the market keeps it from trading, or ""
	price, mid market.Price // that it trades against, and of the quote; 0 unless market is ""
	mark       market.Price // price, or in a wide market the last trade within the spread; may be 0
	obstacle   string       // what else does

	position market.Qty     // that it could reduce
	closable market.Qty     // the most that its exit may have
	reserved market.Qty     // of the position, by open orders that do not make way
	liftable market.Qty     // of the position, by stop orders that do
	stops    []market.Price // of the stop orders that wait for it to fill
	firstLeg bool           // the order of IfAccepted may still be accepted

	// For a stop: the entry that it protects has not ended, and it cannot be sent beside that
	// entry.
	awaitsEntry, awaitsFill bool
}

type openingAction uint8

const (
	openingHold openingAction = iota
	openingSend
	openingEnd
	openingDropEntry // end the entry, and go on with the exit
)

type openingStep struct {
	action openingAction
	reason string
}

// pending reports whether all or part of o has yet to be sent.
func (o *openingOrder) pending() bool { return o.state == orderWaits || o.state == orderGrows }

// opens returns the quantity that adds risk.
func (o *openingOrder) opens() market.Qty { return o.Intent.Qty - o.closes }

// guards reports whether o is a stop order that protects what another waiting order will trade.
func (o *openingOrder) guards() bool { return o.Intent.Type == market.Stop && o.opens() == 0 }

// deadline returns when the entry ends.
func (o *openingOrder) deadline(cal *calendar.Calendar) time.Time {
	return request.AfterOpenTime(cal, o.since.Time(), request.EntryTime)
}

// next returns the next step of an order that has not been sent.
func (o *openingOrder) next(v *openingView) openingStep {
	o.observe(v)
	if o.final != "" {
		return openingStep{openingEnd, o.final}
	}
	if why := o.entryEnd(v); why != "" && o.closes > 0 {
		return openingStep{openingDropEntry, why}
	} else if why != "" {
		return openingStep{openingEnd, why}
	}
	if why := o.obstacle(v); why != "" {
		return openingStep{openingHold, why}
	}
	if o.opens() == 0 && v.closable == 0 {
		return openingStep{openingEnd, request.EndedFlat}
	}
	return openingStep{action: openingSend}
}

// observe notes the conditions that outlast their cause.
func (o *openingOrder) observe(v *openingView) {
	switch v.allowed {
	case risk.Open:
	case risk.ReduceOnly:
		o.noEntry = cmp.Or(o.noEntry, v.ban)
	default:
		o.final = cmp.Or(o.final, v.ban)
	}
	if !orderkey.IsZero(o.After) && !v.firstLeg {
		o.final = cmp.Or(o.final, request.ReasonFirstLeg)
	}
	switch v.market {
	case "":
		if !o.awaitsNarrowQuote(v) {
			o.anchor = cmp.Or(o.anchor, v.price)
		}
	case request.HeldClosed:
		o.anchor = 0
	case request.HeldHalted:
		o.noEntry = cmp.Or(o.noEntry, request.HeldHalted)
	}
}

// entryEnd returns why the entry must not be sent any more, or "".
func (o *openingOrder) entryEnd(v *openingView) string {
	switch {
	case o.opens() == 0:
		return ""
	case o.noEntry != "":
		return o.noEntry
	case !v.wall.Time().Before(o.deadline(v.calendar)):
		return cmp.Or(o.held, request.HeldUnfilled)
	case v.market != "":
		return ""
	case o.gapped(v):
		return request.EndedGap
	case o.closes > 0 && (o.awaitsNarrowQuote(v) || o.tooFar(v)): // the exit must not wait for the price to return
		return request.HeldPrice
	}
	return ""
}

// gapped reports whether the entry would trade at or beyond one of its own exits. A price beyond a
// stop has the other side of the quote behind it, so only the take-profit needs the mark.
func (o *openingOrder) gapped(v *openingView) bool {
	price := o.entryPrice(v.price)
	for _, stop := range append(v.stops, o.Exits.StopLoss) {
		if stop != 0 && request.AtOrPast(o.Intent.Side, stop, price) {
			return true
		}
	}
	return o.passesTakeProfit(cmp.Or(v.mark, v.price))
}

// awaitsNarrowQuote reports whether only one side of a wide quote is beyond the take-profit. That is no
// gap, and no price to enter at either.
func (o *openingOrder) awaitsNarrowQuote(v *openingView) bool {
	return v.mark != 0 && o.passesTakeProfit(v.price) && !o.passesTakeProfit(v.mark)
}

// passesTakeProfit reports whether the entry would trade at or beyond its take-profit in a market at price.
func (o *openingOrder) passesTakeProfit(price market.Price) bool {
	return o.Exits.TakeProfit != 0 && request.AtOrPast(o.Intent.Side, o.entryPrice(price), o.Exits.TakeProfit)
}

// entryPrice returns the price at which the entry would trade in a market at price.
func (o *openingOrder) entryPrice(price market.Price) market.Price {
	switch in := &o.Intent; {
	case in.Type == market.Stop && !request.AtOrPast(in.Side, price, in.StopPrice):
		return in.StopPrice
	case in.Type == market.Limit && request.AtOrPast(in.Side, price, in.Price):
		return in.Price
	}
	return price
}

// entryMark returns openingView.mark for an entry on side. q has both sides. As for a stop-loss, one side of
// a wide quote alone reaches no level: that takes a trade, or both sides.
func entryMark(q *feeds.Quote, side market.Side) market.Price {
	far := q.Bid.Price
	if side == market.Sell {
		far = q.Ask.Price
	}
	return mark.Price(q.Bid.Price, q.Ask.Price, cmp.Or(q.Last, far), side == market.Sell)
}

// atMarket reports whether o would go out as a market order. A stop entry that the market has passed
// does, because the gate refuses it, and a backtest fills it at the open. The order manager does the same for a
// protective stop, and retries it.
func (o *openingOrder) atMarket(v *openingView) bool {
	in := &o.Intent
	passed := in.Type == market.Stop && !o.guards() && in.Price == 0 && v.mid != 0 && request.AtOrPast(in.Side, v.mid, in.StopPrice)
	return in.Type == market.Market || passed
}

// worst returns the price bound of an entry at the market.
func (o *openingOrder) worst() market.Price {
	return request.Beyond(o.anchor, o.Intent.Side, request.EntryBps)
}

func (o *openingOrder) tooFar(v *openingView) bool {
	return o.opens() > 0 && o.atMarket(v) && !request.AtOrPast(o.Intent.Side, o.worst(), v.price)
}

// obstacle returns what o has to wait for, or "".
func (o *openingOrder) obstacle(v *openingView) string {
	switch {
	case !orderkey.IsZero(o.After), v.awaitsFill:
		return cmp.Or(v.market, request.HeldWorking)
	case o.guards(): // a protective stop needs no market
	case v.market != "":
		return v.market
	case v.obstacle != "":
		return v.obstacle
	case o.awaitsNarrowQuote(v):
		return request.HeldBook
	case o.tooFar(v):
		return request.HeldPrice
	}
	if v.now < o.backoff.Until {
		return o.refusal
	}
	return ""
}

// attempt returns the request of o with a time to live that starts now.
func (o *openingOrder) attempt() request.Order {
	e := o.Order
	e.Waited = true
	e.Exit = 0 // closes takes its place
	e.Intent.Decided, e.Intent.Read, e.Intent.DecidedWall = 0, 0, 0
	return e
}

// request returns what to send for o, once next has allowed that.
func (o *openingOrder) request(v *openingView) request.Order {
	e := o.attempt()
	in := &e.Intent
	in.Qty = o.opens() + min(o.closes, v.closable)
	if in.Type == market.Stop && o.atMarket(v) {
		in.Type, in.TIF, in.StopPrice = market.Market, market.IOC, 0
	}
	// With ReduceOnly, the gate catches a stop that fills before this order arrives.
	if free := v.position - v.reserved; o.opens() == 0 && in.Type != market.Stop {
		in.LiftStops = request.IsImmediate(&e) && in.Qty <= free && in.Qty > free-v.liftable
		in.ReduceOnly = in.ReduceOnly || in.LiftStops || in.Qty <= free-v.liftable
	}
	return e
}

// bound gives the entry in, if it is an immediate market order, the worst price as its limit. Where the
// gate's collar has proved to be tighter, that is the bound.
func (o *openingOrder) bound(in *risk.Intent, v *openingView) {
	if o.closes > 0 || in.Type != market.Market || in.TIF == market.AtClose || o.refusal == string(risk.CodeCollar) {
		return
	}
	in.Type, in.Marketable = market.Limit, true
	in.Price, _ = v.contract.ToTick(o.worst(), in.Side == market.Sell) // the gate refuses a price of 0
}

// mayRetry reports whether o waits again after an event of the given kind. That needs proof that it never
// reached the venue. Transient is true if waiting can resolve the reason, and selling while sales that may
// make room for o are under way.
func (o *openingOrder) mayRetry(kind orders.EventKind, reason string, transient, selling bool) bool {
	passes := transient || selling && o.closes == 0 && request.IsExposure(reason)
	return o.final == "" && (kind == orders.EventUnsent || kind == orders.EventRefused && passes)
}

// postpone makes o wait for its next attempt.
func (o *openingOrder) postpone(reason string, now int64) {
	limit := request.MaxRefusalDelay
	if o.lifted { // the stops must be able to return
		limit = retry.Max
	}
	o.state = orderWaits
	o.refusal = cmp.Or(reason, string(orders.ReasonUnsent))
	o.backoff.Fail(now, limit)
}

// shortfall returns why the order that e has ended counts as unreached, or "". The end of a resting order
// is the strategy's business.
func (o *openingOrder) shortfall(e *orders.Event) string {
	switch {
	case o.final != "":
	case e.Kind == orders.EventRefused, e.Kind == orders.EventUnsent:
		return cmp.Or(string(e.Reason), string(orders.ReasonUnsent))
	case e.Status == orders.StatusRejected:
		return request.HeldRejected
	case request.IsImmediate(&o.Order) && e.Cum < e.Qty:
		return request.HeldUnfilled
	}
	return ""
}

// restate converts o for a corporate action, as the venue converts an open order.
func (o *openingOrder) restate(a market.CorporateAction, c market.Contract) {
	in, levels := &o.Intent, &o.Exits
	in.Qty, in.Price, in.StopPrice = a.Order(c, in.Side, in.Qty, in.Price, in.StopPrice)
	o.closes, _, _ = a.Order(c, in.Side, o.closes, 0, 0)
	o.anchor = a.Price(o.anchor)
	split := market.CorporateAction{NewShares: a.NewShares, OldShares: a.OldShares}
	levels.StopLoss = a.LimitPrice(c, in.Side, levels.StopLoss)
	levels.TakeProfit = a.LimitPrice(c, in.Side.Opposite(), levels.TakeProfit)
	levels.Trail = split.LimitPrice(c, market.Sell, levels.Trail)
	if in.Qty == 0 {
		o.final = cmp.Or(o.final, string(risk.CodeLot))
	}
}
