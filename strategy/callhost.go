package strategy

import (
	"context"
	"errors"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/risk"
)

// callHost returns Config.Calls, with what is missing filled in.
func (s *shell) callHost() *calls.Host {
	if s.cfg.Calls == nil {
		s.cfg.Calls = &calls.Host{}
	}
	if s.cfg.Calls.Running == nil {
		s.cfg.Calls.Running = &calls.Counter{}
	}
	return s.cfg.Calls
}

// beginCall starts the deadline and the span of p, and reports it. It returns false if the run has
// ended, as when a hung handler returns. hasWork is false for a request to a child.
func (s *shell) beginCall(p *pendingCall, hasWork bool) bool {
	p.box, p.sys, p.started = s.inbox(), s.self.System(), s.clock()
	if p.box.run.Err() != nil {
		return false
	}
	s.scheduleCall(p, p.timeout)
	host := s.callHost()
	switch {
	case p.hasDelay || !hasWork:
	case host.Delay != nil:
		p.delay = *host.Delay
	default:
		p.delay = calls.DefaultDelay
	}
	if host.Span != nil {
		var span calls.Trace
		span, p.endSpan = host.Span(calls.Trace(p.trace), p.name)
		p.trace = actors.Trace(span)
	}
	if host.Started != nil {
		var delay *time.Duration
		if p.sys.Deterministic() {
			delay = &p.delay
		}
		host.Started(s.cfg.Name, p.name, delay)
	}
	return true
}

// reportCall ends the span of p and reports its outcome.
func (s *shell) reportCall(p *pendingCall, err error) {
	outcome := calls.Failed
	switch {
	case err == nil:
		outcome = calls.OK
	case errors.Is(err, context.DeadlineExceeded):
		outcome = calls.TimedOut
	case errors.Is(err, ErrCallPanicked):
		outcome = calls.Panicked
	case errors.Is(err, ErrTooManyCalls):
		outcome = calls.Refused
	}
	if g := s.background.groups[p.name]; err != nil && s.instant >= g.quietUntil && !p.sys.Deterministic() { // a backtest has a summary
		g.quietUntil = s.instant + int64(time.Minute)
		s.log.Warn("call failed; further failures are not logged for a minute", "call", p.name, "outcome", outcome, "err", err)
	}
	if p.endSpan != nil {
		p.endSpan(outcome)
	}
	if f := s.callHost().Ended; f != nil {
		f(calls.Report{Strategy: s.cfg.Name, Name: p.name, Outcome: outcome, Err: err, Took: p.took})
	}
}

// linkOrder links an order to the trace of the arrival that caused it.
func (s *shell) linkOrder(a *arrival, cause risk.Cause) {
	if h := s.cfg.Calls; h != nil && h.Ordered != nil && a.trace.Sampled() {
		h.Ordered(calls.Trace(a.trace), cause)
	}
}
