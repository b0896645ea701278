package node_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// bracketAfterFill buys nine shares with a stop-loss once it holds one, and shows the test its
// brackets at each start.
type bracketAfterFill struct {
	Steps   []string
	resumed *[]strategy.Bracket
}

func (s *bracketAfterFill) OnStart(c *strategy.Context, _ strategy.Start) error {
	*s.resumed = c.Brackets(c.Instruments()[0])
	return nil
}

func (*bracketAfterFill) OnFill(c *strategy.Context, _ strategy.Fill) error {
	if i := c.Instruments()[0]; c.Position(i).Qty == market.Unit {
		c.Buy(i, 9*market.Unit, strategy.Limit(100*rigDollar), stopAt95)
	}
	return nil
}

// call runs the node until request, which waits for it, has returned.
func (r *venueRig) call(request func() (any, error)) error {
	done := make(chan error, 1)
	go func() {
		_, err := request()
		done <- err
	}()
	for len(done) == 0 {
		runtime.Gosched()
		r.run(0.0001)
	}
	return <-done
}

func TestNodeTakesSplitOnlyWithoutBrackets(t *testing.T) {
	tier.Long(t)
	var resumed []strategy.Bracket
	r := stoppedVenueRig(t)
	def := strategy.Define("script", func() *bracketAfterFill { return &bracketAfterFill{resumed: &resumed} })
	r.start(def, `risk.limits[3].max_long_qty="40"`, allowStops)
	r.run(2)
	r.buy("ACME", 1)
	for range 2 {
		r.fill()
		r.run(0.5)
	}
	if len(r.working) != 1 || r.working[0].StopPx != 95*rigDollar {
		t.Fatalf("working %+v, want the stop at 95", r.working)
	}
	svc := admin.New(r.node, nil)
	split := func(ratio, price string, endBrackets bool) error {
		return r.call(func() (any, error) {
			return svc.AdjustPosition(t.Context(), control.AdjustRequest{
				ID: "CA", Account: "A1", Symbol: "ACME", Split: ratio, Price: price, Reason: "split", Who: "ann", EndBrackets: endBrackets,
			})
		})
	}
	if err := split("2:1", "200", true); !strings.Contains(fmt.Sprint(err), "has open orders") {
		t.Fatalf("error = %v, want a refusal because of the stop order", err)
	}

	r.must(r.call(func() (any, error) {
		return svc.Trip(control.TripRequest{Scope: "A1/*/*", Mode: "CLOSED", KeepStops: new(false), Reason: "split", Who: "ann"})
	}))
	r.run(1)
	r.holds["ACME"], r.mid = 20*market.Unit, 50*rigDollar
	r.run(0.2)
	if err := split("2:1", "100", false); !strings.Contains(fmt.Sprint(err), "of strategy s1, stop-loss 95") {
		t.Fatalf("error = %v, want a refusal that names the bracket; resumed %+v", err, resumed)
	}
	r.must(split("2:1", "100", true))
	r.run(5)
	r.must(r.call(func() (any, error) {
		return svc.Reset(t.Context(), control.ResetRequest{Scope: "A1/*/*", Reason: "split entered", Who: "ann", Person: "ann"})
	}))
	r.run(5)
	r.want("OPEN verified [{ACME@SIM 20}] unknown=0")
	if len(resumed) != 0 || len(r.working) != 0 {
		t.Errorf("resumed %+v, working %+v; want no bracket and no exit order", resumed, r.working)
	}
}

func TestSplitThatIsNotAppliedKeepsBrackets(t *testing.T) {
	r := stoppedVenueRig(t)
	def := strategy.Define("script", func() *bracketAfterFill { return &bracketAfterFill{resumed: new([]strategy.Bracket)} })
	r.start(def, allowStops)
	r.run(2)
	svc := admin.New(r.node, nil)
	split := func(ratio string) error {
		return r.call(func() (any, error) {
			return svc.AdjustPosition(t.Context(), control.AdjustRequest{
				ID: "CA", Account: "A1", Symbol: "ACME", Split: ratio, Price: "200", Reason: "split", Who: "ann", EndBrackets: true,
			})
		})
	}
	r.must(split("2:1"))
	r.run(5)
	r.buy("ACME", 1)
	for range 2 {
		r.fill()
		r.run(0.5)
	}
	r.must(r.call(func() (any, error) {
		return svc.Trip(control.TripRequest{Scope: "A1/*/*", Mode: "CLOSED", KeepStops: new(false), Reason: "split", Who: "ann"})
	}))
	r.run(1)
	r.must(split("2:1"))
	r.must(r.sys.Stop(t.Context()))
	r.start(def, allowStops)
	r.run(5)
	svc = admin.New(r.node, nil)
	r.must(split("2:1")) // only the journal knows that it was applied
	if err := split("3:1"); !strings.Contains(fmt.Sprint(err), "already entered with other values") {
		t.Fatalf("error = %v, want a refusal of the ID", err)
	}
	r.node.Reload("s1") // so that the brackets come from the journal
	r.run(5)
	r.must(r.call(func() (any, error) {
		return svc.Reset(t.Context(), control.ResetRequest{Scope: "A1/*/*", Reason: "split entered", Who: "ann", Person: "ann"})
	}))
	r.run(5)
	if len(r.working) != 1 || r.working[0].StopPx != 95*rigDollar || r.working[0].Leaves != 9*market.Unit {
		t.Errorf("working %+v, want the stop for 9 at 95", r.working)
	}
}
