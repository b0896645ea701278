package supervision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
)

// treeActor runs a tree. It passes events to treeState, performs the resulting actions and
// publishes snapshots. All supervision rules are in treeState.
type treeActor struct {
	tree  *Tree
	t     *treeState
	hooks *hookTracker
	c     treeTimers

	incarnations  map[Incarnation]*incarnation
	pending       []Input
	ended         []string // paths of children that exited during this Receive
	draw          func() float64
	later         []func()                // hooks and replies to call after the snapshot is published
	requests      map[uint64]request      // pending requests, by tag
	tag           uint64                  // most recent request tag
	exitCallbacks map[string]func(Reason) // exit callbacks from StartChild, by path
	ends          map[string]Reason       // exit reasons seen during this Receive, by path
	restarting    map[string]bool         // paths in exitCallbacks whose child has exited and may restart
	finished      []finishedChild         // children that left the tree during this Receive
	causes        *causes
	boot          bootGate
	down          bool // a child may have stopped permanently during this Receive
	waiting       map[Incarnation]func() error
	serial        uint64
	phase         string // part name of the running shutdown phase
	phaseN        int
	cancel        context.CancelFunc
	over          bool
	result        Result
	decisions     *decisionLog // nil if journaling is disabled
}

// finishedChild is a child that has left the tree, and the class that inherits its counters.
type finishedChild struct {
	path  string
	group actors.Class
}

// wakeup signals that the inbox has items or that a timer has fired.
type wakeup struct {
	fired       bool
	timer       Timer
	grace       Incarnation // a killed child whose grace period has expired
	starting    Incarnation // a child whose Starting method is no longer awaited
	bootExpired bool        // see bootGate
}

func newTreeActor(t *Tree, names Names) *treeActor {
	root := Child{StartTimeout: Infinity, Shutdown: t.o.Shutdown}
	k := &treeActor{
		tree: t, t: newTreeState(&t.spec, root, t.o.Phases, names), draw: t.draw, hooks: newHookTracker(t.o.Events), incarnations: map[Incarnation]*incarnation{},
		requests: map[uint64]request{}, exitCallbacks: map[string]func(Reason){}, ends: map[string]Reason{}, waiting: map[Incarnation]func() error{},
		restarting: map[string]bool{}, causes: newCauses(t.spec.Name), boot: bootGate{retrying: map[string]uint64{}},
	}
	k.t.ledger.onFinish = func(path string) {
		k.finished = append(k.finished, finishedChild{path, actors.Class(k.t.pattern(path))})
	}
	return k
}

// treeTimers is the part of its actors.Context that a treeActor uses.
type treeTimers interface {
	Now() time.Time
	After(key any, d time.Duration, m wakeup)
	Cancel(key any) bool
}

// treeReceiver makes a treeActor an actors.Actor. It is a separate type, which a Tree does not
// refer to, so that importers do not compile its Context; see actors/DESIGN.md on build time.
type treeReceiver struct{ k *treeActor }

// Starting schedules an inbox check, because wake-ups sent before the mailbox opened were rejected.
func (treeReceiver) Starting(c *actors.Context[wakeup]) error {
	c.After("open", 0, wakeup{})
	return nil
}

// Receive processes all pending events in order of arrival.
func (r treeReceiver) Receive(c *actors.Context[wakeup], m wakeup) error {
	k := r.k
	k.c = c
	if m.fired {
		k.decide(Fired{m.timer})
	}
	if in := k.incarnations[m.grace]; in != nil && !in.abandoned {
		k.decide(Hung(m.grace))
	}
	for _, item := range k.tree.take() {
		k.accept(item)
	}
	k.startingTimedOut(k.incarnations[m.starting])
	if m.bootExpired {
		clear(k.boot.retrying)
	}
	k.publish()
	if k.over {
		return actors.ErrDone
	}
	return nil
}

func (k *treeActor) accept(item any) {
	switch item := item.(type) {
	case actors.Exit:
		k.onExit(item)
	case request:
		k.onRequest(item)
	case func():
		k.later = append(k.later, item)
	case startingReturned:
		if k.endWait(k.incarnations[Incarnation(item)]) {
			k.decide(Started(item))
		}
	case runFault:
		k.injectRunFault(item)
	case Input:
		k.decide(item)
	}
}

func (k *treeActor) onRequest(o request) {
	k.tag++
	k.requests[k.tag] = o
	switch in := o.in.(type) {
	case treeStart:
		k.boot.deadline = o.deadline
		k.decide(treeStart{k.tag})
	case treeStop:
		k.decide(treeStop{k.tag})
	case supCall:
		in.call.Tag = k.tag
		k.decide(in)
	}
}

// decide processes one input and any further inputs that its actions produce.
func (k *treeActor) decide(in Input) {
	k.enqueue(in)
	k.run()
}

func (k *treeActor) run() {
	for len(k.pending) > 0 {
		in := k.pending[0]
		k.pending = k.pending[1:]
		at := At{Now: k.c.Now(), Draw: k.draw()}
		k.decisions.before(k.t, at.Now)
		actions := k.t.Decide(in, at)
		k.decisions.after(in, at, actions)
		for _, a := range actions {
			k.perform(a, at.Now)
		}
	}
	k.pending = nil
}

func (k *treeActor) enqueue(in Input) { k.pending = append(k.pending, in) }

func (k *treeActor) perform(a Action, now time.Time) {
	id := Incarnation{a.Path, a.Epoch}
	in := k.incarnations[id]
	switch a.Do {
	case DoStart:
		k.start(a, now)
	case DoOpen:
		k.open(in)
	case DoReady:
		if in != nil {
			in.b.life.Ready()
			in.b.life.Admit()
		}
		k.later = k.hooks.ready(k.later, now, id)
	case DoStop:
		k.stop(in)
	case DoKill:
		k.kill(in)
	case DoAbandon:
		k.abandon(in)
	case DoArm:
		k.c.After(a.Timer, a.Delay, wakeup{fired: true, timer: a.Timer})
	case DoDisarm:
		k.c.Cancel(a.Timer)
	case DoReply:
		k.emit(a.Line, now)
		k.reply(a)
	case DoEmit:
		k.emit(a.Line, now)
	case doPhase:
		k.runPhase(int(a.Epoch))
	case doHalt:
		k.result.Code, k.result.Reason = a.Line.N, a.Line.Reason
	case DoClaim, DoUnclaim, DoUp, DoDone, DoTrip:
	}
}

// emit queues the hooks for a trace line and records its effect on the tree's result.
func (k *treeActor) emit(d Decision, now time.Time) {
	held := len(k.t.budget.waiting)
	k.later = k.hooks.decision(k.later, now, d, held)
	k.causes.follow(d)
	k.logDecision(d)
	switch d.Kind {
	case LinePhaseOK, LinePhaseFailed:
		k.result.Phases = append(k.result.Phases, PhaseResult{d.Path, d.Kind == LinePhaseOK, d.Reason})
		if k.cancel != nil {
			k.cancel()
			k.cancel = nil
		}
	case LineUnstopped:
		k.result.Unstopped = d.Left
	case LineExit, LineFailed, LineIgnore, LineAbandon:
		k.ends[d.Path], k.down = d.Reason, true
	case LineReply, LineEscalate, LinePhase: // A pending restart may have been cancelled.
		k.down = true
	case LineStart, LineStarted, LineReady, LineRefuse, LineStop, LineKill, LineLate, LineRestart, LineBackoff, LineHold,
		LineAutoShutdown, LineHalt:
	}
}

// reply completes the request identified by a.Tag.
func (k *treeActor) reply(a Action) {
	o, ok := k.requests[a.Tag]
	if !ok {
		return
	}
	delete(k.requests, a.Tag)
	switch in := o.in.(type) {
	case treeStart:
		k.result.Code, k.result.Reason = CodeFailed, StartFailed
		if !a.Answer.OK {
			a.Answer.cause = k.causes.blamed[""]
		}
		k.holdBoot(o.done, a.Answer)
		return
	case treeStop:
		k.result.Code, k.result.Reason = CodeOrderly, ShutdownEnd
		if len(k.result.Unstopped) > 0 {
			k.result.Code = CodePartial
		}
	case supCall:
		k.tree.answered(o.kind())
		path := join(in.sup, in.call.Name)
		k.watchExit(path, in.call.Verb, a.Answer, o.gone)
		if a.Answer.Word == "start_failed" {
			a.Answer.cause = k.causes.ended[path]
		}
	}
	if o.done != nil {
		k.later = append(k.later, func() { o.done(a.Answer) })
	}
}

// refuseAll fails the pending requests in order after the tree actor exits, so that every call gets
// exactly one reply.
func (k *treeActor) refuseAll() {
	for _, tag := range slices.Sorted(maps.Keys(k.requests)) {
		k.tree.refuse(k.requests[tag])
	}
	clear(k.requests)
	k.tree.refuse(request{done: k.boot.held})
}

// notifyAllExited calls and removes every registered exit callback.
func (k *treeActor) notifyAllExited(reason Reason) {
	for _, path := range slices.Sorted(maps.Keys(k.exitCallbacks)) {
		gone := k.exitCallbacks[path]
		k.guard(func() { gone(reason) })
	}
	clear(k.exitCallbacks)
}

// watchExit registers the exit callback of a StartChild call. If the child was already running, an
// existing callback takes precedence.
func (k *treeActor) watchExit(path string, verb Verb, a Answer, gone func(Reason)) {
	if verb != StartChild || gone == nil {
		return
	}
	if a.OK || (a.Word == "already_started" && k.exitCallbacks[path] == nil) {
		k.exitCallbacks[path] = gone
	}
}

// publish stores a new snapshot and only then calls hooks and reply callbacks.
func (k *treeActor) publish() {
	k.over = k.t.root.epoch > 0 && !k.t.root.alive
	k.whenUp()
	k.expect()
	k.queueExitCallbacks()
	k.releaseBoot()
	k.causes.endBatch()
	k.result.Err = k.causes.fatal.asError()
	k.reportJournal()
	k.tree.snap.Store(&published{draft: k.t.draft()})
	later := k.later
	k.later = nil
	for _, f := range later {
		k.guard(f)
	}
}

// reportJournal queues the hooks for dropped records and journal failure.
func (k *treeActor) reportJournal() {
	dropped, broke := k.decisions.takeStatus()
	if dropped > 0 && k.tree.o.Events.JournalDropped != nil {
		k.later = append(k.later, func() { k.tree.o.Events.JournalDropped(dropped) })
	}
	if broke != nil {
		k.later = append(k.later, k.tree.journalDead(broke))
	}
}

// guard calls a user callback and logs any panic instead of propagating it.
func (k *treeActor) guard(f func()) {
	defer func() {
		if p := recover(); p != nil {
			k.tree.log().Error("supervision callback panicked", "panic", fmt.Sprint(p))
		}
	}()
	f()
}

// expect informs the actor system which exited children will restart, and which have left the tree.
func (k *treeActor) expect() {
	for _, path := range k.ended {
		k.tree.sys.Expect(actors.Name(path), k.t.active(path))
	}
	k.ended = k.ended[:0]
	for _, c := range k.finished {
		if !k.t.active(c.path) {
			k.tree.sys.Forget(actors.Name(c.path), c.group)
		}
	}
	k.finished = nil
}

// queueExitCallbacks queues the exit callbacks of the children that will not restart. It examines
// only children that have exited, so that its cost does not depend on how many are running.
func (k *treeActor) queueExitCallbacks() {
	if !k.down {
		return
	}
	k.down = false
	for path := range k.ends {
		if k.exitCallbacks[path] != nil {
			k.restarting[path] = true
		}
	}
	exited := slices.Sorted(maps.Keys(k.restarting))
	k.restarting = map[string]bool{}
	for _, path := range exited {
		if k.t.active(path) {
			if !k.t.child(path).alive {
				k.restarting[path] = true
			}
			continue
		}
		// Without a reason, the child stopped together with its supervisor.
		gone, reason := k.exitCallbacks[path], cmp.Or(k.ends[path], ShutdownEnd)
		delete(k.exitCallbacks, path)
		k.later = append(k.later, func() { gone(reason) })
	}
	k.ends = map[string]Reason{} // A cleared map would keep the size of the largest batch.
}

// whenUp sends the WhenUp messages of children whose supervisor has started. It retries shortly if
// a mailbox is full or not yet open.
func (k *treeActor) whenUp() {
	byPath := func(a, b Incarnation) int { return cmp.Compare(a.Path, b.Path) }
	for _, id := range slices.SortedFunc(maps.Keys(k.waiting), byPath) {
		if s := k.t.parent(id.Path); s == nil || s.lifecycle != up {
			continue
		}
		err := k.waiting[id]()
		if errors.Is(err, actors.ErrSuspended) || errors.Is(err, actors.ErrFull) {
			k.c.After("up", time.Millisecond, wakeup{})
			continue
		}
		delete(k.waiting, id)
	}
}

// inOrder returns the incarnations in start order.
func (k *treeActor) inOrder() []*incarnation {
	return slices.SortedFunc(maps.Values(k.incarnations), func(a, b *incarnation) int { return cmp.Compare(a.serial, b.serial) })
}
