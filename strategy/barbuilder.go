package strategy

import (
	"cmp"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// barBuilder builds bars from trades or from shorter bars. All instruments share one interval at a
// time, so one timer closes them all. It reads no clock.
type barBuilder struct {
	interval time.Duration // 0 passes bars through, and builds bars of DefaultBarInterval from trades
	slots    []barSlot     // by 1-based contract index; 0 is the whole channel
	open     []uint16      // slots that received data in the current interval

	start, end market.Timestamp // the current interval, or the last one if open is empty
	ofBars     bool             // the current interval is built from bars
	scheduled  market.Timestamp // the end for which the timer is set
}

// barSlot is the bar under construction for one instrument, and the health of its data.
type barSlot struct {
	bar    feeds.Bar
	isOpen bool
	down   bool             // the feed is not live
	since  market.Timestamp // data before this time may be missing
}

const (
	week = 7 * 24 * time.Hour
	// firstMonday is the offset of weekly bars. The Unix epoch is a Thursday.
	firstMonday = market.Timestamp(4 * 24 * time.Hour)
)

// merges reports whether b is part of a longer bar. A bar of more than half the interval is not, so
// that a day shortened by daylight saving time remains a daily bar.
func (x *barBuilder) merges(b *feeds.Bar) bool { return time.Duration(b.End-b.Start) <= x.interval/2 }

// enter returns the slot for data at the given time, and starts an interval if none is open. Data
// for an interval that has closed counts toward the next one.
func (x *barBuilder) enter(place uint16, at market.Timestamp) *barSlot {
	if len(x.open) == 0 {
		if x.end != 0 {
			at = max(at, x.end)
		}
		length := cmp.Or(x.interval, DefaultBarInterval)
		n, offset := market.Timestamp(length), market.Timestamp(0)
		if length%week == 0 {
			offset = firstMonday
		}
		x.start = at - ((at-offset)%n+n)%n
		x.end, x.ofBars = x.start+n, false
	}
	s := &x.slots[place]
	if !s.isOpen {
		x.open = append(x.open, place)
	}
	return s
}

// addTrade adds t to its instrument's bar. The caller has taken the bars that are due.
func (x *barBuilder) addTrade(place uint16, t *feeds.Trade, at market.Timestamp) {
	s := x.enter(place, at)
	x.add(s, &feeds.Bar{Pos: t.Pos, Instrument: t.Instrument, Open: t.Price, High: t.Price, Low: t.Price, Close: t.Price, Volume: t.Qty})
}

// addBar adds b to the interval in which it ends, and returns the longer bar if b completes it. The
// caller has taken the bars that are due.
func (x *barBuilder) addBar(place uint16, b *feeds.Bar) *feeds.Bar {
	s := x.enter(place, b.End-1)
	first := s.bar.End == 0
	x.ofBars = true
	x.add(s, b)
	s.bar.Partial = s.bar.Partial || first && b.Start > x.start
	if b.End < x.end {
		return nil
	}
	return x.take(place)
}

func (x *barBuilder) add(s *barSlot, b *feeds.Bar) {
	sum := &s.bar
	if !s.isOpen {
		*sum, s.isOpen = *b, true
		sum.Start, sum.End = x.start, x.end
		return
	}
	sum.Pos, sum.Mono, sum.Close, sum.Partial = b.Pos, b.Mono, b.Close, sum.Partial || b.Partial
	sum.High, sum.Low = max(sum.High, b.High), min(sum.Low, b.Low)
	sum.Volume += min(b.Volume, feeds.SaturatedQty-max(sum.Volume, 0))
}

// deadline returns the time at which the current interval closes without further data. A bar that
// ends with the interval arrives at that very instant, and must not be left out.
func (x *barBuilder) deadline() market.Timestamp {
	if x.ofBars {
		return x.end + 1
	}
	return x.end
}

// due ends the current interval if at is not before its end, and returns the slots to take, in
// configuration order. The result is valid until data is added.
func (x *barBuilder) due(at market.Timestamp) []uint16 {
	if at < x.end {
		return nil
	}
	due := x.open
	x.open = x.open[:0]
	slices.Sort(due)
	return due
}

// take closes the bar of a slot and returns it, or nil if none is open. The result is valid until
// data is added.
func (x *barBuilder) take(place uint16) *feeds.Bar {
	s := &x.slots[place]
	if !s.isOpen {
		return nil
	}
	s.isOpen = false
	lacks := func(of *barSlot) bool { return of.down || of.since > s.bar.Start }
	s.bar.Partial = s.bar.Partial || lacks(s) || !x.ofBars && lacks(&x.slots[0])
	return &s.bar
}

// setState records a feed state change for one slot. The caller has taken the bars that are due.
func (x *barBuilder) setState(place uint16, state feeds.State, reset bool, at market.Timestamp) {
	s := &x.slots[place]
	if s.down || reset || state != feeds.Live {
		s.down, s.since = state != feeds.Live, at
	}
	if place != 0 || !reset {
		return
	}
	for n := 1; n < len(x.slots); n++ { // the feed repeats the states of books that are still not live
		if s := &x.slots[n]; s.down {
			s.down, s.since = false, at
		}
	}
}
