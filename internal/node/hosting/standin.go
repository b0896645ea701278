package hosting

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/node/childspec"
	"github.com/failshut/failshut/internal/node/targets"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

// A stand-in runs the brackets and the waiting exits of a strategy that is down, or that the node
// has stopped after crashes. It is the strategy runtime without the user's code. It commits and
// acknowledges nothing, so the returning strategy gets the stand-in's fills as missed events.
//
// This file decides when a stand-in runs. standin_run.go connects it to the accounts.

const (
	// standInAfter leaves an ordinary restart to the strategy, whose missed events may change its exits.
	standInAfter = 10 * time.Second
	standInPoll  = 100 * time.Millisecond
)

// standIn holds the stand-in of one strategy. It is safe for concurrent use.
type standIn struct {
	name  string // in the supervision tree; empty in a backtest, which has no stand-ins
	actor actors.Name

	// mu is held while the run sends a request. None can therefore follow retire, and the next recall
	// of the strategy includes them all.
	mu         sync.Mutex
	run        atomic.Pointer[standInRun] // nil if there is none, or it is retired
	retired    atomic.Bool                // the roster has yet to stop the actor
	listed     atomic.Bool                // the roster's latest children include it
	hasTargets atomic.Bool                // the supervisor gave up, and the waiting targets were left to it
}

// nameStandIns gives each strategy's stand-in a name that no other child has.
func (m *Manager) nameStandIns() {
	for _, s := range m.all {
		name := fmt.Sprintf("%.48s.stand-in", s.id) // a child's name has at most 64 bytes
		for n := 2; m.byID[name] != nil || m.byStandIn[name] != nil; n++ {
			name = fmt.Sprintf("%.48s.stand-in-%d", s.id, n)
		}
		s.standIn.name = name
		s.standIn.actor = actors.Name(childPath(name))
		m.byStandIn[name] = s
	}
}

func (s *hostedStrategy) standInChild() supervision.Child {
	c := supervision.DefaultChild(s.standIn.name, func(_ context.Context, b *supervision.StartContext) error {
		return s.startStandIn(b)
	})
	c.Class = supervision.StrategyClass
	c.StartTimeout = supervision.Infinity
	return childspec.WithTimeouts(c, s.Plan.Supervision.Shutdown.Strategy, s.Plan.Supervision.Watchdogs.Strategy)
}

// mayHaveStandIn reports whether a stand-in would have anything to do here, if the strategy stays
// down.
func (s *hostedStrategy) mayHaveStandIn() bool {
	_, byOperator := s.stoppedBy()
	holds := func(a Account) bool { return a.HoldsPosition(s.name) }
	return s.standIn.name != "" && !byOperator && s.granted() && !s.Host.Stopping() &&
		(s.standIn.run.Load() != nil || slices.ContainsFunc(s.accounts, holds))
}

// needsStandIn reports whether the stand-in should run now. Once it does, it runs until the
// strategy starts again.
func (s *hostedStrategy) needsStandIn() bool {
	byNode, _ := s.stoppedBy()
	due := byNode || s.standIn.run.Load() != nil || s.outlastsRestart()
	return due && s.pauses.Load() == 0 && !s.exit.alive() && s.mayHaveStandIn()
}

// outlastsRestart reports whether the strategy is down, and no ordinary restart is expected to run
// its exits.
func (s *hostedStrategy) outlastsRestart() bool {
	r := s.runs.get()
	return r.down() && (r.unstable.looping() || r.downFor(s.System.Mono()) >= int64(standInAfter) || s.retry().GaveUp)
}

// standInWanted is Manager.Wanted for the stand-in.
func (s *hostedStrategy) standInWanted() bool {
	wanted := s.needsStandIn() && !slices.ContainsFunc(s.accounts, func(a Account) bool { return !a.MayRun() })
	byNode, _ := s.stoppedBy()
	// A run that began before the node stopped the strategy has the wrong routes, and is replaced.
	if r := s.standIn.run.Load(); r != nil && (!wanted || byNode && !r.underStop) {
		s.retireStandIn()
	}
	if s.standIn.retired.Swap(false) { // the next refresh starts another
		s.Host.RefreshRoster()
		wanted = false
	}
	s.standIn.listed.Store(wanted)
	return wanted
}

// ReviewStandIns refreshes the roster if a stand-in has to start or stop. Only one goroutine may
// call it at a time.
func (m *Manager) ReviewStandIns(now int64) {
	if now < m.standInsDue || len(m.byStandIn) == 0 {
		return
	}
	m.standInsDue = now + int64(standInPoll)
	for _, s := range m.all {
		if s.standIn.hasTargets.Load() && (s.exit.alive() || !s.mayHaveStandIn()) {
			s.dropStandInTargets()
		}
	}
	if slices.ContainsFunc(m.all, func(s *hostedStrategy) bool { return s.needsStandIn() != s.standIn.listed.Load() }) {
		m.env.Host.RefreshRoster()
	}
}

// dropStandInTargets gives up the targets that were left to a stand-in, unless the strategy has
// returned.
func (s *hostedStrategy) dropStandInTargets() {
	if s.standIn.hasTargets.Swap(false) && !s.exit.alive() {
		s.giveUpTargets()
	}
}

// admitStandIn makes r the current run, unless the strategy has begun to start. That start sets its
// fence before it calls retireStandIn, so one of the two sees the other.
func (s *hostedStrategy) admitStandIn(r *standInRun, begin func()) bool {
	in := &s.standIn
	in.mu.Lock()
	defer in.mu.Unlock()
	if s.exit.alive() || s.pauses.Load() > 0 {
		in.retired.Store(true)
		s.Host.RefreshRoster()
		return false
	}
	begin()
	in.run.Store(r)
	s.keptExits.standInBegan()
	return true
}

// retireStandIn ends the stand-in's run at once, and reports whether there was one. The roster
// starts another if the strategy still needs it.
func (s *hostedStrategy) retireStandIn() bool {
	in := &s.standIn
	in.mu.Lock()
	defer in.mu.Unlock()
	r := in.run.Swap(nil)
	if r == nil {
		return false
	}
	switch _, byOperator := s.stoppedBy(); {
	case !s.granted():
		s.endRun(r.after, targets.Moved)
	case byOperator:
		s.Targets.End(s.id, math.MaxUint64, targets.Stopped)
	default:
		s.endRun(r.after, targets.Failed)
	}
	in.retired.Store(true)
	s.Host.RefreshRoster()
	return true
}

// standInManagesBrackets reports whether the stand-in manages the strategy's brackets; see
// ManagesBrackets.
func (s *hostedStrategy) standInManagesBrackets() bool {
	r := s.standIn.run.Load()
	return r != nil && isActive(r.fence, s.Now().Mono-r.begunAt)
}

// sendToStandIn passes an order event to the stand-in, if there is one. It reports whether to
// withhold the event from the strategy, whose backlog would fill with the refusals of a retried
// exit.
func (s *hostedStrategy) sendToStandIn(from market.Account, e *orders.Event) (withhold bool) {
	r := s.standIn.run.Load()
	if r == nil {
		return false
	}
	if errors.Is(r.stream.send(from, e), actors.ErrFull) {
		s.retireStandIn()
	}
	return e.Kind == orders.EventRefused && e.Fingerprint() == 0 || e.Kind == orders.EventRepeated
}

// crashExemption returns the exemption from the node's own stop of a strategy, or nil if there is
// no such stop. It is also nil while positions are in doubt, because the order manager trusts an
// exempt order as it does an operator's.
func (s *hostedStrategy) crashExemption(a Account) *risk.Exemption {
	stops := slices.DeleteFunc(StopLatches(s.Risk, s.name), func(l risk.Latch) bool { return !IsCrashStop(l) })
	if len(stops) == 0 || a.LacksRecords() {
		return nil
	}
	return s.Risk.ExemptFrom(stops...)
}
