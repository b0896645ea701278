package timers

import (
	"maps"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file pages an operator if a restart may have left a position without its exit.
//
// Suppose that a strategy without saved state buys, keeps the quantity in a field, and sets a timer
// to sell it. After a restart the timer still fires, but the field is zero, so nothing is sold. The
// runtime cannot tell what a timer was for, so it watches what the handler does. It pages for a
// position from before the restart that gets no new exit from the call, in two cases:
//
//   - The handler has placed an order without a quantity on the side that closes the position.
//   - The call is suspect: the fields that it needs are probably empty. That holds for every call
//     of an orphan. It also holds for the first call of an orphan that the replay has set again, if
//     the strategy has OnFill or OnOrder, because bars do not rebuild what those handlers have set.
//
// A suspect call is excused for a position if its key shows that it belongs to another instrument.

// lostExits watches the timer calls for the positions from before a restart.
type lostExits struct {
	// openedBy has the instruments with a position or a possible entry at the restart. A position
	// counts as from before the restart if it was opened by this time. The time is run.Never if
	// only an entry was under way, because that may fill at any time.
	openedBy map[market.Instrument]market.Timestamp
	// wasOrphan has the keys of the timers that this run has inherited as orphans, until their
	// first call with fields that the replay has rebuilt.
	wasOrphan map[string]bool

	watching bool         // the handler of a timer is running
	empty    []emptyOrder // of that handler
}

// ExitChange is what a handler has done for one position.
type ExitChange struct {
	Instrument market.Instrument
	HasNewExit bool // it has added or moved an exit or a stop
}

// emptyOrder is an order without a quantity.
type emptyOrder struct {
	instrument market.Instrument
	side       market.Side
}

// OnEmptyOrder notes a handler's Buy or Sell without a quantity, which suggests that the field with
// that quantity is empty.
func (ts *Set) OnEmptyOrder(i market.Instrument, side market.Side) {
	if l := &ts.lostExits; l.watching {
		l.empty = append(l.empty, emptyOrder{i, side})
	}
}

// notePositions records the positions and the open entries of the restart. Only its first call
// does.
func (l *lostExits) notePositions(rs *run.State) {
	if l.openedBy != nil {
		return
	}
	l.openedBy = map[market.Instrument]market.Timestamp{}
	l.wasOrphan = map[string]bool{}
	for _, i := range rs.Instruments {
		if p := rs.WithoutDust(rs.Blotter.FullPosition(i)); p.Qty != 0 {
			l.openedBy[i] = max(p.Opened, market.StampOf(rs.Now)) // the venue's clock may be ahead
		} else if len(rs.Blotter.In(i)) > 0 || rs.Stored.Get(commit.Targets+i.String()) != nil ||
			rs.Stored.Get(run.OpeningKeys+i.String()) != nil {
			// Flat, but with an open order, a target, or an order that waits for the open.
			l.openedBy[i] = run.Never
		}
	}
}

// inherits reports whether the position in i is from before the restart.
func (l *lostExits) inherits(rs *run.State, i market.Instrument) bool {
	by, ok := l.openedBy[i]
	p := rs.WithoutDust(rs.Blotter.FullPosition(i))
	return ok && p.Qty != 0 && p.Opened <= by
}

// inheritsAny reports whether a position from before the restart exists, or may yet be opened. It
// forgets those that have been closed.
func (l *lostExits) inheritsAny(rs *run.State) bool {
	maps.DeleteFunc(l.openedBy, func(i market.Instrument, by market.Timestamp) bool {
		return by != run.Never && rs.Blotter.Position(i) == 0 && len(rs.Blotter.In(i)) == 0
	})
	return len(l.openedBy) > 0
}

// deliverWatched calls OnTimer, and pages for the exits that the call may have failed to request.
func (ts *Set) deliverWatched(r orderkey.Root, timer Call) error {
	l, orphan := &ts.lostExits, ts.orphans.running
	// rebuilt is set if the strategy's fields come from replayed bars alone. That excludes a call
	// made before the bars have loaded, which is repeated if it finds its fields empty.
	rebuilt := !ts.store.restored && keepsTimers(ts.run) && ts.run.Trading() && !ts.run.Startup.RunsWithoutBars()
	// Watch only a call that may lack fields, while a position from before the restart is at stake.
	if !orphan && !rebuilt || !l.inheritsAny(ts.run) {
		return ts.deliver(r, timer)
	}
	suspect := orphan || l.wasOrphan[timer.Key] && ts.cfg.HandlesOrders
	if rebuilt {
		delete(l.wasOrphan, timer.Key)
	}
	changes := ts.exec.WatchExits() // compares the exits after the call with the present ones
	l.watching = true
	err := ts.deliver(r, timer)
	l.watching = false
	if err == nil && (suspect || len(l.empty) > 0) {
		ts.reportLost(timer.Key, suspect, changes())
	}
	l.empty = nil
	return err
}

// reportLost applies the rules at the top of this file to a call of the timer with the given key.
// ReportLostTimer pages, unless the position is being closed at the market.
func (ts *Set) reportLost(key string, suspect bool, positions []ExitChange) {
	l := &ts.lostExits
	noNewExit := !slices.ContainsFunc(positions, func(p ExitChange) bool { return p.HasNewExit })
	for _, p := range positions {
		i := p.Instrument
		// An empty order on the position's own side may be an entry that was sized to zero, so it
		// counts only in a suspect call.
		emptyExit := slices.ContainsFunc(l.empty, func(o emptyOrder) bool {
			return o.instrument == i && (suspect || o.side != signed.Side(ts.run.Blotter.Position(i)))
		})
		// The timer is for another instrument if i has its own such timer pending, or if the key
		// names another one and the handler has shown that it works, by requesting some exit.
		forAnother := ts.hasSibling(key, i) || !noNewExit && ts.namesAnother(key, i)
		if (emptyExit || suspect && !forAnother) && !p.HasNewExit && l.inherits(ts.run, i) {
			ts.exec.ReportLostTimer(key, i)
		}
	}
}

// instrumentIn returns the instrument whose symbol is part of key, and false if there is none. Of
// several it returns the one with the longest symbol, because "exit AAPL" does not name A.
func (ts *Set) instrumentIn(key string) (named market.Instrument, ok bool) {
	for _, i := range ts.run.Instruments {
		if strings.Contains(key, string(i.Symbol())) && (!ok || len(i.Symbol()) > len(named.Symbol())) {
			named = i
			ok = true
		}
	}
	return named, ok
}

// namesAnother reports whether key names a symbol other than that of i.
func (ts *Set) namesAnother(key string, i market.Instrument) bool {
	named, ok := ts.instrumentIn(key)
	return ok && named.Symbol() != i.Symbol()
}

// hasSibling reports whether key names another symbol, and the same timer is pending for i. For
// example, the sibling of "exit AAPL" for MSFT is "exit MSFT".
func (ts *Set) hasSibling(key string, i market.Instrument) bool {
	named, ok := ts.instrumentIn(key)
	if !ok {
		return false
	}
	sibling := strings.ReplaceAll(key, string(named.Symbol()), string(i.Symbol()))
	return sibling != key && ts.Pending(sibling).Due != 0
}
