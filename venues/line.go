package venues

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// Queue sizes of a connection. A full queue rejects the request; a full event buffer ends the
// connection.
const (
	maxPlaces    = 1024
	maxCancels   = 4096
	maxQuestions = 4096
	maxBuffered  = 4096
)

// Names of the journalled cursors. They are on disk and never change.
const (
	cursorStart = "fills/start"
	cursorFills = "fills/read"
)

var (
	errDown  = errors.New("not logged on to the venue")
	errFull  = errors.New("too many requests are queued for the venue")
	errClock = errors.New("the venue's clock must be read again")
)

// line is the orders.Line of one run of the order manager. It keeps what must survive a reconnect.
// mu guards the line and its connections, and is never held during a call of the Driver.
type line struct {
	s         *Session
	callbacks orders.SessionCallbacks
	dialled   time.Duration // no earlier line can have sent an order after this monotonic time

	mu      sync.Mutex
	changed sync.Cond   // a queue, an order in flight or conn has changed
	conn    *connection // nil while disconnected
	broken  bool        // a delivery failed; none is made until the next Connect
	deposed bool        // see depose
	retired bool
	terms   terms
	tracker tracker

	fills      polling
	references map[market.Instrument]*reference

	deadline deadlineFence

	successors map[*tracked]bool // orders whose successor is to be cancelled

	undoneAt map[market.Instrument]time.Duration // monotonic time of the last such cancel

	baselineMissed bool // the missing baseline has been logged

	// Venue times: fills before start are not ours, and those before cursor have been delivered.
	start, cursor, journalled market.Timestamp
}

var _ orders.Line = (*line)(nil)

func newLine(s *Session, callbacks orders.SessionCallbacks) *line {
	l := &line{s: s, callbacks: callbacks, dialled: s.clock.mono(), tracker: newTracker(), successors: map[*tracked]bool{}}
	l.undoneAt = map[market.Instrument]time.Duration{}
	l.changed.L = &l.mu
	l.start = market.Timestamp(max(1, callbacks.NextIn(cursorStart)) - 1)
	l.cursor = max(l.start, market.Timestamp(max(1, callbacks.NextIn(cursorFills))-1))
	l.journalled = l.cursor
	l.fills, l.references = newPolling(s.cfg.Env.Contracts, callbacks.NextIn), map[market.Instrument]*reference{}
	return l
}

// Connect implements orders.Line.
func (l *line) Connect() error {
	if err := l.fenced(); err != nil {
		return err
	}
	if left := l.s.limiter.banLeft(); left > 0 {
		return &RateLimitError{RetryAfter: left, local: true}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.retired {
		return errClosed
	}
	if l.deposed = l.deposed && !l.s.leased(); l.deposed {
		return errDeposed
	}
	if l.conn == nil {
		l.conn, l.broken = newConnection(l), false
		l.s.spawn(l.conn.run)
	}
	return nil
}

// Disconnect implements orders.Line.
func (l *line) Disconnect(why string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.conn; c != nil {
		c.end(why)
	}
	return nil
}

// Logout implements orders.Line.
func (l *line) Logout() error { return l.Disconnect("logout") }

// retire disconnects for good.
func (l *line) retire(why string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.conn; c != nil {
		c.end(why)
	}
	l.retired = true
}

func (l *line) fenced() error {
	if l.callbacks.Fence == nil {
		return nil
	}
	return l.callbacks.Fence()
}

// hand delivers a message and reports whether that succeeded. The caller holds mu.
func (l *line) hand(in orders.Inbound) bool {
	if l.broken || l.retired {
		return false
	}
	if l.s.showsSuccessor(in) {
		l.depose()
		return false
	}
	err := l.callbacks.Hand(in)
	if err == nil {
		return true
	}
	l.broken = true
	if l.conn != nil {
		l.conn.end(err.Error())
	}
	if l.callbacks.Broken != nil {
		l.callbacks.Broken(err)
	}
	return false
}

// enqueue calls add with mu held if the line can send.
func (l *line) enqueue(add func(*connection) error) error {
	if err := l.fenced(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn == nil || !l.conn.up {
		return errDown
	}
	defer l.changed.Broadcast()
	return add(l.conn)
}

// Place implements orders.Gateway.
func (l *line) Place(p risk.Permit, n orders.New) error {
	if err := p.Test(l.s.cfg.Now()); err != nil {
		return fmt.Errorf("order %s: %w", n.ID, err)
	}
	err := l.enqueue(func(c *connection) error {
		if err := errors.Join(l.s.suspension(), c.termsInDoubt(n.Instrument), l.fit(&n, p.Reduces())); err != nil {
			return err
		}
		if len(c.places) == maxPlaces {
			return errFull
		}
		t := l.tracker.find(n.ID, "", l.s.clock.mono())
		if p.Renewed() {
			if err := l.refusesResend(t); err != nil {
				return err
			}
		}
		t.instrument, t.side, t.qty, t.own, t.queued = n.Instrument, n.Side, n.Qty, true, true
		t.resend = p.Renewed()
		c.places = append(c.places, placeJob{permit: p, order: n, tracked: t, queuedAt: t.touched, sentAt: t.sentAt, stamp: t.stamp})
		return nil
	})
	if err != nil {
		l.s.log.Warn("order not sent", "order", n.ID, "err", err)
		return fmt.Errorf("order %s: %w", n.ID, err)
	}
	return nil
}

// Replace implements orders.Gateway.
func (l *line) Replace(_ risk.Permit, r orders.Replace) error {
	return fmt.Errorf("replace %s: %w", r.ID, errors.ErrUnsupported)
}

// Cancel implements orders.Gateway. An order that is still queued is withdrawn instead, unless it
// has been sent before.
func (l *line) Cancel(v orders.Cancel) error {
	return l.enqueue(func(c *connection) error {
		t := l.tracker.find(v.Orig, v.OrderID, l.s.clock.mono())
		if t.queued && !t.resend {
			t.queued = false
			return orders.ErrWithdrawn
		}
		c.withdrawResend(t)
		job := cancelJob{cancel: v, tracked: t}
		if i := slices.IndexFunc(c.cancels, func(j cancelJob) bool { return j.tracked == t }); i >= 0 {
			replaced := c.cancels[i].cancel.ID
			c.cancels[i] = job
			l.hand(orders.Unsent{ID: replaced, Reason: orders.ReasonGateway})
			return nil
		}
		if len(c.cancels) == maxCancels {
			return errFull
		}
		c.cancels = append(c.cancels, job)
		return nil
	})
}

// MassCancel implements orders.Gateway.
func (l *line) MassCancel(s orders.Scope) error {
	if s.Strategy != "" {
		return fmt.Errorf("mass cancel of strategy %s: %w", s.Strategy, errors.ErrUnsupported)
	}
	if l.s.cfg.Ownership != nil {
		return fmt.Errorf("mass cancel in an account with standbys: %w", errors.ErrUnsupported)
	}
	return l.enqueue(func(c *connection) error {
		job := cancelJob{cancel: orders.Cancel{Instrument: s.Instrument}}
		if !slices.Contains(c.cancels, job) {
			c.cancels = slices.Insert(c.cancels, 0, job)
		}
		return nil
	})
}

// Ask implements orders.Gateway.
func (l *line) Ask(q orders.Question) error {
	return l.enqueue(func(c *connection) error {
		switch {
		case q.Mass:
			c.lists++
			c.wake()
		case q.Positions:
			c.positionsAsked = true
			c.wake()
		default:
			t := l.tracker.find(q.ID, q.OrderID, l.s.clock.mono())
			t.instrument, t.side = q.Instrument, q.Side
			t.own = t.own || !q.StatusOnly
			if !c.query(t) {
				return errFull
			}
		}
		return nil
	})
}
