package bars

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file delivers the merged bars and the corporate actions among them.
//
// Plan sorts them into the timeline. The shell calls DeliverPast for each item that is too old to
// trade, and then DeliverLatest for the rest, which also ends the merge. modesOf decides how each
// bar reaches the handlers. prepareCall, RecordWarmupCrash and skip leave out a bar that has
// crashed the strategy twice.
//
// The cursor's liveFrom is just after the strategy's first start, and 0 during it. The actions from
// the cursor's count on are new: the committed state does not reflect them. A series' handledTo and
// batchedTo are the ends of the last bars that OnBar and OnBars had before the last commit, and
// tracked is set if the previous run had the series.

// timeline is what a start or a refill has yet to deliver.
type timeline struct {
	items     []timelineItem
	tradable  int     // how many items there are from the first bar that may still trade
	batchMode barMode // the highest mode among the bars that wait for OnBars
	attempted bool    // Handlers.Attempt has recorded a bar, which a crash would be attributed to
	isNew     bool    // no run has handled the current bar
	warming   barID   // that bar, while a handler has it as warm-up
}

// timelineItem refers to a bar or a corporate action.
type timelineItem struct {
	at      market.Timestamp // the end of the bar, or the time of the action
	order   int64            // among the items of one time and builder
	n       int32            // into the series, or into barIndex.actions
	place   uint16
	builder uint8 // into Set.builders, or ofAction
}

// ofAction marks a corporate action, and sorts it after the bars that end at its time.
const ofAction = maxBarLengths

// barMode is how a past bar reaches the strategy.
type barMode uint8

const (
	asHistory barMode = iota // the restored state reflects it
	asWarmup                 // it rebuilds indicators, and its orders have no effect
	asMissed                 // it closed during the downtime, and can only reduce risk
	asLive                   // it closed during the downtime, but may still cause an entry
)

// source returns the source of a handler call in this mode.
func (m barMode) source() run.Source {
	switch m {
	case asLive:
		return run.SourceLive
	case asMissed:
		return run.SourceMissed
	default:
		return run.SourceWarmup
	}
}

// maxSkipped bounds barIndex.skipped.
const maxSkipped = 256

// barAt returns the bar of an item, or nil for an action.
func (bs *Set) barAt(at timelineItem) (*barBuilder, *seriesBar) {
	if at.builder == ofAction {
		return nil, nil
	}
	x := bs.builders[at.builder]
	return x, &x.past[at.place].bars[at.n]
}

// Plan orders the merged bars as a running strategy would have received them. It returns the time
// at which the first bar begins.
func (bs *Set) Plan() (begins market.Timestamp) {
	p := bs.past
	count := len(bs.store.index.actions)
	for x, place := range bs.allSeries {
		count += len(x.past[place].bars)
	}
	begins, p.items = p.cutover, make([]timelineItem, 0, count)
	for x, place := range bs.allSeries {
		s, builder := &x.past[place], uint8(slices.Index(bs.builders, x))
		// A last bar that is still open goes back to its builder instead; see resumeSlot.
		for n, b := range s.bars[:len(s.bars)-int(bit(s.isOpen(p.cutover)))] {
			if b.end <= s.handledTo && bs.run.Startup.Refilling() {
				continue
			}
			if !p.open.feedHasBars && s.tracked { // built bars close in the order of their instruments
				b.order = 0
			}
			begins, p.items = min(begins, b.start), append(p.items, timelineItem{b.end, b.order, int32(n), place, builder})
		}
	}
	for n, a := range bs.store.index.actions {
		_, configured := bs.places[a.Instrument]
		// An action that is not new is repeated only if the timeline has earlier prices to convert.
		if configured && a.at != 0 && (n >= bs.store.cursor.actions || bs.hasDataBefore(&a)) {
			p.items = append(p.items, timelineItem{at: a.at, order: int64(n), n: int32(n), builder: ofAction})
		}
	}
	slices.SortFunc(p.items, func(a, b timelineItem) int {
		if a.at != b.at {
			return cmp.Compare(a.at, b.at)
		}
		return cmp.Or(cmp.Compare(a.builder, b.builder), cmp.Compare(a.order, b.order), cmp.Compare(a.place, b.place))
	})
	// Find the earliest bar that may still trade. One before a corporate action has outdated
	// prices.
	for n := len(p.items) - 1; n >= 0 && p.items[n].builder != ofAction && p.items[n].at >= bs.store.cursor.liveFrom; n-- {
		if onBar, onBars := bs.modesOf(p.items[n], true); max(onBar, onBars) == asLive {
			p.tradable = len(p.items) - n
		}
	}
	// Include the bars that end with it, so that OnBars gets them in one call.
	for n := len(p.items) - p.tradable; p.tradable > 0 && n > 0 && p.items[n-1].sameBatch(p.items[n]); n-- {
		p.tradable++
	}
	bs.storeMerged()
	return begins
}

// sameBatch reports whether two items have the same time and length.
func (a timelineItem) sameBatch(b timelineItem) bool { return a.at == b.at && a.builder == b.builder }

// hasDataBefore reports whether the start delivers prices that a has to convert.
func (bs *Set) hasDataBefore(a *storedAction) bool {
	if bs.run.Startup.Refilling() {
		return false
	}
	if events := bs.cfg.Warmup; !bs.Wanted() {
		return len(events) > 0 && KnownAt(events[len(events)-1]) <= a.at
	}
	return slices.ContainsFunc(bs.builders, func(x *barBuilder) bool {
		bars := x.past[bs.places[a.Instrument]+1].bars
		return len(bars) > 0 && bars[0].end <= a.at
	})
}

// modesOf returns how a bar reaches OnBar and OnBars. The two can differ, because a run may commit
// between them. The result is asLive only if mayTrade is set.
func (bs *Set) modesOf(at timelineItem, mayTrade bool) (onBar, onBars barMode) {
	x := bs.builders[at.builder]
	s, liveFrom := &x.past[at.place], bs.store.cursor.liveFrom
	awaited := bs.past.overdue && at.at > bs.past.started // it would have been a live bar
	mode := func(has bool, handledTo market.Timestamp) barMode {
		switch handled := at.at <= handledTo; {
		case !has, handled && bs.run.Startup.HasState():
			return asHistory
		// A bar is missed only if an earlier run would have received it, or this run has waited for
		// it.
		case handled, !awaited && (liveFrom == 0 || at.at < liveFrom || !s.tracked), at.at <= bs.cfg.WarmupUntil:
			return asWarmup
		case mayTrade && s.problem == "" && market.StampOf(bs.run.Now) < x.slots[at.place].grid.tradesUntil(at.at):
			return asLive
		}
		return asMissed
	}
	return mode(bs.hasOnBar, s.handledTo), mode(bs.hasOnBars, s.batchedTo)
}

// NextPast returns the time of the next item before the first bar that may still trade, or
// run.Never.
func (bs *Set) NextPast() market.Timestamp {
	if p := bs.past; p != nil && len(p.items) > p.tradable {
		return p.items[0].at
	}
	return run.Never
}

// TradesFrom returns the end of the first bar that may still trade, or run.Never.
func (bs *Set) TradesFrom() market.Timestamp {
	if p := bs.past; p.tradable > 0 {
		return p.items[len(p.items)-p.tradable].at
	}
	return run.Never
}

// FirstMissed returns the end of the first missed bar, or run.Never.
func (bs *Set) FirstMissed() market.Timestamp {
	for _, at := range bs.past.items {
		if at.builder == ofAction {
			continue
		}
		if onBar, onBars := bs.modesOf(at, false); max(onBar, onBars) == asMissed {
			return at.at
		}
	}
	return run.Never
}

// IsLastPast reports whether the timeline is being delivered, and has no bar of x after end.
func (bs *Set) IsLastPast(x run.DatedSeries, end market.Timestamp) bool {
	if bs.past == nil {
		return false
	}
	for _, at := range slices.Backward(bs.past.items) {
		if builder, _ := bs.barAt(at); builder == x {
			return at.at <= end
		}
	}
	return true
}

// NewActions returns the corporate actions on the timeline that have come after the last commit.
func (bs *Set) NewActions() (actions []blotter.DatedAction) {
	for _, at := range bs.past.items {
		if at.builder == ofAction && int(at.n) >= bs.store.cursor.actions {
			a := bs.store.index.actions[at.n]
			actions = append(actions, blotter.DatedAction{CorporateAction: a.CorporateAction, At: a.at})
		}
	}
	return actions
}

// AfterCrash reports whether the start is still catching up after a crash of the strategy.
func (bs *Set) AfterCrash() bool { return bs.past != nil && bs.past.crashed }

// DeliverPast delivers the next item of the timeline, after the order events and timers that were
// missed before it. After the last one that is too old to trade, it may end the run; see need.go.
func (bs *Set) DeliverPast() error {
	if err := bs.deliverItem(); err != nil || len(bs.past.items) != bs.past.tradable {
		return err
	}
	return bs.reviewNeed()
}

func (bs *Set) deliverItem() (err error) {
	p := bs.past
	at := p.items[0]
	var onBar, onBars barMode
	if at.builder != ofAction {
		onBar, onBars = bs.modesOf(at, len(p.items) <= p.tradable)
	}
	isNewAction := at.builder == ofAction && int(at.n) >= bs.store.cursor.actions
	if isNewAction || max(onBar, onBars) >= asMissed {
		if err := bs.handlers.CatchUpTo(at.at); err != nil {
			return err
		}
	}
	p.items = p.items[1:]
	bs.run.Startup.ReplayAt(at.at)
	defer bs.run.EnterSource(bs.run.Source)
	x, known := bs.barAt(at)
	if known == nil {
		a := bs.store.index.actions[at.n].CorporateAction
		bs.Restate(a)
		return bs.handlers.OnPastAction(a, isNewAction)
	}
	b := known.bar(bs.run.InstrumentOf(at.place))
	x.ring(at.place).add(known.compactBar, cmp.Or(bs.depth, maxHistory)) // the first live bar can still start a history
	x.tails[at.place].delivered = known.compactBar
	if bs.run.Startup.Refilling() {
		bs.counts.count(x, at.place)
	}
	p.isNew = at.at > x.past[at.place].handledTo
	if onBars != asHistory {
		bs.addToBatch(x, at.place, &b)
		p.batchMode = max(p.batchMode, onBars)
	}
	if bs.prepareCall(onBar, barID{bs.store.ids[at.place], x.length, b.End}) {
		was := bs.enterBar(x, b.End)
		bs.run.Root.SetBar(bs.run.Config.Incarnation, x.id, at.place, &b)
		err = bs.handlers.CallOnBar(b)
		bs.leaveBar(was)
	}
	// OnBars follows the last bar of this end and length.
	if err == nil && (len(p.items) == 0 || !at.sameBatch(p.items[0])) {
		if bs.prepareCall(p.batchMode, barID{0, x.length, b.End}) {
			// OnBars may have had the other instruments' bars of this end. A count that is made
			// from the place sets this call apart.
			if p.batchMode >= asMissed && bs.run.RefillsBars() && x.hadBatch(b.End) {
				x.batchCalls = uint32(at.place) << 16 // or else both calls would have the same idempotency keys
			}
			err = bs.deliverBatch(x)
		}
		x.batch, p.batchMode = x.batch[:0], asHistory
	}
	if err == nil {
		p.warming = barID{}
	}
	return err
}

// prepareCall prepares a handler call in the given mode, and reports whether to make it. A bar that
// keeps crashing the strategy is also left out of later warm-ups.
func (bs *Set) prepareCall(mode barMode, b barID) bool {
	index := &bs.store.index
	if mode == asHistory || slices.Contains(index.skipped, b) {
		return false
	}
	bs.run.EnterSource(mode.source())
	bs.past.warming = barID{}
	if mode == asLive {
		bs.handlers.ApplyMissed()
	} else if mode == asWarmup && bs.past.isNew {
		bs.past.warming = b
	}
	// After a crash, record each bar that may trade before its handler runs, to detect a crash
	// loop.
	if mode == asWarmup || !bs.past.crashed {
		return true
	}
	bs.past.attempted = true
	if bs.handlers.Attempt(fmt.Sprint("bar ", b.id, " ", b.length, " ", int64(b.end))) {
		return true
	}
	bs.skip(b)
	return false
}

// RecordWarmupCrash attributes a crash to the current warm-up bar. Storing each one beforehand would cost
// too much.
func (bs *Set) RecordWarmupCrash() {
	switch p := bs.past; {
	case p == nil || p.warming == barID{}:
	case slices.Contains(bs.store.index.suspects, p.warming):
		bs.skip(p.warming)
	default:
		bs.store.index.suspects = []barID{p.warming}
		bs.put([]commit.Entry{bs.store.indexEntry()})
	}
}

// skip records that the handlers must never receive b again.
func (bs *Set) skip(b barID) {
	index := &bs.store.index
	bs.run.Log.Error("a bar is skipped, because the strategy has crashed on it twice",
		"event", "warmup", "instrument", index.instruments[b.id].String(), "end", b.end.String())
	index.skipped = append(index.skipped[max(0, len(index.skipped)+1-maxSkipped):], b)
	bs.put([]commit.Entry{bs.store.indexEntry()})
}

// EndAttempts keeps the next crash from being attributed to the last bar.
func (bs *Set) EndAttempts() {
	if p := bs.past; p != nil && p.attempted {
		p.attempted = false
		bs.handlers.Attempt("no bar")
	}
}

// DeliverLatest delivers the rest of the timeline, from the first bar that may still trade, and
// continues the open bars.
func (bs *Set) DeliverLatest() error {
	p, st := bs.past, bs.store
	if p.open.feedHasBars {
		bs.run.NoteBarFeed()
	}
	for x, place := range bs.allSeries {
		bs.resumeSlot(x, place)
	}
	for len(p.items) > 0 {
		if err := bs.DeliverPast(); err != nil {
			return err
		}
	}
	bs.EndAttempts()
	bs.handlers.ApplyMissed()

	// The merge is over. The next commit records that every bar in the logs has been handled.
	for _, x := range bs.builders {
		x.past, x.log.handled = nil, x.log.count
	}
	bs.past, st.cursor.logs = nil, map[time.Duration]logCursor{}
	st.cursor.liveFrom = min(cmp.Or(st.cursor.liveFrom, run.Never), p.cutover+1)
	bs.moveCursor()
	bs.progress.advance(p.cutover)
	// Bars that began before p.open.since may lack trades. That does not apply if no open bars were
	// stored and the warm-up data continues past the cutover.
	if events := bs.cfg.Warmup; p.open.at != 0 || len(events) == 0 || Precedes(events[len(events)-1], p.cutover) {
		bs.DataBegins(p.open.since)
	}
	bs.findNextBar()
	bs.Schedule()
	if bs.Wanted() {
		bs.storeOpenIn(idleEvery)
	}
	return nil
}

// resumeSlot gives a builder the last bar of a series. The builder continues an open bar, and takes
// the closing price from a closed one.
func (bs *Set) resumeSlot(x *barBuilder, place uint16) {
	s, slot, p := &x.past[place], &x.slots[place], bs.past
	if len(s.bars) == 0 || s.keepsSlot {
		return
	}
	last := s.last()
	slot.bar = last.bar(bs.run.InstrumentOf(place))
	// done is the time up to which the series' bars are closed.
	done := last.end
	switch {
	case s.isOpen(p.cutover):
		x.begin(place, &slot.bar)
		slot.slotState, done = *last.slot, last.start
		// The venue's unfinished bar is continued with parts if the feed has bars.
		slot.ofBars = slot.ofBars || slot.overlap.until != 0 && (p.open.feedHasBars || bs.longestFeedBar != 0)
		if p.open.feedHasBars { // the parts that it has must not be added again
			bs.warmedTo[place] = max(bs.warmedTo[place], p.open.at-1)
		}
	// A closed bar that was built from trades supplies the closing price, unless it was left open
	// and is partial. The time of its last trade is unknown, so its end stands in.
	case s.tracked && !p.open.feedHasBars && (last.slot == nil || !last.partial):
		slot.tradedAt = last.end
		bs.run.UseClosingPrices(bs.primary)
	}
	// A bar that was left open has the time of its last trade, which may be close enough to the close.
	if left := last.slot; left != nil && !left.ofBars && !p.open.feedHasBars && bs.run.CloseIsLastTrade() {
		slot.tradedAt = max(slot.tradedAt, left.tradedAt)
		bs.run.UseClosingPrices(bs.primary)
	}
	x.floor, bs.warmedTo[place] = max(x.floor, done), max(bs.warmedTo[place], done)
}
