package strategytest

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/strategy"
)

// Calls scripts the results of the strategy's calls of the given name (see [strategy.Named]), whose
// work then does not run. Each result is a value of the call's result type, or an error. They are
// used in order, also across restarts, and the last one repeats. A result arrives after the call's
// virtual delay, except context.DeadlineExceeded, which arrives at its deadline. The test fails if
// the strategy makes no such call. A [strategy.Ask] is scripted in the same way, under its child's
// name, and the child then does not receive the request.
func (w *W) Calls(name string, results ...any) {
	w.t.Helper()
	var err error
	if w.trial.Calls, err = w.trial.Calls.With(name, results); err != nil {
		w.t.Fatalf("strategytest: %v", err)
	}
	w.outcome = nil
}

// unmadeCalls returns a failure message for each scripted call that the strategy never made.
func (w *W) unmadeCalls(o strategy.Outcome) (out []string) {
	for _, name := range slices.Sorted(maps.Keys(w.trial.Calls)) {
		if o.Calls[name] == 0 {
			out = append(out, fmt.Sprintf("the scripted call %q was never made; the strategy made %q", name, slices.Sorted(maps.Keys(o.Calls))))
		}
	}
	return out
}

// Calls scripts results like [W.Calls], for the calls of that name whose result has not arrived
// yet. It replaces an earlier script. Use [Handler.Wait] to let a result arrive.
func (h *Handler) Calls(name string, results ...any) {
	h.t.Helper()
	delete(h.calls, name)
	delete(h.answered, name)
	var err error
	h.calls, err = h.calls.With(name, results)
	h.must(err)
}

func (h *Handler) callHost() *calls.Host {
	h.answered = map[string]int{}
	return &calls.Host{Options: calls.Options{
		Deferred: true,
		Script: func(name string) (calls.Result, bool) {
			h.answered[name]++
			return h.calls.Nth(name, h.answered[name]-1)
		},
		Started: func(_, name string, _ *time.Duration) { h.now.Called = append(h.now.Called, name) },
	}}
}
