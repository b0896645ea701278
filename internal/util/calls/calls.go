// Package calls holds the part of a strategy's background calls that outlives a restart: the count
// of running calls, and the settings and hooks of the node, backtest or test that runs it.
package calls

import (
	"sync/atomic"
	"time"
)

// DefaultDelay is the time that a call takes on a virtual clock unless something else is set.
const DefaultDelay = 100 * time.Millisecond

// Outcome is the way in which a call ended. It is a metric label.
type Outcome string

// Values of Outcome.
const (
	OK       Outcome = "ok"
	Failed   Outcome = "error"
	TimedOut Outcome = "timeout"
	Panicked Outcome = "panic"
	Refused  Outcome = "refused" // too many calls were in flight
)

// Result is a scripted result of a call.
type Result struct {
	Value any
	Err   error
}

// Ended describes a call whose result is about to be handled.
type Ended struct {
	Strategy, Name string
	Err            error
	Delay          time.Duration // the virtual delay; 0 on a real clock and for a request to a child
}

// Options holds what a backtest or test decides about calls. Its functions run on the strategy's
// actor, and each may be nil.
type Options struct {
	// Delay replaces DefaultDelay if it is not nil.
	Delay *time.Duration
	// Script returns the result of a call in place of its work, or false to run the work.
	Script func(strategy, name string) (Result, bool)
	// Ended is called once for each result.
	Ended func(Ended)
	// Overran is called if work exceeds its deadline in real time while the clock is virtual. The
	// strategy then exits with err.
	Overran func(err error)
}

// Host is shared by all runs of one strategy. The zero value is ready for use.
type Host struct {
	Options

	running atomic.Int64
}

// Acquire counts one more running call, unless limit calls are running.
func (h *Host) Acquire(limit int) bool {
	if h.running.Add(1) > int64(limit) {
		h.running.Add(-1)
		return false
	}
	return true
}

// Release undoes a successful Acquire.
func (h *Host) Release() { h.running.Add(-1) }

// Running returns the number of calls whose work has not returned, including those of earlier runs.
func (h *Host) Running() int { return int(h.running.Load()) }
