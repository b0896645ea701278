package strategy

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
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
	last     OrderEvent
	earlier  []OrderEvent // not merged into last, because saved state may hold their Decisions
}

// localEvents holds the order events that the runtime generates, until OnOrder receives them.
type localEvents struct {
	*runState
	queue    []OrderEvent
	refusals map[refusalKey]*refusal
	delayed  map[refusalKey]*refusal // those with a timer
}

func newLocalEvents(run *runState) localEvents {
	return localEvents{runState: run, refusals: map[refusalKey]*refusal{}, delayed: map[refusalKey]*refusal{}}
}

func (l *localEvents) add(e OrderEvent) { l.queue = append(l.queue, e) }

func (l *localEvents) empty() bool { return len(l.queue) == 0 }

// throttles reports whether refusals are waiting for the end of their interval.
func (l *localEvents) throttles(key refusalKey) bool {
	r := l.refusals[key]
	return r != nil && r.kept > 0
}

// addRefusal queues a refusal for OnOrder, immediately or merged with others at the end of the
// refusalEvery interval.
func (l *localEvents) addRefusal(e OrderEvent) {
	if l.on.order == nil {
		return
	}
	key := refusalKey{e.Instrument, e.Reason}
	r := l.refusals[key]
	if r == nil {
		r = &refusal{reported: l.instant - refusalEvery}
		l.refusals[key] = r
	}
	if r.kept == 1 && l.commitsState() && l.savesState && len(r.earlier) < maxEffects && r.last.Decision != e.Decision {
		r.last.Count = 1
		r.earlier, r.kept = append(r.earlier, r.last), 0
	}
	r.kept++
	r.last = e
	if wait := r.reported + refusalEvery - l.instant; wait > 0 && (!e.Replay || !l.startup.catchingUp()) {
		if r.kept == 1 && len(r.earlier) == 0 {
			l.delayed[key] = r
			l.self.After(key, time.Duration(wait), Message{kind: gotRefusalsDue, payload: key})
		}
		return
	}
	l.release(key)
}

// addRepeated queues the refusal of a request that a rebuild has repeated. A plain field may wait for it.
// It is not throttled, because it would then reach the real State.
func (l *localEvents) addRepeated(e *effect, reason string) {
	in := &e.intent
	l.add(OrderEvent{
		Kind: KindRefused, Decision: e.decision, Instrument: in.Instrument, Side: in.Side,
		Qty: in.Qty, Price: in.Price, Reason: reason, Count: 1,
	})
}

// replaceEvents drops the queued events, and queues others.
func (x *exec) replaceEvents(events []OrderEvent) {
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
	r.reported, r.kept, r.earlier = l.instant, 0, nil
	delete(l.delayed, key)
}

// undelivered returns the orders whose refusals are waiting for the end of their interval.
func (l *localEvents) undelivered() (all []effect) {
	for _, r := range l.delayed {
		for _, e := range append(slices.Clip(r.earlier), r.last) {
			if e.Kind == KindRefused {
				all = append(all, effect{decision: e.Decision, intent: risk.Intent{Instrument: e.Instrument, Side: e.Side, Qty: e.Qty, Price: e.Price}})
			}
		}
	}
	slices.SortFunc(all, func(a, b effect) int { return compareDecisions(a.decision, b.decision) })
	return all
}

func (l *localEvents) addHeld(i market.Instrument, reason string) {
	l.add(OrderEvent{Kind: KindHeld, Instrument: i, Reason: reason, Count: 1})
}

// addRemainder reports that qty on side is too small to trade.
func (l *localEvents) addRemainder(i market.Instrument, side market.Side, qty market.Qty) {
	l.add(OrderEvent{Kind: KindRemainder, Instrument: i, Side: side, Qty: qty, Reason: string(risk.CodeLot), Count: 1})
	if f := l.cfg.Events.Remainder; f != nil {
		f(l.cfg.Name)
	}
}

func (l *localEvents) take() (events []OrderEvent) {
	if len(l.queue) > 0 {
		events, l.queue = l.queue, nil
	}
	return events
}
