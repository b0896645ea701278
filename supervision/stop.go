package supervision

import "slices"

// stop asks e to stop. The timer is armed first, so that the timeout wins a tie.
func (s *State) stop(e *entry) {
	s.disarm(e, startTimer)
	s.disarm(e, stopTimer)
	s.set(e, Stopping)
	if e.child.Shutdown == Brutal {
		s.emitChild(LineKill, e)
		s.do(Action{Do: DoKill, Path: e.path, Epoch: e.epoch})
		return
	}
	s.emitChild(LineStop, e)
	s.arm(e, stopTimer, e.child.Shutdown)
	s.do(Action{Do: DoStop, Path: e.path, Epoch: e.epoch})
}

// onStopTimeout abandons a child that did not stop in time.
func (s *State) onStopTimeout(e *entry) {
	reason := causeStop
	switch {
	case !e.alive || (e.status != Stopping && e.ending == ""):
		return
	case e.status != Stopping:
		reason = e.ending
	}
	s.do(Action{Do: DoAbandon, Path: e.path, Epoch: e.epoch, Reason: causeStop})
	s.afterExit(e, reason)
}

// onDeadline abandons the SimpleOneForOne instances that missed their shared stop deadline.
func (s *State) onDeadline() {
	s.deadline = 0
	for _, e := range slices.Clone(s.children) {
		if e.shared {
			s.onStopTimeout(e)
		}
	}
}

// onStop handles a stop request from the parent. A supervisor that is already stopping keeps its
// exit reason, unless it never finished starting.
func (s *State) onStop() {
	s.stopRequested = true
	switch s.lifecycle {
	case notStarted, booting, up:
		reason := ShutdownEnd
		if s.reason != "" { // A root that gave up keeps its reason.
			reason = s.reason
		}
		s.beginStop(reason)
	case closing:
		if !s.booted {
			s.reason = ShutdownEnd
		}
	case finished:
	}
}

// onCrash stops the children of a crashed supervisor in reverse order. If the root is already
// shutting down, the shutdown phases are not started again.
func (s *State) onCrash() {
	switch s.lifecycle {
	case notStarted, booting, up:
		if s.path == "" && s.lifecycle == up {
			s.emit(Decision{Kind: LineEscalate, Sup: s.name(), Reason: Crashed})
			if s.frozen {
				s.reason = Crashed
				return
			}
		}
		s.failed = Failed{}
		s.giveUp(Crashed)
	case closing:
		s.reason = Crashed
	case finished:
	}
}

// beginStop cancels pending starts, fails pending calls and begins stopping the children in reverse
// order.
func (s *State) beginStop(reason Reason) {
	s.lifecycle, s.reason = closing, reason
	s.endOperation()
	for _, e := range s.children {
		s.disarm(e, startTimer)
	}
	s.refuseAll()
	if s.simple() {
		s.stopAll()
	}
	s.closeNext()
}

// stopAll stops all SimpleOneForOne instances concurrently. Their shared timer is armed before the
// first stop request.
func (s *State) stopAll() {
	limit := s.spec.Children[0].Shutdown
	for _, e := range s.children {
		switch {
		case !e.alive || e.status == Stopping:
		case limit == Brutal:
			s.stop(e)
		default:
			if s.deadline == 0 && limit != Infinity {
				s.timer++
				s.deadline = s.timer
				s.do(Action{Do: DoArm, Timer: s.ownTimer(), Delay: limit})
			}
			e.shared = true
			s.set(e, Stopping)
			s.emitChild(LineStop, e)
			s.do(Action{Do: DoStop, Path: e.path, Epoch: e.epoch})
		}
	}
}

// ownTimer returns the stop timer shared by all SimpleOneForOne instances.
func (s *State) ownTimer() Timer {
	return Timer{Sup: s.path, Epoch: s.epoch, Path: s.path, Kind: stopTimer, N: s.deadline}
}

// cancelPending cancels the calls, timers and budget requests of a supervisor that is being
// abandoned.
func (s *State) cancelPending() []Action {
	s.out, s.view = s.out[:0], nil
	s.refuseAll()
	for _, e := range s.children {
		s.cancelWait(e)
		s.disarm(e, startTimer)
		s.disarm(e, stopTimer)
	}
	s.disarmDeadline()
	return s.out
}

func (s *State) disarmDeadline() {
	if s.deadline != 0 {
		s.do(Action{Do: DoDisarm, Timer: s.ownTimer()})
		s.deadline = 0
	}
}

// nextToStop returns the last live child, or nil. Auxiliary subtrees come after all others.
func (s *State) nextToStop() *entry {
	if e := s.toStop.last(s.children, func(e *entry) bool { return e.alive && !e.child.auxiliary() }); e != nil {
		return e
	}
	return s.toStopLast.last(s.children, func(e *entry) bool { return e.alive })
}

// closeNext stops the next live child, or terminates the supervisor if none is left.
// SimpleOneForOne instances have already been asked to stop.
func (s *State) closeNext() {
	if s.lifecycle != closing {
		return
	}
	if e := s.nextToStop(); e != nil {
		if e.status != Stopping && !s.simple() {
			s.stop(e)
		}
		return
	}
	s.lifecycle = finished
	s.disarmDeadline()
	failed := Failed{}
	if !s.booted && !s.stopRequested {
		failed = Failed{Path: s.path, Epoch: s.epoch, Reason: s.reason, Deepest: s.failed.Deepest, Why: s.failed.Why}
	}
	s.do(Action{Do: DoDone, Reason: s.reason, failed: failed})
}

// onFreeze cancels all pending starts and restarts. Starts already in progress continue.
func (s *State) onFreeze() {
	if s.frozen {
		return
	}
	s.frozen = true
	if s.lifecycle == booting || s.lifecycle == up {
		s.endOperation()
	}
}
