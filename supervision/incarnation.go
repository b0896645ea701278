package supervision

import (
	"cmp"
	"errors"
	"time"

	"github.com/failshut/failshut/actors"
)

// incarnation is the tree actor's record of one run of a worker. A worker's parts are its Start
// function, actor and Run functions.
type incarnation struct {
	id        Incarnation
	b         *StartContext
	serial    uint64
	began     time.Time
	stopping  bool
	draining  bool // it is stopping, but its context is not cancelled until its mailbox is empty
	killed    bool
	abandoned bool
	logged    bool     // see logDiscarded
	awaited   bool     // its Start function has returned, but not its actor's Starting method
	cleaning  bool     // the exit of its cleanupPart has not been received
	failure   *failure // of the first part that failed
	exits     int      // number of part exits received
	own       bool     // exiting without a stop request, so the first reason is final
	first     Reason   // exit reason of the first part to exit
	final     Input    // input to report after the last part exits; nil means Exited
}

// start launches a worker. A supervisor exists only in treeState, so there is nothing to launch for
// it.
func (k *treeActor) start(a Action, now time.Time) {
	if a.Child.Sub != nil {
		k.enqueue(Started{a.Path, a.Epoch})
		return
	}
	life, err := k.tree.sys.Begin(actors.StartOptions{Name: actors.Name(a.Path), Epoch: actors.Epoch(a.Epoch), Class: k.class(a.Path), Watchdog: a.Child.Watchdog})
	if err == nil {
		b := &StartContext{tree: k.tree, child: a.Child, life: life, class: k.class(a.Path), parent: parentOf(a.Path)}
		k.serial++
		id := Incarnation{a.Path, a.Epoch}
		k.incarnations[id] = &incarnation{id: id, b: b, serial: k.serial, began: now}
		k.tree.workers.add(a.Path, b)
		if err = b.begin(); err == nil {
			return
		}
		k.forget(k.incarnations[id])
	}
	k.tree.log().Error("failed to start child", "actor", a.Path, "epoch", a.Epoch, "err", err)
	k.causes.record(a.Path, "error", err)
	k.enqueue(Failed{Path: a.Path, Epoch: a.Epoch, Reason: "error"})
}

// class returns the metrics label of a child's actor, normally its path. Dynamic children share one
// label per supervisor, to bound cardinality.
func (k *treeActor) class(path string) actors.Class {
	if e := k.t.child(path); e != nil && e.dynamic {
		return actors.Class(join(parentOf(path), "*"))
	}
	return actors.Class(path)
}

// open enables message delivery to the child and registers its WhenUp message.
func (k *treeActor) open(in *incarnation) {
	if in == nil {
		return
	}
	in.b.open()
	if up := in.b.whenUp(); up != nil {
		k.waiting[in.id] = up
	}
}

func (k *treeActor) stop(in *incarnation) {
	if in == nil {
		return
	}
	in.draining = k.mayDrain(in)
	k.endWait(in)
	in.stopping = true
	in.close()
	if in.draining {
		in.b.draining.Store(true)
		in.b.life.StopAfterQueue()
	} else {
		in.b.life.Stop()
	}
	k.finishIfEmpty(in)
}

// close makes sure that Run functions that have not begun are still called.
func (in *incarnation) close() {
	if in.b.close() {
		in.cleaning = true
	}
}

// killGrace is how long to wait for a killed child to exit before abandoning it. The child is
// already fenced.
const killGrace = 100 * time.Millisecond

func (k *treeActor) kill(in *incarnation) {
	if in == nil {
		return
	}
	k.endWait(in)
	in.stopping, in.killed = true, true
	in.close()
	in.b.life.Kill()
	if !k.finishIfEmpty(in) {
		k.c.After(in.id, killGrace, wakeup{grace: in.id})
	}
}

// empty reports whether all parts have exited and all of their exits have been received.
func (in *incarnation) empty() bool { return in.b.life.Parts() == 0 && in.exits == in.b.life.Begun() }

// finishIfEmpty reports the exit of a child that has nothing running and so would never report one.
func (k *treeActor) finishIfEmpty(in *incarnation) bool {
	if !in.empty() || in.final != nil || in.first != "" {
		return false
	}
	k.finish(in)
	return true
}

func (k *treeActor) abandon(in *incarnation) {
	if in == nil {
		return
	}
	k.endWait(in)
	k.noteFailure(in)
	in.abandoned = true
	in.close()
	in.b.life.Abandon()
	if in.empty() { // No further exit notification will arrive.
		k.forget(in)
		k.enqueue(Exited{in.id.Path, in.id.Epoch, ShutdownEnd})
		return
	}
	k.logDiscarded(in)
	k.ended = append(k.ended, in.id.Path)
	k.tree.workers.remove(in.id.Path, in.b)
	delete(k.waiting, in.id)
}

// onExit handles the exit of an actor, Start function or Run function. The child's exit is reported
// after the last of them.
func (k *treeActor) onExit(x actors.Exit) {
	if x.Name == k.tree.life.Name() {
		k.phaseEnded(x)
		return
	}
	in := k.incarnations[Incarnation{string(x.Name), uint64(x.Epoch)}]
	if in == nil {
		return
	}
	if in.draining {
		x = in.exitedWhileDraining(x)
	}
	notice := in.isWatchdogNotice(x)
	if !notice {
		in.exits++
	}
	if x.Part == cleanupPart {
		in.cleaning = false
	}
	last := x.Left == 0 && !in.cleaning // x may have been sent before cleanupPart was added.
	up := k.c.Now().Sub(in.began)
	reported := x
	if in.isBlameless(x) {
		reported.Reason = actors.ReasonShutdown
		x.Reason = actors.Reason(RequestedEnd)
	}
	k.later = k.hooks.ended(k.later, reported, up)
	if in.isFailure(x) {
		k.later = append(k.later, func() { logExit(k.tree.failureLog(), x) })
		in.failure = cmp.Or(in.failure, &failure{in.id.Path, Reason(x.Reason), x.Err})
	}
	k.exitedWhileStarting(in, x)
	switch {
	case in.abandoned || x.Late:
		if last {
			k.forget(in)
			k.decide(Exited{in.id.Path, in.id.Epoch, Reason(x.Reason)})
		}
		return
	case notice:
		k.decide(Hung(in.id))
		return
	case x.Part == startPart && !in.stopping && in.first == "":
		k.startReturned(in, x)
		return
	case x.Part != startPart:
		k.partEnded(in, x)
	}
	if last && (in.stopping || in.first != "" || in.final != nil) {
		k.finish(in)
		k.run()
	}
}

// isWatchdogNotice reports whether x is a watchdog timeout and not a real exit. The reason alone is
// not enough, because an actor can exit with ReasonHung itself.
func (in *incarnation) isWatchdogNotice(x actors.Exit) bool {
	return x.Reason == actors.ReasonHung && !x.Late && !in.killed && errors.Is(in.b.life.Fence().Check(), actors.ErrFenced)
}

// startReturned handles the result of a Start function.
func (k *treeActor) startReturned(in *incarnation, x actors.Exit) {
	path, epoch := in.id.Path, in.id.Epoch
	reason := Reason(x.Reason)
	switch {
	case x.Err == nil && x.Reason == actors.ReasonNormal:
		k.awaitStarting(in)
		return
	case errors.Is(x.Err, ErrIgnore):
		in.final = Ignored{path, epoch}
	default:
		if x.Reason == actors.ReasonCrash {
			reason = Panicked
		}
		in.final = Failed{Path: path, Epoch: epoch, Reason: reason}
	}
	if x.Left == 0 {
		k.finish(in)
		k.run()
		return
	}
	in.first, in.own = reason, true
	k.decide(Ending{path, epoch, reason})
}

// partEnded records the child's exit reason. The first reason is kept, except that a failure during
// a requested stop overrides a clean exit.
func (k *treeActor) partEnded(in *incarnation, x actors.Exit) {
	reason := Reason(x.Reason)
	switch {
	case in.first == "":
		in.first = reason
	case !in.own && in.first.Orderly() && !reason.Orderly():
		in.first = reason
	}
	if x.Left > 0 && !in.stopping {
		in.own = true
		k.decide(Ending{in.id.Path, in.id.Epoch, in.first})
	}
}

// finish reports the exit of a child after its last part has exited.
func (k *treeActor) finish(in *incarnation) {
	k.forget(in)
	k.noteFailure(in)
	reason := in.first
	switch {
	case in.killed:
		reason = Killed
	case reason == "":
		reason = ShutdownEnd
	}
	if in.final != nil {
		k.enqueue(in.final)
		return
	}
	k.enqueue(Exited{in.id.Path, in.id.Epoch, reason})
}

// noteFailure makes the failure of in, if any, the cause of the decisions that follow its end.
func (k *treeActor) noteFailure(in *incarnation) {
	if in.failure != nil {
		k.causes.ended[in.id.Path] = in.failure
	}
}

// forget releases an incarnation and removes all references to it.
func (k *treeActor) forget(in *incarnation) {
	in.b.life.End(true)
	k.logDiscarded(in)
	delete(k.incarnations, in.id)
	delete(k.waiting, in.id)
	k.c.Cancel(in.id)
	k.tree.workers.remove(in.id.Path, in.b)
	k.ended = append(k.ended, in.id.Path)
}
