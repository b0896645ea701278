package actors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/util/logqueue"
	"github.com/failshut/failshut/mailbox"
)

// Config describes a System. Clock and Dispatch have no default.
type Config struct {
	// Name labels the system in logs.
	Name string
	// Clock is Real() or Virtual(start).
	Clock Clock
	// Dispatch is Shared(n) or Deterministic(). The virtual clock always uses deterministic
	// dispatch, which cannot be combined with the real clock.
	Dispatch Dispatch
	// Seed seeds Rand and the scheduling order of deterministic dispatch. With 0, actors run in
	// FIFO order.
	Seed uint64
	// AskMax is the timeout for requests without a deadline. The default is 5 seconds.
	AskMax time.Duration
	// PoisonAfter is how many times a message may make an actor panic or return an error within 10
	// minutes before further messages with its fingerprint are quarantined, until [System.Release].
	// With 0, only an actor that has a Spec.Fingerprint has a quarantine, which begins after two
	// failures. A negative value disables that too.
	PoisonAfter int
	// Explore, if set, enables additional schedule randomization for tests.
	Explore *Exploration
	// Log receives state changes. If it is nil, they are discarded, except that quarantines
	// and the failures of supervised children go to [slog.Default], through a bounded queue that Stop
	// flushes. Actors call a Log that is set directly, so it must not block.
	Log *slog.Logger
	// Events holds the system's hooks. Boxes holds the default hooks for mailboxes that set none.
	Events Events
	Boxes  mailbox.Events
}

// Exploration lets a seeded deterministic system fire timers ahead of runnable actors, as happens
// when handlers are slow. It is for tests, not replays.
type Exploration struct {
	// Draws limits the number of random choices, after which scheduling is FIFO. A negative value
	// means unlimited. Failures with fewer choices are easier to debug.
	Draws int
}

// Validate returns an error listing every invalid setting, or nil.
func (c Config) Validate() error {
	var errs []error
	if c.Clock == nil {
		errs = append(errs, errors.New("clock is missing, want Real() or Virtual(start)"))
	}
	if c.Dispatch.kind == 0 {
		errs = append(errs, errors.New("dispatch is missing, want Shared(n) or Deterministic()"))
	}
	if _, virtual := c.Clock.(*virtualClock); c.Dispatch.kind == deterministicKind && c.Clock != nil && !virtual {
		errs = append(errs, errors.New("deterministic dispatch cannot use the real clock, want Virtual(start)"))
	}
	if c.Dispatch.workers < 0 {
		errs = append(errs, fmt.Errorf("number of dispatcher workers = %d, want 0 or more", c.Dispatch.workers))
	}
	if c.AskMax < 0 {
		errs = append(errs, fmt.Errorf("Config.AskMax (the longest request timeout) = %s, want 0 or more", c.AskMax))
	}
	if len(errs) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrConfig, errors.Join(errs...))
}

// askMax is the default for Config.AskMax.
const askMax = 5 * time.Second

// System runs a set of actors with one clock and one dispatcher. It is safe for concurrent use,
// except for Drive and Advance.
type System struct {
	name        string
	clock       Clock
	virtual     *virtualClock // nil under the real clock
	dispatch    dispatcher
	ordered     *deterministic // nil under the shared dispatch
	pool        *shared        // nil under deterministic dispatch
	timers      timers
	askTimeouts askTimeouts
	quarantine  quarantine
	poisonAfter int
	log         *slog.Logger
	events      Events
	hooks       hooks
	boxes       mailbox.Events
	onExit      atomic.Pointer[func(Exit)]
	dead        deadLetters

	randMu sync.Mutex
	rand   *rand.Rand

	mu       sync.Mutex
	entries  map[Name]*entry
	ended    endedNames
	lives    map[*Life]struct{}
	loops    map[*Loop]struct{} // loops that have not ended
	zombies  []*Life
	serial   uint64
	stopping bool
	drained  chan struct{} // closed once shutdown has ended every incarnation

	timerOnce sync.Once
	timerWake chan struct{}
	timerStop chan struct{}
	timerDone chan struct{}
	stopOnce  sync.Once
}

// New creates a System. Worker and timer goroutines start when they are first needed.
func New(cfg Config) (*System, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	s := &System{
		name:    cfg.Name,
		clock:   cfg.Clock,
		log:     cfg.Log,
		events:  cfg.Events,
		boxes:   cfg.Boxes,
		rand:    rand.New(rand.NewPCG(cfg.Seed, 0x6661696c73687574)),
		entries: make(map[Name]*entry),
		lives:   make(map[*Life]struct{}),
		loops:   make(map[*Loop]struct{}),
		drained: make(chan struct{}),
	}
	s.askTimeouts.sys, s.askTimeouts.max = s, int64(cmp.Or(cfg.AskMax, askMax))
	s.poisonAfter = cfg.PoisonAfter
	s.askTimeouts.pos, s.askTimeouts.owns = -1, &s.askTimeouts
	if s.log == nil {
		s.log = slog.New(logqueue.NewUnset())
	}
	if v, ok := cfg.Clock.(*virtualClock); ok {
		s.virtual = v
		s.ordered = newDeterministic(cfg)
		s.dispatch = s.ordered
		return s, nil
	}
	s.pool = newShared(cfg.Dispatch.workers, s.timerMoved)
	s.dispatch = s.pool
	s.timerWake = make(chan struct{}, 1)
	s.timerStop = make(chan struct{})
	s.timerDone = make(chan struct{})
	s.timers.moved = s.timerMoved
	return s, nil
}

// timerMoved wakes the timer goroutine, starting it if necessary. It takes no lock.
func (s *System) timerMoved() {
	s.timerOnce.Do(func() {
		go func() {
			defer close(s.timerDone)
			runTimers(&s.timers, s.pool, s.clock, s.timerWake, s.timerStop)
		}()
	})
	select {
	case s.timerWake <- struct{}{}:
	default:
	}
}

// Name returns the system's name, as set in [Config].
func (s *System) Name() string { return s.name }

// Now returns the current time on the system's clock.
func (s *System) Now() time.Time { return s.clock.Now() }

// Instant converts t to monotonic time: nanoseconds since Real was called or since the virtual
// clock's start.
func (s *System) Instant(t time.Time) int64 {
	if v := s.virtual; v != nil { // Time.Sub is slow without monotonic readings
		const limit = math.MaxInt64 / int64(time.Second)
		if sec := t.Unix() - v.sec; -limit < sec && sec < limit {
			return sec*int64(time.Second) + int64(t.Nanosecond()) - v.nsec
		}
	}
	return int64(t.Sub(s.clock.origin()))
}

// Mono returns the current monotonic time in nanoseconds. It is cheaper than Instant(Now()).
func (s *System) Mono() int64 { return s.clock.instant() }

// TimeOf converts monotonic time to a time.Time. It is the inverse of Instant.
func (s *System) TimeOf(instant int64) time.Time {
	return s.clock.origin().Add(time.Duration(instant))
}

// Deterministic reports whether the system must be run with Drive or Advance.
func (s *System) Deterministic() bool { return s.ordered != nil }

// Rand returns a pseudo-random number seeded by Config.Seed. The sequence is reproducible under
// deterministic dispatch.
func (s *System) Rand() uint64 {
	s.randMu.Lock()
	defer s.randMu.Unlock()
	return s.rand.Uint64()
}

// Log returns the system's logger, which is never nil.
func (s *System) Log() *slog.Logger { return s.log }

// OnExit registers f to receive every Exit, replacing any earlier callback. It is called on the
// exiting goroutine after the mailbox has closed, and must not block.
func (s *System) OnExit(f func(Exit)) { s.onExit.Store(&f) }

func (s *System) tellExit(e Exit) {
	s.hooks.ended(&s.events, e)
	if f := s.onExit.Load(); f != nil && *f != nil {
		(*f)(e)
	}
}

// entry returns the registry entry for n, creating it if needed.
func (s *System) entry(n Name) *entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entryLocked(n)
}

func (s *System) entryLocked(n Name) *entry {
	e := s.entries[n]
	if e == nil {
		e = &entry{sys: s, name: n}
		e.target.Store(&target{err: ErrUnknown})
		s.entries[n] = e
	}
	return e
}

// living returns a running incarnation, or nil. Epoch 0 matches the current one.
func (s *System) living(n Name, epoch Epoch) *Life {
	s.mu.Lock()
	e := s.entries[n]
	s.mu.Unlock()
	if e == nil {
		return nil
	}
	l := e.current()
	if l == nil || epoch != 0 && l.epoch != epoch {
		return nil
	}
	return l
}

// StopActor gracefully stops the actor with the given name and run number; see [Life.Stop]. It
// returns [ErrFenced] if that run is not active.
func (s *System) StopActor(n Name, epoch Epoch) error { return s.with(n, epoch, (*Life).Stop) }

// Abandon gives up on the actor with the given name and run number without waiting for it to exit;
// see [Life.Abandon]. [System.Zombies] lists the actor until its code returns. Abandon returns
// [ErrFenced] if that run is not active.
func (s *System) Abandon(n Name, epoch Epoch) error { return s.with(n, epoch, (*Life).Abandon) }

// Hang simulates a watchdog timeout in a deterministic system, which has no real watchdog. It gives
// up on the given run of the actor and reports an Exit with ReasonHung. It returns ErrFenced if
// that run is not active.
//
// A handler may call Hang on its own actor. The handler then keeps running, but [Fence.Check]
// fails, as it would after a real hang.
func (s *System) Hang(n Name, epoch Epoch) error {
	return s.with(n, epoch, func(l *Life) { l.hang("", nil) })
}

// Kill ends the actor with the given name and run number without calling its Stopping method; see
// [Life.Kill]. It returns [ErrFenced] if that run is not active.
func (s *System) Kill(n Name, epoch Epoch) error { return s.with(n, epoch, (*Life).Kill) }

func (s *System) with(n Name, epoch Epoch, do func(*Life)) error {
	l := s.living(n, epoch)
	if l == nil {
		return fmt.Errorf("%w: %s#%d", ErrFenced, n, epoch)
	}
	do(l)
	return nil
}

// Expect declares whether the stopped actor named n will be restarted. If so, Tell returns
// ErrSuspended instead of ErrUnknown. By default, a restart is expected after an abnormal exit.
func (s *System) Expect(n Name, again bool) { s.entry(n).expect(again) }

// Stop stops all actors, newest first, and waits for them until ctx ends. It abandons any that
// remain and lists them in an error wrapping ErrUnstopped. Stop drives a deterministic system
// itself. It is idempotent and must not be called from a handler.
func (s *System) Stop(ctx context.Context) error {
	defer logqueue.FlushFailures(s.log)
	s.mu.Lock()
	s.stopping = true
	all := slices.Collect(maps.Keys(s.lives))
	if len(all) == 0 {
		s.stopOnce.Do(func() { close(s.drained) })
	}
	s.mu.Unlock()
	all = slices.DeleteFunc(all, (*Life).Abandoned) // already abandoned, so not waited for
	slices.SortFunc(all, func(a, b *Life) int { return cmp.Compare(b.serial, a.serial) })
	for _, l := range all {
		l.Stop()
		l.endIfEmpty()
	}
	unstopped := s.await(ctx, all)
	entries, _ := s.allEntries()
	for _, e := range entries {
		e.giveUp()
	}
	s.dropQuarantine()
	if err := s.halt(ctx); err != nil {
		return err
	}
	if len(unstopped) > 0 {
		return fmt.Errorf("%w: %s", ErrUnstopped, strings.Join(unstopped, " "))
	}
	return nil
}

// await waits for the incarnations to end, abandons those that do not, and returns their names.
func (s *System) await(ctx context.Context, all []*Life) []string {
	if s.ordered != nil {
		_ = s.Drive(ctx, func() bool { return s.count() == 0 })
	} else {
		select {
		case <-s.drained:
		case <-ctx.Done():
		}
	}
	var left []string
	for _, l := range all {
		if l.Abandoned() || !l.isOver.Load() {
			l.Abandon()
			left = append(left, fmt.Sprintf("%s#%d", l.name, l.epoch))
		}
	}
	if s.ordered != nil {
		// Let abandoned parts observe ErrFenced and exit.
		_ = s.Drive(ctx, nil)
	}
	return left
}

// halt ends the workers and the timer goroutine.
func (s *System) halt(ctx context.Context) error {
	if s.ordered != nil {
		return nil
	}
	// This wait is bounded: idle abandoned actors exit now, and hung ones no longer count as
	// workers.
	if err := s.dispatch.stop(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	for _, l := range s.allLoops() {
		if err := l.stop(context.WithoutCancel(ctx)); err != nil {
			return err
		}
	}
	s.timers.mu.Lock()
	s.timerOnce.Do(func() { close(s.timerDone) })
	select {
	case <-s.timerStop:
	default:
		close(s.timerStop)
	}
	s.timers.mu.Unlock()
	<-s.timerDone
	return nil
}

// allEntries returns a consistent snapshot of the registry and the totals of evicted names.
func (s *System) allEntries() ([]*entry, []BoxStats) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.entries)), s.forgottenBoxes()
}

func (s *System) allLoops() []*Loop {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.loops))
}

func (s *System) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.lives)
}
