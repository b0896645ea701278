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

// This file pages for an exit that a timer may have lost with the strategy's fields.
//
// The node cannot tell what a timer was for, so it goes by evidence. An exit without a quantity
// always pages. A suspect call pages for each position that it leaves without an exit, unless the
// key shows that the timer belongs to another instrument. Every call of an orphan is suspect; see
// orphans.go. So is the first call of a former orphan if the strategy handles order events, because
// bars rebuild nothing that those have set.

// lostExits watches the timer calls for the positions from before a restart.
type lostExits struct {
	openedBy map[market.Instrument]market.Timestamp // the latest Position.Opened that counts as before the restart
	adopted  map[string]bool                        // the orphans of the start that have had no call with bars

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
	l.adopted = map[string]bool{}
	for _, i := range rs.Instruments {
		if p := rs.WithoutDust(rs.Blotter.FullPosition(i)); p.Qty != 0 {
			l.openedBy[i] = max(p.Opened, market.StampOf(rs.Now)) // the venue's clock may be ahead
		} else if len(rs.Blotter.In(i)) > 0 || rs.Stored.Get(commit.Targets+i.String()) != nil ||
			rs.Stored.Get(run.OpeningKeys+i.String()) != nil {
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

// inheritsAny reports whether there is or may be such a position. It forgets those that have been
// closed.
func (l *lostExits) inheritsAny(rs *run.State) bool {
	maps.DeleteFunc(l.openedBy, func(i market.Instrument, by market.Timestamp) bool {
		return by != run.Never && rs.Blotter.Position(i) == 0 && len(rs.Blotter.In(i)) == 0
	})
	return len(l.openedBy) > 0
}

// deliverWatched calls OnTimer, and reports the exits that the call has lost.
func (ts *Set) deliverWatched(r orderkey.Root, timer Call) error {
	l, orphan := &ts.lostExits, ts.orphans.running
	// rebuilt is set if the strategy's fields come from replayed bars alone. That excludes a call
	// made before the bars have loaded, which is repeated if it finds its fields empty.
	rebuilt := !ts.store.restored && keepsTimers(ts.run) && ts.run.Trading() && !ts.run.Startup.RunsWithoutBars()
	if !orphan && !rebuilt || !l.inheritsAny(ts.run) {
		return ts.deliver(r, timer)
	}
	suspect := orphan || l.adopted[timer.Key] && ts.cfg.HandlesOrders
	if rebuilt {
		delete(l.adopted, timer.Key)
	}
	changes := ts.exec.WatchExits()
	l.watching = true
	err := ts.deliver(r, timer)
	l.watching = false
	if err == nil && (suspect || len(l.empty) > 0) {
		ts.reportLost(timer.Key, suspect, changes())
	}
	l.empty = nil
	return err
}

// reportLost pages for each position from before the restart that the call of a timer has left
// without an exit. A key that names one instrument does not page for another if the call has
// requested an exit, or while the other's timer is pending. Exits.ReportLostTimer ignores a
// position that is being closed at the market.
func (ts *Set) reportLost(key string, suspect bool, positions []ExitChange) {
	l := &ts.lostExits
	idle := !slices.ContainsFunc(positions, func(p ExitChange) bool { return p.HasNewExit })
	for _, p := range positions {
		i := p.Instrument
		lost := slices.ContainsFunc(l.empty, func(o emptyOrder) bool {
			return o.instrument == i && (suspect || o.side != signed.Side(ts.run.Blotter.Position(i)))
		})
		forAnother := ts.hasSibling(key, i) || !idle && ts.namesAnother(key, i)
		if (lost || suspect && !forAnother) && !p.HasNewExit && l.inherits(ts.run, i) {
			ts.exec.ReportLostTimer(key, i)
		}
	}
}

// namesAnother reports whether key has the symbol of an instrument other than i.
func (ts *Set) namesAnother(key string, i market.Instrument) bool {
	return slices.ContainsFunc(ts.run.Instruments, func(other market.Instrument) bool {
		return other != i && strings.Contains(key, string(other.Symbol()))
	})
}

// hasSibling reports whether key names another instrument, and the same timer is pending for i.
func (ts *Set) hasSibling(key string, i market.Instrument) bool {
	return slices.ContainsFunc(ts.run.Instruments, func(other market.Instrument) bool {
		sibling := strings.ReplaceAll(key, string(other.Symbol()), string(i.Symbol()))
		return sibling != key && ts.Pending(sibling).Due != 0
	})
}
