package backtest

import (
	"log/slog"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

// StrategyFailure summarizes the errors and panics of one strategy in a replay.
type StrategyFailure struct {
	Strategy   string `json:"strategy"`
	Count      uint64 `json:"count"`
	GaveUp     bool   `json:"gave_up"`    // it exceeded its restart limit and did not run again
	FirstTime  string `json:"first_time"` // market time, RFC 3339
	FirstError string `json:"first_error"`
}

type intentKey struct {
	strategy string
	cause    risk.Cause
}

// tally fills in the counts of a replay's summary. Each intent gets exactly one outcome.
type tally struct {
	summary    *ReplaySummary
	strategies []nodeplan.StrategyPlan
	now        func() market.Timestamp
	log        *slog.Logger

	pending map[intentKey]int // intents without an outcome; a repeated decision has several
	last    intentKey
	sawStop bool
}

func (t *tally) hooks() node.Hooks {
	return node.Hooks{
		Intent: t.intent, Ended: t.ended,
		Tree: supervision.Events{Escalated: t.escalated},
		Strategy: strategy.Events{
			Refused:   t.refusedLocally,
			Ready:     func(name, _ string, _ time.Duration) { t.setGaveUp(name, false) },
			Lapsed:    func(string) { t.summary.Lapsed++ },
			Remainder: func(string) { t.summary.Remainders++ },
		},
	}
}

func (t *tally) intent(in risk.Intent) {
	t.last = intentKey{in.Strategy, in.Cause}
	t.pending[t.last]++
	t.summary.Intents++
	t.summary.Unanswered++
	if in.Type == market.Stop && !t.sawStop {
		t.sawStop = true
		t.log.Warn("the paper venue does not simulate stop orders and rejects them", "strategy", in.Strategy)
	}
}

// settle removes one pending intent and reports whether there was one.
func (t *tally) settle(key intentKey) bool {
	if t.pending[key] == 0 {
		return false
	}
	if t.pending[key]--; t.pending[key] == 0 {
		delete(t.pending, key)
	}
	t.summary.Unanswered--
	return true
}

// refusedLocally counts refusals of requests that never reached the order manager.
func (t *tally) refusedLocally(_, reason string, n int) {
	switch reason {
	case strategy.ReasonNotMine:
		t.summary.CancelsRefused += uint64(n)
		return
	case strategy.ReasonFull, strategy.ReasonFenced, strategy.ReasonSuspended:
		t.settle(t.last) // the intent was counted just before its send failed
	default:
		t.summary.Intents += uint64(n)
	}
	t.summary.Refused[reason] += uint64(n)
}

func (t *tally) order(e orders.Event) {
	a, key := t.summary, intentKey{e.Strategy, e.Cause}
	ofCancel := e.Order != "" && e.Request != "" && e.Request != e.Order
	notSent := e.Kind == orders.EventRefused || e.Kind == orders.EventUnsent
	switch {
	case e.Kind == orders.EventFill:
		a.Fills++
	case e.Kind == orders.EventAccepted && t.settle(key):
		a.Orders++
	case e.Kind == orders.EventRejected && t.settle(key):
		a.Rejected++
	case e.Kind == orders.EventRepeated && t.settle(key):
		a.Repeated++
	case notSent && !ofCancel && t.settle(key):
		a.Refused[string(e.Reason)]++
	case notSent:
		a.CancelsRefused++
	}
}

func (t *tally) ended(e supervision.End) {
	for _, s := range t.strategies {
		if !e.Reason.Abnormal() || e.Path != string(node.StrategyActor(s.Name)) {
			continue
		}
		if f := t.failureOf(s.Name); f != nil {
			f.Count++
			return
		}
		f := StrategyFailure{Strategy: s.Name, Count: 1, FirstTime: t.now().String(), FirstError: string(e.Reason)}
		if e.Err != nil {
			f.FirstError = e.Err.Error()
		}
		t.summary.Failures = append(t.summary.Failures, f)
	}
}

func (t *tally) escalated(supervisor, _ string) {
	for _, s := range t.strategies {
		if supervisor == string(node.ActorPath(node.StrategiesPath, s.Name)) {
			t.setGaveUp(s.Name, true)
		}
	}
}

func (t *tally) setGaveUp(name string, gaveUp bool) {
	if f := t.failureOf(name); f != nil {
		f.GaveUp = gaveUp
	}
}

func (t *tally) failureOf(name string) *StrategyFailure {
	for i := range t.summary.Failures {
		if f := &t.summary.Failures[i]; f.Strategy == name {
			return f
		}
	}
	return nil
}
