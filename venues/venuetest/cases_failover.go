package venuetest

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

// crashCases kills the node at each of the order manager's crash points, and at the two between the
// session and the venue.
func crashCases() []testCase {
	return []testCase{
		{"CrashAfterRiskCheck", crashPlacing(orders.CrashChecked, 0)},
		{"CrashAfterJournalAppend", crashPlacing(orders.CrashAppended, 0)},
		{"CrashWhileOrderIsHeld", crashPlacing(orders.CrashHeld, 0)},
		{"CrashBeforePermitRetest", crashPlacing(orders.CrashArmed, 0)},
		{"CrashBeforeSend", crashPlacing(orders.CrashHanding, 0)},
		{"CrashWithRequestLost", crashPlacing(orders.CrashHandedOver, LoseRequest)},
		{"CrashWithAnswerLost", crashPlacing(orders.CrashHandedOver, LoseAnswer)},
		{"CrashAfterSend", crashPlacing(orders.CrashHandedOver, 0)},
		{"CrashAfterFillReceived", crashOnFill(orders.CrashHeard)},
		{"CrashAfterFillAppended", crashOnFill(orders.CrashEvidence)},
		{"CrashBeforeGateUpdate", crashOnFill(orders.CrashStepped)},
		{"CrashBeforeListeners", crashOnFill(orders.CrashPosted)},
		{"CrashAfterCancelSent", crashAfterCancel},
		{"CrashDuringReconciliation", crashReconciling},
		{"CrashAndTakeoverKeepsStop", takeoverKeepsStop},
	}
}

// crashThen runs the node into its crash point and restarts it. Requests that the session has
// already accepted still reach the mock.
func (r *rig) crashThen(point int, act func()) {
	r.t.Helper()
	r.node.crashAt = point
	act()
	r.wait("the node reaches its crash point", func() bool { return r.node.dead })
	r.restart()
}

func crashPlacing(point int, f Fault) func(*rig) {
	return func(r *rig) {
		r.x.Inject(OpPlace, f)
		in := r.marketable(r.intent(r.a, r.a.unit))
		r.crashThen(point, func() { r.node.handle(orders.Place{Intent: in, Held: point == orders.CrashHeld}) })
		if r.order(in.Cause).Status == orders.StatusUnknown && len(r.x.State().Orders) == 0 && r.traits.AbsentAfter == 0 {
			if !r.runUntil(30*time.Second, func() bool { return r.order(in.Cause).Closed }) {
				return
			}
			if len(r.x.State().Orders) == 0 { // otherwise it was resent
				r.t.Fatalf("the order did not stay UNKNOWN, although Traits.AbsentAfter is 0\n%s", r.describe())
			}
		}
		r.waitAgreed()
		r.submit(in) // a restarted strategy repeats its decision
		r.pass(time.Second)
		if n := len(r.x.State().Orders); n > 1 {
			r.t.Errorf("one decision made %d orders", n)
		}
		r.tradesAgain()
	}
}

func crashOnFill(point int) func(*rig) {
	return func(r *rig) {
		r.rest(r.a, 2*r.a.unit)
		r.crashThen(point, func() { r.hit(r.a, r.a.unit) })
		r.tradesAgain()
	}
}

func crashAfterCancel(r *rig) {
	key := r.rest(r.a, 2*r.a.unit)
	r.hit(r.a, r.a.unit)
	r.waitAgreed()
	r.crashThen(orders.CrashCancelled, func() { r.cancel(key) })
	r.waitStatus(key, orders.StatusCanceled)
	r.tradesAgain()
}

func crashReconciling(r *rig) {
	r.rest(r.a, 2*r.a.unit)
	r.crashThen(orders.CrashAnswered, func() {
		r.network.Cut()
		r.hit(r.a, r.a.unit)
	})
	r.tradesAgain()
}

// takeoverKeepsStop kills a node that has a stop and a bid. A standby without a copy cancels only the bid.
func takeoverKeepsStop(r *rig) {
	if !r.venue.Stops || r.driver == nil {
		r.t.Skip("the case needs a Driver with stop orders")
	}
	stop := r.order(r.protect(r.a, r.buy(r.a)))
	r.rest(r.b, r.b.unit)
	r.node.kill()
	r.diverged = true // the standby does not know the earlier orders
	c, err := r.connect()
	r.check(err)
	listed, err := c.Working(c.ctx)
	c.close()
	r.check(err)
	if !slices.ContainsFunc(listed, func(o venues.Order) bool { return o.StopPrice != 0 }) {
		r.t.Skip("Conn.Working does not set Order.StopPrice, so a takeover without a copy cancels stops")
	}
	r.boot(r.newMachine("20", 1))
	r.waitOpen()
	kept, _ := r.node.manager.Machine().Order(orders.Ref{ID: stop.ID})
	if kept.Closed || kept.Strategy != strategyName || kept.Trigger != stop.Trigger || r.node.manager.Status().Live != 1 {
		r.t.Errorf("after the takeover the stop is %+v, want it to be the only open order\n%s", kept, r.describe())
	}
}

// heldUntilWrittenOff tests Traits.AbsentAfter: once the node has written an order off, the venue
// must reject it. If the venue takes one regardless, the account must trip.
func heldUntilWrittenOff(r *rig) {
	if r.traits.AbsentAfter == 0 {
		r.t.Skip("Traits.AbsentAfter is 0: the node never writes an order off")
	}
	r.x.failResends()
	writeOff := func() {
		r.x.Inject(OpPlace, HoldRequest)
		key := r.send(r.intent(r.a, r.a.unit))
		r.waitWrittenOff(key)
		r.waitOpen()
	}
	if !r.line.NoDeadline {
		writeOff()
		if r.x.Release(); len(r.x.State().Orders) > 0 {
			r.t.Fatal("the venue accepted an order after Traits.AbsentAfter; the mock must set OrderRequest.Deadline from the order's timestamp")
		}
	}
	writeOff()
	r.x.releaseLate()
	r.tripsAndCancels()
}

// heldUntilAfterTakeover delivers the old node's order after a standby has reconciled the account and
// freed its capacity.
func heldUntilAfterTakeover(r *rig) {
	r.waitStatus(r.take(r.a), orders.StatusFilled)
	r.x.Inject(OpPlace, HoldRequest)
	r.send(r.intent(r.a, r.a.unit))
	r.node.kill()
	r.boot(r.newMachine("20", 1))
	r.waitOpen()
	if got := r.node.manager.Status().Positions; len(got) != 1 || got[0].Qty != 2*r.a.unit {
		r.t.Errorf("positions after the takeover = %v, want %v in %s", got, 2*r.a.unit, r.a.symbol)
	}
	r.x.releaseLate()
	r.tripsAndCancels()
}

// tripsAndCancels checks that the kill switch is activated and that no order stays open.
func (r *rig) tripsAndCancels() {
	r.t.Helper()
	if !r.node.canTrip {
		r.countsLateOrder()
		return
	}
	r.wait("the late order trips the account", func() bool { return len(r.node.risk.Desk.Latches()) > 0 })
	r.wait("the late order is cancelled", func() bool {
		all := r.x.State().Orders
		return !all[len(all)-1].Status.Open()
	})
	r.staysShut(r.a)
}

// countsLateOrder checks a node without Deps.Trip. It must either cancel the late order, or count
// it towards the position limit and book its fill.
func (r *rig) countsLateOrder() {
	r.t.Helper()
	r.pass(time.Second)
	if all := r.x.State().Orders; all[len(all)-1].Status.Open() {
		room, before := r.a.limit, len(r.x.Received())
		for _, p := range r.node.manager.Status().Positions {
			room -= p.Qty
		}
		r.submit(r.intent(r.a, room))
		if r.pass(5 * time.Second); len(r.x.Received()) > before {
			r.t.Errorf("the node sent an order that exceeds the limit together with the late one\n%s", r.describe())
		}
		r.hit(r.a, r.a.unit)
	}
	r.wait("the node's position equals the exchange's", func() bool { return len(r.positionDifferences()) == 0 })
	r.diverged = true // after a takeover, the node does not know the earlier orders
}

// logonAsFence sends an order on an old connection after a second one has logged on. If the order
// gets through, a logon proves nothing, and the driver must not declare FenceSession.
func logonAsFence(r *rig) {
	if r.driver == nil {
		takeoverAsFence(r)
		return
	}
	r.node.kill()
	r.diverged = true
	old, err := r.connect()
	r.check(err)
	defer old.close()
	second, err := r.connect()
	if err != nil {
		if r.traits.Fence != venues.FenceSession {
			r.t.Errorf("a standby could not log on beside the old node: %v", err)
		}
		return
	}
	defer second.close()
	id, err := orders.MakeID("10", 9, 1)
	r.check(err)
	r.placeOn(old, id, r.intent(r.a, r.a.unit))
	if len(r.x.State().Orders) > 0 && r.traits.Fence == venues.FenceSession {
		r.t.Error("Traits.Fence is FenceSession, but an old connection placed an order after a second logon")
	}
}

// takeoverAsFence is logonAsFence for a Line. The old node is paused during the takeover, and still
// holds its lease when it continues.
func takeoverAsFence(r *rig) {
	old := r.node
	defer old.kill()
	r.diverged = true
	r.boot(r.newMachine("20", 1))
	if !r.runUntil(30*time.Second, r.isOpen) {
		if r.traits.Fence != venues.FenceSession {
			r.t.Errorf("a standby could not log on beside the old node\n%s", r.describe())
		}
		return
	}
	old.advance()
	old.handle(orders.Place{Intent: r.intent(r.a, r.a.unit)})
	old.settle()
	if len(r.x.State().Orders) > 0 && r.traits.Fence == venues.FenceSession {
		r.t.Error("Traits.Fence is FenceSession, but the old node placed an order after a takeover")
	}
}

// bareConn is a logged-on connection without a session. It ignores events.
type bareConn struct {
	venues.Conn
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
}

func (r *rig) connect() (*bareConn, error) {
	c := &bareConn{}
	c.ctx, c.cancel = context.WithTimeout(context.Background(), time.Minute)
	var err error
	if c.Conn, err = r.driver.Open(c.ctx, r.env(), c); err != nil {
		c.Conn = nil
	} else if _, err = c.Time(c.ctx); err == nil {
		err = c.Logon(c.ctx)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *bareConn) close() {
	c.cancel()
	if c.Conn != nil {
		_ = c.Close() // the mock may have closed it first
	}
	c.running.Wait()
}

func (*bareConn) Update(venues.Order) {}
func (*bareConn) Fill(venues.Fill)    {}
func (*bareConn) Fail(error)          {}

func (c *bareConn) Go(f func(context.Context) error) { c.running.Go(func() { _ = f(c.ctx) }) }
