package supervision

import (
	"cmp"
	"strings"
	"time"
)

// Status is the lifecycle state of a child. The zero value is invalid.
type Status uint8

// The lifecycle states of a child.
const (
	Waiting    Status = iota + 1 // waiting for its turn during startup or a group restart
	Starting                     // started but not yet ready
	Running                      // started and ready
	Stopping                     // asked to stop
	Restarting                   // exited and waiting to be restarted
	Stopped                      // stopped by a call or its supervisor, or failed to start
	Done                         // exited on its own and will not be restarted
	Excused                      // skipped because Start returned ErrIgnore
)

var statusNames = [...]string{"", "waiting", "starting", "running", "stopping", "restarting", "stopped", "done", "ignored"}

// String returns the name of s, such as "running", or "invalid".
func (s Status) String() string { return nameOf(statusNames[:], int(s)) }

// active reports whether a child in this state is running or will be started automatically.
func (s Status) active() bool {
	return s == Running || s == Starting || s == Stopping || s == Restarting || s == Waiting
}

// The causes for which an incarnation is abandoned, besides HungEnd.
const (
	causeStop   Reason = "stop"
	causeStart  Reason = "start"
	causeKill   Reason = "kill"
	causeParent Reason = "parent"
)

// entry is one child in a supervisor's list.
type entry struct {
	child   *Child
	name    string
	path    string
	dynamic bool // added by StartChild

	status  Status
	since   time.Time
	epoch   uint64
	alive   bool // the child has not exited or been abandoned
	begun   bool // a child supervisor has begun starting its children
	start   bool // Start has returned nil
	ready   bool
	early   *Evidence // evidence reported before Start returned
	readyAt time.Time // when the child became ready
	fails   int       // consecutive failures, for the backoff

	ending    Reason // reason of the first part to exit, while the others stop
	late      bool   // stopping because StartTimeout expired
	member    bool   // included in the current group restart
	todo      bool   // to be started by the current operation
	drop      bool   // remove the entry when the child exits
	shared    bool   // uses the shared SimpleOneForOne stop timer
	held      bool   // waiting for a restart budget slot
	startCall *Call
	stopCalls []Call
	timers    [waitTimer + 1]uint64

	end   Reason // most recent exit reason
	endAt time.Time
	next  time.Time // end of the current backoff

	block *block // snapshot block that contains the entry
	rank  uint64 // increases along the supervisor's list, starting at 1
}

func (s *State) add(c *Child, name string, dynamic bool) *entry {
	e := &entry{child: c, name: name, path: join(s.path, name), dynamic: dynamic, status: Waiting, since: s.at.Now}
	s.children = append(s.children, e)
	s.register(e)
	return e
}

// register builds the derived data of e, the newest child.
func (s *State) register(e *entry) {
	s.ranks++
	e.rank = s.ranks
	s.addToBlock(e)
	s.index[e.path] = e
}

func (s *State) remove(e *entry) {
	s.ledger.finish(e.path)
	s.children = without(s.children, e)
	delete(s.index, e.path)
	e.removeFromBlock()
	e.todo, e.member = false, false
}

// live returns the entry at path if it is alive with the given epoch, and otherwise nil.
func (s *State) live(path string, epoch uint64) *entry {
	if e := s.index[path]; e != nil && e.alive && e.epoch == epoch {
		return e
	}
	return nil
}

func (s *State) set(e *entry, status Status) {
	e.status, e.since = status, s.at.Now
	e.touch()
}

// down marks e as no longer alive and cancels its start and stop timers.
func (s *State) down(e *entry) {
	e.alive, e.start, e.begun, e.early, e.ending = false, false, false, nil, ""
	e.touch()
	s.disarm(e, startTimer)
	s.disarm(e, stopTimer)
}

// afterStop handles a child that stopped on request. The child is removed, waits for the group
// restart or stays stopped.
func (s *State) afterStop(e *entry) {
	e.member = false
	switch {
	case e.drop || e.child.Restart == Temporary:
		s.remove(e)
	case e.todo && e == s.op.cause:
		s.set(e, Restarting)
	case e.todo:
		s.set(e, Waiting)
	default:
		s.set(e, Stopped)
	}
}

// retire marks a child that exited on its own and will not be restarted.
func (s *State) retire(e *entry) {
	s.set(e, Done)
	if e.child.Restart == Temporary || s.simple() {
		s.remove(e)
	}
}

func (s *State) simple() bool { return s.spec.Strategy == SimpleOneForOne }

// name returns the supervisor's path for trace lines, or its name if it is the root.
func (s *State) name() string {
	return cmp.Or(s.path, s.spec.Name)
}

func (s *State) do(a Action)     { s.out = append(s.out, a) }
func (s *State) emit(d Decision) { s.out = append(s.out, Action{Do: DoEmit, Line: d}) }

func (s *State) emitChild(k Kind, e *entry) {
	s.emit(Decision{Kind: k, Path: e.path, Epoch: e.epoch})
}

// arm starts a timer for e, unless d is Infinity.
func (s *State) arm(e *entry, kind TimerKind, d time.Duration) {
	if d == Infinity {
		return
	}
	s.timer++
	e.timers[kind] = s.timer
	s.do(Action{Do: DoArm, Timer: s.timerOf(e, kind), Delay: d})
}

func (s *State) disarm(e *entry, kind TimerKind) {
	if e.timers[kind] == 0 {
		return
	}
	s.do(Action{Do: DoDisarm, Timer: s.timerOf(e, kind)})
	e.timers[kind] = 0
}

func (s *State) timerOf(e *entry, kind TimerKind) Timer {
	return Timer{Sup: s.path, Epoch: s.epoch, Path: e.path, Kind: kind, N: e.timers[kind]}
}

// onFired dispatches an expired timer, unless it has been cancelled.
func (s *State) onFired(t Timer) {
	if t.Sup == s.path && t.Epoch == s.epoch && t.Path == s.path && t.Kind == stopTimer && t.N != 0 && t.N == s.deadline {
		s.onDeadline()
		return
	}
	e := s.index[t.Path]
	if e == nil || t.Sup != s.path || t.Epoch != s.epoch || t.Kind < startTimer || t.Kind > waitTimer || e.timers[t.Kind] != t.N || t.N == 0 {
		return
	}
	e.timers[t.Kind] = 0
	switch t.Kind {
	case startTimer:
		s.onStartTimeout(e)
	case stopTimer:
		s.onStopTimeout(e)
	case waitTimer:
		s.claim(e)
	case rootTimer, budgetTimer, phaseTimer:
	}
}

// join returns the path of the child name of the supervisor at path.
func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "/" + name
}

// parentOf returns the path of the supervisor of the child at path.
func parentOf(path string) string { return path[:max(strings.LastIndexByte(path, '/'), 0)] }
