package request

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file queues the runtime's own order events, which Take hands to the shell for OnOrder. Only
// refusals are throttled. AddRefusal counts them by instrument and reason, and Release queues the
// latest with that count: at once if the interval has passed, and otherwise from a timer.

// refusalEvery is the minimum interval between refusal events for one reason and instrument. It
// keeps a strategy that retries on every refusal from spinning.
const refusalEvery = int64(100 * time.Millisecond)

// RefusalKey identifies the refusals that are throttled together, and their timer.
type RefusalKey struct {
	Instrument market.Instrument
	Reason     string
}

// refusal accumulates undelivered refusals for one reason and instrument.
type refusal struct {
	reportedAt int64 // monotonic time of the last release
	pending    int   // how many refusals last stands for
	last       Event
	earlier    []Event // not merged into last, because saved state may hold their keys
}

// Events holds the order events that the runtime generates, until OnOrder receives them.
type Events struct {
	run        *run.State
	report     *Reporter
	hasHandler bool // the strategy has OnOrder
	queue      []Event
	refusals   map[RefusalKey]*refusal
	delayed    map[RefusalKey]*refusal // those with a timer
}

// NewEvents returns an empty queue. handled says whether the strategy has OnOrder.
func NewEvents(rs *run.State, report *Reporter, handled bool) Events {
	return Events{
		run: rs, report: report, hasHandler: handled,
		refusals: map[RefusalKey]*refusal{}, delayed: map[RefusalKey]*refusal{},
	}
}

// Add queues e without throttling.
func (q *Events) Add(e Event) { q.queue = append(q.queue, e) }

// Empty reports whether Take would return nothing. Throttled refusals do not count.
func (q *Events) Empty() bool { return len(q.queue) == 0 }

// Throttles reports whether refusals are waiting for the end of their interval.
func (q *Events) Throttles(key RefusalKey) bool {
	r := q.refusals[key]
	return r != nil && r.pending > 0
}

// AddRefusal queues a refusal for OnOrder, immediately or merged with others at the end of the
// refusalEvery interval.
func (q *Events) AddRefusal(e Event) {
	if !q.hasHandler {
		return
	}
	key := RefusalKey{e.Instrument, e.Reason}
	r := q.refusals[key]
	if r == nil {
		r = &refusal{reportedAt: q.run.Instant - refusalEvery}
		q.refusals[key] = r
	}
	// Saved state may wait for the outcome of each order, and would wait for ever if that were
	// merged away. Such a strategy therefore gets up to MaxPerCall refusals one by one.
	if r.pending == 1 && q.run.CommitsState() && q.run.SavesState &&
		len(r.earlier) < MaxPerCall && r.last.Key != e.Key {
		r.last.Count = 1
		r.earlier, r.pending = append(r.earlier, r.last), 0
	}
	r.pending++
	r.last = e
	// A refusal that a catch-up redelivers is not delayed, so it keeps its place among the missed
	// events.
	if wait := r.reportedAt + refusalEvery - q.run.Instant; wait > 0 && (!e.Replay || !q.run.Startup.CatchingUp()) {
		if r.pending == 1 && len(r.earlier) == 0 { // the first of this interval
			q.delayed[key] = r
			q.run.Scheduler.Wake(key, time.Duration(wait), run.WakeRefusals, key)
		}
		return
	}
	q.Release(key)
}

// AddRepeated queues the refusal of a request that a handler has made again while handled bars are
// replayed to rebuild the strategy's unsaved fields. Such a field may wait for it. It is not
// throttled, because it would then arrive after the replay and change the saved state.
func (q *Events) AddRepeated(e *Order, reason string) {
	in := &e.Intent
	q.Add(Event{
		Kind: KindRefused, Key: e.Key, Instrument: in.Instrument, Side: in.Side,
		Qty: in.Qty, Price: in.Price, Reason: reason, Count: 1,
	})
}

// Release queues the latest refusal for OnOrder, with the accumulated count.
func (q *Events) Release(key RefusalKey) {
	r := q.refusals[key]
	e := r.last
	e.Count = r.pending
	q.queue = append(append(q.queue, r.earlier...), e)
	r.reportedAt, r.pending, r.earlier = q.run.Instant, 0, nil
	delete(q.delayed, key)
}

// Undelivered returns the orders whose refusals are waiting for the end of their interval.
func (q *Events) Undelivered() (all []Order) {
	for _, r := range q.delayed {
		for _, e := range append(slices.Clip(r.earlier), r.last) {
			if e.Kind == KindRefused {
				all = append(all, Order{
					Key:    e.Key,
					Intent: risk.Intent{Instrument: e.Instrument, Side: e.Side, Qty: e.Qty, Price: e.Price},
				})
			}
		}
	}
	slices.SortFunc(all, func(a, b Order) int { return orderkey.Compare(a.Key, b.Key) })
	return all
}

// AddHeld reports that a request in i waits.
func (q *Events) AddHeld(i market.Instrument, reason string) {
	q.Add(Event{Kind: KindHeld, Instrument: i, Reason: reason, Count: 1})
}

// AddRemainder reports that qty on side is too small to trade.
func (q *Events) AddRemainder(i market.Instrument, side market.Side, qty market.Qty) {
	q.Add(Event{Kind: KindRemainder, Instrument: i, Side: side, Qty: qty, Reason: string(risk.CodeLot), Count: 1})
	q.report.Remainder()
}

// Take removes and returns the queued events, oldest first.
func (q *Events) Take() (events []Event) {
	if len(q.queue) > 0 {
		events, q.queue = q.queue, nil
	}
	return events
}
