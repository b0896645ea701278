package actors

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/failshut/failshut/mailbox"
)

// anyBox is a mailbox of any message type.
type anyBox interface {
	Stats() mailbox.Stats
	Close(r mailbox.Reason) mailbox.Drained
}

// entry is the registry record of one actor name across restarts. An Address points to it and looks
// the name up again if the entry has been evicted.
type entry struct {
	sys       *System
	name      Name
	target    atomic.Pointer[target]
	forgotten atomic.Bool
	noted     bool // listed in endedNames; guarded by System.mu

	mu    sync.Mutex
	life  *Life
	last  Epoch
	class Class
	boxes []anyBox       // the current mailbox, preceded by any that is being inherited
	past  *mailbox.Stats // totals of closed mailboxes; allocated lazily because it is large
	ended int
	// supervised prevents eviction. It is set by System.Begin and cleared by System.Forget.
	supervised bool
	group      Class // the class that inherits the counters at eviction
	// zombies counts abandoned incarnations that have not exited. They prevent eviction, so that a
	// late Exit is not attributed to a new actor.
	zombies int
	// retired is the mailbox of an actor awaiting restart. It still accepts Control messages
	// through an Address and is also listed in boxes.
	retired anyBox
	stall   stall // see System.Backlog

	suspects []suspect // guarded by the quarantine's lock
}

// target is what an Address resolves to: an incarnation or an error.
type target struct {
	to  any // *port[M]
	err error
}

func (e *entry) current() *Life {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.life
}

// bind points the name at a new incarnation and returns the retired mailbox for it to inherit.
func (e *entry) bind(box anyBox, to any) anyBox {
	e.mu.Lock()
	defer e.mu.Unlock()
	before := e.retired
	e.retired = nil
	e.boxes = append(e.boxes, box)
	e.target.Store(&target{to: to})
	return before
}

// expect records whether a name that is not running will be restarted.
func (e *entry) expect(again bool) {
	e.mu.Lock()
	if e.life != nil {
		e.mu.Unlock()
		return
	}
	if again && e.retired != nil {
		e.mu.Unlock()
		return
	}
	e.refuse(again)
	old := e.retired
	e.retired = nil
	e.mu.Unlock()
	e.closeRetired(old, mailbox.Stopped)
}

// closeRetired closes a retired mailbox that has no successor.
func (e *entry) closeRetired(old anyBox, r mailbox.Reason) {
	if old != nil {
		old.Close(r)
		e.settle(old)
	}
}

// giveUp closes the retired mailbox at system shutdown.
func (e *entry) giveUp() {
	e.mu.Lock()
	old := e.retired
	e.retired = nil
	if old != nil {
		e.refuse(false)
	}
	e.mu.Unlock()
	e.closeRetired(old, mailbox.Shutdown)
}

// refuse makes sends to the name fail. The lock must be held.
func (e *entry) refuse(again bool) {
	err := ErrUnknown
	if again {
		err = ErrSuspended
	}
	e.target.Store(&target{err: err})
}

// fold takes over the closed or retired mailbox of an actor that ended or was abandoned.
func (e *entry) fold(box anyBox) {
	if box.Stats().Closed {
		e.settle(box)
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.retired = box
}

// settle adds a closed mailbox's counters to the name's totals, once.
func (e *entry) settle(box anyBox) {
	e.mu.Lock()
	defer e.mu.Unlock()
	at := slices.Index(e.boxes, box)
	if at < 0 {
		return
	}
	e.boxes = slices.Delete(e.boxes, at, at+1)
	if e.past == nil {
		e.past = new(mailbox.Stats)
	}
	*e.past = addStats(*e.past, box.Stats())
	e.ended++
}

func addStats(a, b mailbox.Stats) mailbox.Stats {
	for i := range a.Lanes {
		a.Lanes[i] = a.Lanes[i].Add(b.Lanes[i])
	}
	a.Astray += b.Astray
	a.Class, a.Suspended, a.Closed = b.Class, b.Suspended, b.Closed
	return a
}
