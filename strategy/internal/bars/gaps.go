package bars

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
)

// This file reports the gaps that remain after a merge.
//
// A gap runs from mergedSeries.covered to the cutover. In a mergedSeries, failure is the error of
// the request to the venue, and problem is the reason to suspend the strategy, which stops its
// trading until an operator acts.

// A file cannot show whether time without bars is a gap. These periods therefore only cause a
// warning: a weekend without a calendar, and a week in which other instruments have data.
const (
	longWeekend = 4 * day
	quietSymbol = week
)

// gapSuspends reports whether the gap at the end of s suspends the strategy. others is the latest
// time until which any series on the same grid has data.
func (bs *Set) gapSuspends(s *mergedSeries, grid *barGrid, others market.Timestamp) bool {
	from, cutover := s.covered, bs.past.cutover
	// While other instruments have data, this one may just not have traded. Only the time in which
	// none has data then counts.
	if s.failure == "" && others-from < quietSymbol {
		from = others
	}
	// Without a calendar or a failed request, a gap shorter than a long weekend may be a closed
	// market.
	return len(s.bars) > 0 && grid.gapHasSession(from, cutover) &&
		(s.failure != "" || grid.calendar != nil || cutover-from >= longWeekend)
}

// ReportGaps warns of what is still missing, and suspends the strategy if that is a session or
// more.
func (bs *Set) ReportGaps() {
	var suspending, warnings []string
	// latest is the furthest coverage among the series of each grid.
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
		if s.retry {
			index.retries = append(index.retries, barID{bs.store.ids[place], x.length, s.retryAfter})
		}
		gap := func() string {
			return fmt.Sprintf("%s has no data since %s (%s)", i, s.covered, cmp.Or(s.failure, "the feed has no past bars"))
		}
		switch {
		// No gap to report: the series already has a problem, has no data at all, or the run is
		// still in its configured warm-up.
		case s.problem != "" || s.covered == 0 || bs.run.Startup.Early():
		case bs.gapSuspends(s, grid, latest[grid]):
			s.problem = gap() + "; supply it in a warm-up file, " +
				"or set the instrument's calendar if the market was closed, and restart the strategy"
		case grid.gapHasBar(s.covered, bs.past.cutover):
			warnings = append(warnings, gap())
		// A refill does not read the log, so the next case does not apply to it.
		case bs.run.Startup.Refilling():
		// The log has dropped old bars, and the history is now too short.
		case x.log.floor != 0 && len(s.bars) < max(bs.store.cursor.depth, defaultHistory):
			warnings = append(warnings, fmt.Sprintf(
				"%s has only %d bars, because those until %s did not fit into the journal", i, len(s.bars), x.log.floor))
		}
		if s.problem != "" {
			suspending = append(suspending, s.problem)
		}
	}
	if all := slices.Concat(suspending, warnings); len(all) > 0 {
		bs.run.Log.Warn("past bars are missing or unusable", "event", "warmup", "series", len(all), "why", all[0])
	}
	if len(suspending) > 0 {
		bs.run.Config.Commits.Suspend(commit.BadBars+suspending[0], false)
	}
}
