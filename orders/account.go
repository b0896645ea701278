package orders

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

// AccountConfig configures an Account.
type AccountConfig struct {
	// Parts holds the order manager's dependencies. Leave Gateway, Log and Records empty: the
	// Account sets them.
	Parts Deps
	// Journal returns the open journal and its records for replay. The function is called each time
	// the order manager starts, so another supervised child may open the journal.
	Journal func() (Log, iter.Seq2[journal.Record, error])
	// Replayed, if not nil, is called after Journal for the value of Deps.Replayed. It may wait.
	Replayed func(context.Context, actors.Outside) *Replayed
	// Dial creates the venue session for one run of the order manager, without logging on. Dial
	// runs in the message handler of the actor that manages the session, so it must not block.
	Dial func(SessionCallbacks) (Line, error)
	// DropCopy is like Dial for the venue's drop copy session. It is nil if the venue has none.
	DropCopy func(SessionCallbacks) (Line, error)
	// Takeover returns the value for Deps.Takeover each time the order manager starts. Nil means
	// that the account never moves between nodes.
	Takeover func() uint64
	// MayLogOn is called before each logon. It returns false if another node may now own the
	// session. Nil allows every logon.
	MayLogOn func() bool
	// Opened, if not nil, is called each time the order manager has started. After a restart,
	// listeners have missed events and must reload their state with Recall. Opened must not block.
	Opened func(epoch uint64)
	// AskAgain is the backoff between rounds of order status requests. Redial is the backoff
	// between logon attempts. A position or an open order lowers its cap to a third.
	AskAgain, Redial Backoff
	// RedialSpread replaces Redial.Base, if it is larger, as the upper bound of the random delay
	// before the first logon attempt after a lost session.
	RedialSpread time.Duration
	// LeastRedial, if not nil, returns the minimum delay after a failed logon. It must not block.
	LeastRedial func() time.Duration
	// LogonTimeout is the logon timeout that the venue session ([Line]) applies itself. The Account
	// abandons a logon 5 s after that timeout, but always waits at least 10 s.
	LogonTimeout time.Duration
	// Instruments is the number of instruments that the account can trade, or 0. The order manager's
	// mailbox has room for orders, cancels and reports in all of them at once.
	Instruments int
}

// managerRef is the order manager's actors.Ref or actors.Address. It is an interface so that
// importers do not compile those types; see actors/DESIGN.md on build time.
type managerRef interface{ Tell(m Message) error }

// sessionAddress sends to a session actor. Each start of that actor has its own.
type sessionAddress struct{ Tell func(linkMessage) error }

// Account runs one venue account as supervised actors: the venue session, the order manager and the
// reconciler. It is safe for concurrent use.
type Account struct {
	cfg         AccountConfig
	owner       atomic.Pointer[managerRef]
	session     atomic.Pointer[sessionAddress]
	line        atomic.Pointer[Line]
	copySession atomic.Pointer[sessionAddress]
	copyLine    atomic.Pointer[Line]
	copies      copies
	durable     atomic.Uint64 // highest argument of Durable
	cancels     atomic.Uint64 // see cancelBarrier
	status      atomic.Pointer[AccountStatus]
	blotter     atomic.Pointer[Blotter]
	settled     atomic.Pointer[journalBarrier] // completed journal barrier, passed to the next manager
	gate        sync.Mutex                     // serializes gate calls across manager restarts

	venueAccount atomic.Pointer[string] // see VenueAccount
}

// NewAccount returns an Account to be started with Child. It returns ErrParts if cfg is incomplete.
func NewAccount(cfg AccountConfig) (*Account, error) {
	if !cfg.Parts.Options.Account.Valid() || cfg.Parts.Gate == nil || cfg.Journal == nil || cfg.Dial == nil {
		return nil, fmt.Errorf("%w: account %q: a valid account name, Gate, Journal and Dial are required", ErrParts, cfg.Parts.Options.Account)
	}
	cfg.Parts.DropCopy = cfg.DropCopy != nil
	a := &Account{cfg: cfg}
	a.blotter.Store(&Blotter{})
	a.status.Store(&AccountStatus{
		Account: cfg.Parts.Options.Account, Session: sessionNames[sessionDown], PositionCheck: unchecked(&cfg.Parts),
	})
	return a, nil
}

// Child returns the supervisor that runs the account, to be added to a supervision tree. It starts
// the venue session, the order manager, the reconciler and the optional drop copy in that order,
// with the rest_for_one restart strategy. It reports ready once the account is reconciled with the
// venue, however long that takes.
func (a *Account) Child() supervision.Child {
	again := supervision.Backoff{Base: 100 * time.Millisecond, Cap: 5 * time.Second, Reset: time.Minute}
	session := supervision.DefaultChild("session", a.StartSession)
	owner := supervision.DefaultChild("orders", a.StartOwner)
	owner.StartTimeout = time.Minute // allows for journal replay
	reconciler := supervision.DefaultChild("reconciler", a.StartReconciler)
	reconciler.Class, reconciler.StartTimeout = supervision.OrdersClass, supervision.Infinity
	session.Backoff, owner.Backoff, reconciler.Backoff = again, again, again
	children := []supervision.Child{session, owner, reconciler}
	if a.cfg.DropCopy != nil { // started last, so that orders never wait for it
		dropCopy := supervision.DefaultChild("copy", a.StartDropCopy)
		dropCopy.Backoff = again
		children = append(children, dropCopy)
	}
	for i := range children {
		children[i].Drain = false // A stopping account must not send the orders in its queue.
	}
	return supervision.SubTree(string(a.cfg.Parts.Options.Account), supervision.Spec{
		Strategy: supervision.RestForOne, Intensity: 3, Period: time.Minute, Children: children,
	})
}

// Tell sends m to the account's order manager without blocking. It returns the same errors as
// [actors.Address.Tell]. Cancels are accepted even while the manager restarts.
func (a *Account) Tell(m Message) error {
	to := a.owner.Load()
	if to == nil {
		return fmt.Errorf("%w: order manager of account %s", actors.ErrUnknown, a.cfg.Parts.Options.Account)
	}
	err := (*to).Tell(m)
	if err == nil && sameCancel(m) != nil {
		a.cancels.Add(1)
	}
	return err
}

// Durable notifies the order manager that all journal records up to the log sequence number lsn are
// on disk. Call it from the journal's OnDurable hook. If the manager's mailbox is full, the manager
// finds out by itself within 100 ms.
func (a *Account) Durable(lsn journal.LSN) {
	for old := a.durable.Load(); uint64(lsn) > old && !a.durable.CompareAndSwap(old, uint64(lsn)); old = a.durable.Load() {
	}
	_ = a.Tell(committed{})
}

// Status returns the status that the order manager last published.
func (a *Account) Status() AccountStatus { return *a.status.Load() }

// Blotter returns a snapshot of the account's orders and positions. The order manager refreshes it
// periodically and at shutdown. Before the manager first starts, the snapshot is empty and its
// generation number is 0.
func (a *Account) Blotter() *Blotter { return a.blotter.Load() }

// TrimBlotter frees the older closed orders in the final blotter of an account that has moved away. It is
// runtime plumbing for standbys.
func (a *Account) TrimBlotter() {
	old := a.blotter.Load()
	trimmed := *old
	trimmed.pages = nil
	a.blotter.CompareAndSwap(old, &trimmed)
}

// StartOwner starts the account's order manager. It waits for earlier journal writes to reach the
// disk, replays the journal and spawns the manager's actor. If the disk does not respond, the
// manager can only cancel orders until it does.
//
// [Account.Child] uses StartOwner as the start function of the child named "orders".
func (a *Account) StartOwner(ctx context.Context, b *supervision.StartContext) error {
	out, ok := supervision.OutsideOf(ctx)
	if !ok {
		return actors.ErrInActor
	}
	parts := a.cfg.Parts
	if a.cfg.Takeover != nil {
		parts.Takeover = a.cfg.Takeover()
	}
	parts.Log, parts.Records = a.cfg.Journal()
	if parts.Log == nil {
		return fmt.Errorf("%w: account %q has no journal yet", ErrParts, parts.Options.Account)
	}
	parts.Gateway, parts.Records = &fencedGateway{account: a, fence: b.Fence()}, withHeartbeat(out, parts.Records)
	parts.Options.progress = out.Beat
	before := a.barrier(parts.Log)
	unsettled := before.wait(ctx, out)
	if unsettled != nil && !errors.Is(unsettled, ErrUnsettled) {
		return unsettled
	}
	if unsettled == nil {
		parts.Settled, before = before.mark, nil
	}
	if a.cfg.Replayed != nil && unsettled == nil {
		parts.Replayed = a.cfg.Replayed(ctx, out)
	}
	d, err := openOrCancelOnly(fencedDeps(parts, b.Fence(), &a.gate), unsettled, readingAt(b.System(), out.Now()), b.Log())
	if err != nil {
		return err
	}
	d.stops.logTo(b.Log())
	a.publish(b.Epoch(), d)
	a.publishBlotter(b.Epoch(), d)
	a.publishVenueAccount(d)
	if _, err := supervision.Spawn(b, &managerActor{account: a, manager: d, barrier: before}, actors.WithBox(managerMailbox(a.cfg.Instruments)), actors.WithLane(LaneOf), actors.WithKey(sameCancel)); err != nil {
		return err
	}
	var to managerRef = actors.Follow[Message](b.System(), b.Path())
	a.owner.Store(&to)
	if a.cfg.Opened != nil {
		a.cfg.Opened(b.Epoch())
	}
	return nil
}

// withHeartbeat signals the watchdog for each record, because a replay can take much longer than
// the watchdog allows for one message.
func withHeartbeat(out actors.Outside, records iter.Seq2[journal.Record, error]) iter.Seq2[journal.Record, error] {
	if records == nil {
		return nil
	}
	return func(yield func(journal.Record, error) bool) {
		for r, err := range records {
			out.Beat()
			if !yield(r, err) {
				return
			}
		}
	}
}

// openOrCancelOnly opens a Manager, and falls back to cancel-only mode if the journal is stalled or
// damaged. Cancels must keep working until the disk recovers or an operator repairs it.
func openOrCancelOnly(p Deps, why error, now risk.Reading, log *slog.Logger) (*Manager, error) {
	if why == nil {
		var m *Manager
		if m, why = Open(p, now); !errors.Is(why, ErrPartial) {
			return m, why
		}
	}
	log.Error("journal unavailable; the account can only cancel orders", "event", "journal_partial", "account", p.Options.Account, "err", why)
	return OpenToClose(p, now, why)
}

// publish stores m's status, unless a newer manager has already published one.
func (a *Account) publish(epoch uint64, m *Manager) {
	s := m.Status()
	s.Generation = epoch
	for {
		old := a.status.Load()
		if old.Generation > epoch || a.status.CompareAndSwap(old, &s) {
			return
		}
	}
}

// publishBlotter stores m's blotter, unless a newer manager has already published one.
func (a *Account) publishBlotter(epoch uint64, m *Manager) {
	b := m.Blotter()
	b.Generation = epoch
	for {
		old := a.blotter.Load()
		if old.Generation > epoch || a.blotter.CompareAndSwap(old, b) {
			return
		}
	}
}

// ErrUnsettled indicates that journal records written before a restart of the order manager have
// still not reached the disk. The account can only cancel orders until they do.
var ErrUnsettled = errors.New("orders: the journal disk is not responding")

// Timing of the wait for the disk when the order manager starts.
const (
	settleEvery  = time.Millisecond // poll interval
	settleWithin = time.Second      // timeout, short because cancels are waiting
)

// journalBarrier waits for earlier appends by appending a no-op record and waiting until that is
// durable.
type journalBarrier struct {
	log     Log
	account market.Account
	mark    journal.LSN // LSN of the no-op record; 0 until it is appended
}

// barrier returns what a starting manager must wait for. It reuses the completed barrier of a
// cancel-only predecessor, which wrote nothing after it.
func (a *Account) barrier(log Log) *journalBarrier {
	s := &journalBarrier{log: log, account: a.cfg.Parts.Options.Account}
	if seen := a.settled.Swap(nil); seen != nil && seen.log == log {
		s.mark = seen.mark
	}
	return s
}

// poll appends the no-op record if necessary, and reports whether the wait is over. A failed
// journal has nothing to wait for.
func (s *journalBarrier) poll(now int64) (over bool, err error) {
	if s.log.State() != journal.OK {
		return true, nil
	}
	if s.mark == 0 {
		k, body, err := encode(nil, s.account, now, Timeout{})
		if err != nil {
			return false, err
		}
		s.mark, _ = s.log.Append(k, plainRecordVersion, body) // the next poll retries or sees the failure
	}
	return s.mark > 0 && s.log.Watermark() >= s.mark, nil
}

// wait polls until the barrier is durable. It returns ErrUnsettled after settleWithin.
func (s *journalBarrier) wait(ctx context.Context, out actors.Outside) error {
	for until := out.Now().Add(settleWithin); ; {
		over, err := s.poll(out.Instant())
		switch {
		case err != nil || over:
			return err
		case !out.Now().Before(until):
			return fmt.Errorf("%w: account %s waited %v", ErrUnsettled, s.account, settleWithin)
		}
		if err := out.Until(ctx, out.Now().Add(settleEvery)); err != nil {
			return fmt.Errorf("orders: waiting for the journal of %s: %w", s.account, err)
		}
	}
}
