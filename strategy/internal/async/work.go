package async

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/resilience"
	"github.com/failshut/failshut/strategy/internal/goroutine"
)

// This file runs the function of a strategy.Call, its work. CallWork chooses one of two paths. In
// real time, startWork runs it on a goroutine, which queues the result. On a virtual clock,
// simulateWork waits for it in awaitWork, or takes a result that a test has scripted, and
// scheduleResult delivers that after the virtual delay. simulateGuard stands in for the retries and
// the circuit breaker of a Guarded call on that clock.

// workFunc is the work of a Call, with the type of its result erased.
type workFunc func(context.Context) (any, error)

// CallWork is Call without its type parameter.
func (x *Dispatcher) CallWork(result reflect.Type, work workFunc, then Handler, configure func(*CallSettings)) {
	_, file, line, _ := runtime.Caller(2) // of Call; unlike a program counter, it does not depend on inlining
	withSite := func(o *CallSettings) {
		o.site = callSite{file, line, result}
		configure(o)
	}
	x.newCall("Call", defaultCallName, result, then, withSite, func(p *pendingCall) {
		if p.sys.Deterministic() {
			x.simulateWork(p, work)
		} else {
			x.startWork(p, work)
		}
	})
}

// joinGroup adds p to its group's queue, which keeps the results in order.
func (x *Dispatcher) joinGroup(p *pendingCall) {
	g := x.groups[p.name]
	g.queue = append(g.queue, p)
	x.working++
}

// startWork runs work in real time.
func (x *Dispatcher) startWork(p *pendingCall, work workFunc) {
	running := x.callHost().Running
	if x.working == maxCallsInFlight || !running.Acquire(maxCallsInFlight) {
		p.finish(nil, ErrTooManyCalls)
		return
	}
	x.joinGroup(p)
	if p.Guard != nil {
		work = guarded(x.groups[p.name].guard, work)
	}
	ctx, cancel := p.context()
	spawnWork(ctx, x.run.Log, x.backgroundLabels(), p.name, work, func(r calls.Result) {
		running.Release()
		if errors.Is(ctx.Err(), context.DeadlineExceeded) { // whatever work made of it
			r = calls.Result{Err: p.timedOut()}
		}
		p.finish(r.Value, r.Err)
		cancel()
	})
}

// context returns the context of p's work, which ends at its deadline in real time, or with the
// run.
func (p *pendingCall) context() (context.Context, context.CancelFunc) {
	return context.WithTimeout(actors.WithTrace(p.box.run, p.trace), p.Timeout)
}

func guarded(g *resilience.Guard, work workFunc) workFunc {
	return func(ctx context.Context) (any, error) { return resilience.DoIdempotent(ctx, g, work) }
}

// backgroundLabels returns the labels of a strategy's calls and children. They identify it in the
// trace of a crash. They lack the incarnation's tag, so such goroutines do not count as leaked.
//
// A deterministic run that does not report leaks keeps the labels of its caller, by which
// strategytest finds the run's goroutines. A replay runs neither calls nor children.
func (x *Dispatcher) backgroundLabels() goroutine.Labels {
	if x.run.Replaying || !x.cfg.CountsLeaks && x.run.System.Deterministic() {
		return goroutine.Labels{}
	}
	return goroutine.LabelsOf(pprof.WithLabels(context.Background(), pprof.Labels("strategy", x.run.Config.Name)))
}

// spawnWork runs work on a new goroutine and calls done, however work ends.
func spawnWork(ctx context.Context, log *slog.Logger, labels goroutine.Labels, name string, work workFunc, done func(calls.Result)) {
	go func() {
		labels.Apply()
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
			done(r)
		}()
		r.Value, r.Err = work(ctx)
		returned = true
	}()
}

// simulateWork obtains the result of p while the virtual clock stands still, and schedules its
// arrival.
func (x *Dispatcher) simulateWork(p *pendingCall, work workFunc) {
	host := x.callHost()
	obtain := sync.OnceValues(func() (calls.Result, error) { return x.awaitWork(p, work) })
	if x.working == maxCallsInFlight {
		obtain = func() (calls.Result, error) { return calls.Result{Err: ErrTooManyCalls}, nil }
	} else {
		x.joinGroup(p)
	}
	due := min(p.delay, p.Timeout)
	// A deferred host obtains the result only when it is due, so that a test can still script it.
	// obtain caches its outcome, so an error here also fails the strategy, without delay.
	if !host.Deferred {
		if _, err := obtain(); err != nil {
			if due = 0; host.Abort != nil {
				host.Abort(fmt.Errorf("strategy %s at %s: %w", x.run.Config.Name, market.StampOf(x.run.Now), err))
			}
		}
	}
	x.scheduleResult(p, due, obtain)
}

// scheduleResult gives p the result of obtain at the virtual time due after its start.
func (x *Dispatcher) scheduleResult(p *pendingCall, due time.Duration, obtain func() (calls.Result, error)) {
	x.scheduleCall(p, due)
	p.resume = func() error {
		r, err := obtain()
		switch {
		case err != nil:
		case p.delay > p.Timeout || r.Err == errScriptedTimeout: //nolint:errorlint // never wrapped
			x.scheduleCall(p, p.Timeout)
		default:
			p.finish(r.Value, r.Err)
		}
		return err
	}
}

// errScriptedTimeout is the result of a call that a test has scripted to get no answer.
var errScriptedTimeout = errors.New("scripted timeout")

// scriptedResult takes the next result that a test has scripted for p, if there is one.
func (x *Dispatcher) scriptedResult(p *pendingCall) (r calls.Result, scripted bool, err error) {
	if script := x.callHost().Script; script != nil {
		r, scripted = script(p.name)
	}
	switch {
	case r.Err == context.DeadlineExceeded: //nolint:errorlint // a wrapped one is an ordinary failure
		r = calls.Result{Err: errScriptedTimeout}
	case r.Value != nil && !isA(r.Value, p.result):
		err = fmt.Errorf("the scripted result of the call %q is of type %T, want %s", p.name, r.Value, p.result)
	}
	return r, scripted, err
}

// awaitWork returns the scripted result of p, or else waits for work. An error means that the run
// cannot continue.
func (x *Dispatcher) awaitWork(p *pendingCall, work workFunc) (calls.Result, error) {
	if r, scripted, err := x.scriptedResult(p); scripted {
		return r, err
	}
	if p.Guard != nil {
		work = x.groups[p.name].simulateGuard(resilience.Instant(x.run.Clock()), work)
	}
	ctx, cancel := p.context()
	defer cancel()
	done := make(chan calls.Result, 1)
	spawnWork(ctx, x.run.Log, x.backgroundLabels(), p.name, work, func(r calls.Result) { done <- r })
	var r calls.Result
	select {
	case r = <-done:
	case <-ctx.Done():
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return r, fmt.Errorf("the call %q took more than its timeout of %v in real time, so the result would depend on this machine; "+
			"check its server or raise strategy.Timeout", p.name, p.Timeout)
	}
	return r, nil
}

// isA reports whether a type assertion of v to t succeeds.
func isA(v any, t reflect.Type) bool {
	return reflect.TypeOf(v) == t || t.Kind() == reflect.Interface && reflect.TypeOf(v).Implements(t)
}

// virtualBreaker is the circuit breaker of a Guarded call on a virtual clock. It needs a lock
// because work can outlive its deadline in real time.
type virtualBreaker struct {
	mu      sync.Mutex
	breaker *resilience.Breaker
}

func (b *virtualBreaker) ask(now resilience.Instant) (resilience.Ticket, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	ticket, verdict := b.breaker.Ask(now)
	return ticket, verdict.Pass != resilience.Refused
}

func (b *virtualBreaker) done(now resilience.Instant, t resilience.Ticket, o resilience.Outcome) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.breaker.Done(now, t, o)
}

var errBreakerOpen = errors.New("the circuit breaker is open")

// simulateGuard returns work under the group's retries and circuit breaker. All its attempts take
// place at the virtual time now.
func (g *callGroup) simulateGuard(now resilience.Instant, work workFunc) workFunc {
	if g.virtual == nil {
		breaker, err := resilience.NewBreaker(g.config.Breaker, rand.NewPCG(1, 1), resilience.BreakerEvents{})
		if err != nil {
			panic(err) // the config has been validated
		}
		g.virtual = &virtualBreaker{breaker: breaker}
	}
	b, retries := g.virtual, retriesOnly(g.config)
	return func(ctx context.Context) (any, error) {
		var ticket resilience.Ticket
		refusal := &resilience.CallError{Why: resilience.WhyBreaker}
		// Each attempt that the breaker allows has a ticket, which settle returns with its outcome.
		allowed, outcome := false, resilience.Failed // also that of a panic
		settle := func() {
			if allowed {
				b.done(now, ticket, outcome)
			}
		}
		defer settle()
		v, err := resilience.DoIdempotent(ctx, retries, func(ctx context.Context) (v any, err error) {
			settle() // the previous attempt has failed
			if ticket, allowed = b.ask(now); !allowed {
				return nil, resilience.Mark(errBreakerOpen, resilience.Permanent)
			}
			refusal.Attempts++
			v, refusal.Err = work(ctx)
			return v, refusal.Err
		})
		switch e, _ := errors.AsType[*resilience.CallError](err); {
		case err == nil:
			outcome = resilience.OK
		case errors.Is(err, errBreakerOpen):
			err = refusal
		case e.Why == resilience.WhyPermanent:
			outcome = resilience.Ignored
		}
		return v, err
	}
}

// retriesOnly returns a guard for one call that retries as often as cfg, and never acts on elapsed
// time.
func retriesOnly(cfg resilience.GuardConfig) *resilience.Guard {
	const never = 24 * time.Hour
	// The guard runs in real time, so its time limits and retry budget are set out of reach, and
	// its backoff to a nanosecond.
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
