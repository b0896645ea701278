// Package caller applies a circuit breaker, rate limit, bulkhead, retry budget and backoff to calls
// to one dependency. It runs inside the actor that owns the connection. Retries are timer messages,
// so they never block the actor or delay a cancel. It is for queries and must not be used to resend
// orders. It does not hedge: venues ration requests, and a duplicate query would use capacity that
// orders need.
//
// The owner supplies a non-blocking send function and reports each response. Other actors send
// their requests through the owner, so all share one retry budget.
package caller

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/resilience"
)

// ErrKey means that a call with the same key is in progress.
var ErrKey = errors.New("caller: a request with the same key is already in progress")

// Config configures calls to one dependency. Retry, Breaker, Budget and Bulkhead are all required.
type Config struct {
	resilience.Dependency
	Limit resilience.LimitConfig
	// Answer is the response timeout for each attempt. It must be positive.
	Answer time.Duration
}

// Validate returns an error listing every invalid setting, or nil.
func (c Config) Validate() error {
	var errs []error
	if c.Retry == nil || c.Breaker == nil || c.Budget == nil || c.Bulkhead == nil {
		errs = append(errs, errors.New("a retry policy, circuit breaker, retry budget and bulkhead are all required"))
	}
	if c.Answer <= 0 {
		errs = append(errs, fmt.Errorf("the response timeout (Config.Answer) is %v, want more than 0", c.Answer))
	}
	errs = append(errs, c.Dependency.Validate(), c.Limit.Validate())
	return errors.Join(errs...)
}

// Events holds optional hooks, which must not block.
type Events struct {
	State   func(from, to resilience.State)
	Retry   func(why resilience.Why, at resilience.Instant) // an attempt was delayed; why is "" for ordinary backoff
	Refused func(why resilience.Why)                        // a call ended without success
	Tokens  func(thousandths int64)                         // the budget's balance after a retry
	Late    func()                                          // a response arrived after its call ended
}

// Attempt identifies one request. Pass it to Answered with the response.
type Attempt struct {
	Key    uint64
	N      int // 0 is the first, n the n-th retry
	serial uint64
}

// Call describes an operation to attempt and retry.
type Call struct {
	Key      uint64           // caller-defined; unique among calls in progress
	Owner    resilience.Owner // the requesting actor; the call ends when it does
	Deadline resilience.Deadline
	Class    resilience.Class
	Try      func(Attempt) // sends the request without blocking
	Drop     func(Attempt) // called when a request is abandoned; may be nil
	End      func(End)     // called once; may be nil
}

// End is the final result of a call.
type End struct {
	Key  uint64
	Asks int            // number of requests sent
	Why  resilience.Why // "" on success
}

// Answer is the response to an attempt.
type Answer struct {
	OK      bool
	Failure resilience.Failure // when not OK
	Hint    resilience.Hint
}

// Wake is an internal timer or exit notification that the actor must pass to Woken.
type Wake struct {
	call       *call
	generation uint64
	down       actors.Down
	kind       wakeKind
}

type wakeKind uint8

const (
	wakeAttempt wakeKind = iota + 1
	wakeAnswer
	wakeBreaker
	wakeDown
)

// Caller manages the calls to one dependency. It belongs to one actor with message type M and may
// be used only in that actor's handlers. Call Close when the actor stops, and create a new Caller
// after a restart.
type Caller[M any] struct {
	cfg      Config
	wrap     func(Wake) M
	events   Events
	rng      resilience.Source
	breaker  *resilience.Breaker
	limit    *resilience.Limit
	bulkhead *resilience.Bulkhead
	budget   *resilience.Budget
	calls    map[uint64]*call
	spare    []*call
	serial   uint64
	wakeAt   resilience.Instant // when the breaker's timer fires, or 0 if not armed
	closed   bool
}

// New creates a Caller, or returns an error if cfg is invalid. wrap converts a Wake to the actor's
// message type.
func New[M any](cfg Config, r resilience.Source, wrap func(Wake) M, ev Events) (*Caller[M], error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	k := &Caller[M]{cfg: cfg, wrap: wrap, events: ev, rng: r, calls: map[uint64]*call{}}
	var err error
	k.breaker, err = resilience.NewBreaker(*cfg.Breaker, r, resilience.BreakerEvents{State: k.stateChanged, Late: ev.Late})
	if err != nil {
		return nil, err
	}
	if k.limit, err = resilience.NewLimit(cfg.Limit); err != nil {
		return nil, err
	}
	if k.bulkhead, err = resilience.NewBulkhead(*cfg.Bulkhead); err != nil {
		return nil, err
	}
	k.budget, err = resilience.NewBudget(*cfg.Budget)
	return k, err
}

func (k *Caller[M]) stateChanged(from, to resilience.State, _ resilience.Instant) {
	if k.events.State != nil {
		k.events.State(from, to)
	}
}

// Call starts a call as soon as the policies allow. The result goes to in.End once, possibly before
// Call returns. The only error returned is ErrKey.
func (k *Caller[M]) Call(c *actors.Context[M], in Call) error {
	if k.calls[in.Key] != nil {
		return fmt.Errorf("%w: %d", ErrKey, in.Key)
	}
	x := k.fresh(in)
	k.calls[in.Key] = x
	now := resilience.Instant(c.Instant())
	switch at, ok, why := k.cfg.Retry.Next(now, x.until(), 0, 0, k.rng, resilience.Hint{}); {
	case k.closed:
		k.end(c, x, resilience.WhyClosing)
	case !ok:
		k.end(c, x, why)
	case at > now:
		k.later(c, x, at, "")
	default:
		k.attempt(c, x)
	}
	return nil
}

// Answered handles the response to an attempt. Success of any attempt ends the call, even if a
// retry is scheduled. Failures of earlier attempts have already been counted, and responses to
// ended calls go to Events.Late.
func (k *Caller[M]) Answered(c *actors.Context[M], a Attempt, w Answer) {
	now := resilience.Instant(c.Instant())
	x := k.calls[a.Key]
	if x == nil || a.serial < x.first || a.serial > k.serial {
		if k.events.Late != nil {
			k.events.Late()
		}
		return
	}
	if !w.OK && w.Hint != (resilience.Hint{}) {
		k.limit.Learn(now, w.Hint, k.rng)
		k.breaker.Learn(now, w.Hint)
	}
	current := x.out.active() && x.out.serial == a.serial
	switch {
	case w.OK:
		k.succeeded(c, x, current, now)
	case current:
		k.failed(c, x, w)
	}
	k.armBreakerTimer(c)
}

// Woken handles a Wake that the actor received.
func (k *Caller[M]) Woken(c *actors.Context[M], w Wake) {
	switch {
	case w.kind == wakeDown:
		k.Gone(c, resilience.Owner{Name: string(w.down.Name), Epoch: uint64(w.down.Epoch)})
		return
	case w.kind == wakeBreaker:
		k.wakeAt = 0
	case w.call == nil || w.call.generation != w.generation:
		return // stale timer
	case w.kind == wakeAttempt:
		k.attempt(c, w.call)
	case w.kind == wakeAnswer:
		k.unanswered(c, w.call)
	}
	k.armBreakerTimer(c)
}

// Watch arranges for the calls owned by ref to end when that actor ends.
func (k *Caller[M]) Watch(c *actors.Context[M], ref actors.Watched) error {
	return c.Watch(ref, func(d actors.Down) M { return k.wrap(Wake{kind: wakeDown, down: d}) })
}

// Gone ends the calls of an owner that has exited. Its permits are freed and its breaker probes
// count as failed.
func (k *Caller[M]) Gone(c *actors.Context[M], o resilience.Owner) {
	for _, key := range slices.Sorted(maps.Keys(k.calls)) {
		if x := k.calls[key]; x != nil && x.Owner == o { // ending one call may have ended another
			k.end(c, x, resilience.WhyGone)
		}
	}
	k.bulkhead.ReleaseAll(o)
	k.serve(c)
	k.armBreakerTimer(c)
}

// Close ends all current and future calls with WhyClosing.
func (k *Caller[M]) Close(c *actors.Context[M]) {
	k.closed = true
	for _, key := range slices.Sorted(maps.Keys(k.calls)) {
		k.end(c, k.calls[key], resilience.WhyClosing)
	}
	c.Cancel(k)
}

// Force sets an operator override on the breaker.
func (k *Caller[M]) Force(c *actors.Context[M], f resilience.Forced) {
	k.breaker.Force(resilience.Instant(c.Instant()), f)
	k.armBreakerTimer(c)
}

// armBreakerTimer schedules the breaker's next timeout, so that state changes are reported even
// without traffic.
func (k *Caller[M]) armBreakerTimer(c *actors.Context[M]) {
	now := resilience.Instant(c.Instant())
	_, next := k.breaker.Look(now)
	switch {
	case next == resilience.Never && k.wakeAt != 0:
		c.Cancel(k)
		k.wakeAt = 0
	case next != resilience.Never && next != k.wakeAt && !k.closed:
		k.wakeAt = next
		c.After(k, next.Sub(now), k.wrap(Wake{kind: wakeBreaker}))
	}
}
