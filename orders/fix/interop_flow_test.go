package fix_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/quickfixgo/quickfix"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// trade is what two matching engines have to agree on. The price is the seller's in one, and that of the order that was there first in the other.
type trade struct {
	buy, sell market.ClOrdID
	qty       market.Qty
}

func random(r *rand.Rand, n int) orders.New {
	side := market.Buy
	if r.IntN(2) == 0 {
		side = market.Sell
	}
	return limit(id(n), side, market.Qty(1+r.IntN(9))*unit, market.Price(95+r.IntN(11))*dollar)
}

// TestInteropEqualTrades gives one random flow of limit orders to ordermatch and to our book, which trade the same quantities between the same orders, in the same
// turn.
func TestInteropEqualTrades(t *testing.T) {
	const flow = 500
	r := chance(t)
	v := prepare(t, "ordermatch", quickfix.BeginStringFIX42)
	v.open()
	o := openOwner(t, v.addr, old)
	o.connect()
	venue, book := ours(t)
	var theirs []trade
	var bid orders.Report
	ends := func(last market.ClOrdID, kind orders.ExecType) func(orders.Inbound) bool {
		return func(in orders.Inbound) bool {
			report, ok := in.(orders.Report)
			switch {
			case !ok || report.Type != orders.ExecTrade:
			case report.Side == market.Buy:
				bid = report
			default:
				theirs = append(theirs, trade{bid.ID, report.ID, report.LastQty})
				if bid.LastQty != report.LastQty || bid.LastPx != report.LastPx {
					t.Errorf("a trade of %+v and %+v", bid, report)
				}
			}
			return ok && report.ID == last && report.Type == kind
		}
	}
	for n := 1; n <= flow; n++ {
		order := random(r, n)
		o.place(order)
		o.until(ends(order.ID, orders.ExecNew))
		if err := venue.Receive("A1", sim.Request{
			Kind: sim.NewOrder, Seq: uint64(n + 1), ClOrdID: order.ID, Symbol: "ACME", Side: order.Side, Type: order.Type, TIF: order.TIF, Qty: order.Qty, Price: order.Price, //nolint:gosec // above 0
		}); err != nil {
			t.Fatal(err)
		}
	}
	o.place(limit(id(flow+1), market.Sell, unit, 110*dollar)) // behind everything else, and trades with nobody
	o.until(ends(id(flow+1), orders.ExecNew))
	truth, err := ledger.Kept(book.Kept())
	if err != nil {
		t.Fatal(err)
	}
	var own []trade
	for _, l := range ledger.Of[*sim.TradeLine](truth) {
		own = append(own, trade{l.Buy.Cl, l.Sell.Cl, l.Qty})
	}
	if len(own) == 0 || !slices.Equal(own, theirs) {
		t.Errorf("%d trades here and %d there: %v\n%v", len(own), len(theirs), own, theirs)
	}
	t.Logf("%d orders, %d trades in both", flow, len(own))
}

// ours is the embedded exchange, with one account that may trade with itself, as ordermatch has it.
func ours(t *testing.T) (*sim.Venue, *sim.Ledger) {
	t.Helper()
	cfg := sim.DefaultConfig()
	cfg.Listings = []sim.Listing{{Reference: 100 * dollar, Contract: market.Contract{
		Instrument: acme, Currency: "USD", Tick: 10_000_000, Lot: unit, MinQty: unit, MaxQty: 1000 * unit, Multiplier: market.One,
	}}}
	s := sim.DefaultSession("A1")
	s.ID = "A1"
	cfg.Sessions, cfg.Flow.Rate, cfg.SelfTrade = []sim.SessionConfig{s}, 0, sim.SelfTradeOff
	engine, err := sim.NewEngine(cfg)
	if err != nil {
		t.Fatal(err)
	}
	book := sim.KeepLedger()
	now := func() market.Timestamp { return market.StampOf(time.Now()) }
	venue := sim.NewVenue(engine, sim.Outlets{Ledger: book, Clock: now})
	if err := venue.Open(now()); err != nil {
		t.Fatal(err)
	}
	if err := venue.Logon(sim.Session{ID: "A1", Seq: 1, Send: func(sim.Reply) {}}); err != nil {
		t.Fatal(err)
	}
	return venue, book
}

// TestInteropSoak trades with ordermatch while the venue is killed, the link is cut, and our side is born again. In the end what was heard is what the venue has
// said: each execution once, and no order accepted twice.
func TestInteropSoak(t *testing.T) {
	r := chance(t)
	v := prepare(t, "ordermatch", quickfix.BeginStringFIX42)
	v.open()
	o := openOwner(t, v.addr, old)
	o.connect()
	breaks := []struct {
		name string
		do   func()
		n    int
	}{
		{name: "venue killed", do: func() { v.Kill(); v.open() }},
		{name: "link cut", do: func() { _ = o.line.Disconnect("soak") }},
		{name: "our side born again", do: func() { o.reborn() }},
	}
	placed, refused := 0, 0
	end := time.After(*soak)
	flow := time.NewTicker(2 * time.Millisecond)
	defer flow.Stop()
	trouble := time.NewTicker(max(*soak/20, time.Second))
	defer trouble.Stop()
	for trading := true; trading; {
		select {
		case <-end:
			trading = false
		case <-trouble.C:
			b := &breaks[(breaks[0].n+breaks[1].n+breaks[2].n)%len(breaks)]
			b.n++
			b.do()
			o.again()
		case in := <-o.heard:
			o.count(in)
		case <-flow.C:
			placed++
			if err := o.try(random(r, placed)); err != nil {
				refused++
			}
		}
	}
	// A report about the last order shows that the venue has answered all earlier ones. On a slow
	// machine the send queue is still full, so that order can be refused or expire and is repeated.
	var last market.ClOrdID
	flow.Reset(2 * time.Second)
	for answered, timeout := false, time.After(5*time.Minute); !answered; {
		select {
		case <-timeout:
			t.Fatal("the venue did not answer the last orders")
		case in := <-o.heard:
			o.count(in)
			report, ok := in.(orders.Report)
			answered = ok && last != "" && report.ID == last
		case <-flow.C:
			placed++
			if o.try(limit(id(placed), market.Sell, unit, 110*dollar)) == nil {
				last = id(placed)
			}
		}
	}
	executions := v.truth(o)
	if executions == 0 {
		t.Error("nothing traded")
	}
	for _, b := range breaks {
		if b.n == 0 {
			t.Errorf("never: %s", b.name)
		}
		t.Logf("%d times: %s", b.n, b.name)
	}
	t.Logf("%d orders, %d refused, %d executions, each heard once", placed, refused, executions)
}
