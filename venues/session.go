package venues

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/util/condition"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

const (
	defaultTimeout = 10 * time.Second
	defaultPoll    = 10 * time.Second
	defaultTTL     = time.Second
	defaultBan     = time.Minute
	longestBan     = 7 * 24 * time.Hour // bounds the effect of a wrong clock or a garbled answer
	fillsWait      = 30 * time.Second   // how long a list of fills may lag behind an order's status
)

// cancelIOCAfter is how long an IOC order that was sent as a day order may work if it is not
// marketable.
const cancelIOCAfter = time.Second

var errClosed = errors.New("the venue session is closed")

// Config configures a Session.
type Config struct {
	// Env is passed to the Driver. Log and Dial are optional, and the Session sets Now and Limiter.
	Env Env
	// Now reads the clocks against which permits are tested.
	Now func() risk.Reading
	// StateFile is the path of the file that keeps bans and the baseline over restarts. Each account
	// needs its own. If it is empty, they are kept in memory.
	StateFile string
	// Baseline, if not nil, holds the balances that are not positions, by asset. It replaces those
	// read at the first logon. A standby node needs it. See Traits.Balances.
	Baseline map[string]market.Qty
	// Price, if not nil, returns an instrument's market price. It values fees paid in another asset,
	// and balances inherited in a takeover. It must not block.
	Price func(market.Instrument) (market.Price, bool)
	// MayReduce, if not nil, reports whether orders that reduce a position in an instrument may be
	// placed now. Until they may, the Session leaves an order that the venue has replaced working,
	// because it may be a stop. It must not block.
	MayReduce func(market.Instrument) bool
	// Cash makes each reply to a position request include the account's cash, if the venue reports
	// it. See [CashReader].
	Cash bool
	// VerifyAccount, if not nil, is called before each logon is reported, with the ID from an
	// [AccountReader]. If the ID cannot be read it is empty, and further calls follow until it can.
	// An error ends the connection. It must not block.
	VerifyAccount func(id string) error
	// Ownership must be set if another node can take the account over.
	Ownership *Ownership
	// Shared states that several strategies trade in the account. The orders of one, and their
	// cancels, then leave part of each rate limit to the exits of the others.
	Shared bool
}

// Session runs a [Driver] for one account and outlives restarts of its order manager. It is safe
// for concurrent use.
type Session struct {
	driver  Driver
	traits  Traits
	cfg     Config
	log     *slog.Logger
	clock   *clock
	limiter *Limiter
	retries *retryShare
	state   *stateFile

	key      keyRefusal
	lastBan  condition.Current // may have ended
	shorting shorting
	learnt   learntTerms

	hasRates func(market.Instrument) bool // the order manager can estimate its fees; nil before Configure
	orderTTL time.Duration                // how long an order may be queued
	latest   atomic.Pointer[terms]        // nil before the first logon

	ctx  context.Context
	stop context.CancelFunc

	mu      sync.Mutex
	line    *line
	running int           // goroutines
	idle    chan struct{} // closed when the last goroutine returns after Close
}

// NewSession returns a Session that is not yet connected. It fails if the driver's options or
// traits are invalid, or if the state file cannot be read.
func NewSession(driver Driver, cfg Config) (*Session, error) {
	if driver == nil || cfg.Now == nil {
		return nil, errors.New("create venue session: a Driver and Config.Now are required")
	}
	if err := driver.Validate(); err != nil {
		return nil, fmt.Errorf("options of venue %s: %w", cfg.Env.Venue, err)
	}
	traits := driver.Traits()
	if err := traits.Validate(); err != nil {
		return nil, fmt.Errorf("traits of venue %s: %w", cfg.Env.Venue, err)
	}
	switch o := cfg.Ownership; {
	case o == nil:
	case o.Leased == nil || o.Knows == nil:
		return nil, errors.New("create venue session: Ownership needs Leased and Knows")
	case traits.Fence == FenceDeadline && (o.LeaseTTL <= 0 || o.LeaseTTL > MaxLeaseTTL):
		return nil, fmt.Errorf("deadline fence of venue %s: the lease lasts %v, want up to %v", cfg.Env.Venue, o.LeaseTTL, MaxLeaseTTL)
	}
	traits.Timeout, traits.PollEvery = cmp.Or(traits.Timeout, defaultTimeout), cmp.Or(traits.PollEvery, defaultPoll)
	stored, err := openState(cfg.StateFile)
	if err != nil {
		return nil, err
	}
	s := &Session{driver: driver, traits: traits, cfg: cfg, clock: newClock(), state: stored, orderTTL: defaultTTL, idle: make(chan struct{})}
	s.limiter = newLimiter(traits.Limits, s.clock.mono)
	s.retries = newRetryShare(traits.Limits)
	s.restoreBan()
	s.restoreKeyRefusal()
	env := &s.cfg.Env
	env.Log = cmp.Or(env.Log, slog.New(slog.DiscardHandler))
	env.Now, env.Limiter = s.clock.now, s.limiter
	if env.Dial == nil {
		env.Dial = new(net.Dialer).DialContext
	}
	s.log = env.Log.With("event", "venue", "venue", env.Venue, "account", env.Account)
	s.ctx, s.stop = context.WithCancel(context.Background())
	return s, nil
}

// Configure sets the order manager options that a Session depends on. It returns an error for
// settings that are unsafe with one. The Session drops an order that it has queued for d.TTL. Call
// Configure before the first Dial.
func (s *Session) Configure(d *orders.Deps) error {
	o := &d.Options
	o.NoOrderStatus = false
	o.NoReplace, o.NoMassStatus, o.NoMassCancel, o.NoResend, o.ExecKey = true, false, false, false, orders.ExecByAccount
	d.FillsWait, d.CancelOnDisconnect = fillsWait, false
	d.PositionsWait = (1 + listTimeouts) * s.traits.Timeout // the holdings, and the fills that they include
	d.ListQuietFrom = s.traits.listFrom()
	d.NoShorting = s.noShorting
	if s.traits.Balances {
		d.OpeningBalance = s.openingBalance
	}
	d.UniqueIDs = s.traits.UniqueIDs
	d.StaysLost = !o.RequestsExpire
	d.Admit = s.admit
	d.MayAsk = s.mayAsk
	s.hasRates = hasRates(d.Fees, d.FeesOf)
	if s.traits.EmulateIOC || s.traits.FractionalDayOnly {
		d.CancelIOCAfter = cancelIOCAfter
	}
	s.orderTTL = cmp.Or(d.TTL, defaultTTL)
	var errs []error
	if d.Block > 0 {
		errs = append(errs, errors.New("horizon mode is not supported, because an order cannot be looked up without its instrument"))
	}
	if d.PositionsEvery <= 0 {
		errs = append(errs, errors.New("the position check must be on, because it detects changes made outside this node"))
	}
	if d.Trip == nil {
		errs = append(errs, errors.New("the order manager needs Deps.Trip to stop the account when a foreign order appears"))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("venue %s: %w", s.cfg.Env.Venue, err)
	}
	return nil
}

// Dial is the value for [orders.AccountConfig.Dial]. It disconnects the Line that it returned
// before. callbacks.Hand must queue its message instead of calling the Line.
func (s *Session) Dial(callbacks orders.SessionCallbacks) (orders.Line, error) {
	if s.ctx.Err() != nil {
		return nil, errClosed
	}
	s.clock.invalidate() // the account may have been on another node for days
	l := newLine(s, callbacks)
	s.mu.Lock()
	old := s.line
	s.line = l
	s.mu.Unlock()
	if old != nil {
		old.retire("the order manager restarted")
	}
	return l, nil
}

// Close disconnects and waits for the Session's goroutines. It returns an error if the Driver still
// blocks one of them after Traits.Timeout.
func (s *Session) Close() error {
	s.mu.Lock()
	if s.ctx.Err() == nil && s.running == 0 {
		close(s.idle)
	}
	s.stop()
	l := s.line
	s.mu.Unlock()
	if l != nil {
		l.retire(errClosed.Error())
	}
	pause(context.Background(), s.traits.Timeout, s.idle)
	select {
	case <-s.idle:
		return nil
	default:
		return fmt.Errorf("close session with venue %s: the driver did not stop within %v", s.cfg.Env.Venue, s.traits.Timeout)
	}
}

// spawn runs f in a goroutine that Close waits for. It does nothing after Close.
func (s *Session) spawn(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return
	}
	s.running++
	go func() {
		defer func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.running--; s.running == 0 && s.ctx.Err() != nil {
				close(s.idle)
			}
		}()
		f()
	}()
}

// Status is the state of a Session.
type Status struct {
	Up          bool          // logged on
	NoStream    bool          // logged on without events; see StreamOptional
	ClockOffset time.Duration // the venue's clock minus the local one
	BannedFor   time.Duration // remaining time without requests after a rate limit error
	Refusals    []string      // why some orders are refused, sorted
}

// Status returns the current state.
func (s *Session) Status() Status {
	out := Status{ClockOffset: time.Duration(s.clock.now() - s.clock.wall()), BannedFor: s.limiter.banLeft()}
	s.mu.Lock()
	l := s.line
	s.mu.Unlock()
	if l == nil {
		return out
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	out.Up = l.conn != nil && l.conn.up
	for err := range maps.Values(l.terms.refusals) {
		out.Refusals = append(out.Refusals, err.Error())
	}
	if out.Up && l.conn.streamErr != nil {
		out.NoStream = true
		out.Refusals = append(out.Refusals, l.conn.streamErr.Error())
	}
	if p := s.OrderPause(); p.Entries {
		out.Refusals = append(out.Refusals, p.Cause)
	}
	if l.deadline.waiting {
		out.Refusals = append(out.Refusals, errFencing.Error())
	}
	if l.deposed {
		out.Refusals = append(out.Refusals, errDeposed.Error())
	}
	slices.Sort(out.Refusals)
	return out
}
