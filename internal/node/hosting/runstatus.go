package hosting

import (
	"fmt"
	"path"
	"strings"
	"sync"

	"github.com/failshut/failshut/internal/util/advice"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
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

// EndOverflow is the exit reason that operators see for a run that the node has stopped because its
// queue of order events was full. For its supervisor and its exit policy, that exit is orderly.
const EndOverflow = "overflow"

const overflowCause = "its queue of order events overflowed"

// runStatus says whether a strategy that should run does.
type runStatus struct {
	phase  runPhase
	starts int    // that failed in a row
	since  int64  // monotonic time at which it went down
	cause  string // of the latest failure

	failures int   // since an operator last started it, or it went crashMemory without one
	failedAt int64 // monotonic time of the latest
	stableAt int64 // monotonic time from which the present run is stable; 0 if there is none
	unstable instability
	restarts restartStreak // outside a crash loop
}

func (r runStatus) down() bool { return r.phase == runCrashed || r.phase == runFailing }

// downFor returns how long a strategy that is down has been without a run since its last stable one.
func (r runStatus) downFor(now int64) int64 { return r.unstable.downFor + now - r.since }

// at returns r without its instability, if the present run has become stable by now.
func (r runStatus) at(now int64) runStatus {
	if r.stableAt != 0 && now >= r.stableAt {
		r.unstable = instability{}
	}
	return r
}

// afterFailure returns the status after the failure of a run or of a start.
func (r runStatus) afterFailure(cause string, now int64) runStatus {
	r = r.at(now)
	r.stableAt = 0
	switch r.phase {
	case runUnwanted:
		return r
	case runUp:
		r.phase = runCrashed
		r.since = now
		r.unstable.begin(now)
		r.unstable.crashes++
		r.restarts = r.restarts.add(now)
	case runStarting:
		r.phase = runFailing
		r.since = now
		r.starts = 1
	case runCrashed, runFailing:
		r.phase = runFailing
		r.starts++
	}
	if r.unstable.looping() { // the ticket must not outlast the page
		r.restarts = restartStreak{}
	}
	if now-r.failedAt >= int64(crashMemory) {
		r.failures = 0
	}
	r.failures++
	r.failedAt = now
	r.cause = cause
	return r
}

// runTracker follows the outcome of a strategy's runs, whichever supervisor restarts them and
// however often. It is safe for concurrent use.
type runTracker struct {
	mu     sync.Mutex
	status runStatus

	losing     int  // order events that the present run has lost
	overflowed bool // that has ended the latest run
	recount    bool // the next failure is the first since an operator's start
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
func (t *runTracker) started(now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := &t.status
	if r.down() {
		r.unstable.downFor = r.downFor(now)
	}
	if r.phase != runUnwanted {
		r.phase = runUp
		r.starts = 0
	}
}

// ready records that the supervisor has heard of the start. A requested restart does not
// delay the time at which the strategy counts as stable.
func (t *runTracker) ready(now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := &t.status; r.phase == runUp && r.stableAt == 0 {
		r.stableAt = now + int64(stableAfter)
	}
}

// failed records the abnormal end of a run or of a start.
func (t *runTracker) failed(cause string, now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.fail(cause, now)
}

// fail must be called with t.mu held.
func (t *runTracker) fail(cause string, now int64) {
	if t.recount {
		t.status.failures = 0
		t.recount = false
	}
	t.status = t.status.afterFailure(cause, now)
}

// retried records that an operator has started the strategy again.
func (t *runTracker) retried() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.recount = true
}

// lostEvent records an order event that did not fit in the queue of the present run.
func (t *runTracker) lostEvent() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.losing++
}

// exited records the end of a run, after failed if that was abnormal. An overflow is a failure of
// the strategy, although its exit is orderly.
func (t *runTracker) exited(orderly bool, now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.overflowed = t.losing > 0 && orderly
	if t.overflowed {
		t.fail(overflowCause, now)
	}
	if r := &t.status; t.losing > 0 && r.down() {
		r.unstable.begin(now)
		r.unstable.lostEvents += t.losing
	}
	t.losing = 0
}

// charged records that the strategy's supervisor has counted an exit toward its restart limit, and
// whether that has exceeded the limit. It adds only exits that were not failures, such as that of a
// handler which returns actors.ErrDone. The runtime uses those too, so one of them means nothing.
func (t *runTracker) charged(cause string, exceeded bool, now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch r := &t.status; {
	case r.down() || r.phase == runUnwanted:
	case exceeded:
		t.fail(cause, now)
	default:
		r.restarts = r.restarts.add(now)
		r.cause = cause
	}
}

// endedByOverflow reports whether an overflow has ended the latest run.
func (t *runTracker) endedByOverflow() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.overflowed
}

// TrackRuns follows the decisions of the strategies' supervisors. The tree reports each exit to
// ActorEnded first.
func (m *Manager) TrackRuns(d supervision.Decision) {
	sup, child := path.Split(d.Path)
	s := m.byID[strings.TrimSuffix(strings.TrimPrefix(sup, Path+"/"), "/")]
	if s == nil || d.Path != childPath(s.id)+"/"+child {
		return
	}
	now, own := s.System.Mono(), child == strategyChild
	switch {
	case own && d.Kind == supervision.LineReady:
		s.runs.ready(now)
	case own && (d.Kind == supervision.LineExit || d.Kind == supervision.LineFailed || d.Kind == supervision.LineAbandon):
		s.runs.exited(d.Kind != supervision.LineAbandon && d.Reason.Orderly(), now)
	case own && (d.Kind == supervision.LineRestart || d.Kind == supervision.LineEscalate):
		s.runs.charged("its actor exited without an error", d.Kind == supervision.LineEscalate, now)
	case d.Kind == supervision.LineEscalate:
		s.runs.charged(d.Path+" keeps failing", true, now)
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
	case s.retry().GaveUp:
		return "the node gave up " + whyGivenUp(r), r.since
	case s.hungRuns() >= maxHungRuns:
		return hungCause, r.since
	case r.phase == runFailing:
		return fmt.Sprintf("its start failed: %.300s", r.cause), r.since
	default:
		return fmt.Sprintf("it crashed: %.300s", r.cause), r.since
	}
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

// WhyDown returns why a strategy that should run on this node does not and what to do, or "".
func (m *Manager) WhyDown(id string) string {
	if s := m.lookup(id); s != nil {
		if cause, _ := s.whyDown(); cause != "" {
			return advice.Attach(cause, s.failureStep())
		}
	}
	return ""
}
