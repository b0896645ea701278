package actors

import (
	"fmt"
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
	ts := &a.sys.timers
	ts.mu.Lock()
	ts.arm(&a.timer, a.sys.virtual.now.Load()+int64(max(d, 0)))
	ts.mu.Unlock()
}

// Stop cancels the scheduled call, if there is one.
func (a *Alarm) Stop() {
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
	if c.sys != s || !c.awaitsMessages() || !s.ordered.idle() {
		return false
	}
	ts := &s.timers
	ts.mu.Lock()
	due, seq := a.timer.pos == 0 && a.timer.when <= s.ordered.end, a.timer.seq
	ts.mu.Unlock()
	if !due {
		return false
	}
	c.instant = max(c.instant, a.timer.when)
	s.virtual.now.Store(c.instant)
	s.ordered.unchecked++
	defer func() {
		if a.timer.seq == seq { // it stayed in the heap, so that setting it again costs little
			a.Stop()
		}
	}()
	a.call()
	return true
}

// awaitsMessages reports whether the actor accepts messages and has none to handle.
func (c *cell) awaitsMessages() bool {
	return c.phase == phaseLive && c.open.Load() && !c.lastQueue.Load() && c.due.Load() == 0 && !c.body.pending()
}

func (a *Alarm) expire(*timer, int64) func() { return a.call }
