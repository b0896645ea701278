package strategy

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/resilience"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/request"
)

// Errors that the result handler of a [Call] can receive. A timeout is context.DeadlineExceeded.
// Test for them with errors.Is.
var (
	ErrTooManyCalls = errors.New("too many calls are in flight")
	ErrCallPanicked = errors.New("the call panicked")
	ErrWarmingUp    = errors.New("calls do not run during warm-up")
)

const (
	defaultCallTimeout = 5 * time.Second
	defaultCallName    = "call"
	maxCallsInFlight   = 256
	maxPendingCalls    = 1 << 14 // including refused calls whose error has not been handled yet
	maxCallNames       = 64      // names are metric labels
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
		c.s.async.callWork(reflect.TypeFor[T](), func(ctx context.Context) (any, error) { return work(ctx) }, untyped(then), opts)
	}
}

// arrivalHandler is the user's handler for a result or message, with the type erased.
type arrivalHandler func(c *Context, a *arrival) error

func untyped[T any](then func(*Context, T, error) error) arrivalHandler {
	return func(c *Context, a *arrival) error {
		t, _ := a.value.(T) // nil after most errors
		return then(c, t, a.err)
	}
}

// CallOption configures a [Call]. The strategy exits with an error if an option's value is invalid.
type CallOption func(*callOptions)

type callOptions struct {
	name     string
	site     callSite // zero if the call is Named
	timeout  time.Duration
	delay    time.Duration
	hasDelay bool
	guard    *resilience.GuardConfig
}

// callSite separates the unnamed calls whose results need not wait for each other.
type callSite struct {
	file   string
	line   int
	result reflect.Type
}

// Named names a call in logs, metrics and test scripts. The default is "call". Results of one name
// keep the order of their calls, wherever those are made. A strategy may use 64 names of 1 to 128
// printable ASCII characters other than space.
func Named(name string) CallOption { return func(o *callOptions) { o.name, o.site = name, callSite{} } }

// Timeout sets the deadline of a call, including any retries. It must be positive.
func Timeout(d time.Duration) CallOption { return func(o *callOptions) { o.timeout = d } }

// VirtualDelay sets the time that a call takes in backtests and tests. The default is the
// backtest's --call-delay, or 100 ms. A delay that exceeds the [Timeout] makes the call time out.
func VirtualDelay(d time.Duration) CallOption {
	return func(o *callOptions) { o.delay, o.hasDelay = d, true }
}

// Guarded runs a call under the retries and circuit breaker of cfg, such as
// resilience.DefaultGuard(). As in [resilience.DoIdempotent], every error that is not marked
// Permanent is retried, so the work must be safe to repeat. Calls with the same name share one
// breaker, and must use the same cfg. Backtests and tests apply the retries and the breaker as if
// attempts and backoff took no time, and have no retry budget.
func Guarded(cfg resilience.GuardConfig) CallOption {
	return func(o *callOptions) { o.guard = &cfg }
}

// callGroup holds what the calls of one name share.
type callGroup struct {
	queue   []*pendingCall // admitted calls of Call whose result has not been handled, oldest first
	config  resilience.GuardConfig
	guard   *resilience.Guard
	virtual *virtualBreaker // nil until used on a virtual clock

	health callHealth
}

// pendingCall is a call or request whose result has not been handled.
type pendingCall struct {
	ofBar  bool // the handler of a bar made it
	missed *missedCause
	callOptions
	id      uint64
	result  reflect.Type
	then    arrivalHandler
	root    orderkey.Root // identifies the orders of then
	trace   actors.Trace
	box     *inbox
	sys     *actors.System
	started int64
	done    atomic.Bool   // the result has been queued
	took    time.Duration // set before the result is queued

	// Used only by the strategy's actor.
	held    *arrival            // a result that waits for earlier calls
	waited  bool                // its result is or was held
	resume  func() error        // runs at the end of the virtual delay
	endSpan func(calls.Outcome) // nil unless the call is traced
}

type callKey uint64

// newCall registers a call for the function named by api, with name as the default of Named. When
// the current handler has succeeded, the deadline begins and start runs, which must lead to
// pendingCall.finish. start does not run in a replay, during warm-up, in OnStop or on misuse.
func (x *async) newCall(api, name string, result reflect.Type, then arrivalHandler, opts []CallOption, start func(*pendingCall)) *pendingCall {
	p := &pendingCall{callOptions: callOptions{name: name, timeout: defaultCallTimeout}, result: result, then: then}
	for _, set := range opts {
		set(&p.callOptions)
	}
	if err := x.checkCall(api, p); err != nil {
		x.run.Fail("%s: %w", api, err)
		return nil
	}
	p.missed = x.missedCause()
	switch a := x.current; {
	case x.run.Stopping:
		x.run.Log.Warn("call not started: the strategy is stopping", "call", p.name)
		return nil
	case x.run.Warming() && !x.run.Startup.InOnStart() && (a == nil || a.kind != ofCall) && p.missed == nil:
		x.warmupCalls = append(x.warmupCalls, p)
		return nil
	case a != nil:
		p.trace = a.trace
	}
	x.lastCall++
	p.id, p.root = x.lastCall, x.resultRoot()
	x.pending[p.id] = p
	p.ofBar = x.run.Root.IsBars()
	if p.ofBar {
		x.barCalls++
	}
	x.onCommit(func() {
		if x.self.noteDecision("call", p.name, nil); x.run.Replaying {
			return
		}
		if x.beginCall(p, api == "Call") {
			start(p)
		}
	})
	return p
}

// checkCall validates the options of p and creates its group.
func (x *async) checkCall(api string, p *pendingCall) (err error) {
	g := x.groups[p.name]
	switch {
	case !validName(p.name):
		return fmt.Errorf("invalid name %.200q: want 1 to %d printable ASCII characters without spaces", p.name, maxTopicLength)
	case p.timeout <= 0:
		return fmt.Errorf("the Timeout is %v, want more than 0", p.timeout)
	case p.delay < 0:
		return fmt.Errorf("the VirtualDelay is %v, want at least 0", p.delay)
	case p.guard != nil && api != "Call":
		return errors.New("the option Guarded applies only to Call")
	case len(x.pending)+len(x.warmupCalls) >= maxPendingCalls:
		return fmt.Errorf("%d results are waiting to be handled; make fewer calls", maxPendingCalls)
	case g == nil && len(x.groups) == maxCallNames:
		return fmt.Errorf("%q is one more than the %d names that a strategy may use", p.name, maxCallNames)
	case x.groups == nil:
		x.groups, x.pending = map[string]*callGroup{}, map[uint64]*pendingCall{}
	}
	if g == nil {
		g = &callGroup{}
		x.groups[p.name] = g
	}
	switch {
	case p.guard == nil:
	case g.guard == nil:
		g.config = *p.guard
		g.guard, err = resilience.NewGuard(g.config)
	case g.config != *p.guard:
		err = fmt.Errorf("the calls named %q have different Guarded settings; give them different names", p.name)
	}
	return err
}

// resultRoot identifies the result of the next call by the current event and the call's index in
// it. An event that is handled again after a crash therefore repeats no order of its calls'
// results.
func (x *async) resultRoot() orderkey.Root {
	if x.caller != x.run.Root {
		x.caller, x.callsMade = x.run.Root, 0
	}
	x.callsMade++
	sum := sha256.Sum256(binary.BigEndian.AppendUint32(slices.Clone(x.run.Root[:]), x.callsMade))
	r := orderkey.Root{orderkey.OfResult}
	copy(r[1:], sum[:])
	return r
}

// finish queues the result of p, unless it already has one. It is safe for concurrent use. v is nil
// or of the call's result type.
func (p *pendingCall) finish(v any, err error) {
	if p.done.Swap(true) {
		return
	}
	p.took = time.Duration(p.sys.Mono() - p.started)
	if p.took > p.timeout { // the strategy was too busy for the timer
		v, err = nil, p.timedOut()
	}
	a := &arrival{kind: ofCall, id: p.id, name: p.name, value: v, err: err, trace: p.trace}
	p.box.encode(a, p.result)
	_ = p.box.put(a) // fails only if the run has ended
}

func (p *pendingCall) timedOut() error {
	return fmt.Errorf("%s: no result within %v: %w", p.name, p.timeout, context.DeadlineExceeded)
}

// scheduleCall arranges for onCallDue at the given time after the start of p.
func (x *async) scheduleCall(p *pendingCall, after time.Duration) {
	x.self.After(callKey(p.id), after-time.Duration(x.run.Clock()-p.started), Message{kind: gotCallDue, seq: p.id})
}

// onCallDue ends a call at its virtual delay or its deadline.
func (x *async) onCallDue(m *Message) error {
	switch p := x.pending[m.seq]; {
	case p == nil || x.run.Replaying:
	case p.resume != nil:
		resume := p.resume
		p.resume = nil
		return resume()
	case p.held != nil:
		p.expire(p.held)
		p.release()
	default:
		p.finish(nil, p.timedOut())
	}
	return nil
}

// holdResult keeps a successful result, and reports true, while an earlier call of its name and
// site is open. A result that waiting makes late becomes a timeout.
func (x *async) holdResult(a *arrival) bool {
	p, g := x.pending[a.id], x.groups[a.name]
	if a.err != nil || !slices.Contains(g.queue, p) {
		return false
	}
	blocked, left := g.oldest(p.site) != p, p.timeout-time.Duration(x.run.Clock()-p.started)
	switch {
	case blocked && left > 0:
		p.held, p.waited = a, true
		x.scheduleCall(p, p.timeout) // a virtual delay has replaced that timer
		return true
	case blocked, p.waited && left < 0:
		p.expire(a)
	}
	return false
}

// oldest returns the first open call of a site, or nil.
func (g *callGroup) oldest(site callSite) *pendingCall {
	for _, p := range g.queue {
		if p.site == site {
			return p
		}
	}
	return nil
}

// expire replaces the successful result a with a timeout.
func (p *pendingCall) expire(a *arrival) {
	p.took = time.Duration(p.sys.Mono() - p.started)
	a.value = nil
	a.err = fmt.Errorf("%s: the result waited for an earlier call until its timeout of %v: %w", p.name, p.timeout, context.DeadlineExceeded)
	p.box.encode(a, p.result)
}

// release queues the held result again.
func (p *pendingCall) release() {
	_ = p.box.put(p.held) // fails only if the run has ended
	p.held = nil
}

// onResult passes the result of a call to its handler.
func (x *async) onResult(a *arrival) error {
	p := x.pending[a.id]
	if p == nil || p.name != a.name {
		return fmt.Errorf("the strategy has not made call number %d, named %q", a.id, a.name)
	}
	if a.value == nil && a.err == nil && a.data != nil {
		if err := a.decodeAs(p.result); err != nil {
			return fmt.Errorf("decode the result of %q: %w", p.name, err)
		}
	}
	delete(x.pending, p.id)
	a.missed = p.missed
	if p.ofBar {
		x.barCalls--
	}
	if !x.run.Replaying {
		x.self.Cancel(callKey(p.id))
		x.leaveGroup(p)
		x.reportCall(p, a.err)
	}
	return x.deliver(p.root, p.then, a)
}

// leaveGroup removes p from its group's queue, and releases the result that waited for it.
func (x *async) leaveGroup(p *pendingCall) {
	g := x.groups[p.name]
	n := slices.Index(g.queue, p)
	if n < 0 {
		return
	}
	g.queue = slices.Delete(g.queue, n, n+1)
	x.working--
	if next := g.oldest(p.site); next != nil && next.held != nil {
		next.release()
	}
}

// refuseWarmupCalls gives ErrWarmingUp to the calls of a warm-up handler. It does so before the
// next event, because a later result could place orders that are based on past data.
func (x *async) refuseWarmupCalls() error {
	for round := 0; len(x.warmupCalls) > 0; round++ {
		refused := x.warmupCalls
		x.warmupCalls = nil
		if round == request.MaxPerCall {
			return fmt.Errorf("the call %q was repeated %d times after ErrWarmingUp; check Context.WarmingUp", refused[0].name, round)
		}
		for _, p := range refused {
			if err := x.shell.refuseCall(p.then, ErrWarmingUp); err != nil {
				return err
			}
		}
	}
	return nil
}

// callHost returns Config.Calls, with what is missing filled in.
func (x *async) callHost() *calls.Host {
	if x.host == nil {
		x.host = cmp.Or(x.cfg.Calls, &calls.Host{})
	}
	if x.host.Running == nil {
		x.host.Running = &calls.Counter{}
	}
	return x.host
}

// hasBarCalls reports whether a call by the handler of a bar has no result yet.
func (x *async) hasBarCalls() bool { return x.barCalls > 0 }

// beginCall starts the deadline and the span of p, and reports it. It returns false if the run has
// ended, as when a hung handler returns. hasWork is false for a request to a child.
func (x *async) beginCall(p *pendingCall, hasWork bool) bool {
	p.box, p.sys, p.started = x.inbox(), x.self.System(), x.run.Clock()
	if p.box.run.Err() != nil {
		return false
	}
	x.scheduleCall(p, p.timeout)
	host := x.callHost()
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
		host.Started(x.run.Config.Name, p.name, delay)
	}
	return true
}

// reportCall ends the span of p and reports its outcome.
func (x *async) reportCall(p *pendingCall, err error) {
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
	h := &x.groups[p.name].health
	if !p.sys.Deterministic() { // a backtest has a summary
		h.log(x.run.Log, x.run.Instant, p.name, outcome, err)
	}
	h.failed++
	if err == nil {
		h.failed = 0
	}
	if p.endSpan != nil {
		p.endSpan(outcome)
	}
	if f := x.callHost().Ended; f != nil {
		f(calls.Report{Strategy: x.run.Config.Name, Name: p.name, Outcome: outcome, Err: err, Took: p.took, FailedInARow: h.failed})
	}
}

// callHealth follows the failures of the calls of one name.
type callHealth struct {
	failed     int              // in a row
	logged     bool             // a failure was logged since the last success
	quietUntil map[string]int64 // by kind of failure: it is not logged before this instant
}

// log logs each kind of failure once a minute, and the first success after a logged failure.
func (h *callHealth) log(log *slog.Logger, now int64, name string, outcome calls.Outcome, err error) {
	if err == nil {
		if h.logged {
			log.Info("call succeeded again", "call", name, "failures", h.failed)
		}
		h.logged = false
		return
	}
	kind, text := string(outcome), "call failed; further failures of this kind are not logged for a minute"
	if e, ok := errors.AsType[*resilience.CallError](err); ok && e.Why == resilience.WhyBreaker {
		kind, text = string(e.Why), "call failed because its circuit breaker is open; this is logged once a minute"
	}
	if until, seen := h.quietUntil[kind]; seen && now < until {
		return
	}
	if h.quietUntil == nil {
		h.quietUntil = map[string]int64{}
	}
	h.quietUntil[kind], h.logged = now+int64(time.Minute), true
	log.Warn(text, "call", name, "outcome", outcome, "in_a_row", h.failed+1, "err", withoutURLSecrets(err))
}

var urlParts = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(://)(?:[^\s"/?#]*@)?([^\s"?#]*)(?:[?#][^\s"]*)?`)
})

// withoutURLSecrets returns the text of err without the user information and query of any URL in
// it. Errors of net/http quote the URL, which may hold an API key.
func withoutURLSecrets(err error) string { return urlParts().ReplaceAllString(err.Error(), "$1$2") }

// isActive reports whether the strategy has a call without a result, or a child.
func (x *async) isActive() bool { return len(x.pending) > 0 || x.children != nil }
