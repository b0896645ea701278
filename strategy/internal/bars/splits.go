package bars

import (
	"cmp"
	"math"
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// This file locates splits among past bars, and converts bars between the prices before and after
// them. Price ratios are natural logarithms, so that consecutive splits add up and a reverse split
// is negative.
//
// An operator enters an action on the node, without a date. takeActions finds the new ones,
// timeOfAction places each among the bars by the jump in prices (locate), and addAction records it.
//
// A series keeps each bar at the prices of its time, but a file or the venue may have adjusted its
// bars for later splits. adjustedFor finds out for which, by comparing a bar that both have, and
// unadjust reverts that.

// storedAction is a corporate action with its time among the bars.
type storedAction struct {
	market.CorporateAction
	at       market.Timestamp // bars that end by then have the old prices; 0 if it precedes all that the strategy has
	inferred bool             // from past bars, and not entered yet
}

const (
	// splitWindow is how long before the last stored bar a newly entered split may have taken
	// effect.
	splitWindow = 10 * day
	// Two sources agree on a bar if one of its prices differs by less than sourceTolerance.
	sourceTolerance = 0.04
	// A difference is taken for a split only if it is within ratioTolerance of a usual ratio.
	ratioTolerance = 0.01
	// clearSplit is the smallest split that ordinary moves do not hide, just below 3:2.
	clearSplit = 0.4
)

// ratioOf returns the logarithm of a/b, or 0 unless both are positive.
func ratioOf[T ~int64](a, b T) float64 {
	if a <= 0 || b <= 0 {
		return 0
	}
	return math.Log(float64(a) / float64(b))
}

// ratio is positive for a split that lowers the price.
func (a *storedAction) ratio() float64 { return ratioOf(a.NewShares, a.OldShares) }

// misfit compares a move of the price with the split: 0 is an exact match, and 1 is no move. Below
// 0.5, the split explains the move better than no change does.
func (a *storedAction) misfit(before, after market.Price) float64 {
	if !a.IsSplit() {
		return 1
	}
	return math.Abs(ratioOf(before, after)/a.ratio() - 1)
}

// matches reports whether b has the same instrument, and the same ratio or dividend.
func (a *storedAction) matches(b market.CorporateAction) bool {
	return a.Instrument == b.Instrument && a.ratio() == ratioOf(b.NewShares, b.OldShares) &&
		(a.IsSplit() || a.Dividend == b.Dividend)
}

func (b *compactBar) restate(a market.CorporateAction) {
	b.open, b.high, b.low, b.close = a.Price(b.open), a.Price(b.high), a.Price(b.low), a.Price(b.close)
	if b.volume != feeds.SaturatedQty {
		b.volume = a.Qty(b.volume)
	}
}

// locate returns the time after from at which the prices show the split, or 0. The last bar is
// followed by the current price, which may be 0. An operator enters a split only once the market
// quotes it, so the strategy may already have bars with the new prices.
func (s *mergedSeries) locate(a *storedAction, from market.Timestamp, current market.Price) (at market.Timestamp) {
	best, next := 0.5, current
	for _, b := range slices.Backward(s.bars) {
		if b.end <= from {
			break
		}
		// The jump is either between this bar and the next, or within this bar. Ordinary moves
		// within a bar can resemble a small split, so only a large one counts there.
		if misfit := a.misfit(b.close, next); misfit < best {
			best, at = misfit, min(b.end, s.covered)
		}
		if misfit := a.misfit(b.open, b.close); misfit < best && math.Abs(a.ratio()) > clearSplit {
			best, at = misfit, b.start+1 // just inside the bar; see restateAround
		}
		next = b.open
	}
	return at
}

// restateAround gives the bar in which a split falls the new prices. If it has trades from both
// sides, one extreme is lost. isNew is set if a has just been added, so no run has converted an
// open bar for it.
func (s *mergedSeries) restateAround(a *storedAction, isNew bool) {
	for n := len(s.bars) - 1; n >= 0 && s.bars[n].end > a.at; n-- {
		switch b := &s.bars[n]; {
		case b.start >= a.at: // wholly after the split
		case isNew && b.slot != nil && b.slot.tradedAt <= a.at: // open, with only old prices
			b.restate(a.CorporateAction)
		case math.Abs(a.ratio()) > clearSplit && a.misfit(b.open, b.close) < 0.5: // the jump is within b
			// The open has the old price, and so has the high, or the low in a reverse split.
			prices := []market.Price{a.Price(b.open), b.close, a.Price(b.high), b.low}
			if a.ratio() < 0 {
				prices[2], prices[3] = b.high, a.Price(b.low)
			}
			b.open, b.high, b.low, b.partial = prices[0], slices.Max(prices), slices.Min(prices), true
		}
	}
}

// overlap returns the last complete bar that both s and bars have, or nil.
func (s *mergedSeries) overlap(bars []seriesBar) (own, theirs *seriesBar) {
	for n := len(bars) - 1; n >= 0; n-- {
		if own := s.find(&bars[n]); own != nil && own.complete() && bars[n].complete() {
			return own, &bars[n]
		}
	}
	return nil, nil
}

// disagreement returns the ratio of the closes of two versions of a bar, or 0 if they agree. known
// is the ratio that splits explain, and is subtracted.
func disagreement(a, b *compactBar, known float64) float64 {
	all := []float64{ratioOf(a.close, b.close), ratioOf(a.open, b.open), ratioOf(a.high, b.high), ratioOf(a.low, b.low)}
	if slices.Min(all)-known < sourceTolerance && slices.Max(all)-known > -sourceTolerance {
		return 0
	}
	return all[0] - known
}

// adjustedFor returns how many of the splits supplied bars reflect, and the ratio that none
// explains. If s has none of the bars to compare, they are taken to reflect the splits before asOf.
func (s *mergedSeries) adjustedFor(
	bars []seriesBar, splits []storedAction, asOf market.Timestamp,
) (count int, rest float64) {
	own, theirs := s.overlap(bars)
	if own != nil {
		asOf = own.end
	}
	for count < len(splits) && splits[count].at < asOf {
		count++
	}
	if own == nil {
		return count, 0
	}
	// The source reflects at least the splits before that bar. Add later ones until the prices
	// agree.
	for known := 0.0; ; count++ {
		if rest = disagreement(&own.compactBar, &theirs.compactBar, known); rest == 0 || count == len(splits) {
			return count, rest
		}
		known += splits[count].ratio()
	}
}

// unadjust gives supplied bars, which reflect the first count splits, the prices of their time. It
// reverts those splits in the bars before them, and applies each later split to the bars after it.
func unadjust(bars []seriesBar, splits []storedAction, count int) {
	for k, a := range splits {
		var previous market.Price
		for n := range bars {
			b := &bars[n]
			if k >= count && b.end > a.at && a.misfit(previous, b.open) < 0.5 {
				break // the source has the new prices from here on
			}
			previous = b.close
			switch {
			case k < count && b.end <= a.at:
				b.restate(market.CorporateAction{NewShares: a.OldShares, OldShares: a.NewShares})
			case k >= count && b.end > a.at:
				b.restate(a.CorporateAction)
			}
		}
	}
}

// usualSplit returns the split that changes prices by ratio: n:1 up to 30:1, 5:2, 3:2, 4:3, 5:4 or
// a reverse one.
func usualSplit(i market.Instrument, ratio float64) (market.CorporateAction, bool) {
	// Try the ratios many:few with a small denominator, and take the first that is close enough.
	for few := int64(1); few <= 4 && math.Abs(ratio) < math.Log(30.5); few++ {
		many := int64(math.Round(math.Exp(math.Abs(ratio)) * float64(few)))
		switch {
		case many <= few || few > 1 && many > 5 || math.Abs(ratioOf(many, few)-math.Abs(ratio)) > ratioTolerance:
		case ratio > 0:
			return market.CorporateAction{Instrument: i, NewShares: many, OldShares: few}, true
		default:
			return market.CorporateAction{Instrument: i, NewShares: few, OldShares: many}, true
		}
	}
	return market.CorporateAction{}, false
}

// splitsOf returns the splits among the bars of i, oldest first.
func (x *barIndex) splitsOf(i market.Instrument) (splits []storedAction) {
	for _, a := range x.actions {
		if a.Instrument == i && a.IsSplit() && a.at != 0 {
			splits = append(splits, a)
		}
	}
	return splits
}

// takeActions adds the node's corporate actions that are not stored yet. They have no dates, so
// equal ones are told apart by their number.
func (bs *Set) takeActions() {
	if bs.cfg.Actions == nil {
		return
	}
	all, _ := bs.cfg.Actions(true)
	known := slices.Clone(bs.store.index.actions)
	for _, a := range all {
		if n := slices.IndexFunc(known, func(k storedAction) bool { return k.matches(a) && !k.inferred }); n >= 0 {
			known = slices.Delete(known, n, n+1)
			continue
		}
		entered, stored := storedAction{CorporateAction: a}, bs.store.index.actions
		at, shown := bs.timeOfAction(&entered)
		// An operator has now entered a split that an earlier start inferred and applied.
		n := slices.IndexFunc(stored, func(k storedAction) bool { return k.matches(a) && k.inferred })
		if n >= 0 && !shown {
			stored[n].inferred = false
			continue
		}
		entered.at = at
		bs.addAction(entered)
	}
}

// timeOfAction returns the value of storedAction.at for a new action, and whether prices since the
// last split show it.
func (bs *Set) timeOfAction(a *storedAction) (at market.Timestamp, shown bool) {
	n, configured := bs.places[a.Instrument]
	if !configured {
		return 0, false
	}
	var previous storedAction
	if splits := bs.store.index.splitsOf(a.Instrument); len(splits) > 0 {
		previous = splits[len(splits)-1]
	}
	s := &bs.builders[0].past[n+1]
	q, _ := bs.run.Config.Quotes.Quote(a.Instrument)
	// Search after the previous split, and at most splitWindow back. The current bid shows a jump
	// after the last bar.
	at = s.locate(a, max(previous.at, min(s.last().end, s.covered)-splitWindow), q.Bid.Price)
	switch first := bs.store.cursor.liveFrom == 0; {
	// At the first start, an action is applied only if the strategy has no state and the prices
	// clearly show it. A later start applies every action, by default after the last known bar.
	case first && (bs.run.Startup.HasState() || math.Abs(a.ratio()) < clearSplit):
		return 0, false
	case first, at != 0:
		return at, at != 0
	case a.IsSplit() && a.NewShares == previous.OldShares && a.OldShares == previous.NewShares: // it undoes a mistake
		return previous.at, false
	}
	return cmp.Or(s.covered, bs.past.cutover), false
}

// addAction adds a to the index, and converts the bars in which it falls.
func (bs *Set) addAction(a storedAction) {
	bs.store.index.actions = append(bs.store.index.actions, a)
	if a.at == 0 {
		return
	}
	place := bs.places[a.Instrument] + 1
	for _, x := range bs.builders {
		x.past[place].restateAround(&a, true)
	}
	if bs.run.Startup.HasState() && bs.builders[0].past[place].handledTo > a.at {
		bs.run.Log.Warn("the strategy handled bars with the new prices before the split was entered; "+
			"History is right, but saved indicators convert those bars too",
			"event", "warmup", "instrument", a.Instrument.String(), "since", a.at.String())
	}
}
