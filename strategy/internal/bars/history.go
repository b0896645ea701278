package bars

import (
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// This file keeps the latest bars in memory, for Context.History.
//
// A strategy has a history once Set.depth is above 0. OnBars, KeepHistory, SubscribeBars and the
// first call of History each cause that. Until then bars are only counted in Set.discarded, except
// for the first, which is kept in Set.first so that its handler can still call History.

// maxHistory is the largest number of bars that a strategy can ask for.
const maxHistory = 1_000_000

// barHistory holds the past bars of one length, by place.
type barHistory []barRing

// barRing is a ring buffer of the latest bars of one instrument and length.
type barRing struct {
	bars    []compactBar
	oldest  int  // index into bars
	dropped bool // there were earlier bars
	wanted  int  // bars requested by the last call of History that got fewer
}

// compactBar is a bar without the fields that a history does not need.
type compactBar struct {
	start, end             market.Timestamp
	open, high, low, close market.Price
	volume                 market.Qty
	partial                bool
}

func compact(b *feeds.Bar) compactBar {
	return compactBar{b.Start, b.End, b.Open, b.High, b.Low, b.Close, b.Volume, b.Partial}
}

func (b *compactBar) bar(i market.Instrument) feeds.Bar {
	return feeds.Bar{
		Instrument: i, Start: b.start, End: b.end,
		Open: b.open, High: b.high, Low: b.low, Close: b.close, Volume: b.volume, Partial: b.partial,
	}
}

// at returns the n-th oldest bar.
func (r *barRing) at(n int) *compactBar { return &r.bars[(r.oldest+n)%len(r.bars)] }

// add appends b, unless the ring already reaches its end, as after a snapshot.
func (r *barRing) add(b compactBar, depth int) {
	switch n := len(r.bars); {
	case n > 0 && b.end <= r.at(n-1).end:
	case n < depth:
		if r.oldest != 0 { // the depth has grown
			r.bars, r.oldest = slices.Concat(r.bars[r.oldest:], r.bars[:r.oldest]), 0
		}
		r.bars = append(r.bars, b)
	default:
		r.bars[r.oldest], r.oldest, r.dropped = b, (r.oldest+1)%n, true
	}
}

// ring returns the past bars of one instrument.
func (x *barBuilder) ring(place uint16) *barRing {
	if x.history == nil {
		x.history = make(barHistory, len(x.slots))
	}
	return &x.history[place]
}

// addToHistory adds b to the history, if the strategy has one.
func (bs *Set) addToHistory(x *barBuilder, place uint16, b *feeds.Bar) {
	bs.counts.count(x, place)
	if bs.depth > 0 {
		x.ring(place).add(compact(b), bs.depth)
		return
	}
	bs.discarded++
	if bs.discarded == 1 {
		bs.first = Placed{place, *b}
	} else {
		x.history = nil // DeliverPast has filled it, in case the first live bar starts a history
	}
}

// mayKeep reports whether the strategy can have a history of n bars, and fails it otherwise.
func (bs *Set) mayKeep(n int) bool {
	switch {
	case !bs.Wanted():
		bs.run.Fail("a history needs an OnBar or OnBars handler")
	case n < 0 || n > maxHistory:
		bs.run.Fail("asked for a history of %d bars, want 0 to %d", n, maxHistory)
	default:
		return true
	}
	return false
}

// KeepHistory makes the history at least n bars deep. Misuse fails the current handler.
func (bs *Set) KeepHistory(n int) {
	switch {
	case !bs.run.Startup.InOnStart():
		bs.run.Fail("KeepHistory(%d) called outside OnStart", n)
	case bs.mayKeep(n):
		bs.depth = max(bs.depth, n, defaultHistory)
	}
}

// History returns up to n of the latest bars of the configured length, oldest first.
func (bs *Set) History(i market.Instrument, n int) []feeds.Bar {
	return bs.history(bs.primary, i, n)
}

// HistoryOf is like History for any subscribed length.
func (bs *Set) HistoryOf(i market.Instrument, length time.Duration, n int) []feeds.Bar {
	x := bs.builderOf(length)
	if x == nil {
		bs.run.Fail("HistoryOf(%s, %v): the strategy has no bars of that length; call SubscribeBars in OnStart", i, length)
		return nil
	}
	return bs.history(x, i, n)
}

// history returns up to n of the latest bars of x for i. It fails the current handler if bars that
// the call asks for were received but not kept.
func (bs *Set) history(x *barBuilder, i market.Instrument, n int) []feeds.Bar {
	index, configured := bs.places[i]
	if !configured {
		bs.run.Fail("History(%s): the strategy is not configured for it", i)
	}
	if !configured || !bs.mayKeep(n) {
		return nil
	}
	// The first call starts the history, which is possible only while no bar has been discarded.
	starts := bs.depth == 0
	if starts && bs.discarded > 1 {
		bs.run.Fail("History(%s, %d): no bars were kept; call KeepHistory(%d) in OnStart", i, n, n)
		return nil
	}
	bs.depth = max(bs.depth, n, defaultHistory)
	if starts && bs.discarded == 1 {
		x.ring(bs.first.place).add(compact(&bs.first.Bar), bs.depth)
	}
	bs.adoptSavedBars()
	// In OnStart the merge has not filled the history yet. The call gets the stored bars that the
	// restored state reflects, but only if the handlers will not receive them again.
	if bs.run.Startup.InOnStart() && bs.past != nil {
		if !bs.run.Startup.SkipsHandledBars() { // or else an indicator that OnStart fills would get the bars twice
			return []feeds.Bar{}
		}
		bs.loadHandledHistory(x, uint16(index+1))
	}
	r := x.ring(uint16(index + 1))
	if n > len(r.bars) && r.dropped {
		bs.run.Fail("History(%s, %d): only %d bars were kept; call KeepHistory(%d) in OnStart", i, n, len(r.bars), n)
		return nil
	}
	if n > len(r.bars) {
		r.wanted = n
	}
	bars := make([]feeds.Bar, min(n, len(r.bars)))
	for k := range bars {
		bars[k] = r.at(len(r.bars) - len(bars) + k).bar(i)
	}
	return bars
}

// Restate converts the history and the open bars of the action's instrument to the prices and
// quantities after the action. Outside a start or a refill, it also stores the action.
func (bs *Set) Restate(a market.CorporateAction) {
	place := bs.places[a.Instrument] + 1
	adjust := func(volume *market.Qty, prices ...*market.Price) {
		if *volume != feeds.SaturatedQty {
			*volume = a.Qty(*volume)
		}
		for _, p := range prices {
			*p = a.Price(*p)
		}
	}
	bs.adoptSavedBars()
	if b := &bs.first.Bar; b.Instrument == a.Instrument {
		adjust(&b.Volume, &b.Open, &b.High, &b.Low, &b.Close)
	}
	for _, x := range bs.builders {
		for n := range x.batch {
			if b := &x.batch[n].Bar; b.Instrument == a.Instrument {
				adjust(&b.Volume, &b.Open, &b.High, &b.Low, &b.Close)
			}
		}
		x.slots[place].tradedAt = 0 // the closing price is from before the action
		if b := &x.slots[place].bar; x.slots[place].isOpen {
			adjust(&b.Volume, &b.Open, &b.High, &b.Low, &b.Close)
		}
		if x.history == nil {
			continue
		}
		for n := range x.history[place].bars {
			x.history[place].bars[n].restate(a)
		}
	}
	if bs.store != nil && bs.past == nil {
		bs.storeAction(a)
	}
}
