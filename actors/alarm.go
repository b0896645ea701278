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

func (a *Alarm) expire(*timer, int64) func() { return a.call }
