package strategy

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

// This file records when the current event happened, and which fills have overtaken it.

// eventDate is the time of an event. It applies for as long as root is the current event, so the requests of
// OnOrder inherit it if the runtime itself has refused an order.
type eventDate struct {
	root root
	kind eventKind
	at   int64 // monotonic

	delay eventDelay

	// Of a trade.
	place uint16 // 1-based contract index, or 0
	price market.Price

	// Of a bar.
	builder *barBuilder
	basket  basket
}

// basket stands for the bars that end together. They share one age, or else a slow handler would let only
// the first instruments of a portfolio enter.
type basket struct {
	end   market.Timestamp
	at    int64         // the same, in monotonic time
	age   time.Duration // at the first handler call
	delay time.Duration // of the feeds, at that call
}

// dateEvent sets the monotonic time of the event r.
func (s *runState) dateEvent(r *root, kind eventKind, at int64) {
	d := &s.date
	d.root = *r
	d.kind = kind
	d.at = at
	d.place = 0
}

// dateState dates the current event, a quote, book or status that the feed has received at the monotonic
// time at, unless that is 0. What the feed resends to a starting strategy counts from that start.
func (s *runState) dateState(at int64) {
	if at != 0 {
		s.dateTrade(max(at, s.startup.readySince()), 0, 0)
	}
}

// dateTrade is dateState for a trade.
func (s *runState) dateTrade(at int64, place uint16, price market.Price) {
	if at != 0 && s.boundsLateEntries() {
		s.dateEvent(&s.root, queuedEvent, at)
		s.date.place = place
		s.date.price = price
	}
}

// dateBars dates the current event, a call for bars of x. It needs the time of that handler call.
func (s *runState) dateBars(x *barBuilder, end market.Timestamp) {
	if !s.boundsLateEntries() {
		return
	}
	d := &s.date
	if d.basket.end != end {
		d.basket = basket{end: end, at: s.instantOf(end), age: time.Duration(market.StampOf(s.now) - end)}
		d.basket.delay = s.readDelay(slowestFeed, s.instant, 0)
	}
	d.builder = x
	s.dateEvent(&s.root, barEvent, d.basket.at)
	s.delayEvent(&s.root, d.basket.delay)
}

// dateTimer dates the call of OnTimer r. A repeating timer that has skipped ticks stands for the latest.
func (s *runState) dateTimer(r *root, t *Timer) {
	if t.Missed == 0 || !t.Session.Close.IsZero() {
		s.dateEvent(r, timerEvent, t.Due)
	}
}

// eventTime returns the kind, the monotonic time and the age of the current event.
func (s *runState) eventTime() (kind eventKind, at int64, age time.Duration) {
	switch d := &s.date; {
	case d.root != s.root || d.kind == undatedEvent:
		return undatedEvent, s.instant, 0
	case d.kind == barEvent:
		return barEvent, d.at, max(0, d.basket.age)
	default:
		return d.kind, d.at, max(0, time.Duration(s.instant-d.at))
	}
}

// lateEventInstant returns the monotonic time of the current event, if its age limits it.
func (s *runState) lateEventInstant() (at int64, late bool) {
	if kind, at, age := s.eventTime(); s.boundsLateEntries() && kind != timerEvent && age > freshFor {
		return at, true
	}
	return 0, false
}

// lateEventTime returns that time by the wall clock, or else the zero time. A signal inherits it, so that
// passing an old event on does not make it new.
func (s *runState) lateEventTime() time.Time {
	if at, late := s.lateEventInstant(); late {
		return s.wallOf(at).Time()
	}
	return time.Time{}
}

// pricesAround returns an instrument's last price up to end, and its first one after that. Each is 0 if it
// is unknown. Live data is handled in order, so only a start knows a later price.
func (x *barBuilder) pricesAround(place int, end market.Timestamp) (last, next market.Price) {
	if x.past == nil {
		return x.slots[place].bar.Close, 0
	}
	for _, b := range slices.Backward(x.past[place].bars) {
		if b.end <= end {
			return b.close, next
		}
		next = b.open
	}
	return 0, next
}

// maxAdditions bounds recentFills.additions. An older addition counts as held at any time.
const maxAdditions = 32

// recentFills has the times of one instrument's fills in this run. Order events overtake market data in the
// mailbox, so the handler of a late event sees fills that came after it. All times are monotonic.
type recentFills struct {
	last      int64      // of the latest fill, or 0
	additions []addition // to the present position, oldest first
	requests  [market.Sell + 1]lastRequest
	admitted  [market.Sell + 1]admittedOrder
}

// addition is a fill that has increased the position.
type addition struct {
	at  int64 // when it would have filled if the strategy had not been late
	qty market.Qty
}

// admittedOrder is the latest immediate plain order on one side that was not late.
type admittedOrder struct {
	decision Decision
	event    int64
	handled  int64
}

// lastRequest is the latest order or target on one side.
type lastRequest struct {
	event   int64
	handled int64
	rests   bool
}

func (f *recentFills) noteRequest(side market.Side, r lastRequest) {
	if last := f.requests[side]; r.event >= last.event || last == (lastRequest{}) {
		f.requests[side] = r
	}
}

// noteFill takes a fill of qty that has left the signed position. An immediate order counts as filled at
// the time of its event. Otherwise a strategy that lags could not exit what it has just bought.
func (f *recentFills) noteFill(side market.Side, qty, position market.Qty, now int64) {
	f.last = now
	held := position * market.Qty(side.Sign())
	if held >= 0 && held <= qty { // it has closed or opened the position
		f.additions = f.additions[:0]
	}
	if held <= 0 {
		return
	}
	r := f.requests[side]
	at := r.event
	if r.rests {
		at += now - r.handled
	}
	if len(f.additions) == maxAdditions {
		f.additions = slices.Delete(f.additions, 0, 1)
	}
	f.additions = append(f.additions, addition{at, min(qty, held)})
}

// addedSince returns the quantity by which the position has been increased after the given time.
func (f *recentFills) addedSince(at int64) (sum market.Qty) {
	for _, a := range f.additions {
		if a.at > at {
			sum += a.qty
		}
	}
	return sum
}
