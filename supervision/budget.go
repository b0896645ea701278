package supervision

import (
	"slices"
	"time"
)

// budget limits the restart rate of a whole tree. Each restart occupies one slot for a fixed time.
type budget struct {
	size    int // number of slots; 0 means unlimited
	within  time.Duration
	taken   int
	waiting []routed // Granted inputs to deliver as slots become free, in order
	fifo    bool     // ignore class priorities; set only when replaying a version 2 journal
}

func (b *budget) forget(path string) {
	b.waiting = slices.DeleteFunc(b.waiting, func(w routed) bool { return w.in == Input(Granted{path}) })
}

// claim grants a slot or queues the restart until one is free. Failing strategies must not delay
// the risk controls, so RiskClass children need no slot and StrategyClass children wait behind all
// others.
func (t *treeState) claim(s *State, path string) {
	w := routed{s.path, s.epoch, Granted{path}}
	switch class := t.budgetClass(w); {
	case class == RiskClass:
		t.queue = append(t.queue, w)
	case t.budget.taken < t.budget.size:
		t.grant(w)
	default:
		at := len(t.budget.waiting)
		for class != StrategyClass && at > 0 && t.budgetClass(t.budget.waiting[at-1]) == StrategyClass {
			at--
		}
		t.budget.waiting = slices.Insert(t.budget.waiting, at, w)
		t.emit(Decision{Kind: LineHold, Path: path})
	}
}

// budgetClass returns the class that sets the priority of a restart.
func (t *treeState) budgetClass(w routed) Class {
	if s := t.sups[w.sup]; s != nil && !t.budget.fifo {
		if e := s.index[w.in.(Granted).Path]; e != nil {
			return e.child.Class
		}
	}
	return Plain
}

func (t *treeState) grant(w routed) {
	t.budget.taken++
	t.arm(budgetTimer, Action{Delay: t.budget.within})
	t.queue = append(t.queue, w)
}

func (t *treeState) releaseSlot() {
	t.budget.taken--
	for len(t.budget.waiting) > 0 {
		w := t.budget.waiting[0]
		t.budget.waiting = t.budget.waiting[1:]
		if s := t.sups[w.sup]; s != nil && s.epoch == w.epoch {
			t.grant(w)
			return
		}
	}
}
