package venues

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// createdSkew is how far apart the clocks of a venue's servers may be.
const createdSkew = market.Timestamp(5 * time.Second)

// query queues a status request for t, and returns false if the queue is full. The caller holds mu.
func (c *connection) query(t *tracked) bool {
	if !c.asked[t] && len(c.questions) < maxQuestions {
		c.asked[t], c.questions = true, append(c.questions, t)
		c.changed.Broadcast()
	}
	return c.asked[t]
}

func (c *connection) answerQuestions() {
	var t *tracked
	var q orders.Question
	var known absence
	for c.await(func() bool {
		if len(c.questions) == 0 {
			return false
		}
		t, c.questions = c.questions[0], c.questions[1:]
		delete(c.asked, t)
		q = orders.Question{ID: t.id, OrderID: t.orderID, Instrument: t.instrument, Side: t.side}
		known = c.absenceOf(t) // decided before the request, which may be slow
		return true
	}) {
		c.answer(t, q, known)
	}
}

// absence says what it means if the venue does not find an order.
type absence uint8

const (
	absenceExpected  absence = iota // the order is on its way
	absenceUncertain                // it may yet arrive
	absenceFinal
)

func (l *line) absenceOf(t *tracked) absence {
	switch {
	case t.queued || t.inFlight:
		return absenceExpected
	case l.pastDeadline(t):
		return absenceFinal
	}
	return absenceUncertain
}

// pastDeadline reports whether the venue can no longer accept t, by both our clock and its own.
func (l *line) pastDeadline(t *tracked) bool {
	after, stamp := l.s.traits.AbsentAfter, cmp.Or(t.stamp, l.deadline.inherited)
	return after > 0 && l.s.clock.mono()-max(l.dialled, t.sentAt) >= after &&
		l.s.clock.now()-stamp >= market.Timestamp(after)
}

// answer delivers the status of one order, after the fills that it includes.
func (c *connection) answer(t *tracked, q orders.Question, meaning absence) {
	o, err := c.lookUp(OpOrder, q)
	if err == nil && o.UnknownStatus != "" {
		err = c.confirmOpen(o)
	}
	absent := meaning == absenceFinal && errors.Is(err, ErrNotFound)
	missing := false
	if err == nil {
		c.locked(func() { missing = o.Cum > c.tracker.find(q.ID, o.OrderID, c.s.clock.mono()).filled })
	}
	if absent || missing {
		absent = c.catchUp(q.Instrument) == nil && absent
	}
	if !errors.Is(err, ErrNotFound) {
		c.warn("order status request failed", err)
	}
	c.await(func() bool {
		if c.lists > 0 { // the order manager would count the answer as part of the list
			return false
		}
		meaning = min(meaning, c.absenceOf(t)) // it may have been sent again since
		switch {
		case err == nil && q.OrderID != "" && o.OrderID != q.OrderID: // the question was about a successor
			c.deliverStatus(c.tracker.find(o.ID, o.OrderID, c.s.clock.mono()), o)
		case err == nil:
			c.deliverStatus(t, o)
		case t.final != nil:
			c.deliverStatus(t, *t.final)
		case t.ended():
			c.deliverStatus(t, Order{Instrument: t.instrument, Side: t.side, Status: orders.StatusFilled, Qty: t.qty})
		case absent && meaning == absenceFinal && t.orderID == q.OrderID: // otherwise the order has appeared meanwhile
			c.hand(orders.Absent(q.ID).About(q.ID, q.OrderID))
		case errors.Is(err, ErrNotFound) && meaning != absenceExpected && t.orderID == "":
			c.hand(orders.NotFound(q.ID).About(q.ID, q.OrderID))
		default:
			c.hand(orders.NoAnswer(q.ID).About(q.ID, q.OrderID))
			c.askAfterPause(t, err)
		}
		return true
	})
}

// confirmOpen returns an error unless the venue lists o, whose status the adapter does not know, as
// open. Otherwise that status may have ended o, and a stop in it must not count as protection.
func (c *connection) confirmOpen(o Order) error {
	if o.Qty > 0 && o.Cum >= o.Qty-o.Removed {
		return nil // it has filled
	}
	list, err := c.working()
	if err == nil && !slices.ContainsFunc(list, func(open Order) bool { return open.OrderID == o.OrderID }) {
		return fmt.Errorf("order %q has the unknown status %q, and is not listed as open", o.OrderID, o.UnknownStatus)
	}
	return err
}

// askAfterPause repeats a status request that failed with err as soon as a rate limit allows it. The
// order is UNKNOWN until then, and the order manager's own backoff may be long. The caller holds mu.
func (c *connection) askAfterPause(t *tracked, err error) {
	if limited, ok := errors.AsType[*RateLimitError](err); ok && t.orderID != "" {
		c.followUps[t] = followUp{due: c.s.clock.mono() + limited.RetryAfter, left: 1}
	}
}

// lookUp returns the state of an order, or of its successor under the order's own IDs.
func (c *connection) lookUp(op Op, q orders.Question) (Order, error) {
	o, err := c.fetch(op, q)
	if err != nil {
		return Order{}, err
	}
	return c.follow(op, o)
}

// fetch asks for one order, at the cost of op.
func (c *connection) fetch(op Op, q orders.Question) (Order, error) {
	q.Account = c.s.cfg.Env.Account
	var o Order
	err := c.call(op, func(ctx context.Context) (err error) {
		if o, err = c.venue.Order(ctx, q); err != nil {
			return err
		}
		if q.OrderID != "" && o.OrderID != q.OrderID {
			return fmt.Errorf("%w: order %q in the answer about order %q", errInvalid, o.OrderID, q.OrderID)
		}
		if err := o.validate(); err != nil || q.OrderID != "" {
			return err
		}
		return c.checkAge(o)
	})
	if err != nil {
		return Order{}, err
	}
	return o, nil
}

// checkAge returns an error if o, which was found by its client order ID, is older than the journal.
// A new journal can by chance repeat the IDs of an earlier one, and venues keep old orders. A
// takeover moves the journal's start, and then asks about the orders of its outdated copy.
func (c *connection) checkAge(o Order) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.tracker.byID[o.ID]
	if o.Created == 0 || o.Created >= c.start-createdSkew || c.callbacks.Takeover != 0 && (t == nil || t.stamp == 0) {
		return nil
	}
	return fmt.Errorf("client order ID %s was used at %s, before this data directory's first logon; "+
		"start over with a new data directory", o.ID, o.Created)
}

func (l *line) deliverStatus(t *tracked, o Order) {
	o = t.merge(o)
	l.restate(t, o)
	if l.hand(orders.Found(t.report(orders.ExecStatus, o))) {
		t.acked = true
	}
}

// working returns the account's open orders, each once.
func (c *connection) working() ([]Order, error) {
	var list []Order
	if err := c.call(OpWorking, func(ctx context.Context) (err error) {
		list, err = c.account().Working(ctx)
		for i := 0; err == nil && i < len(list); i++ {
			err = list[i].validate()
		}
		return err
	}); err != nil {
		return nil, fmt.Errorf("list open orders: %w", err)
	}
	list = slices.Clone(list)
	for i := range list {
		var err error
		if list[i], err = c.follow(OpOrder, list[i]); err != nil {
			return nil, fmt.Errorf("list open orders: %w", err)
		}
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(list, func(o Order) bool {
		repeated := seen[o.OrderID]
		seen[o.OrderID] = true
		return repeated
	}), nil
}

// answerLists answers n mass status requests with one list. Each request needs its own MassEnd.
func (c *connection) answerLists(n int) {
	list, err := c.working()
	var missing []market.Instrument
	c.locked(func() {
		for _, o := range list {
			if o.Cum > c.tracker.find(o.ID, o.OrderID, c.s.clock.mono()).filled {
				missing = append(missing, o.Instrument)
			}
		}
	})
	if len(missing) > 0 {
		err = c.catchUp(missing...)
	}
	c.warn("mass status request failed", err)
	c.locked(func() {
		count := -1 // matches no list, so the order manager asks again
		if err == nil {
			count = len(list)
			for _, o := range list {
				c.deliverStatus(c.tracker.find(o.ID, o.OrderID, c.s.clock.mono()), o)
			}
		}
		for range n {
			c.hand(orders.MassEnd{Count: count})
		}
		c.lists -= n
		c.changed.Broadcast()
	})
}
