package daemon_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
)

func TestStartAfterFlattenDoesNotEnterOnAFreshBar(t *testing.T) {
	tier.Long(t)
	for name, tc := range map[string]struct {
		use       string
		flattenAt int // seconds after the end of bar 1
		enter     func(*strategy.Context)
		event     string
	}{
		"target before the flatten": {"plain", 1, holdTen(), "lapsed"},
		"target during the flatten": {"saved", -1, holdTen(), "lapsed"},
		"order before the flatten":  {"saved", 1, buyTen(), "refused"},
		"order during the flatten":  {"plain", -1, buyTen(), "refused"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runAbsentee(t, tc.use, oneNode, func(r *absentee) {
				r.bar = func(c *strategy.Context, _ int, b feeds.Bar) {
					if b.Close > 100*dollar && c.Position(stock(0)).Qty == 0 {
						tc.enter(c)
					}
				}
				r.start()
				r.print(0, 10, 101)
				r.print(1, 10, 101)
				r.expect(stock(0), 0, "holds 10")
				r.at(1, 58)
				r.stopStrategy("absentee")
				r.at(2, tc.flattenAt)
				r.flatten()
				r.at(2, 3)
				r.startStrategy("absentee")
				r.print(2, 30, 101)
				r.expect(stock(0), 0, "holds 0")
				r.expectOrders(2)
				r.expectLate(tc.event)

				r.at(2, 58) // the next start is an ordinary one
				r.stopStrategy("absentee")
				r.at(3, 2)
				r.startStrategy("absentee")
				r.expect(stock(0), 10*time.Second, "holds 10")
			})
		})
	}
}

func (r *trader) stopStrategy(name string) {
	r.t.Helper()
	stop := control.StopRequest{Operation: control.Operation{Target: name, Reason: "test", Who: "ann"}}
	_, _, err := r.node().Admin.StopStrategy(r.t.Context(), stop)
	r.must(err)
}

func (r *trader) startStrategy(name string) {
	r.t.Helper()
	_, _, err := r.node().Admin.StartStrategy(r.t.Context(), control.Operation{Target: name, Reason: "test", Who: "ann"})
	r.must(err)
}
