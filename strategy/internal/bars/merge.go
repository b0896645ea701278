package bars

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file merges the stored bars, the warm-up data and the venue's bars at a start.
//
// Load and Gather are steps 1 and 2 of a start in the package comment. Gather reads the logs
// (loadSeries), builds the bars of the warm-up files (collect), and merges them in (mergeSupplied).
// Once the venue has answered, storeMerged writes what was added.
//
// In this file s is a mergedSeries (series.go). s.file has the bars from warm-up data that are not
// merged yet. s.handledTo and s.batchedTo are the ends of the last bars that OnBar and OnBars had
// before the last commit, and s.tracked is set if the previous run had the series. x.log.floor is
// the latest end of a bar that the log has dropped for space.

// mergeState is the state of a merge: that of a start with commits, or of a refill. The bars
// themselves are in barBuilder.past.
type mergeState struct {
	started   market.Timestamp // when the start began, which is its first cutover; 0 in a refill
	cutover   market.Timestamp // later data comes from the feed
	crashed   bool             // the previous run ended in a crash
	overdue   bool             // the venue's bars took too long to load
	open      openBars         // of the previous run
	placeOf   []uint16         // by stored id; 0 if it is not configured
	deletions []commit.Entry   // of damaged or unused log entries, for storeMerged

	collecting bool               // the builders are working on Config.Warmup
	order      int64              // seriesBar.order of the last supplied bar; it starts above any log's numbers
	requests   []backfill.Request // to the venue
	retried    int                // how many of the first requests have failed at an earlier start
	count      int                // the bars of each series that the start has asked for
	timeline
}

// Load begins a start with commits, before the strategy's state is restored. It reads all stored
// entries except the logs, which wait until the bar lengths are known.
func (bs *Set) Load(crashed bool) {
	entry := func(key string) commit.Entry { return commit.Entry{Key: key, Value: bs.run.Stored.Get(key)} }
	st, p := &barStore{}, &mergeState{cutover: market.StampOf(bs.run.Now), crashed: crashed, order: math.MaxInt64 / 2}
	bs.store, bs.past, p.started = st, p, p.cutover
	st.index, _ = coding.DecodeEntry(bs.run.Config.Commits, entry(barIndexKey), codeBarIndex)
	st.cursor, _ = coding.DecodeEntry(bs.run.Config.Commits, entry(barCursorKey), codeBarCursor)
	st.need, _ = coding.DecodeEntry(bs.run.Config.Commits, entry(barNeedKey), codeNeed)
	p.open, _ = coding.DecodeEntry(bs.run.Config.Commits, entry(openBarsKey), codeOpenBars)
	if p.open.at > p.cutover+run.BriefGap {
		bs.run.Log.Warn("stored bars from the future are ignored; the clock has gone back",
			"event", "warmup", "stored", p.open.at.String())
		p.open = openBars{}
	}
	for _, i := range st.index.instruments {
		n, configured := bs.places[i]
		p.placeOf = append(p.placeOf, uint16(bit(configured))*uint16(n+1))
	}
}

// loadSeries reads the stored bars of one length, once.
func (bs *Set) loadSeries(x *barBuilder) {
	if x.past != nil {
		return
	}
	p := bs.past
	x.past = make([]mergedSeries, len(x.slots))
	x.log = barLog{prefix: logPrefix(x.length), logCursor: bs.store.cursor.logs[x.length]}
	for _, key := range x.log.load(bs.run.Stored, len(p.placeOf), func(n int64, b *loggedBar) {
		if place := p.placeOf[b.id]; place != 0 && b.end <= p.cutover+run.BriefGap {
			x.past[place].addStored(n, b, x.log.logCursor)
		}
	}) {
		bs.run.Config.Commits.Suspend(commit.BadBars+"the stored entry "+key+" is damaged", false)
		p.deletions = append(p.deletions, commit.Entry{Key: key})
	}
	// If the entry of the open bars lists this length, the previous run had all data until that
	// entry's time, even where it produced no bar.
	length := slices.Index(p.open.lengths, x.length)
	for _, place := range p.placeOf {
		s := &x.past[place]
		s.sort()
		if length >= 0 {
			s.tracked, s.covered = true, max(s.covered, p.open.at)
			s.handledTo, s.batchedTo = max(s.handledTo, x.log.floor), max(s.batchedTo, x.log.floor)
		}
	}
	// Continue each open bar that did not close after it was written. One that is built from trades
	// is partial if the market was open during the downtime.
	for _, b := range p.open.bars {
		if b.length != length || b.id >= len(p.placeOf) || p.placeOf[b.id] == 0 {
			continue
		}
		if place := p.placeOf[b.id]; b.end > x.past[place].last().end {
			b.partial = b.partial || !p.open.feedHasBars && x.slots[place].grid.opensAt(p.open.at) < min(b.end, p.cutover)
			s := &x.past[place]
			s.bars = append(s.bars, seriesBar{compactBar: b.compactBar, order: p.order, slot: &b.slotState})
		}
	}
	for _, a := range bs.store.index.actions {
		if n, configured := bs.places[a.Instrument]; configured {
			x.past[n+1].restateAround(&a, false)
		}
	}
}

// loadHandledHistory fills the history with the bars that the restored state reflects, for a call
// of History in OnStart.
func (bs *Set) loadHandledHistory(x *barBuilder, place uint16) {
	bs.loadSeries(x)
	s, r := &x.past[place], x.ring(place)
	for _, b := range s.bars {
		if b.end > s.handledTo {
			break
		}
		for n, a := range bs.store.index.actions {
			if n < bs.store.cursor.actions && a.Instrument == bs.run.InstrumentOf(place) && b.end <= a.at {
				b.restate(a.CorporateAction)
			}
		}
		r.add(b.compactBar, bs.depth)
	}
}

// allSeries iterates over the series that the strategy has subscribed to, shortest first.
func (bs *Set) allSeries(yield func(*barBuilder, uint16) bool) {
	for _, x := range bs.builders {
		for place, id := range bs.store.ids {
			if id != 0 && !yield(x, uint16(place)) {
				return
			}
		}
	}
}

// assignIDs numbers the instruments that have bars, and drops the stored bars of others and of
// other lengths.
func (bs *Set) assignIDs() {
	st, p := bs.store, bs.past
	has := func(i market.Instrument) bool { return bs.Wanted() && bs.cfg.Wants(feeds.Trades, i) }
	st.ids, st.index.instruments = make([]int, len(bs.instruments)+1), make([]market.Instrument, max(1, len(p.placeOf)))
	for id, place := range p.placeOf {
		if i := bs.run.InstrumentOf(place); place != 0 && has(i) {
			st.ids[place], st.index.instruments[id] = id, i
		}
	}
	for n, i := range bs.instruments {
		if st.ids[n+1] == 0 && has(i) {
			st.ids[n+1], st.index.instruments = len(st.index.instruments), append(st.index.instruments, i)
		}
	}
	if bs.run.SavesState && !bs.run.Startup.HasState() {
		return // the lost state may return, and use other lengths
	}
	for _, e := range bs.run.Stored.Under(barLogsKey) {
		// Delete the entries of the logs that no builder uses.
		ownsEntry := func(x *barBuilder) bool { return strings.HasPrefix(e.Key, x.log.prefix) }
		if !bs.Wanted() || !slices.ContainsFunc(bs.builders, ownsEntry) {
			p.deletions = append(p.deletions, commit.Entry{Key: e.Key})
		}
	}
}

// Gather merges the stored bars and the warm-up data, after OnStart. It returns the requests for
// the bars that only the venue can supply.
func (bs *Set) Gather() ([]backfill.Request, error) {
	bs.adoptSavedBars()
	bs.saved, bs.warmedTo = nil, make([]market.Timestamp, len(bs.instruments)+1)
	for _, x := range bs.builders {
		bs.loadSeries(x)
	}
	bs.assignIDs()
	bs.importHistory()
	ends, err := bs.collect()
	if err != nil {
		return nil, err
	}
	// A new split is located by the stored prices if there are any, because a file may be adjusted
	// for it. So the files of series without stored bars are merged first, then the splits are
	// located, and then the other files are merged.
	for _, stored := range [...]bool{false, true} {
		for x, place := range bs.allSeries {
			if s := &x.past[place]; stored || len(s.bars) == 0 {
				bs.mergeSupplied(x, place, s.file, ends[place], true)
				s.file = nil
			}
		}
		if !stored {
			bs.takeActions()
		}
	}
	if bs.run.Config.Backfills {
		bs.listRequests()
	}
	return bs.past.requests, nil
}

// importHistory adds the history of a snapshot from a run without commits. If that has none, its
// state is taken to reflect all past bars.
func (bs *Set) importHistory() {
	for x, place := range bs.allSeries {
		s := &x.past[place]
		// A restored state without a cursor (liveFrom is 0) comes from a run without commits.
		switch {
		case !bs.run.Startup.HasState():
		case bs.imported && len(x.ring(place).bars) > 0:
			var bars []seriesBar
			for r, n := x.ring(place), 0; n < len(r.bars); n++ {
				bars = append(bars, bs.past.supplied(*r.at(n)))
			}
			end := bars[len(bars)-1].end
			s.merge(bars, false)
			s.handledTo, s.batchedTo, s.covered = end, end, max(s.covered, end)
		case bs.store.cursor.liveFrom == 0:
			s.handledTo, s.batchedTo, s.covered, s.tracked = bs.past.cutover, bs.past.cutover, bs.past.cutover, true
		}
	}
	for _, x := range bs.builders {
		x.history = nil
	}
}

// supplied wraps a bar of a file or of the venue, and numbers it after all earlier ones.
func (p *mergeState) supplied(b compactBar) seriesBar {
	p.order++
	return seriesBar{compactBar: b, order: p.order, supplied: true}
}

// collect builds the bars of Config.Warmup without delivering them. It returns the time at which
// the data of each instrument ends.
func (bs *Set) collect() (ends []market.Timestamp, err error) {
	p := bs.past
	ends = make([]market.Timestamp, len(bs.store.ids))
	if len(bs.cfg.Warmup) == 0 || !bs.Wanted() {
		return ends, nil
	}
	defer bs.run.EnterSource(bs.run.EnterSource(run.SourceWarmup))
	p.collecting = true
	defer func() { p.collecting = false }()
	bs.DataBegins(TimeOf(bs.cfg.Warmup[0]))
	for _, e := range bs.cfg.Warmup {
		if err != nil || !Precedes(e, p.cutover) {
			break
		}
		n, configured := bs.places[instrumentOfEvent(e)]
		if place := uint16(n + 1); configured && bs.store.ids[place] != 0 {
			ends[place], err = KnownAt(e), bs.collectEvent(place, e)
		}
	}
	return ends, cmp.Or(err, bs.endCollection(slices.Max(ends)))
}

// endCollection empties the builders, whose data ends at the given time.
func (bs *Set) endCollection(at market.Timestamp) error {
	err := bs.CloseDue(at, true)
	for x, place := range bs.allSeries {
		if slot, s := &x.slots[place], &x.past[place]; slot.isOpen {
			b := bs.past.supplied(x.peek(place, bs.health))
			b.slot, slot.isOpen = new(slot.slotState), false
			s.file = append(s.file, b)
		}
	}
	bs.findNextBar()
	return err
}

// collectEvent passes one event to the builders, if the bars are built from its kind.
func (bs *Set) collectEvent(place uint16, e feeds.Event) error {
	switch e := e.(type) {
	case feeds.Bar:
		if !bs.Covers(place, e.End) {
			return bs.AddBar(place, &e)
		}
	case feeds.Trade:
		if !bs.cfg.MidBars {
			return bs.AddTrade(place, &e)
		}
	case feeds.Quote:
		if mid, ok := run.MidOf(&e); ok && bs.cfg.MidBars {
			return bs.AddTrade(place, &mid)
		}
	}
	return nil
}

// mergeSupplied merges the bars of a file or of the venue, which has all data from its first bar
// until the given time.
func (bs *Set) mergeSupplied(x *barBuilder, place uint16, bars []seriesBar, until market.Timestamp, ofFile bool) {
	s, i := &x.past[place], bs.run.InstrumentOf(place)
	splits := bs.store.index.splitsOf(i)
	// A file may correct its own earlier bars, unless a split could explain the difference.
	corrects := ofFile && len(splits) == 0
	adds := func(b seriesBar) bool {
		own := s.find(&b)
		return own == nil || s.improves(own, &b, corrects)
	}
	if len(bars) == 0 || s.tracked && until < x.log.floor { // the bars in between have been dropped
		return
	}
	// The source may be adjusted for splits, while a series has the prices of its time. Convert the
	// bars, unless none of them will be used.
	if slices.ContainsFunc(bars, adds) {
		// count is the number of known splits that the source reflects, and rest a price ratio that
		// they do not explain.
		count, rest := s.adjustedFor(bars, splits, until)
		if rest != 0 {
			if !bs.reconcile(x, place, bars, rest, corrects) {
				return
			}
			splits = bs.store.index.splitsOf(i)
			count = len(splits)
		}
		unadjust(bars, splits, count)
	}
	// The coverage does not advance across a session that neither source has.
	if s.covered == 0 || !x.slots[place].grid.gapHasSession(s.covered, bars[0].start) {
		s.covered = max(s.covered, until)
	}
	s.merge(bars, corrects && len(splits) == 0)
}

// reconcile handles supplied bars whose prices differ from the known ones by ratio, and reports
// whether to use them. It applies a split only if no position or order is left in the old units.
// ratio is a natural logarithm, as in splits.go. corrects is set if the bars may replace earlier
// supplied ones.
func (bs *Set) reconcile(x *barBuilder, place uint16, bars []seriesBar, ratio float64, corrects bool) bool {
	s, i := &x.past[place], bs.run.InstrumentOf(place)
	own, theirs := s.overlap(bars)
	exposed := bs.run.Blotter.Position(i) != 0
	for w := range bs.run.Blotter.All() {
		exposed = exposed || w.Instrument == i
	}
	split, usual := usualSplit(i, ratio)
	switch {
	case usual && !exposed:
		a, shortest := storedAction{CorporateAction: split, inferred: true}, &bs.builders[0].past[place]
		// The split lies at the jump in the prices of the shortest bars, or else after all known
		// data.
		a.at = cmp.Or(shortest.locate(&a, own.start, 0), shortest.covered, s.covered)
		bs.run.Log.Warn("past bars show a split that has not been entered; "+
			"it is applied to the strategy, which has no position",
			"event", "warmup", "instrument", i.String(), "split", fmt.Sprint(split.NewShares, ":", split.OldShares))
		bs.addAction(a)
	case !usual && corrects && s.last().supplied: // the file has been replaced
	default:
		s.problem = fmt.Sprintf("the bar of %s that ended at %s closed at %s, but is now reported at %s; "+
			"if that is a split, enter it with positions adjust", i, own.end, own.close, theirs.close)
		return !exposed
	}
	return true
}

// storeMerged stores the bars and actions that the merge has added, before any handler sees them.
func (bs *Set) storeMerged() {
	st, p := bs.store, bs.past
	for _, at := range p.items {
		if x, b := bs.barAt(at); b != nil && !b.stored && b.end > x.log.floor {
			x.log.add(loggedBar{b.compactBar, st.ids[at.place], b.supplied})
		}
	}
	changes := p.deletions
	e := st.indexEntry()
	// Write the index if it has changed, unless the strategy has neither bars nor actions.
	if !bytes.Equal(e.Value, bs.run.Stored.Get(barIndexKey)) && (bs.Wanted() || len(st.index.actions) > 0) {
		changes = append(changes, e)
	}
	if bs.run.Startup.Refilling() { // the entry of the open bars still shows the gap, and the log what has filled it
		bs.put(changes)
		return
	}
	// The stored bars now reach the cutover, so the next run must not find the same gap again.
	open := openBars{at: p.cutover, since: p.open.since, feedHasBars: p.open.feedHasBars}
	for x, place := range bs.allSeries {
		s := &x.past[place]
		if !slices.Contains(open.lengths, x.length) {
			open.lengths = append(open.lengths, x.length)
		}
		// Trades are missing if the series is new, or the market was open during the downtime.
		if !s.tracked || x.slots[place].grid.opensAt(p.open.at) < p.started {
			open.since = max(p.started, bs.health[0].since)
		}
		if s.isOpen(p.cutover) {
			open.bars = append(open.bars, openBar{st.ids[place], len(open.lengths) - 1, s.last().compactBar, *s.last().slot})
		}
	}
	if bs.Wanted() {
		changes = append(changes, coding.EncodeEntry(openBarsKey, &open, codeOpenBars))
	}
	p.open.since = open.since
	bs.put(changes)
}
