package bars

import (
	"cmp"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file writes the bars of a running strategy to Config.Commits.

const (
	barIndexKey  = commit.Bars + "index"
	barCursorKey = commit.BarCursor
	openBarsKey  = commit.Bars + "open"
	barLogsKey   = commit.Bars + "log/"
)

const (
	maxStoredBytes = 32 << 20
	// storedDepth is the number of bars stored for each instrument and length, unless the history is
	// deeper. It bounds the time of a restart.
	storedDepth = 10_000
	// openBarsRate is the bytes a second at which open bars are written, and idleEvery the interval
	// while none changes.
	openBarsRate = 4 << 10
	idleEvery    = time.Hour
)

// barStore is the state of the stored bars, apart from the log of each length.
type barStore struct {
	index  barIndex
	ids    []int // by 1-based contract index; 0 for an instrument without bars
	cursor barCursor
	moved  bool // the cursor has changed since the last commit

	changed  bool  // an open bar has, since they were written
	openSize int   // of that entry
	openDue  int64 // when it is written next
}

// barIndex is the part of the store that rarely changes.
type barIndex struct {
	instruments []market.Instrument // by id; zero for id 0 and for those that were removed
	actions     []storedAction
	suspects    []barID // at most one warm-up bar, whose handler has crashed once
	skipped     []barID // whose handlers crashed twice; id 0 stands for OnBars
	retries     []barID // after which the venue has yet to supply bars
}

type barID struct {
	id     int
	length time.Duration
	end    market.Timestamp
}

// barCursor tells what the committed state reflects.
type barCursor struct {
	liveFrom market.Timestamp // just after the first start; 0 before any commit
	depth    int
	actions  int // of barIndex.actions
	logs     map[time.Duration]logCursor
}

// openBars holds the bars under construction.
type openBars struct {
	at      market.Timestamp // the strategy had handled its data until then
	since   market.Timestamp // as in dataHealth
	onBars  bool
	lengths []time.Duration
	bars    []openBar
}

type openBar struct {
	id, length int // the latter into openBars.lengths
	pastBar
	slotState
}

func codeBarIndex(c *coding.Coder, x *barIndex) {
	coding.Sequence(c, &x.instruments, (*coding.Coder).Instrument)
	coding.Sequence(c, &x.actions, func(c *coding.Coder, a *storedAction) {
		c.Action(&a.CorporateAction)
		coding.Number(c, &a.at)
		c.Bool(&a.inferred)
	})
	for _, list := range [...]*[]barID{&x.suspects, &x.skipped, &x.retries} {
		coding.Sequence(c, list, func(c *coding.Coder, b *barID) {
			coding.Number(c, &b.id)
			coding.Number(c, &b.length)
			coding.Number(c, &b.end)
		})
	}
}

func codeBarCursor(c *coding.Coder, x *barCursor) {
	coding.Number(c, &x.liveFrom)
	coding.Number(c, &x.depth)
	coding.Number(c, &x.actions)
	coding.Table(c, &x.logs, cmp.Compare[time.Duration], coding.Number[time.Duration], func(c *coding.Coder, l *logCursor) {
		coding.Number(c, &l.handled)
		coding.Relative(c, &l.stepped, l.handled)
	})
}

func codeOpenBars(c *coding.Coder, x *openBars) {
	coding.Number(c, &x.at)
	coding.Number(c, &x.since)
	c.Bool(&x.onBars)
	coding.Sequence(c, &x.lengths, coding.Number[time.Duration])
	var last pastBar
	coding.Sequence(c, &x.bars, func(c *coding.Coder, b *openBar) {
		coding.Number(c, &b.id)
		if coding.Number(c, &b.length); b.id < 0 || b.length < 0 || b.length >= len(x.lengths) {
			c.Failf("open bar of instrument %d and length %d", b.id, b.length)
		}
		coding.Relative(c, &b.start, last.start)
		coding.Relative(c, &b.end, last.end)
		coding.Number(c, &b.open)
		for _, p := range [...]*market.Price{&b.high, &b.low, &b.close} {
			coding.Relative(c, p, b.open)
		}
		coding.Number(c, &b.volume)
		c.Bool(&b.partial)
		coding.Relative(c, &b.interval.start, b.start)
		coding.Relative(c, &b.interval.end, b.end)
		c.Bool(&b.interval.atClose)
		coding.Relative(c, &b.due, b.end)
		coding.Relative(c, &b.tradedAt, x.at)
		c.Bool(&b.ofBars)
		last = b.pastBar
	})
}

func (st *barStore) indexEntry() commit.Entry {
	return coding.EncodeEntry(barIndexKey, &st.index, codeBarIndex)
}

// storing reports whether closed and open bars are written as they arise.
func (bs *Set) storing() bool { return bs.store != nil && bs.past == nil && bs.Wanted() }

// Save appends the changes of positions since the last commit, and the cursor if it has moved.
func (bs *Set) Save(changes []commit.Entry) []commit.Entry {
	st := bs.store
	changes = bs.run.Blotter.SavePast(changes, bs.Wanted())
	if !st.moved && st.cursor.depth == bs.depth {
		return changes
	}
	st.moved, st.cursor.depth, st.cursor.actions = false, bs.depth, len(st.index.actions)
	for _, x := range bs.builders {
		st.cursor.logs[x.length] = logCursor{x.log.handled, x.log.handled - int64(len(x.step))}
	}
	return append(changes, coding.EncodeEntry(barCursorKey, &st.cursor, codeBarCursor))
}

// storeDue stores the bars that closeLength is about to deliver, so that a panic in one handler loses none.
func (bs *Set) storeDue(due, known market.Timestamp) {
	for _, x := range bs.builders {
		slices.Sort(x.open)
		for _, place := range x.open {
			if x.slots[place].closes(due, known) && !bs.run.Outages.Affects(place) {
				x.log.add(loggedBar{pastBar: x.peek(place, bs.health), id: bs.store.ids[place]})
			}
		}
	}
	bs.put(nil)
}

// advance moves the cursor past b, and stores b unless storeDue has.
func (bs *Set) advance(x *barBuilder, place uint16, b *feeds.Bar) {
	if x.log.handled == x.log.count {
		x.log.add(loggedBar{pastBar: pastOf(b), id: bs.store.ids[place]})
		bs.put(nil)
	}
	x.log.handled++
	x.tails[place].delivered = pastOf(b)
	bs.moveCursor()
}

func (bs *Set) moveCursor() {
	bs.store.moved = true
	bs.run.Uncommitted.Need(run.CommitSoon)
}

// put stores changes and the new bars, and drops the oldest. Those of the largest log go first, so that
// minute bars do not displace daily ones.
func (bs *Set) put(changes []commit.Entry) {
	for _, x := range bs.builders {
		for x.log.exceeds(max(storedDepth, bs.depth, bs.store.cursor.depth) * len(bs.instruments)) {
			changes = x.log.dropOldest(changes)
		}
	}
	for {
		size, largest := 0, &bs.own.log
		for _, x := range bs.builders {
			size += x.log.size
			if x.log.size > largest.size {
				largest = &x.log
			}
		}
		if size <= maxStoredBytes {
			break
		}
		changes = largest.dropOldest(changes)
	}
	for _, x := range bs.builders {
		changes = x.log.flush(changes)
	}
	if len(changes) > 0 {
		bs.run.Config.Commits.Put(changes)
	}
}

type openBarsTimer struct{}

// noteOpen schedules a write of the open bars, one of which is about to change.
func (bs *Set) noteOpen() {
	if st := bs.store; !st.changed && bs.storing() {
		st.changed = true
		bs.storeOpenIn(max(time.Second, time.Duration(st.openSize)*time.Second/openBarsRate))
	}
}

func (bs *Set) storeOpenIn(d time.Duration) {
	bs.store.openDue = bs.run.Instant + int64(d)
	bs.run.Scheduler.Wake(openBarsTimer{}, d, run.WakeReview, nil)
}

// StoreOpen writes the open bars, and the time up to which they have all data.
func (bs *Set) StoreOpen(changes ...commit.Entry) {
	if !bs.storing() {
		return
	}
	until := min(bs.handledUntil(), bs.run.Outages.Earliest())
	all := openBars{at: until, since: bs.health[0].since, onBars: bs.run.FeedHasBars}
	for n, x := range bs.builders {
		all.lengths = append(all.lengths, x.length)
		all.bars = bs.appendInterrupted(all.bars, n)
		for _, place := range x.open {
			if slot := &x.slots[place]; slot.isOpen {
				all.bars = append(all.bars, openBar{bs.store.ids[place], n, x.peek(place, bs.health), slot.slotState})
			}
		}
	}
	e := coding.EncodeEntry(openBarsKey, &all, codeOpenBars)
	bs.store.changed, bs.store.openSize = false, len(e.Value)
	bs.run.Config.Commits.Put(append(changes, e))
}

// storeAction records a corporate action that the running strategy has been told of.
func (bs *Set) storeAction(a market.CorporateAction) {
	st, now := bs.store, market.StampOf(bs.run.Now)
	st.index.actions, st.moved = append(st.index.actions, storedAction{CorporateAction: a, at: now}), true
	bs.run.Blotter.LogPosition(a.Instrument, now)
	if bs.Wanted() {
		bs.StoreOpen(st.indexEntry())
	} else {
		bs.put([]commit.Entry{st.indexEntry()})
	}
}

// HasCursor reports whether an earlier run has stored how far it had handled its bars.
func (bs *Set) HasCursor() bool { return bs.run.Stored.Get(barCursorKey) != nil }
