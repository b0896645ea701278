package daemon_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
)

func TestSplitReachesWhatWasRemoved(t *testing.T) {
	for name, edits := range map[string]func(*rollout) []string{
		"strategy":   func(*rollout) []string { return withoutS },
		"instrument": (*rollout).withoutA,
	} {
		t.Run(name, func(t *testing.T) {
			withRollout(t, true, []string{n1}, func(r *rollout) {
				r.deploy(edits(r), n1)
				r.expectPage("holds 10 SAA")
				p := r.owner()
				must := func(_ any, err error) {
					r.t.Helper()
					if err != nil {
						r.t.Fatal(err)
					}
				}
				must(p.Admin.Trip(control.TripRequest{
					Scope: "A1/*/*", Mode: "CLOSED", KeepStops: new(false), Reason: "split", Who: "ann",
				}))
				r.expect(r.a, "holds 10")
				r.ShowQuote("SAA", 50*dollar, 5001*cent)
				r.Pass(2 * time.Second)

				split := control.AdjustRequest{
					ID: "split", Account: "A1", Symbol: "SAA", Split: "2:1", Price: "100", Reason: "test", Who: "ann",
				}
				_, err := p.Admin.AdjustPosition(r.t.Context(), split)
				if !strings.Contains(fmt.Sprint(err), "of strategy s, stop-loss 98") {
					r.t.Fatalf("error = %v, want a refusal that names the bracket", err)
				}
				before, _ := p.System().Backlog("strategies/s/strategy")
				split.EndBrackets = true
				must(p.Admin.AdjustPosition(r.t.Context(), split))
				r.Until("a new run", 5*time.Second, func() bool {
					after, _ := p.System().Backlog("strategies/s/strategy")
					return after.Epoch > before.Epoch
				})
				r.Pass(15 * time.Second)
				r.expectPage("holds 20 SAA")

				// The old stop at 98 would sell at once. The mock does not convert its position.
				orders := len(r.Exchange.State().Orders)
				must(p.Admin.Reset(r.t.Context(), control.ResetRequest{
					Scope: "A1/*/*", Reason: "split entered", Who: "ann", Person: "ann",
				}))
				r.Pass(time.Minute)
				r.expect(r.a, "holds 10")
				r.expectOrders(orders)
			})
		})
	}
}
