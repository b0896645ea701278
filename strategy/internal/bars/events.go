package bars

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// This file gives the events of warm-up data their times.

// Precedes reports whether e belongs to the time before until. A bar that ends at until does.
func Precedes(e feeds.Event, until market.Timestamp) bool {
	if b, ok := e.(feeds.Bar); ok {
		return b.End <= until
	}
	return TimeOf(e) < until
}

// KnownAt returns the time at which e is delivered.
func KnownAt(e feeds.Event) market.Timestamp {
	if b, ok := e.(feeds.Bar); ok {
		return b.End
	}
	return TimeOf(e)
}

// TimeOf returns the time at which the data of e begins.
func TimeOf(e feeds.Event) market.Timestamp {
	switch e := e.(type) {
	case feeds.Bar:
		return e.Start
	case feeds.Trade:
		return e.Recv
	case feeds.Quote:
		return e.Recv
	default:
		return 0
	}
}

func instrumentOfEvent(e feeds.Event) market.Instrument {
	switch e := e.(type) {
	case feeds.Bar:
		return e.Instrument
	case feeds.Trade:
		return e.Instrument
	case feeds.Quote:
		return e.Instrument
	default:
		return market.Instrument{}
	}
}
