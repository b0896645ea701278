package bars

import (
	"cmp"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy/internal/run"
)

// maxBarLengths is the number of bar lengths that one strategy can have.
const maxBarLengths = 16

// Set owns a strategy's bars of all lengths, and their history.
type Set struct {
	run   *run.State
	cfg   Config
	shell Handlers
	one   bool // the strategy has OnBar
	all   bool // it has OnBars

	// These hide the fields of State, because a removed instrument has no bars.
	instruments []market.Instrument
	places      map[market.Instrument]int

	builders []*barBuilder // shortest first
	own      *barBuilder   // of the configured length
	current  *barBuilder   // whose bar a handler has
	health   barHealth
	warmedTo []market.Timestamp // End of the last warm-up bar, by 1-based contract index

	feedLengths []time.Duration // of the feed's bars, by 1-based contract index; 0 if unknown
	longest     time.Duration   // of feedLengths
	arrived     int             // bars from the feed that ended at arrivedEnd
	arrivedEnd  market.Timestamp

	next      market.Timestamp // nothing is due earlier
	deadline  market.Timestamp // when something closes without further data
	scheduled market.Timestamp // the deadline for which the timer is set

	depth int // bars to keep for each instrument and length; 0 without a history
	// Without a history only the first bar is kept, so that the handler for that bar can start one.
	unkept int
	first  Placed
	saved  []savedBars // from the snapshot, until OnStart has chosen the lengths

	store    *barStore // nil without Config.Commits
	past     *pastBars // nil without it, and outside a start or a refill
	imported bool      // the snapshot had a history
	handled  handledBars
	progress dataProgress
	counts   barCounts

	loadedUntil market.Timestamp // the start has asked the venue for the bars up to this time
}

// Handlers is what bars needs of the shell. A pointer to the bar would move it to the heap.
type Handlers interface {
	CallOnBar(b feeds.Bar) error
	CallOnBars(step []Placed) error
	OnPastAction(a market.CorporateAction, isNew bool) error
	ApplyMissed()
	CatchUpTo(before market.Timestamp) error
	DeliverAction(a market.CorporateAction) error
	Attempt(id string) bool // see commits.attempt
}

// New returns bars of the configured length.
func New(rs *run.State, cfg Config, shell Handlers) Set {
	bs := Set{run: rs, cfg: cfg, shell: shell, next: run.Never, deadline: run.Never}
	bs.instruments = rs.Configured()
	bs.places = rs.ConfiguredPlaces()
	bs.one = cfg.HasOnBar
	bs.all = cfg.HasOnBars
	bs.health, bs.feedLengths = make(barHealth, len(bs.run.Config.Contracts)+1), make([]time.Duration, len(bs.run.Config.Contracts)+1)
	var shortest time.Duration
	for n, c := range bs.run.Config.Contracts {
		if length := bs.cfg.Series[c.Instrument].Length; length != 0 {
			bs.feedLengths[n+1], bs.longest, shortest = length, max(bs.longest, length), min(cmp.Or(shortest, length), length)
		}
	}
	bs.own = bs.newBuilder(cmp.Or(bs.cfg.Interval, defaultBarInterval))
	bs.own.length, bs.own.merge = cmp.Or(bs.cfg.Interval, shortest, defaultBarInterval), bs.cfg.Interval
	bs.builders = []*barBuilder{bs.own}
	if bs.all {
		bs.depth = defaultHistory
	}
	return bs
}

func (bs *Set) CurrentLength() time.Duration { return cmp.Or(bs.current, bs.own).length }

// EndsAfter reports whether a bar of each length ends that long after a session's open.
func (bs *Set) EndsAfter(d time.Duration) bool {
	return !slices.ContainsFunc(bs.builders, func(b *barBuilder) bool { return d%b.length != 0 })
}

func (bs *Set) newBuilder(length time.Duration) *barBuilder {
	type clock struct {
		calendar *calendar.Calendar
		zone     *time.Location
	}
	grids := map[clock]*barGrid{}
	b := &barBuilder{length: length, merge: length, slots: make([]barSlot, len(bs.run.Config.Contracts)+1)}
	if bs.run.CommitsState() {
		b.tails = make([]seriesTail, len(b.slots))
	}
	for n, c := range bs.run.Config.Contracts {
		key := clock{calendar: bs.run.Config.Calendars[c.Instrument]}
		if zone := bs.cfg.Series[c.Instrument].Zone; key.calendar == nil && zone != time.UTC {
			key.zone = zone
		}
		if grids[key] == nil {
			grids[key] = &barGrid{length: market.Timestamp(length), calendar: key.calendar}
			if key.zone != nil {
				grids[key].days = calendar.Always(key.zone)
			}
		}
		b.slots[n+1].grid = grids[key]
	}
	return b
}

// builderOf returns the builder for a length, or nil.
func (bs *Set) builderOf(length time.Duration) *barBuilder {
	if n := slices.IndexFunc(bs.builders, func(b *barBuilder) bool { return b.length == length }); n >= 0 {
		return bs.builders[n]
	}
	return nil
}

func (bs *Set) Subscribe(length time.Duration) {
	switch {
	case !bs.run.Startup.InOnStart():
		bs.run.Fail("SubscribeBars(%v) called outside OnStart", length)
	case !bs.Wanted():
		bs.run.Fail("SubscribeBars(%v): the strategy has no OnBar or OnBars handler", length)
	case length < time.Millisecond || length > 366*time.Duration(day):
		bs.run.Fail("SubscribeBars(%v): want a length from 1ms to 366 days", length)
	case bs.longest != 0 && length%bs.longest != 0:
		bs.run.Fail("SubscribeBars(%v): the data has bars of %v; use a multiple of that, or data with shorter bars", length, bs.longest)
	case bs.builderOf(length) != nil:
	case len(bs.builders) == maxBarLengths:
		bs.run.Fail("SubscribeBars(%v): a strategy can have at most %d bar lengths", length, maxBarLengths)
	default:
		b := bs.newBuilder(length)
		b.id = uint8(len(bs.builders))
		bs.builders = append(bs.builders, b)
		slices.SortFunc(bs.builders, func(a, b *barBuilder) int { return cmp.Compare(a.length, b.length) })
	}
	bs.depth = max(bs.depth, defaultHistory)
}

// CheckLengths returns an error if the lengths that OnStart left do not fit the calendars or the
// warm-up data.
func (bs *Set) CheckLengths() error {
	for _, b := range bs.builders {
		hasCalendar := func(slot barSlot) bool { return slot.grid != nil && slot.grid.calendar != nil }
		if n := market.Timestamp(b.merge); n > day && n%day != 0 && slices.ContainsFunc(b.slots, hasCalendar) {
			bs.run.Fail("bars of %v do not fit a calendar; use whole days, or less than one", b.length)
		}
	}
	for _, long := range bs.cfg.LongWarmup {
		if !slices.ContainsFunc(bs.builders, func(b *barBuilder) bool { return b.length%long.Length == 0 }) {
			bs.run.Fail("cannot make bars of %v from the files with bars of %v; remove those files, or call SubscribeBars for their length",
				bs.own.length, long.Length)
		}
	}
	return bs.run.Fault
}

// Bypass reports whether AddBar would only call OnBar, because the strategy has no other lengths,
// history or warm-up. If so, it counts the bar, and the caller must deliver it.
func (bs *Set) Bypass() bool {
	plain := bs.one && bs.depth == 0 && bs.unkept > 0 && bs.own.merge == 0 && bs.warmedTo == nil && bs.cfg.WarmupUntil == 0
	if plain {
		bs.unkept++
	}
	return plain
}

// Wanted reports whether the strategy has a handler for bars.
func (bs *Set) Wanted() bool { return bs.one || bs.all }

// expect notes that something is due.
func (bs *Set) expect(due, deadline market.Timestamp) {
	bs.next, bs.deadline = min(bs.next, due), min(bs.deadline, deadline)
}

// AfterFeedBars returns the time by which all bars that end at t have arrived. A feed of bars sends
// them one by one at that instant.
func (bs *Set) AfterFeedBars(t market.Timestamp) market.Timestamp {
	if bs.run.FeedHasBars || bs.longest != 0 {
		return t + 1
	}
	return t
}

// AddBar delivers a bar from the feed, or merges it into longer ones.
func (bs *Set) AddBar(place uint16, b *feeds.Bar) error {
	if bs.store != nil && bs.hasMerged() {
		return nil
	}
	// Other bars with its end may still be queued.
	bs.progress.advance(b.Start)
	bs.noteData(place, b.End)
	waits := bs.all || len(bs.builders) > 1 // for the other bars that end with b
	if !waits && !bs.merges(bs.own, place, b) {
		if !bs.own.supersede(place, b) {
			return nil
		}
		return bs.deliverBar(bs.own, place, b)
	}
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

// hasMerged reports whether the start has already built the bars of the data at hand. Otherwise it notes
// that the open bars will change.
func (bs *Set) hasMerged() bool {
	if bs.past == nil {
		bs.noteOpen()
		return false
	}
	return !bs.past.collecting && bs.Wanted()
}

// merges reports whether the feed's bar b is part of a longer bar of x.
func (bs *Set) merges(x *barBuilder, place uint16, b *feeds.Bar) bool {
	return x.merges(b) && (bs.run.Source.Replayed() || bs.feedLengths[place] != x.merge)
}

// tooLong reports whether the feed's bar b is of no use to x, because it belongs to a longer series.
func (bs *Set) tooLong(x *barBuilder, b *feeds.Bar) bool {
	for _, long := range bs.cfg.LongWarmup {
		if bs.run.Source.Replayed() && b.End <= long.Until {
			return x.length%long.Length != 0
		}
	}
	limit := max(x.length, bs.longest)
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
	case !x.supersede(place, b):
	case first:
		return bs.deliverBar(x, place, b)
	default:
		slot = x.addWhole(place, b)
	}
	if slot != nil {
		bs.expect(slot.due, slot.deadline())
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
	bs.run.UseClosingPrices(bs.own)
	for _, x := range bs.builders {
		if slot := x.addTrade(place, t, at); slot != nil {
			bs.expect(slot.due, slot.due)
		}
	}
	bs.Schedule()
	return nil
}

// CloseDue delivers the bars that are due at the given time, by end and then by length. Complete
// means that the feed will send no more bars that end at that time.
func (bs *Set) CloseDue(at market.Timestamp, complete bool) error {
	for bs.next <= at {
		due := bs.next
		known := at // the time up to which the data has arrived
		if complete {
			known++
		}
		if bs.storing() {
			bs.storeDue(due, known)
		}
		for _, x := range bs.builders {
			if err := bs.closeLength(x, due, known); err != nil {
				return err
			}
		}
		if bs.findNextBar(); due == at {
			break
		}
	}
	return nil
}

// closeLength delivers the bars of x that are due and whose deadline is not after known.
func (bs *Set) closeLength(x *barBuilder, due, known market.Timestamp) error {
	slices.Sort(x.open)
	for _, place := range x.open {
		if !x.slots[place].closes(due, known) {
			continue
		}
		b := x.take(place, bs.health)
		b.Mono = bs.run.Instant
		if err := bs.deliverBar(x, place, b); err != nil {
			return err
		}
	}
	if len(x.step) > 0 && x.stepEnd <= due && bs.AfterFeedBars(x.stepEnd) <= known {
		return bs.deliverStep(x)
	}
	return nil
}

// findNextBar finds what is due next.
func (bs *Set) findNextBar() {
	bs.next, bs.deadline = run.Never, run.Never
	for _, x := range bs.builders {
		x.prune()
		for _, place := range x.open {
			bs.expect(x.slots[place].due, x.slots[place].deadline())
		}
		if len(x.step) > 0 {
			bs.expect(x.stepEnd, bs.AfterFeedBars(x.stepEnd))
		}
	}
}

// enterBar prepares a handler call for bars of x that end at the given time. Pass the result to
// leaveBar.
func (bs *Set) enterBar(x *barBuilder, end market.Timestamp) (was run.Source) {
	bs.current = x
	return bs.run.EnterSource(bs.run.Source.OrPast(bs.cfg.WarmupUntil != 0 && end <= bs.cfg.WarmupUntil))
}

func (bs *Set) leaveBar(was run.Source) {
	bs.run.EnterSource(was)
	bs.current = nil
}

// deliverBar adds b to the history and calls OnBar or, for a strategy without bars, OnTrade.
func (bs *Set) deliverBar(x *barBuilder, place uint16, b *feeds.Bar) error {
	if len(x.step) > 0 && x.stepEnd != b.End {
		if err := bs.deliverStep(x); err != nil {
			return err
		}
	}
	if x == bs.own && bs.run.Source.Replayed() {
		bs.warmedTo[place] = b.End
	}
	switch {
	case bs.store == nil || !bs.Wanted():
	case bs.past != nil:
		x.past[place].file = append(x.past[place].file, bs.past.supplied(pastOf(b)))
		return nil
	case bs.run.Outages.Affects(place):
		bs.withhold(x, place, b)
		return nil
	default:
		bs.advance(x, place, b)
	}
	bs.remember(x, place, b)
	if bs.run.Source.Replayed() && bs.run.Startup.HasState() { // the bar is only for the history
		return nil
	}
	if bs.all {
		bs.addToStep(x, place, b)
		if !bs.one {
			return nil
		}
	}
	defer bs.leaveBar(bs.enterBar(x, b.End))
	bs.run.Root.SetBar(bs.run.Config.Incarnation, x.id, place, b)
	return bs.shell.CallOnBar(*b)
}

// addToStep keeps b for OnBars.
func (bs *Set) addToStep(x *barBuilder, place uint16, b *feeds.Bar) {
	if x.stepEnd != b.End {
		x.stepEnd, x.repeats = b.End, 0
	}
	x.step = append(x.step, Placed{place, *b})
	bs.expect(b.End, bs.AfterFeedBars(b.End))
}

// deliverStep calls OnBars.
func (bs *Set) deliverStep(x *barBuilder) error {
	step := x.step
	x.step = x.step[:0]
	if bs.storing() {
		bs.moveCursor()
	}
	slices.SortStableFunc(step, func(a, b Placed) int { return cmp.Compare(a.place, b.place) })
	defer bs.leaveBar(bs.enterBar(x, x.stepEnd))
	bs.run.Root.SetData(bs.run.Config.Incarnation, x.id, 'S', x.repeats, uint64(x.stepEnd), 0)
	x.repeats++
	return bs.shell.CallOnBars(step)
}

type barsKey struct{}

// Schedule sets the timer for the next deadline, once for each.
func (bs *Set) Schedule() {
	if bs.scheduled == bs.deadline || bs.deadline == run.Never || bs.run.Source.Replayed() {
		return
	}
	bs.scheduled = bs.deadline
	wait := bs.deadline.Time().Sub(bs.run.Now)
	if bs.run.FeedHasBars { // late bars that end together still arrive at one instant
		wait = max(wait, 1)
	}
	bs.run.Scheduler.Wake(barsKey{}, wait, run.WakeReview, nil)
}

// CloseQueued notes that the call of OnDeadline is queued behind the market data.
func (bs *Set) CloseQueued() { bs.progress.markerQueued(market.StampOf(bs.run.Now)) }

// RetryClose sets the timer again, because that call could not be queued.
func (bs *Set) RetryClose(d time.Duration) { bs.run.Scheduler.Wake(barsKey{}, d, run.WakeReview, nil) }

// OnDeadline delivers the bars whose deadline has passed, and sets the timer again.
func (bs *Set) OnDeadline() error {
	bs.progress.markerHandled()
	if market.StampOf(bs.run.Now) >= bs.deadline { // or else a later interval has begun, or the clock was set back
		if err := bs.CloseDue(bs.deadline, false); err != nil {
			return err
		}
	}
	if bs.storing() && bs.run.Instant >= bs.store.openDue {
		bs.StoreOpen()
		bs.storeOpenIn(idleEvery)
	}
	bs.scheduled = 0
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

// OnGap notes that the mailbox has dropped data.
func (bs *Set) OnGap(place uint16) {
	if bs.Wanted() {
		bs.health.setState(place, feeds.Suspect, false, market.StampOf(bs.run.Now))
		bs.run.Log.Warn("strategy mailbox overflowed; bars are partial or missing", "instrument", bs.run.InstrumentOf(place))
	}
}

// DataBegins marks the bars that start before t as partial.
func (bs *Set) DataBegins(t market.Timestamp) { bs.health[0].since = t }

// Covers reports whether the warm-up data has already supplied an instrument's bar that ends at end.
func (bs *Set) Covers(place uint16, end market.Timestamp) bool {
	return bs.warmedTo != nil && bs.warmedTo[place] != 0 && end <= bs.warmedTo[place]
}

// DateCall dates the handler call for the current bars, which end at the given time.
func (bs *Set) DateCall(end market.Timestamp) { bs.run.DateBars(bs.current, end) }
