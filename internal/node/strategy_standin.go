package node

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
// This file decides when a stand-in runs. strategy_standinrun.go connects it to the node.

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
	mu       sync.Mutex
	run      atomic.Pointer[standInRun] // nil if there is none, or it is retired
	retired  atomic.Bool                // the roster has yet to stop the actor
	listed   atomic.Bool                // the roster's latest children include it
	expected atomic.Bool                // the waiting targets of a strategy that was given up on were left to it
	ran      keepReason                 // since the strategy was last ready
}

// nameStandIns gives each strategy's stand-in a name that no other child has.
func (ss *strategies) nameStandIns() {
	for _, s := range ss.all {
		name := fmt.Sprintf("%.48s.stand-in", s.id) // a child's name has at most 64 bytes
		for n := 2; ss.byID[name] != nil || ss.byStandIn[name] != nil; n++ {
			name = fmt.Sprintf("%.48s.stand-in-%d", s.id, n)
		}
		s.standIn.name = name
		s.standIn.actor = ActorPath(StrategiesPath, name)
		ss.byStandIn[name] = s
	}
}

func (s *hostedStrategy) standInChild() supervision.Child {
	c := supervision.DefaultChild(s.standIn.name, func(_ context.Context, b *supervision.StartContext) error {
		return s.startStandIn(b)
	})
	c.Class = supervision.StrategyClass
	c.StartTimeout = supervision.Infinity
	return timed(c, s.plan.Supervision.Shutdown.Strategy, s.plan.Supervision.Watchdogs.Strategy)
}

// stoppedBy reports who has stopped the strategy. Both may have.
func (s *hostedStrategy) stoppedBy() (node, operator bool) {
	for _, l := range stopsOf(s.risk, s.name) {
		node = node || l.By == ByCrash
		operator = operator || l.By != ByCrash
	}
	return node, operator
}

// mayHaveStandIn reports whether a stand-in would have anything to do here, if the strategy stays down.
func (s *hostedStrategy) mayHaveStandIn() bool {
	_, byOperator := s.stoppedBy()
	holds := func(a strategyAccount) bool { return a.holdsPosition(s.name) }
	return s.standIn.name != "" && !byOperator && s.granted() && !s.stopping() &&
		(s.standIn.run.Load() != nil || slices.ContainsFunc(s.accounts, holds))
}

// needsStandIn reports whether the stand-in should run now. Once it does, it runs until the
// strategy starts again.
func (s *hostedStrategy) needsStandIn() bool {
	byNode, _ := s.stoppedBy()
	r := s.runs.get()
	due := byNode || s.standIn.run.Load() != nil || r.down() && s.sys.Mono()-r.since >= int64(standInAfter)
	return due && s.pauses.Load() == 0 && !s.exit.alive() && s.mayHaveStandIn()
}

// standInWanted is strategies.wanted for the stand-in.
func (s *hostedStrategy) standInWanted() bool {
	wanted := s.needsStandIn() && !slices.ContainsFunc(s.accounts, func(a strategyAccount) bool { return !a.mayRun() })
	byNode, _ := s.stoppedBy()
	if r := s.standIn.run.Load(); r != nil && (!wanted || byNode && !r.underStop) {
		s.retireStandIn()
	}
	if s.standIn.retired.Swap(false) { // the next refresh starts another
		s.host.refreshRosters()
		wanted = false
	}
	s.standIn.listed.Store(wanted)
	return wanted
}

// reviewStandIns refreshes the roster if a stand-in has to start or stop. Only one goroutine may
// call it at a time.
func (ss *strategies) reviewStandIns(now int64) {
	if now < ss.standInsDue || len(ss.byStandIn) == 0 {
		return
	}
	ss.standInsDue = now + int64(standInPoll)
	for _, s := range ss.all {
		if s.standIn.expected.Load() && (s.exit.alive() || !s.mayHaveStandIn()) {
			s.endExpectation()
		}
	}
	if slices.ContainsFunc(ss.all, func(s *hostedStrategy) bool { return s.needsStandIn() != s.standIn.listed.Load() }) {
		ss.shared.host.refreshRosters()
	}
}

// endExpectation gives up the targets that were left to a stand-in, unless the strategy has returned.
func (s *hostedStrategy) endExpectation() {
	if s.standIn.expected.Swap(false) && !s.exit.alive() {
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
		s.host.refreshRosters()
		return false
	}
	begin()
	in.run.Store(r)
	in.ran.begin()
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
		s.targets.End(s.id, math.MaxUint64, targets.Stopped)
	default:
		s.endRun(r.after, targets.Failed)
	}
	in.retired.Store(true)
	s.host.refreshRosters()
	return true
}

// standInManages reports whether the stand-in manages the strategy's brackets; see isRunning.
func (s *hostedStrategy) standInManages() bool {
	r := s.standIn.run.Load()
	return r != nil && manages(r.fence, s.now().Mono-r.begunAt)
}

// tellStandIn passes an order event to the stand-in, if there is one. It reports whether the event
// is of no use to the strategy, whose backlog would fill with the refusals of a retried exit.
func (s *hostedStrategy) tellStandIn(from market.Account, e *orders.Event) (private bool) {
	r := s.standIn.run.Load()
	if r == nil {
		return false
	}
	if errors.Is(r.stream.send(from, e), actors.ErrFull) {
		s.retireStandIn()
	}
	return e.Kind == orders.EventRefused && e.Fingerprint() == 0 || e.Kind == orders.EventRepeated
}

// attendsExits reports whether a strategy's resting exits are its stand-in's, so that the exit
// policy does not cancel them. That lasts until the strategy is ready, because its start may fail.
func (ss *strategies) attendsExits(a market.Account, name string) bool {
	s := ss.in(a, name)
	if s == nil {
		return false
	}
	byNode, _ := s.stoppedBy()
	return byNode || s.standIn.ran.holds(s.now().Mono)
}

// crashExemption returns the exemption from the node's own stop of a strategy, or nil if there is no
// such stop. It is also nil while positions are in doubt, because the order manager trusts an
// exempt order as it does an operator's.
func (s *hostedStrategy) crashExemption(a strategyAccount) *risk.Exemption {
	stops := slices.DeleteFunc(stopsOf(s.risk, s.name), func(l risk.Latch) bool { return !isCrashStop(l) })
	if len(stops) == 0 || a.LacksRecords() {
		return nil
	}
	return s.risk.ExemptFrom(stops...)
}
