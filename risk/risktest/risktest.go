// Package risktest runs a real risk engine for tests, with an in-memory log, a manual clock and no
// goroutines. All controls and opening conditions apply.
package risktest

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Quotes is a risk.Prices whose prices are set by the test.
type Quotes map[market.Instrument]risk.Price

// quotesMu guards every Quotes: a map type cannot hold its own lock.
var quotesMu sync.RWMutex

// Set writes the price of i. It is safe to call while another goroutine checks an order or uses a
// [risk.Permit].
func (q Quotes) Set(i market.Instrument, p risk.Price) {
	quotesMu.Lock()
	defer quotesMu.Unlock()
	q[i] = p
}

// Price implements risk.Prices.
func (q Quotes) Price(i market.Instrument) (risk.Price, bool) {
	quotesMu.RLock()
	defer quotesMu.RUnlock()
	p, ok := q[i]
	return p, ok
}

// Live returns an up-to-date quote whose bid and ask are 0.01 below and above mid. The quote was
// last confirmed at monotonic time mono.
func Live(mid market.Price, mono int64) risk.Price {
	return risk.Price{Bid: mid - 10_000_000, Ask: mid + 10_000_000, Last: mid, State: risk.PriceLive, Mono: mono}
}

// Node is a test fixture that runs a real risk engine, together with the replicated log and lease
// renewal ([risk.Holder]) that it needs to approve orders. It is not safe for concurrent use.
type Node struct {
	Desk   *risk.Engine
	Holder *risk.Holder
	Log    risk.Log
	Now    risk.Reading
	Trips  []risk.Latch // latches passed to Deps.OnTrip

	queue []risk.Message
}

// Config returns a configuration with the given entitlements, generous limits and automatic
// opening.
func Config(entitlements ...risk.Entitlement) risk.Config {
	c := risk.DefaultConfig()
	c.Node, c.Reopen, c.FirstOpen = "n1", risk.PolicyAuto, risk.PolicyAuto
	c.Controls = risk.Controls{
		Entitlements: entitlements, Restricted: []market.Instrument{}, Types: []market.OrderType{market.Limit, market.Market},
		Reference: risk.ReferenceMid, MaxAge: 5 * time.Second, MarketAtCollar: true,
		CollarWindow: time.Minute, DuplicateWindow: time.Second, OrderToTradeWindow: 5 * time.Minute, RepeatWindow: 10 * time.Second,
		Locates: locates(entitlements),
	}
	c.Limits = WideLimits()
	return c
}

// locates allows each account to short every instrument that it may trade.
func locates(all []risk.Entitlement) (out []risk.Locate) {
	for _, e := range all {
		for _, i := range e.Instruments {
			out = append(out, risk.Locate{Account: e.Account, Instrument: i, Qty: 1_000_000 * market.Unit})
		}
	}
	return out
}

// WideLimits returns generous limits in every scope, for all measures except soft_order_qty.
func WideLimits() []risk.Limit {
	wide := map[risk.Measure]string{
		risk.MaxOrderNotional: "10000000", risk.CollarBps: "1000", risk.CollarTicks: "1000000000000000", risk.MaxOpenOrders: "1000",
		risk.MaxConcentrationBps: "10000", risk.MaxLongQty: "1000000", risk.MaxShortQty: "1000000", risk.MaxOrderQty: "1000000",
		risk.MaxUnknownOrders: "0",
	}
	var out []risk.Limit
	for _, scope := range []string{"*/*/*", "+/*/*", "+/+/*", "+/+/+", "+/*/+", "*/*/+"} {
		for _, m := range risk.Measures() {
			value := wide[m]
			value = cmp.Or(value, "1000000000")
			l, err := risk.ParseLimit(scope, m.String(), value)
			if err == nil && m != risk.SoftOrderQty {
				out = append(out, l)
			}
		}
	}
	return out
}

// New returns a risk engine fixture that refuses all orders until [Node.Open] is called. It fails
// the test if the configuration is invalid.
func New(t testing.TB, c risk.Config, catalogue *market.Catalogue, prices risk.Prices, now risk.Reading) *Node {
	t.Helper()
	return Watched(t, c, catalogue, prices, now, risk.Events{})
}

// Watched is like New but installs event hooks.
func Watched(t testing.TB, c risk.Config, catalogue *market.Catalogue, prices risk.Prices, now risk.Reading, e risk.Events) *Node {
	t.Helper()
	return start(t, c, risk.Deps{Catalogue: catalogue, Prices: prices, Trips: &risk.MemTrips{}, Events: e}, now)
}

// Stored is like New, but keeps kill switches and the daily loss baseline in trips. Use one store
// for several fixtures to simulate restarts.
func Stored(t testing.TB, c risk.Config, catalogue *market.Catalogue, prices risk.Prices, now risk.Reading, trips risk.TripStore) *Node {
	t.Helper()
	return start(t, c, risk.Deps{Catalogue: catalogue, Prices: prices, Trips: trips}, now)
}

func start(t testing.TB, c risk.Config, deps risk.Deps, now risk.Reading) *Node {
	t.Helper()
	n := &Node{Now: now}
	deps.Nonce, deps.OnTrip = 1, func(l risk.Latch) { n.Trips = append(n.Trips, l) }
	d, err := risk.NewEngine(c, deps)
	if err != nil {
		t.Fatalf("risk.NewEngine() error = %v", err)
	}
	n.Desk, n.Log = d, risk.NewMemoryLog(d.Machine(), 1)
	n.Holder = risk.NewHolder(d, n.Log, "test")
	d.Post(func(m risk.Message) error {
		n.queue = append(n.queue, m)
		return nil
	})
	return n
}

// Open enables trading on all accounts by reporting leadership, a healthy journal, sessions and
// clean reconciliations. Gates that were already restored keep their state. It fails the test if an
// account does not open.
func (n *Node) Open(t testing.TB) {
	t.Helper()
	n.Tell(risk.Leading{Term: n.Log.Term(), Yes: true}, risk.Journal{State: risk.JournalOK, Group: "10", Epoch: 1})
	for _, a := range n.Desk.Accounts() {
		if !n.Desk.Gate(a).Restored() {
			n.Desk.Gate(a).Restore(nil, nil)
		}
		n.Tell(risk.Session{Account: a, Up: true}, risk.Reconciled{Account: a, Epoch: 1})
	}
	n.Pass(100 * time.Millisecond)
	if body := n.Desk.Gatez(n.Now, ""); !body.Open {
		t.Fatalf("pre-trade risk gates are not open for trading: mode %s, reasons %+v", body.Mode, body.Why)
	}
}

// Tell delivers messages to the risk engine's [risk.Holder], which renews the node's right to
// trade. It returns once all resulting messages and log commands have been processed.
func (n *Node) Tell(ms ...risk.Message) {
	n.queue = append(n.queue, ms...)
	for len(n.queue) > 0 {
		m := n.queue[0]
		n.queue = n.queue[1:]
		for _, p := range slices.Clone(n.Holder.Step(n.Now, m)) {
			n.queue = append(n.queue, p.Done(n.Log.Propose(context.Background(), p.Command)))
		}
	}
}

// Pass advances the clocks by d while renewing the node's trading lease so that it does not expire.
// Prices become stale unless the test updates them.
func (n *Node) Pass(d time.Duration) {
	for left := d; left > 0; {
		step := min(left, 100*time.Millisecond)
		if wait := n.Holder.Wait(); wait > 0 {
			step = min(step, wait)
		}
		n.Now.Wall += int64(step)
		n.Now.Mono += int64(step)
		n.Tell(risk.Renew{})
		left -= step
	}
}
