package daemon_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func startManualTrio(t *testing.T) (*nodetest.Cluster, *nodetest.Broker, nodetest.Manual) {
	b, manual := nodetest.NewAlpaca(t, 1, 3), nodetest.NewManual()
	w := nodetest.New(t, nodetest.Setup{
		Members: threeMembers, Venues: []nodetest.Venue{b},
		Defs: func(*nodetest.Process) []strategy.Def { return []strategy.Def{manual.Def()} },
		File: func(id string) string {
			return b.Keys(id, threeMembers...) + "instruments: [" + b.Instruments("") + "]\nstrategies: [{use: manual}]\n" +
				"risk: {first_open: auto, preset: {name: standard, max_order_value: 5000, max_position_value: 5000, max_daily_loss: 100}}\n"
		},
	})
	for _, id := range w.Members {
		w.Start(id)
	}
	w.Pass(20 * time.Second)
	return w, b, manual
}

func TestDrainPlanWarnsOfUnknownOrders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, b, manual := startManualTrio(t)
		expectWarning := func(want bool) {
			t.Helper()
			all, err := w.Owner("A1").Admin.DrainPlan(t.Context())
			if err != nil || strings.Contains(fmt.Sprint(all.Plans), "UNKNOWN orders") != want {
				t.Errorf("got the plans %+v, %v; want the warning: %t", all.Plans, err, want)
			}
		}
		expectWarning(false)
		b.Gateway.Intercept(func(r nodetest.Request) (treatment nodetest.Treatment) {
			if r.Kind == nodetest.NewOrder {
				treatment.Failure = nodetest.FailBefore
			}
			return treatment
		})
		manual.Do(w, func(c *strategy.Context) { c.Buy(nodetest.Stock(0), market.Unit) })
		w.Until("an UNKNOWN order", time.Minute, func() bool { return w.Owner("A1").AccountOf("A1").Status().Unknown > 0 })
		expectWarning(true)
	})
}

func TestStoppingNodeSaysWhyItsPeersAreUnreachable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _, _ := startManualTrio(t)
		w.Isolate("n3", true)
		p := w.Process("n3")
		_, running := p.Admin.Forward(t.Context(), "n1", nil)
		w.Stop("n3")
		_, stopping := p.Admin.Forward(t.Context(), "n1", nil)
		const why = "n3, which is shutting down"
		if running == nil || strings.Contains(running.Error(), why) || !strings.Contains(fmt.Sprint(stopping), why) {
			t.Errorf("got %v while it runs, and %v while it stops", running, stopping)
		}
	})
}
