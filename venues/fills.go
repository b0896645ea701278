package venues

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

const (
	// overlap is how far each poll reaches back before the cursor, for fills that are listed late.
	overlap = market.Timestamp(time.Minute)
	// journalEvery is how far the cursor moves before it is journalled again.
	journalEvery = market.Timestamp(time.Minute)
)

// begin starts the account's history at the venue time start, unless the journal has an earlier one.
func (c *connection) begin(start market.Timestamp) error {
	var fresh bool
	c.locked(func() { fresh = c.start == 0 })
	if !fresh {
		return nil
	}
	if c.callbacks.Takeover == 0 { // after a takeover the balances include the previous node's positions
		if err := c.takeBaseline(); err != nil {
			return err
		}
	}
	c.locked(func() {
		if c.storeCursor(cursorStart, start) {
			c.start, c.cursor, c.journalled = start, start, start
		}
	})
	return nil
}

func (l *line) storeCursor(name string, at market.Timestamp) bool {
	return l.hand(orders.Cursor{Origin: orders.Origin{Session: name, Seq: uint64(at)}})
}

// catchUp returns the result of a poll that started after the call. Concurrent callers share one.
// The poll covers at least the given instruments, and all of them once on each connection.
func (c *connection) catchUp(instruments ...market.Instrument) error {
	var before uint64
	c.locked(func() {
		before = c.polls
		for _, i := range instruments {
			c.wantFills(i)
		}
	})
	select {
	case c.polling <- struct{}{}:
		defer func() { <-c.polling }()
	case <-c.ctx.Done():
		return errDown
	}
	needed := false
	c.locked(func() {
		if needed = c.polls == before; needed {
			c.polls++
		}
	})
	if needed {
		c.pollErr = c.poll()
	}
	return cmp.Or(c.pollErr, c.ctx.Err())
}

// poll delivers the fills since the cursor, and advances it if all were delivered.
func (c *connection) poll() (err error) {
	var cursor market.Timestamp
	ready := false
	c.locked(func() { cursor, ready = c.cursor, c.start != 0 && c.listed() })
	if !ready {
		return errDown
	}
	next := c.s.clock.now()
	if venue, ok := c.venue.(InstrumentPoller); ok {
		next, err = c.pollInstruments(venue)
	} else {
		_, err = c.readFills(OpFills, min(cursor, next), c.venue.Fills)
	}
	if err != nil {
		return err
	}
	c.locked(func() {
		c.cursor = next
		if (next-c.journalled >= journalEvery || next < c.journalled) && c.storeCursor(cursorFills, next) {
			c.journalled = next
		}
		// An order is kept for as long as a poll can list its fills again.
		c.tracker.prune(c.s.clock.mono()-time.Duration(c.s.clock.now()-next), c.s.traits.AbsentAfter)
	})
	return nil
}

// readFills delivers the fills that list returns from shortly before cursor, and counts them.
func (c *connection) readFills(op Op, cursor market.Timestamp, list func(context.Context, market.Timestamp) ([]Fill, error)) (int, error) {
	since := cursor - overlap
	var fills []Fill
	if err := c.call(op, func(ctx context.Context) (err error) {
		fills, err = list(ctx, since)
		for i := 0; err == nil && i < len(fills); i++ {
			err = fills[i].validate()
		}
		return err
	}); err != nil {
		return 0, fmt.Errorf("list fills: %w", err)
	}
	var failed error
	for _, f := range fills {
		err := c.listedFill(f, cmp.Or(f.Time, since))
		if err != nil && !errors.Is(err, ErrNotFound) {
			return 0, err
		}
		failed = cmp.Or(failed, err)
	}
	return len(fills), failed
}

// listedFill delivers f, after finding its order's client ID if necessary. Without that ID, the
// fill of an order whose acknowledgement was lost would be booked as someone else's. A fill that is
// dated before the account's start counts only for a known order, because clocks can step back.
func (c *connection) listedFill(f Fill, dated market.Timestamp) error {
	unnamed := false
	c.locked(func() {
		t := c.tracker.find(f.ID, f.OrderID, c.s.clock.mono())
		if dated < c.start && !t.own {
			return
		}
		if unnamed = t.id == "" && !t.named; !unnamed {
			c.deliverFill(t, f)
		}
	})
	if !unnamed {
		return nil
	}
	o, err := c.lookUp(OpOrder, orders.Question{OrderID: f.OrderID, Instrument: f.Instrument, Side: f.Side})
	forgotten := errors.Is(err, ErrNotFound) && f.Time != 0 && c.s.clock.now()-f.Time > market.Timestamp(fillsWait)
	if err != nil && !forgotten {
		return fmt.Errorf("look up order %q of fill %q: %w", f.OrderID, f.ExecID, err)
	}
	c.locked(func() {
		t := c.tracker.find(o.ID, f.OrderID, c.s.clock.mono())
		t.qty, t.named = cmp.Or(t.qty, o.Qty), true
		c.deliverFill(t, f)
	})
	return nil
}

// pollAndEnd polls, and then reports the ended orders that waited for fills. If some are still
// missing, the order manager sees the gap and keeps the order UNKNOWN.
func (c *connection) pollAndEnd() {
	c.schedulePolls()
	var endings []*tracked
	c.locked(func() { endings, c.endings = c.endings, nil })
	c.warn("cannot poll for fills", c.catchUp())
	for _, t := range endings {
		c.locked(func() { c.deliverEnd(t) })
	}
}

// deliverFill delivers f unless this line has done so. The caller holds mu.
func (l *line) deliverFill(t *tracked, f Fill) {
	if _, delivered := t.fills[f.ExecID]; delivered {
		return
	}
	v := orders.Fill{Report: orders.Report{
		ID: t.id, OrderID: t.orderID, ExecID: f.ExecID, Instrument: f.Instrument, Side: f.Side,
		Qty: t.qty - t.removed, Cum: f.Cum, LastQty: f.Qty, LastPx: f.Price, Maker: f.Maker, Time: f.Time,
	}}
	l.addFee(&v, f)
	l.estimateFee(&v.Report)
	if !l.hand(v) {
		return
	}
	l.s.retries.accept(&t.attempt)
	l.noteTraded(f.Instrument, f.Qty*market.Qty(f.Side.Sign()))
	l.noteTraded(v.FeeInstrument, -v.FeeQty)
	if t.fills == nil {
		t.fills = map[string]struct{}{}
	}
	t.fills[f.ExecID], t.acked = struct{}{}, true
	if sum, err := t.filled.Add(f.Qty); err == nil {
		t.filled = sum
	}
	l.changed.Broadcast()
}

// listed reports whether the instruments have been read. A fill's fee cannot be booked before that.
func (l *line) listed() bool { return l.terms.listings != nil }
