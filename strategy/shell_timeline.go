package strategy

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
	"github.com/failshut/failshut/strategy/internal/timers"
)

// This file merges what a strategy has missed by time. The bars lead: before each missed one, CatchUpTo
// delivers the order events and timers that precede it. A bar precedes what happened at its end.

// undated is the time of a fill without one. It follows every bar and timer.
const undated = run.Never - 1

// missedEvents is what a catch-up has yet to deliver of the order events.
type missedEvents struct {
	events   []blotter.MissedEvent // by time
	reached  market.Timestamp      // everything earlier has been delivered
	refusals []blotter.Unprocessed // of committed orders that the journal lacks
}

// dateEvents gives order events their times, and drops duplicates. Only executions have a time, so
// any other event stays behind its predecessor in the journal. The events of one order keep their
// sequence.
func dateEvents(all []blotter.Unprocessed, silent bool) []blotter.MissedEvent {
	type order struct {
		cause risk.Cause
		id    market.ClOrdID
	}
	keyOf := func(e *orders.Event) order {
		if e.Cause != (risk.Cause{}) {
			return order{cause: e.Cause}
		}
		return order{id: e.Order}
	}
	var events []blotter.MissedEvent
	var previous market.Timestamp
	seen, latest := map[uint64]bool{}, map[order]market.Timestamp{}
	for _, u := range all {
		if seen[u.N] && u.N != 0 {
			continue
		}
		seen[u.N] = true
		e, key := &u.Event, keyOf(&u.Event)
		if blotter.ChangesPosition(e) && !e.IsFee() {
			previous = max(cmp.Or(e.Time, undated), latest[key])
			latest[key] = previous
		}
		events = append(events, blotter.MissedEvent{Unprocessed: u, At: max(previous, latest[key]), Silent: silent})
	}
	next := map[order]market.Timestamp{}
	for n := range slices.Backward(events) {
		m := &events[n]
		key := keyOf(&m.Event)
		if at, ok := next[key]; ok {
			m.At = min(m.At, at)
		}
		next[key] = m.At
	}
	return events
}

// unreported returns the executions since the given time that are not among the events: those that an
// earlier run has handled, and those of an operator's flatten. They too have changed the position.
func (s *shell) unreported(events []blotter.Unprocessed, since market.Timestamp) (silent []blotter.MissedEvent) {
	type id struct {
		order market.ClOrdID
		exec  string
	}
	reported := map[id]bool{}
	for n := range events {
		e := &events[n].Event
		reported[id{e.Order, cmp.Or(e.Ref, e.Exec)}] = true
	}
	toCome := map[market.Instrument]market.Qty{}
	for _, x := range s.warmup.executions {
		toCome[x.Instrument] += x.Qty
	}
	latest := map[market.Instrument]market.Timestamp{} // one instrument's executions keep their sequence
	for _, x := range s.warmup.executions {
		i := x.Instrument
		held := s.run.Blotter.Position(i) - toCome[i]
		toCome[i] -= x.Qty
		if reported[id{x.Order, x.Exec}] {
			latest[i] = max(latest[i], x.Time)
			continue
		}
		at := min(x.Time, max(latest[i], visibleFrom(&x, held, market.StampOf(s.run.Now))))
		latest[i] = max(latest[i], at)
		if at >= since {
			e := orders.Event{
				Kind: orders.EventFill, Order: x.Order, Exec: x.Exec, Instrument: x.Instrument,
				Side: signed.Side(x.Qty), LastQty: signed.Abs(x.Qty), LastPx: x.Price, Fee: x.Fee, Time: x.Time,
			}
			silent = append(silent, blotter.MissedEvent{Unprocessed: blotter.Unprocessed{Event: e}, At: at, Silent: true})
		}
	}
	return silent
}

// visibleFrom returns the time from which missed events see an execution that no handler will receive. It
// found the position held. Fills overtake market data, so the earlier run would have shown it to a bar that
// had just ended. That bar must still be able to sell what was bought. A reduction stays behind the events
// that are no longer fresh, and voids their entries.
func visibleFrom(x *blotter.Execution, held market.Qty, now market.Timestamp) market.Timestamp {
	if signed.Extends(held+x.Qty, held) {
		return x.Time - market.Timestamp(run.FreshFor)
	}
	return min(x.Time, now-market.Timestamp(run.FreshFor))
}

// planMissed puts order events on the timeline, and takes the positions back to before the first.
func (s *shell) planMissed(all []blotter.Unprocessed, actions []blotter.DatedAction, silent bool) {
	if !s.run.OrdersByTime() {
		return
	}
	since := min(s.bars.FirstMissed(), s.timers.FirstStored())
	events := append(s.unreported(all, since), dateEvents(all, silent)...)
	slices.SortStableFunc(events, func(a, b blotter.MissedEvent) int { return cmp.Compare(a.At, b.At) })
	s.warmup.missed = missedEvents{events: events}
	s.exec.Rewind(events, actions)
}

// CatchUpTo delivers the order events and timers that were missed before the given time.
func (s *shell) CatchUpTo(before market.Timestamp) error {
	m := &s.warmup.missed
	if !s.run.OrdersByTime() || before <= m.reached {
		return nil
	}
	m.reached = before
	defer s.run.EnterSource(s.run.EnterSource(run.SourceLive))
	var due []timers.MissedTimer
	if !s.run.Startup.ReducesOnly() || s.run.Startup.CatchingUp() { // see RestoreSessions
		due = s.timers.MissedBefore(before, s.warmup.cut)
	}
	for _, t := range due {
		if err := s.deliverMissedEvents(t.At); err != nil {
			return err
		}
		s.prepareLateCall(t.At)
		if err := s.timers.FireMissed(t); err != nil {
			return err
		}
	}
	err := s.deliverMissedEvents(before)
	s.exec.Reach(before, false)
	return err
}

func (s *shell) deliverMissedEvents(before market.Timestamp) error {
	m := &s.warmup.missed
	for len(m.events) > 0 && m.events[0].At < before {
		e := &m.events[0]
		m.events = m.events[1:]
		if e.Silent {
			s.exec.PassEvent(&e.Event)
			continue
		}
		s.prepareLateCall(e.At)
		s.exec.Reach(e.At, true)
		s.exec.PassEvent(&e.Event)
		if err := s.redeliver([]blotter.Unprocessed{e.Unprocessed}); err != nil {
			return err
		}
	}
	return nil
}

// prepareLateCall precedes a handler that may trade.
func (s *shell) prepareLateCall(at market.Timestamp) {
	s.bars.EndAttempts()
	s.exec.Reach(at, false)
	s.beginCatchUp()
	s.exec.ApplyMissed()
}
