package target

import (
	"time"

	"github.com/failshut/failshut/internal/retry"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file holds the pure state machines of Target and Rest.

// Target is the pure state machine behind Context.Target, which documents its rules. Given the
// time, the position and the working order, it returns the next action. It has at most one working
// order, and waits for a cancelled order to end before sending another. exec_states.go lists its
// states.
type Target struct {
	Qty       market.Qty
	Price     market.Price // limit price; 0 means a marketable order
	Requested int64        // monotonic time of the latest request
	Active    bool         // still to be acted on
	Outcome   outcome
	Held      string
	ended     int64 // monotonic time of the last end or refusal
	touch     Touch // top of book at the time of the request

	Left    market.Qty // signed remainder that was reported
	Parked  bool       // it has ended, but resumes if the price makes that remainder tradable
	Split   bool       // an exit is under way in several orders
	retries int        // throttled orders since the last fill
	Resume  int64      // instant before which a throttled exit sends nothing
	LiftBy  int64      // instant until which it waits for the cancel of a bracket's stop order, or 0
	Lifted  bool       // its latest order had to wait for the cancel of a plain stop order

	Exited market.Side // of an exit that has filled since the latest request, or 0

	standing
}

// MaxRetries is how often in a row a throttled exit is retried, RetryAfter apart.
const MaxRetries = 40

// liftTimeout is how long a target outlasts its TTL while it waits for the cancel of a stop order.
const liftTimeout = int64(10 * time.Second)

// Touch is the top of the book. A failed request may be retried as soon as it changes.
type Touch struct {
	Bid, Ask market.Price
	Status   market.TradingStatus
}

// RetryAfter is how long repeats of a failed request are ignored while the market is unchanged.
const RetryAfter = int64(retry.First)

// Situation holds the inputs to a goal's state machine.
type Situation struct {
	Now        int64
	Ttl        int64
	Position   market.Qty   // excludes working orders
	Order      WorkingOrder // the working order of this goal, if any
	HoldReason string       // why no order may be sent (unknown, gate, book or closing), or empty
	Bought     bool         // another goal has a working order to buy
	Sold       bool         // another goal has a working order to sell
	Touch      Touch
	CanExit    bool // the book has a usable price on the side that closes the position
	Size       run.Sizing
	Doubt      run.Doubt
	ExitSide   market.Side  // side of the exits of the instrument's brackets, or 0
	Exits      market.Qty   // open quantity of their orders
	MayLift    bool         // an order could follow the cancel of those orders
	Staying    market.Qty   // of the plain stop orders that no order could follow
	Stops      *LiftedStops // may be nil
	Unpriced   bool         // see Routing.Unpriced
	Rechecks   bool         // a remainder that was reported may have become tradable
	MayReverse bool         // one marketable order may reverse the position
	Queued     bool         // the next order has to wait for a turn in the queue
	Entering   bool         // see entryUnderWay

	Conditions
}

// taken reports whether another goal has an order on that side.
func (s *Situation) taken(side market.Side) bool {
	if side == market.Buy {
		return s.Bought
	}
	return s.Sold
}

type WorkingOrder struct {
	Side    market.Side
	Qty     market.Qty
	Leaves  market.Qty
	Price   market.Price
	Kept    bool // it is known to rest, or an earlier incarnation placed it
	Closing bool
	Present bool

	Replacing bool
}

type stepKind uint8

const (
	Nothing   stepKind = iota
	Send               // send an order for qty on side
	Cancel             // cancel the working order and await its end
	Amend              // change the working order to qty at price
	Hold               // report why the goal is blocked
	BackOff            // wait for the backoff after a failed order
	Lapse              // report that the goal has expired
	Absorb             // count a repeated request that needs no action
	Remainder          // report that qty on side is too small to trade
)

type Move struct {
	Kind   stepKind
	Side   market.Side
	Qty    market.Qty
	Price  market.Price // 0 means a marketable order
	Worst  market.Price // bound of a marketable order, or 0
	Reduce bool
	Reason string
}

// Set updates the target. It ignores a repeat of a request that has just failed in the same market,
// or whose remainder was already reported.
func (w *Target) Set(qty market.Qty, price market.Price, s Situation) Move {
	same := w.Qty == qty && w.Price == price
	if w.Active && same {
		w.Requested = s.Now
		w.called(&s)
		return w.step(&s)
	}
	again := w.Outcome.Tried() && same && s.Now-w.ended < RetryAfter && w.touch == s.Touch
	if w.NoEntry == request.EndedLate && w.Verdict.May == run.MayEnter && !w.Late { // only the age of the earlier call has failed
		again = false
	}
	reported := same && w.Left != 0 && s.Position == qty-w.Left && (!s.Rechecks || !w.RestIsTradable(&s))
	if reported && w.Weight == 0 && !s.Entering || again && (s.Position != qty || w.Weight != 0 && w.Outcome.short()) {
		return Move{Kind: Absorb}
	}
	w.begin(qty, price, &s)
	w.called(&s)
	return w.step(&s)
}

// Matches reports whether the target is active with this quantity and price.
func (w *Target) Matches(qty market.Qty, price market.Price) bool {
	return w.Active && w.Qty == qty && w.Price == price
}

// Renew is the fast path of set for an unchanged target that has a working order. It skips the
// quote and gate lookups, because strategies often repeat a target on every tick.
func (w *Target) Renew(now int64, position market.Qty, o WorkingOrder) Move {
	w.Requested = now
	need, err := w.Qty.Sub(position)
	if err != nil {
		return w.expire("overflow")
	}
	return w.Review(need, o)
}

// Reached reports whether an unchanged target has already been met, and if so clears its retry
// state.
func (w *Target) Reached(qty market.Qty, price market.Price, position market.Qty) bool {
	if w.Active || w.Qty != qty || w.Price != price || position != qty {
		return false
	}
	w.Outcome = outcomeNone
	w.Held = ""
	return true
}

// Next returns the next action toward the target.
func (w *Target) Next(s Situation) Move { return w.step(&s) }

func (w *Target) step(s *Situation) Move {
	if !w.Active {
		return Move{Kind: Nothing}
	}
	if w.Weight != 0 {
		return w.awaitSize(s)
	}
	if s.Order.Present {
		if m := w.Renew(w.Requested, s.Position, s.Order); m.Kind != Nothing || !w.Stands {
			return m
		}
		return w.watch(s)
	}
	need, err := w.Qty.Sub(s.Position)
	if err != nil {
		return w.expire("overflow")
	}
	if w.awaitsEntry(need, s) {
		return w.pause(request.HeldWorking, s)
	}
	if need == 0 {
		return w.Reach()
	}
	if w.UndoesExit(need) {
		return w.Yield()
	}
	if w.Stands {
		return w.advance(need, s)
	}
	if w.Held == request.HeldClosing && s.Now < w.LiftBy {
		w.Requested = s.Now
	}
	if s.Now-w.Requested > s.Ttl {
		return w.expire(w.Held)
	}
	if s.Now < w.Resume {
		return Move{Kind: Nothing}
	}
	return w.advance(need, s)
}

// advance sends the next order, unless it is too small or must be held.
func (w *Target) advance(need market.Qty, s *Situation) Move {
	s.Size = s.Size.On(signed.Side(need))
	if !s.Size.LeastValue.IsZero() {
		s.Size = s.Size.At(w.lowestLimit(signed.Side(need), s.Touch))
	}
	m := w.leg(need, s)
	if s.Doubt.Blocks(m.Qty, m.Reduce) {
		s.HoldReason = request.HeldUnknown
	}
	if w.Stands && m.Qty > 0 {
		if instead, blocked := w.obstacle(&m, s); blocked {
			return instead
		}
	}
	if exits := m.Reduce && s.CanExit; s.HoldReason != "" && (s.HoldReason != request.HeldBook || !exits && m.Qty > 0) {
		return w.pause(s.HoldReason, s)
	}
	if m.Qty == 0 {
		return w.leave(need, m.Side)
	}
	exits := s.ExitSide == m.Side
	rest := signed.Abs(s.Position) - m.Qty
	switch lifts := exits && s.Exits > max(0, w.Qty*market.Qty(-m.Side.Sign())); {
	case s.taken(m.Side), exits && w.Price != 0:
		return w.pause(request.HeldMixed, s)
	case lifts && !s.MayLift, m.Reduce && w.Price == 0 && s.Staying > rest:
		return w.pause(request.HeldBook, s)
	case m.Reduce && w.Price == 0 && s.Stops.Refuses(rest) != "" && s.Size.Round(rest) > 0:
		return w.pause(s.Stops.Refuses(rest), s)
	case s.Queued: // a bracket keeps its stop meanwhile
		return w.pause(request.HeldQueued, s)
	case lifts:
		if w.LiftBy == 0 && !s.Unpriced {
			w.LiftBy = s.Now + liftTimeout
		}
		return w.pause(request.HeldClosing, s)
	}
	whole := m.Qty
	if m.Reduce {
		m.Qty = s.Size.First(whole)
	}
	w.Held, w.Split = "", m.Reduce && (w.Split || m.Qty < whole)
	if w.Stands {
		w.sending(&m, s)
	}
	return m
}

// lowestLimit returns a price that the next order's limit is not below.
func (w *Target) lowestLimit(side market.Side, t Touch) market.Price {
	switch {
	case w.Price != 0:
		return w.Price
	case side == market.Buy:
		return t.Ask
	}
	price, _ := t.Bid.Bps(10_000-request.FarTouchBps, false) // a fraction of a price cannot overflow
	return price
}

// Review cancels the working order if it is on the wrong side, too large or at the wrong price. An
// order that is too small is kept, because another follows when it fills.
func (w *Target) Review(need market.Qty, o WorkingOrder) Move {
	if o.Closing {
		return Move{Kind: Nothing}
	}
	elsewhere := w.Price != o.Price && (w.Price != 0 || o.Kept) // a resting order cannot serve as a marketable one
	if need != 0 && !elsewhere && signed.Side(need) == o.Side && o.Leaves <= signed.Abs(need) {
		return Move{Kind: Nothing}
	}
	return Move{Kind: Cancel}
}

// leg returns the next order. A reversal closes the position first, because the gate may allow that
// when it would refuse new risk. A position too small to close by itself is reversed in one order.
func (w *Target) leg(need market.Qty, s *Situation) Move {
	m := Move{Kind: Send, Side: signed.Side(need), Qty: s.Size.Round(signed.Abs(need)), Price: w.Price}
	if s.MayReverse && w.Price == 0 && w.Within.Time == 0 && w.NoEntry == "" && m.Qty > signed.Abs(s.Position) && s.Size.First(m.Qty) == m.Qty {
		return m
	}
	if closable := s.Size.Round(signed.Abs(s.Position)); closable > 0 && m.Side != signed.Side(s.Position) {
		m.Qty, m.Reduce = min(m.Qty, closable), true
	}
	return m
}

// End is conclude and next for a target that does not stand. It continues only after a complete fill,
// or once after an order whose price aged while it waited for the cancel of a stop order.
func (w *Target) End(filled bool, s Situation) Move {
	w.noteEnd(filled, s.Now)
	if w.Lifted && w.LiftBy == 0 {
		w.Requested = s.Now
		w.LiftBy = s.Now
		w.Lifted = false
		return w.step(&s)
	}
	if !filled {
		w.Active = false
		return Move{Kind: Nothing}
	}
	if s.Unpriced || w.Split && s.Size.Round(signed.Abs(s.Position)) > 0 { // the TTL applies to each order
		w.Requested, w.retries = s.Now, 0
	}
	return w.step(&s)
}

// Throttled takes a refusal by a rate or duplicate limit, and reports whether to retry after
// RetryAfter. Only a split exit is retried, because the splitting causes the burst.
func (w *Target) Throttled(now int64) bool {
	if !w.Active || !w.Split || w.retries == MaxRetries {
		return false
	}
	w.retries++
	w.Resume = now + RetryAfter
	w.Requested = w.Resume
	return true
}

// Heading returns the position that a marketable target is trading towards, unless something other
// than an order holds it up.
func (w *Target) Heading() (market.Qty, bool) {
	return w.Qty, w.Active && w.Price == 0 && w.Weight == 0 && (w.Held == "" || w.Held == request.HeldClosing)
}

// Restate converts the target for a corporate action, before which the position was held.
func (w *Target) Restate(a market.CorporateAction, c market.Contract, held market.Qty) {
	w.Price = a.LimitPrice(c, signed.Side(w.Qty-held), w.Price)
	w.anchor.Bid, w.anchor.Ask = a.Price(w.anchor.Bid), a.Price(w.anchor.Ask)
	w.First, w.SizedAt = a.Price(w.First), a.Price(w.SizedAt)
	if w.Within.Time == 0 {
		w.Mark = a.Price(w.Mark)
	}
	w.Stop = a.LimitPrice(c, signed.Side(w.Qty), w.Stop)
	if a.IsSplit() {
		w.Qty, w.Left = c.ToLot(a.Qty(w.Qty)), 0
	}
}

func (w *Target) Pending() (since int64, active bool) { return w.Requested, w.Active }

func (w *Target) Limit() market.Price { return w.Price }

// UndoesExit reports whether trading need would reverse an exit that filled after the target was
// set.
func (w *Target) UndoesExit(need market.Qty) bool {
	return need != 0 && w.Exited != 0 && signed.Side(need) != w.Exited
}

// holdFor reports why a goal is blocked, unless the reason is unchanged.
func holdFor(held *string, reason string) Move {
	if *held == reason {
		return Move{Kind: Nothing}
	}
	*held = reason
	return Move{Kind: Hold, Reason: reason}
}

// awaitsEntry reports whether only such an order keeps the target from being reached. A late target
// does not wait, because the entry may follow from a newer event.
func (w *Target) awaitsEntry(need market.Qty, s *Situation) bool {
	return s.Entering && w.Final == "" && w.Verdict.Age <= run.FreshFor && s.Size.Round(signed.Abs(need)) == 0
}

// RestIsTradable reports whether an order can now have the remainder that the target has left.
func (w *Target) RestIsTradable(s *Situation) bool {
	side := signed.Side(w.Left)
	price := w.lowestLimit(side, s.Touch)
	return !s.Order.Present && price > 0 && s.Size.On(side).At(price).Round(signed.Abs(w.Left)) > 0
}

// halfSpread is 0 unless t has both sides.
func (t Touch) halfSpread() market.Price {
	if t.Bid == 0 || t.Ask == 0 {
		return 0
	}
	return max(0, t.Ask-t.Bid) / 2
}

// IsNear reports whether the middle of quote is within EntryBps of reference. A better price counts as far
// too, because the strategy has not seen the move.
func IsNear(quote Touch, reference market.Price) bool {
	price := quote.Bid + quote.halfSpread()
	return request.Beyond(reference, market.Sell, request.EntryBps) <= price && price <= request.Beyond(reference, market.Buy, request.EntryBps)
}

// Goal is a desired state that the runtime sends orders to reach: a position (targetGoal) or a
// resting order (Rest).
type Goal interface {
	Next(now Situation) Move
	End(filled bool, now Situation) Move // the order ended; if the goal cancelled it, next is called instead
	Pending() (since int64, active bool)
	Limit() market.Price // 0 if it has none
}
