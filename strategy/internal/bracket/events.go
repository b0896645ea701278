package bracket

import (
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/util/reasons"
	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file applies order events to the brackets. Track updates the filled quantities, and detects
// the end of an exit order. endOf and classifyRefusal say how it has ended, and exitEnded then
// frees the bracket for its next order, after a backoff (backoff.go). New orders follow only in the
// next review.

// Track applies an event about an entry or an exit order. ended is true if the order has left the
// blotter.
func (bs *Set) Track(e *orders.Event, ended bool) {
	if e.Kind == orders.EventReopened && !orderkey.IsZero(e.Of) {
		bs.adoptFallback(e)
		return
	}
	if !bs.Review(e.Instrument) {
		return
	}
	d := e.Cause
	if b := bs.byEntry[d]; b != nil {
		if e.Order != "" && e.Kind != orders.EventRepeated { // a repeat's fills belong to a bracket that has ended
			b.filled = e.Cum + b.restated
			bs.noteFee(b, e)
		}
		if b.Levels.FromFill && e.Kind == orders.EventFill {
			bs.trailFromFill(b, e.LastPx)
		}
		b.noteFailedCancel(e, bs.run.Instant)
		return
	}
	for _, b := range bs.byInstrument[e.Instrument] {
		n := b.child(e.Cause)
		if n < 0 {
			continue
		}
		b.children[n].Cum = e.Cum
		if e.Kind == orders.EventRestated && e.Reason == stoprule.Tightened {
			b.adoptBound(e.StopPrice)
		}
		bs.noteFee(b, e)
		b.noteFailedCancel(e, bs.run.Instant)
		// Any fill of a stop order means that the stop-loss was reached, so the rest must close
		// too.
		b.stopped = b.stopped || e.Kind == orders.EventFill && e.StopPrice != 0 || bs.rejectedAsPassed(b, e)
		switch {
		case b.order == d && (ended || bs.losesStop(b, e)):
			// In a wide quote, b may still go by its entry's price, and the gate by the last trade.
			// Unless that trade counts for b too, the position gets neither a stop nor an exit.
			if e.Reason == orders.Reason(risk.CodeStopReached) && bs.run.KeepsExits() {
				b.lastTrade = 0
			}
			b.wait.noteEnd(e, b.immediate)
			bs.exitEnded(b, endOf(e, bs.classifyRefusal))
			if e.Status == orders.StatusRejected && bs.run.RetriesRejections() {
				bs.exitRejected(b, e)
			}
		case e.Kind == orders.EventReopened && orderkey.IsZero(b.order): // it is open again
			b.order, b.immediate = d, false
		case e.Kind == orders.EventReopened: // it has a successor, and two exits could both fill
			bs.exec.Cancel(d)
		case e.Kind == orders.EventAccepted && b.order == d && !b.immediate:
			b.resting, b.lost = backoff{}, false
			bs.setbacks.StopReturned(b.setbackKey(), bs.run.Instant) // it may be a resting take-profit
		}
	}
}

// adoptFallback takes a stop order that the order manager has placed for a bracket, because the
// standbys are silent. The gate refuses an order that the bracket has requested meanwhile.
func (bs *Set) adoptFallback(e *orders.Event) {
	b, d := bs.byEntry[e.Of], e.Cause
	if b == nil {
		if _, mine := bs.run.Indexes[e.Instrument]; mine { // the bracket has just ended
			bs.exec.Cancel(d)
		}
		return
	}
	bs.Review(e.Instrument)
	if b.child(d) < 0 {
		b.children = append(b.children, orders.Child{Cause: d})
	}
	if w := bs.run.Blotter.Order(b.order); w == nil || w.Order == "" { // after a restart, b may have a later one
		b.order = d
		b.immediate = false
	}
}

// rejectedAsPassed reports whether e says that the stop order of b would have triggered, had the venue
// accepted it. In a wide quote, b goes by the last trade and the venue may not. It takes both the venue's
// word and the quote: outside trading hours the venue may go by the last close, and a quote may be a stub.
func (bs *Set) rejectedAsPassed(b *Bracket, e *orders.Event) bool {
	if e.Kind != orders.EventRejected || !strings.HasPrefix(e.Text, stoprule.PassedPrefix) || !bs.run.KeepsExits() {
		return false
	}
	price := bs.run.TradablePrice(b.Instrument, b.Side)
	return price != 0 && b.Levels.StopLoss != 0 && request.AtOrPast(b.Side, price, b.Levels.StopLoss)
}

func (b *Bracket) setbackKey() request.SetbackKey {
	return request.SetbackKey{Instrument: b.Instrument, Side: b.Side}
}

// exitRejected takes the rejection of an order of b. Its exit and its stop are then tried in turns;
// see request.Setbacks.
func (bs *Set) exitRejected(b *Bracket, e *orders.Event) {
	k := b.setbackKey()
	if !b.immediate {
		b.resting.Until = max(b.resting.Until, bs.setbacks.StopWaitsUntil(k, bs.run.Instant))
		return
	}
	bs.setbacks.Failed(k, request.HeldRejected, request.LiftedSince(e, b.sentAt, bs.run.Instant), bs.run.Instant)
	bs.FollowExit(k)
}

// FollowExit ends the backoff of the stops that were cancelled for an exit which has failed.
func (bs *Set) FollowExit(k request.SetbackKey) {
	for _, b := range bs.byInstrument[k.Instrument] {
		if b.Side == k.Side && orderkey.IsZero(b.order) {
			b.resting.Until = 0
		}
	}
}

// Refused takes the local refusal of the request d, which may be an exit order.
func (bs *Set) Refused(i market.Instrument, d risk.Cause, reason string) {
	if b := bs.WithExit(i, d); b != nil {
		b.wait.failure = reason
		bs.exitEnded(b, bs.classifyRefusal(reason))
		bs.Review(i)
	}
}

// ReplaceEnded takes the outcome of a replace of order d, which may be an exit order.
func (bs *Set) ReplaceEnded(i market.Instrument, d risk.Cause, outcome orders.EventKind) {
	if b := bs.WithExit(i, d); b != nil {
		b.replaceEnded(outcome, bs.run.Instant, bs.run.OnHistory())
	}
}

// noteFailedCancel delays the next cancel if e reports that one has failed.
func (b *Bracket) noteFailedCancel(e *orders.Event, now int64) {
	if e.Kind == orders.EventCancelRejected ||
		(e.Kind == orders.EventRefused || e.Kind == orders.EventUnsent) && blotter.AboutRequest(e) {
		b.cancels.Fail(now, maxClosingDelay)
	}
}

// endOf classifies the event that ended an exit order.
func endOf(e *orders.Event, classifyRefusal func(reason string) exitEnd) exitEnd {
	switch {
	case e.Cum > 0:
		return endFilled
	case e.Kind == orders.EventUnsent && e.Reason == orders.ReasonPermit:
		return endLapsed
	case e.Kind == orders.EventUnsent:
		return endDelayed
	case e.Kind == orders.EventRefused:
		return classifyRefusal(string(e.Reason))
	case e.Status == orders.StatusRejected:
		return endRefused
	}
	return endLost
}

// classifyRefusal classifies the reason why an exit order was refused before it reached the venue.
// A bracket retries after every refusal, so this only selects the backoff.
func (bs *Set) classifyRefusal(reason string) exitEnd {
	switch {
	case !bs.run.KeepsExits():
		return classifyOldRefusal(reason)
	case reasons.OfExit(reason) == reasons.Waits:
		return endDelayed
	}
	return endRefused
}

// classifyOldRefusal is classifyRefusal for recordings before version 4.
func classifyOldRefusal(reason string) exitEnd {
	if request.WasDelayed(reason) {
		return endDelayed
	}
	return endRefused
}

// exitEnded takes the end or refusal of the open exit order of b.
func (bs *Set) exitEnded(b *Bracket, how exitEnd) {
	switch {
	case how == endFilled:
	// The kind of the order, and a cancel by the bracket itself, refine the classification.
	case b.immediate && (how == endDelayed || how == endLapsed) && !bs.run.OnHistory():
		how = endPostponed
	case b.immediate:
		how = endMissed
	case b.cancelling:
		how = endRequested
	case how == endLost:
		bs.noteLostStop(b)
	}
	b.ended(how, bs.run.Instant, bs.run.OnHistory())
	b.order, b.cancelling = risk.Cause{}, false
	// Retries must not grow the list without bound. Orders with fills stay, because open counts
	// them.
	if len(b.children) > request.PastOrders {
		if n := slices.IndexFunc(b.children, func(c orders.Child) bool { return c.Cum == 0 }); n >= 0 {
			b.children = slices.Delete(b.children, n, n+1)
		}
	}
}
