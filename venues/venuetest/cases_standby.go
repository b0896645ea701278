package venuetest

import (
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

// standbyCases trade an account that has standbys.
func standbyCases() []testCase {
	return []testCase{
		{"TakeoverFromCopy", takeoverFromCopy},
		{"OrderArrivesAfterTakeoverFromCopy", arrivesAfterCopy},
		{"TakeoverFromOutdatedCopy", takeoverFromOutdatedCopy},
		{"DeposedOwnerLeavesOtherOrders", deposedOwner},
		{"DeadlineFenceCapsTimestamps", capsTimestamps},
		{"DeadlineFenceWaitsWithoutCopy", fenceWaits},
	}
}

// addStandby restarts the node as the owner of an account with standbys.
func (r *rig) addStandby() {
	if r.driver == nil {
		r.t.Skip("a Line does not use venues.Ownership")
	}
	r.node.shared = true
	r.restart()
	r.waitOpen()
}

func (r *rig) addStandbyWithDeadline() {
	if r.traits.Fence != venues.FenceDeadline {
		r.t.Skip("Traits.Fence is not FenceDeadline")
	}
	r.addStandby()
}

func (r *rig) newStandby(takeover uint64) *machine {
	m := r.newMachine("20", takeover)
	m.shared = true
	return m
}

// continueOn starts m from a copy of the account as the last node has journalled it.
func (r *rig) continueOn(m *machine) {
	_, parts, err := orders.Copy(r.node.options, r.node.log.Replay(), r.node.log.Watermark())
	r.check(err)
	m.day, err = r.node.risk.Desk.ReadDay(Account)
	r.check(err)
	log := r.openJournal(m)
	for _, p := range parts {
		_, err := log.Append(p.Kind, p.Version, p.Body)
		r.check(err)
	}
	for log.Queued() > 0 {
		_, err := log.Commit()
		r.check(err)
	}
	r.boot(m)
}

func (r *rig) openJournal(m *machine) *journal.Log {
	m.disk = m.disk.Clone(1) // without the last run's lock
	log, _, err := journal.Open(m.disk, "journal", journal.Options{
		Node: "n" + m.group, Group: m.group, Segment: journal.SegmentMin, Wall: func() int64 { return r.now().Wall },
	})
	r.check(err)
	return log
}

func (r *rig) checkNoTrip() {
	r.t.Helper()
	if len(r.node.risk.Desk.Latches()) > 0 {
		r.t.Fatalf("the node activated the kill switch\n%s", r.describe())
	}
}

func (r *rig) openAtExchange() (ids []string) {
	for _, o := range r.x.State().Orders {
		if o.Status.Open() {
			ids = append(ids, o.OrigClientID)
		}
	}
	return ids
}

// takeoverFromCopy moves the account away and back to a session that has outlived the move. Orders fill
// in each gap, which lasts longer than a poll reaches back.
func takeoverFromCopy(r *rig) {
	r.addStandby()
	r.take(r.a)
	key := r.rest(r.a, 6*r.a.unit)
	r.hit(r.a, r.a.unit)
	r.waitAgreed()
	want := []string{string(r.order(key).ID)}
	continues := func(m *machine) {
		r.hit(r.a, r.a.unit)
		<-time.After(3 * time.Minute)
		r.continueOn(m)
		r.tradesAgain()
		r.hit(r.a, r.a.unit)
		r.waitAgreed()
		if r.checkNoTrip(); !slices.Equal(r.openAtExchange(), want) {
			r.t.Fatalf("want the first owner's order to stay open\n%s", r.describe())
		}
	}
	home := r.node
	home.dead, home.kept = true, home.session
	defer home.kill()
	r.check(home.line.Logout())
	continues(r.newStandby(0))
	r.node.kill()
	continues(home.machine)
	if p := r.node.manager.Blotter().Positions; len(p) != 2 || p[0].Strategy != strategyName || p[1].Strategy != strategyName {
		r.t.Errorf("positions = %+v, want two of the strategy", p)
	}
	r.cancel(key)
	r.waitStatus(key, orders.StatusCanceled)
}

// arrivesAfterCopy delivers the old owner's last order after the standby has failed to find it.
func arrivesAfterCopy(r *rig) {
	r.addStandby()
	r.x.failResends()
	r.x.Inject(OpPlace, HoldRequest)
	key := r.take(r.a)
	r.node.kill()
	r.continueOn(r.newStandby(0))
	if r.pass(3 * time.Second); r.order(key).Status != orders.StatusUnknown {
		r.t.Fatalf("want the order to be UNKNOWN\n%s", r.describe())
	}
	r.x.releaseLate()
	r.waitStatus(key, orders.StatusFilled)
	r.tradesAgain()
	r.checkNoTrip()
}

// takeoverFromOutdatedCopy gives the standby a journal that has an order, but not the venue's answer.
func takeoverFromOutdatedCopy(r *rig) {
	r.addStandby()
	r.diverged = true // the standby books the position, not the fill
	r.x.Inject(OpPlace, HoldRequest)
	r.take(r.a)
	r.node.kill()
	r.x.Release()
	<-time.After(time.Minute)
	r.continueOn(r.newStandby(1))
	r.waitOpen()
	var held market.Qty
	for _, p := range r.node.manager.Status().Positions {
		held += p.Qty
	}
	if r.checkNoTrip(); held != 2*r.a.unit {
		r.t.Errorf("want a position of %v\n%s", 2*r.a.unit, r.describe())
	}
}

// successorOrder returns a resting order of the node whose IDs begin with 20.
func (r *rig) successorOrder(epoch uint32, p product) OrderRequest {
	id, err := orders.MakeID("20", epoch, 1)
	r.check(err)
	in := r.intent(p, p.unit)
	return OrderRequest{ClientID: string(id), Symbol: p.symbol, Side: in.Side, Type: in.Type, TIF: in.TIF, Qty: in.Qty, Price: in.Price}
}

// deposedOwner takes the lease from a node that stays connected.
func deposedOwner(r *rig) {
	r.addStandby()
	r.diverged = true
	key := r.rest(r.a, r.a.unit)
	r.node.leaseLost.Store(true)
	var want []string
	place := func(epoch uint32) {
		o, err := r.x.PlaceManual(r.successorOrder(epoch, r.a))
		r.check(err)
		want = append(want, o.OrigClientID)
	}
	r.x.InjectEvent(Accepted, LoseEvent)
	place(1)
	r.node.handle(orders.CancelAll{Why: "closed"})
	if r.pass(time.Second); len(r.openAtExchange()) != 2 {
		r.t.Fatalf("the node cancelled an order that a successor may have adopted\n%s", r.describe())
	}
	r.node.tripped.Store(true)
	r.node.handle(orders.CancelAll{Why: "trip"})
	r.waitStatus(key, orders.StatusCanceled)

	place(2)
	r.pass(time.Minute)
	if r.checkNoTrip(); !slices.Equal(r.openAtExchange(), want) || r.node.manager.Status().Session != "down" {
		r.t.Fatalf("want the node logged out, and the other node's orders open\n%s", r.describe())
	}
	r.node.leaseLost.Store(false) // so the orders were not a successor's
	r.tripsAndCancels()
}

// capsTimestamps advances the venue's clock, which is how it looks to a node whose own clocks were frozen.
// That node must not stamp an order with the new time under its old lease.
func capsTimestamps(r *rig) {
	r.addStandbyWithDeadline()
	r.x.StepClock(time.Minute)
	r.pass(venues.MaxLeaseTTL * 3 / 4)
	key := r.submit(r.intent(r.a, r.a.unit))
	r.pass(2 * venues.MaxLeaseTTL)
	if _, unsent := r.event(key, orders.EventUnsent); !unsent || len(r.x.Received()) > 0 {
		r.t.Errorf("want the order unsent\n%s", r.describe())
	}
	r.tradesAgain()
}

// lastAccepted is how long after a takeover the venue can still accept an order of the old owner.
func (r *rig) lastAccepted() time.Duration { return venues.StampCap + r.traits.AcceptWithin }

// fenceWaits gives a standby without a copy three orders of the old owner: one that stays queued in the
// matching engine, one that arrives at the last moment, and one that breaks the venue's timing rules.
func fenceWaits(r *rig) {
	r.addStandbyWithDeadline()
	r.x.delayInEngine()
	r.take(r.b)
	r.x.Inject(OpPlace, HoldRequest)
	r.send(r.intent(r.a, r.a.unit))
	r.node.kill()
	r.boot(r.newStandby(1))
	if r.runUntil(r.lastAccepted(), r.isOpen) {
		r.t.Fatal("the account opened while the venue could still accept an order of the old owner")
	}
	last := r.successorOrder(1, r.a)
	_, last.Price = r.x.Quotes(r.a.symbol)
	last.ClientID = "10" + last.ClientID[2:]
	_, err := r.x.PlaceManual(last)
	r.check(err)

	r.waitOpen()
	got := map[market.Symbol]market.Qty{}
	for _, p := range r.node.manager.Status().Positions {
		got[p.Instrument.Symbol()] += p.Qty
	}
	if r.checkNoTrip(); got[r.a.symbol] != r.a.unit || got[r.b.symbol] != 2*r.b.unit {
		r.t.Errorf("want positions of %v and %v\n%s", r.a.unit, 2*r.b.unit, r.describe())
	}
	r.x.releaseLate()
	r.tripsAndCancels()
}
