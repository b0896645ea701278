package node_test

import (
	"testing"

	"github.com/failshut/failshut/internal/testing/scenario"
)

func TestExitsUseHalfOfTheVenueRateReserve(t *testing.T) {
	r := gateScenario("", `1 buy ACME 2 100.01 day; 3 buy BOLT 1 39.9 day; 3 buy BOLT 2 39.9 day; 3 buy BOLT 3 39.9 day;
		3 sell ACME 1 101 day; 3 sell ACME 1 102 ioc`, "venues[0].rate.orders=4; venues[0].rate.reserve_bps=5000").Run(t)
	scenario.Want(t, r.Refusals, "RATE", "RATE")
	scenario.Want(t, r.Orders, "buy ACME 2 at 100.01", "buy BOLT 1 at 39.9", "buy BOLT 2 at 39.9", "sell ACME 1 at 101")
}
