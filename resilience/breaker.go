package resilience

import (
	"errors"
	"fmt"
	"time"
)

// BreakerConfig configures a circuit breaker. Rates are percentages from 1 to 100.
type BreakerConfig struct {
	// The breaker opens if the window holds at least MinCalls calls and either FailureRate percent
	// failed or SlowRate percent took SlowAfter or longer. It also opens after Consecutive failures
	// in a row.
	FailureRate, SlowRate int
	SlowAfter             time.Duration
	MinCalls              int
	Consecutive           int
	// The sliding window covers either the last Calls calls or the last Buckets × BucketSpan of
	// time. Configure exactly one of the two.
	Calls      int
	Buckets    int
	BucketSpan time.Duration
	// OpenFor is how long the breaker initially stays open. Each failed round of probes doubles it,
	// up to OpenMax. Jitter shortens the actual time by up to half.
	OpenFor, OpenMax time.Duration
	// A half-open breaker allows Probes concurrent calls and closes after ProbesOK successes. A
	// probe with no result within ProbeDeadline counts as failed.
	Probes, ProbesOK int
	ProbeDeadline    time.Duration
}

// DefaultBreaker returns settings suitable for venue queries.
func DefaultBreaker() BreakerConfig {
	return BreakerConfig{
		FailureRate: 50, SlowRate: 80, SlowAfter: time.Second, MinCalls: 20, Consecutive: 5, Calls: 100,
		OpenFor: time.Second, OpenMax: 30 * time.Second, Probes: 1, ProbesOK: 3, ProbeDeadline: 5 * time.Second,
	}
}

// windowMax is the maximum window size, in calls or buckets.
const windowMax = 10_000

// Validate returns an error listing every invalid setting, or nil.
func (c BreakerConfig) Validate() error {
	var errs []error
	want := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	want(1 <= c.FailureRate && c.FailureRate <= 100, "failure rate = %d %%, want 1 to 100 (the share of failed calls that opens the circuit breaker)", c.FailureRate)
	want(1 <= c.SlowRate && c.SlowRate <= 100, "slow rate = %d %%, want 1 to 100 (the share of slow calls that opens the circuit breaker)", c.SlowRate)
	want(c.SlowAfter > 0, "slow after = %v, want more than 0 (the duration at which a call counts as slow)", c.SlowAfter)
	want(c.MinCalls >= 1, "min calls = %d, want at least 1 (the calls needed before the failure rate is evaluated)", c.MinCalls)
	want(c.Consecutive >= 1, "consecutive = %d, want at least 1 (the number of failures in a row that opens the circuit breaker)", c.Consecutive)
	byCount, byTime := c.Calls != 0, c.Buckets != 0 || c.BucketSpan != 0
	want(byCount != byTime, "window has calls = %d and %d buckets of %v, want either calls or buckets to size the sliding window, but not both", c.Calls, c.Buckets, c.BucketSpan)
	want(!byCount || 1 <= c.Calls && c.Calls <= windowMax, "sliding window of %d calls, want 1 to %d", c.Calls, windowMax)
	want(!byTime || 1 <= c.Buckets && c.Buckets <= windowMax, "the sliding window has %d buckets, want 1 to %d", c.Buckets, windowMax)
	want(!byTime || c.BucketSpan > 0, "bucket span = %v, want more than 0 (the duration of each sliding window bucket)", c.BucketSpan)
	want(!byCount || c.MinCalls <= c.Calls, "min calls = %d, want at most the window's %d calls; otherwise the failure rate is never evaluated", c.MinCalls, c.Calls)
	want(c.OpenFor > 0 && c.OpenFor <= c.OpenMax, "open for = %v, want more than 0 and at most open max = %v (the initial and maximum time that the circuit breaker stays open)", c.OpenFor, c.OpenMax)
	want(c.Probes >= 1 && c.Probes <= 64, "probes = %d, want 1 to 64 concurrent trial calls while the circuit breaker is half-open", c.Probes)
	want(c.ProbesOK >= 1, "probes ok = %d, want at least 1 successful trial call to close the circuit breaker", c.ProbesOK)
	want(c.ProbeDeadline > 0, "probe deadline = %v, want more than 0 (the timeout of a circuit breaker's trial call)", c.ProbeDeadline)
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("breaker: %w", err)
	}
	return nil
}

// State is the state of a circuit breaker.
type State uint8

// Circuit breaker states. An uninitialized Breaker has state 0 and rejects all calls.
const (
	BreakerClosed State = iota + 1
	BreakerOpen
	BreakerHalfOpen
	BreakerForcedOpen   // rejects all calls until the override is removed
	BreakerForcedClosed // allows all calls and records no outcomes
	BreakerMetricsOnly  // allows all calls and records their outcomes
)

// String returns the state's name as used in metrics.
func (s State) String() string {
	if words := [...]string{"none", "closed", "open", "half_open", "forced_open", "forced_closed", "metrics_only"}; int(s) < len(words) {
		return words[s]
	}
	return fmt.Sprintf("State(%d)", s)
}

// Forced is an operator override of a breaker's state.
type Forced uint8

// Operator overrides. None restores automatic operation.
const (
	None Forced = iota
	ForcedOpen
	ForcedClosed
	MetricsOnly
)

// Pass is a breaker's decision on a call.
type Pass uint8

// Breaker decisions. The zero value rejects the call.
const (
	Refused Pass = iota
	Go
	Probe // allowed as a trial call while half open
)

// Verdict is the result of [Breaker.Ask]: the circuit breaker's decision on whether a call may
// proceed.
type Verdict struct {
	Pass Pass
	// Until is when a rejected call may be tried again. It is Never if the breaker is forced open.
	Until Instant
}

// Ticket represents one call allowed by Breaker.Ask. Pass it to Done with the outcome, which is
// ignored if the breaker has changed state in the meantime. The zero value is invalid.
type Ticket struct {
	of         *Breaker
	generation uint64
	serial     uint64
	at         Instant
	probe      bool
}

// Outcome is the result of a call.
type Outcome uint8

// Call outcomes. The zero value is Failed, so success must be reported explicitly.
const (
	Failed    Outcome = iota
	OK                // succeeded; the duration is measured from the ticket
	Ignored           // unrelated to the dependency's health, such as an invalid request
	Abandoned         // the caller ended; a failure for a probe, otherwise ignored
)

// BreakerEvents holds optional hooks, which must not block.
type BreakerEvents struct {
	State func(from, to State, now Instant)
	Late  func() // a result from before the last state change was ignored
	Stray func() // a duplicate or unknown ticket was ignored
}

// outstanding is the number of recent tickets tracked. Older tickets are treated as unknown, so
// lost ones do not leak memory.
const outstanding = 16_384

// Breaker is a circuit breaker. Call Ask before each request. Then pass the Ticket that it returns
// to Done, with the request's outcome or with Abandoned if there is none. A lost ticket cannot
// leave the breaker stuck: trial requests expire after ProbeDeadline, and the breaker stays open no
// longer than OpenMax or a delay requested by the server.
//
// Use it for queries and logins, never for cancels, kill switches or logouts. The zero value
// rejects all calls. It is not safe for concurrent use.
type Breaker struct {
	cfg    BreakerConfig
	rng    Source
	events BreakerEvents
	monotonic

	state       State // ignoring any override
	forced      Forced
	generation  uint64
	serial      uint64
	out         [outstanding / 64]uint64 // one bit per outstanding ticket
	window      window
	consecutive int // failures in a row

	until  Instant // end of the open period
	rounds int     // failed probe rounds since the breaker was last closed
	probes []probe // in flight, oldest first
	good   int     // successful probes in this half-open period
}

type probe struct {
	serial uint64
	due    Instant
}

// NewBreaker returns a closed breaker. It returns an error if c is invalid or r is nil.
func NewBreaker(c BreakerConfig, r Source, ev BreakerEvents) (*Breaker, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if r == nil {
		return nil, errors.New("breaker: random source is nil")
	}
	return &Breaker{
		cfg: c, rng: r, events: ev, state: BreakerClosed, generation: 1,
		window: newWindow(c.Calls, c.Buckets, c.BucketSpan), probes: make([]probe, 0, c.Probes),
	}, nil
}

// Ask requests permission for one call. Unless the call is refused, pass the Ticket to Done
// afterwards.
func (b *Breaker) Ask(now Instant) (Ticket, Verdict) {
	if b.state == 0 {
		return Ticket{}, Verdict{Until: Never}
	}
	now = b.see(now)
	b.advance(now)
	switch b.forced {
	case ForcedOpen:
		return Ticket{}, Verdict{Until: Never}
	case ForcedClosed, MetricsOnly:
		return b.ticket(now, false), Verdict{Pass: Go}
	case None:
	}
	switch b.state {
	case BreakerClosed:
		return b.ticket(now, false), Verdict{Pass: Go}
	case BreakerHalfOpen:
		if len(b.probes) < b.cfg.Probes {
			t := b.ticket(now, true)
			b.probes = append(b.probes, probe{t.serial, now.Add(b.cfg.ProbeDeadline)})
			return t, Verdict{Pass: Probe}
		}
		return Ticket{}, Verdict{Until: b.probes[0].due}
	default:
		return Ticket{}, Verdict{Until: b.until}
	}
}

// Done records a call's outcome. A duplicate or unknown ticket is reported to BreakerEvents.Stray
// and ignored.
func (b *Breaker) Done(now Instant, t Ticket, o Outcome) {
	if b.state == 0 {
		return
	}
	now = b.see(now)
	b.advance(now)
	if t.of != b || !b.redeem(t.serial) {
		callHook(b.events.Stray)
		return
	}
	if t.generation != b.generation {
		callHook(b.events.Late)
		return
	}
	if t.probe {
		b.probed(now, t, o)
		return
	}
	b.measured(now, t, o)
}

// Look applies any expired timeouts. It returns the circuit breaker's state and the time of the
// next timeout, or Never. Call Look again at that time to get state events even when there is no
// traffic.
func (b *Breaker) Look(now Instant) (State, Instant) {
	if b.state == 0 {
		return 0, Never
	}
	now = b.see(now)
	b.advance(now)
	s, next := b.shown(), Never
	switch {
	case s == BreakerOpen:
		next = b.until
	case s == BreakerHalfOpen && len(b.probes) > 0:
		next = b.probes[0].due
	}
	return s, next
}

// Learn applies a retry delay requested by the server, such as Retry-After, to an open circuit
// breaker. The delay can extend the open period, but never shortens it or opens a closed breaker.
func (b *Breaker) Learn(now Instant, h Hint) {
	after, said := h.delay()
	if !said || b.state != BreakerOpen {
		return
	}
	now = b.see(now)
	b.advance(now)
	if b.state == BreakerOpen {
		b.until = max(b.until, now.Add(after+upTo(b.rng, h.spread())))
	}
}

// Force sets an operator override of the circuit breaker's state, or removes it if passed None. On
// removal the breaker returns to its previous state. The exception is MetricsOnly: the outcomes
// recorded in the meantime then decide whether it is open or closed.
func (b *Breaker) Force(now Instant, f Forced) {
	if b.state == 0 || f > MetricsOnly || f == b.forced {
		return
	}
	now = b.see(now)
	b.advance(now)
	from, was := b.shown(), b.forced
	b.forced = f
	b.generation++
	b.probes = b.probes[:0]
	if was == MetricsOnly && b.state != BreakerClosed {
		b.state, b.rounds = BreakerClosed, 0
	}
	b.changed(from, now)
	if f == None && b.state == BreakerClosed && b.shouldOpen(now) {
		b.trip(now)
	}
}

// shown returns the state with any override applied.
func (b *Breaker) shown() State {
	switch b.forced {
	case ForcedOpen:
		return BreakerForcedOpen
	case ForcedClosed:
		return BreakerForcedClosed
	case MetricsOnly:
		return BreakerMetricsOnly
	default:
		return b.state
	}
}

// advance ends an elapsed open period and fails an overdue probe.
func (b *Breaker) advance(now Instant) {
	if b.forced != None {
		return
	}
	if b.state == BreakerOpen && now >= b.until {
		b.become(now, BreakerHalfOpen)
	}
	if b.state == BreakerHalfOpen && len(b.probes) > 0 && now >= b.probes[0].due {
		b.failedRound(now)
	}
}

func (b *Breaker) measured(now Instant, t Ticket, o Outcome) {
	if o == Ignored || o == Abandoned || b.forced == ForcedClosed {
		return
	}
	one := tally{calls: 1}
	if now.Sub(t.at) >= b.cfg.SlowAfter {
		one.slow = 1
	}
	b.consecutive++
	if o == OK {
		b.consecutive = 0
	} else {
		one.failed = 1
	}
	b.window.add(now, one)
	if b.forced == None && b.shouldOpen(now) {
		b.trip(now)
	}
}

// shouldOpen reports whether the recorded outcomes have reached a threshold.
func (b *Breaker) shouldOpen(now Instant) bool {
	if b.consecutive >= b.cfg.Consecutive {
		return true
	}
	s := b.window.sum(now)
	return s.calls >= b.cfg.MinCalls && (s.failed*100 >= b.cfg.FailureRate*s.calls || s.slow*100 >= b.cfg.SlowRate*s.calls)
}

func (b *Breaker) probed(now Instant, t Ticket, o Outcome) {
	for i := range b.probes {
		if b.probes[i].serial == t.serial {
			b.probes = append(b.probes[:i], b.probes[i+1:]...)
			break
		}
	}
	switch {
	case o == Ignored: // only frees the probe slot
	case o != OK || now.Sub(t.at) >= b.cfg.SlowAfter:
		b.failedRound(now)
	default:
		if b.good++; b.good >= b.cfg.ProbesOK {
			b.rounds = 0
			b.become(now, BreakerClosed)
		}
	}
}

func (b *Breaker) failedRound(now Instant) {
	b.rounds++
	b.trip(now)
}

// trip opens the breaker for 50 to 100% of the current open period. The jitter desynchronizes
// clients, and the lower limit gives the server time to recover.
func (b *Breaker) trip(now Instant) {
	b.become(now, BreakerOpen)
	most := doubled(b.cfg.OpenFor, b.rounds, b.cfg.OpenMax)
	b.until = now.Add(most - upTo(b.rng, most/2))
}

// become changes the state, invalidates outstanding tickets and clears the window.
func (b *Breaker) become(now Instant, s State) {
	from := b.shown()
	b.state = s
	b.generation++
	b.window.empty()
	b.consecutive, b.good, b.until = 0, 0, 0
	b.probes = b.probes[:0]
	b.changed(from, now)
}

func (b *Breaker) changed(from State, now Instant) {
	if to := b.shown(); to != from && b.events.State != nil {
		b.events.State(from, to, now)
	}
}

func (b *Breaker) ticket(now Instant, probe bool) Ticket {
	b.serial++
	n := b.serial % outstanding
	b.out[n/64] |= 1 << (n % 64)
	return Ticket{of: b, generation: b.generation, serial: b.serial, at: now, probe: probe}
}

// redeem marks a ticket as returned. It returns false if the ticket was not outstanding.
func (b *Breaker) redeem(serial uint64) bool {
	if serial+outstanding <= b.serial {
		return false // a later ticket has reused its bit
	}
	n := serial % outstanding
	bit := uint64(1) << (n % 64)
	was := b.out[n/64]&bit != 0
	b.out[n/64] &^= bit
	return was
}

func callHook(hook func()) {
	if hook != nil {
		hook()
	}
}
