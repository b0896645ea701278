package resilience

import (
	"errors"
	"fmt"
	"slices"
)

// ErrFull means that a bulkhead has no free permit or, from Wait, no room in its wait queue.
var ErrFull = errors.New("resilience: bulkhead is full")

// BulkheadConfig configures a concurrency limit.
type BulkheadConfig struct {
	Permits int // maximum concurrent calls, 1 to 4096
	Waiting int // capacity of the wait queue, 0 to 64
}

// DefaultBulkhead allows four concurrent calls and no waiting.
func DefaultBulkhead() BulkheadConfig { return BulkheadConfig{Permits: 4} }

// Validate returns an error listing every invalid setting, or nil.
func (c BulkheadConfig) Validate() error {
	var errs []error
	if c.Permits < 1 || c.Permits > 4096 {
		errs = append(errs, fmt.Errorf("permits = %d, want 1 to 4096 concurrent calls", c.Permits))
	}
	if c.Waiting < 0 || c.Waiting > 64 {
		errs = append(errs, fmt.Errorf("waiting = %d, want 0 to 64 queued callers", c.Waiting))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("bulkhead: %w", err)
	}
	return nil
}

// Owner identifies who holds a slot in a [Bulkhead]: one run of a named actor. Epoch is the actor's
// run number, which increases with each restart.
type Owner struct {
	Name  string
	Epoch uint64
}

// Permit is a slot in a [Bulkhead], held for the duration of one call. The zero value is invalid.
type Permit struct {
	slot   int
	serial uint64
}

// Waiter is a queued request for a slot in a [Bulkhead]. It expires after the time in its Until
// field.
type Waiter struct {
	Owner Owner
	Until Instant
	Key   uint64 // caller-defined identifier
}

type slot struct {
	serial uint64 // 0 if the slot is free
	owner  Owner
}

// Bulkhead limits concurrent calls to a dependency, so that a hung dependency cannot exhaust
// resources. Each call holds a [Permit]. If a caller crashes, ReleaseAll reclaims its permits, so
// capacity never leaks; later releases of those permits are ignored. The zero value rejects all
// calls.
type Bulkhead struct {
	monotonic
	cfg     BulkheadConfig
	slots   []slot
	free    []int
	serial  uint64
	waiting []Waiter // sorted by deadline
	strays  uint64
}

// NewBulkhead returns a bulkhead with all permits free, or an error if c is invalid.
func NewBulkhead(c BulkheadConfig) (*Bulkhead, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	k := &Bulkhead{cfg: c, slots: make([]slot, c.Permits), free: make([]int, c.Permits), waiting: make([]Waiter, 0, c.Waiting)}
	for i := range k.free {
		k.free[i] = c.Permits - 1 - i
	}
	return k, nil
}

// Acquire takes a permit. It returns ErrFull if none is free or other callers are waiting.
func (k *Bulkhead) Acquire(now Instant, o Owner) (Permit, error) {
	k.expire(k.see(now))
	if len(k.free) == 0 || len(k.waiting) > 0 {
		return Permit{}, ErrFull
	}
	return k.give(o), nil
}

// Wait adds w to the wait queue without blocking. It returns ErrFull if the queue is full or
// disabled, or w has expired.
func (k *Bulkhead) Wait(now Instant, w Waiter) error {
	k.expire(k.see(now))
	if len(k.waiting) >= k.cfg.Waiting || k.last > w.Until {
		return ErrFull
	}
	at, _ := slices.BinarySearchFunc(k.waiting, w.Until, func(o Waiter, until Instant) int {
		if o.Until <= until { // FIFO among equal deadlines
			return -1
		}
		return 1
	})
	k.waiting = slices.Insert(k.waiting, at, w)
	return nil
}

// Next gives a free permit to the unexpired waiter with the earliest deadline. After Release,
// ReleaseAll or Wait, call it until it returns false.
func (k *Bulkhead) Next(now Instant) (Permit, Waiter, bool) {
	k.expire(k.see(now))
	if len(k.free) == 0 || len(k.waiting) == 0 {
		return Permit{}, Waiter{}, false
	}
	w := k.waiting[0]
	k.waiting = slices.Delete(k.waiting, 0, 1)
	return k.give(w.Owner), w, true
}

// Release returns a permit. A duplicate or invalid release is counted and ignored.
func (k *Bulkhead) Release(p Permit) {
	if p.serial == 0 || p.slot >= len(k.slots) || k.slots[p.slot].serial != p.serial {
		k.strays++
		return
	}
	k.slots[p.slot] = slot{}
	k.free = append(k.free, p.slot)
}

// ReleaseAll frees all of o's permits, removes o from the wait queue and returns the number freed.
// Call it when the owner ends.
func (k *Bulkhead) ReleaseAll(o Owner) int {
	n := 0
	for i := range k.slots {
		if k.slots[i].serial != 0 && k.slots[i].owner == o {
			k.slots[i] = slot{}
			k.free = append(k.free, i)
			n++
		}
	}
	k.waiting = slices.DeleteFunc(k.waiting, func(w Waiter) bool { return w.Owner == o })
	return n
}

// Counts returns the number of permits in use, queued waiters and ignored releases.
func (k *Bulkhead) Counts() (out, waiting int, strays uint64) {
	return len(k.slots) - len(k.free), len(k.waiting), k.strays
}

func (k *Bulkhead) give(o Owner) Permit {
	last := len(k.free) - 1
	at := k.free[last]
	k.free = k.free[:last]
	k.serial++
	k.slots[at] = slot{serial: k.serial, owner: o}
	return Permit{slot: at, serial: k.serial}
}

// expire removes waiters whose deadline has passed.
func (k *Bulkhead) expire(now Instant) {
	n := 0
	for n < len(k.waiting) && k.waiting[n].Until < now {
		n++
	}
	if n > 0 {
		k.waiting = slices.Delete(k.waiting, 0, n)
	}
}
