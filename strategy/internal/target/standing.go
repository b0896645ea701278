package target

import (
	"cmp"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/pair"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file holds the rules for a standing target: what it waits for, and what ends it.
// docs/guides/targets.md describes them.
//
// Target.advance calls obstacle before each order, and sending if nothing prevents it. While an
// order is open, watchOrder takes the place of obstacle. Both first call Observe, which records
// lasting conditions in Final and NoEntry, and then EndReason, which turns those fields and the
// deadline into a reason to end. Fields that this file does not declare are in Call (options.go),
// priceBound (bounds.go) and Target.

// standing is the state that only a standing target needs.
type standing struct {
	Call
	Since   market.Timestamp // the first call
	started market.Timestamp // when the entry's time began to run, or 0 while it does not
	priceBound
	Progress progress
	Reopens  bool // the market has closed since its last order, so it needs a quote of the new session

	Overtaken bool // it was reducing the position when a stop or take-profit filled

	Final   string // why it sends no further order
	Refused bool   // Final is the outcome of an order, which has been counted as such
	NoEntry string // why it may only reduce the position

	Failure  string // why its latest order failed
	Failures int    // since the last fill
	unsent   int    // of those, the orders that never reached the venue; see delayUnsent
	rejects  int    // counted only without Conditions.RetriesRejections
	SentAt   Touch  // the quote of its latest order
	eager    bool   // another quote ends its backoff

	Funded      market.Qty // if not 0, the most that its next order may buy
	AwaitsSales bool       // the rest of a purchase needs the proceeds of a sale
	SalesEnded  uint64     // Conditions.SalesEnded at its latest turn
}

// NoteExit takes the fill of a stop or a take-profit on side. held is the position before it.
func (w *Target) NoteExit(side market.Side, held market.Qty) {
	w.Exited = side
	// The target wanted to keep the position, or to trade on the side of the exit.
	w.Overtaken = w.Overtaken || w.Weight == 0 && (w.Qty == held || signed.Side(w.Qty-held) == side)
}

// Observe records the conditions whose effect outlasts them. For example, a kill switch or a halt
// ends an entry even if it is over by the next attempt, and a close resets the price bound.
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
	case w.Within.Time != 0 && s.Market == request.HeldClosed && (w.anchor.Bid == 0 || w.anchor.Ask == 0):
		w.NoEntry = request.ReasonUnknownPrice // a gap at the open could not be measured
	case w.Within.Time != 0 || w.TriesOutsideTrading(s): // its own bound holds through a halt or a close
	case s.Market == request.HeldHalted:
		w.NoEntry = request.HeldHalted
	case s.Market == request.HeldClosed:
		w.priceBound = priceBound{}
		w.Mark = 0
	}
	// The wait for proceeds is over once a sale has ended, or none is left.
	if w.AwaitsSales && (!s.Selling || s.SalesEnded != w.SalesEnded) {
		w.AwaitsSales = false
		if w.Within.Time == 0 && s.SaleClosedAt > w.Requested { // the sale has waited for its own market
			w.priceBound = priceBound{}
		}
	}
}

// TriesOutsideTrading reports whether the target tries a resting order outside continuous trading, which the
// risk gate may allow.
func (w *Target) TriesOutsideTrading(s *Situation) bool {
	return w.Price != 0 && w.Failures == 0 && s.HoldReason == "" &&
		!s.Touch.Status.Continuous() && s.Touch.Status != market.StatusClosed
}

// EndReason returns why the target must not trade any more, or "". entry is true if its next order
// adds risk. waits is what it is waiting for, which becomes the reason at its deadline.
func (w *Target) EndReason(entry bool, waits string, s *Situation) string {
	switch {
	case w.Final != "" || !entry:
		return w.Final
	case w.NoEntry == s.Ban && w.Progress == SentNothing && s.Now == w.Requested:
		// A new entry is sent despite a kill switch, so that the gate refuses it and records why.
	case w.NoEntry != "":
		return w.NoEntry
	case w.overdue(s) && waits == request.HeldPrice && w.Switches && w.Mark != 0 && w.Within.Time == 0:
		return request.EndedLate // a late Rebalance has sold, so this must page
	case w.overdue(s):
		return cmp.Or(waits, request.HeldUnfilled)
	}
	return ""
}

// watchOrder cancels a marketable order whose target has to end. A venue can take minutes to fill
// one.
func (w *Target) watchOrder(s *Situation) Move {
	w.Observe(s)
	o := s.Order
	// Leave a resting order, one that is being cancelled, and one whose target a plain order has
	// ended. RetryAt spaces out repeated cancels.
	if w.Price != 0 || o.Closing || s.History || w.Final == request.EndedByOrder || s.Now < w.RetryAt {
		return Move{Kind: Nothing}
	}
	entry := s.Position == 0 || signed.Side(s.Position) == o.Side
	w.Final = w.EndReason(entry, whyUnfilled(w.Failure), s)
	if w.Final == "" && (w.Exited == 0 || w.Exited == o.Side) {
		return Move{Kind: Nothing}
	}
	w.RetryAt = s.Now + int64(request.MaxRefusalDelay) // in case the cancel fails
	return Move{Kind: Cancel}
}

// obstacle returns the move of a target that cannot send the order m now. Otherwise it may set the
// price bound of m. The order of the cases decides which reason is reported.
func (w *Target) obstacle(m *Move, s *Situation) (_ Move, blocked bool) {
	w.Observe(s)
	// A position that is too small to close counts as flat.
	entry := m.Side == signed.Side(s.Position) || s.Size.Round(signed.Abs(s.Position)) == 0
	if why := w.EndReason(entry, w.Held, s); why != "" {
		return w.Abandon(why, s), true
	}
	if w.Held == request.HeldClosing && w.LiftBy != 0 && s.Now >= w.LiftBy {
		w.delay(request.HeldClosing+" timeout", s) // so that the stops return
	}
	switch {
	case s.Market != "" && !w.TriesOutsideTrading(s):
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
	// Its own backoff is running. An eager one ends when the quote changes.
	case s.Now < w.RetryAt && (!w.eager || w.SentAt == s.Touch):
		w.Held = w.Failure
		return Move{Kind: BackOff}, true
	// The last three cases need a usable quote, so they apply only without a hold reason. For the
	// leg of a pair, package exec checks MarketHasLeft.
	case entry && s.HoldReason == "" && s.Pair == pair.Unpaired && w.MarketHasLeft(s.Touch):
		w.NoEntry = request.EndedLate
		return w.Abandon(request.EndedLate, s), true
	case entry && w.Price == 0 && s.HoldReason == "" && !w.Bound(m, s):
		return w.pause(request.HeldPrice, s), true
	case entry && s.HoldReason == "" && s.Pair == pair.Waits:
		return w.pause(request.HeldPair, s), true
	}
	return Move{}, false
}

// awaitSetback makes the target wait for b, which an earlier target or a bracket may have caused.
func (w *Target) awaitSetback(b *request.Setback) {
	w.Failure = b.Reason
	w.Held = b.Reason
	w.RetryAt = b.Until
	w.LiftBy = 0
}

// pause is holdFor with the timers of a standing target. The entry's time does not run while it
// waits for a sale, or for its first turn in the queue.
func (w *Target) pause(reason string, s *Situation) Move {
	if !w.Stands {
		return holdFor(&w.Held, reason)
	}
	w.started, w.Funded = cmp.Or(w.started, s.Wall), 0
	if w.Within.Time == 0 && (reason == request.HeldSales || reason == request.HeldQueued && w.Progress != SentEntry) {
		w.started = 0
	}
	// LiftBy limits the wait for a cancel; see obstacle.
	if reason == request.HeldClosing {
		w.LiftBy = cmp.Or(w.LiftBy, s.Now+liftTimeout)
	} else {
		w.LiftBy = 0
	}
	return holdFor(&w.Held, reason)
}

// sending records that the order m is about to be sent.
func (w *Target) sending(m *Move, s *Situation) {
	if w.Funded > 0 {
		m.Qty, w.Funded = min(m.Qty, w.Funded), 0
	}
	// An entry without an anchor takes this quote. The default bound skips one from before the
	// open.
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
	w.RetryAt = 0
	w.Reopens = false
	w.Renews = false
}

// awaitSize is Next for a weight that cannot be converted to a quantity yet. With a position, it
// may turn out to be an exit, and so has no deadline.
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
