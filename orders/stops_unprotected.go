package orders

import (
	"cmp"
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders/internal/protect"
)

// UnprotectedPosition is a position that had a stop-loss and has none at the venue now, whose stop the
// market has passed without filling it, or whose exit is lost and cannot be replaced. So is what a bust or an
// adjustment has added to the position of a strategy that uses stops. Any other position whose strategy
// cancelled the stop, or never placed one, is listed only under Deps.LacksRecords.
type UnprotectedPosition struct {
	Strategy   string
	Instrument market.Instrument
	Qty        market.Qty // the part without a stop; negative for a short position
	Since      int64      // Unix nanoseconds; not earlier than the order manager's start
	Why        string
}

// unprotected returns the result of the last findUnprotected.
func (st *stops) unprotected() []UnprotectedPosition {
	if st.listed == 0 {
		return nil
	}
	return st.books.all.lost()
}

func (u UnprotectedPosition) compare(other UnprotectedPosition) int {
	return positionKey{u.Strategy, u.Instrument}.compare(positionKey{other.Strategy, other.Instrument})
}

// findUnprotected updates the books' lists of positions that have lost their stop.
func (st *stops) findUnprotected(books bookSet) {
	st.forgetEndedBrackets(books)
	m, inDoubt := st.machine, st.lacksRecords()
	searches := (len(st.brackets)+len(m.stops)+len(m.protections)+m.unknowns > 0 || inDoubt) && !st.discards()
	var doubted map[exitKey]bool
	if searches {
		st.takeCovers(books)
		st.wantLevels(books)
		if inDoubt {
			doubted = st.wantEveryStop()
		}
	}
	for _, b := range books {
		b.rejected.forget(func(k exitKey) bool { return st.inLots(k.instrument, st.holding(k)) == 0 })
		before := b.lost
		b.lost = nil
		if searches {
			b.lost = st.unprotectedIn(b, before, doubted)
		}
		st.listed += len(b.lost) - len(before)
		// An exit lists its position until it fills, and many may be open at once. Their ends mark the books.
		if len(b.lost) > 0 && !b.waits || !slices.Equal(before, b.lost) || m.unknowns > 0 && m.unknown[b.instrument] > 0 {
			st.runner.mark(b)
		}
	}
}

// wantLevels adds the positions that have a level, or are owed a stop, to the covers.
func (st *stops) wantLevels(books bookSet) {
	for _, b := range books {
		for _, k := range b.protections {
			c := b.covers.Of(k.strategy, k.side)
			c.Asked = true
			if level := st.machine.protections[k].level; level != 0 {
				c.Want(max(0, st.holding(k)-c.Wanted), level)
			}
		}
	}
}

// wantEveryStop adds the positions whose stops may have been in lost records to the covers, and returns
// them. The stops that were discovered at the venue belong to no strategy, so they cover any position.
func (st *stops) wantEveryStop() (doubted map[exitKey]bool) {
	discovered := map[exitKey]market.Qty{}
	for o := range st.discovered {
		k := accountExitKey(o.Instrument, o.Side)
		discovered[k] = sumQty(discovered[k], o.leaves())
	}
	for _, o := range st.doubtfulStops() {
		k := o.exitKey()
		discovered[k] = sumQty(discovered[k], o.leaves())
		st.coverTaken(k).AtVenue -= o.leaves()
	}
	doubted = map[exitKey]bool{}
	for _, position := range slices.SortedFunc(maps.Keys(st.positions), positionKey.compare) {
		k := exitKeyFor(position, st.positions[position])
		c, account := st.coverTaken(k), accountExitKey(k.instrument, k.side)
		held := c.Reducible
		if k == account {
			held -= st.positionsInDoubt(k.instrument, k.side.Opposite())
		}
		share := min(discovered[account], max(0, held-c.AtVenue))
		discovered[account] -= share
		c.AtVenue += share
		if held > c.Wanted {
			c.Want(held-c.Wanted, 0)
			c.Highest = 0
			doubted[k] = true
		}
	}
	return doubted
}

// unprotectedIn returns the new list of b from its covers. before is its last one.
func (st *stops) unprotectedIn(b *stopBook, before []UnprotectedPosition, doubted map[exitKey]bool) (list []UnprotectedPosition) {
	hasUnknown := st.machine.unknowns > 0 && st.machine.unknown[b.instrument] > 0
	if hasUnknown {
		for _, o := range b.live { // a lost exit needs no stop to be listed
			b.covers.Of(o.Strategy, o.Side)
		}
	}
	l := protect.Listing{
		Sizes: st.deps.termsOf(b.instrument).Sizes, CutOff: st.deps.CancelOnDisconnect && st.machine.session == sessionDown,
	}
	for n := range b.covers {
		c := &b.covers[n]
		k := exitKey{positionKey{c.Strategy, b.instrument}, c.Side}
		var lostExit *order
		if hasUnknown {
			lostExit = st.wantLostExits(k, c)
		}
		if !c.Asked {
			continue
		}
		u := UnprotectedPosition{Strategy: cmp.Or(k.strategy, NoStrategy), Instrument: k.instrument, Since: st.now.Wall}
		at, wasListed := slices.BinarySearchFunc(before, u, UnprotectedPosition.compare)
		c.Reducible = st.reducible(k)
		l.Debt = st.debtOf(k)
		l.Listed = wasListed && k.strategy != ""
		qty := protect.Unprotected(c, &l)
		if qty == 0 {
			continue
		}
		u.Qty = qty * market.Qty(-k.side.Sign())
		u.Why = "the venue is disconnected, and cancels orders on disconnect"
		if !l.CutOff {
			u.Why = b.rejected.explain(k, st.whyUnprotected(k, c, lostExit, doubted[k]))
		}
		if wasListed {
			u.Since = before[at].Since
			u.Why = cmp.Or(u.Why, before[at].Why) // an attempt that awaits its answer has no cause of its own
		}
		list = withSorted(list, u, UnprotectedPosition.compare)
	}
	return list
}

// whyUnprotected returns the most specific cause for which the position of k, with the cover c, lacks a
// stop, or "". lostExit is the result of wantLostExits. Package advice chooses the step by the first words.
func (st *stops) whyUnprotected(k exitKey, c *protect.Cover, lostExit *order, doubted bool) string {
	p, withheld := st.machine.protections[k], st.whyWithheld(k)
	switch {
	case c.Stalled > 0 && st.host.awaitsStandbys(k):
		return "its stop order is waiting for the standbys, or for a quorum that lets it go without them"
	case c.Stalled > 0:
		return "its stop order is waiting for a journal write"
	case lostExit != nil:
		return whyLostExit(lostExit, st.host.describeResend(lostExit))
	case c.Overdue > 0:
		return st.overdueAdvice(k)
	case withheld != "":
		return withheld
	case doubted:
		return "if it had one, the journal has lost its record"
	case p.owed > c.Wanted || p.owedFor == owedForTerms:
		return p.owedFor.why()
	}
	why := cmp.Or(st.whyNoStop(k), st.whyNoBracketStop(k))
	if why == "" && p.level != 0 {
		return "its stop order is waiting to be placed or enlarged"
	}
	return why
}

// whyNoStop describes the newest guarded stop of k that has no order, or returns "".
func (st *stops) whyNoStop(k exitKey) string {
	for _, key := range slices.Backward(st.keysIn(k.instrument)) {
		switch s, o := st.machine.current(st.machine.stops[key]); {
		case s.exitKey() != k:
		case s.cancelled:
			return "its stop order was cancelled or rejected, and is not placed again"
		case o == nil || o.closed() || o.closing:
			return "its stop order is waiting to be placed again: " + cmp.Or(st.attemptsOf(key).why(), "the last order ended")
		}
	}
	return ""
}

// whyNoBracketStop describes the stop of the last bracket of k, or returns "" if there is none.
func (st *stops) whyNoBracketStop(k exitKey) string {
	const why = "its bracket's stop order is not at the venue"
	for _, key := range slices.Backward(st.books.of(k.instrument).brackets) {
		if st.machine.brackets[key].StopLoss == 0 || st.brackets[key].exitKey(key.strategy) != k {
			continue
		}
		if s := st.bracketStops[key]; s != nil && s.refused != "" {
			return why + ": " + s.why()
		}
		return why
	}
	return ""
}
