package node_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim"
)

// TestOrderKeysChangeBehaviour runs each probe twice: it must be false without the setting and true
// with it.
func TestOrderKeysChangeBehaviour(t *testing.T) {
	tier.Long(t)
	const dropCopy = "venues[0].accounts[0].drop_copy=COPY"
	token := "admin.tokens[0]={name: ann, roles: [trader], sha256: " + strings.Repeat("a", 64) + "}"
	for _, c := range []struct {
		set   string
		base  []string
		probe func(*venueRig) bool
	}{
		{"orders.mode=horizon", nil, reservesIDs(1)},
		{"orders.block=2", []string{"orders.mode=horizon"}, reservesIDs(2)},
		{"orders.ttl=100ms", nil, refusesOldDecision},
		{"orders.answer_after=500ms", nil, lostOrderIsUnknownAfter(1)},
		{"orders.absent_needed=50", nil, lostOrderIsUnknownAfter(12)},
		{"orders.absent_spacing=1m", nil, lostOrderIsUnknownAfter(12)},
		{"orders.ask_again.base=1h", []string{"orders.ask_again={base: 1s, cap: 1h}", "orders.quiet_after=1h"}, lostOrderIsUnknownAfter(12)},
		{"orders.ask_again.cap=4s", []string{"orders.ask_again={base: 4s, cap: 1h}", "orders.quiet_after=1h"}, keepsAsking},
		{"orders.quiet_after=1s", nil, asksAboutQuietOrders},
		{"orders.block_unknown=account", []string{`risk.limits[1].max_unknown_orders="5"`}, blocksOtherSymbol},
		{"orders.retain_ids=1s", nil, forgetsFilledOrder},
		{"orders.position_check=1s", nil, func(r *venueRig) bool { return r.received[sim.Positions] > 1 }},
		{"venues[0].dialect.mass_status=false", nil, func(r *venueRig) bool { return r.received[sim.MassStatus] == 0 }},
		{"venues[0].dialect.mass_cancel=false", nil, cancelsSinglyOnly},
		{"venues[0].dialect.resend=false", nil, distrustsAbsenceAfterReconnect},
		{"venues[0].dialect.exec_key=symbol", nil, expectsExecIDInTwoSymbols},
		{"venues[0].rate.cancels=2", nil, pacesCancels},
		{"venues[0].rate.questions=10", []string{"venues[0].rate.questions=1", "orders.quiet_after=1s"}, asksAboutQuietOrders},
		{"venues[0].session.cancel_on_disconnect=false", nil, expectsOrdersToSurvive},
		{dropCopy, nil, modeAfterCopiedFill(risk.ReduceOnly)},
		{"risk.controls.break.close_after=500ms", []string{dropCopy}, modeAfterCopiedFill(risk.Closed)},
		{"risk.limits[1].max_unknown_orders=1", []string{"orders.block_unknown=none"}, tradesWithUnknownOrder},
		{"risk.limits[1].max_repeat_rejects=2", nil, stopsAfterThreeRejects},
		{"risk.limits[1].modify_rate=1", []string{"risk.limits[1].modify_burst=1"}, refusesSecondReplace},
		{"risk.limits[1].modify_burst=1", []string{"risk.limits[1].modify_rate=1"}, refusesSecondReplace},
		{"risk.controls.entitlements[0].traders=[ann]", []string{token}, acceptsOrderFrom("ann")},
		{"risk.controls.entitlements[0].venues=[SIM]", []string{"risk.controls.entitlements[0].venues=[]"}, acceptsOrderFrom("s1")},
	} {
		t.Run(c.set, func(t *testing.T) {
			for i, overrides := range [][]string{c.base, append(slices.Clone(c.base), c.set)} {
				r := newVenueRig(t, overrides...)
				r.run(3)
				r.want("OPEN verified [] unknown=0")
				if got := c.probe(r); got != (i == 1) {
					t.Errorf("with %q the probe is %t", overrides, got)
				}
			}
		})
	}
}

func reservesIDs(records int) func(*venueRig) bool {
	return func(r *venueRig) bool {
		r.buy("ACME", 1, 2, 3)
		n := 0
		for record, err := range journal.Read(r.member.Disk(), "journal", 0) {
			if r.must(err); record.Kind == orders.KindReserve {
				n++
			}
		}
		return n >= records
	}
}

func refusesOldDecision(r *venueRig) bool {
	in := r.intent("ACME", 1)
	in.Decided = r.node.Now().Mono - int64(500*time.Millisecond)
	r.tell(orders.Place{Intent: in})
	r.run(0.2)
	return len(r.working) == 0
}

func (r *venueRig) loseOrder() {
	r.ignores = append(r.ignores, sim.NewOrder)
	r.buy("ACME", 1)
}

func lostOrderIsUnknownAfter(seconds float64) func(*venueRig) bool {
	return func(r *venueRig) bool {
		r.loseOrder()
		r.run(seconds)
		return r.status().Unknown == 1
	}
}

func keepsAsking(r *venueRig) bool {
	r.ignores = []sim.RequestKind{sim.StatusRequest}
	r.loseOrder()
	r.run(40)
	return r.received[sim.StatusRequest] >= 7 // each round takes at most 2 s and the cap
}

func asksAboutQuietOrders(r *venueRig) bool {
	r.buy("ACME", 1, 2, 3)
	r.run(1.5)
	return r.received[sim.StatusRequest] == 3
}

func blocksOtherSymbol(r *venueRig) bool {
	r.loseOrder()
	r.run(2.5)
	r.buy("BOLT", 1)
	return slices.Contains(r.refused, string(orders.ReasonUnknown))
}

func forgetsFilledOrder(r *venueRig) bool {
	r.buy("ACME", 1)
	r.fill()
	for range 2 {
		r.tell(orders.Day{})
		r.run(2)
	}
	_, known := r.node.OrderManager("A1").Blotter().Order("@1")
	return !known
}

func cancelsSinglyOnly(r *venueRig) bool {
	r.buy("ACME", 1)
	r.tell(orders.CancelAll{})
	r.run(0.2)
	return r.received[sim.MassCancel] == 0 && len(r.working) == 0
}

func distrustsAbsenceAfterReconnect(r *venueRig) bool {
	r.ignores = []sim.RequestKind{sim.Positions}
	r.loseOrder()
	r.disconnect()
	r.run(12)
	return r.status().Unknown == 1
}

func expectsExecIDInTwoSymbols(r *venueRig) bool {
	r.buy("ACME", 1)
	r.buy("BOLT", 1)
	r.fill()
	r.lastID--
	r.fill()
	r.run(0.2)
	return !r.logged("exec_id_reused")
}

func pacesCancels(r *venueRig) bool {
	r.buy("ACME", 1, 2, 3, 4, 5, 6, 7, 8)
	r.tell(orders.CancelAll{})
	r.run(0.8)
	early := r.received[sim.CancelOrder]
	r.run(3)
	if len(r.working) != 0 || r.received[sim.CancelOrder] != 8 || r.logged("event=unknown") {
		r.t.Errorf("%d cancels left %d orders working, want 8, 0 and no UNKNOWN", r.received[sim.CancelOrder], len(r.working))
	}
	return early == 2
}

func expectsOrdersToSurvive(r *venueRig) bool {
	r.ignores = []sim.RequestKind{sim.CancelOrder}
	r.buy("ACME", 1)
	r.disconnect()
	r.run(3)
	return !r.logged("event=survived")
}

func modeAfterCopiedFill(want risk.Mode) func(*venueRig) bool {
	return func(r *venueRig) bool {
		r.ignores = []sim.RequestKind{sim.StatusRequest}
		r.buy("ACME", 1)
		r.send("COPY", r.execute())
		r.run(1)
		return r.mode() == want
	}
}

func tradesWithUnknownOrder(r *venueRig) bool {
	r.loseOrder()
	r.run(2.5)
	r.buy("ACME", 2)
	return r.status().Unknown == 1 && r.received[sim.NewOrder] == 2
}

func stopsAfterThreeRejects(r *venueRig) bool {
	r.rejects = true
	r.buy("ACME", 1, 2, 3)
	r.buy("ACME", 4)
	return r.received[sim.NewOrder] == 3 && r.logged(string(risk.CodeRepeatReject))
}

func refusesSecondReplace(r *venueRig) bool {
	r.buy("ACME", 1, 2)
	for _, o := range r.working {
		r.tell(orders.ReplaceOrder{ID: o.ClOrdID, Qty: 3 * o.Qty})
		r.run(0.2)
	}
	return r.received[sim.ReplaceOrder] == 1
}

func acceptsOrderFrom(name string) func(*venueRig) bool {
	return func(r *venueRig) bool {
		in := r.intent("ACME", 1)
		in.Strategy = name
		r.tell(orders.Place{Intent: in})
		r.run(0.2)
		return len(r.working) == 1
	}
}
