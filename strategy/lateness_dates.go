package strategy

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// This file records when the current event happened, and which fills have overtaken it.

// eventDate is the time of an event. It applies for as long as root is the current event, so the requests of
// OnOrder inherit it if the runtime itself has refused an order.
type eventDate struct {
	root orderkey.Root
	kind eventKind
	at   int64 // monotonic

	delay eventDelay

	// Of a trade.
	place uint16 // 1-based contract index, or 0
	price market.Price

	// Of a bar.
	builder datedSeries
	basket  basket
}

// datedSeries is the bars of one length, as far as they bound the entries of a late bar. A place is a 1-based
// contract index.
type datedSeries interface {
	// PricesAround returns an instrument's last price up to end, and its first one after that. Each is 0 if
	// it is unknown.
	PricesAround(place int, end market.Timestamp) (last, next market.Price)
	// TradesUntil returns the time from which a bar with the given end no longer causes an entry.
	TradesUntil(place int, end market.Timestamp) market.Timestamp
	// HasProblem reports whether the past bars of an instrument cannot be trusted.
	HasProblem(place int) bool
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
func (s *runState) dateEvent(r *orderkey.Root, kind eventKind, at int64) {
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
func (s *runState) dateBars(x datedSeries, end market.Timestamp) {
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
