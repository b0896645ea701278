package bars

import (
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file turns the trades or bars of a feed into bars of one length. addTrade, addPart and
// addWhole fill a slot. The Set then asks closes whether its bar is finished, and removes it with
// take (deliver.go).

// barBuilder builds the bars of one length from trades or from shorter bars. It reads no clock.
type barBuilder struct {
	id      uint8         // 0 for the configured length, then in the order of subscription
	length  time.Duration // as the strategy knows it
	mergeTo time.Duration // the length to which the feed's bars are merged; 0 passes them through

	slots []barSlot        // by place
	open  []uint16         // the slots that have a bar, and some that had one
	floor market.Timestamp // an earlier trade is late, and counts as if it came at this time

	batch      []Placed // delivered bars that wait for OnBars
	batchEnd   market.Timestamp
	batchCalls uint32 // earlier calls of OnBars for batchEnd
	history    barHistory

	log   barLog
	past  []mergedSeries // by place, while Set.past is set
	tails []seriesTail   // by place; nil unless the run commits its state
}

// barSlot is the bar under construction for one instrument, or else its last bar.
type barSlot struct {
	bar  feeds.Bar
	grid *barGrid
	slotState
	isOpen bool
	listed bool // in barBuilder.open
}

// slotState is what a builder needs to continue a bar, apart from the bar itself.
type slotState struct {
	interval barInterval
	due      market.Timestamp // the bar closes once all data up to this time has arrived
	tradedAt market.Timestamp // of the latest trade
	ofBars   bool             // the latest data was a bar of the feed, not a trade
	overlap  barOverlap       // not stored, because a later run does not receive that data
}

// barOverlap is the part of a venue's unfinished bar that the feed may deliver too. The venue
// answers some time after the feed has begun.
type barOverlap struct {
	until  market.Timestamp // data that begins earlier may be in the venue's bar
	volume market.Qty       // the most that such data can repeat
}

// deduct removes from b, which begins at the given time, the volume that is already counted.
func (o *barOverlap) deduct(b *feeds.Bar, at market.Timestamp) {
	if at < o.until {
		counted := min(o.volume, b.Volume)
		o.volume, b.Volume = o.volume-counted, b.Volume-counted
	}
}

// deadline returns the time at which the bar closes without further data. A part that ends with
// the bar arrives at that very instant, and must not be left out.
func (s *barSlot) deadline() market.Timestamp {
	if s.ofBars {
		return s.due + 1
	}
	return s.due
}

// closes reports whether the slot has a bar that is due by the time due, and can get no more data,
// given that all data before known has arrived.
func (s *barSlot) closes(due, known market.Timestamp) bool {
	return s.isOpen && s.due <= due && s.deadline() <= known
}

// merges reports whether b is part of a longer bar. A bar of more than half the length is not, so
// that a day shortened by daylight saving time remains a daily bar.
func (x *barBuilder) merges(b *feeds.Bar) bool {
	return x.mergeTo != 0 && time.Duration(b.End-b.Start) <= x.mergeTo/2
}

// begin opens a slot with b as its bar.
func (x *barBuilder) begin(place uint16, b *feeds.Bar) {
	s := &x.slots[place]
	if !s.listed {
		x.open = append(x.open, place)
	}
	s.bar, s.isOpen, s.listed, s.due = *b, true, true, b.End
}

// addTrade adds t to its instrument's bar. It returns nil if t is outside the session. The caller
// has taken the bars that are due.
func (x *barBuilder) addTrade(place uint16, t *feeds.Trade, at market.Timestamp) *barSlot {
	s := &x.slots[place]
	if at = max(at, x.floor); !s.grid.inSession(at) {
		return nil
	}
	b := feeds.Bar{
		Pos: t.Pos, Instrument: t.Instrument,
		Open: t.Price, High: t.Price, Low: t.Price, Close: t.Price, Volume: t.Qty,
	}
	s.ofBars, s.tradedAt = false, at
	if s.isOpen {
		s.overlap.deduct(&b, at)
		s.extend(&b)
		return s
	}
	s.interval = s.grid.intervalAt(at)
	b.Start, b.End = s.interval.start, s.interval.end
	x.floor = max(x.floor, b.Start)
	x.begin(place, &b)
	return s
}

// ClosingPrice returns the last trade of the latest session, while the market is closed. It returns
// 0 unless that trade was shortly before the close.
func (x *barBuilder) ClosingPrice(place int, now market.Timestamp) market.Price {
	s := &x.slots[place]
	if s.grid.inSession(now) || s.grid.calendar.Previous(now.Time()).Close.Sub(s.tradedAt.Time()) > run.ClosingGrace {
		return 0
	}
	return s.bar.Close
}

// supersede drops the venue's unfinished version of the feed's complete bar b. It reports false if
// that version has been delivered.
func (x *barBuilder) supersede(place uint16, b *feeds.Bar) bool {
	s := &x.slots[place]
	// Only a bar that was continued from the venue's unfinished one has an overlap.
	if s.overlap.until == 0 || s.bar.End != b.End {
		return true
	}
	wasOpen := s.isOpen
	s.isOpen = false
	return wasOpen
}

// addWhole holds a bar that is already complete.
func (x *barBuilder) addWhole(place uint16, b *feeds.Bar) *barSlot {
	x.begin(place, b)
	x.slots[place].ofBars = true
	return &x.slots[place]
}

// addPart adds b to the interval in which it ends, and moves the edges of the merged bar to edges
// of its parts. The bar is complete if it is due at b.End. addPart returns nil if b is outside the
// session. The caller has taken the bars that are due.
func (x *barBuilder) addPart(place uint16, b *feeds.Bar) *barSlot {
	s := &x.slots[place]
	// at is the last instant of b within its session, and selects the interval.
	at, endsSession := b.End-1, false
	if s.grid.calendar != nil {
		session := s.grid.sessionAfter(b.Start)
		if b.End <= session.open {
			return nil
		}
		at, endsSession = min(b.End, session.close)-1, b.End == session.close
	}
	if s.isOpen {
		part := *b
		s.overlap.deduct(&part, b.Start)
		s.extend(&part)
	} else {
		// The bar starts with its interval, but not before the previous bar ends, and not after its
		// first part starts. A series whose first part is in mid-interval lacks the earlier parts.
		previous := s.bar.End
		s.interval = s.grid.intervalAt(at)
		x.begin(place, b)
		s.bar.Start = min(max(s.interval.start, previous), b.Start)
		s.bar.Partial = b.Partial || previous == 0 && b.Start > s.interval.start
	}
	s.ofBars = true
	// Predict where the merged bar ends and when its last part arrives, assuming that the remaining
	// parts are as long as b.
	switch end := s.interval.end; {
	case b.End >= end: // the last part
		s.bar.End, s.due = b.End, b.End
	case !s.interval.atClose: // a part that spans the end belongs to the next bar
		s.bar.End = lastEdge(b.Start, b.End, end)
		s.due = s.bar.End
	case endsSession:
		s.bar.End, s.due = end, end
	default: // the session's last part may reach beyond the close
		s.bar.End, s.due = end, nextEdge(b.Start, b.End, end)
	}
	return s
}

// extend adds b to the open bar. The volume saturates.
func (s *barSlot) extend(b *feeds.Bar) {
	sum := &s.bar
	sum.Pos, sum.Mono, sum.Close, sum.Partial = b.Pos, b.Mono, b.Close, sum.Partial || b.Partial
	sum.High, sum.Low = max(sum.High, b.High), min(sum.Low, b.Low)
	sum.Volume += min(b.Volume, feeds.SaturatedQty-max(sum.Volume, 0))
}

// take closes the bar of a slot and returns it. The result is valid until data is added.
func (x *barBuilder) take(place uint16, health barHealth) *feeds.Bar {
	s := &x.slots[place]
	s.isOpen, x.floor = false, max(x.floor, s.bar.End)
	s.bar.Partial = s.isPartial(place, health)
	return &s.bar
}

// peek returns what take would.
func (x *barBuilder) peek(place uint16, health barHealth) compactBar {
	s := &x.slots[place]
	b := compact(&s.bar)
	b.partial = s.isPartial(place, health)
	return b
}

// isPartial reports whether the bar may lack data. The state of the whole feed counts only for a
// bar that is built from trades.
func (s *barSlot) isPartial(place uint16, health barHealth) bool {
	return s.bar.Partial || health[place].lacks(s.bar.Start) || !s.ofBars && health[0].lacks(s.bar.Start)
}

// prune removes the closed slots from x.open.
func (x *barBuilder) prune() {
	x.open = slices.DeleteFunc(x.open, func(place uint16) bool {
		s := &x.slots[place]
		s.listed = s.isOpen
		return !s.isOpen
	})
}

// lastEdge returns the last time up to end at which a series of bars like [from, to) has an edge.
// A merged bar ends there, because a part cannot be split.
func lastEdge(from, to, end market.Timestamp) market.Timestamp {
	length, left := to-from, end-to
	if length <= 0 || length > week+hour { // months have no fixed length
		return end
	}
	if length >= day-hour { // daylight saving time moves the edges of days by an hour
		// Round to whole days. If at least one more part fits, and its edge is within an hour of
		// end, the two are the same edge.
		length = (length + hour) / day * day
		if left >= length-hour && (left+hour)%length <= 2*hour {
			return end
		}
	}
	return end - left%length
}

// nextEdge returns the first time from end on at which a series of bars like [from, to) has an
// edge.
func nextEdge(from, to, end market.Timestamp) market.Timestamp {
	length := max(to-from, 1)
	return end + (length-(end-to)%length)%length
}
