package actors

import (
	"fmt"
	"math"
	"time"
)

// Alarm is a timer of a deterministic system that calls a function instead of sending a message.
// It lets a simulation inject events without the cost of an actor's turn. An Alarm fires in the same
// order as an actor's timer would. Use it only from handlers, alarms, or the caller of Drive.
type Alarm struct {
	timer timer
	sys   *System
	call  func()
}

// NewAlarm returns an Alarm that is not set. [System.Drive] calls f, and does not recover a panic in
// it. NewAlarm returns ErrConfig unless the system is deterministic.
func (s *System) NewAlarm(f func()) (*Alarm, error) {
	if s.ordered == nil || f == nil {
		return nil, fmt.Errorf("%w: System.NewAlarm requires a function and a system configured with Deterministic dispatch", ErrConfig)
	}
	a := &Alarm{sys: s, call: f}
	a.timer.pos, a.timer.owns = -1, a
	return a, nil
}

// Set schedules one call after d of virtual time, replacing any earlier schedule.
func (a *Alarm) Set(d time.Duration) {
	ts, when := &a.sys.timers, a.sys.virtual.now.Load()+int64(max(d, 0))
	if h := &a.sys.ordered.held; h.alarm == a {
		a.timer.when, a.timer.seq, h.set = when, ts.seq.Add(1), true
		h.seq++
		return
	}
	ts.mu.Lock()
	ts.arm(&a.timer, when)
	ts.mu.Unlock()
}

// Stop cancels the scheduled call, if there is one.
func (a *Alarm) Stop() {
	if h := &a.sys.ordered.held; h.alarm == a {
		h.set = false
		return
	}
	ts := &a.sys.timers
	ts.mu.Lock()
	ts.disarm(&a.timer)
	ts.mu.Unlock()
}

// RunAlarm calls the function of a at once if that call would be the system's next step after the
// current handler, and reports whether it did. The clock advances as it would for that step. A
// simulation can thus give an actor a series of events within one message, for as long as nothing
// else happens in between. Drive checks its until function and its context only after the
// handler returns, so keep the series short. A panic in the function fails the calling actor.
func (c *Context[M]) RunAlarm(a *Alarm) bool { return a.runAfter(c.cell) }

func (a *Alarm) runAfter(c *cell) bool {
	s := a.sys
	d := s.ordered
	if c.sys != s || !d.idle() || !c.awaitsMessages() {
		return false
	}
	h := &d.held
	if known := h.alarm == a && h.seq == s.timers.seq.Load() && a.timer.when < h.horizon; !known && !h.take(a) {
		return false
	}
	if !h.set || a.timer.when > d.end {
		return false
	}
	h.set, c.instant = false, max(c.instant, a.timer.when)
	if s.virtual.now.Load() != c.instant {
		s.virtual.now.Store(c.instant)
	}
	d.unchecked++
	a.call()
	return true
}

// heldAlarm keeps the Alarm that RunAlarm was given outside the timer heap, so that setting and
// running it again takes no lock. It goes back before the system next looks for a timer.
type heldAlarm struct {
	alarm   *Alarm // nil if there is none
	set     bool
	horizon int64  // no timer in the heap is earlier
	seq     uint64 // equals timers.seq until another timer is armed, which invalidates horizon
}

// take holds a, and reports whether it precedes all other timers.
func (h *heldAlarm) take(a *Alarm) bool {
	if h.alarm != a {
		h.release()
	}
	ts := &a.sys.timers
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if h.alarm == nil {
		h.alarm, h.set = a, a.timer.pos >= 0
		ts.disarm(&a.timer)
	}
	if h.horizon, h.seq = math.MaxInt64, ts.seq.Load(); len(ts.heap) == 0 {
		return true
	}
	h.horizon = ts.heap[0].when
	return a.timer.before(ts.heap[0])
}

// release returns the alarm, if there is one, to the heap. It keeps its order among equal
// deadlines.
func (h *heldAlarm) release() {
	a := h.alarm
	if h.alarm = nil; a != nil && h.set {
		a.sys.timers.mu.Lock()
		a.sys.timers.place(&a.timer)
		a.sys.timers.mu.Unlock()
	}
}

// awaitsMessages reports whether the actor accepts messages and has none to handle.
func (c *cell) awaitsMessages() bool {
	return c.phase == phaseLive && c.open.Load() && !c.lastQueue.Load() && c.due.Load() == 0 && !c.body.pending()
}

func (a *Alarm) expire(*timer, int64) func() { return a.call }
