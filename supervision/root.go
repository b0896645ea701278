package supervision

import (
	"slices"
	"time"
)

// The values of Result.Code, suitable as process exit codes.
const (
	CodeOrderly = 0  // clean shutdown
	CodeFailed  = 1  // startup failed
	CodePartial = 7  // shut down, but a phase failed or a child did not stop
	CodeTripped = 70 // the root exceeded its restart limit or crashed
)

// rootState tracks the start and stop of the root supervisor, which has no parent to do so.
type rootState struct {
	startTimeout time.Duration
	shutdown     time.Duration

	epoch   uint64
	alive   bool
	started bool
	pending bool // the start request is awaiting its reply
	starter uint64
	late    bool // stopping because startup timed out
	stopper uint64
	stops   bool // stopping because of Tree.Stop
	timer   uint64
}

// start validates the whole spec and starts the root.
func (t *treeState) start(tag uint64) {
	r := &t.root
	if r.alive {
		t.reply(startTree, tag, Answer{Word: "already_started", Epoch: r.epoch})
		return
	}
	if bad := checkTree(t.spec, t.ledger.names); len(bad) > 0 {
		t.reply(startTree, tag, Answer{Word: "bad_spec", At: bad[0].Name, Detail: bad[0].Field})
		return
	}
	t.progress = shutdownProgress{phases: t.progress.phases}
	*r = rootState{startTimeout: r.startTimeout, shutdown: r.shutdown, alive: true, pending: true, starter: tag}
	r.epoch = t.ledger.next("")
	t.emitRoot(LineStart, "")
	t.armRoot(r.startTimeout)
	t.out = append(t.out, Action{Do: DoStart, Epoch: r.epoch, Child: &Child{Name: t.spec.Name, Sub: t.spec}})
}

// rootBegun creates the root supervisor and begins starting its children.
func (t *treeState) rootBegun(epoch uint64) {
	if !t.root.alive || epoch != t.root.epoch || t.sups[""] != nil {
		return
	}
	s := NewState(t.spec, "", epoch, t.ledger, t.budget.size > 0)
	t.add(s)
	t.send(s, Boot{})
}

func (t *treeState) rootUp() {
	t.root.started = true
	t.disarmRoot()
	t.emitRoot(LineStarted, "")
	t.answerStart(Answer{OK: true, Epoch: t.root.epoch})
}

// rootReport handles a root that ends before its State has been created.
func (t *treeState) rootReport(epoch uint64, in Input) {
	if !t.root.alive || epoch != t.root.epoch || t.sups[""] != nil {
		return
	}
	switch in := in.(type) {
	case Ignored:
		t.rootOver()
		t.emitRoot(LineIgnore, "")
		t.answerStart(Answer{OK: true, Ignored: true})
	case Failed:
		t.rootFailed(Failed{Reason: in.Reason})
	case Exited:
		t.rootDown(&Action{Reason: in.Reason})
	}
}

// rootFailed reports a failed startup. It runs no shutdown phases and emits no halt line.
func (t *treeState) rootFailed(f Failed) {
	t.rootOver()
	t.emitRoot(LineFailed, f.Reason)
	if f.Deepest == "" {
		f.Deepest, f.Why = t.spec.Name, f.Reason
	}
	t.unstopped()
	t.answerStart(Answer{Word: "start_failed", At: f.Deepest, Detail: string(f.Why)})
}

// rootDown handles the exit of the root supervisor.
func (t *treeState) rootDown(a *Action) {
	if a.failed.Reason != "" {
		t.rootFailed(a.failed)
		return
	}
	t.emitRoot(LineExit, a.Reason)
	if t.root.late {
		t.rootFailed(Failed{Reason: NotReady})
		return
	}
	t.rootOver()
	t.finish(a.Reason)
}

// finish replies to a stop request or emits the exit code, after the root has exited.
func (t *treeState) finish(reason Reason) {
	t.unstopped()
	r := &t.root
	if r.stops {
		r.stops = false
		t.reply(stopTree, r.stopper, Answer{OK: true})
		return
	}
	if !t.progress.down {
		return
	}
	code := CodeOrderly
	switch {
	case !reason.Orderly():
		code = CodeTripped
	case t.progress.failed || len(t.zombies) > 0:
		code = CodePartial
	}
	d := Decision{Kind: LineHalt, N: code, Reason: reason}
	t.emit(d)
	t.out = append(t.out, Action{Do: doHalt, Line: d})
}

func (t *treeState) rootOver() {
	t.root.alive, t.root.started = false, false
	t.disarmRoot()
}

// stop stops the tree without running the shutdown phases.
func (t *treeState) stop(tag uint64) {
	r := &t.root
	if !r.alive || r.stops || t.progress.down {
		t.reply(stopTree, tag, Answer{Word: "not_running"})
		return
	}
	r.stops, r.stopper, r.late = true, tag, false
	t.answerStart(Answer{Word: "start_failed", At: t.spec.Name, Detail: string(ShutdownEnd)})
	t.closeRoot()
}

// shutdown runs the shutdown phases and stops the tree. The phases are skipped during startup.
func (t *treeState) shutdown() {
	r := &t.root
	switch {
	case !r.alive || r.stops || t.progress.down:
	case r.pending:
		r.late = false
		t.answerStart(Answer{Word: "start_failed", At: t.spec.Name, Detail: string(ShutdownEnd)})
		t.closeRoot()
	case r.started:
		t.beginShutdown()
	}
}

// closeRoot tells the root to stop.
func (t *treeState) closeRoot() {
	t.disarmRoot()
	if t.root.shutdown >= 0 {
		t.armRoot(t.root.shutdown)
	}
	if s := t.sups[""]; s != nil {
		t.send(s, Stop{})
		return
	}
	t.out = append(t.out, Action{Do: DoStop, Epoch: t.root.epoch})
}

// rootTimeout handles the expiry of the tree-wide start or stop timeout.
func (t *treeState) rootTimeout(n uint64) {
	r := &t.root
	if r.timer != n || n == 0 {
		return
	}
	r.timer = 0
	switch {
	case !r.pending: // The stop timed out.
		reason := ShutdownEnd
		if s := t.sups[""]; s != nil && s.reason != "" {
			reason = s.reason
		}
		t.abandon("", r.epoch, causeStop)
		t.rootOver()
		t.finish(reason)
	case t.sups[""] == nil:
		t.abandon("", r.epoch, causeStart)
		t.rootFailed(Failed{Reason: TimedOut})
	case r.late:
		t.abandon("", r.epoch, causeStop)
		t.rootFailed(Failed{Reason: NotReady})
	default:
		r.late = true
		t.emitRoot(LineStop, "")
		t.closeRoot()
	}
}

func (t *treeState) armRoot(d time.Duration) {
	if d > 0 && d != Infinity {
		t.root.timer = t.arm(rootTimer, Action{Delay: d})
	}
}

func (t *treeState) disarmRoot() {
	t.disarm(rootTimer, t.root.timer)
	t.root.timer = 0
}

func (t *treeState) answerStart(a Answer) {
	if t.root.pending {
		t.root.pending = false
		t.reply(startTree, t.root.starter, a)
	}
}

func (t *treeState) reply(v Verb, tag uint64, a Answer) {
	line := Decision{Kind: LineReply, Path: t.spec.Name, Verb: v, Answer: a}
	t.out = append(t.out, Action{Do: DoReply, Tag: tag, Answer: a, Line: line})
}

func (t *treeState) emitRoot(k Kind, reason Reason) {
	t.emit(Decision{Kind: k, Path: t.spec.Name, Epoch: t.root.epoch, Reason: reason})
}

// unstopped emits the list of abandoned children that are still running.
func (t *treeState) unstopped() {
	if len(t.zombies) > 0 {
		t.emit(Decision{Kind: LineUnstopped, Left: slices.Clone(t.zombies)})
	}
}
