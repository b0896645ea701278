package target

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

// Call is what the latest call asked of a target, besides the quantity and the price.
type Call struct {
	Stands   bool // otherwise it gets one attempt, within the TTL
	Hedge    bool // it was set in OnFill, or by a Rebalance with long and short legs
	NoShort  bool // its Rebalance needs a short sale that the venue forbids
	Late     bool // its event may only reduce the position
	Switches bool // Rebalance set it while there were positions to sell
	OffHours bool // it may try one order outside the calendar's sessions
	Renews   bool // the order of an earlier call was ending
	Within   Bounds
	Verdict  Verdict
	MissedBy uint64       // the handler call, if it was for a missed bar
	Mark     market.Price // with Within, what it counts from if the quote lacks a side; else a late bar's close
	Stop     market.Price // of Protect, or 0
	Weight   float64      // not 0 until the weight has been sized
	Unsized  string       // why it has not
	SizedAt  market.Price // the price from which a weight was sized
}

// Bounds are the arguments of Within, or zero.
type Bounds struct {
	Bps  int64
	Time time.Duration
}

// priceBound is what limits the price of an entry. The zero value starts from the next quote.
type priceBound struct {
	anchor  Touch        // the quote that bounds the entry; zero until there is one
	First   market.Price // limit of the entry's first order that has filled, or else of its latest
	Partial bool         // the entry has filled in part, so first is its bound
}

// standing is the state of a target that stands. It is plain data.
type standing struct {
	Call
	Since   market.Timestamp // the first call
	started market.Timestamp // when the entry's time began to run, or 0 while it does not
	priceBound
	Progress progress
	Reopens  bool // the market has closed since its last order

	Overtaken bool // it was reducing the position when an exit filled

	Final   string // why it sends no further order
	Refused bool   // final is the outcome of an order, which has been counted as such
	NoEntry string // why it may only reduce the position

	Failure  string // why its latest order failed
	Failures int    // since the last fill
	unsent   int    // of those, the orders that never reached the venue; see delayUnsent
	rejects  int
	SentAt   Touch // the quote of its latest order
	eager    bool  // another quote ends its backoff

	Funded      market.Qty // if not 0, the most that its next order may buy
	AwaitsSales bool       // the rest of a purchase needs the proceeds of a sale
	SalesEnded  uint64     // conditions.salesEnded at its latest turn
}

// Conditions are the inputs that only a standing target needs.
type Conditions struct {
	Wall              market.Timestamp
	Calendar          *calendar.Calendar
	History           bool                              // see State.OnHistory
	Market            string                            // HeldClosed, HeldAuction, HeldHalted, HeldQuiet or ""
	Overnight         bool                              // the quote is from before the open; heartbeats can keep it current
	Allowed           risk.Mode                         // by the kill switches and operators since the latest call
	Ban               string                            // why that is not OPEN
	Selling           bool                              // the queue has sales that have not ended
	SalesEnded        uint64                            // changes when one of them ends
	RetriesRejections bool                              // see State
	Setbacks          [market.Sell + 1]*request.Setback // by side; nil if there is none
	SaleClosedAt      int64                             // when a sale was last seen to wait for a closed market
	ExitsOnly         bool                              // the strategy waits for past bars
	Pair              pair.Phase                        // of the pair that its entry belongs to
}

// called starts the bounds of the entry again, because a repeated call is a new request.
func (w *standing) called(s *Situation) {
	w.Since, w.started = cmp.Or(w.Since, s.Wall), s.Wall
	w.priceBound = priceBound{anchor: Touch{Bid: cmp.Or(s.Touch.Bid, w.Mark), Ask: cmp.Or(s.Touch.Ask, w.Mark)}}
	if w.Within.Time == 0 && (s.Overnight || w.Reopens && s.Market != "") {
		w.anchor = Touch{}
	}
	if v := &w.Verdict; v.Price != 0 {
		atCall := w.anchor
		w.anchor = Touch{Bid: v.Price - s.Touch.halfSpread(), Ask: v.Price + s.Touch.halfSpread()}
		if w.Within.Time == 0 && atCall.Ask != 0 { // a late event only narrows the default bound
			w.anchor = Touch{Bid: max(w.anchor.Bid, atCall.Bid), Ask: min(w.anchor.Ask, atCall.Ask)}
		}
	}
	if w.Within.Time != 0 {
		w.started -= market.Timestamp(w.Verdict.EntryAge())
	}
	w.Final = ""
	w.Refused = false
	w.Overtaken = false
	switch {
	case w.NoShort:
		w.NoEntry = ReasonNoShort
	case w.Late:
		w.NoEntry = request.EndedLate
	default:
		w.NoEntry = ""
	}
}

// NoteExit takes the fill of a stop or a take-profit on side, before which the position was held.
func (w *Target) NoteExit(side market.Side, held market.Qty) {
	w.Exited = side
	w.Overtaken = w.Overtaken || w.Weight == 0 && (w.Qty == held || signed.Side(w.Qty-held) == side)
}

// Deadline returns when the entry ends, or 0 if its time is not running.
func (w *standing) Deadline(cal *calendar.Calendar) market.Timestamp {
	if w.started == 0 {
		return 0
	}
	return market.StampOf(request.AfterOpenTime(cal, w.started.Time(), cmp.Or(w.Within.Time, request.EntryTime)))
}

func (w *standing) overdue(s *Situation) bool {
	return w.started != 0 && time.Duration(s.Wall-w.started) >= cmp.Or(w.Within.Time, request.EntryTime) && s.Wall >= w.Deadline(s.Calendar)
}

// Observe notes the conditions that outlast their cause.
func (w *Target) Observe(s *Situation) {
	switch s.Allowed {
	case risk.Open:
	case risk.ReduceOnly:
		w.NoEntry = s.Ban
	default:
		w.Final = cmp.Or(w.Final, s.Ban)
	}
	if s.Market == request.HeldClosed {
		w.Reopens, w.OffHours = true, false
	}
	switch {
	case w.Within.Time != 0 && s.Market == request.HeldClosed && (w.anchor.Bid == 0 || w.anchor.Ask == 0): // a gap could not be measured
		w.NoEntry = request.ReasonUnknownPrice
	case w.Within.Time != 0 || w.AsksGate(s):
	case s.Market == request.HeldHalted:
		w.NoEntry = request.HeldHalted
	case s.Market == request.HeldClosed:
		w.priceBound = priceBound{}
		w.Mark = 0
	}
	if w.AwaitsSales && (!s.Selling || s.SalesEnded != w.SalesEnded) {
		w.AwaitsSales = false
		if w.Within.Time == 0 && s.SaleClosedAt > w.Requested { // the sale has waited for its own market
			w.priceBound = priceBound{}
		}
	}
}

// AsksGate reports whether the target tries a resting order outside continuous trading, which the risk
// controls can allow.
func (w *Target) AsksGate(s *Situation) bool {
	return w.Price != 0 && w.Failures == 0 && s.HoldReason == "" && !s.Touch.Status.Continuous() && s.Touch.Status != market.StatusClosed
}

// EndReason returns why the target must not trade any more, or "". Waits is what it is waiting for.
func (w *Target) EndReason(entry bool, waits string, s *Situation) string {
	switch {
	case w.Final != "" || !entry:
		return w.Final
	case w.NoEntry == s.Ban && w.Progress == SentNothing && s.Now == w.Requested: // the gate refuses it, and records why
	case w.NoEntry != "":
		return w.NoEntry
	case w.overdue(s) && waits == request.HeldPrice && w.Switches && w.Mark != 0 && w.Within.Time == 0:
		return request.EndedLate // a late Rebalance has sold, so this must page
	case w.overdue(s):
		return cmp.Or(waits, request.HeldUnfilled)
	}
	return ""
}

// watch cancels a marketable order that has outlived its target. A venue can take minutes to fill one.
func (w *Target) watch(s *Situation) Move {
	w.Observe(s)
	o := s.Order
	if w.Price != 0 || o.Closing || s.History || w.Final == request.EndedByOrder || s.Now < w.Resume {
		return Move{Kind: Nothing}
	}
	entry := s.Position == 0 || signed.Side(s.Position) == o.Side
	w.Final = w.EndReason(entry, whyUnfilled(w.Failure), s)
	if w.Final == "" && (w.Exited == 0 || w.Exited == o.Side) {
		return Move{Kind: Nothing}
	}
	w.Resume = s.Now + int64(request.MaxRefusalDelay) // in case the cancel fails
	return Move{Kind: Cancel}
}

// obstacle returns the move of a target that cannot send the order m now.
func (w *Target) obstacle(m *Move, s *Situation) (_ Move, blocked bool) {
	w.Observe(s)
	entry := m.Side == signed.Side(s.Position) || s.Size.Round(signed.Abs(s.Position)) == 0
	if why := w.EndReason(entry, w.Held, s); why != "" {
		return w.Abandon(why, s), true
	}
	if w.Held == request.HeldClosing && w.LiftBy != 0 && s.Now >= w.LiftBy {
		w.delay(request.HeldClosing+" timeout", s) // so that the stops return
	}
	switch {
	case s.Market != "" && !w.AsksGate(s):
		return w.pause(s.Market, s), true
	case w.AwaitsSales && w.Funded == 0:
		return w.pause(request.HeldSales, s), true
	case s.HoldReason == request.HeldGate, s.HoldReason == request.HeldUnknown:
		return w.pause(s.HoldReason, s), true
	case entry && s.ExitsOnly:
		return w.pause(request.ReasonWarmingUp, s), true
	case s.Now < s.Setbacks[m.Side].BlockedUntil():
		w.awaitSetback(s.Setbacks[m.Side])
		return Move{Kind: BackOff}, true
	case s.Now < w.Resume && (!w.eager || w.SentAt == s.Touch):
		w.Held = w.Failure
		return Move{Kind: BackOff}, true
	case entry && s.HoldReason == "" && s.Pair == pair.Unpaired && w.Outrun(s.Touch):
		w.NoEntry = request.EndedLate
		return w.Abandon(request.EndedLate, s), true
	case entry && w.Price == 0 && s.HoldReason == "" && !w.Bound(m, s):
		return w.pause(request.HeldPrice, s), true
	case entry && s.HoldReason == "" && s.Pair == pair.Waits:
		return w.pause(request.HeldPair, s), true
	}
	return Move{}, false
}

// Outrun reports whether the market has left the close of a late bar before the first order of its entry.
func (w *Target) Outrun(quote Touch) bool {
	return w.Mark != 0 && w.Within.Time == 0 && w.Progress != SentEntry && !IsNear(quote, w.Mark)
}

// awaitSetback makes the target wait for b, which an earlier target or a bracket may have caused.
func (w *Target) awaitSetback(b *request.Setback) {
	w.Failure = b.Reason
	w.Held = b.Reason
	w.Resume = b.Until
	w.LiftBy = 0
}

// pause is hold for a target that may stand. The entry's time does not run while it waits for a
// sale, or for its first turn.
func (w *Target) pause(reason string, s *Situation) Move {
	if !w.Stands {
		return holdFor(&w.Held, reason)
	}
	w.started, w.Funded = cmp.Or(w.started, s.Wall), 0
	if w.Within.Time == 0 && (reason == request.HeldSales || reason == request.HeldQueued && w.Progress != SentEntry) {
		w.started = 0
	}
	if reason == request.HeldClosing {
		w.LiftBy = cmp.Or(w.LiftBy, s.Now+liftTimeout)
	} else {
		w.LiftBy = 0
	}
	return holdFor(&w.Held, reason)
}

// against returns the price that an order on side trades against.
func (t Touch) against(side market.Side) market.Price {
	if side == market.Buy {
		return t.Ask
	}
	return t.Bid
}

// Bound sets the worst price of the entry m, and reports whether the market is within it.
func (w *Target) Bound(m *Move, s *Situation) bool {
	now := s.Touch.against(m.Side)
	from := cmp.Or(w.anchor.against(m.Side), now)
	switch {
	case w.Within.Time != 0:
		m.Worst = request.Beyond(from, m.Side, w.Within.Bps)
	case w.Partial && w.First != 0:
		m.Worst = w.First
	case s.History: // the order fills at the next price, however far that is
		return true
	default:
		m.Worst = request.Beyond(from, m.Side, request.EntryBps)
	}
	return request.AtOrPast(m.Side, m.Worst, now)
}

// sending records that the order m is about to be sent.
func (w *Target) sending(m *Move, s *Situation) {
	if w.Funded > 0 {
		m.Qty, w.Funded = min(m.Qty, w.Funded), 0
	}
	if w.anchor.against(m.Side) == 0 && (!s.Overnight || w.Within.Time != 0) {
		w.anchor = s.Touch
	}
	if m.Reduce {
		w.Progress = max(w.Progress, sentReduction)
	} else {
		w.Progress = SentEntry
	}
	w.started = cmp.Or(w.started, s.Wall)
	w.SentAt = s.Touch
	w.SalesEnded = s.SalesEnded
	w.Resume = 0
	w.Reopens = false
	w.Renews = false
}

// awaitSize is next for a weight that cannot be sized yet. With a position it may be a reduction.
func (w *Target) awaitSize(s *Situation) Move {
	w.Observe(s)
	w.Qty = s.Position
	if s.Order.Present { // of the target that it replaces
		return w.Review(0, s.Order)
	}
	if why := w.EndReason(s.Position == 0, w.Held, s); why != "" {
		return w.Abandon(why, s)
	}
	if s.Market == request.HeldClosed {
		return w.pause(request.HeldClosed, s)
	}
	return w.pause(w.Unsized, s)
}

// ReasonNoShort ends the entries of a Rebalance that needs a short sale which the venue forbids.
const ReasonNoShort = "NO_SHORT"
