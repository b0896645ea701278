package supervision

import (
	"cmp"
	"slices"
)

// onCall handles a call, or queues it if the supervisor is busy.
func (s *State) onCall(c Call) {
	if s.lifecycle != up || s.frozen || s.reason != "" {
		s.answer(c, Answer{Word: "not_running"})
		return
	}
	s.last++
	c.order = s.last
	if s.busy() && !s.bypassesQueue(c) {
		s.queued = append(s.queued, c)
		return
	}
	s.handle(c)
}

// busy reports whether calls must be queued. A RestForOne or OneForAll supervisor runs one
// operation at a time, but does accept calls during a backoff.
func (s *State) busy() bool {
	if !s.spec.Strategy.group() {
		return false
	}
	if s.op.step == stopping || s.op.step == starting {
		return true
	}
	return slices.ContainsFunc(s.children, func(e *entry) bool { return e.startCall != nil || len(e.stopCalls) > 0 })
}

// bypassesQueue reports whether c terminates a child that is starting or waiting to start. Such a
// call is handled immediately.
func (s *State) bypassesQueue(c Call) bool {
	e := s.index[join(s.path, c.Name)]
	return c.Verb == TerminateChild && e != nil && (e.status == Starting || e.status == Waiting)
}

// serve handles queued calls until the supervisor is busy again.
func (s *State) serve() {
	for len(s.queued) > 0 && s.lifecycle == up && !s.busy() {
		c := s.queued[0]
		s.queued = s.queued[1:]
		if s.frozen {
			s.answer(c, Answer{Word: "not_running"})
			continue
		}
		s.handle(c)
	}
}

func (s *State) handle(c Call) {
	e := s.index[join(s.path, c.Name)]
	switch c.Verb {
	case StartChild:
		s.startChild(c, e)
	case TerminateChild:
		s.terminateChild(c, e)
	case RestartChild, DeleteChild:
		s.restartOrDelete(c, e)
	case startTree, stopTree:
		s.answer(c, Answer{Word: "not_found"})
	default:
		s.answer(c, Answer{Word: "not_found"})
	}
}

// startChild appends a child and starts it. The reply is sent when the child is ready.
func (s *State) startChild(c Call, e *entry) {
	switch {
	case e != nil && e.alive:
		s.answer(c, Answer{Word: "already_started", Epoch: e.epoch})
		return
	case e != nil:
		s.answer(c, Answer{Word: "already_present"})
		return
	case s.ledger.taken(c.Name, s.path):
		s.answer(c, Answer{Word: "name_taken"})
		return
	}
	child, bad := s.childOf(c)
	if bad != nil {
		s.answer(c, Answer{Word: "bad_spec", At: bad.Name, Detail: bad.Field})
		return
	}
	if s.ledger.names == TreeWide {
		s.ledger.owner[c.Name] = s.path
	}
	e = s.add(child, c.Name, true)
	e.startCall = &c
	s.begin(e)
}

// childOf returns the child spec for a StartChild call. A SimpleOneForOne supervisor uses a renamed
// copy of its template.
func (s *State) childOf(c Call) (*Child, *BadSpec) {
	if s.simple() {
		if len(c.Child.unread) > 0 {
			return nil, &BadSpec{c.Name, "simple"}
		}
		t := s.spec.Children[0]
		t.Name = c.Name
		if c.Child.Start != nil {
			t.Start = c.Child.Start
		}
		return &t, nil
	}
	child := c.Child
	child.Name = c.Name
	return &child, checkChild(&child, s.spec, s.ledger.names)
}

// terminateChild stops a child or cancels its pending start. The reply is sent when the child is
// down.
func (s *State) terminateChild(c Call, e *entry) {
	switch {
	case e == nil && s.simple() && s.ledger.epochs[join(s.path, c.Name)] > 0:
		s.answer(c, Answer{OK: true}) // The instance has already exited.
		return
	case e == nil:
		s.answer(c, Answer{Word: "not_found"})
		return
	}
	if s.ledger.cancelsGroups && s.spec.Strategy.group() && (e.status == Restarting || e == s.op.cur) {
		s.endOperation()
	}
	s.cancelWait(e)
	e.todo, e.late = false, false
	if e.startCall != nil {
		e.drop = e.dynamic && e.startCall.Verb == StartChild
		s.answerStart(e, Answer{Word: "interrupted"})
	}
	e.drop = e.drop || s.simple()
	e.stopCalls = append(e.stopCalls, c)
	switch {
	case !e.alive:
		s.terminated(e)
	case e.status != Stopping:
		s.stop(e)
	}
}

// terminated completes the TerminateChild calls that were waiting for e to exit. A group restart
// continues without e.
func (s *State) terminated(e *entry) {
	enders := e.stopCalls
	e.stopCalls, e.todo, e.late, e.member = nil, false, false, false
	if e.drop || e.child.Restart == Temporary {
		s.remove(e)
	} else {
		s.set(e, Stopped)
	}
	for _, c := range enders {
		s.answer(c, Answer{OK: true})
	}
	switch {
	case s.op.step == stopping:
		s.stopNext()
	case s.op.step == pausing && e == s.op.cause: // The siblings were waiting for the backoff of e.
		s.op.step = starting
		s.advance()
	default:
		s.advancePast(e)
	}
}

// restartOrDelete handles RestartChild and DeleteChild, both of which require a stopped child.
func (s *State) restartOrDelete(c Call, e *entry) {
	switch {
	case s.simple():
		s.answer(c, Answer{Word: "simple_one_for_one"})
	case e == nil:
		s.answer(c, Answer{Word: "not_found"})
	case e.status == Restarting || e.status == Waiting:
		s.answer(c, Answer{Word: "restarting"})
	case e.alive:
		s.answer(c, Answer{Word: "running"})
	case c.Verb == DeleteChild:
		s.remove(e)
		s.answer(c, Answer{OK: true})
	default:
		e.startCall = &c
		s.begin(e)
	}
}

// answerStart replies to the call that started e, if any.
func (s *State) answerStart(e *entry, a Answer) {
	if e.startCall == nil {
		return
	}
	c := *e.startCall
	e.startCall = nil
	s.answer(c, a)
}

func (s *State) answer(c Call, a Answer) {
	line := Decision{Kind: LineReply, Path: join(s.path, c.Name), Verb: c.Verb, Answer: a}
	s.do(Action{Do: DoReply, Tag: c.Tag, Answer: a, Line: line})
}

// refuseAll fails all pending calls, in order of arrival, because the supervisor is stopping.
func (s *State) refuseAll() {
	open := s.queued
	s.queued = nil
	for _, e := range s.children {
		if e.startCall != nil {
			open = append(open, *e.startCall)
			e.startCall = nil
		}
		open = append(open, e.stopCalls...)
		e.stopCalls = nil
	}
	slices.SortFunc(open, func(a, b Call) int { return cmp.Compare(a.order, b.order) })
	for _, c := range open {
		s.answer(c, Answer{Word: "not_running"})
	}
}
