package supervision

import "time"

// restart schedules the restart of e and of the siblings that the strategy includes. It fails the
// supervisor if the restart limit is exceeded.
func (s *State) restart(e *entry) {
	n, granted := s.grant()
	if !granted {
		s.set(e, Stopped)
		s.emit(Decision{Kind: LineEscalate, Sup: s.name(), Path: e.path, Reason: Intensity})
		s.giveUp(Intensity)
		return
	}
	s.emit(Decision{Kind: LineRestart, Sup: s.name(), Path: e.path, N: n, M: s.spec.Intensity})
	e.forgetFailures(s.at.Now)
	e.fails++
	s.beginRestart(e)
}

// forgetFailures resets the backoff of e if it has been ready for long enough.
func (e *entry) forgetFailures(now time.Time) {
	if b := e.child.Backoff; e.ready && b != (Backoff{}) && now.Sub(e.readyAt) >= b.Reset {
		e.fails = 0
	}
}

// beginRestart stops the siblings that the strategy includes, and then waits for the next start of e.
func (s *State) beginRestart(e *entry) {
	e.ready = false
	s.set(e, Restarting)
	if s.spec.Strategy.group() {
		s.restartGroup(e)
		return
	}
	s.pause(e)
}

// grant records a restart if the intensity allows it. A restart exactly one period old still
// counts.
func (s *State) grant() (n int, ok bool) {
	s.window = s.window[expired(s.window, s.at.Now, s.spec.Period):]
	if len(s.window) >= s.spec.Intensity {
		return len(s.window) + 1, false
	}
	s.window = append(s.window, s.at.Now)
	return len(s.window), true
}

// expired returns the number of leading entries in window that are older than period.
func expired(window []time.Time, now time.Time, period time.Duration) int {
	n := 0
	for n < len(window) && now.Sub(window[n]) > period {
		n++
	}
	return n
}

// pause applies the backoff of e, if any, before requesting a restart budget slot.
func (s *State) pause(e *entry) {
	if d := e.delay(s.at.Draw); d > 0 {
		s.emit(Decision{Kind: LineBackoff, Path: e.path, Delay: d})
		s.arm(e, waitTimer, d)
		e.next = s.at.Now.Add(d)
		e.touch()
		return
	}
	s.claim(e)
}

// claim requests a restart budget slot. Without a budget, the restart proceeds immediately.
func (s *State) claim(e *entry) {
	e.held, e.next = true, time.Time{}
	e.touch()
	if s.budget && e.end != RequestedEnd {
		s.do(Action{Do: DoClaim, Path: e.path})
		return
	}
	s.onGranted(e)
}

// onGranted begins a restart that the budget has allowed.
func (s *State) onGranted(e *entry) {
	if e == nil || !e.held {
		return
	}
	e.held = false
	if !s.spec.Strategy.group() {
		s.begin(e)
		return
	}
	if e.todo && e.status == Restarting {
		s.set(e, Waiting)
	}
	s.op.step = starting
	s.advance()
}

// cancelWait cancels the backoff of e and its request for a budget slot.
func (s *State) cancelWait(e *entry) {
	s.disarm(e, waitTimer)
	if !e.next.IsZero() {
		e.next = time.Time{}
		e.touch()
	}
	if e.held {
		e.held = false
		s.do(Action{Do: DoUnclaim, Path: e.path})
	}
}

// restartGroup restarts all children (OneForAll) or e and those after it (RestForOne). It replaces
// any current operation and includes the children that the operation had yet to start.
func (s *State) restartGroup(e *entry) {
	if x := s.op.cause; x != nil && x != e {
		s.cancelWait(x)
	}
	s.cancelWait(e)
	s.interrupt()
	in := s.spec.Strategy == OneForAll
	for _, m := range s.children {
		in = in || m == e || m.todo || (m == s.op.cur && len(m.stopCalls) == 0)
		switch {
		case m.alive && m.member: // Keep what the earlier operation decided for this child.
			m.late = false
		case !in:
		case m.alive:
			m.member, m.late = true, false
			s.disarm(m, startTimer) // It will be stopped whether or not it becomes ready.
			m.todo = m.child.Restart != Temporary && len(m.stopCalls) == 0 && !m.drop
		case m.status == Stopped:
		default:
			m.todo = true
			if m != e {
				s.set(m, Waiting)
			}
		}
	}
	s.op = operation{step: stopping, cause: e}
	s.stopNext()
}

// interrupt fails the pending StartChild and RestartChild calls. Their children stop with the group
// and are not restarted.
func (s *State) interrupt() {
	for _, m := range s.children {
		if m.startCall == nil {
			continue
		}
		m.member, m.todo = true, false
		m.drop = m.dynamic && m.startCall.Verb == StartChild
		s.answerStart(m, Answer{Word: "interrupted"})
	}
}

// stopNext stops the last running member of the group. When none is left, it begins the backoff.
func (s *State) stopNext() {
	if e := s.op.toStop.last(s.children, func(e *entry) bool { return e.member && e.alive }); e != nil {
		if e.status != Stopping {
			s.stop(e)
		}
		return
	}
	s.op.step = pausing
	s.pause(s.op.cause)
}

// endOperation cancels the current operation. Children that were waiting to start become Stopped;
// live children are unaffected.
func (s *State) endOperation() {
	for _, e := range s.children {
		s.cancelWait(e)
		waited := e.todo || e.status == Waiting || e.status == Restarting
		e.member, e.todo = false, false
		if waited && !e.alive {
			s.set(e, Stopped)
		}
	}
	s.op = operation{}
}
