package bars

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file repeats the bars and corporate actions that a restored strategy.Saved state already
// reflects. That rebuilds the strategy's other fields, such as its indicators. The shell discards
// the requests of these calls, and undoes their changes to the saved state.
//
// The rebuild runs between Plan and DeliverPast, on a copy of the timeline's handled items. The
// shell calls BeginHandled, then DeliverHandled until NextHandled returns run.Never, and then
// EndHandled. A bar was handled if it ends by its series' handledTo, and has been to OnBars if it
// ends by batchedTo.

// handledBars is what the rebuild has yet to deliver.
type handledBars struct {
	items []timelineItem
	batch []Placed // for the next OnBars
}

// isHandled reports whether an earlier run has handled an item of the timeline.
func (bs *Set) isHandled(at timelineItem) bool {
	if x, b := bs.barAt(at); b != nil {
		return at.at <= x.past[at.place].handledTo
	}
	return int(at.n) < bs.store.cursor.actions
}

// BeginHandled begins a rebuild, by selecting the items of the timeline that an earlier run has
// handled. It returns the time at which their first bar begins, or run.Never, and the end of their
// last bar.
func (bs *Set) BeginHandled() (first, last market.Timestamp) {
	first = run.Never
	for _, at := range bs.past.items {
		if !bs.isHandled(at) {
			continue
		}
		bs.handled.items = append(bs.handled.items, at)
		if _, b := bs.barAt(at); b != nil {
			first = min(first, b.start)
			last = at.at
		}
	}
	return first, last
}

// NextHandled returns the time of the next item of the rebuild, or run.Never.
func (bs *Set) NextHandled() market.Timestamp {
	if len(bs.handled.items) == 0 {
		return run.Never
	}
	return bs.handled.items[0].at
}

// DeliverHandled calls onBar and onBars for the next item. The history grows with them.
func (bs *Set) DeliverHandled(onBar func(feeds.Bar) error, onBars func([]feeds.Bar) error) error {
	h := &bs.handled
	at := h.items[0]
	h.items = h.items[1:]
	bs.run.Startup.ReplayAt(at.at)
	x, known := bs.barAt(at)
	if known == nil {
		a := bs.store.index.actions[at.n].CorporateAction
		bs.Restate(a)
		return bs.handlers.DeliverAction(a)
	}
	b := known.bar(bs.run.InstrumentOf(at.place))
	x.ring(at.place).add(known.compactBar, cmp.Or(bs.depth, maxHistory))
	if bs.hasOnBars && at.at <= x.past[at.place].batchedTo {
		h.batch = append(h.batch, Placed{at.place, b})
	}
	defer bs.leaveBar(bs.enterBar(x, b.End))
	// Leave out the calls that have crashed the strategy twice. Id 0 stands for OnBars.
	skipped := func(id int) bool { return slices.Contains(bs.store.index.skipped, barID{id, x.length, b.End}) }
	if bs.hasOnBar && !skipped(bs.store.ids[at.place]) {
		bs.run.Root.SetBar(bs.run.Config.Incarnation, x.id, at.place, &b)
		if err := onBar(b); err != nil {
			return err
		}
	}
	// OnBars follows the last bar of this end and length.
	if len(h.batch) == 0 || len(h.items) > 0 && at.sameBatch(h.items[0]) {
		return nil
	}
	batch := h.takeBatch()
	if skipped(0) {
		return nil
	}
	bs.run.Root.SetData(bs.run.Config.Incarnation, x.id, 'S', 0, uint64(b.End), 0)
	return onBars(batch)
}

// takeBatch returns the bars for OnBars, in the order of their instruments.
func (h *handledBars) takeBatch() []feeds.Bar {
	slices.SortStableFunc(h.batch, func(a, b Placed) int { return cmp.Compare(a.place, b.place) })
	batch := make([]feeds.Bar, len(h.batch))
	for n := range batch {
		batch[n] = h.batch[n].Bar
	}
	h.batch = h.batch[:0]
	return batch
}

// EndHandled ends the rebuild. It empties the history, which the timeline fills again.
func (bs *Set) EndHandled() {
	bs.handled = handledBars{}
	for _, x := range bs.builders {
		for place, r := range x.history {
			x.history[place] = barRing{wanted: r.wanted}
		}
	}
}
