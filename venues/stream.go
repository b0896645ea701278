package venues

import (
	"errors"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

var _ Stream = (*connection)(nil)

// Update implements Stream.
func (c *connection) Update(o Order) { c.event(o.validate(), func() { c.update(o) }) }

// Fill implements Stream.
func (c *connection) Fill(f Fill) {
	c.event(f.validate(), func() {
		if t := c.tracker.find(f.ID, f.OrderID, c.s.clock.mono()); t.id == "" && !t.named || !c.listed() {
			c.requestPoll(f.Instrument) // which looks the order up, and delivers the fill
		} else {
			c.deliverFill(t, f)
		}
	})
}

// event runs deliver with mu held, now or after the missed fills.
func (c *connection) event(invalid error, deliver func()) {
	c.locked(func() {
		switch {
		case invalid != nil:
			c.abort(invalid)
		case c.streaming:
			deliver()
		case len(c.buffer) == maxBuffered:
			c.abort(errors.New("too many events arrived during the logon"))
		default:
			c.buffer = append(c.buffer, deliver)
		}
	})
}

func (c *connection) requestPoll(i market.Instrument) {
	c.wantFills(i)
	c.pollSoon = true
	c.wake()
}

// update delivers a change of an order. The caller holds mu.
func (c *connection) update(o Order) {
	o, known := c.succeeded(o)
	if !known {
		return
	}
	t := c.tracker.find(o.ID, o.OrderID, c.s.clock.mono())
	if t.refused() { // only a status makes the order manager reopen the order
		t.merge(o)
		c.query(t)
		return
	}
	if t.final != nil {
		return
	}
	o = t.merge(o)
	missing := o.Cum > t.filled
	switch {
	case o.hasEnded() && missing:
		c.endings = append(c.endings, t)
	case o.hasEnded():
		c.deliverEnd(t)
	default:
		c.acknowledge(t, o)
		c.restate(t, o)
		if o.Status == orders.StatusDoneForDay || o.Status == orders.StatusSuspended || o.UnknownStatus != "" {
			c.query(t)
		}
	}
	if missing {
		c.requestPoll(o.Instrument)
	}
}

// acknowledge reports, once, that the venue has the order. Its fills are reported separately.
func (l *line) acknowledge(t *tracked, o Order) {
	if !t.acked {
		l.s.retries.accept(&t.attempt)
		o.Status, o.Cum, o.Removed = orders.StatusNew, 0, 0
		t.acked = l.hand(t.report(orders.ExecNew, o))
		l.changed.Broadcast() // a cancel may be waiting for the venue's ID
	}
}

// restate reports that the venue has reduced the order's quantity.
func (l *line) restate(t *tracked, o Order) {
	if o.Removed <= t.removed {
		return
	}
	r := t.report(orders.ExecRestated, o)
	r.Restate = orders.RestateDecline
	if l.hand(r) {
		t.removed = o.Removed
	}
}

// deliverEnd reports the final state of t.
func (l *line) deliverEnd(t *tracked) {
	o := t.merge(*t.final)
	r := t.report(orders.ExecCanceled, o)
	switch {
	case o.Status == orders.StatusExpired:
		r.Type = orders.ExecExpired
	case o.Status == orders.StatusRejected:
		r.Type = orders.ExecRejected
		l.s.retries.reject(&t.attempt, l.s.clock.mono())
	case t.cancelID != "":
		r.ID, r.Orig = t.cancelID, t.id
	}
	l.hand(r)
	l.changed.Broadcast()
}
