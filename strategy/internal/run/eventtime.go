package run

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// This file records when the current event happened. Permit turns the resulting age into what the
// handler may do.
//
// Before a handler runs, one of the Date methods stores the time in State.Date. EventTime and the
// LateEvent methods read it back.

// EventDate is the time of an event. It applies for as long as root is the current event, so it
// needs no reset, and an event that was never dated counts as current. If the runtime itself
// refuses an order, OnOrder runs under the same root, so its requests inherit the time.
type EventDate struct {
	root orderkey.Root
	kind eventKind
	at   int64 // monotonic

	delay eventDelay

	// Of a trade.
	Place uint16 // 1-based contract index, or 0
	Price market.Price

	// Of a bar.
	Series DatedSeries // the bars of its length
	Basket basket
}

// DatedSeries is the bars of one length, as far as they bound the entries of a late bar. A place is
// a 1-based contract index.
type DatedSeries interface {
	// PricesAround returns an instrument's last price up to end, and its first one after that. Each
	// is 0 if it is unknown.
	PricesAround(place int, end market.Timestamp) (last, next market.Price)
	// TradesUntil returns the time from which a bar with the given end no longer causes an entry.
	TradesUntil(place int, end market.Timestamp) market.Timestamp
	// HasProblem reports whether the past bars of an instrument cannot be trusted.
	HasProblem(place int) bool
}

// basket stands for the bars that end together. They share one age, or else a slow handler would
// let only the first instruments of a portfolio enter.
type basket struct {
	End   market.Timestamp
	at    int64         // the same, in monotonic time
	age   time.Duration // at the first handler call
	delay time.Duration // of the feeds, at that call
}

// DateEvent sets the kind and the monotonic time of the event with the root r.
func (s *State) DateEvent(r *orderkey.Root, kind eventKind, at int64) {
	d := &s.Date
	d.root = *r
	d.kind = kind
	d.at = at
	d.Place = 0
}

// DateState dates the current event, a quote, book or status that the feed has received at the
// monotonic time at, unless that is 0. What the feed resends to a starting strategy counts from
// that start.
func (s *State) DateState(at int64) {
	if at != 0 {
		s.DateTrade(max(at, s.Startup.ReadySince()), 0, 0)
	}
}

// DateTrade is DateState for a trade.
func (s *State) DateTrade(at int64, place uint16, price market.Price) {
	if at != 0 && s.BoundsLateEntries() {
		s.DateEvent(&s.Root, QueuedEvent, at)
		s.Date.Place = place
		s.Date.Price = price
	}
}

// DateBars dates the current event, a handler call for the bars of x that end at the given time.
// The shell must have set the time of that call.
func (s *State) DateBars(x DatedSeries, end market.Timestamp) {
	if !s.BoundsLateEntries() {
		return
	}
	d := &s.Date
	if d.Basket.End != end { // the first bar of a basket fixes the age and the delay of all
		d.Basket = basket{End: end, at: s.InstantOf(end), age: time.Duration(market.StampOf(s.Now) - end)}
		d.Basket.delay = s.readDelay(slowestFeed, s.Instant, 0)
	}
	d.Series = x
	s.DateEvent(&s.Root, BarEvent, d.Basket.at)
	s.DelayEvent(&s.Root, d.Basket.delay)
}

// EventTime returns the kind, the monotonic time and the age of the current event.
func (s *State) EventTime() (kind eventKind, at int64, age time.Duration) {
	switch d := &s.Date; {
	case d.root != s.Root || d.kind == undatedEvent:
		return undatedEvent, s.Instant, 0
	case d.kind == BarEvent:
		return BarEvent, d.at, max(0, d.Basket.age)
	default:
		return d.kind, d.at, max(0, time.Duration(s.Instant-d.at))
	}
}

// LateEventInstant returns the monotonic time of the current event, if it is so old that its age
// restricts entries.
func (s *State) LateEventInstant() (at int64, late bool) {
	if kind, at, age := s.EventTime(); s.BoundsLateEntries() && kind != TimerEvent && age > FreshFor {
		return at, true
	}
	return 0, false
}

// LateEventTime is LateEventInstant by the wall clock, and zero unless the event is late. A signal
// inherits it, so that passing an old event on does not make it new.
func (s *State) LateEventTime() time.Time {
	if at, late := s.LateEventInstant(); late {
		return s.WallOf(at).Time()
	}
	return time.Time{}
}
