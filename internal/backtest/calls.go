package backtest

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/market"
)

// MaxCallDelay is the largest Settings.CallDelay.
const MaxCallDelay = time.Hour

// CallSummary counts a strategy's background calls of one name.
type CallSummary struct {
	Strategy string `json:"strategy"`
	Name     string `json:"name"`
	Calls    uint64 `json:"calls"`
	Failed   uint64 `json:"failed"`
	// Unfinished counts the calls that had no result when the strategy restarted or the data ended.
	Unfinished uint64 `json:"unfinished"`
	// Delay is the longest virtual delay. It is nil on a real clock.
	Delay      *time.Duration `json:"delay_ns"`
	FirstError string         `json:"first_error,omitempty"`

	firstFailed market.Timestamp
}

// callOptions returns the settings and hooks for the strategies' calls.
func (r *runner) callOptions() calls.Options {
	return calls.Options{
		Delay: r.settings.CallDelay, Started: r.callStarted, Ended: r.callEnded,
		Abort: func(err error) {
			r.broken = cmp.Or(r.broken, err)
			r.muted.Store(true)
		},
		Script: func(string) (calls.Result, bool) { return calls.Result{Err: r.broken}, r.broken != nil }, // no more waiting
	}
}

func (r *runner) callsOf(strategy, name string) *CallSummary {
	all := &r.result.Calls
	n := slices.IndexFunc(*all, func(c CallSummary) bool { return c.Strategy == strategy && c.Name == name })
	if n < 0 {
		n, *all = len(*all), append(*all, CallSummary{Strategy: strategy, Name: name})
	}
	return &(*all)[n]
}

func (r *runner) callStarted(strategy, name string, delay *time.Duration) {
	c := r.callsOf(strategy, name)
	c.Calls++
	c.Unfinished++
	if delay != nil && (c.Delay == nil || *delay > *c.Delay) {
		c.Delay = new(*delay)
	}
}

func (r *runner) callEnded(report calls.Report) {
	c := r.callsOf(report.Strategy, report.Name)
	if c.Unfinished--; report.Err == nil {
		return
	}
	if c.Failed++; c.Failed == 1 {
		c.FirstError, c.firstFailed = report.Err.Error(), r.now()
	}
}

// noteCalls states the delay of the calls, and warns of their failures. A name without any success
// makes the run a failure.
func (r *Result) noteCalls() {
	for _, c := range r.Calls {
		if c.Delay != nil && *c.Delay > 0 {
			r.Notices = append(r.Notices, fmt.Sprintf("the results of %q reach %s after a virtual delay of %v", c.Name, c.Strategy, *c.Delay))
		}
		if c.Failed > 0 && c.Failed+c.Unfinished == c.Calls {
			r.Failures = append(r.Failures,
				StrategyFailure{Strategy: c.Strategy, Call: c.Name, Count: c.Failed, FirstTime: c.firstFailed.String(), FirstError: c.FirstError})
		} else if c.Failed > 0 {
			r.Warnings = append(r.Warnings, fmt.Sprintf("Strategy %s: %d of %d calls named %q failed, the first with: %s.",
				c.Strategy, c.Failed, c.Calls, c.Name, c.FirstError))
		}
	}
}

// callOptions returns the script and hooks for the calls of the current process. The script
// continues across restarts.
func (t *testRun) callOptions() calls.Options {
	p := t.testProcess
	return calls.Options{
		Script: func(name string) (calls.Result, bool) { return t.cfg.Calls.Nth(name, t.outcome.Calls[name]-1) },
		Started: func(_, name string, _ *time.Duration) {
			if t.outcome.Calls == nil {
				t.outcome.Calls = map[string]int{}
			}
			t.outcome.Calls[name]++
			p.note(t, "call %s", name)
		},
		Ended: func(r calls.Report) {
			if p.note(t, "result %s %s", r.Name, r.Outcome); r.Err == nil || p.dead {
				return
			}
			if t.outcome.CallErrors == nil {
				t.outcome.CallErrors = map[string][]error{}
			}
			t.outcome.CallErrors[r.Name] = append(t.outcome.CallErrors[r.Name], r.Err)
		},
		Abort: func(err error) {
			if !p.aborted { // the strategy restarts and fails in the same way
				t.find("%v", err)
			}
			p.aborted = true
		},
	}
}
