package supervision

import (
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
)

// startingWaitMax limits the wait for an actor's Starting method. Starting may itself be waiting
// for a later sibling or for Start to return, so the child counts as started when the wait ends.
// Its mailbox then holds messages until Starting has returned.
const startingWaitMax = 2 * time.Second

// startingReturned is posted to the tree actor when the Starting method of a child's actor has
// returned nil.
type startingReturned Incarnation

// startingKey is the key of the timer that ends the wait for a Starting method.
type startingKey Incarnation

// startingState is the progress of the Starting method of a child's actor.
type startingState = uint32

const (
	startingOver    startingState = iota // it has returned nil, or there is none
	startingPending                      // it has not returned nil
	startingAwaited                      // the same, and the tree actor is waiting for it
)

// awaitStarting reports a child as started once its actor's Starting method has returned. The
// child's Start function has returned nil. A child that reports its own readiness is not delayed.
func (k *treeActor) awaitStarting(in *incarnation) {
	if !in.b.child.auto() || !in.b.starting.CompareAndSwap(startingPending, startingAwaited) {
		k.decide(Started(in.id))
		return
	}
	in.awaited = true
	in.b.life.Ready() // Starting may need the fence and the Run functions.
	in.b.open()
	k.c.After(startingKey(in.id), k.startingWait(in), wakeup{starting: in.id})
}

// startingWait returns how long to wait for the Starting method of in. It leaves half of the time
// until any deadline that the wait could cause a start to miss.
func (k *treeActor) startingWait(in *incarnation) time.Duration {
	now, wait := k.c.Now(), k.bootWait()
	if limit := in.b.child.Watchdog; limit > 0 {
		wait = min(wait, (limit-now.Sub(in.began))/2)
	}
	for path := in.id.Path; path != ""; path = parentOf(path) {
		if e := k.t.child(path); e != nil && e.status == Starting {
			wait = min(wait, (e.child.StartTimeout-now.Sub(e.since))/2)
		}
	}
	return max(wait, 0)
}

// bootWait returns startingWaitMax, or half of the time that is left to a pending call of Start if
// that is less.
func (k *treeActor) bootWait() time.Duration {
	if k.boot.deadline.IsZero() || k.tree.sys.Deterministic() {
		return startingWaitMax
	}
	return max(min(startingWaitMax, k.boot.deadline.Sub(k.c.Now())/2), 0)
}

// endWait ends the wait for the Starting method of in, and reports whether there was one.
func (k *treeActor) endWait(in *incarnation) bool {
	if in == nil || !in.awaited {
		return false
	}
	in.awaited = false
	k.c.Cancel(startingKey(in.id))
	return true
}

// startingTimedOut reports a child as started although its Starting method is still running.
func (k *treeActor) startingTimedOut(in *incarnation) {
	if !k.endWait(in) {
		return
	}
	k.later = append(k.later, func() {
		k.tree.log().Warn("the actor's Starting method has not returned; its supervisor continues without waiting",
			"actor", in.id.Path, "epoch", in.id.Epoch)
	})
	k.decide(Started(in.id))
}

// exitedWhileStarting handles the exit x of a part of a child whose Starting method is awaited. If
// the actor failed and a caller is waiting for the child, the start fails. Otherwise the child
// counts as started, so that its restart policy applies and its siblings start: it may have failed
// for lack of one of them.
func (k *treeActor) exitedWhileStarting(in *incarnation, x actors.Exit) {
	if !k.endWait(in) {
		return
	}
	if x.Part == "" && in.failure != nil && in.b.starting.Load() != startingOver {
		if e := k.t.child(in.id.Path); e != nil && e.startCall != nil {
			return
		}
		k.boot.failed(in.id)
	}
	k.decide(Started(in.id))
}

// bootGate delays the success of Start while a child that failed in its Starting method is being
// restarted, for at most startingWaitMax. Start then returns a tree whose children take messages,
// or the error of a child that cannot start.
type bootGate struct {
	deadline time.Time         // of the context of Start; zero if there is none or Start has its answer
	retrying map[string]uint64 // epoch that failed, by path; nil once Start has its answer
	held     func(Answer)      // the callback of Start, once the root has started
	answer   Answer
}

func (g *bootGate) failed(id Incarnation) {
	if g.retrying != nil {
		g.retrying[id.Path] = id.Epoch
	}
}

// holdBoot takes over the reply to Start. releaseBoot sends it.
func (k *treeActor) holdBoot(done func(Answer), a Answer) {
	k.boot.held = done
	k.boot.answer = a
	if a.OK && len(k.boot.retrying) > 0 {
		k.c.After("boot", k.bootWait(), wakeup{bootExpired: true})
	}
}

// releaseBoot queues the reply to Start, unless a child is still being restarted.
func (k *treeActor) releaseBoot() {
	g := k.boot
	if g.held == nil {
		return
	}
	restarting := func(path string) bool {
		e := k.t.child(path)
		return k.t.active(path) && (e.status != Running || e.epoch == g.retrying[path])
	}
	switch f := k.causes.fatal; {
	case !g.answer.OK || len(g.retrying) == 0:
	case f != nil:
		g.answer = Answer{Word: "start_failed", At: f.path, Detail: string(f.reason), cause: f}
	case slices.ContainsFunc(slices.Collect(maps.Keys(g.retrying)), restarting):
		return
	}
	k.c.Cancel("boot")
	k.boot = bootGate{}
	k.later = append(k.later, func() { g.held(g.answer) })
}
