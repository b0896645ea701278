package bars

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file fills gaps from the venue, and reports those that remain.

// listRequests finds the series that lack bars.
func (bs *Set) listRequests() {
	p, count := bs.past, max(bs.depth, defaultHistory)
	ask := func(x *barBuilder, place uint16, after market.Timestamp) {
		p.requests = append(p.requests, bs.request(x, place, after))
	}
	for _, r := range bs.store.index.retries {
		if x := bs.builderOf(r.length); x != nil && uint(r.id) < uint(len(p.placeOf)) && bs.store.ids[p.placeOf[r.id]] != 0 {
			ask(x, p.placeOf[r.id], r.end)
		}
	}
	p.repeats = len(p.requests)
	for x, place := range bs.allSeries {
		s, grid := &x.past[place], x.slots[place].grid
		short := len(s.bars) < count && (!s.tracked || count > max(bs.store.cursor.depth, defaultHistory))
		switch {
		case s.covered == 0, short && int((p.cut-s.covered)/grid.length) < count:
			ask(x, place, 0)
		case grid.lacksData(s.covered, p.cut):
			ask(x, place, s.completeUntil())
		}
	}
}

func (bs *Set) request(x *barBuilder, place uint16, after market.Timestamp) backfill.Request {
	count := max(bs.depth, defaultHistory)
	return backfill.Request{Instrument: bs.run.InstrumentOf(place), Length: x.length, After: after, Count: count}
}

// TakeBackfill merges the answers to the requests.
func (bs *Set) TakeBackfill(answers []backfill.Series) {
	p := bs.past
	if !bs.run.Startup.Refilling() {
		bs.loadedUntil = p.cut
	}
	for n, r := range p.requests {
		x, place := bs.builderOf(r.Length), uint16(bs.places[r.Instrument]+1)
		s, answer := &x.past[place], backfill.Series{Failure: "the venue did not answer in time"}
		if n < len(answers) {
			answer = answers[n]
		}
		bars, before, reached := p.untilCut(&answer), s.covered, s.covered
		if len(bars) > 0 {
			reached = max(before, min(bars[len(bars)-1].end, p.cut))
		}
		bs.supply(x, place, bars, p.cut, false)
		s.failure = answer.Failure
		retries := s.problem != "" && s.covered == before
		switch {
		case n < p.repeats:
			s.covered, retries = before, retries || s.failure != ""
		case retries:
		case s.failure == "":
			s.covered = p.cut
		default:
			s.covered = min(s.covered, reached)
			retries = s.covered == 0 || x.slots[place].grid.lacksSession(s.covered, p.cut)
		}
		if retries {
			s.retries, s.after = true, cmp.Or(s.after, r.After)
		}
	}
}

// untilCut returns the venue's bars. The feed has the trades after the cut, so the bar that contains it is
// continued, and later ones are ignored.
func (p *pastBars) untilCut(answer *backfill.Series) []knownBar {
	bars := make([]knownBar, 0, len(answer.Bars)+1)
	for n, b := range append(slices.Clip(answer.Bars), answer.Open) {
		if b.End == 0 || b.Start >= p.cut {
			continue
		}
		known := p.supplied(pastOf(&b))
		if b.End > p.cut || n == len(answer.Bars) {
			known.partial, known.slot = true, &slotState{interval: barInterval{start: b.Start, end: b.End}, due: b.End, tradedAt: p.cut}
			known.slot.overlap = barOverlap{min(max(answer.At, p.cut), b.End), b.Volume}
		}
		bars = append(bars, known)
	}
	return bars
}

// AskAgain merges the answers, moves the cut forward, and returns the requests for the time between.
func (bs *Set) AskAgain(answers []backfill.Series, cut market.Timestamp) []backfill.Request {
	bs.TakeBackfill(answers)
	bs.past.cut = cut
	bs.past.requests = nil
	bs.listRequests()
	return bs.past.requests
}

// LostIn reports whether a feed that is silent for so long can have left out a bar.
func (bs *Set) LostIn(silence time.Duration) bool {
	return silence >= max(bs.builders[0].length, freshData)
}

// HasNewSplit reports whether a split has followed the last commit.
func (bs *Set) HasNewSplit() bool {
	actions := bs.store.index.actions
	return bs.run.Stored.Get(run.VersionKey) != nil && slices.ContainsFunc(actions[min(bs.store.cursor.actions, len(actions)):], func(a storedAction) bool {
		_, mine := bs.places[a.Instrument]
		return mine && a.IsSplit()
	})
}

// NoteOverdue makes the wait for the venue's bars count as downtime.
func (bs *Set) NoteOverdue() { bs.past.overdue = true }

// freshData is the age up to which data that was held for overdue bars is handled as live.
const freshData = 5 * time.Second

// StaleUntil returns the time up to which the bars of live data are too old to trade.
func (bs *Set) StaleUntil() market.Timestamp {
	age := bs.builders[0].length
	if bs.past.overdue {
		age = min(age, freshData)
	}
	return max(bs.past.cut, market.StampOf(bs.run.Now.Add(-age)))
}

// TakeStale adds the bars of the data that arrived before StaleUntil, and moves the cut there.
// held yields each event with its 1-based contract index: a trade or mid price, a bar, a change of the feed's
// state, or nil where the mailbox has dropped data.
func (bs *Set) TakeStale(held iter.Seq2[uint16, feeds.Event]) (err error) {
	p, until := bs.past, bs.StaleUntil()
	if until == p.cut {
		return nil
	}
	defer bs.run.EnterSource(bs.run.EnterSource(run.SourceWarmup))
	p.collecting = true
	defer func() { p.collecting = false }()
	for x, place := range bs.allSeries {
		bs.resumeSlot(x, place)
		if s := &x.past[place]; s.isOpen(p.cut) {
			s.bars = s.bars[:len(s.bars)-1]
		}
	}
	bs.DataBegins(p.cut)
	bs.findNextBar()
	for place, e := range held {
		if err = bs.collectStale(place, e); err != nil {
			break
		}
	}
	p.cut, err = until, cmp.Or(err, bs.endCollection(until))
	for x, place := range bs.allSeries {
		s := &x.past[place]
		s.bars, s.file = append(s.bars, s.file...), nil
	}
	return err
}

// A file cannot tell a gap from time without trades. So these only warn: a weekend without a calendar,
// and a week in which other instruments have data.
const (
	longWeekend = 4 * day
	quietSymbol = week
)

// isGrave reports whether the gap at the end of s suspends the strategy. Another series with the same
// sessions has data until others.
func (bs *Set) isGrave(s *pastSeries, grid *barGrid, others market.Timestamp) bool {
	from, cut := s.covered, bs.past.cut
	if s.failure == "" && others-from < quietSymbol {
		from = others
	}
	return len(s.bars) > 0 && grid.lacksSession(from, cut) && (s.failure != "" || grid.calendar != nil || cut-from >= longWeekend)
}

// ReportGaps warns of what is still missing, and suspends the strategy if that is a session or more.
func (bs *Set) ReportGaps() {
	var grave, slight []string
	index, latest := &bs.store.index, map[*barGrid]market.Timestamp{}
	if !bs.run.Startup.Refilling() { // only a start repeats those requests
		index.retries = nil
	}
	for x, place := range bs.allSeries {
		grid := x.slots[place].grid
		latest[grid] = max(latest[grid], x.past[place].covered)
	}
	for x, place := range bs.allSeries {
		s, grid, i := &x.past[place], x.slots[place].grid, bs.run.InstrumentOf(place)
		if s.retries {
			index.retries = append(index.retries, barID{bs.store.ids[place], x.length, s.after})
		}
		gap := func() string {
			return fmt.Sprintf("%s has no data since %s (%s)", i, s.covered, cmp.Or(s.failure, "the feed has no past bars"))
		}
		switch {
		case s.problem != "" || s.covered == 0 || bs.run.Startup.Early():
		case bs.isGrave(s, grid, latest[grid]):
			s.problem = gap() + "; supply it in a warm-up file, or set the instrument's calendar if the market was closed, and restart the strategy"
		case grid.lacksBar(s.covered, bs.past.cut):
			slight = append(slight, gap())
		case bs.run.Startup.Refilling():
		case x.log.floor != 0 && len(s.bars) < max(bs.store.cursor.depth, defaultHistory):
			slight = append(slight, fmt.Sprintf("%s has only %d bars, because those until %s did not fit into the journal", i, len(s.bars), x.log.floor))
		}
		if s.problem != "" {
			grave = append(grave, s.problem)
		}
	}
	if all := slices.Concat(grave, slight); len(all) > 0 {
		bs.run.Log.Warn("past bars are missing or unusable", "event", "warmup", "series", len(all), "why", all[0])
	}
	if len(grave) > 0 {
		bs.run.Config.Commits.Suspend(commit.BadBars+grave[0], false)
	}
}

// collectStale adds one of those events.
func (bs *Set) collectStale(place uint16, e feeds.Event) error {
	p := bs.past
	loaded := func(at market.Timestamp) bool { return at < p.cut && p.cut > p.started && bs.run.RefillsBars() }
	switch e := e.(type) {
	case feeds.Trade:
		if !loaded(e.Recv) {
			return bs.AddTrade(place, &e)
		}
	case feeds.Bar:
		if !loaded(e.End) {
			return bs.collectEvent(place, e)
		}
	case feeds.StateChange:
		return bs.OnFeedState(place, &e)
	case nil:
		bs.OnGap(place)
	}
	return nil
}
