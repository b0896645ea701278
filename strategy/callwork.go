package strategy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"runtime/debug"
	"time"

	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/resilience"
)

// workFunc is the work of a Call, with the type of its result erased.
type workFunc func(context.Context) (any, error)

func (s *shell) callHost() *calls.Host {
	if s.cfg.Calls == nil {
		s.cfg.Calls = &calls.Host{}
	}
	return s.cfg.Calls
}

// callWork is Call without its type parameter.
func (c *Context) callWork(result reflect.Type, work workFunc, then resultHandler, opts []CallOption) {
	s := c.s
	c.newCall("Call", defaultCallName, result, then, opts, func(p *pendingCall) {
		if p.sys.Deterministic() {
			s.simulateWork(p, work)
		} else {
			s.startWork(p, work)
		}
	})
}

// admit adds p to its group's queue, unless too many calls are in flight. The caller must release the
// host afterwards.
func (s *shell) admit(p *pendingCall) bool {
	t := &s.background
	if t.working == maxCallsInFlight || !s.callHost().Acquire(maxCallsInFlight) {
		return false
	}
	g := t.groups[p.name]
	g.queue = append(g.queue, p)
	t.working++
	return true
}

// startWork runs work in real time.
func (s *shell) startWork(p *pendingCall, work workFunc) {
	p.delay = 0
	if !s.admit(p) {
		p.finish(nil, ErrTooManyCalls)
		return
	}
	if p.guard != nil {
		work = guarded(s.background.groups[p.name].guard, work)
	}
	ctx, cancel := context.WithTimeout(p.box.run, p.timeout)
	spawnWork(ctx, s.callHost(), s.log, p.name, work, func(r calls.Result) {
		p.finish(r.Value, r.Err)
		cancel()
	})
}

func guarded(g *resilience.Guard, work workFunc) workFunc {
	return func(ctx context.Context) (any, error) { return resilience.DoIdempotent(ctx, g, work) }
}

// spawnWork runs work on a new goroutine, releases host and calls done, however work ends. No handler
// is running, so the goroutine has no profiler labels and is not counted as leaked.
func spawnWork(ctx context.Context, host *calls.Host, log *slog.Logger, name string, work workFunc, done func(calls.Result)) {
	go func() {
		var r calls.Result
		returned := false
		defer func() {
			if !returned {
				cause := recover()
				if cause == nil {
					cause = "runtime.Goexit was called"
				}
				r.Err = fmt.Errorf("%w: %v", ErrCallPanicked, cause)
				log.Error("call panicked", "call", name, "panic", fmt.Sprint(cause), "stack", string(debug.Stack()))
			}
			host.Release()
			done(r)
		}()
		r.Value, r.Err = work(ctx)
		returned = true
	}()
}

// simulateWork obtains the result of p while the virtual clock stands still, and schedules its arrival.
func (s *shell) simulateWork(p *pendingCall, work workFunc) {
	host := s.callHost()
	switch {
	case p.hasDelay:
	case host.Delay != nil:
		p.delay = *host.Delay
	default:
		p.delay = calls.DefaultDelay
	}
	r := calls.Result{Err: ErrTooManyCalls}
	if s.admit(p) {
		var err error
		if r, err = s.awaitWork(p, work); err != nil {
			if host.Overran != nil {
				host.Overran(fmt.Errorf("strategy %s: %w", s.cfg.Name, err))
			}
			s.self.After(callKey(p.id), 0, Message{kind: gotCallDue, seq: p.id, payload: err})
			return
		}
	}
	if p.delay <= p.timeout {
		p.delayed = &r
		s.self.After(callKey(p.id), p.delay, Message{kind: gotCallDue, seq: p.id})
	}
}

// awaitWork returns the scripted result of p, or else waits for work. An error means that the run
// cannot continue.
func (s *shell) awaitWork(p *pendingCall, work workFunc) (calls.Result, error) {
	host := s.callHost()
	if host.Script != nil {
		if r, ok := host.Script(s.cfg.Name, p.name); ok {
			host.Release()
			if r.Value != nil && !reflect.TypeOf(r.Value).AssignableTo(p.result) {
				return r, fmt.Errorf("the scripted result of the call %q is of type %T, want %s", p.name, r.Value, p.result)
			}
			return r, nil
		}
	}
	if p.guard != nil {
		work = guarded(retriesOnly(*p.guard), work)
	}
	ctx, cancel := context.WithTimeout(p.box.run, p.timeout)
	defer cancel()
	done := make(chan calls.Result, 1)
	spawnWork(ctx, host, s.log, p.name, work, func(r calls.Result) { done <- r })
	var r calls.Result
	select {
	case r = <-done:
	case <-ctx.Done():
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return r, fmt.Errorf("the call %q took more than its timeout of %v in real time, so the result would depend on this machine; "+
			"check its server or raise strategy.Timeout", p.name, p.timeout)
	}
	return r, nil
}

// retriesOnly returns a guard for one call that retries as often as cfg, and never acts on elapsed time.
func retriesOnly(cfg resilience.GuardConfig) *resilience.Guard {
	const never = 24 * time.Hour
	c := resilience.DefaultGuard()
	c.Timeout, c.Breaker.ProbeDeadline, c.Breaker.SlowAfter, c.Breaker.OpenFor, c.Breaker.OpenMax = never, never, never, never, never
	c.Breaker.Consecutive, c.Budget.Reserve, c.Budget.BucketSpan = cfg.Breaker.Consecutive, 1000*1000, never
	c.Retry = resilience.Backoff{Base: 1, Cap: 1, Jitter: resilience.NoJitter, Attempts: cfg.Retry.Attempts, First: resilience.Now}
	g, err := resilience.NewGuard(c)
	if err != nil {
		panic(err) // cfg has been validated
	}
	return g
}
