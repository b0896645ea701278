package strategy

import (
	"context"
	"reflect"
	"time"

	"github.com/failshut/failshut/resilience"
	"github.com/failshut/failshut/strategy/internal/async"
)

// Errors that the result handler of a [Call] can receive. A timeout is context.DeadlineExceeded.
// Test for them with errors.Is.
var (
	ErrTooManyCalls = async.ErrTooManyCalls
	ErrCallPanicked = async.ErrCallPanicked
	ErrWarmingUp    = async.ErrWarmingUp
)

// Call runs work on another goroutine and passes its result to then, which runs like any other
// handler and may place orders. Like an order, the call starts when the current handler returns
// nil. work must not use the Context or fields that handlers change: copy what it needs first. The
// strategy owns the result, so nothing may change it, or what it refers to, after work has
// returned. A replay stops at a result that is not plain data, such as one with a lock or a
// channel.
//
// then runs once, unless the strategy stops or restarts first, which cancels the context of work
// and discards its result. It sees the positions, prices and trading mode of its own time, not
// those of the call. Successful results of calls with the same [Named] name, or of unnamed calls on
// the same source line, are handled in the order of the calls, so an older one never overrides a
// newer one. Errors do not wait. Besides the error of work, then can receive:
//   - context.DeadlineExceeded after 5 s or the [Timeout], even if work has not returned, or if its
//     result still waits for an earlier call.
//   - [ErrCallPanicked]. The stack is logged.
//   - [ErrTooManyCalls] if 256 calls are in flight. Work counts until it returns, even across
//     restarts.
//   - [ErrWarmingUp], directly after a handler that made the call during warm-up. The calls of
//     OnStart, and those made in turn from their results, run normally. So do those of the latest
//     bar that the strategy has missed, but if it is too old to enter, their results only reduce.
//
// Failures are counted in metrics, and logged once a minute for each name and kind. The node's
// status has a warning while the last three calls of a name have failed.
//
// In a backtest and in package strategytest, calls run one at a time while the clock stands still,
// and each result arrives after the [VirtualDelay]. Work that exceeds its deadline in real time
// fails the run. Call has no effect in OnStop.
func Call[T any](c *Context, work func(context.Context) (T, error), then func(c *Context, v T, err error) error, opts ...CallOption) {
	if c.valid() {
		c.shell().async.CallWork(reflect.TypeFor[T](), func(ctx context.Context) (any, error) { return work(ctx) }, untyped(then), settingsOf(opts))
	}
}

func untyped[T any](then func(*Context, T, error) error) async.Handler {
	return func(c async.Context, a *async.Arrival) error {
		t, _ := a.Value.(T) // nil after most errors
		return then(c.(*Context), t, a.Err)
	}
}

// CallOption configures a [Call]. The strategy exits with an error if an option's value is invalid.
type CallOption func(*callOptions)

// callOptions hides the internal type from the signature of CallOption.
type callOptions struct{ of async.CallSettings }

// settingsOf returns a function that applies opts.
func settingsOf(opts []CallOption) func(*async.CallSettings) {
	return func(to *async.CallSettings) {
		o := callOptions{*to}
		for _, set := range opts {
			set(&o)
		}
		*to = o.of
	}
}

// Named names a call in logs, metrics and test scripts. The default is "call". Results of one name
// keep the order of their calls, wherever those are made. A strategy may use 64 names of 1 to 128
// printable ASCII characters other than space.
func Named(name string) CallOption { return func(o *callOptions) { o.of.SetName(name) } }

// Timeout sets the deadline of a call, including any retries. It must be positive.
func Timeout(d time.Duration) CallOption { return func(o *callOptions) { o.of.Timeout = d } }

// VirtualDelay sets the time that a call takes in backtests and tests. The default is the
// backtest's --call-delay, or 100 ms. A delay that exceeds the [Timeout] makes the call time out.
func VirtualDelay(d time.Duration) CallOption {
	return func(o *callOptions) { o.of.SetDelay(d) }
}

// Guarded runs a call under the retries and circuit breaker of cfg, such as
// resilience.DefaultGuard(). As in [resilience.DoIdempotent], every error that is not marked
// Permanent is retried, so the work must be safe to repeat. Calls with the same name share one
// breaker, and must use the same cfg. Backtests and tests apply the retries and the breaker as if
// attempts and backoff took no time, and have no retry budget.
func Guarded(cfg resilience.GuardConfig) CallOption {
	return func(o *callOptions) { o.of.Guard = &cfg }
}
