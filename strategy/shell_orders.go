package strategy

import (
	"fmt"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/goroutine"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// onSequenced checks the number of an order event or corporate action, and processes it exactly once.
func (s *shell) onSequenced(m *Message) error {
	switch {
	case m.seq <= s.seq:
		return nil // already included in the initial State
	case m.seq != s.seq+1:
		return fmt.Errorf("%w: received event number %d directly after number %d", ErrMissed, m.seq, s.seq)
	}
	s.seq = m.seq
	if m.kind == gotAction {
		return s.onAction(m.payload.(restatement))
	}
	e := m.payload.(*orders.Event)
	s.noteLiveFill(e, m.seq)
	return s.deliverTracked(m.seq, func() error { return s.exec.OnOrder(e, m.seq) })
}

// DeliverEvent calls OnOrder for event n, and before that OnFill if fill is set.
func (s *shell) DeliverEvent(e *orders.Event, n uint64, fill bool) error {
	r := orderkey.ReportRoot(s.cfg.Incarnation, e, n)
	if !s.run.CommitsState() {
		return s.callOnEvent(r, e, fill)
	}
	if s.run.Startup.HoldsHandlers() { // the handlers get it with the missed events
		s.warmup.untold = append(s.warmup.untold, blotter.Unprocessed{N: n, Event: *e})
		return s.handle(r, func(*Context) error { return nil })
	}
	if n == 0 { // see exec.Executor.Restore
		r = s.run.Moment(orderkey.OfRefusals, "unsent", s.run.Instant)
	}
	s.run.Uncommitted.AddEvent()
	if fill {
		s.run.Uncommitted.Need(run.CommitAfterOrders)
	}
	err := s.callOnEvent(r, e, fill)
	if err == nil && len(s.run.Submitted) == 0 && s.timers.LostAtClose(e) {
		return s.exec.RedoExit(e)
	}
	return err
}

func (s *shell) callOnEvent(r orderkey.Root, e *orders.Event, fill bool) error {
	return s.handle(r, func(c *Context) error {
		if h := s.on.fill; h != nil && fill {
			if err := s.deliverFill(c, h, fillOf(e)); err != nil {
				return err
			}
		}
		if e.Kind == orders.EventRefused {
			s.exec.OnRefusal(e)
			return nil
		}
		if h := s.on.order; h != nil {
			if fill {
				s.beginCall() // OnFill may have run
			}
			return h.OnOrder(c, orderEvent(e))
		}
		return nil
	})
}

// deliverFill calls OnFill with its own Context inside the call that c belongs to, so that orders
// from OnFill and OnOrder are submitted together or not at all.
func (s *shell) deliverFill(c *Context, h FillHandler, f Fill) error {
	c.close()
	own := s.open()
	defer func() {
		s.run.Origin = run.FromOther
		s.releaseBooks()
		own.close()
		c.turn.Store(goroutine.ID())
	}()
	s.run.Origin = run.FromFill
	return h.OnFill(own, f)
}

func orderEvent(e *orders.Event) OrderEvent {
	return OrderEvent{
		Kind: e.Kind.String(), Order: e.Order, Decision: DecisionOf(e.Cause), Instrument: e.Instrument, Side: e.Side, Qty: e.Qty, Cum: e.Cum,
		Leaves: e.Leaves, Price: e.Price, Reason: string(e.Reason), Count: 1, Replay: e.Replay, Paper: e.Paper,
	}
}

// EventAcker tracks which order events a strategy has processed, so that the rest can be
// redelivered after a crash. Its methods are called by the strategy's actor and must not block.
type EventAcker interface {
	// Telling is called before order event n is delivered to the strategy. Heard is called after
	// the strategy's handlers for that event return. A crash between the two calls is attributed to
	// that event.
	Telling(n uint64)
	Heard(n uint64)
	// Told acknowledges all order events up to n, or only event n if [Again] redelivered that
	// event. Told is called once the order manager has responded to every order that the handlers
	// of those events requested.
	Told(n uint64)
}

// Untold is an order event that the strategy has not processed yet, with its sequence number N. Its
// effect on orders and positions is already included in the [State] that the strategy restarts
// from.
type Untold struct {
	N     uint64
	Event orders.Event
}

// pendingAck is a delivered event and the orders its handlers requested. Until the order manager
// has responded to all of them, a crash causes redelivery, which Decision makes idempotent.
type pendingAck struct {
	n     uint64
	asked []risk.Cause
}

// maxPendingAcks limits the unacknowledged events. Beyond it, the oldest is acknowledged early.
const maxPendingAcks = 1024

// deliverTracked delivers event n and reports its progress to the EventAcker.
func (s *shell) deliverTracked(n uint64, tell func() error) error {
	if s.cfg.Ear == nil || n == 0 || s.run.Startup.HoldsHandlers() {
		return tell()
	}
	s.cfg.Ear.Telling(n)
	if err := tell(); err != nil {
		return err
	}
	s.cfg.Ear.Heard(n)
	if s.run.CommitsState() {
		return nil
	}
	if len(s.unacked) == 0 && len(s.run.Submitted) == 0 {
		s.cfg.Ear.Told(n)
		return nil
	}
	s.unacked = append(s.unacked, pendingAck{n, slices.Clone(s.run.Submitted)})
	s.ackProcessed()
	return nil
}

// ackProcessed acknowledges events whose orders have all received a response. Responses are order
// events themselves, so it is enough to check after each event.
func (s *shell) ackProcessed() {
	done := 0
	for ; done < len(s.unacked); done++ {
		if len(s.unacked)-done <= maxPendingAcks && slices.ContainsFunc(s.unacked[done].asked, s.unanswered) {
			break
		}
		s.cfg.Ear.Told(s.unacked[done].n)
	}
	s.unacked = slices.Delete(s.unacked, 0, done)
}

func (s *shell) unanswered(d risk.Cause) bool {
	w := s.run.Blotter.Order(d)
	return w != nil && (w.Order == "" || w.Replacing > 0)
}

// redeliver runs the handlers, once per event, for events that an earlier incarnation did not
// finish. The blotter already includes them.
func (s *shell) redeliver(all []blotter.Unprocessed) error {
	for _, u := range all {
		if s.redelivered[u.N] && u.N != 0 {
			continue
		}
		if s.redelivered == nil {
			s.redelivered = map[uint64]bool{}
		}
		s.redelivered[u.N] = true
		e := u.Event
		e.Replay = true
		if err := s.deliverTracked(u.N, func() error { return s.exec.OnMissed(&e, u.N) }); err != nil {
			return err
		}
	}
	return nil
}

// onAction converts the strategy's state as the order manager and the venue have converted theirs.
// Their reports follow, and change nothing more.
func (s *shell) onAction(r restatement) error {
	a := r.CorporateAction
	if _, mine := s.run.Indexes[a.Instrument]; !mine {
		return nil
	}
	s.exec.OnAction(a, r.held)
	s.bars.Restate(a)
	if r.held.Fraction != 0 && s.self.tellSelf(Message{kind: gotActionDue, payload: a}) == nil {
		return nil // after the fill that closes the fraction
	}
	return s.onActionDue(a)
}

func (s *shell) onActionDue(a market.CorporateAction) error {
	if err := s.DeliverAction(a); err != nil {
		return err
	}
	return s.saveSnapshot() // an older one has the old units
}

func (s *shell) DeliverAction(a market.CorporateAction) error {
	h := s.on.action
	if h == nil {
		return nil
	}
	key := fmt.Sprint("action ", a.Instrument, a.NewShares, a.OldShares, a.Dividend)
	return s.handle(s.run.Moment(orderkey.OfRuntime, key, s.run.Instant), func(c *Context) error { return h.OnCorporateAction(c, a) })
}

// replayActions brings the data of the snapshot or the warm-up files up to date.
func (s *shell) replayActions() error {
	if s.cfg.Actions == nil {
		return nil
	}
	actions, done := s.cfg.Actions(!s.run.Startup.HasState() && len(s.cfg.Warmup) > 0)
	if len(actions) == 0 {
		return nil
	}
	defer s.run.EnterSource(s.run.EnterSource(run.SourcePast))
	for _, a := range actions {
		if _, mine := s.run.Indexes[a.Instrument]; !mine {
			continue
		}
		s.bars.Restate(a)
		if err := s.DeliverAction(a); err != nil {
			return err
		}
	}
	done()
	return s.saveSnapshot()
}
