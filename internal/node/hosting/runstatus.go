package hosting

import (
	"fmt"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/market"
)

// unfitAfterStarts is the number of failed starts in a row after which another node may try.
const unfitAfterStarts = 2

type runPhase uint8

const (
	runUnwanted runPhase = iota // its accounts are elsewhere, or it is stopped
	runStarting                 // it should run, and has neither started nor failed yet
	runUp
	runCrashed // it failed after it had started
	runFailing // its latest start failed
)

// runStatus says whether a strategy that should run does.
type runStatus struct {
	phase  runPhase
	starts int    // that failed in a row
	since  int64  // monotonic time at which it went down
	cause  string // of the latest failure
}

func (r runStatus) down() bool { return r.phase == runCrashed || r.phase == runFailing }

// runTracker follows the outcome of a strategy's runs, whichever supervisor restarts them and
// however often. It is safe for concurrent use.
type runTracker struct {
	mu     sync.Mutex
	status runStatus
}

func (t *runTracker) get() runStatus {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.status
}

// expect records whether the strategy should run.
func (t *runTracker) expect(wanted bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case !wanted:
		t.status = runStatus{}
	case t.status.phase == runUnwanted:
		t.status.phase = runStarting
	}
}

// started records that OnStart has returned.
func (t *runTracker) started() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.status.phase != runUnwanted {
		t.status = runStatus{phase: runUp}
	}
}

// failed records the abnormal end of a run or of a start.
func (t *runTracker) failed(cause string, now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch r := t.status; r.phase {
	case runUnwanted:
	case runUp:
		t.status = runStatus{phase: runCrashed, since: now, cause: cause}
	case runStarting:
		t.status = runStatus{phase: runFailing, starts: 1, since: now, cause: cause}
	case runCrashed, runFailing:
		t.status = runStatus{phase: runFailing, starts: r.starts + 1, since: r.since, cause: cause}
	}
}

// shouldRun reports whether the strategy's accounts are this node's, and it is neither stopped nor
// dormant.
func (s *hostedStrategy) shouldRun() bool {
	return s.granted() && !s.dormant() && len(StopLatches(s.Risk, s.name)) == 0
}

// whyDown returns why and since when a strategy that should run does not, or "".
func (s *hostedStrategy) whyDown() (cause string, since int64) {
	switch r := s.runs.get(); {
	case !r.down():
		return "", 0
	case s.hungRuns() >= maxHungRuns:
		return hungCause, r.since
	case r.phase == runFailing:
		return fmt.Sprintf("its start failed: %.300s", r.cause), r.since
	default:
		return fmt.Sprintf("it crashed: %.300s", r.cause), r.since
	}
}

// downProblems returns a problem for each strategy that should run and does not.
func (m *Manager) downProblems() (out []telemetry.Problem) {
	for _, s := range m.all {
		if cause, since := s.whyDown(); cause != "" {
			out = append(out, telemetry.Problem{
				Topic: telemetry.Topic{Kind: telemetry.StrategyDown, Account: s.spec.Account, Strategy: s.name},
				Age:   time.Duration(s.System.Mono() - since), Cause: cause,
			})
		}
	}
	return out
}

// Unstarted returns the strategies of an account that keep failing to start, and whether any has
// yet to start. A crash after the start does not count: it would follow the account to the next
// node.
func (m *Manager) Unstarted(a market.Account) (failing []string, pending bool) {
	for _, s := range m.all {
		r := s.runs.get()
		if r.phase == runUp || r.phase == runCrashed || !s.spec.Trades(a) || !s.shouldRun() {
			continue
		}
		pending = true
		if r.starts >= unfitAfterStarts {
			failing = append(failing, s.name)
		}
	}
	return failing, pending
}

// WhyDown returns why a strategy that should run on this node does not, or "".
func (m *Manager) WhyDown(id string) (cause string) {
	if s := m.lookup(id); s != nil {
		cause, _ = s.whyDown()
	}
	return cause
}
