package bars

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file repeats the bars and corporate actions that the restored state reflects; see shell_rebuild.go.

// handledBars is what the rebuild has yet to deliver.
type handledBars struct {
	items []pastItem
	step  []Placed // for the next OnBars
}

// isHandled reports whether an earlier run has handled an item of the timeline.
func (bs *Set) isHandled(at pastItem) bool {
	if x, b := bs.barAt(at); b != nil {
		return at.at <= x.past[at.place].handledTo
	}
	return int(at.n) < bs.store.cursor.actions
}

// BeginHandled selects the handled items. It returns the time at which their first bar begins, or never,
// and the time of the last one.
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

// NextHandled returns the time of the next item, or never.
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
		return bs.shell.DeliverAction(a)
	}
	b := known.bar(bs.run.InstrumentOf(at.place))
	x.ring(at.place).add(known.pastBar, cmp.Or(bs.depth, maxHistory))
	if bs.all && at.at <= x.past[at.place].steppedTo {
		h.step = append(h.step, Placed{at.place, b})
	}
	defer bs.leaveBar(bs.enterBar(x, b.End))
	skipped := func(id int) bool { return slices.Contains(bs.store.index.skipped, barID{id, x.length, b.End}) }
	if bs.one && !skipped(bs.store.ids[at.place]) {
		bs.run.Root.SetBar(bs.run.Config.Incarnation, x.id, at.place, &b)
		if err := onBar(b); err != nil {
			return err
		}
	}
	if len(h.step) == 0 || len(h.items) > 0 && at.together(h.items[0]) {
		return nil
	}
	step := h.takeStep()
	if skipped(0) {
		return nil
	}
	bs.run.Root.SetData(bs.run.Config.Incarnation, x.id, 'S', 0, uint64(b.End), 0)
	return onBars(step)
}

// takeStep returns the bars for OnBars, in the order of their instruments.
func (h *handledBars) takeStep() []feeds.Bar {
	slices.SortStableFunc(h.step, func(a, b Placed) int { return cmp.Compare(a.place, b.place) })
	step := make([]feeds.Bar, len(h.step))
	for n := range step {
		step[n] = h.step[n].Bar
	}
	h.step = h.step[:0]
	return step
}

// EndHandled empties the history, which the timeline fills again.
func (bs *Set) EndHandled() {
	bs.handled = handledBars{}
	for _, x := range bs.builders {
		for place, r := range x.history {
			x.history[place] = barRing{wanted: r.wanted}
		}
	}
}
