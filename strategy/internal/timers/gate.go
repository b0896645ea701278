package timers

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file decides when a timer waits for the risk gate. A timer fires once, so orders that the
// gate refuses would be lost.

// openingGrace is how long a restriction delays a late call if some instrument can trade. An
// account is REDUCE_ONLY for a moment while it opens, and several accounts open one after another.
const openingGrace = 2 * time.Second

// awaitsGate reports whether t is due but has to wait, because its orders would be refused. It
// waits only within its session, and for a kill switch only if it is a late call after a start.
func (ts *Set) awaitsGate(t *SessionTimer) bool {
	// t can wait if it was due during the downtime (missed), or if it is due now and its session
	// has opened (due). A venue that trades on history never makes it wait.
	missed := ts.missedAtStart(t)
	due := sessionsAwaitGate(ts.run) && t.Due <= market.StampOf(ts.run.Now) && !ts.run.Now.Before(t.session.Open)
	if !missed && !due || ts.run.OnHistory() {
		return false
	}
	if !ts.run.Now.Before(t.end) { // after downtime, it can wait in the session of the start
		s := t.calendar.Next(ts.run.StartTime().Time())
		if !missed || ts.run.Now.Before(s.Open) || !ts.run.Now.Before(s.End()) {
			return false
		}
	}
	// The zero instrument asks for the gate of the whole strategy. CodeTripped is the kill switch.
	g := ts.run.Config.Gate(market.Instrument{})
	return (missed || g.Why != risk.CodeTripped) && ts.blocks(&g)
}

// blocks reports whether the gate, in state g, would refuse the orders of a timer. A gate that is
// not open counts for openingGrace, and after that only if no instrument can even be reduced.
func (ts *Set) blocks(g *run.Gate) bool {
	trades := func(i market.Instrument) bool {
		mode := ts.run.Config.Gate(i).Mode
		return mode == risk.Open || mode == risk.ReduceOnly
	}
	return g.Mode != risk.Open &&
		(ts.run.Now.Sub(g.Since) < openingGrace || !slices.ContainsFunc(ts.run.Configured(), trades))
}

// gateAdmitsLate reports whether a late timer has no reason to wait for the gate. It does not wait
// for a kill switch.
func (ts *Set) gateAdmitsLate() bool {
	g := ts.run.Config.Gate(market.Instrument{})
	return g.Why == risk.CodeTripped || !ts.blocks(&g)
}

// awaitsReset reports whether plain timers wait for an operator to reset a suspended strategy whose
// state has been recovered. Otherwise a sequence of timers would spend its steps on refused orders.
func (ts *Set) awaitsReset() bool {
	ts.store.held = ts.store.held && ts.run.Config.Gate(market.Instrument{}).Mode != risk.Open
	return ts.store.held
}
