package strategy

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

type refusalKey struct {
	instrument market.Instrument
	reason     string
}

// refusal accumulates undelivered refusals for one reason and instrument.
type refusal struct {
	reported int64
	kept     int
	last     localEvent
	earlier  []localEvent // not merged into last, because saved state may hold their Decisions
}

// localEvents holds the order events that the runtime generates, until OnOrder receives them.
type localEvents struct {
	run      *run.State
	report   *reporter
	handled  bool // the strategy has OnOrder
	queue    []localEvent
	refusals map[refusalKey]*refusal
	delayed  map[refusalKey]*refusal // those with a timer
}

func newLocalEvents(rs *run.State, report *reporter, handled bool) localEvents {
	return localEvents{
		run: rs, report: report, handled: handled,
		refusals: map[refusalKey]*refusal{}, delayed: map[refusalKey]*refusal{},
	}
}

func (l *localEvents) add(e localEvent) { l.queue = append(l.queue, e) }

func (l *localEvents) empty() bool { return len(l.queue) == 0 }

// throttles reports whether refusals are waiting for the end of their interval.
func (l *localEvents) throttles(key refusalKey) bool {
	r := l.refusals[key]
	return r != nil && r.kept > 0
}

// addRefusal queues a refusal for OnOrder, immediately or merged with others at the end of the
// refusalEvery interval.
func (l *localEvents) addRefusal(e localEvent) {
	if !l.handled {
		return
	}
	key := refusalKey{e.Instrument, e.Reason}
	r := l.refusals[key]
	if r == nil {
		r = &refusal{reported: l.run.Instant - refusalEvery}
		l.refusals[key] = r
	}
	if r.kept == 1 && l.run.CommitsState() && l.run.SavesState && len(r.earlier) < maxEffects && r.last.Decision != e.Decision {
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
	l.release(key)
}

// addRepeated queues the refusal of a request that a rebuild has repeated. A plain field may wait for it.
// It is not throttled, because it would then reach the real State.
func (l *localEvents) addRepeated(e *effect, reason string) {
	in := &e.intent
	l.add(localEvent{
		Kind: kindRefused, Decision: e.decision, Instrument: in.Instrument, Side: in.Side,
		Qty: in.Qty, Price: in.Price, Reason: reason, Count: 1,
	})
}

// replaceEvents drops the queued events, and queues others.
func (x *exec) replaceEvents(events []localEvent) {
	x.events.take()
	for _, e := range events {
		x.events.add(e)
	}
}

// release queues the latest refusal for OnOrder, with the accumulated count.
func (l *localEvents) release(key refusalKey) {
	r := l.refusals[key]
	e := r.last
	e.Count = r.kept
	l.queue = append(append(l.queue, r.earlier...), e)
	r.reported, r.kept, r.earlier = l.run.Instant, 0, nil
	delete(l.delayed, key)
}

// undelivered returns the orders whose refusals are waiting for the end of their interval.
func (l *localEvents) undelivered() (all []effect) {
	for _, r := range l.delayed {
		for _, e := range append(slices.Clip(r.earlier), r.last) {
			if e.Kind == kindRefused {
				all = append(all, effect{decision: e.Decision, intent: risk.Intent{Instrument: e.Instrument, Side: e.Side, Qty: e.Qty, Price: e.Price}})
			}
		}
	}
	slices.SortFunc(all, func(a, b effect) int { return orderkey.Compare(a.decision, b.decision) })
	return all
}

func (l *localEvents) addHeld(i market.Instrument, reason string) {
	l.add(localEvent{Kind: kindHeld, Instrument: i, Reason: reason, Count: 1})
}

// addRemainder reports that qty on side is too small to trade.
func (l *localEvents) addRemainder(i market.Instrument, side market.Side, qty market.Qty) {
	l.add(localEvent{Kind: kindRemainder, Instrument: i, Side: side, Qty: qty, Reason: string(risk.CodeLot), Count: 1})
	l.report.remainder()
}

func (l *localEvents) take() (events []localEvent) {
	if len(l.queue) > 0 {
		events, l.queue = l.queue, nil
	}
	return events
}
