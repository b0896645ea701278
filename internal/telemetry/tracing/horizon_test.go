package tracing

import (
	"slices"
	"testing"

	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

func TestTracesBegunAfterTheSendAreUnchanged(t *testing.T) {
	run := func(block int) (waterfalls []string) {
		f := newFixture(t, Config{})
		f.deps = f.InstrumentOrders(orders.Deps{Options: orders.Options{Account: "A1"}, Block: block})
		f.decide("sent", "")
		f.deps.Events.Sent(orders.New{ID: "sent"}, risk.Reading{})
		f.decide("unsent", "")
		f.report("unsent", us, orders.EventUnsent)
		f.decide("waiting", "")
		f.decide("refused", orders.ReasonJournal)
		f.trade("synced")
		f.wantMetric("gate_check_seconds_count", 5)
		for _, id := range []string{"sent", "unsent", "waiting", "refused", "synced"} {
			waterfalls = append(waterfalls, f.trace(id).Waterfall())
		}
		return waterfalls
	}
	if got, want := run(8), run(0); !slices.Equal(got, want) {
		t.Errorf("horizon mode:\n%v\njournal mode:\n%v", got, want)
	}
}
