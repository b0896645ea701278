package strategy

import (
	"cmp"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/pair"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file holds the rules by which a targetGoal stands until it is reached: what it waits for, and
// what ends it. docs/guides/targets.md describes them. An entry is an order that adds risk.

// targetCall is what the latest call asked of a target, besides the quantity and the price.
type targetCall struct {
	stands   bool // otherwise it gets one attempt, within the TTL
	hedge    bool // it was set in OnFill, or by a Rebalance with long and short legs
	noShort  bool // its Rebalance needs a short sale that the venue forbids
	late     bool // its event may only reduce the position
	switches bool // Rebalance set it while there were positions to sell
	offHours bool // it may try one order outside the calendar's sessions
	renews   bool // the order of an earlier call was ending
	within   bounds
	verdict  verdict
	missedBy uint64       // the handler call, if it was for a missed bar
	mark     market.Price // with Within, what it counts from if the quote lacks a side; else a late bar's close
	stop     market.Price // of Protect, or 0
	weight   float64      // not 0 until the weight has been sized
	unsized  string       // why it has not
	sizedAt  market.Price // the price from which a weight was sized
}

// bounds are the arguments of Within, or zero.
type bounds struct {
	bps  int64
	time time.Duration
}

// priceBound is what limits the price of an entry. The zero value starts from the next quote.
type priceBound struct {
	anchor  touch        // the quote that bounds the entry; zero until there is one
	first   market.Price // limit of the entry's first order that has filled, or else of its latest
	partial bool         // the entry has filled in part, so first is its bound
}

// standing is the state of a target that stands. It is plain data.
type standing struct {
	targetCall
	since   market.Timestamp // the first call
	started market.Timestamp // when the entry's time began to run, or 0 while it does not
	priceBound
	progress progress
	reopens  bool // the market has closed since its last order

	overtaken bool // it was reducing the position when an exit filled

	final   string // why it sends no further order
	refused bool   // final is the outcome of an order, which has been counted as such
	noEntry string // why it may only reduce the position

	failure  string // why its latest order failed
	failures int    // since the last fill
	unsent   int    // of those, the orders that never reached the venue; see delayUnsent
	rejects  int
	sentAt   touch // the quote of its latest order
	eager    bool  // another quote ends its backoff

	funded      market.Qty // if not 0, the most that its next order may buy
	awaitsSales bool       // the rest of a purchase needs the proceeds of a sale
	salesEnded  uint64     // conditions.salesEnded at its latest turn
}

// conditions are the inputs that only a standing target needs.
type conditions struct {
	wall              market.Timestamp
	calendar          *calendar.Calendar
	history           bool                              // see State.OnHistory
	market            string                            // HeldClosed, HeldAuction, HeldHalted, HeldQuiet or ""
	overnight         bool                              // the quote is from before the open; heartbeats can keep it current
	allowed           risk.Mode                         // by the kill switches and operators since the latest call
	ban               string                            // why that is not OPEN
	selling           bool                              // the queue has sales that have not ended
	salesEnded        uint64                            // changes when one of them ends
	retriesRejections bool                              // see State
	setbacks          [market.Sell + 1]*request.Setback // by side; nil if there is none
	saleClosedAt      int64                             // when a sale was last seen to wait for a closed market
	exitsOnly         bool                              // the strategy waits for past bars
	pair              pair.Phase                        // of the pair that its entry belongs to
}

// called starts the bounds of the entry again, because a repeated call is a new request.
func (w *standing) called(s *situation) {
	w.since, w.started = cmp.Or(w.since, s.wall), s.wall
	w.priceBound = priceBound{anchor: touch{bid: cmp.Or(s.touch.bid, w.mark), ask: cmp.Or(s.touch.ask, w.mark)}}
	if w.within.time == 0 && (s.overnight || w.reopens && s.market != "") {
		w.anchor = touch{}
	}
	if v := &w.verdict; v.price != 0 {
		atCall := w.anchor
		w.anchor = touch{bid: v.price - s.touch.halfSpread(), ask: v.price + s.touch.halfSpread()}
		if w.within.time == 0 && atCall.ask != 0 { // a late event only narrows the default bound
			w.anchor = touch{bid: max(w.anchor.bid, atCall.bid), ask: min(w.anchor.ask, atCall.ask)}
		}
	}
	if w.within.time != 0 {
		w.started -= market.Timestamp(w.verdict.entryAge())
	}
	w.final = ""
	w.refused = false
	w.overtaken = false
	switch {
	case w.noShort:
		w.noEntry = reasonNoShort
	case w.late:
		w.noEntry = request.EndedLate
	default:
		w.noEntry = ""
	}
}

// noteExit takes the fill of a stop or a take-profit on side, before which the position was held.
func (w *targetGoal) noteExit(side market.Side, held market.Qty) {
	w.exited = side
	w.overtaken = w.overtaken || w.weight == 0 && (w.qty == held || signed.Side(w.qty-held) == side)
}

// deadline returns when the entry ends, or 0 if its time is not running.
func (w *standing) deadline(cal *calendar.Calendar) market.Timestamp {
	if w.started == 0 {
		return 0
	}
	return market.StampOf(request.AfterOpenTime(cal, w.started.Time(), cmp.Or(w.within.time, request.EntryTime)))
}

func (w *standing) overdue(s *situation) bool {
	return w.started != 0 && time.Duration(s.wall-w.started) >= cmp.Or(w.within.time, request.EntryTime) && s.wall >= w.deadline(s.calendar)
}

// observe notes the conditions that outlast their cause.
func (w *targetGoal) observe(s *situation) {
	switch s.allowed {
	case risk.Open:
	case risk.ReduceOnly:
		w.noEntry = s.ban
	default:
		w.final = cmp.Or(w.final, s.ban)
	}
	if s.market == request.HeldClosed {
		w.reopens, w.offHours = true, false
	}
	switch {
	case w.within.time != 0 && s.market == request.HeldClosed && (w.anchor.bid == 0 || w.anchor.ask == 0): // a gap could not be measured
		w.noEntry = request.ReasonUnknownPrice
	case w.within.time != 0 || w.asksGate(s):
	case s.market == request.HeldHalted:
		w.noEntry = request.HeldHalted
	case s.market == request.HeldClosed:
		w.priceBound = priceBound{}
		w.mark = 0
	}
	if w.awaitsSales && (!s.selling || s.salesEnded != w.salesEnded) {
		w.awaitsSales = false
		if w.within.time == 0 && s.saleClosedAt > w.requested { // the sale has waited for its own market
			w.priceBound = priceBound{}
		}
	}
}

// asksGate reports whether the target tries a resting order outside continuous trading, which the risk
// controls can allow.
func (w *targetGoal) asksGate(s *situation) bool {
	return w.price != 0 && w.failures == 0 && s.holdReason == "" && !s.touch.status.Continuous() && s.touch.status != market.StatusClosed
}

// endReason returns why the target must not trade any more, or "". Waits is what it is waiting for.
func (w *targetGoal) endReason(entry bool, waits string, s *situation) string {
	switch {
	case w.final != "" || !entry:
		return w.final
	case w.noEntry == s.ban && w.progress == sentNothing && s.now == w.requested: // the gate refuses it, and records why
	case w.noEntry != "":
		return w.noEntry
	case w.overdue(s) && waits == request.HeldPrice && w.switches && w.mark != 0 && w.within.time == 0:
		return request.EndedLate // a late Rebalance has sold, so this must page
	case w.overdue(s):
		return cmp.Or(waits, request.HeldUnfilled)
	}
	return ""
}

// watch cancels a marketable order that has outlived its target. A venue can take minutes to fill one.
func (w *targetGoal) watch(s *situation) move {
	w.observe(s)
	o := s.order
	if w.price != 0 || o.closing || s.history || w.final == request.EndedByOrder || s.now < w.resume {
		return move{kind: nothing}
	}
	entry := s.position == 0 || signed.Side(s.position) == o.side
	w.final = w.endReason(entry, whyUnfilled(w.failure), s)
	if w.final == "" && (w.exited == 0 || w.exited == o.side) {
		return move{kind: nothing}
	}
	w.resume = s.now + int64(request.MaxRefusalDelay) // in case the cancel fails
	return move{kind: cancelIt}
}

// obstacle returns the move of a target that cannot send the order m now.
func (w *targetGoal) obstacle(m *move, s *situation) (_ move, blocked bool) {
	w.observe(s)
	entry := m.side == signed.Side(s.position) || s.size.Round(signed.Abs(s.position)) == 0
	if why := w.endReason(entry, w.held, s); why != "" {
		return w.abandon(why, s), true
	}
	if w.held == request.HeldClosing && w.liftBy != 0 && s.now >= w.liftBy {
		w.delay(request.HeldClosing+" timeout", s) // so that the stops return
	}
	switch {
	case s.market != "" && !w.asksGate(s):
		return w.pause(s.market, s), true
	case w.awaitsSales && w.funded == 0:
		return w.pause(request.HeldSales, s), true
	case s.holdReason == request.HeldGate, s.holdReason == request.HeldUnknown:
		return w.pause(s.holdReason, s), true
	case entry && s.exitsOnly:
		return w.pause(request.ReasonWarmingUp, s), true
	case s.now < s.setbacks[m.side].BlockedUntil():
		w.awaitSetback(s.setbacks[m.side])
		return move{kind: backOff}, true
	case s.now < w.resume && (!w.eager || w.sentAt == s.touch):
		w.held = w.failure
		return move{kind: backOff}, true
	case entry && s.holdReason == "" && s.pair == pair.Unpaired && w.outrun(s.touch):
		w.noEntry = request.EndedLate
		return w.abandon(request.EndedLate, s), true
	case entry && w.price == 0 && s.holdReason == "" && !w.bound(m, s):
		return w.pause(request.HeldPrice, s), true
	case entry && s.holdReason == "" && s.pair == pair.Waits:
		return w.pause(request.HeldPair, s), true
	}
	return move{}, false
}

// outrun reports whether the market has left the close of a late bar before the first order of its entry.
func (w *targetGoal) outrun(quote touch) bool {
	return w.mark != 0 && w.within.time == 0 && w.progress != sentEntry && !isNear(quote, w.mark)
}

// awaitSetback makes the target wait for b, which an earlier target or a bracket may have caused.
func (w *targetGoal) awaitSetback(b *request.Setback) {
	w.failure = b.Reason
	w.held = b.Reason
	w.resume = b.Until
	w.liftBy = 0
}

// pause is hold for a target that may stand. The entry's time does not run while it waits for a
// sale, or for its first turn.
func (w *targetGoal) pause(reason string, s *situation) move {
	if !w.stands {
		return holdFor(&w.held, reason)
	}
	w.started, w.funded = cmp.Or(w.started, s.wall), 0
	if w.within.time == 0 && (reason == request.HeldSales || reason == request.HeldQueued && w.progress != sentEntry) {
		w.started = 0
	}
	if reason == request.HeldClosing {
		w.liftBy = cmp.Or(w.liftBy, s.now+liftTimeout)
	} else {
		w.liftBy = 0
	}
	return holdFor(&w.held, reason)
}

// against returns the price that an order on side trades against.
func (t touch) against(side market.Side) market.Price {
	if side == market.Buy {
		return t.ask
	}
	return t.bid
}

// bound sets the worst price of the entry m, and reports whether the market is within it.
func (w *targetGoal) bound(m *move, s *situation) bool {
	now := s.touch.against(m.side)
	from := cmp.Or(w.anchor.against(m.side), now)
	switch {
	case w.within.time != 0:
		m.worst = request.Beyond(from, m.side, w.within.bps)
	case w.partial && w.first != 0:
		m.worst = w.first
	case s.history: // the order fills at the next price, however far that is
		return true
	default:
		m.worst = request.Beyond(from, m.side, request.EntryBps)
	}
	return request.AtOrPast(m.side, m.worst, now)
}

// sending records that the order m is about to be sent.
func (w *targetGoal) sending(m *move, s *situation) {
	if w.funded > 0 {
		m.qty, w.funded = min(m.qty, w.funded), 0
	}
	if w.anchor.against(m.side) == 0 && (!s.overnight || w.within.time != 0) {
		w.anchor = s.touch
	}
	if m.reduce {
		w.progress = max(w.progress, sentReduction)
	} else {
		w.progress = sentEntry
	}
	w.started = cmp.Or(w.started, s.wall)
	w.sentAt = s.touch
	w.salesEnded = s.salesEnded
	w.resume = 0
	w.reopens = false
	w.renews = false
}

// awaitSize is next for a weight that cannot be sized yet. With a position it may be a reduction.
func (w *targetGoal) awaitSize(s *situation) move {
	w.observe(s)
	w.qty = s.position
	if s.order.present { // of the target that it replaces
		return w.review(0, s.order)
	}
	if why := w.endReason(s.position == 0, w.held, s); why != "" {
		return w.abandon(why, s)
	}
	if s.market == request.HeldClosed {
		return w.pause(request.HeldClosed, s)
	}
	return w.pause(w.unsized, s)
}
