package strategy

import (
	"time"

	"github.com/failshut/failshut/internal/retry"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file holds the pure state machines of Target and Rest.

// targetGoal is the pure state machine behind Context.Target, which documents its rules. Given the
// time, the position and the working order, it returns the next action. It has at most one working
// order, and waits for a cancelled order to end before sending another. exec_states.go lists its
// states.
type targetGoal struct {
	qty       market.Qty
	price     market.Price // limit price; 0 means a marketable order
	requested int64        // monotonic time of the latest request
	active    bool         // still to be acted on
	outcome   outcome
	held      string
	ended     int64 // monotonic time of the last end or refusal
	touch     touch // top of book at the time of the request

	left    market.Qty // signed remainder that was reported
	parked  bool       // it has ended, but resumes if the price makes that remainder tradable
	split   bool       // an exit is under way in several orders
	retries int        // throttled orders since the last fill
	resume  int64      // instant before which a throttled exit sends nothing
	liftBy  int64      // instant until which it waits for the cancel of a bracket's stop order, or 0
	lifted  bool       // its latest order had to wait for the cancel of a plain stop order

	exited market.Side // of an exit that has filled since the latest request, or 0

	standing
}

// maxRetries is how often in a row a throttled exit is retried, retryAfter apart.
const maxRetries = 40

// liftTimeout is how long a target outlasts its TTL while it waits for the cancel of a stop order.
const liftTimeout = int64(10 * time.Second)

// touch is the top of the book. A failed request may be retried as soon as it changes.
type touch struct {
	bid, ask market.Price
	status   market.TradingStatus
}

// retryAfter is how long repeats of a failed request are ignored while the market is unchanged.
const retryAfter = int64(retry.First)

// situation holds the inputs to a goal's state machine.
type situation struct {
	now        int64
	ttl        int64
	position   market.Qty // excludes working orders
	order      working    // the working order of this goal, if any
	holdReason string     // why no order may be sent (unknown, gate, book or closing), or empty
	bought     bool       // another goal has a working order to buy
	sold       bool       // another goal has a working order to sell
	touch      touch
	canExit    bool // the book has a usable price on the side that closes the position
	size       run.Sizing
	doubt      run.Doubt
	exitSide   market.Side  // side of the exits of the instrument's brackets, or 0
	exits      market.Qty   // open quantity of their orders
	mayLift    bool         // an order could follow the cancel of those orders
	staying    market.Qty   // of the plain stop orders that no order could follow
	stops      *liftedStops // may be nil
	unpriced   bool         // see Routing.Unpriced
	rechecks   bool         // a remainder that was reported may have become tradable
	mayReverse bool         // one marketable order may reverse the position
	queued     bool         // the next order has to wait for a turn in the queue
	entering   bool         // see entryUnderWay

	conditions
}

// taken reports whether another goal has an order on that side.
func (s *situation) taken(side market.Side) bool {
	if side == market.Buy {
		return s.bought
	}
	return s.sold
}

type working struct {
	side    market.Side
	qty     market.Qty
	leaves  market.Qty
	price   market.Price
	kept    bool // it is known to rest, or an earlier incarnation placed it
	closing bool
	present bool

	replacing bool
}

type stepKind uint8

const (
	nothing   stepKind = iota
	send               // send an order for qty on side
	cancelIt           // cancel the working order and await its end
	amend              // change the working order to qty at price
	hold               // report why the goal is blocked
	backOff            // wait for the backoff after a failed order
	lapse              // report that the goal has expired
	absorb             // count a repeated request that needs no action
	remainder          // report that qty on side is too small to trade
)

type move struct {
	kind   stepKind
	side   market.Side
	qty    market.Qty
	price  market.Price // 0 means a marketable order
	worst  market.Price // bound of a marketable order, or 0
	reduce bool
	reason string
}

// set updates the target. It ignores a repeat of a request that has just failed in the same market,
// or whose remainder was already reported.
func (w *targetGoal) set(qty market.Qty, price market.Price, s situation) move {
	same := w.qty == qty && w.price == price
	if w.active && same {
		w.requested = s.now
		w.called(&s)
		return w.step(&s)
	}
	again := w.outcome.tried() && same && s.now-w.ended < retryAfter && w.touch == s.touch
	if w.noEntry == request.EndedLate && w.verdict.may == run.MayEnter && !w.late { // only the age of the earlier call has failed
		again = false
	}
	reported := same && w.left != 0 && s.position == qty-w.left && (!s.rechecks || !w.restIsTradable(&s))
	if reported && w.weight == 0 && !s.entering || again && (s.position != qty || w.weight != 0 && w.outcome.short()) {
		return move{kind: absorb}
	}
	w.begin(qty, price, &s)
	w.called(&s)
	return w.step(&s)
}

// matches reports whether the target is active with this quantity and price.
func (w *targetGoal) matches(qty market.Qty, price market.Price) bool {
	return w.active && w.qty == qty && w.price == price
}

// renew is the fast path of set for an unchanged target that has a working order. It skips the
// quote and gate lookups, because strategies often repeat a target on every tick.
func (w *targetGoal) renew(now int64, position market.Qty, o working) move {
	w.requested = now
	need, err := w.qty.Sub(position)
	if err != nil {
		return w.expire("overflow")
	}
	return w.review(need, o)
}

// reached reports whether an unchanged target has already been met, and if so clears its retry
// state.
func (w *targetGoal) reached(qty market.Qty, price market.Price, position market.Qty) bool {
	if w.active || w.qty != qty || w.price != price || position != qty {
		return false
	}
	w.outcome = outcomeNone
	w.held = ""
	return true
}

// next returns the next action toward the target.
func (w *targetGoal) next(s situation) move { return w.step(&s) }

func (w *targetGoal) step(s *situation) move {
	if !w.active {
		return move{kind: nothing}
	}
	if w.weight != 0 {
		return w.awaitSize(s)
	}
	if s.order.present {
		if m := w.renew(w.requested, s.position, s.order); m.kind != nothing || !w.stands {
			return m
		}
		return w.watch(s)
	}
	need, err := w.qty.Sub(s.position)
	if err != nil {
		return w.expire("overflow")
	}
	if w.awaitsEntry(need, s) {
		return w.pause(request.HeldWorking, s)
	}
	if need == 0 {
		return w.reach()
	}
	if w.undoesExit(need) {
		return w.yield()
	}
	if w.stands {
		return w.advance(need, s)
	}
	if w.held == request.HeldClosing && s.now < w.liftBy {
		w.requested = s.now
	}
	if s.now-w.requested > s.ttl {
		return w.expire(w.held)
	}
	if s.now < w.resume {
		return move{kind: nothing}
	}
	return w.advance(need, s)
}

// advance sends the next order, unless it is too small or must be held.
func (w *targetGoal) advance(need market.Qty, s *situation) move {
	s.size = s.size.On(signed.Side(need))
	if !s.size.LeastValue.IsZero() {
		s.size = s.size.At(w.lowestLimit(signed.Side(need), s.touch))
	}
	m := w.leg(need, s)
	if s.doubt.Blocks(m.qty, m.reduce) {
		s.holdReason = request.HeldUnknown
	}
	if w.stands && m.qty > 0 {
		if instead, blocked := w.obstacle(&m, s); blocked {
			return instead
		}
	}
	if exits := m.reduce && s.canExit; s.holdReason != "" && (s.holdReason != request.HeldBook || !exits && m.qty > 0) {
		return w.pause(s.holdReason, s)
	}
	if m.qty == 0 {
		return w.leave(need, m.side)
	}
	exits := s.exitSide == m.side
	rest := signed.Abs(s.position) - m.qty
	switch lifts := exits && s.exits > max(0, w.qty*market.Qty(-m.side.Sign())); {
	case s.taken(m.side), exits && w.price != 0:
		return w.pause(request.HeldMixed, s)
	case lifts && !s.mayLift, m.reduce && w.price == 0 && s.staying > rest:
		return w.pause(request.HeldBook, s)
	case m.reduce && w.price == 0 && s.stops.refuses(rest) != "" && s.size.Round(rest) > 0:
		return w.pause(s.stops.refuses(rest), s)
	case s.queued: // a bracket keeps its stop meanwhile
		return w.pause(request.HeldQueued, s)
	case lifts:
		if w.liftBy == 0 && !s.unpriced {
			w.liftBy = s.now + liftTimeout
		}
		return w.pause(request.HeldClosing, s)
	}
	whole := m.qty
	if m.reduce {
		m.qty = s.size.First(whole)
	}
	w.held, w.split = "", m.reduce && (w.split || m.qty < whole)
	if w.stands {
		w.sending(&m, s)
	}
	return m
}

// lowestLimit returns a price that the next order's limit is not below.
func (w *targetGoal) lowestLimit(side market.Side, t touch) market.Price {
	switch {
	case w.price != 0:
		return w.price
	case side == market.Buy:
		return t.ask
	}
	price, _ := t.bid.Bps(10_000-request.FarTouchBps, false) // a fraction of a price cannot overflow
	return price
}

// review cancels the working order if it is on the wrong side, too large or at the wrong price. An
// order that is too small is kept, because another follows when it fills.
func (w *targetGoal) review(need market.Qty, o working) move {
	if o.closing {
		return move{kind: nothing}
	}
	elsewhere := w.price != o.price && (w.price != 0 || o.kept) // a resting order cannot serve as a marketable one
	if need != 0 && !elsewhere && signed.Side(need) == o.side && o.leaves <= signed.Abs(need) {
		return move{kind: nothing}
	}
	return move{kind: cancelIt}
}

// leg returns the next order. A reversal closes the position first, because the gate may allow that
// when it would refuse new risk. A position too small to close by itself is reversed in one order.
func (w *targetGoal) leg(need market.Qty, s *situation) move {
	m := move{kind: send, side: signed.Side(need), qty: s.size.Round(signed.Abs(need)), price: w.price}
	if s.mayReverse && w.price == 0 && w.within.time == 0 && w.noEntry == "" && m.qty > signed.Abs(s.position) && s.size.First(m.qty) == m.qty {
		return m
	}
	if closable := s.size.Round(signed.Abs(s.position)); closable > 0 && m.side != signed.Side(s.position) {
		m.qty, m.reduce = min(m.qty, closable), true
	}
	return m
}

// end is conclude and next for a target that does not stand. It continues only after a complete fill,
// or once after an order whose price aged while it waited for the cancel of a stop order.
func (w *targetGoal) end(filled bool, s situation) move {
	w.noteEnd(filled, s.now)
	if w.lifted && w.liftBy == 0 {
		w.requested = s.now
		w.liftBy = s.now
		w.lifted = false
		return w.step(&s)
	}
	if !filled {
		w.active = false
		return move{kind: nothing}
	}
	if s.unpriced || w.split && s.size.Round(signed.Abs(s.position)) > 0 { // the TTL applies to each order
		w.requested, w.retries = s.now, 0
	}
	return w.step(&s)
}

// throttled takes a refusal by a rate or duplicate limit, and reports whether to retry after
// retryAfter. Only a split exit is retried, because the splitting causes the burst.
func (w *targetGoal) throttled(now int64) bool {
	if !w.active || !w.split || w.retries == maxRetries {
		return false
	}
	w.retries++
	w.resume = now + retryAfter
	w.requested = w.resume
	return true
}

// heading returns the position that a marketable target is trading towards, unless something other
// than an order holds it up.
func (w *targetGoal) heading() (market.Qty, bool) {
	return w.qty, w.active && w.price == 0 && w.weight == 0 && (w.held == "" || w.held == request.HeldClosing)
}

// restate converts the target for a corporate action, before which the position was held.
func (w *targetGoal) restate(a market.CorporateAction, c market.Contract, held market.Qty) {
	w.price = a.LimitPrice(c, signed.Side(w.qty-held), w.price)
	w.anchor.bid, w.anchor.ask = a.Price(w.anchor.bid), a.Price(w.anchor.ask)
	w.first, w.sizedAt = a.Price(w.first), a.Price(w.sizedAt)
	if w.within.time == 0 {
		w.mark = a.Price(w.mark)
	}
	w.stop = a.LimitPrice(c, signed.Side(w.qty), w.stop)
	if a.IsSplit() {
		w.qty, w.left = c.ToLot(a.Qty(w.qty)), 0
	}
}

func (w *targetGoal) pending() (since int64, active bool) { return w.requested, w.active }

func (w *targetGoal) limit() market.Price { return w.price }

// undoesExit reports whether trading need would reverse an exit that filled after the target was
// set.
func (w *targetGoal) undoesExit(need market.Qty) bool {
	return need != 0 && w.exited != 0 && signed.Side(need) != w.exited
}

// restGoal is the pure state machine behind Context.Rest, which documents its rules. It manages one
// side of one instrument.
type restGoal struct {
	side      market.Side
	qty       market.Qty // 0 means no order
	price     market.Price
	requested int64 // monotonic time of the latest request
	active    bool  // still to be acted on
	tried     bool  // its order ended unfilled, or was refused
	held      string
	ended     int64 // monotonic time at which the order ended
	touch     touch // top of book at the time of the request
	resume    int64 // monotonic time before which requests are ignored, after a refusal by a venue rule
}

// set updates the desired order. It ignores a repeat of a request that has just failed, unless the
// market has moved.
func (r *restGoal) set(price market.Price, qty market.Qty, s situation) move {
	same := r.price == price && r.qty == qty
	switch {
	case same && r.active:
		r.requested = s.now
	case s.now < r.resume && !s.order.present, same && r.tried && s.now-r.ended < retryAfter && r.touch == s.touch:
		return move{kind: absorb}
	default:
		*r = restGoal{side: r.side, price: price, qty: qty, requested: s.now, active: true, touch: s.touch, held: r.held}
	}
	return r.next(s)
}

// renew is the fast path of set for an unchanged goal that has a working order.
func (r *restGoal) renew(now int64, o working) move {
	r.requested = now
	switch {
	case o.closing:
		return move{kind: nothing}
	case r.qty <= 0 || r.price <= 0: // a replace would read a zero as unchanged
		return move{kind: cancelIt}
	case o.replacing || r.qty == o.qty && r.price == o.price:
		return move{kind: nothing}
	}
	return move{kind: amend, qty: r.qty, price: r.price}
}

// matches reports whether the goal is active with this price and quantity.
func (r *restGoal) matches(price market.Price, qty market.Qty) bool {
	return r.active && r.price == price && r.qty == qty
}

// next returns the next action toward the desired order.
func (r *restGoal) next(s situation) move {
	switch {
	case !r.active:
		return move{kind: nothing}
	case s.order.present:
		return r.renew(r.requested, s.order)
	case r.qty == 0:
		r.active, r.held = false, ""
		return move{kind: nothing}
	case s.now-r.requested > s.ttl:
		r.active = false
		return move{kind: lapse, reason: r.held}
	case s.holdReason != "":
		return holdFor(&r.held, s.holdReason)
	case s.taken(r.side) || s.exitSide == r.side:
		return holdFor(&r.held, request.HeldMixed)
	}
	r.held = ""
	return move{kind: send, side: r.side, qty: r.qty, price: r.price}
}

// holdFor reports why a goal is blocked, unless the reason is unchanged.
func holdFor(held *string, reason string) move {
	if *held == reason {
		return move{kind: nothing}
	}
	*held = reason
	return move{kind: hold, reason: reason}
}

// end handles the end or refusal of the order, which is not replaced automatically.
func (r *restGoal) end(filled bool, s situation) move {
	r.active = false
	r.tried = !filled
	r.ended = s.now
	return move{kind: nothing}
}

// noteRefusal delays the next order if the reason is one that another price does not resolve.
func (r *restGoal) noteRefusal(reason orders.Reason, now int64) {
	if reason == orders.ReasonWashTrade || reason == orders.ReasonReversal || reason == orders.ReasonOpposite {
		r.resume = now + retryAfter
	}
}

func (r *restGoal) pending() (since int64, active bool) { return r.requested, r.active }

func (r *restGoal) limit() market.Price { return r.price }
