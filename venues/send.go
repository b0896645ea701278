package venues

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/retry"
	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// maxLimitWait is how long an order may hold a worker while it waits for the rate limits.
const maxLimitWait = time.Second

// longestLookUpDelay limits the backoff between lookups for the cancels of one order.
const longestLookUpDelay = 2 * time.Minute

type placeJob struct {
	permit   risk.Permit
	order    orders.New
	tracked  *tracked
	queuedAt time.Duration

	// Those of the order's previous request, for a resend.
	sentAt time.Duration
	stamp  market.Timestamp
}

// cancelJob is a cancel or, if tracked is nil, a mass cancel of cancel.Instrument.
type cancelJob struct {
	cancel  orders.Cancel
	tracked *tracked
}

// ready reports whether the cancel can be sent without overtaking its order.
func (j cancelJob) ready() bool {
	return j.tracked == nil || !j.tracked.inFlight || j.tracked.orderID != ""
}

// await blocks until take, which runs with mu held, returns true. It returns false once the
// connection has ended.
func (c *connection) await(take func() bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.ended() {
		if take() {
			return true
		}
		c.changed.Wait()
	}
	return false
}

// sendOrders sends either the exits or the other orders. Exits have workers of their own, because
// the others may all be waiting for the rate limits.
func (c *connection) sendOrders(exits bool) {
	var j placeJob
	for c.await(func() bool {
		i := slices.IndexFunc(c.places, func(j placeJob) bool { return j.permit.Reduces() == exits })
		if i < 0 || slices.ContainsFunc(c.cancels, cancelJob.ready) {
			return false
		}
		j = c.places[i]
		c.places = slices.Delete(c.places, i, i+1)
		return true
	}) {
		c.place(j)
	}
}

// place is the only caller of Conn.Place, and calls it at most once for a permit.
func (c *connection) place(j placeJob) {
	if !c.fitBand(&j) {
		return
	}
	stamp, err := c.authorize(j)
	if err != nil {
		if !errors.Is(err, orders.ErrWithdrawn) {
			c.s.log.Warn("order not sent", "order", j.order.ID, "err", err)
		}
		return
	}
	if j.permit.Renewed() {
		c.s.log.Info("sending a lost order again", "order", j.order.ID)
	}
	// The call outlives the connection, because its answer may still settle the order.
	ctx, cancel := context.WithTimeout(c.s.ctx, c.s.traits.Timeout)
	defer cancel()
	out := c.outcome(func() Outcome { return c.venue.Place(ctx, j.order, stamp) })
	if out.Result != Taken {
		c.s.log.Warn("order not accepted", "order", j.order.ID, "result", out.Result.String(), "err", out.Err)
	}
	c.s.learnt.noteStop(&j.order, out.Err)
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.changed.Broadcast()
	t, n := j.tracked, j.order
	t.inFlight = false
	c.noteBand(n.Instrument, out.Err)
	c.noteTerms(n.Instrument, out.Err)
	state := acknowledgement(&n)
	_, limited := errors.AsType[*RateLimitError](out.Err)
	switch {
	case j.permit.Renewed():
		c.resent(j, out)
	case t.orderID != "": // the stream has shown the order, whatever the answer says
	case out.Result == Taken && out.Order.OrderID != "":
		c.acknowledge(c.tracker.find(n.ID, out.Order.OrderID, c.s.clock.mono()), state)
	case out.Result == Unsent, out.Result == Refused && (limited || errors.Is(out.Err, ErrCredentials)): // no verdict on the order
		c.hand(orders.Unsent{ID: n.ID, Reason: orders.ReasonGateway})
	case out.Result == Refused && errors.Is(out.Err, ErrDayOnly) && n.TIF == market.GTC: // its repeat goes as a day order
		c.hand(orders.Unsent{ID: n.ID, Reason: ordersize.ReasonDayOnly})
	case out.Result == Refused:
		state.Status, state.Text = orders.StatusRejected, rejectionText(out.Err)
		t.final = &state
		c.s.retries.reject(&t.attempt, c.s.clock.mono())
		c.hand(t.report(orders.ExecRejected, state))
	default:
		c.hand(orders.NoAnswer(n.ID))
		c.query(t)
	}
	if out.Result == Taken {
		c.followUp(t, placeChecks)
	}
	if out.Result == Taken && out.Order.hasEnded() && !c.ended() && out.Order.validate() == nil {
		c.update(out.Order) // in case the stream loses the event
	}
}

// acknowledgement returns the state of the order n once the venue has accepted it.
func acknowledgement(n *orders.New) Order {
	return Order{Instrument: n.Instrument, Side: n.Side, Status: orders.StatusNew, Qty: n.Qty, Price: n.Price}
}

// authorize waits for the rate limits, makes the last checks and spends the permit. After an error
// the order has been reported as unsent.
func (c *connection) authorize(j placeJob) (market.Timestamp, error) {
	ctx, cancel := context.WithTimeout(c.ctx, min(maxLimitWait, j.queuedAt+c.s.orderTTL-c.s.clock.mono()))
	defer cancel()
	err := cmp.Or(c.s.suspension(), c.restriction(&j))
	if err == nil {
		err = c.s.limiter.waitToPlace(ctx, j.permit.Reduces(), c.s.shareOf(new(j.permit.Intent())))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	// The stamp is read first, so that a pause after the checks makes the venue refuse the order.
	stamp, t := c.s.clock.now(), j.tracked
	switch {
	case !t.queued:
		return 0, orders.ErrWithdrawn
	case c.ended():
		err = errDown
	case t.resend && t.orderID != "":
		err = errAppeared
	case errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("it was queued for %v", (c.s.clock.mono() - j.queuedAt).Round(time.Millisecond))
	case err != nil:
	case !c.s.clock.trusted():
		err = errClock
	case c.s.hasDeadline() && stamp > c.latestStamp():
		err = errStampCap
	default:
		if err = c.fenced(); err == nil {
			err = j.permit.Spend(c.s.cfg.Now())
		}
	}
	if err != nil {
		c.dropOrder(t, orders.ReasonUnsent, err)
		return 0, err
	}
	t.queued, t.inFlight, t.stamp, t.sentAt = false, true, stamp, c.s.clock.mono()
	t.attempt = c.s.retries.send(seriesOf(&j.order), j.permit.Reduces())
	return stamp, nil
}

// dropOrders reports all queued orders as unsent. The caller holds mu.
func (c *connection) dropOrders() {
	places := c.places
	c.places = nil
	for _, j := range places {
		c.dropOrder(j.tracked, orders.ReasonUnsent, errDown)
	}
}

// dropOrder reports the queued request for t as unsent, unless it was withdrawn. The caller holds mu.
func (c *connection) dropOrder(t *tracked, reason orders.Reason, cause error) {
	if !t.queued {
		return
	}
	t.queued = false
	if t.resend {
		c.hand(orders.Resent{ID: t.id, Text: text(cause)})
		return
	}
	c.hand(orders.Unsent{ID: t.id, Reason: reason})
}

// outcome calls f. A panic gives Unknown.
func (c *connection) outcome(f func() Outcome) (out Outcome) {
	if err := c.protect(func() error { out = f(); return nil }); err != nil {
		out = Outcome{Err: err}
	}
	c.noteError(toTrade, out.Err)
	return out
}

// rejectionText is text for the refusal of a new order.
func rejectionText(err error) string {
	if errors.Is(err, ErrStopReached) {
		return stoprule.PassedPrefix + text(err)
	}
	return text(err)
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func (c *connection) sendCancels() {
	var j cancelJob
	var s share
	for c.await(func() bool {
		i := slices.IndexFunc(c.cancels, cancelJob.ready)
		if i < 0 {
			return false
		}
		j = c.cancels[i]
		s = share{}
		c.cancels = slices.Delete(c.cancels, i, i+1)
		if t := j.tracked; t != nil {
			j.cancel.OrderID, t.cancelID = cmp.Or(t.successor, t.orderID), j.cancel.ID
			t.instrument, t.side, t.own = j.cancel.Instrument, j.cancel.Side, true
			c.tracker.byID[j.cancel.ID] = t
			s.strategy = t.attempt.series.strategy
		}
		c.changed.Broadcast()
		return true
	}) {
		if j.tracked == nil {
			c.cancelAll(j.cancel.Instrument)
		} else {
			c.cancelled(j, c.cancel(j.cancel, s))
		}
	}
}

func (c *connection) cancel(v orders.Cancel, s share) Outcome {
	allowed := func() error { return cmp.Or(c.s.keyError(), c.s.mayCancel(v.Orig)) }
	if err := allowed(); err != nil { // before it costs anything
		return Outcome{Result: Unsent, Err: err}
	}
	if v.OrderID == "" && c.s.traits.CancelByOrderID {
		var err error
		if v.OrderID, err = c.orderIDFor(v); err != nil {
			return Outcome{Result: Unsent, Err: err}
		}
	}
	ctx, cancel := context.WithTimeout(withGuard(c.ctx, allowed), c.s.traits.Timeout)
	defer cancel()
	if err := cmp.Or(c.s.limiter.wait(ctx, OpCancel, s), c.fenced()); err != nil {
		return Outcome{Result: Unsent, Err: err}
	}
	return c.outcome(func() Outcome { return c.venue.Cancel(ctx, v) })
}

// orderIDFor looks up the venue's ID of the order that v cancels. The lookup may use the reserve of the
// rate limits, so it is rarely repeated for an order that the venue does not know. If that order
// appears, the event stream or a status request supplies the ID.
func (c *connection) orderIDFor(v orders.Cancel) (string, error) {
	due := false
	c.locked(func() { due = c.s.clock.mono() >= c.tracker.find(v.Orig, "", c.s.clock.mono()).lookUpAt })
	if !due {
		return "", ErrNotFound
	}
	o, err := c.lookUp(OpCancel, orders.Question{ID: v.Orig, Instrument: v.Instrument, Side: v.Side})
	c.locked(func() {
		t := c.tracker.find(v.Orig, o.OrderID, c.s.clock.mono())
		if errors.Is(err, ErrNotFound) {
			t.misses++
			t.lookUpAt = t.touched + retry.Delay(t.misses, longestLookUpDelay)
		}
	})
	return o.OrderID, err
}

// cancelled delivers the outcome of a cancel. The order manager retries one reported as unsent.
func (c *connection) cancelled(j cancelJob, out Outcome) {
	_, limited := errors.AsType[*RateLimitError](out.Err)
	if out.Result != Taken {
		c.s.log.Debug("cancel not accepted", "order", j.cancel.Orig, "result", out.Result.String(), "err", out.Err)
	}
	if out.Result == Taken && out.Order.Status != 0 {
		c.Update(out.Order)
	}
	c.locked(func() {
		t := j.tracked
		unsent := orders.Unsent{ID: j.cancel.ID, Reason: orders.ReasonGateway}
		switch {
		case out.Result == Taken:
			c.followUp(t, cancelChecks)
		case out.Result == Unsent, out.Result == Refused && (limited || errors.Is(out.Err, ErrClock) || errors.Is(out.Err, ErrCredentials)):
			c.hand(unsent)
		case out.Result == Refused && t.orderID == "" && !t.ended(): // the order may still arrive
			c.hand(unsent)
		case out.Result == Refused:
			// Never a CancelReject with ReasonUnknownOrder: some venues say that of filled orders.
			if t.final == nil {
				c.hand(orders.BusinessReject{ID: j.cancel.ID, Text: text(out.Err)})
			}
			c.query(t)
		default:
			c.query(t)
		}
	})
}

func (c *connection) cancelAll(instrument market.Instrument) {
	err := c.call(OpCancelAll, func(ctx context.Context) error {
		if err := c.fenced(); err != nil {
			return err
		}
		if c.mayHaveManualOrder(instrument) { // one may have appeared while the request waited
			return errors.ErrUnsupported
		}
		return c.account().CancelAll(ctx, instrument)
	})
	if errors.Is(err, errors.ErrUnsupported) {
		return // the order manager also cancels each order
	}
	c.warn("mass cancel failed", err)
	c.locked(func() { c.hand(orders.MassCancelAck{Accepted: err == nil}) })
}

// mayHaveManualOrder reports whether an order that was placed outside Failshut may be open in i, or
// in any instrument if i is the zero value. Without an event stream, that is not known.
func (c *connection) mayHaveManualOrder(i market.Instrument) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.streamErr != nil || c.tracker.hasManualOrder(i)
}
