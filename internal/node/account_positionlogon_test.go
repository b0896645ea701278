package node_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim"
)

func TestBrokerThatOnceReportedPositionsMustDoSoAtEachLogon(t *testing.T) {
	for name, logon := range map[string]func(*stopRig){"restart": (*stopRig).restart, "reconnect": func(r *stopRig) { r.disconnect() }} {
		t.Run(name, func(t *testing.T) {
			r := newStopRig(t)
			r.ignores, r.holds["BOLT"] = []sim.RequestKind{sim.Positions}, 48*market.Unit
			logon(r)
			r.run(10)
			warnings := fmt.Sprint(admin.New(r.node, nil).Status().Warnings)
			if r.mode().Severity() < risk.CancelOnly.Severity() || !strings.Contains(warnings, "did not answer the position request; the account does not open") {
				t.Fatalf("mode %s with the warnings %s, want no trading and the cause", r.mode(), warnings)
			}
			r.first(plainStop)
			r.first(bracketStop)
			r.ignores, r.holds["BOLT"] = nil, 0
			r.run(10)
			r.want("OPEN verified [{ACME@SIM 8}] unknown=0")
		})
	}
}

func TestFlattenKeepsStopsUntilItCanTrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStopRig(t, "orders.keep_stops=true")
		r.ignores = []sim.RequestKind{sim.Positions}
		r.disconnect()
		r.run(3)
		r.flatten("A1/*/*", `"flat":false`, `"orders_sent":0`)
		r.wantWorking(plainStop, bracketStop)
	})
}
