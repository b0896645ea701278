package supervision

import (
	"maps"
	"slices"
	"time"
)

// state encodes or decodes a treeState between decisions, when its internal queue is empty.
func (c *codec) state(t *treeState) {
	if c.Reading {
		t.spec, t.ledger, t.sups, t.views = &Spec{}, NewLedger(0), map[string]*State{}, views{}
		t.ledger.keepsAll = c.keepsAll
	}
	c.spec(t.spec)
	c.rootState(&t.root)
	c.ledger(t.ledger)
	c.budget(&t.budget)
	c.shutdownProgress(&t.progress)
	list(c, &t.zombies, c.incarnation)
	text(c, &t.tripped)
	uvarint(c, &t.timer)
	running := slices.SortedFunc(maps.Values(t.sups), byPath)
	list(c, &running, func(v **State) {
		if c.Reading {
			*v = &State{ledger: t.ledger, index: map[string]*entry{}}
		}
		c.supervisor(*v)
		if c.Reading {
			t.add(*v)
		}
	})
	if c.Reading && c.Err == nil {
		c.validate(t)
	}
}

// validate rejects impossible decoded states that would make Decide panic.
func (c *codec) validate(t *treeState) {
	if at := t.progress; at.next < 0 || at.next > len(at.phases) || (at.down && !at.closed && at.next == 0) {
		c.Failf("invalid shutdown phase %d of %d", at.next, len(at.phases))
	}
	for _, s := range t.sups {
		if s.simple() && len(s.spec.Children) != 1 {
			c.Failf("simple_one_for_one supervisor %s has %d child specs, want 1", s.path, len(s.spec.Children))
		}
		if s.op.step == pausing && s.op.cause == nil {
			c.Failf("supervisor %s has a group restart without a failed child", s.path)
		}
		for _, e := range s.children {
			c.validatePath(s, e)
		}
	}
}

// validatePath rejects a child whose path is not under its supervisor's, which could cause infinite
// recursion.
func (c *codec) validatePath(s *State, e *entry) {
	own := e.path == s.path && (e.child.Sub != nil || e.epoch == s.epoch)
	if own || e.path != join(s.path, e.name) {
		c.Failf("invalid path %q for supervisor %q and child %q", e.path, s.path, e.name)
	}
}

func (c *codec) rootState(v *rootState) {
	varint(c, &v.startTimeout)
	varint(c, &v.shutdown)
	uvarint(c, &v.epoch)
	c.Bool(&v.alive)
	c.Bool(&v.started)
	c.Bool(&v.pending)
	uvarint(c, &v.starter)
	c.Bool(&v.late)
	uvarint(c, &v.stopper)
	c.Bool(&v.stops)
	uvarint(c, &v.timer)
}

func (c *codec) ledger(v *Ledger) {
	table(c, &v.epochs, func(n *uint64) { uvarint(c, n) })
	uvarint(c, &v.names)
	table(c, &v.owner, func(s *string) { text(c, s) })
	if !v.keepsAll {
		list(c, &v.finished, func(path *string) { text(c, path) })
		table(c, &v.floors, func(n *uint64) { uvarint(c, n) })
	}
}

func (c *codec) budget(v *budget) {
	varint(c, &v.size)
	varint(c, &v.within)
	varint(c, &v.taken)
	list(c, &v.waiting, func(w *routed) {
		c.about(&w.sup, &w.epoch)
		granted, _ := w.in.(Granted)
		text(c, &granted.Path)
		w.in = granted
	})
}

func (c *codec) shutdownProgress(v *shutdownProgress) {
	list(c, &v.phases, func(p *Phase) {
		text(c, &p.Name)
		varint(c, &p.Timeout)
	})
	c.Bool(&v.down)
	c.Bool(&v.closed)
	varint(c, &v.next)
	uvarint(c, &v.timer)
	c.Bool(&v.failed)
}

func (c *codec) supervisor(s *State) {
	c.specOf(&s.spec)
	c.about(&s.path, &s.epoch)
	c.Bool(&s.budget)
	uvarint(c, &s.lifecycle)
	c.Bool(&s.frozen)
	c.Bool(&s.stopRequested)
	c.Bool(&s.booted)
	text(c, &s.reason)
	c.failed(&s.failed)
	if c.Err != nil {
		return
	}
	c.hint = 0
	list(c, &s.children, func(e **entry) {
		c.entryOf(s, e)
		if c.Reading {
			s.register(*e)
		}
	})
	list(c, &s.window, func(t *time.Time) { c.time(t) })
	uvarint(c, &s.op.step)
	c.entryIn(s, &s.op.cause)
	c.entryIn(s, &s.op.cur)
	list(c, &s.queued, c.call)
	uvarint(c, &s.timer)
	uvarint(c, &s.deadline)
	uvarint(c, &s.last)
}

// entryIn encodes or decodes a reference to an entry, which may be nil, in the child list or
// already removed from it.
func (c *codec) entryIn(s *State, e **entry) {
	const none, gone = -1, -2
	at := none
	if *e != nil {
		if at = slices.Index(s.children, *e); at < 0 {
			at = gone
		}
	}
	varint(c, &at)
	switch {
	case at == gone:
		c.entryOf(s, e)
	case !c.Reading || at == none:
	case at < 0 || at >= len(s.children):
		c.Failf("entry index %d of %s is out of range (%d entries)", at, s.path, len(s.children))
	default:
		*e = s.children[at]
	}
}

func (c *codec) entryOf(s *State, v **entry) {
	if c.Reading {
		*v = &entry{}
	}
	e := *v
	c.childOf(s, e)
	text(c, &e.name)
	text(c, &e.path)
	c.Bool(&e.dynamic)
	uvarint(c, &e.status)
	c.time(&e.since)
	uvarint(c, &e.epoch)
	for _, yes := range []*bool{&e.alive, &e.begun, &e.start, &e.ready} {
		c.Bool(yes)
	}
	said := e.early != nil
	if c.Bool(&said); said {
		if c.Reading {
			e.early = new(Evidence)
		}
		text(c, e.early)
	}
	c.time(&e.readyAt)
	varint(c, &e.fails)
	text(c, &e.ending)
	for _, yes := range []*bool{&e.late, &e.member, &e.todo, &e.drop, &e.shared, &e.held} {
		c.Bool(yes)
	}
	called := e.startCall != nil
	if c.Bool(&called); called {
		if c.Reading {
			e.startCall = &Call{}
		}
		c.call(e.startCall)
	}
	list(c, &e.stopCalls, c.call)
	for i := range e.timers {
		uvarint(c, &e.timers[i])
	}
	text(c, &e.end)
	c.time(&e.endAt)
	c.time(&e.next)
}

// childOf encodes or decodes an entry's Child, as an index into the spec or inline if it was added
// dynamically.
func (c *codec) childOf(s *State, e *entry) {
	kids, at := s.spec.Children, -1
	if !c.Reading {
		at = c.childIndex(kids, e.child)
	}
	varint(c, &at)
	switch {
	case at == -1:
		if c.Reading {
			e.child = &Child{}
		}
		c.child(e.child)
	case !c.Reading:
	case at < 0 || at >= len(kids):
		e.child = &Child{}
		c.Failf("child index %d of %s is out of range (%d children)", at, s.path, len(kids))
	default:
		e.child = &kids[at]
	}
}

// childIndex returns the index of child in the slice, or -1. Entries are in spec order, so the
// search starts after the previous match.
func (c *codec) childIndex(kids []Child, child *Child) int {
	for i := range kids {
		at := (c.hint + i) % len(kids)
		if &kids[at] == child {
			c.hint = at + 1
			return at
		}
	}
	return -1
}
