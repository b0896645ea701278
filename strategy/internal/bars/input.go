package bars

import (
	"cmp"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// This file passes the feed's trades, bars and state changes to the builders.
//
// AddTrade and AddBar deliver the bars that the new data shows to be finished (CloseDue), add the
// data to the builder of each length, and set the timer for the next deadline (Schedule). A merge
// uses the same functions to build the bars of warm-up data; mergeState.collecting is then set.

// Bypass reports whether AddBar would only call OnBar, because the strategy has no other lengths,
// history or warm-up. If so, it counts the bar, and the caller must deliver it.
func (bs *Set) Bypass() bool {
	// The first bar never bypasses AddBar (discarded is 0), because its handler may start a
	// history.
	plain := bs.hasOnBar && bs.depth == 0 && bs.discarded > 0 &&
		bs.primary.mergeTo == 0 && bs.warmedTo == nil && bs.cfg.WarmupUntil == 0
	if plain {
		bs.discarded++
	}
	return plain
}

// AddBar delivers a bar from the feed, or merges it into longer ones.
func (bs *Set) AddBar(place uint16, b *feeds.Bar) error {
	if bs.store != nil && bs.hasMerged() {
		return nil
	}
	// Other bars with its end may still be queued, so data is handled only up to its start.
	bs.progress.advance(b.Start)
	bs.noteData(place, b.End)
	// OnBars and the longer lengths need all bars that end with b. Without them, a bar that is not
	// merged needs no builder.
	waits := bs.hasOnBars || len(bs.builders) > 1
	if !waits && !bs.merges(bs.primary, place, b) {
		if !bs.primary.supersede(place, b) {
			return nil
		}
		return bs.deliverBar(bs.primary, place, b)
	}
	// The arrival of b shows that all bars with an earlier end have arrived.
	if err := bs.CloseDue(b.End-1, true); err != nil {
		return err
	}
	for _, to := range slices.Backward(bs.builders) { // the shortest last, because its handler may panic
		if err := bs.addFeedBar(to, place, b); err != nil {
			return err
		}
	}
	if waits && bs.isLastFeedBar(b.End) {
		if err := bs.CloseDue(b.End, true); err != nil {
			return err
		}
	}
	bs.Schedule()
	return nil
}

// hasMerged reports whether the current event is warm-up data whose bars Gather has already built.
// Outside a start or a refill, it schedules a write of the open bars instead, because the event
// will change them.
func (bs *Set) hasMerged() bool {
	if bs.past == nil {
		bs.noteOpen()
		return false
	}
	return !bs.past.collecting && bs.Wanted()
}

// merges reports whether the feed's bar b is part of a longer bar of x. If the feed is known to
// have bars of that very length, each live one is whole, even if a short session has cut it.
func (bs *Set) merges(x *barBuilder, place uint16, b *feeds.Bar) bool {
	return x.merges(b) && (bs.run.Source.Replayed() || bs.feedLengths[place] != x.mergeTo)
}

// tooLong reports whether the feed's bar b is of no use to x, because it belongs to a longer
// series.
func (bs *Set) tooLong(x *barBuilder, b *feeds.Bar) bool {
	// Long warm-up bars serve only the lengths that are multiples of theirs.
	for _, long := range bs.cfg.LongWarmup {
		if bs.run.Source.Replayed() && b.End <= long.Until {
			return x.length%long.Length != 0
		}
	}
	// The margin of a half admits bars of uneven length, such as a day of 25 hours.
	limit := max(x.length, bs.longestFeedBar)
	return len(bs.builders) > 1 && time.Duration(b.End-b.Start) > limit+limit/2
}

// addFeedBar passes b to one builder. A complete bar of the shortest length is delivered at once,
// and the others wait for all shorter bars that end with them.
func (bs *Set) addFeedBar(x *barBuilder, place uint16, b *feeds.Bar) error {
	var slot *barSlot
	switch first := x == bs.builders[0]; {
	case bs.tooLong(x, b):
	case bs.merges(x, place, b):
		if slot = x.addPart(place, b); slot != nil && first && slot.due == b.End {
			return bs.deliverBar(x, place, x.take(place, bs.health))
		}
	case !x.supersede(place, b): // the venue's version of b has been delivered
	case first:
		return bs.deliverBar(x, place, b)
	default:
		slot = x.addWhole(place, b)
	}
	if slot != nil {
		bs.noteDue(slot.due, slot.deadline())
	}
	return nil
}

// isLastFeedBar counts a bar from the feed, and reports whether every instrument now has one with
// this end.
func (bs *Set) isLastFeedBar(end market.Timestamp) bool {
	if bs.arrivedEnd != end {
		bs.arrivedEnd, bs.arrived = end, 0
	}
	bs.arrived++
	return bs.arrived == cmp.Or(len(bs.run.Subscribed), len(bs.instruments))
}

// AddTrade adds a trade or a mid price to its bars, after delivering the bars that ended before it.
func (bs *Set) AddTrade(place uint16, t *feeds.Trade) error {
	if !bs.cfg.Wants(feeds.Trades, t.Instrument) || bs.store != nil && bs.hasMerged() {
		return nil
	}
	at := cmp.Or(t.Recv, market.StampOf(bs.run.Now))
	bs.progress.advance(at)
	if err := bs.CloseDue(at, false); err != nil {
		return err
	}
	bs.noteData(place, at)
	bs.run.UseClosingPrices(bs.primary)
	for _, x := range bs.builders {
		if slot := x.addTrade(place, t, at); slot != nil {
			bs.noteDue(slot.due, slot.due)
		}
	}
	bs.Schedule()
	return nil
}

// OnFeedState delivers the bars that ended before e, and notes whether later ones may lack trades.
func (bs *Set) OnFeedState(place uint16, e *feeds.StateChange) error {
	at := cmp.Or(e.Recv, market.StampOf(bs.run.Now))
	if err := bs.CloseDue(at, false); err != nil {
		return err
	}
	bs.Schedule()
	bs.health.setState(place, e.State, e.Reset, at)
	return nil
}

// OnGap notes that the mailbox has dropped data, which makes the open bars partial.
func (bs *Set) OnGap(place uint16) {
	if bs.Wanted() {
		bs.health.setState(place, feeds.Suspect, false, market.StampOf(bs.run.Now))
		bs.run.Log.Warn("strategy mailbox overflowed; bars are partial or missing",
			"instrument", bs.run.InstrumentOf(place))
	}
}

// DataBegins marks the bars that start before t as partial.
func (bs *Set) DataBegins(t market.Timestamp) { bs.health[0].since = t }

// Covers reports whether the warm-up data has already supplied an instrument's bar that ends at
// end.
func (bs *Set) Covers(place uint16, end market.Timestamp) bool {
	return bs.warmedTo != nil && bs.warmedTo[place] != 0 && end <= bs.warmedTo[place]
}
