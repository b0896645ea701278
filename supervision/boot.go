package supervision

import "cmp"

// boot begins starting the children in order, each after the previous one is ready.
func (s *State) boot() {
	if s.lifecycle != notStarted {
		return
	}
	s.lifecycle = booting
	for _, e := range s.children {
		e.todo = true
	}
	s.op = operation{step: starting}
	s.advance()
}

// advance starts the operation's next child, unless one is still starting.
func (s *State) advance() {
	if s.op.step != starting || s.op.cur != nil || s.frozen {
		return
	}
	if e := s.op.toStart.first(s.children, func(e *entry) bool { return e.todo }); e != nil {
		e.todo = false
		s.op.cur = e
		s.begin(e)
		return
	}
	s.op = operation{}
	if s.lifecycle == booting {
		s.lifecycle, s.booted = up, true
		s.do(Action{Do: DoUp})
	}
}

// begin makes one attempt to start e, under the next epoch of its path.
func (s *State) begin(e *entry) {
	e.epoch = s.ledger.next(e.path)
	e.alive, e.start, e.begun, e.ready, e.late, e.early = true, false, false, false, false, nil
	s.set(e, Starting)
	s.emitChild(LineStart, e)
	s.arm(e, startTimer, e.child.StartTimeout)
	s.do(Action{Do: DoStart, Path: e.path, Epoch: e.epoch, Child: e.child})
}

// onStarted handles a Start function that returned nil. It does not cancel a pending stop.
func (s *State) onStarted(e *entry) {
	if e == nil || e.start || e.status != Starting || e.ending != "" {
		return
	}
	e.start = true
	e.touch()
	s.do(Action{Do: DoOpen, Path: e.path, Epoch: e.epoch})
	s.emitChild(LineStarted, e)
	if e.child.auto() {
		s.markReady(e)
		return
	}
	if e.early != nil {
		s.onReady(e, *e.early)
	}
}

// onReady marks the child ready if its class accepts the evidence.
func (s *State) onReady(e *entry, ev Evidence) {
	if e == nil || e.ready || e.status != Starting || e.ending != "" || e.child.auto() {
		return
	}
	if !e.start { // Ready was called before Start returned.
		if e.early == nil || !e.child.Class.Accepts(*e.early) { // Never overwrite valid evidence.
			e.early = &ev
		}
		return
	}
	if !e.child.Class.Accepts(ev) {
		ev = cmp.Or(ev, "none")
		s.emit(Decision{Kind: LineRefuse, Path: e.path, Epoch: e.epoch, Reason: Reason(ev)})
		return
	}
	s.emitChild(LineReady, e)
	s.markReady(e)
}

// markReady marks e ready, replies to the call that started it and starts the next child.
func (s *State) markReady(e *entry) {
	e.ready, e.readyAt = true, s.at.Now
	s.do(Action{Do: DoReady, Path: e.path, Epoch: e.epoch})
	s.set(e, Running)
	s.disarm(e, startTimer)
	s.answerStart(e, Answer{OK: true, Epoch: e.epoch})
	s.advancePast(e)
}

// advancePast continues the current operation if it was waiting for e.
func (s *State) advancePast(e *entry) {
	if s.op.cur == e {
		s.op.cur = nil
		s.advance()
	}
}

// onIgnored handles a Start function that returned ErrIgnore.
func (s *State) onIgnored(e *entry) {
	if e == nil || e.start {
		return
	}
	if e.status == Stopping {
		s.onExited(e, ShutdownEnd)
		return
	}
	s.down(e)
	s.emitChild(LineIgnore, e)
	s.set(e, Excused)
	if e.child.Restart == Temporary || s.simple() {
		s.remove(e)
	}
	s.answerStart(e, Answer{OK: true, Ignored: true})
	s.advancePast(e)
}

// onFailed handles a failed start. If the child was being stopped, the failure counts as its exit.
func (s *State) onFailed(e *entry, f Failed) {
	switch {
	case e == nil || e.ready:
	case e.status == Stopping && e.child.Sub == nil:
		s.onExited(e, ShutdownEnd)
	case e.status == Stopping:
		s.onExited(e, f.Reason)
	default:
		s.down(e)
		s.startFailed(e, f)
	}
}

// onStartTimeout handles a child that is not ready in time. It abandons the child if Start has not
// returned, and otherwise stops it. A supervisor that is waiting for its own children is stopped.
func (s *State) onStartTimeout(e *entry) {
	if !e.alive || e.status != Starting {
		return
	}
	if e.start || e.begun {
		e.late = true
		s.stop(e)
		return
	}
	s.do(Action{Do: DoAbandon, Path: e.path, Epoch: e.epoch, Reason: causeStart})
	s.down(e)
	s.startFailed(e, Failed{Reason: TimedOut})
}

// startFailed handles a failed attempt. Depending on what triggered the start, it replies to the
// caller, aborts the supervisor's startup or schedules another restart.
func (s *State) startFailed(e *entry, f Failed) {
	s.emit(Decision{Kind: LineFailed, Path: e.path, Epoch: e.epoch, Reason: f.Reason})
	if f.Deepest == "" {
		f.Deepest, f.Why = e.path, f.Reason
	}
	e.end, e.endAt = f.Reason, s.at.Now
	e.touch()
	switch {
	case e.startCall != nil:
		s.set(e, Stopped)
		if e.dynamic && e.startCall.Verb == StartChild {
			s.remove(e)
		}
		s.answerStart(e, Answer{Word: "start_failed", At: f.Deepest[min(len(f.Deepest), s.prefixLen()):], Detail: string(f.Why)})
	case s.frozen || s.lifecycle == closing:
		s.set(e, Stopped)
	case s.lifecycle == booting && s.op.cur == e:
		s.set(e, Stopped)
		s.failed = Failed{Reason: StartFailed, Deepest: f.Deepest, Why: f.Why}
		s.beginStop(StartFailed)
	default:
		s.restart(e)
	}
}

// prefixLen returns the length of the path prefix shared by all children of s.
func (s *State) prefixLen() int {
	if s.path == "" {
		return 0
	}
	return len(s.path) + 1
}
