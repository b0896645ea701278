package node_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues/sim"
)

// want compares gate mode, position check, positions and the number of UNKNOWN orders.
func (r *venueRig) want(want string) {
	r.t.Helper()
	s := r.status()
	if got := fmt.Sprintf("%s %s %v unknown=%d", r.mode(), s.PositionCheck.State, s.Positions, s.Unknown); got != want {
		r.t.Fatalf("got %q, want %q", got, want)
	}
}

func (r *venueRig) adjust(a orders.Adjustment) {
	a.Instrument, a.By, a.Why = market.MustListed("SIM", "ACME"), "ann", "statement"
	r.tell(orders.AdjustPosition{Adjustment: a})
}

func TestNodeCountsFillsWhenVenueReusesIDs(t *testing.T) {
	for _, key := range []string{"account", "symbol", "symbol_day"} {
		t.Run(key, func(t *testing.T) {
			r := newVenueRig(t, "venues[0].dialect.exec_key="+key, `risk.limits[3].max_long_qty="2"`)
			r.noPositions = true
			r.run(4)
			for range 2 { // the venue's day changes, ours does not
				r.lastID = 0
				r.buy("ACME", 1)
				r.fill()
			}
			r.buy("ACME", 1)
			if len(r.working) != 0 {
				t.Error("a third share was ordered against a limit of 2")
			}
			r.lastID = 0
			r.must(r.Receive("A1", sim.Request{
				Kind: sim.NewOrder, ClOrdID: "DESK7", Symbol: "BOLT", Side: market.Sell, Qty: 5 * market.Unit, Price: r.mid,
			}))
			r.fill()
			r.run(3)
			r.want("OPEN unverified [{ACME@SIM 2} {BOLT@SIM -5}] unknown=0")
		})
	}
}

func TestNodeKeepsForgottenOrderUntilPositionReport(t *testing.T) {
	r := newVenueRig(t, "orders.block_unknown=none", `risk.limits[3].max_long_qty="2"`)
	r.noPositions = true
	r.run(4)
	r.buy("ACME", 2)
	r.execute()
	r.run(30)
	r.buy("ACME", 1)
	if r.status().Unknown != 1 || len(r.working) != 0 {
		t.Fatalf("%d UNKNOWN and %d working, want 1 and 0", r.status().Unknown, len(r.working))
	}
	r.noPositions = false
	r.run(15)
	r.want("OPEN verified [{ACME@SIM 2}] unknown=0")
}

func TestNodeDoesNotOpenOnHoldingsUntilAdjusted(t *testing.T) {
	r := newVenueRig(t)
	r.holds["ACME"] = 20 * market.Unit
	r.run(3)
	r.want("REDUCE_ONLY mismatch [] unknown=0")
	if r.logged("to=OPEN") || !r.logged("instrument=ACME@SIM own=0 venue=20") {
		t.Error("want both figures in the log, and a gate that never opened")
	}
	r.adjust(orders.Adjustment{Key: "opening", Qty: 20 * market.Unit, Price: 200 * rigDollar, Mark: r.mid})
	r.run(3)
	r.want("OPEN verified [{ACME@SIM 20}] unknown=0") // the old loss of 2,000 is not today's
	if r.logged("unexpected execution report") {
		t.Error("the adjustment was logged as an odd report")
	}
	if r.seen.Qty != 20*market.Unit || r.seen.Avg != 200*rigDollar {
		t.Errorf("the strategy holds %+v, want 20 at 200", r.seen)
	}
}

func TestNodeCancelsAndRefusesOrdersOnPersistentDifference(t *testing.T) {
	r := newVenueRig(t, "orders.position_check=2s")
	r.run(2)
	r.buy("ACME", 4, 1)
	r.fill()
	r.holds["ACME"] = -3 * market.Unit
	r.run(4)
	r.ignores = []sim.RequestKind{sim.Positions} // silence clears nothing
	r.disconnect()
	r.run(6)
	r.want("CANCEL_ONLY mismatch [{ACME@SIM 4}] unknown=0")
	exit := r.intent("ACME", 4)
	exit.Side = market.Sell
	r.tell(orders.Place{Intent: exit})
	r.run(0.2)
	if len(r.working) != 0 || fmt.Sprint(r.refused) != "[BREAK]" {
		t.Errorf("working %v, refused %v; want none and BREAK", r.working, r.refused)
	}
}

func TestNodeTakesSplitWithoutLoss(t *testing.T) {
	r := newVenueRig(t, `risk.limits[3].max_long_qty="40"`)
	r.run(2)
	r.buy("ACME", 10, 10)
	r.fill()
	r.fill()
	r.run(1)
	r.holds["ACME"], r.mid = 40*market.Unit, 50*rigDollar
	r.adjust(orders.Adjustment{Key: "split", NewShares: 2, OldShares: 1})
	r.run(5)
	r.want("OPEN verified [{ACME@SIM 40}] unknown=0")
	if r.logged("were missed") || r.logged("code=error") {
		t.Error("the split failed the strategy")
	}
	if r.seen.Qty != 40*market.Unit || r.seen.Avg != 50*rigDollar || !r.seen.Realised.IsZero() {
		t.Errorf("the strategy holds %+v, want 40 at 50", r.seen)
	}
	if r.buy("ACME", 1); fmt.Sprint(r.refused) != "[LONG_LIMIT]" {
		t.Errorf("refused %v, want the 41st share over the position limit", r.refused)
	}
}

func TestNodeRefusesSplitAtOldPrice(t *testing.T) {
	r := newVenueRig(t)
	r.run(2)
	for _, ratio := range []string{"2:1", "1:4", "21:20"} {
		_, err := admin.New(r.node, nil).AdjustPosition(t.Context(), control.AdjustRequest{
			ID: "CA", Account: "A1", Symbol: "ACME", Split: ratio, Price: "100",
		})
		if !strings.Contains(fmt.Sprint(err), "does not reflect a "+ratio) {
			t.Errorf("%s: error = %v, want a refusal", ratio, err)
		}
	}
}

func TestNodeWarnsOfHeldSymbolThatIsNotConfigured(t *testing.T) {
	r := newVenueRig(t)
	r.run(2)
	for _, side := range []market.Side{market.Buy, market.Sell} {
		r.must(r.Receive("A1", sim.Request{
			Kind: sim.NewOrder, ClOrdID: market.ClOrdID(side.String()), Symbol: "GONE", Side: side, Qty: market.Unit, Price: r.mid,
		}))
		r.fill()
		r.run(3)
		warnings := fmt.Sprint(admin.New(r.node, nil).Status().Warnings)
		if strings.Contains(warnings, "GONE, which is not configured") != (side == market.Buy) {
			t.Errorf("after the %s: mode %s, warnings %s", side, r.mode(), warnings)
		}
	}
}
