// Package calls connects a strategy's background calls to the node, backtest or test that runs it.
package calls

import (
	"fmt"
	"slices"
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

// Result is the result of a call's work.
type Result struct {
	Value any
	Err   error
}

// Report describes a call whose result is about to be handled.
type Report struct {
	Strategy, Name string
	Outcome        Outcome
	Err            error
	Took           time.Duration // until the result was ready, on the node's clock
	FailedInARow   int           // calls of this name in this run, including this one
}

// Options holds what a backtest or test decides about calls. Its functions run on the strategy's
// actor, and each may be nil.
type Options struct {
	// Delay replaces DefaultDelay if it is not nil.
	Delay *time.Duration
	// Script returns the result of a call in place of its work, or false to run the work.
	Script func(name string) (Result, bool)
	// Deferred obtains a result at the end of its virtual delay instead of the beginning, so that a
	// test can still script the calls of OnStart.
	Deferred bool
	// Started is called when a call leaves the strategy. delay is its virtual delay, and nil on a
	// real clock.
	Started func(strategy, name string, delay *time.Duration)
	// Ended is called once for each result.
	Ended func(Report)
	// Abort is called if a call cannot be simulated, as when its work exceeds the deadline in real
	// time. The strategy then exits with an error.
	Abort func(error)
}

// Trace has the fields of actors.Trace.
type Trace struct {
	ID   [16]byte
	Span uint64
}

// Host serves one run of a strategy. The zero value has no hooks.
type Host struct {
	Options

	Running *Counter // shared by all runs of the strategy
	// Span, if not nil, begins the span of a call. parent is zero unless the handler's event is a
	// result or message that has a trace. The span is kept when end is called.
	Span func(parent Trace, name string) (span Trace, end func(Outcome))
	// Ordered, if not nil, links an order to the sampled trace of the result or message that caused
	// it.
	Ordered func(t Trace, cause [24]byte)
}

// Counter counts the calls whose work has not returned. It is safe for concurrent use.
type Counter struct{ n atomic.Int64 }

// Acquire counts one more call, unless limit calls are running.
func (c *Counter) Acquire(limit int) bool {
	if c.n.Add(1) > int64(limit) {
		c.n.Add(-1)
		return false
	}
	return true
}

// Release undoes a successful Acquire.
func (c *Counter) Release() { c.n.Add(-1) }

// Script holds the results that a test gives to calls, by name.
type Script map[string][]Result

// With returns a copy of s with more results for name. Each is an error or a value.
func (s Script) With(name string, results []any) (Script, error) {
	if len(results) == 0 {
		return s, fmt.Errorf("the call %q has no results, want at least one", name)
	}
	out := Script{name: nil}
	for k, v := range s {
		out[k] = slices.Clone(v)
	}
	for _, v := range results {
		r := Result{Value: v}
		if err, failed := v.(error); failed {
			r = Result{Err: err}
		}
		out[name] = append(out[name], r)
	}
	return out, nil
}

// Nth returns the result of the n-th call of name, counting from 0. The last result repeats.
func (s Script) Nth(name string, n int) (Result, bool) {
	results := s[name]
	if len(results) == 0 {
		return Result{}, false
	}
	return results[min(n, len(results)-1)], true
}
