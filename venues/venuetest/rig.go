package venuetest

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/node/flatten"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues"
)

// patience is the virtual time after which a wait fails.
const patience = 5 * time.Minute

// product is a listing with the quantities that the cases trade.
type product struct {
	Listing
	symbol market.Symbol
	unit   market.Qty // worth enough to pass a venue's minimum notional
	limit  market.Qty // the node's position limit
}

// rig connects a node to the mock and provides the steps that cases are written in.
type rig struct {
	t         testing.TB
	venue     Venue
	driver    venues.Driver // nil for a Line
	line      Line          // zero for a Driver
	traits    venues.Traits
	products  []product
	a, b      product // the first two products
	catalogue *market.Catalogue
	opening   map[string]market.Qty // opening balances of the base assets

	mock         http.Handler // nil for a Line
	noWebSockets atomic.Bool  // the mock's server refuses new WebSocket connections

	x       *Exchange
	network *Network
	stop    func() // stops the mock
	started time.Time

	node       *node
	causes     uint64
	events     []orders.Event
	lastLogout string
	closer     *flatten.Closer // the flatten in progress, or nil
	feedError  market.Price    // by how much the node's quotes are too high
	// diverged is set once the account has changed outside the node. The node must then stop
	// trading, and its positions need not match the exchange's.
	diverged bool
	// tracksLost gives the next node Deps.ModeOf, without which the order manager resends no order. It
	// also makes the manager restore stops, so the cases without resends leave it off.
	tracksLost bool
	// idsReused is set once a case has made the exchange break Traits.UniqueIDs.
	idsReused bool
}

func newRig(t testing.TB, v Venue) *rig {
	r := &rig{t: t, venue: v, started: time.Now(), opening: map[string]market.Qty{}}
	priceless := func(l Listing) bool { return l.Price <= 0 }
	if len(v.Exchange.Listings) < 2 || slices.ContainsFunc(v.Exchange.Listings, priceless) {
		t.Fatal("venuetest: Venue needs two listings, each with a Price")
	}
	r.network = NewNetwork()
	switch {
	case v.Line == nil && v.Mock != nil && v.Driver != nil:
		r.serveDriver()
	case v.Line != nil && v.Mock == nil && v.Driver == nil && v.Line.Mock != nil && v.Line.Start != nil:
		r.serveLine()
	default:
		t.Fatal("venuetest: Venue needs either Mock and Driver, or a Line with Mock and Start")
	}
	r.tracksLost = r.traits.UniqueIDs
	return r
}

func (r *rig) serveLine() {
	r.line, r.traits = *r.venue.Line, r.venue.Line.Traits
	r.openExchange()
	ctx, cancel := context.WithCancel(context.Background())
	go r.line.Mock(ctx, r.x, r.network)
	r.stop = func() {
		cancel()
		_ = r.network.Close()
	}
}

func (r *rig) serveDriver() {
	r.driver = r.venue.Driver("http://" + r.network.Addr().String())
	r.check(r.driver.Validate())
	r.traits = r.driver.Traits()
	r.openExchange()

	ctx, cancel := context.WithCancel(context.Background())
	r.mock = r.venue.Mock(r.x)
	server := &http.Server{Handler: http.HandlerFunc(r.serveMock), BaseContext: func(net.Listener) context.Context { return ctx }}
	go func() { _ = server.Serve(r.network) }() // it returns when the network is closed
	r.stop = func() {
		cancel()
		_ = r.network.Close()
		_ = server.Close()
	}
}

func (r *rig) openExchange() {
	cfg := r.venue.Exchange
	probe, err := NewExchange(cfg) // validates the listings and fills in their defaults
	r.check(err)
	var contracts []market.Contract
	funds := map[string]market.Notional{}
	for _, l := range probe.Listings() {
		c := l.Contract
		p := product{Listing: l, symbol: c.Instrument.Symbol(), unit: c.ToLot(c.MinQty + c.Lot - 1)}
		for worth, _ := c.Worth(l.Price, p.unit, false); worth.Cmp(amountOf(25*market.Unit)) < 0; worth, _ = c.Worth(l.Price, p.unit, false) {
			p.unit *= 2
		}
		p.limit = 10*p.unit + market.Qty(2*r.venue.PageSize+2)*p.least()
		r.products, contracts = append(r.products, p), append(contracts, c)
		funds[c.Currency] = amountOf(100_000_000 * market.Unit)
		if r.traits.Balances {
			funds[l.Base] = amountOf(7 * p.unit)
		}
	}
	if cfg.Balances == nil {
		cfg.Balances = funds
	}
	for _, p := range r.products {
		r.opening[p.Base], err = market.ParseQty(cfg.Balances[p.Base].String())
		r.check(err)
	}
	r.a, r.b = r.products[0], r.products[1]
	r.catalogue, err = market.NewCatalogue(contracts)
	r.check(err)
	r.x, err = NewExchange(cfg)
	r.check(err)
}

// least returns the smallest quantity that can trade.
func (p product) least() market.Qty { return p.Contract.ToLot(p.Contract.MinQty + p.Contract.Lot - 1) }

func (r *rig) close() {
	if r.node != nil && r.node.session != nil {
		r.node.kill()
	}
	r.stop()
	<-time.After(time.Minute) // lets the timers of closing connections expire
}

func (r *rig) check(err error) {
	if err != nil {
		r.t.Helper()
		r.t.Fatal(err)
	}
}

func (r *rig) now() risk.Reading {
	return risk.Reading{Wall: time.Now().UnixNano(), Mono: int64(time.Hour + time.Since(r.started))}
}

func (r *rig) record(e orders.Event) {
	if !e.Replay {
		r.events = append(r.events, e)
	}
	if refusal, refused := flatten.RefusalOf(Account, &e); refused && r.closer != nil {
		r.closer.Refused(refusal)
	}
}

// quote returns the best bid and ask as the node's feed shows them.
func (r *rig) quote(i market.Instrument) (bid, ask market.Price) {
	bid, ask = r.x.Quotes(i.Symbol())
	return bid + r.feedError, ask + r.feedError
}

// runUntil runs the node until done returns true or d has passed. It calls done only when the node,
// the driver and the mock are all idle. The steps grow during a long wait, to save CPU time.
func (r *rig) runUntil(d time.Duration, done func() bool) bool {
	for start := time.Now(); ; {
		for r.node.settle(); r.node.step(); r.node.settle() {
		}
		if done() {
			return true
		}
		waited := time.Since(start)
		if waited >= d {
			return false
		}
		<-time.After(min(max(tickEvery, waited/4), time.Second, d-waited))
	}
}

// pass runs the node for d.
func (r *rig) pass(d time.Duration) { r.runUntil(d, func() bool { return false }) }

// wait runs the node until done returns true, and fails the test if it never does.
func (r *rig) wait(what string, done func() bool) {
	r.t.Helper()
	if !r.runUntil(patience, done) {
		r.checkAtMostOnce() // the likeliest cause
		r.t.Fatalf("timed out waiting until %s\n%s", what, r.describe())
	}
}

func (r *rig) describe() string {
	s := r.node.manager.Status()
	mode, why := r.node.mode()
	var text strings.Builder
	fmt.Fprintf(&text, "node: session %s (last logout: %q), gate %v %v, trips %v, positions %v, position check %+v, breaks %v",
		s.Session, r.lastLogout, mode, why, r.node.risk.Desk.Latches(), s.Positions, s.PositionCheck, s.Differing)
	for o := range r.node.manager.Blotter().Orders() {
		fmt.Fprintf(&text, "\nnode: order %s %v, %v of %v filled, reason %s, doubts %v", o.ID, o.Status, o.Cum, o.Total, o.Reason, o.Doubts)
	}
	for _, o := range r.x.State().Orders {
		fmt.Fprintf(&text, "\nexchange: order %s %v, %v of %v filled", o.OrigClientID, o.Status, o.Cum, o.Qty)
	}
	return text.String()
}

func (r *rig) isOpen() bool {
	mode, _ := r.node.mode()
	s := r.node.manager.Status()
	return mode == risk.Open && s.Session == "open" && s.Unknown == 0
}

// waitOpen waits until the node can trade.
func (r *rig) waitOpen() {
	r.t.Helper()
	r.wait("the account is open for trading", r.isOpen)
	r.pass(3 * tickEvery) // the gate gets its capacity with the next lease
}

// restart kills the node and starts it again from its journal.
func (r *rig) restart() {
	r.node.kill()
	r.boot(r.node.machine)
}

// intent returns an order to buy that rests as the best bid.
func (r *rig) intent(p product, qty market.Qty) risk.Intent {
	in := risk.Intent{
		Strategy: strategyName, Instrument: p.Contract.Instrument, Side: market.Buy, Type: market.Limit, TIF: market.GTC,
		Qty: qty, Price: p.Price,
	}
	if !slices.Contains(r.traits.TIFs, market.GTC) {
		in.TIF = market.Day
	}
	r.causes++
	binary.BigEndian.PutUint64(in.Cause[:], r.causes)
	return in
}

// marketable changes an order's price so that it fills at once.
func (r *rig) marketable(in risk.Intent) risk.Intent {
	bid, ask := r.x.Quotes(in.Instrument.Symbol())
	if in.Price = ask; in.Side == market.Sell {
		in.Price = bid
	}
	return in
}

// submit gives the node an order and returns its key. The gate may refuse the order.
func (r *rig) submit(in risk.Intent) risk.Cause {
	r.node.handle(orders.Place{Intent: in})
	return in.Cause
}

// send submits an order and waits until the exchange has received it.
func (r *rig) send(in risk.Intent) risk.Cause {
	r.t.Helper()
	before := len(r.x.Received())
	key := r.submit(in)
	r.wait("the exchange receives the order", func() bool {
		if e, refused := r.event(key, orders.EventRefused, orders.EventUnsent); refused {
			r.t.Fatalf("the node did not send an order: %s\n%s", e.Reason, r.describe())
		}
		return len(r.x.Received()) > before
	})
	return key
}

// take sends an order for two units that fills at once.
func (r *rig) take(p product) risk.Cause {
	r.t.Helper()
	return r.send(r.marketable(r.intent(p, 2*p.unit)))
}

// rest places an order that rests, and waits for its acknowledgement.
func (r *rig) rest(p product, qty market.Qty) risk.Cause {
	r.t.Helper()
	key := r.send(r.intent(p, qty))
	r.waitStatus(key, orders.StatusNew)
	return key
}

// hit has another participant fill qty of the resting order.
func (r *rig) hit(p product, qty market.Qty) { r.check(r.x.Trade(p.symbol, market.Sell, qty, p.Price)) }

func (r *rig) cancel(key risk.Cause) {
	r.node.handle(orders.CancelOrder{Strategy: strategyName, Cause: key})
}

// event returns the order's first event of one of the given kinds.
func (r *rig) event(key risk.Cause, kinds ...orders.EventKind) (orders.Event, bool) {
	for _, e := range r.events {
		if e.Cause == key && slices.Contains(kinds, e.Kind) {
			return e, true
		}
	}
	return orders.Event{}, false
}

// order returns the node's view of an order, or the zero value if it has none.
func (r *rig) order(key risk.Cause) orders.OrderState {
	for o := range r.node.manager.Blotter().Orders() {
		if o.Cause == key {
			return o.OrderState
		}
	}
	return orders.OrderState{}
}

func (r *rig) waitStatus(key risk.Cause, want ...orders.Status) {
	r.t.Helper()
	r.wait(fmt.Sprintf("the order has a status in %v", want), func() bool { return slices.Contains(want, r.order(key).Status) })
}

// waitAgreed waits until the node agrees with the exchange and can trade.
func (r *rig) waitAgreed() {
	r.t.Helper()
	if !r.runUntil(patience, func() bool { return r.isOpen() && len(r.differences()) == 0 }) {
		r.checkAtMostOnce()
		r.t.Fatalf("the node did not recover: %q\n%s", r.differences(), r.describe())
	}
	r.waitOpen()
}

// tradesAgain checks that the node recovers and that a further order fills.
func (r *rig) tradesAgain() {
	r.t.Helper()
	r.waitAgreed()
	r.waitStatus(r.take(r.b), orders.StatusFilled)
}

// staysShut checks that the node stops sending orders in p, and does not resume by itself.
func (r *rig) staysShut(p product) {
	r.t.Helper()
	r.diverged = true
	r.wait("the account is shut", func() bool {
		mode, _ := r.node.mode()
		return mode != risk.Open && r.node.manager.Status().Session != "down"
	})
	before := len(r.x.Received())
	for range 3 {
		r.submit(r.intent(p, p.unit))
		r.pass(15 * time.Second)
	}
	if len(r.x.Received()) > before {
		r.t.Errorf("the node sent an order after its account had changed without it\n%s", r.describe())
	}
}
