package node

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

const (
	// maxBacklog limits a strategy's unprocessed events. On overflow, the oldest event that was
	// never quarantined is dropped.
	maxBacklog = 1024
	// maxTries is the number of crashes on one event after which it is quarantined.
	maxTries = 2
)

// eventBacklog holds the order events that a strategy has not yet processed, for redelivery after a
// restart. An event that keeps crashing the strategy is quarantined until an operator releases it.
type eventBacklog struct {
	name    string // of the strategy
	log     *slog.Logger
	risk    *risk.Engine
	commits bool // commits acknowledge the events, instead of Told

	mu    sync.Mutex
	all   []pendingEvent // in delivery order
	room  []pendingEvent // the array that all is part of
	lost  uint64         // events dropped on overflow
	heard int            // at least the number of events with heard set
	commitBacklog
}

type pendingEvent struct {
	N           uint64
	Event       *orders.Event // shared, and never modified
	account     market.Account
	heard       bool   // the current run has handled it
	tries       int    // deliveries that crashed or are in progress
	id          uint64 // non-zero once it has been quarantined
	at          int64  // wall time of the latest quarantine
	quarantined bool
	released    bool // if set, acknowledging a later event does not cover this one
}

func (x *pendingEvent) untold() strategy.Untold { return strategy.Untold{N: x.N, Event: *x.Event} }

// trade reports whether the event is an execution, which changes the position.
func (x *pendingEvent) trade() bool { return x.Event.Exec != "" }

// add appends event number n, and keeps e. The order manager calls it.
func (u *eventBacklog) add(n uint64, from market.Account, e *orders.Event) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.all) >= u.limit() {
		u.lost++
		oldest := slices.IndexFunc(u.all, func(x pendingEvent) bool { return x.id == 0 }) // a released event may still hold its account closed
		if oldest < 0 {
			return
		}
		copy(u.all[1:], u.all[:oldest]) // moves only the quarantined events
		u.all[0], u.all = pendingEvent{}, u.all[1:]
	}
	if len(u.all) == cap(u.all) {
		u.makeRoom()
	}
	u.all = append(u.all, pendingEvent{N: n, Event: e, account: from})
}

func (u *eventBacklog) limit() int {
	if u.commits {
		return maxCommitBacklog
	}
	return maxBacklog
}

// makeRoom moves the events to the start of an array that has space for as many more. Events leave
// at the front, so append alone would keep allocating.
func (u *eventBacklog) makeRoom() {
	if len(u.room) <= 2*len(u.all) {
		u.room = make([]pendingEvent, min(4*len(u.all), 2*max(u.limit(), len(u.all)))+1)
	}
	n := copy(u.room, u.all)
	clear(u.room[n:])
	u.all = u.room[:n]
}

// upTo returns the events numbered up to n that are not quarantined.
func (u *eventBacklog) upTo(n uint64) (out []strategy.Untold) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.lost > 0 {
		u.log.Error("order events were dropped before the strategy processed them", "event", "untold", "strategy", u.name, "count", u.lost)
		u.lost = 0
	}
	for _, x := range u.all {
		if (x.N <= n || x.N >= firstRecovered) && !x.quarantined {
			out = append(out, x.untold())
		}
	}
	return out
}

// forget removes the events for which over returns true, and reports quarantined executions among
// them to the risk engine as handled.
func (u *eventBacklog) forget(over func(x *pendingEvent) bool) {
	left := u.all[:0]
	for i := range u.all {
		x := &u.all[i]
		if !over(x) {
			left = append(left, *x)
		} else if x.id != 0 && x.trade() {
			u.risk.Handle(x.id)
		}
	}
	clear(u.all[len(left):])
	u.all = left
}

// acker implements strategy.EventAcker for one incarnation. It ignores calls once that incarnation
// is fenced.
type acker struct {
	*eventBacklog
	alive func() error
}

// Telling counts a delivery attempt for event n.
func (e *acker) Telling(n uint64) { e.count(n, 1) }

// Heard undoes that count, because the handler did not crash on event n.
func (e *acker) Heard(n uint64) { e.count(n, -1) }

func (e *acker) count(n uint64, by int) {
	if err := e.alive(); err != nil && errors.Is(err, actors.ErrFenced) {
		return
	}
	e.mu.Lock()
	if x := e.find(n); x != nil {
		x.tries += by
		if by < 0 && e.commits {
			e.markHeard(x)
		}
	}
	e.mu.Unlock()
}

// find returns event n, or nil if it was dropped on overflow.
func (u *eventBacklog) find(n uint64) *pendingEvent {
	if len(u.all) > 0 && u.all[0].N == n {
		return &u.all[0]
	}
	for i := range u.all {
		x := &u.all[(i+u.heard)%len(u.all)] // it usually follows the handled ones
		if x.N == n {
			return x
		}
		if x.N > n && !u.commits {
			break
		}
	}
	return nil
}

// Told removes the processed events up to n.
func (e *acker) Told(n uint64) {
	if err := e.alive(); err != nil && errors.Is(err, actors.ErrFenced) {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.all) > 0 && e.all[0].N > n { // it was dropped on overflow
		return
	}
	if len(e.all) > 0 && e.all[0].N == n && e.all[0].id == 0 { // the usual case, without moving the rest
		e.all = e.all[1:]
		if len(e.all) == 0 {
			e.all = e.room[:0]
		}
		return
	}
	e.forget(func(x *pendingEvent) bool { return !x.quarantined && (x.N == n || x.N < n && !x.released) })
}

// quarantineEvents quarantines the order events that have repeatedly crashed a strategy. It runs
// when the strategy starts and may block on the disk. A quarantined fill closes the account,
// because the strategy may have failed to hedge it.
func (s *hostedStrategy) quarantineEvents() {
	for _, x := range s.backlog.take(s.now().Wall, s.quarantineIDs.Add) {
		s.log.Error("order event quarantined after repeated strategy crashes", "event", "aside", "strategy", s.name, "id", x.id,
			"order", x.Event.Order, "kind", x.Event.Kind.String(), "exec", x.Event.Exec)
		if !x.trade() || x.released {
			continue
		}
		what := fmt.Sprintf("%s %s of order %s, quarantined for strategy %s", x.Event.Kind, x.Event.Exec, x.Event.Order, s.name)
		if _, err := s.risk.Withhold(risk.Evidence{ID: x.id, Account: s.plan.AccountFor(s.spec, x.Event.Instrument), What: what}, s.now()); err != nil {
			s.log.Error("failed to save the kill switch that was activated when an order event crashed a strategy", "event", "aside", "strategy", s.name, "id", x.id, "err", err)
		}
	}
	s.host.notifyChange()
}

// take quarantines the events that have reached maxTries and returns their previous state. An event
// that was released earlier keeps its ID and still holds its account closed.
func (u *eventBacklog) take(now int64, next func(delta uint64) uint64) (taken []pendingEvent) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for i := range u.all {
		x := &u.all[i]
		if x.quarantined || x.tries < maxTries {
			continue
		}
		if x.id == 0 {
			x.id = next(1)
		}
		taken = append(taken, *x)
		x.quarantined, x.released, x.at, x.tries = true, false, now, 0
	}
	return taken
}

// release marks a quarantined event for redelivery and returns it. It also finds an event that is
// already released but not yet processed.
func (u *eventBacklog) release(id uint64) (x pendingEvent, found bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for i := range u.all {
		if x := &u.all[i]; x.id == id && id != 0 {
			x.quarantined, x.released = false, true
			return *x, true
		}
	}
	return pendingEvent{}, false
}

// discard drops a quarantined event. An execution is never dropped: the strategy must process it.
func (u *eventBacklog) discard(id uint64) (found, discarded bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.forget(func(x *pendingEvent) bool {
		if x.id != id || !x.quarantined {
			return false
		}
		found, discarded = true, !x.trade()
		if k := x.key(); discarded && u.commits && k.fingerprint != 0 {
			u.skipped = append(u.skipped, k)
		}
		return discarded
	})
	return found, discarded
}

// listQuarantined returns a copy of the quarantined events, oldest first, including those that are
// released but not yet processed.
func (u *eventBacklog) listQuarantined() (out []pendingEvent) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, x := range u.all {
		if x.quarantined || x.released {
			out = append(out, x)
		}
	}
	return out
}

// redeliver sends a released event to its strategy. If that fails, the strategy receives the event
// with its restored state at its next start.
func (s *hostedStrategy) redeliver(u strategy.Untold) {
	switch err := actors.Follow[strategy.Message](s.sys, s.actor).Tell(strategy.Again(u)); {
	case errors.Is(err, actors.ErrFull):
		s.lostEvent(err)
	case err != nil:
		s.log.Warn("the order event released from quarantine will be delivered when the strategy restarts", "event", "release", "strategy", s.name, "err", err)
	}
}

// Kinds of quarantined item. The kind is also the prefix of the item's ID.
const (
	KindEvent   = "event"   // an order event, kept until processed or discarded
	KindMessage = "message" // market data, kept only for inspection
)

// QuarantinedEvent is an order event that repeatedly crashed its strategy.
type QuarantinedEvent struct {
	ID       uint64
	Event    orders.Event
	Since    market.Timestamp
	Released bool // an operator released it, and the strategy has not processed it yet
}

// Quarantined returns the quarantined order events of a strategy, oldest first.
func (n *Node) Quarantined(strategy string) (out []QuarantinedEvent) {
	for _, x := range n.strategies.named(strategy).backlog.listQuarantined() {
		out = append(out, QuarantinedEvent{x.id, *x.Event, market.Timestamp(x.at), !x.quarantined})
	}
	return out
}

// ReleaseEvent redelivers a quarantined event and logs that with the given attributes. It reports
// whether the event exists.
func (n *Node) ReleaseEvent(id uint64, attrs ...any) bool { return n.strategies.release(id, attrs) }

func (ss *strategies) release(id uint64, attrs []any) bool {
	for _, s := range ss.all {
		if x, found := s.backlog.release(id); found {
			s.log.With("event", "release", "strategy", s.name).Warn("redelivering a quarantined order event to the strategy", attrs...)
			s.redeliver(x.untold())
			return true
		}
	}
	return false
}

// DiscardEvent drops a quarantined event. An execution is found but never discarded.
func (n *Node) DiscardEvent(id uint64) (found, discarded bool) { return n.strategies.discard(id) }

func (ss *strategies) discard(id uint64) (found, discarded bool) {
	for _, s := range ss.all {
		if found, discarded = s.backlog.discard(id); found {
			break
		}
	}
	return found, discarded
}
