package node_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/admin"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

type puppetStep = func(*strategy.Context, market.Instrument)

// puppetState is what a test shares with the incarnations of one puppet.
type puppetState struct {
	next     puppetStep
	onStart  puppetStep
	onCancel puppetStep
	events   []string
	working  []strategy.Working

	inStart      func(*strategy.Context) // runs in OnStart itself
	failsToStart bool
}

// puppet is a strategy that runs the steps that a test hands it.
type puppet struct {
	Steps []string // its name
	of    func(name string) *puppetState
}

func (p *puppet) state() *puppetState { return p.of(p.Steps[0]) }

func (p *puppet) OnStart(c *strategy.Context, _ strategy.Start) error {
	if p.state().failsToStart {
		panic("test")
	}
	if f := p.state().inStart; f != nil {
		f(c)
	}
	c.Every("step", 50*time.Millisecond)
	if s := p.state(); s.onStart != nil {
		s.next = s.onStart
	}
	return nil
}

func (p *puppet) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	s, acme := p.state(), c.Instruments()[0]
	s.working = c.Working(acme)
	if step := s.next; step != nil {
		s.next = nil
		step(c, acme)
	}
	return nil
}

func (p *puppet) OnOrder(c *strategy.Context, e strategy.OrderEvent) error {
	s := p.state()
	if s.events = append(s.events, e.Kind); e.Kind == "cancelled" && s.onCancel != nil {
		s.onCancel(c, c.Instruments()[0])
	}
	return nil
}

// stopRig is a node with two strategies on one account. s1 holds 5 ACME with a plain stop at 92, and
// s2 holds 3 in a bracket with a stop at 91. s2 also bids for 2 at 99.
type stopRig struct {
	*venueRig
	set    []string
	s1, s2 *puppetState
	stop   strategy.Decision // of s1
}

const (
	plainStop   = "sell 5 stop 92"
	bracketStop = "sell 3 stop 91"
	restingBid  = "buy 2 at 99"
)

func newStopRig(t *testing.T, overrides ...string) *stopRig {
	t.Helper()
	r := &stopRig{venueRig: stoppedVenueRig(t), s1: &puppetState{}, s2: &puppetState{}, set: append([]string{
		"risk.controls.phases.continuous=[limit, market, stop]", "risk.controls.entitlements[0].strategies=[s1, s2]",
		"strategies[0].params.steps=[s1]",
		"strategies[1]={name: s2, use: script, account: A1, feeds: [sim], instruments: [ACME], params: {steps: [s2]}}",
	}, overrides...)}
	r.boot()
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) { c.Buy(i, 5*market.Unit, strategy.Limit(r.mid)) })
	r.fillOf("buy 5 at 100")
	r.do(r.s1, func(c *strategy.Context, i market.Instrument) { r.stop = sellStop(c, i, 5, 92) })
	r.do(r.s2, func(c *strategy.Context, i market.Instrument) {
		c.Buy(i, 3*market.Unit, strategy.Limit(r.mid), strategy.StopLoss(91*rigDollar))
	})
	r.fillOf("buy 3 at 100")
	r.do(r.s2, func(c *strategy.Context, i market.Instrument) { c.Buy(i, 2*market.Unit, strategy.Limit(99*rigDollar)) })
	r.wantWorking(plainStop, bracketStop, restingBid)
	r.s1.events, r.s2.events, r.received[sim.MassCancel] = nil, nil, 0
	return r
}

func sellStop(c *strategy.Context, i market.Instrument, shares market.Qty, dollars market.Price) strategy.Decision {
	return c.Sell(i, shares*market.Unit, strategy.StopAt(dollars*rigDollar))
}

func (r *stopRig) boot() {
	of := func(name string) *puppetState { return map[string]*puppetState{"s1": r.s1, "s2": r.s2}[name] }
	r.start(strategy.Define("script", func() *puppet { return &puppet{of: of} }), r.set...)
	r.run(3)
}

// restart starts a new node on a copy of the disk, as after kill -9.
func (r *stopRig) restart() { r.boot() }

// forgetS2 makes the next start use a plan that knows nothing of s2.
func (r *stopRig) forgetS2() {
	r.set = []string{r.set[0], r.set[2]}
	r.fileOnly = true
}

func (r *stopRig) do(s *puppetState, step puppetStep) {
	s.next = step
	r.run(0.5)
}

func (r *stopRig) crash(s *puppetState) {
	r.do(s, func(*strategy.Context, market.Instrument) { panic("test") })
	r.run(3)
}

func describeWorking(o sim.Report) string {
	if o.Ord == market.Stop {
		return fmt.Sprintf("%s %s stop %s", o.Side, o.Leaves, o.StopPx)
	}
	return fmt.Sprintf("%s %s at %s", o.Side, o.Leaves, o.Price)
}

// first moves a working order to the front of the venue's list.
func (r *stopRig) first(order string) {
	r.t.Helper()
	n := slices.IndexFunc(r.working, func(o sim.Report) bool { return describeWorking(o) == order })
	if n < 0 {
		r.t.Fatalf("the venue has no order %q", order)
	}
	r.working[0], r.working[n] = r.working[n], r.working[0]
}

func (r *stopRig) fillOf(order string) {
	r.t.Helper()
	r.first(order)
	if r.working[0].Price == 0 {
		r.working[0].Price = r.working[0].StopPx
	}
	r.fill()
	r.run(0.5)
}

// venueCancels cancels an order without a request.
func (r *stopRig) venueCancels(order string) {
	r.t.Helper()
	r.first(order)
	o := r.working[0]
	r.working = r.working[1:]
	o.Type, o.Status, o.ExecID, o.Leaves = sim.ExecCancelled, sim.StatusCancelled, r.nextID(), 0
	r.send("A1", o)
	r.run(0.5)
}

func (r *stopRig) wantWorking(want ...string) {
	r.t.Helper()
	var got []string
	for _, o := range r.working {
		got = append(got, describeWorking(o))
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		r.t.Fatalf("the venue has %q, want %q", got, want)
	}
}

// wantUntouched checks that the venue has just the two original stops, and got no mass cancel.
func (r *stopRig) wantUntouched() {
	r.t.Helper()
	r.wantWorking(plainStop, bracketStop)
	if placed, mass := r.received[sim.NewOrder], r.received[sim.MassCancel]; placed != 5 || mass > 0 {
		r.t.Fatalf("the venue got %d orders and %d mass cancels, want the first 5 orders and none", placed, mass)
	}
}

func (r *stopRig) trip(mode risk.Mode, keepStops *bool) api.Trip {
	r.t.Helper()
	confirm, err := admin.New(r.node, nil).Trip(control.TripRequest{Scope: "A1/*/*", Mode: mode.String(), Reason: "test", Who: "ann", KeepStops: keepStops})
	r.must(err)
	r.run(0.1)
	r.tell(orders.Reconcile{}) // the trip's own request has its time, because virtual time stands still
	r.run(1)
	ctx, cancel := context.WithCancel(r.t.Context())
	cancel()
	response, _ := confirm(ctx)
	return response
}

// wantUnprotected compares the strategies and quantities that status reports as unprotected.
func (r *stopRig) wantUnprotected(want ...string) {
	r.t.Helper()
	var got []string
	status := admin.New(r.node, nil).Status()
	for _, u := range status.Accounts[0].Unprotected {
		got = append(got, fmt.Sprint(u.Strategy, " ", u.Qty))
	}
	scrape := httptest.NewRecorder()
	r.node.Metrics().Handler().ServeHTTP(scrape, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if line := fmt.Sprintf(`failshut_positions_unprotected{account="A1"} %d`, len(want)); !strings.Contains(scrape.Body.String(), line) {
		r.t.Errorf("the metrics lack %s", line)
	}
	warnings := slices.DeleteFunc(status.Warnings, func(w string) bool { return !strings.Contains(w, "has no stop-loss") })
	if !slices.Equal(got, want) || len(warnings) != len(want) {
		r.t.Fatalf("unprotected are %q with the warnings %q, want %q", got, warnings, want)
	}
}
