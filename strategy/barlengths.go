package strategy

import (
	"cmp"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
)

// BarSeries describes the history files of one instrument.
type BarSeries struct {
	Length time.Duration  // of its bars; 0 for trades or quotes
	Zone   *time.Location // in which days and weeks begin if it has no calendar; nil means UTC
}

// LongBars says that the bars of Config.Warmup that end by Until are longer than the strategy's own.
type LongBars struct {
	Length time.Duration
	Until  market.Timestamp
}

// maxBarLengths is the number of bar lengths that one strategy can have.
const maxBarLengths = 16

// SubscribeBars adds bars of another length, for all the strategy's instruments. They are built from
// the same data as the configured ones, and go to OnBar and OnBars, where [Context.BarLength] tells
// them apart. Of bars that end together, the shorter ones come first. Subscribing to a length that
// the strategy already has adds no bars.
//
// The strategy exits with an error if SubscribeBars is called outside OnStart, or if the data cannot
// give such bars.
func (c *Context) SubscribeBars(length time.Duration) {
	if c.valid() {
		c.s.subscribeBars(length)
	}
}

// BarLength returns the nominal length of the bars that OnBar or OnBars is handling. End minus Start
// can differ from it, for example on a half day. In other handlers it returns the configured length.
func (c *Context) BarLength() time.Duration {
	if !c.valid() {
		return 0
	}
	return cmp.Or(c.s.bars.current, c.s.bars.own).length
}

// initBars creates the builder for the configured length.
func (s *shell) initBars() {
	x := &s.bars
	x.one, _ = s.user.(BarHandler)
	x.all, _ = s.user.(BarsHandler)
	x.wanted, x.next, x.deadline = x.one != nil || x.all != nil, never, never
	x.health, x.feedLengths = make(barHealth, len(s.cfg.Contracts)+1), make([]time.Duration, len(s.cfg.Contracts)+1)
	var shortest time.Duration
	for n, c := range s.cfg.Contracts {
		if length := s.cfg.Series[c.Instrument].Length; length != 0 {
			x.feedLengths[n+1], x.longest, shortest = length, max(x.longest, length), min(cmp.Or(shortest, length), length)
		}
	}
	x.own = s.newBarBuilder(cmp.Or(s.cfg.BarInterval, DefaultBarInterval))
	x.own.length, x.own.merge = cmp.Or(s.cfg.BarInterval, shortest, DefaultBarInterval), s.cfg.BarInterval
	x.builders = []*barBuilder{x.own}
	if x.all != nil {
		x.depth = DefaultHistory
	}
}

func (s *shell) newBarBuilder(length time.Duration) *barBuilder {
	type clock struct {
		calendar *calendar.Calendar
		zone     *time.Location
	}
	grids := map[clock]*barGrid{}
	b := &barBuilder{length: length, merge: length, slots: make([]barSlot, len(s.cfg.Contracts)+1)}
	for n, c := range s.cfg.Contracts {
		key := clock{calendar: s.cfg.Calendars[c.Instrument]}
		if zone := s.cfg.Series[c.Instrument].Zone; key.calendar == nil && zone != time.UTC {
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
func (x *barState) builderOf(length time.Duration) *barBuilder {
	if n := slices.IndexFunc(x.builders, func(b *barBuilder) bool { return b.length == length }); n >= 0 {
		return x.builders[n]
	}
	return nil
}

func (s *shell) subscribeBars(length time.Duration) {
	x := &s.bars
	switch {
	case !s.starting:
		s.fail("SubscribeBars(%v) called outside OnStart", length)
	case !x.wanted:
		s.fail("SubscribeBars(%v): the strategy has no OnBar or OnBars handler", length)
	case length < time.Millisecond || length > 366*time.Duration(day):
		s.fail("SubscribeBars(%v): want a length from 1ms to 366 days", length)
	case x.longest != 0 && length%x.longest != 0:
		s.fail("SubscribeBars(%v): the data has bars of %v; use a multiple of that, or data with shorter bars", length, x.longest)
	case x.builderOf(length) != nil:
	case len(x.builders) == maxBarLengths:
		s.fail("SubscribeBars(%v): a strategy can have at most %d bar lengths", length, maxBarLengths)
	default:
		b := s.newBarBuilder(length)
		b.id = uint8(len(x.builders)) //nolint:gosec // below maxBarLengths
		x.builders = append(x.builders, b)
		slices.SortFunc(x.builders, func(a, b *barBuilder) int { return cmp.Compare(a.length, b.length) })
	}
	x.depth = max(x.depth, DefaultHistory)
}

// checkBarLengths returns an error if the lengths that OnStart left do not fit the calendars or the
// warm-up data.
func (s *shell) checkBarLengths() error {
	for _, b := range s.bars.builders {
		hasCalendar := func(slot barSlot) bool { return slot.grid != nil && slot.grid.calendar != nil }
		if n := market.Timestamp(b.merge); n > day && n%day != 0 && slices.ContainsFunc(b.slots, hasCalendar) {
			s.fail("bars of %v do not fit a calendar; use whole days, or less than one", b.length)
		}
	}
	for _, long := range s.cfg.LongWarmup {
		if !slices.ContainsFunc(s.bars.builders, func(b *barBuilder) bool { return b.length%long.Length == 0 }) {
			s.fail("cannot make bars of %v from the files with bars of %v; remove those files, or call SubscribeBars for their length",
				s.bars.own.length, long.Length)
		}
	}
	return s.fault
}
