package sim

import (
	"testing"

	"github.com/failshut/failshut/market"
)

func TestExchangeWithoutLedgerFreesFinishedOrders(t *testing.T) {
	cfg := DefaultConfig()
	cfg.Broker.ForgetFinished = true
	cfg.Listings = []Listing{{Contract: market.Contract{
		Instrument: market.MustListed("SIM", "ACME"), Currency: "USD", Tick: 1e7, Lot: market.Unit,
		MinQty: market.Unit, MaxQty: market.Unit, Multiplier: market.One,
	}}}
	cfg.Sessions = []SessionConfig{{ID: "S", Account: "A", COD: CODOff, Reset: ResetNever}}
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
	if a := e.byAccount["A"]; e.orderCount != 4 || len(e.byOID) != 1 || len(a.byCl) != 1 || e.find(a, "X", "") == nil {
		t.Errorf("after %d orders the exchange knows %v and %v, want only the resting order", e.orderCount, e.byOID, a.byCl)
	}
}
