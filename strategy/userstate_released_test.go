package strategy

import (
	"testing"

	"github.com/failshut/failshut/market"
)

func TestSavedPositionsAndFillsKeepTheirStateVersion(t *testing.T) {
	type releasedPosition struct {
		Instrument     market.Instrument
		Qty            market.Qty
		Avg            market.Price
		Realised, Fees market.Notional
		Unknown        bool
	}
	type releasedFill struct {
		Instrument    market.Instrument
		Side          market.Side
		Qty           market.Qty
		Price         market.Price
		Fee           market.Notional
		Exec          string
		Order         market.ClOrdID
		Decision      Decision
		Kind          FillKind
		Replay, Paper bool
	}
	var old Saved[struct {
		Held releasedPosition
		Last *releasedFill
	}]
	var current Saved[struct {
		Held Position
		Last *Fill
	}]
	lotted := market.MustListed("SIM", "LOT")
	old.State.Held = releasedPosition{Instrument: lotted, Qty: 5}
	old.State.Last = &releasedFill{Instrument: lotted, Side: market.Buy, Qty: 5, Kind: Filled}
	if old.StateVersion() != current.StateVersion() {
		t.Errorf("StateVersion changed from %d to %d", old.StateVersion(), current.StateVersion())
	}
	snapshot, err := old.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	if err := current.Restore(snapshot); err != nil || current.State.Last.Qty != 5 {
		t.Errorf("Restore returned %v with %+v", err, current.State)
	}
}
