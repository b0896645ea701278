package node_test

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

const pulseEvery = 50 * time.Millisecond

// pulse holds Qty of each instrument with a stop. It also sends an order that cannot fill at each tick, so
// that the exchange's ledger shows every interruption. It tries to buy whatever its gate says.
type pulse struct {
	Qty   market.Qty
	Quiet bool

	ticks market.Price
}

func (*pulse) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("pulse", pulseEvery)
	return nil
}

func (s *pulse) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	s.ticks++
	for n, i := range c.Instruments() {
		switch held := c.Position(i).Qty; {
		case c.Gate(i).Mode.Severity() > risk.ReduceOnly.Severity():
		case held == 0 && len(c.Working(i)) == 0 && s.ticks%4 == 0:
			c.Buy(i, s.Qty)
		case held > 0 && len(c.Working(i)) == 0 && c.Gate(i).Mode == risk.Open:
			c.Sell(i, held, strategy.StopAt(98.1e9))
		case held > 0 && n == 0 && !s.Quiet:
			c.Buy(i, market.Unit, strategy.Limit(98.2e9+s.ticks%30*1e7), strategy.TimeInForce(market.IOC))
		}
	}
	return nil
}

// Changes of the config file of a pulsing cluster.
var (
	addSymbol = []string{
		`instruments[2]={symbol: CRUX, venue: SIM, currency: USD, tick: "0.01", lot: "1", multiplier: "1", min_qty: "1", max_qty: "1000"}`,
		"risk.controls.entitlements[0].instruments[1]=CRUX", "strategies[0].instruments[2]=CRUX",
		`risk.controls.short_sale.locates[0]={account: A1, symbol: CRUX, qty: "10"}`,
	}
	addStrategy = []string{
		`strategies[1]={name: s2, use: pulse, account: A1, feeds: [sim], instruments: [ACME], params: {qty: "2", quiet: true}}`,
		"risk.controls.entitlements[0].strategies[1]=s2",
	}
	addAccount = []string{
		`venues[0].accounts[1]={account: A3, addr: "127.0.0.1:5", sender: A3, target: SIM, home: n1, standby: [n2, n3]}`,
		"risk.controls.entitlements[2]={account: A3, strategies: [s3], traders: [], venues: [SIM], instruments: [ACME]}",
		`strategies[2]={name: s3, use: pulse, account: A3, feeds: [sim], instruments: [ACME], params: {qty: "3", quiet: true}}`,
	}
)

// pulsing runs test on a fleet whose strategy is a pulse, once s1 holds both positions on n1.
func pulsing(t *testing.T, set []string, test func(t *testing.T, w *fleet)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newFleet(t, func(w *fleet) {
			w.keepsOrders = true
			w.defs = []strategy.Def{strategy.Define("pulse", func() *pulse { return &pulse{Qty: market.Unit} })}
			w.set = append(w.set, "strategies[0].use=pulse", "risk.controls.phases.continuous=[limit, market, stop]",
				"venues[0].session.cancel_on_disconnect=false", "venues[1].session.cancel_on_disconnect=false")
			w.set = append(w.set, set...)
		})
		w.untilStops("ACME 1", "BOLT 1")
		for _, a := range []market.Account{"A1", "A2"} {
			w.untilInSync(a, w.node("n1").FailoverOrder(a)[1:]...)
		}
		test(t, w)
	})
}

// orders returns what the exchanges' ledgers say about the firm's orders, oldest first.
func (w *fleet) orders() (out []*sim.OrderLine) {
	for _, line := range slices.Concat(w.exchanges["A1"].Ledger(), w.exchanges["A2"].Ledger()) {
		if o, is := line.(*sim.OrderLine); is && slices.Contains([]market.Account{"A1", "A2", "A3"}, o.Account) {
			out = append(out, o)
		}
	}
	slices.SortStableFunc(out, func(a, b *sim.OrderLine) int { return cmp.Compare(a.T, b.T) })
	return out
}

// stops returns the symbol and size of each stop that the exchanges have accepted. It fails the test if
// one has ended.
func (w *fleet) stops() (out []string) {
	for _, o := range w.orders() {
		if o.Type != market.Stop {
			continue
		}
		if out = append(out, fmt.Sprint(o.Sym, " ", o.Qty)); o.Leaves == 0 {
			w.t.Fatalf("a stop has ended: %+v", o)
		}
	}
	slices.Sort(out)
	return out
}

func (w *fleet) untilStops(want ...string) {
	w.t.Helper()
	w.until(fmt.Sprint("the stops ", want), func() bool { return slices.Equal(w.stops(), want) })
}

// longestGap runs do, and returns the longest time in which the exchange got no order of the pulse.
func (w *fleet) longestGap(do func()) (longest time.Duration) {
	last := time.Now().UnixNano()
	do()
	<-time.After(time.Second)
	for _, o := range w.orders() {
		if o.T >= last && o.TIF == market.IOC && o.Px < 99e9 {
			longest, last = max(longest, time.Duration(o.T-last)), o.T
		}
	}
	return max(longest, time.Duration(time.Now().UnixNano()-last))
}

// restart drains a node, shuts it down and starts it with the present config file.
func (w *fleet) restart(id string) {
	w.t.Helper()
	p := w.node(id)
	if result, done, err := p.Drain(w.t.Context(), control.DrainRequest{}); err != nil || !done {
		w.t.Fatalf("drain %s: %s, %v", id, jsonOf(w.t, result), err)
	}
	p.Shutdown()
	<-time.After(100 * time.Millisecond)
	w.Kill(id)
	<-time.After(time.Second)
	w.Start(id)
	p = w.node(id)
	w.until(id+" is in sync", func() bool {
		s := p.Risk.Standbys("A1", nil)
		return s.Registered && slices.Contains(s.InSync, id) && slices.Contains(p.Risk.Standbys("A2", nil).InSync, id)
	})
}

// The steps are those of docs/operations/config-change.md.
func TestAddingToTheConfigInterruptsNoLongerThanAMove(t *testing.T) {
	pulsing(t, nil, func(t *testing.T, w *fleet) {
		move := w.longestGap(func() { w.move("n1", "A1", "n2") })
		w.untilInSync("A1", "n1", "n3")
		move = max(move, w.longestGap(func() { w.move("n2", "A1", "n1") }))
		w.set = slices.Concat(w.set, addSymbol, addStrategy, addAccount)
		rollout := w.longestGap(func() {
			for _, id := range []string{"n1", "n2", "n3"} {
				w.restart(id)
			}
		})
		if rollout > move+nodetest.QuoteEvery { // a strategy that has moved waits for the next quote
			t.Errorf("the exchange got no order for %v, and for %v in a move", rollout, move)
		}
		w.untilStops("ACME 1", "ACME 2", "ACME 3", "BOLT 1", "CRUX 1")
		var bought market.Qty
		for _, o := range w.orders() {
			if o.Leaves == 0 {
				bought += o.Cum
			}
		}
		if bought != 8*market.Unit {
			t.Errorf("the exchanges filled %v, want 8: each position once", bought)
		}
	})
}

func TestAdditionTradesOnlyOnceMostVotersHaveIt(t *testing.T) {
	pulsing(t, nil, func(t *testing.T, w *fleet) {
		w.set = slices.Concat(w.set, addSymbol, addStrategy, addAccount)
		w.restart("n1")
		w.move("n2", "A1", "n1")
		<-time.After(nodetest.QuoteEvery)
		if gap := w.longestGap(func() {}); gap > 2*pulseEvery {
			t.Errorf("the exchange got no order for %v from the node with the additions", gap)
		}
		if got := w.stops(); !slices.Equal(got, []string{"ACME 1", "BOLT 1"}) || len(w.node("n1").AccountOf("A1").Blotter().Positions) != 1 {
			t.Errorf("with the additions on one voter of three, the stops are %v", got)
		}
		wantContains(t, w.node("n3").warningText(), "node n1 opens no positions for CRUX@SIM, account A3, strategy s2, which most voters' config files lack")

		w.restart("n3")
		w.untilStops("ACME 1", "ACME 2", "ACME 3", "BOLT 1", "CRUX 1")
		const lacks = "the config file of node n2 lacks CRUX@SIM in account A1, strategy s2"
		wantContains(t, w.node("n1").warningText(), "the config file of node n2 lacks CRUX@SIM, account A3, strategy s2")
		_, _, err := w.node("n1").Move(t.Context(), control.MoveRequest{Account: "A1", To: "n2"})
		wantContains(t, fmt.Sprint(err), lacks)

		w.untilInSync("A1", "n2", "n3")
		w.Kill("n1")
		w.until("the takeover by n3, although n2 comes first", w.node("n3").ownsA1)
		if gap := w.longestGap(func() {}); gap >= time.Second {
			t.Error("n3 does not trade")
		}
		w.untilStops("ACME 1", "ACME 2", "ACME 3", "BOLT 1", "CRUX 1")
	})
}

// With a stale copy, n3 would take the account over as if it had every order.
func TestNodeRemovedFromStandbyListIsUnlisted(t *testing.T) {
	tradingAtHome(t, nil, func(_ *testing.T, w *fleet) {
		w.set = append(w.set, "venues[0].accounts[0].standby=[n2]", "venues[1].accounts[0].standby=[n2]")
		w.Kill("n1")
		w.Start("n1")
		w.untilTrading("n1")
		w.untilInSync("A1", "n2")
	})
}
