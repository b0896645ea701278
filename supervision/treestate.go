package supervision

import (
	"cmp"
	"slices"
)

// treeState is the state machine of a whole tree: its supervisors, epochs, restart budget, shutdown
// phases and abandoned children. Each input propagates through all affected supervisors, in FIFO
// order, before the next is accepted. Test scripts and Tree both use it.
type treeState struct {
	spec     *Spec
	root     rootState
	ledger   *Ledger
	sups     map[string]*State // by path; "" is the root
	budget   budget
	progress shutdownProgress

	views views // snapshots of sups

	queue   []routed
	zombies []Incarnation // abandoned children that are still running, oldest first
	tripped Reason
	timer   uint64

	at  At
	out []Action
}

// routed is an input addressed to a supervisor.
type routed struct {
	sup   string
	epoch uint64
	in    Input
}

// Inputs that apply to the tree as a whole.
type (
	treeStart    struct{ tag uint64 }
	treeStop     struct{ tag uint64 }
	treeShutdown struct{}
	treeSkip     struct{}
	phaseEnded   struct {
		n      int
		reason Reason // "" means success
	}
	supCall struct {
		sup  string
		call Call
	}
	supCrash struct{ path string }
)

func (treeStart) input()    {}
func (treeStop) input()     {}
func (treeShutdown) input() {}
func (treeSkip) input()     {}
func (phaseEnded) input()   {}
func (supCall) input()      {}
func (supCrash) input()     {}

// newTreeState returns a tree that has not started. It uses only the StartTimeout and Shutdown of
// root, as tree-wide timeouts.
func newTreeState(spec *Spec, root Child, phases []Phase, names Names) *treeState {
	t := &treeState{spec: spec, ledger: NewLedger(names), sups: map[string]*State{}}
	t.root.startTimeout, t.root.shutdown = root.StartTimeout, root.Shutdown
	t.budget = budget{size: spec.Budget.Starts, within: spec.Budget.Within}
	t.progress.phases = phases
	t.ledger.owner[spec.Name] = noOwner
	t.ledger.claimSpec(spec, "")
	return t
}

// Decide applies one input, propagates it between supervisors and returns the actions to perform.
// The slice is valid until the next call.
func (t *treeState) Decide(in Input, at At) []Action {
	t.at, t.out = at, t.out[:0]
	t.accept(in)
	for len(t.queue) > 0 {
		m := t.queue[0]
		t.queue = t.queue[1:]
		t.deliver(m)
	}
	t.queue = nil
	return t.out
}

// accept routes an input to its handler.
func (t *treeState) accept(in Input) {
	switch in := in.(type) {
	case treeStart:
		t.start(in.tag)
	case treeStop:
		t.stop(in.tag)
	case treeShutdown:
		t.shutdown()
	case treeSkip:
		t.skip()
	case phaseEnded:
		t.phaseEnded(in.n, in.reason)
	case supCall:
		t.call(in)
	case supCrash:
		if s := t.sups[in.path]; s != nil {
			t.send(s, Crash{})
		}
	case Fired:
		t.fired(in.Timer)
	case Started:
		t.started(in)
	case Ready:
		t.report(in.Path, in.Epoch, in)
	case Ignored:
		t.report(in.Path, in.Epoch, in)
	case Failed:
		t.report(in.Path, in.Epoch, in)
	case Exited:
		t.report(in.Path, in.Epoch, in)
	case Ending:
		t.report(in.Path, in.Epoch, in)
	case Hung:
		t.report(in.Path, in.Epoch, in)
	}
}

func (t *treeState) send(s *State, in Input) {
	t.queue = append(t.queue, routed{s.path, s.epoch, in})
}

func (t *treeState) deliver(m routed) {
	s := t.sups[m.sup]
	if s == nil || s.epoch != m.epoch {
		return
	}
	t.route(s, s.Decide(m.in, t.at))
	if t.tripped != "" {
		t.tripped = ""
		t.beginShutdown()
	}
}

// route handles the actions that are internal to the tree and outputs the rest.
func (t *treeState) route(s *State, actions []Action) {
	t.views.touch(s.path)
	for i := range actions {
		a := &actions[i]
		switch a.Do {
		case DoStop:
			if below := t.sups[a.Path]; below != nil && below.epoch == a.Epoch {
				t.send(below, Stop{})
				continue
			}
			t.out = append(t.out, *a)
		case DoAbandon:
			t.abandon(a.Path, a.Epoch, a.Reason)
		case DoClaim:
			t.claim(s, a.Path)
		case DoUnclaim:
			t.budget.forget(a.Path)
		case DoUp:
			t.isUp(s)
		case DoDone:
			t.isDown(s, a)
		case DoTrip:
			t.tripped = a.Reason
		case DoStart, DoOpen, DoReady, DoKill, DoArm, DoDisarm, DoReply, DoEmit, doPhase, doHalt:
			t.out = append(t.out, *a)
		}
	}
}

func (t *treeState) isUp(s *State) {
	if s.path == "" {
		t.rootUp()
		return
	}
	if p := t.parent(s.path); p != nil {
		t.send(p, Started{s.path, s.epoch})
	}
}

// add registers a running supervisor.
func (t *treeState) add(s *State) {
	t.sups[s.path] = s
	t.views.touch(s.path)
}

// remove unregisters a supervisor that has ended. Its dynamic children end with it, and so do all
// children of a dynamic subtree.
func (t *treeState) remove(s *State) {
	dynamic := t.pattern(s.path) != s.path
	for _, e := range s.children {
		if dynamic || e.dynamic {
			t.ledger.finish(e.path)
		}
	}
	delete(t.sups, s.path)
	t.views.touch(s.path)
}

func byPath(a, b *State) int { return cmp.Compare(a.path, b.path) }

func (t *treeState) isDown(s *State, a *Action) {
	t.remove(s)
	if s.path == "" {
		t.rootDown(a)
		return
	}
	p := t.parent(s.path)
	switch {
	case p == nil:
	case a.failed.Reason != "":
		t.send(p, a.failed)
	default:
		t.send(p, Exited{s.path, s.epoch, a.Reason})
	}
}

// started creates the State of a child supervisor, or reports a worker's start to its parent.
func (t *treeState) started(in Started) {
	if in.Path == "" {
		t.rootBegun(in.Epoch)
		return
	}
	p := t.parent(in.Path)
	if p == nil {
		return
	}
	e := p.live(in.Path, in.Epoch)
	switch {
	case e == nil || e.child.Sub == nil:
		t.report(in.Path, in.Epoch, in)
	case t.sups[in.Path] != nil:
	case e.status != Starting:
		t.send(p, Exited{in.Path, in.Epoch, ShutdownEnd})
	default:
		t.route(p, p.Decide(Begun(in), t.at))
		s := NewState(e.child.Sub, in.Path, in.Epoch, t.ledger, t.budget.size > 0 && !e.child.auxiliary())
		t.add(s)
		t.send(s, Boot{})
	}
}

// report forwards an input about a child to its supervisor. The exit of an abandoned child is only
// traced, as LineLate.
func (t *treeState) report(path string, epoch uint64, in Input) {
	if i := t.zombie(path, epoch); i >= 0 {
		switch in.(type) {
		case Exited, Failed, Ignored:
			t.zombies = append(t.zombies[:i:i], t.zombies[i+1:]...)
			t.emit(Decision{Kind: LineLate, Path: path, Epoch: epoch})
		}
		return
	}
	if path == "" {
		t.rootReport(epoch, in)
		return
	}
	if p := t.parent(path); p != nil && t.sups[path] == nil {
		t.send(p, in)
	}
}

func (t *treeState) zombie(path string, epoch uint64) int {
	return slices.IndexFunc(t.zombies, func(z Incarnation) bool { return z.Path == path && z.Epoch == epoch })
}

// abandon abandons a child and its descendants, deepest first and in reverse start order. An
// abandoned supervisor's pending calls fail, and its timers and budget requests are cancelled.
func (t *treeState) abandon(path string, epoch uint64, cause Reason) {
	if s := t.sups[path]; s != nil && s.epoch == epoch {
		t.route(s, s.cancelPending())
		for _, e := range slices.Backward(s.children) {
			if e.alive {
				t.abandon(e.path, e.epoch, causeParent)
			}
		}
		t.remove(s)
	}
	t.emit(Decision{Kind: LineAbandon, Path: t.name(path), Epoch: epoch, Reason: cause})
	if path != "" {
		t.zombies = append(t.zombies, Incarnation{path, epoch})
	}
	t.out = append(t.out, Action{Do: DoAbandon, Path: path, Epoch: epoch, Reason: cause})
}

func (t *treeState) call(in supCall) {
	if s := t.sups[in.sup]; s != nil {
		t.send(s, in.call)
		return
	}
	a := Answer{Word: "not_running"}
	line := Decision{Kind: LineReply, Path: join(in.sup, in.call.Name), Verb: in.call.Verb, Answer: a}
	t.out = append(t.out, Action{Do: DoReply, Tag: in.call.Tag, Answer: a, Line: line})
}

func (t *treeState) fired(timer Timer) {
	switch timer.Kind {
	case rootTimer:
		t.rootTimeout(timer.N)
	case budgetTimer:
		t.releaseSlot()
	case phaseTimer:
		t.phaseTimeout(timer.N)
	case startTimer, stopTimer, waitTimer:
		if s := t.sups[timer.Sup]; s != nil && s.epoch == timer.Epoch {
			t.send(s, Fired{timer})
		}
	}
}

// arm starts a tree-level timer.
func (t *treeState) arm(kind TimerKind, a Action) uint64 {
	t.timer++
	a.Do, a.Timer = DoArm, Timer{Kind: kind, N: t.timer}
	t.out = append(t.out, a)
	return t.timer
}

func (t *treeState) disarm(kind TimerKind, n uint64) {
	if n != 0 {
		t.out = append(t.out, Action{Do: DoDisarm, Timer: Timer{Kind: kind, N: n}})
	}
}

func (t *treeState) emit(d Decision) { t.out = append(t.out, Action{Do: DoEmit, Line: d}) }

// parent returns the supervisor of path, or nil if it is not running.
func (t *treeState) parent(path string) *State { return t.sups[parentOf(path)] }

// child returns the entry at path, or nil.
func (t *treeState) child(path string) *entry {
	if p := t.parent(path); p != nil {
		return p.index[path]
	}
	return nil
}

// pattern returns path with "*" in place of the name of each dynamic child.
func (t *treeState) pattern(path string) string {
	e := t.child(path)
	switch {
	case e == nil || path == "":
		return path
	case e.dynamic:
		return join(t.pattern(parentOf(path)), "*")
	}
	return join(t.pattern(parentOf(path)), e.name)
}

// active reports whether the child at path is running or will be started automatically.
func (t *treeState) active(path string) bool {
	e := t.child(path)
	return e != nil && e.status.active()
}

// name returns path for use in trace lines, or the root's name if path is empty.
func (t *treeState) name(path string) string {
	return cmp.Or(path, t.spec.Name)
}
