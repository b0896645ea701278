package async

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/resilience"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// This file follows a call from its request to its result. The steps are the same for background
// work (work.go) and for a request to a child (child.go).
//
// newCall registers the call while the handler runs, and beginCall starts its deadline once that
// handler has succeeded. finish queues the first outcome, which is the result or the timeout from
// OnCallDue. When that arrival is taken, holdResult may keep it back behind an earlier call.
// Finally onResult passes it to the user's handler.

// DefaultCallTimeout is the deadline of a call that sets no timeout.
const DefaultCallTimeout = 5 * time.Second

const (
	defaultCallName  = "call"
	maxCallsInFlight = 256
	maxPendingCalls  = 1 << 14 // including refused calls whose error has not been handled yet
	maxWarmupRounds  = 64      // of calls that are repeated after ErrWarmingUp
	maxCallNames     = 64      // names are metric labels
)

// CallSettings holds the options of a call.
type CallSettings struct {
	name     string
	site     callSite // zero if the call is Named
	Timeout  time.Duration
	delay    time.Duration // how long the call takes on a virtual clock
	hasDelay bool          // the user has set delay
	Guard    *resilience.GuardConfig
}

// callSite separates the unnamed calls whose results need not wait for each other.
type callSite struct {
	file   string
	line   int
	result reflect.Type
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
	ofBar  bool         // the handler of a bar made it
	missed *missedCause // nil unless it follows from the latest missed bar
	CallSettings
	id      uint64
	result  reflect.Type
	then    Handler       // receives the result
	root    orderkey.Root // identifies the orders of then
	trace   actors.Trace
	box     *Inbox
	sys     *actors.System
	started int64         // monotonic time
	done    atomic.Bool   // the result has been queued
	took    time.Duration // set before the result is queued

	// Used only by the strategy's actor.
	held    *Arrival            // a result that waits for earlier calls
	waited  bool                // its result is or was held
	resume  func() error        // runs at the end of the virtual delay
	endSpan func(calls.Outcome) // nil unless the call is traced
}

// callKey is the key of the one timer of a call, for its virtual delay or its deadline.
type callKey uint64

// newCall registers a call for the function named by api, with name as the default of Named. When
// the current handler has succeeded, the deadline begins and start runs, which must lead to
// pendingCall.finish. start does not run in a replay, during warm-up, in OnStop or on misuse.
func (x *Dispatcher) newCall(api, name string, result reflect.Type, then Handler, configure func(*CallSettings), start func(*pendingCall)) *pendingCall {
	p := &pendingCall{CallSettings: CallSettings{name: name, Timeout: DefaultCallTimeout}, result: result, then: then}
	configure(&p.CallSettings)
	if err := x.checkCall(api, p); err != nil {
		x.run.Fail("%s: %w", api, err)
		return nil
	}
	p.missed = x.missedCause()
	switch a := x.current; {
	case x.run.Stopping:
		x.run.Log.Warn("call not started: the strategy is stopping", "call", p.name)
		return nil
	// A warm-up handler gets ErrWarmingUp; see RefuseWarmupCalls. OnStart, the handler of a result
	// and the latest missed bar are exempt.
	case x.run.Warming() && !x.run.Startup.InOnStart() && (a == nil || a.Kind != OfCall) && p.missed == nil:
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
		if x.self.NoteDecision("call", p.name, nil); x.run.Replaying {
			return
		}
		if x.beginCall(p, api == "Call") {
			start(p)
		}
	})
	return p
}

// checkCall validates the options of p and creates its group.
func (x *Dispatcher) checkCall(api string, p *pendingCall) (err error) {
	g := x.groups[p.name]
	switch {
	case !ValidName(p.name):
		return fmt.Errorf("invalid name %.200q: want 1 to %d printable ASCII characters without spaces", p.name, MaxNameLength)
	case p.Timeout <= 0:
		return fmt.Errorf("the Timeout is %v, want more than 0", p.Timeout)
	case p.delay < 0:
		return fmt.Errorf("the VirtualDelay is %v, want at least 0", p.delay)
	case p.Guard != nil && api != "Call":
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
	case p.Guard == nil:
	case g.guard == nil:
		g.config = *p.Guard
		g.guard, err = resilience.NewGuard(g.config)
	case g.config != *p.Guard:
		err = fmt.Errorf("the calls named %q have different Guarded settings; give them different names", p.name)
	}
	return err
}

// resultRoot identifies the result of the next call by the current event and the call's index in
// it. An event that is handled again after a crash therefore repeats no order of its calls'
// results.
func (x *Dispatcher) resultRoot() orderkey.Root {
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
	if p.took > p.Timeout { // the strategy was too busy for the timer
		v, err = nil, p.timedOut()
	}
	a := &Arrival{Kind: OfCall, ID: p.id, Name: p.name, Value: v, Err: err, trace: p.trace}
	p.box.encode(a, p.result)
	_ = p.box.put(a) // fails only if the run has ended
}

func (p *pendingCall) timedOut() error {
	return fmt.Errorf("%s: no result within %v: %w", p.name, p.Timeout, context.DeadlineExceeded)
}

// scheduleCall arranges for OnCallDue at the given time after the start of p.
func (x *Dispatcher) scheduleCall(p *pendingCall, after time.Duration) {
	x.self.ScheduleCall(callKey(p.id), after-time.Duration(x.run.Clock()-p.started), p.id)
}

// OnCallDue ends a call at its virtual delay or its deadline.
func (x *Dispatcher) OnCallDue(id uint64) error {
	switch p := x.pending[id]; {
	case p == nil || x.run.Replaying:
	case p.resume != nil: // the virtual delay has passed
		resume := p.resume
		p.resume = nil
		return resume()
	case p.held != nil: // the deadline has passed while the result waited for an earlier call
		p.expire(p.held)
		p.release()
	default:
		p.finish(nil, p.timedOut())
	}
	return nil
}

// holdResult keeps a successful result, and reports true, while an earlier call of its name and
// site is open. A result that waiting makes late becomes a timeout.
func (x *Dispatcher) holdResult(a *Arrival) bool {
	p, g := x.pending[a.ID], x.groups[a.Name]
	if a.Err != nil || !slices.Contains(g.queue, p) {
		return false
	}
	blocked, left := g.oldest(p.site) != p, p.Timeout-time.Duration(x.run.Clock()-p.started)
	switch {
	case blocked && left > 0:
		p.held, p.waited = a, true
		x.scheduleCall(p, p.Timeout) // a virtual delay has replaced that timer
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
func (p *pendingCall) expire(a *Arrival) {
	p.took = time.Duration(p.sys.Mono() - p.started)
	a.Value = nil
	a.Err = fmt.Errorf("%s: the result waited for an earlier call until its timeout of %v: %w", p.name, p.Timeout, context.DeadlineExceeded)
	p.box.encode(a, p.result)
}

// release queues the held result again.
func (p *pendingCall) release() {
	_ = p.box.put(p.held) // fails only if the run has ended
	p.held = nil
}

// onResult passes the result of a call to its handler.
func (x *Dispatcher) onResult(a *Arrival) error {
	p := x.pending[a.ID]
	if p == nil || p.name != a.Name {
		return fmt.Errorf("the strategy has not made call number %d, named %q", a.ID, a.Name)
	}
	if a.Value == nil && a.Err == nil && a.Data != nil {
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
		x.run.Scheduler.Cancel(callKey(p.id))
		x.leaveGroup(p)
		x.reportCall(p, a.Err)
	}
	return x.deliver(p.root, p.then, a)
}

// leaveGroup removes p from its group's queue, and releases the result that waited for it.
func (x *Dispatcher) leaveGroup(p *pendingCall) {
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

// RefuseWarmupCalls gives ErrWarmingUp to the calls of a warm-up handler. It does so before the
// next event, because a later result could place orders that are based on past data.
func (x *Dispatcher) RefuseWarmupCalls() error {
	for round := 0; len(x.warmupCalls) > 0; round++ {
		refused := x.warmupCalls
		x.warmupCalls = nil
		if round == maxWarmupRounds {
			return fmt.Errorf("the call %q was repeated %d times after ErrWarmingUp; check Context.WarmingUp", refused[0].name, round)
		}
		for _, p := range refused {
			if err := x.shell.RefuseCall(p.then, ErrWarmingUp); err != nil {
				return err
			}
		}
	}
	return nil
}

// callHost returns Config.Calls, with what is missing filled in.
func (x *Dispatcher) callHost() *calls.Host {
	if x.host == nil {
		x.host = cmp.Or(x.cfg.Calls, &calls.Host{})
	}
	if x.host.Running == nil {
		x.host.Running = &calls.Counter{}
	}
	return x.host
}

// HasBarCalls reports whether a call by the handler of a bar has no result yet.
func (x *Dispatcher) HasBarCalls() bool { return x.barCalls > 0 }

// beginCall starts the deadline and the span of p, and reports it. It returns false if the run has
// ended, as when a hung handler returns. hasWork is false for a request to a child.
func (x *Dispatcher) beginCall(p *pendingCall, hasWork bool) bool {
	p.box, p.sys, p.started = x.inbox(), x.run.System, x.run.Clock()
	if p.box.run.Err() != nil {
		return false
	}
	x.scheduleCall(p, p.Timeout)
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
func (x *Dispatcher) reportCall(p *pendingCall, err error) {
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

// IsActive reports whether the strategy has a call without a result, or a child.
func (x *Dispatcher) IsActive() bool { return len(x.pending) > 0 || x.children != nil }

// SetName names a call. Calls of one name keep their order, wherever they are made.
func (o *CallSettings) SetName(name string) {
	o.name = name
	o.site = callSite{}
}

// SetDelay sets how long the call takes on a virtual clock.
func (o *CallSettings) SetDelay(d time.Duration) {
	o.delay = d
	o.hasDelay = true
}
