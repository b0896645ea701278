package strategy

import (
	"slices"
	"time"

	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/blotter"
)

// outages tracks the instruments whose bars a feed outage has interrupted, from the loss of the feed
// until the strategy has had those bars; see shell_refill.go. The zero value has none.
type outages struct {
	of map[uint16]*outage // by 1-based contract index

	load    *outageLoad // nil unless one is under way
	overdue bool        // that load is

	fills []liveFill // recent ones, oldest first
}

// outage is the gap in one instrument's data.
type outage struct {
	from     market.Timestamp // later data may be missing
	reported market.Timestamp // the time of the latest state other than live
	returned market.Timestamp // when the feed did; 0 while it is down
	loading  bool             // the current load includes the instrument
	widened  bool             // more data was lost after that load began
}

// outageLoad is one request for the bars of the instruments whose feed has returned.
type outageLoad struct {
	cut      market.Timestamp   // later data comes from the feed
	requests []backfill.Request // empty if the outages were brief
}

// liveFill is an execution that the handlers have had, possibly before the bars that precede it.
type liveFill struct {
	blotter.Untold
	targetSet market.Timestamp // when its target was set, or 0 if its order has none
}

const (
	// maxUndetected is how long a feed can have been silent by the time it reports an outage.
	maxUndetected = market.Timestamp(5 * time.Minute)
	// maxLiveFills bounds outages.fills. A missed bar sees an older fill as part of its position.
	maxLiveFills = 4096
)

func (o *outages) any() bool { return len(o.of) > 0 }

// affects reports whether the bars of an instrument have to wait.
func (o *outages) affects(place uint16) bool { return o.any() && o.of[place] != nil }

// isOverdue reports whether they wait for a load that is overdue.
func (o *outages) isOverdue(place uint16) bool { return o.overdue && o.affects(place) }

func (o *outages) setOverdue(overdue bool) { o.overdue = overdue }

// begin notes that an instrument's feed is down at the given time, and has supplied nothing after from.
func (o *outages) begin(place uint16, from, at market.Timestamp) {
	if o.of == nil {
		o.of = map[uint16]*outage{}
	}
	if o.of[place] == nil {
		o.of[place] = &outage{from: from}
	}
	o.of[place].reported = at
	o.of[place].returned = 0
	o.widen(place)
}

// widen notes that the current load cannot supply all that an affected instrument lacks.
func (o *outages) widen(place uint16) { o.of[place].widened = true }

// feedReturned notes that an instrument has data, and reports whether its feed was down until now.
func (o *outages) feedReturned(place uint16, at, now market.Timestamp) bool {
	if !o.affects(place) || o.of[place].returned != 0 {
		return false
	}
	if at <= o.of[place].reported { // the feed dates its states by its last data
		at = now
	}
	o.of[place].returned = min(at, now)
	return true
}

// forget drops an outage whose bars the start supplies.
func (o *outages) forget(place uint16) { delete(o.of, place) }

// earliest returns the time after which some instrument lacks data, or never.
func (o *outages) earliest() market.Timestamp {
	first := never
	for _, gap := range o.of {
		first = min(first, gap.from)
	}
	return first
}

// beginLoad includes the instruments whose feed has returned in a new load. It returns nil if there
// are none.
func (o *outages) beginLoad(cut market.Timestamp) *outageLoad {
	for _, gap := range o.of {
		if gap.returned != 0 {
			gap.loading = true
			gap.widened = false
			o.load = &outageLoad{cut: cut}
		}
	}
	return o.load
}

func (o *outages) currentLoad() *outageLoad { return o.load }

// needsPoll reports whether a load is under way, or can begin.
func (o *outages) needsPoll() bool {
	for _, gap := range o.of {
		if gap.loading || gap.returned != 0 {
			return true
		}
	}
	return false
}

// inLoad returns the outage of an instrument, and whether the current load includes it.
func (o *outages) inLoad(place uint16) (outage, bool) {
	if gap := o.of[place]; gap != nil {
		return *gap, gap.loading
	}
	return outage{}, false
}

// loadSuffices reports whether the instruments of the current load have had all data since its cut.
func (o *outages) loadSuffices() bool {
	for _, gap := range o.of {
		if gap.loading && gap.widened {
			return false
		}
	}
	return true
}

// endLoad ends the outages of the current load, unless they need another.
func (o *outages) endLoad() {
	ended := o.loadSuffices()
	for place, gap := range o.of {
		if gap.loading && ended {
			delete(o.of, place)
		}
		gap.loading = false
	}
	o.load = nil
	o.overdue = false
}

// noteFill keeps a dated fill, and drops those that no missed bar can precede.
func (o *outages) noteFill(f liveFill) {
	oldest := min(o.earliest(), f.Event.Time-maxUndetected)
	for len(o.fills) >= maxLiveFills || len(o.fills) > 0 && o.fills[0].Event.Time < oldest {
		o.fills = o.fills[1:]
	}
	o.fills = append(o.fills, f)
}

// fillsSince returns the fills from the given time on.
func (o *outages) fillsSince(t market.Timestamp) []liveFill {
	return slices.DeleteFunc(slices.Clone(o.fills), func(f liveFill) bool { return f.Event.Time < t })
}

// lacksBars reports whether the strategy has yet to get the bars of a feed outage in i.
func (s *runState) lacksBars(i market.Instrument) bool {
	return s.outages.any() && s.outages.affects(uint16(s.places[i]+1))
}

// barsOverdueIn reports whether nothing may add risk in i, because its past bars have failed to load.
func (s *runState) barsOverdueIn(i market.Instrument) bool {
	return s.startup.reducesOnly() || s.outages.any() && s.outages.isOverdue(uint16(s.places[i]+1))
}
