package venuetest

import (
	"context"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues"
)

// resendCases check Traits.UniqueIDs, and the resending of lost orders that relies on it.
func resendCases() []testCase {
	return []testCase{
		{"UsedIDStaysRefused", usedIDStaysRefused},
		{"PlaceSendsOneRequest", placeSendsOneRequest},
		{"LostEntryIsResent", lostEntryIsResent},
		{"LostExitArrivesBeforeResends", lostOrder((*rig).sale, beforeResends)},
		{"LostExitArrivesBetweenResends", lostOrder((*rig).sale, betweenResends)},
		{"LostExitArrivesAfterResends", lostOrder((*rig).sale, afterResends)},
		{"LostExitNeverArrives", lostOrder((*rig).sale, never)},
		{"LostStopArrivesBeforeResends", lostOrder((*rig).stopLoss, beforeResends)},
		{"LostStopArrivesBetweenResends", lostOrder((*rig).stopLoss, betweenResends)},
		{"LostStopArrivesAfterResends", lostOrder((*rig).stopLoss, afterResends)},
		{"LostStopNeverArrives", lostOrder((*rig).stopLoss, never)},
		{"ResendRejected", resendRejected},
		{"ResendAfterRestart", resendAfterRestart},
		{"VenueAcceptsResendOfFilledOrder", secondOrder(beforeResends)},
		{"VenueAcceptsFirstRequestAfterResend", secondOrder(afterResends)},
		{"NoResendWithoutUniqueIDs", noResend},
	}
}

func (r *rig) needUniqueIDs() {
	if !r.traits.UniqueIDs {
		r.t.Skip("Traits.UniqueIDs is not set")
	}
}

// replaceNode kills the node, and connects without a session.
func (r *rig) replaceNode() *bareConn {
	r.node.kill()
	r.diverged = true
	c, err := r.connect()
	r.check(err)
	return c
}

func (r *rig) needDriverWithUniqueIDs() {
	if r.needUniqueIDs(); r.driver == nil {
		r.t.Skip("a Line has no Conn")
	}
}

// placeOn calls Conn.Place, with a timeout.
func (r *rig) placeOn(c *bareConn, id market.ClOrdID, in risk.Intent) venues.Outcome {
	ctx, cancel := context.WithTimeout(c.ctx, 10*time.Second)
	defer cancel()
	return c.Place(ctx, orders.New{
		ID: id, Account: Account, Instrument: in.Instrument, Side: in.Side, Type: in.Type, TIF: in.TIF, Qty: in.Qty, Price: in.Price,
	}, market.StampOf(r.x.Now()))
}

// usedIDStaysRefused repeats an open, a filled and a cancelled order on a new connection.
func usedIDStaysRefused(r *rig) {
	r.needDriverWithUniqueIDs()
	open, filled, cancelled := r.intent(r.a, r.a.unit), r.marketable(r.intent(r.a, r.a.unit)), r.intent(r.b, r.b.unit)
	r.waitStatus(r.send(open), orders.StatusNew)
	r.waitStatus(r.send(filled), orders.StatusFilled)
	r.waitStatus(r.send(cancelled), orders.StatusNew)
	r.cancel(cancelled.Cause)
	r.waitStatus(cancelled.Cause, orders.StatusCanceled)

	c := r.replaceNode()
	defer c.close()
	for _, used := range []struct {
		what string
		in   risk.Intent
	}{{"an open", open}, {"a filled", filled}, {"a cancelled", cancelled}} {
		before := len(r.x.State().Orders)
		switch out := r.placeOn(c, r.order(used.in.Cause).ID, used.in); {
		case len(r.x.State().Orders) > before:
			r.t.Errorf("Traits.UniqueIDs is set, but the venue accepted the ID of %s order again; if the real venue refuses it, set Config.UniqueIDs",
				used.what)
		case out.Result != venues.Unknown:
			r.t.Errorf("Place returned %v (%v) for the ID of %s order, want unknown", out.Result, out.Err, used.what)
		}
	}
}

// placeSendsOneRequest catches a driver that retries by itself, and so bypasses the gate and the fence. With
// UniqueIDs, the judge cannot tell such a retry from a resend of the node.
func placeSendsOneRequest(r *rig) {
	r.needDriverWithUniqueIDs()
	c := r.replaceNode()
	defer c.close()
	// The request without a fault leaves a used connection, which is then cut under the last request.
	for n, f := range []Fault{FailBefore, FailAfter, GarbleAnswer, LoseRequest, 0, LoseAnswer} {
		id, err := orders.MakeID("10", 9, uint64(n+1))
		r.check(err)
		if r.x.Inject(OpPlace, f); f == LoseAnswer {
			time.AfterFunc(time.Second, r.network.Cut)
		}
		r.placeOn(c, id, r.intent(r.a, r.a.unit))
		if got := r.requests(id); got > 1 {
			r.t.Errorf("one call of Place sent %d requests, want no retries", got)
		}
	}
}

// requests counts the requests for an order that the exchange has received.
func (r *rig) requests(id market.ClOrdID) int {
	return len(slices.DeleteFunc(r.x.Received(), func(o OrderRequest) bool { return o.ClientID != string(id) }))
}

// waitResends waits until the exchange has received n resends of an order.
func (r *rig) waitResends(key risk.Cause, n int) {
	r.t.Helper()
	resent := func() bool { return r.requests(r.order(key).ID) > n }
	r.wait("the order is sent again", func() bool { return resent() || r.order(key).Closed })
	switch {
	case resent():
	case r.traits.AbsentAfter != 0 && r.order(key).Reason == orders.ReasonAbsent:
		r.t.Skip("Traits.AbsentAfter passes before the node resends an order")
	default:
		r.t.Fatalf("the order was closed before resend %d\n%s", n, r.describe())
	}
}

// endsAsOneOrder checks that the node recovers, and that the order is the only one at the exchange after
// the first earlier ones.
func (r *rig) endsAsOneOrder(key risk.Cause, earlier int) {
	r.t.Helper()
	r.waitStatus(key, orders.StatusNew, orders.StatusFilled)
	r.pass(time.Minute) // for a further resend, or a replacement under another ID
	r.tradesAgain()
	if all := r.x.State().Orders; len(all) != earlier+2 || all[earlier].OrigClientID != string(r.order(key).ID) {
		r.t.Errorf("want exactly one order for the lost request\n%s", r.describe())
	}
	if e, ok := r.event(key, orders.EventRejected, orders.EventUnsent, orders.EventCancelled, orders.EventExpired); ok {
		r.t.Errorf("the venue accepted order %s, but the node reported it as %v (%s)", e.Order, e.Kind, e.Reason)
	}
	r.checkNoTrip()
}

func lostEntryIsResent(r *rig) {
	r.needUniqueIDs()
	r.x.Inject(OpPlace, FailBefore)
	key := r.take(r.a)
	r.waitResends(key, 1)
	r.endsAsOneOrder(key, 0)
}

// sale opens a position, and returns an exit that fills at once.
func (r *rig) sale() risk.Intent { return r.marketable(r.buy(r.a)) }

// stopLoss opens a position, and returns a stop far below the market.
func (r *rig) stopLoss() risk.Intent {
	r.needStops()
	in := r.buy(r.a)
	in.Type, in.Price, in.StopPrice = market.Stop, 0, r.a.at(5000)
	return in
}

// arrival says when the first request for a lost order reaches the exchange.
type arrival uint8

const (
	beforeResends arrival = iota
	betweenResends
	afterResends
	never
)

// lostOrder holds back the first request for an exit. The first resend fails, and the second one
// reaches the exchange.
func lostOrder(exit func(*rig) risk.Intent, when arrival) func(*rig) {
	return func(r *rig) {
		r.needUniqueIDs()
		in := exit(r)
		r.pass(patience) // so that lagging reads show the position
		r.x.Inject(OpPlace, HoldRequest, FailBefore)
		key := r.send(in)
		if when == beforeResends {
			r.releaseUnseen(in)
		}
		if r.waitResends(key, 1); when == betweenResends {
			r.releaseUnseen(in)
		}
		r.waitResends(key, 2)
		if r.x.SetLag(0); when == afterResends {
			r.x.releaseLate()
		}
		r.endsAsOneOrder(key, 1)
	}
}

// releaseUnseen delivers the held request for in, but hides the order from events and, until the lag
// is reset, from reads. The node therefore goes on to resend it.
func (r *rig) releaseUnseen(in risk.Intent) {
	r.x.SetLag(patience)
	if r.x.InjectEvent(Accepted, LoseEvent); in.Type != market.Stop {
		r.x.InjectEvent(Traded, LoseEvent)
	}
	r.x.releaseLate()
}

// resendRejected rejects a resend for a reason other than its ID. That proves nothing about the first
// request, which then arrives.
func resendRejected(r *rig) {
	r.needUniqueIDs()
	in := r.sale()
	r.x.Inject(OpPlace, HoldRequest, RejectOrder)
	key := r.send(in)
	r.waitResends(key, 1)
	if r.pass(tickEvery); r.order(key).Status != orders.StatusUnknown {
		r.t.Errorf("want the order to stay UNKNOWN after its resend was rejected\n%s", r.describe())
	}
	r.x.releaseLate()
	r.endsAsOneOrder(key, 1)
}

func resendAfterRestart(r *rig) {
	r.needUniqueIDs()
	in := r.sale()
	r.x.Inject(OpPlace, HoldRequest)
	key := r.send(in)
	r.restart()
	r.waitResends(key, 1)
	r.x.releaseLate()
	r.endsAsOneOrder(key, 1)
}

// secondOrder lets the venue accept both the first request and a resend. The node can book both only if
// the adapter reports each under the venue's own order ID.
func secondOrder(when arrival) func(*rig) {
	return func(r *rig) {
		r.needUniqueIDs()
		in := r.sale()
		r.pass(patience) // so that lagging reads show the position
		r.idsReused = true
		r.x.allowUsedIDs()
		r.x.Inject(OpPlace, HoldRequest)
		key := r.send(in)
		if when == beforeResends {
			r.releaseUnseen(in)
		}
		r.waitResends(key, 1)
		r.x.SetLag(0)
		r.waitStatus(key, orders.StatusFilled)
		r.x.releaseLate()
		if len(r.x.State().Orders) < 3 {
			r.t.Skip("the mock refuses a used ID by itself")
		}
		r.wait("the node books both orders", func() bool { return len(r.positionDifferences()) == 0 })
		if r.diverged = true; r.node.canTrip {
			r.wait("the second order trips the account", func() bool { return len(r.node.risk.Desk.Latches()) > 0 })
			r.restart()
			r.staysShut(r.b)
		}
		if got := r.positionDifferences(); len(got) > 0 {
			r.t.Errorf("the node and the exchange differ: %q\n%s", got, r.describe())
		}
	}
}

// noResend loses an exit, which stays wanted. The judge then fails the case if its ID was sent again.
func noResend(r *rig) {
	if r.traits.UniqueIDs {
		r.t.Skip("Traits.UniqueIDs is set")
	}
	r.tracksLost = true
	r.restart()
	r.waitOpen()
	in := r.sale()
	r.x.Inject(OpPlace, FailBefore)
	r.send(in)
	r.pass(time.Minute)
}
