package supervision

import (
	"context"
	"time"
)

// Phase is a shutdown step, such as cancelling open orders, that runs before any child is stopped.
// A phase that fails or times out does not prevent the next from running.
type Phase struct {
	Name    string
	Timeout time.Duration                   // default 5 s; Infinity disables the timeout
	Run     func(ctx context.Context) error // ctx is cancelled at the timeout; a nil Run succeeds
}

// shutdownProgress tracks the tree's progress through its shutdown phases.
type shutdownProgress struct {
	phases []Phase
	down   bool // the phases have begun
	closed bool // the root has been asked to stop
	next   int
	timer  uint64
	failed bool
}

// beginShutdown disables restarts and starts the first phase.
func (t *treeState) beginShutdown() {
	t.progress.down = true
	t.budget.waiting = nil
	t.freeze("")
	t.nextPhase()
}

// freeze disables restarts in a supervisor and then in its descendants.
func (t *treeState) freeze(path string) {
	s := t.sups[path]
	if s == nil {
		return
	}
	t.route(s, s.Decide(Freeze{}, t.at))
	for _, e := range s.children {
		if e.child.Sub != nil {
			t.freeze(e.path)
		}
	}
}

func (t *treeState) nextPhase() {
	c := &t.progress
	if c.next == len(c.phases) {
		c.closed = true
		t.closeRoot()
		return
	}
	p := c.phases[c.next]
	c.next++
	t.emit(Decision{Kind: LinePhase, Path: p.Name})
	c.timer = 0
	if p.Timeout != Infinity {
		c.timer = t.arm(phaseTimer, Action{Delay: p.Timeout})
	}
	t.out = append(t.out, Action{Do: doPhase, Path: p.Name, Epoch: uint64(c.next), Delay: p.Timeout})
}

// phaseEnded records the result of phase n, counted from 1. It ignores stale results.
func (t *treeState) phaseEnded(n int, reason Reason) {
	c := &t.progress
	if !c.down || c.closed || n != c.next {
		return
	}
	t.disarm(phaseTimer, c.timer)
	c.timer = 0
	p := c.phases[n-1]
	if reason == "" {
		t.emit(Decision{Kind: LinePhaseOK, Path: p.Name})
	} else {
		c.failed = true
		t.emit(Decision{Kind: LinePhaseFailed, Path: p.Name, Reason: reason})
	}
	t.nextPhase()
}

func (t *treeState) phaseTimeout(n uint64) {
	if t.progress.timer != n {
		return
	}
	t.progress.timer = 0
	t.phaseEnded(t.progress.next, TimedOut)
}

// skip abandons the running shutdown phase and skips the remaining ones.
func (t *treeState) skip() {
	c := &t.progress
	if !c.down || c.closed {
		return
	}
	n := c.next
	c.next = len(c.phases)
	c.failed = true
	t.disarm(phaseTimer, c.timer)
	c.timer = 0
	t.emit(Decision{Kind: LinePhaseFailed, Path: c.phases[n-1].Name, Reason: "skipped"})
	t.nextPhase()
}
