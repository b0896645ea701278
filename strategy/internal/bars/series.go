package bars

import (
	"cmp"
	"slices"
	"sort"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
)

// pastSeries is what a start knows about the bars of one instrument and length.
type pastSeries struct {
	bars []knownBar // oldest first, each at the prices of its time
	file []knownBar // built from Config.Warmup, and not merged yet

	// The ends of the last bars that OnBar and OnBars had before the last commit.
	handledTo, steppedTo market.Timestamp

	covered market.Timestamp // no data is known to be missing up to this time; 0 without any
	tracked bool             // the previous run had this series
	problem string           // why supplied bars cannot be trusted
	failure string           // why the venue has not supplied all
	retries bool             // the next start asks the venue again, for the bars that follow after
	after   market.Timestamp

	keepsSlot bool // a refill leaves the bar under construction in its builder
}

// knownBar is a bar of a pastSeries.
type knownBar struct {
	pastBar
	order    int64 // of delivery, among bars that end together
	supplied bool  // by a file or the venue
	stored   bool
	hasClose bool       // the feed has supplied its last trade, although it may lack earlier ones
	slot     *slotState // not nil if its source ended before it did
}

func (b *knownBar) complete() bool { return !b.partial && b.slot == nil }

// last returns the latest bar, or the zero value.
func (s *pastSeries) last() knownBar {
	if len(s.bars) == 0 {
		return knownBar{}
	}
	return s.bars[len(s.bars)-1]
}

// addStored appends a bar of the log. If the feed's time has gone back, it replaces the later ones.
func (s *pastSeries) addStored(n int64, b *loggedBar, at logCursor) {
	if !b.supplied && b.end <= s.covered {
		s.bars = slices.DeleteFunc(s.bars, func(old knownBar) bool { return old.end >= b.end })
		s.covered, s.handledTo, s.steppedTo = 0, min(s.handledTo, b.end-1), min(s.steppedTo, b.end-1)
	}
	s.bars, s.covered = append(s.bars, knownBar{pastBar: b.pastBar, order: n, supplied: b.supplied, stored: true}), max(s.covered, b.end)
	if n < at.handled {
		s.handledTo = max(s.handledTo, b.end)
	}
	if n < at.stepped {
		s.steppedTo = max(s.steppedTo, b.end)
	}
}

// sort orders the bars, and keeps the last version of each.
func (s *pastSeries) sort() {
	slices.SortFunc(s.bars, func(a, b knownBar) int { return cmp.Or(cmp.Compare(a.end, b.end), cmp.Compare(b.order, a.order)) })
	s.bars = slices.CompactFunc(s.bars, func(a, b knownBar) bool { return a.end == b.end })
}

// find returns the bar for the same period as b, or nil. A file's days need not begin with the session.
func (s *pastSeries) find(b *knownBar) *knownBar {
	n := sort.Search(len(s.bars), func(n int) bool { return s.bars[n].end > b.start || s.bars[n].end >= b.end })
	for ; n < len(s.bars) && s.bars[n].start <= b.end; n++ {
		own := &s.bars[n]
		if own.end == b.end || 2*(min(own.end, b.end)-max(own.start, b.start)) > min(own.end-own.start, b.end-b.start) {
			return own
		}
	}
	return nil
}

// improves reports whether b is to replace or extend own. A bar that the strategy has built and handled
// stays as it was, but a file can correct what a file has supplied.
func (s *pastSeries) improves(own, b *knownBar, corrects bool) bool {
	return own.end > s.handledTo && !own.complete() || corrects && own.supplied && b.complete() && own.end == b.end && own.pastBar != b.pastBar
}

// merge adds supplied bars.
func (s *pastSeries) merge(bars []knownBar, corrects bool) {
	added := bars[:0]
	for _, b := range bars {
		switch own := s.find(&b); {
		case own == nil:
			added = append(added, b)
		case !s.improves(own, &b, corrects):
		case b.complete():
			b.start, b.end = own.start, own.end
			*own = b
		default:
			own.high, own.low = max(own.high, b.high), min(own.low, b.low)
			if b.volume > own.volume {
				if own.slot != nil && b.slot != nil {
					own.slot.overlap = barOverlap{min(b.slot.overlap.until, own.end), min(b.slot.overlap.volume, b.volume-own.volume)}
				}
				own.open, own.volume = b.open, b.volume
				if !own.hasClose {
					own.close = b.close
				}
			}
			own.supplied, own.stored = own.supplied || own.stored, false
		}
	}
	s.bars = append(s.bars, added...)
	s.sort()
}

// completeUntil returns the time after which bars are missing or can be improved.
func (s *pastSeries) completeUntil() market.Timestamp {
	for _, b := range slices.Backward(s.bars) {
		if b.complete() && b.end <= s.covered {
			return b.end
		}
	}
	if len(s.bars) > 0 {
		return min(s.covered, s.bars[0].start)
	}
	return s.covered
}

// opensAt returns the first time from t on at which the market is open.
func (g *barGrid) opensAt(t market.Timestamp) market.Timestamp {
	if g.calendar == nil {
		return t
	}
	return max(t, g.sessionAfter(t).open)
}

// lacksData reports whether a gap is worth a request to the venue.
func (g *barGrid) lacksData(from, until market.Timestamp) bool {
	return until-g.opensAt(from) > run.BriefGap || g.lacksBar(from, until)
}

// lacksBar reports whether a gap contains a whole bar.
func (g *barGrid) lacksBar(from, until market.Timestamp) bool {
	in := g.intervalAt(g.opensAt(from))
	if in.start < from {
		in = g.intervalAt(g.opensAt(in.end))
	}
	return in.end <= until
}

// lacksSession reports whether a gap contains a whole session, and the end of a bar.
func (g *barGrid) lacksSession(from, until market.Timestamp) bool {
	if g.calendar == nil {
		return until-from >= day && g.intervalAt(from).end <= until
	}
	s := *g.sessionAfter(from)
	if s.open < from {
		s = *g.sessionAfter(s.close)
	}
	return s.close <= until && g.intervalAt(s.open).end <= until
}

// tradesUntil returns the time from which a missed bar with the given end no longer trades: the next
// open for days and weeks, and the end of the next bar within a day or if the market never closes.
func (g *barGrid) tradesUntil(end market.Timestamp) market.Timestamp {
	opens := g.opensAt(end)
	if g.length >= day && opens > end {
		return opens
	}
	return max(g.intervalAt(opens).end, end+g.length)
}

// isOpen reports whether the last bar is still under construction at the given time.
func (s *pastSeries) isOpen(at market.Timestamp) bool {
	slot := s.last().slot
	return slot != nil && slot.due > at
}

// PricesAround returns an instrument's last price up to end, and its first one after that. Each is 0 if it
// is unknown. Live data is handled in order, so only a start knows a later price.
func (x *barBuilder) PricesAround(place int, end market.Timestamp) (last, next market.Price) {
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

// TradesUntil is barGrid.tradesUntil for an instrument.
func (x *barBuilder) TradesUntil(place int, end market.Timestamp) market.Timestamp {
	return x.slots[place].grid.tradesUntil(end)
}

// HasProblem reports whether the past bars of an instrument cannot be trusted.
func (x *barBuilder) HasProblem(place int) bool { return x.past != nil && x.past[place].problem != "" }
