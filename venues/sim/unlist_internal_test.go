package sim

import (
	"testing"

	"github.com/failshut/failshut/market"
)

func withOneAccount(cfg Config) Config {
	cfg.Listings = []Listing{{Contract: market.Contract{
		Instrument: market.MustListed("SIM", "ACME"), Currency: "USD", Tick: 1e7, Lot: market.Unit,
		MinQty: market.Unit, MaxQty: market.Unit, Multiplier: market.One,
	}}}
	cfg.Sessions = []SessionConfig{{ID: "S", Account: "A", COD: CODOff, Reset: ResetNever}}
	return cfg
}

func TestExchangeWithoutLedgerFreesFinishedOrders(t *testing.T) {
	cfg := withOneAccount(DefaultConfig())
	cfg.Broker.ForgetFinished = true
	e, err := NewEngine(cfg)
	if err != nil {
		t.Fatal(err)
	}
	NewExchange(e, Outlets{})
	e.Step(1, Open{})
	e.Step(1, Logon{Session{ID: "S", Seq: 1}})
	tif := market.GTC // the first order rests, and the next two repeat its ID
	for n, id := range []market.ClOrdID{"X", "X", "X", "Y"} {
		e.Step(2, Received{"S", Request{
			Seq: uint64(n + 2), Kind: NewOrder, ClOrdID: id, Symbol: "ACME", Side: market.Buy, Type: market.Limit, TIF: tif,
			Qty: market.Unit, Price: 1e9,
		}})
		tif = market.IOC
	}
	if a := e.byAccount["A"]; e.orderCount != 4 || e.byOID.Len() != 1 || a.byCl.Len() != 1 || e.find(a, "X", "") == nil {
		t.Errorf("after %d orders the exchange knows %v and %v, want only the resting order", e.orderCount, e.byOID.Len(), a.byCl.Len())
	}
}

func TestPaperVenueFindsOrderByOrderID(t *testing.T) {
	cfg := withOneAccount(DefaultPaperConfig())
	cfg.Dedupe = DedupeStrict
	p, err := NewPaper(cfg, 0, Outlets{})
	if err != nil {
		t.Fatal(err)
	}
	c := p.core
	c.Step(1, Open{})
	c.Step(1, Logon{Session{ID: "S", Seq: 1}})
	for n, id := range []market.ClOrdID{"X", "Y"} {
		c.Step(2, Received{"S", Request{
			Seq: uint64(n + 2), Kind: NewOrder, ClOrdID: id, Symbol: "ACME", Side: market.Buy, Type: market.Limit, TIF: market.GTC,
			Qty: market.Unit, Price: 1e9,
		}})
	}
	a := c.byAccount["A"]
	if len(a.open) != 2 || c.find(a, "", a.open[0].oid) != a.open[0] || c.find(a, "", a.open[1].oid) != a.open[1] || c.find(a, "", "other") != nil {
		t.Errorf("%d orders are open; want two, each found by its own OrderID only", len(a.open))
	}
}
