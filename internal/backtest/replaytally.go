package backtest

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/hosting"
	"github.com/failshut/failshut/internal/util/keytable"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/sim"
)

// StrategyFailure summarizes the errors and panics of one strategy or child, or the calls of one
// name if all failed.
type StrategyFailure struct {
	Strategy   string `json:"strategy"`
	Child      string `json:"child,omitempty"`
	Call       string `json:"call,omitempty"`
	Count      uint64 `json:"count"`
	GaveUp     bool   `json:"gave_up"`    // it exceeded its restart limit and did not run again
	FirstTime  string `json:"first_time"` // market time, RFC 3339
	FirstError string `json:"first_error"`
	FirstPanic string `json:"-"` // the handler and line, if the first failure was a panic
}

// Subject names what failed, such as "child watcher of strategy s1".
func (f StrategyFailure) Subject() string {
	switch {
	case f.Child != "":
		return "child " + f.Child + " of strategy " + f.Strategy
	case f.Call != "":
		return fmt.Sprintf("every call named %q of strategy %s", f.Call, f.Strategy)
	}
	return "strategy " + f.Strategy
}

type intentKey struct {
	strategy string
	cause    risk.Cause
}

// hash leaves out the strategy, because a run has few.
func (k intentKey) hash() uint64 { return keytable.HashKey((*[24]byte)(&k.cause)) }

// tally fills in the counts of a replay's summary. Each intent gets exactly one outcome.
type tally struct {
	summary    *Result
	strategies []nodeplan.StrategyPlan
	now        func() market.Timestamp

	pending     intentCounts           // intents without an outcome; a repeated decision has several
	open        intentTable[OpenOrder] // accepted orders that have not ended
	last        intentKey
	rejectTexts map[market.ClOrdID]string
	held        string // what last held a goal
	stopping    bool   // the data has ended
	heldBy      map[string]uint64
	missed      map[missedKey]int // index in LooseEnds.Missed

	fills          map[string]fillKind // by ExecID, unless zero; nil without an observer
	legs           map[intentKey]*legs
	lastInstrument market.Instrument // of last
	crashes        hosting.CrashFilter
}

func newTally(result *Result, strategies []nodeplan.StrategyPlan, now func() market.Timestamp) *tally {
	result.RejectedBy, result.Details, result.LapsedBy = map[string]uint64{}, map[string]string{}, map[string]uint64{}
	return &tally{
		summary: result, strategies: strategies, now: now,
		pending: newIntentCounts(), open: newIntentTable[OpenOrder](),
		rejectTexts: map[market.ClOrdID]string{}, legs: map[intentKey]*legs{}, missed: map[missedKey]int{},
	}
}

func (t *tally) hooks() node.Hooks {
	return node.Hooks{
		Ended: t.ended, Unsupported: t.unsupported, CheckFailed: t.checkFailed,
		Tree: supervision.Events{Escalated: t.escalated},
		Strategy: strategy.Events{
			Refused:   t.refusedLocally,
			Ready:     func(name, _ string, _ time.Duration) { t.setGaveUp(name, false) },
			Held:      t.noteHeld,
			Lapsed:    t.lapsed,
			Unreached: t.unreached,
			Target:    t.target,
			Remainder: func(string) { t.summary.Remainders++ },
		},
	}
}

func (t *tally) intent(in *risk.Intent) {
	creates := in.Amends.Order == "" && in.Amends.Of == (risk.Cause{}) // a replace creates no order
	if creates {
		t.noteLeg(in)
	}
	if t.last = (intentKey{in.Strategy, in.Cause}); !creates {
		return
	}
	t.pending.add(t.last)
	t.summary.Intents++
	t.summary.Unanswered++
}

// checkFailed keeps the text of the gate's first refusal for each reason.
func (t *tally) checkFailed(err error) {
	if no, ok := errors.AsType[risk.Refusal](err); ok && t.summary.Details[string(no.Code)] == "" {
		t.summary.Details[string(no.Code)] = no.Error()
	}
}

// unsupported keeps the first of a venue's rules that an order broke.
func (t *tally) unsupported(err error) {
	reason := string(orders.ReasonGateway)
	t.summary.Details[reason] = cmp.Or(t.summary.Details[reason], err.Error())
}

func (t *tally) tripped(l risk.Latch) {
	t.summary.Trips = append(t.summary.Trips, Trip{Time: l.At, Scope: l.Scope, Mode: l.Mode, Reason: l.Reason})
}

func (t *tally) lapsed(string) {
	t.summary.Lapsed++
	t.summary.LapsedBy[cmp.Or(t.held, "timeout")]++
}

// working reports whether the venue may have an order.
func (t *tally) working() bool { return t.summary.Open > 0 || t.summary.Unanswered > 0 }

// settle removes one pending intent and reports whether there was one.
func (t *tally) settle(key intentKey) bool {
	if !t.pending.remove(key) {
		return false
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

func (t *tally) order(e *orders.Event) {
	a, key := t.summary, intentKey{e.Strategy, e.Cause}
	notSent := e.Kind == orders.EventRefused || e.Kind == orders.EventUnsent
	ofCancel := notSent && e.Order != "" && e.Request != "" && e.Request != e.Order
	switch {
	case e.IsFee(): // it is part of the fill before it
	case e.Kind == orders.EventFill:
		if a.Fills++; e.Leaves > 0 {
			t.amended(key, e)
		}
	case e.Kind == orders.EventReplaced:
		a.Replaces++
		t.amended(key, e)
	case e.Kind == orders.EventRestated:
		t.amended(key, e)
	case e.Kind == orders.EventAccepted && t.settle(key):
		t.accepted(key, e)
		t.legEnded(key, e.Side, "")
	case e.Kind == orders.EventAccepted && e.StopPrice != 0 && t.open.get(key).Order == "": // the order manager's own
		a.Intents++
		t.accepted(key, e)
	case e.Kind == orders.EventClosed && t.open.delete(key):
		a.Open--
		if e.Cum == 0 {
			a.Unfilled++
		}
	case e.Kind == orders.EventRejected && t.settle(key):
		a.Rejected++
		t.legEnded(key, e.Side, t.rejected(e))
	case e.Kind == orders.EventRejected && t.open.delete(key): // it could not be paid for when it was about to fill
		a.Orders, a.Open, a.Rejected = a.Orders-1, a.Open-1, a.Rejected+1
		t.rejected(e)
	case e.Kind == orders.EventRepeated && t.settle(key):
		a.Repeated++
		t.legEnded(key, e.Side, "")
	case notSent && e.Of != (risk.Cause{}): // a replace
		a.Intents++
		a.Refused[string(e.Reason)]++
	case notSent && !ofCancel && t.settle(key):
		a.Refused[string(e.Reason)]++
		t.legEnded(key, e.Side, string(e.Reason))
	case notSent && (ofCancel || !e.Retained): // the order manager repeats a stop that has to wait
		a.CancelsRefused++
	}
}

func (t *tally) accepted(key intentKey, e *orders.Event) {
	t.summary.Orders++
	t.summary.Open++
	*t.open.of(key) = OpenOrder{e.Instrument, e.Strategy, e.Order, e.Side, e.Leaves, e.Price, e.StopPrice, t.now()}
}

// amended updates the terms of an open order.
func (t *tally) amended(key intentKey, e *orders.Event) {
	if o := t.open.get(key); o.Order != "" {
		o.Qty, o.Price, o.Stop = e.Leaves, e.Price, e.StopPrice
		*t.open.of(key) = o
	}
}

// rejected counts a reject under the leading words of the venue's text, and returns those.
func (t *tally) rejected(e *orders.Event) string {
	text := cmp.Or(t.rejectTexts[e.Order], string(e.Reason))
	delete(t.rejectTexts, e.Order)
	reason := strings.TrimLeft(text, "0123456789 ")
	if n := strings.IndexAny(reason, ":,0123456789"); n > 0 {
		reason = strings.TrimSpace(reason[:n])
	}
	if t.summary.RejectedBy[reason]++; t.summary.RejectedBy[reason] == 1 && reason != text {
		t.summary.Details[reason] = text
	}
	return reason
}

// reportReader is a venue's port that passes on its reports, for what order events lack.
type reportReader struct {
	sim.Port
	note func(*sim.Report)
}

func (t *tally) noteReport(r *sim.Report) {
	rests := r.Ord != market.Market && (r.TIF == market.Day || r.TIF == market.GTC)
	switch {
	case r.Type == sim.ExecRejected:
		t.rejectTexts[r.ClOrdID] = r.Text
	case r.Type == sim.ExecTrade && (r.Maker || r.TIF == market.AtClose) && t.fills != nil:
		t.fills[r.ExecID] = fillKind{maker: r.Maker, atClose: r.TIF == market.AtClose}
	case r.Type == sim.ExecCancelled && (rests || r.Orig != "") && !t.stopping:
		t.summary.Cancels++
	}
}

// fillKind is what only the venue's report says about an execution.
type fillKind struct{ maker, atClose bool }

// kindOf returns the kind of an execution, once.
func (t *tally) kindOf(exec string) fillKind {
	if len(t.fills) == 0 {
		return fillKind{}
	}
	defer delete(t.fills, exec)
	return t.fills[exec]
}

// Logon opens the session and reads its replies.
func (p reportReader) Logon(s sim.Session) error {
	send := s.Send
	s.Send = func(r sim.Reply) {
		switch b := r.Body.(type) {
		case *sim.Report:
			p.note(b)
		case sim.Report:
			p.note(&b)
		}
		send(r)
	}
	return p.Port.Logon(s)
}

func (t *tally) ended(e supervision.End) {
	if c, ok := t.crashes.Crash(e); ok && c.Child != "" {
		if f := t.failureOf(c.Strategy, c.Child); f != nil {
			f.Count++
			return
		}
		t.summary.Failures = append(t.summary.Failures,
			StrategyFailure{Strategy: c.Strategy, Child: c.Child, Count: 1, FirstTime: t.now().String(), FirstError: c.Cause})
	}
	for _, s := range t.strategies {
		if !e.Reason.Abnormal() || e.Path != string(node.StrategyActor(s.Name)) {
			continue
		}
		if f := t.failureOf(s.Name, ""); f != nil {
			f.Count++
			return
		}
		f := StrategyFailure{Strategy: s.Name, Count: 1, FirstTime: t.now().String(), FirstError: string(e.Reason), FirstPanic: handlerIn(e.Stack)}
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
	if f := t.failureOf(name, ""); f != nil {
		f.GaveUp = gaveUp
	}
}

func (t *tally) failureOf(name, child string) *StrategyFailure {
	for i := range t.summary.Failures {
		if f := &t.summary.Failures[i]; f.Strategy == name && f.Child == child {
			return f
		}
	}
	return nil
}
