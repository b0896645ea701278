package request

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// refusalEvery is the minimum interval between refusal events for one reason and instrument. It
// keeps a strategy that retries on every refusal from spinning.
const refusalEvery = int64(100 * time.Millisecond)

type RefusalKey struct {
	Instrument market.Instrument
	Reason     string
}

// refusal accumulates undelivered refusals for one reason and instrument.
type refusal struct {
	reported int64
	kept     int
	last     Event
	earlier  []Event // not merged into last, because saved state may hold their Decisions
}

// Events holds the order events that the runtime generates, until OnOrder receives them.
type Events struct {
	run      *run.State
	report   *Reporter
	handled  bool // the strategy has OnOrder
	queue    []Event
	refusals map[RefusalKey]*refusal
	delayed  map[RefusalKey]*refusal // those with a timer
}

func NewEvents(rs *run.State, report *Reporter, handled bool) Events {
	return Events{
		run: rs, report: report, handled: handled,
		refusals: map[RefusalKey]*refusal{}, delayed: map[RefusalKey]*refusal{},
	}
}

func (l *Events) Add(e Event) { l.queue = append(l.queue, e) }

func (l *Events) Empty() bool { return len(l.queue) == 0 }

// Throttles reports whether refusals are waiting for the end of their interval.
func (l *Events) Throttles(key RefusalKey) bool {
	r := l.refusals[key]
	return r != nil && r.kept > 0
}

// AddRefusal queues a refusal for OnOrder, immediately or merged with others at the end of the
// refusalEvery interval.
func (l *Events) AddRefusal(e Event) {
	if !l.handled {
		return
	}
	key := RefusalKey{e.Instrument, e.Reason}
	r := l.refusals[key]
	if r == nil {
		r = &refusal{reported: l.run.Instant - refusalEvery}
		l.refusals[key] = r
	}
	if r.kept == 1 && l.run.CommitsState() && l.run.SavesState && len(r.earlier) < MaxPerCall && r.last.Key != e.Key {
		r.last.Count = 1
		r.earlier, r.kept = append(r.earlier, r.last), 0
	}
	r.kept++
	r.last = e
	if wait := r.reported + refusalEvery - l.run.Instant; wait > 0 && (!e.Replay || !l.run.Startup.CatchingUp()) {
		if r.kept == 1 && len(r.earlier) == 0 {
			l.delayed[key] = r
			l.run.Scheduler.Wake(key, time.Duration(wait), run.WakeRefusals, key)
		}
		return
	}
	l.Release(key)
}

// AddRepeated queues the refusal of a request that a rebuild has repeated. A plain field may wait for it.
// It is not throttled, because it would then reach the real State.
func (l *Events) AddRepeated(e *Order, reason string) {
	in := &e.Intent
	l.Add(Event{
		Kind: KindRefused, Key: e.Key, Instrument: in.Instrument, Side: in.Side,
		Qty: in.Qty, Price: in.Price, Reason: reason, Count: 1,
	})
}

// Release queues the latest refusal for OnOrder, with the accumulated count.
func (l *Events) Release(key RefusalKey) {
	r := l.refusals[key]
	e := r.last
	e.Count = r.kept
	l.queue = append(append(l.queue, r.earlier...), e)
	r.reported, r.kept, r.earlier = l.run.Instant, 0, nil
	delete(l.delayed, key)
}

// Undelivered returns the orders whose refusals are waiting for the end of their interval.
func (l *Events) Undelivered() (all []Order) {
	for _, r := range l.delayed {
		for _, e := range append(slices.Clip(r.earlier), r.last) {
			if e.Kind == KindRefused {
				all = append(all, Order{Key: e.Key, Intent: risk.Intent{Instrument: e.Instrument, Side: e.Side, Qty: e.Qty, Price: e.Price}})
			}
		}
	}
	slices.SortFunc(all, func(a, b Order) int { return orderkey.Compare(a.Key, b.Key) })
	return all
}

func (l *Events) AddHeld(i market.Instrument, reason string) {
	l.Add(Event{Kind: KindHeld, Instrument: i, Reason: reason, Count: 1})
}

// AddRemainder reports that qty on side is too small to trade.
func (l *Events) AddRemainder(i market.Instrument, side market.Side, qty market.Qty) {
	l.Add(Event{Kind: KindRemainder, Instrument: i, Side: side, Qty: qty, Reason: string(risk.CodeLot), Count: 1})
	l.report.Remainder()
}

func (l *Events) Take() (events []Event) {
	if len(l.queue) > 0 {
		events, l.queue = l.queue, nil
	}
	return events
}

// Event is a strategy.OrderEvent with the key in its journal form.
type Event struct {
	Kind       string
	Order      market.ClOrdID
	Key        risk.Cause
	Instrument market.Instrument
	Side       market.Side
	Qty        market.Qty
	Cum        market.Qty
	Leaves     market.Qty
	Price      market.Price
	Reason     string
	Count      int // events represented; refusals are merged to one per reason and instrument every 100 ms
	Replay     bool
	Paper      bool
}
