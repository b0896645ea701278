package daemon_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	journals "github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/indicator"
)

type dipState struct {
	Mean indicator.SMA
	Age  int
}

// The versions of a state that begins as firstDip.
type (
	firstDip struct{ Dip dipState }
	widerDip struct {
		Dip  dipState
		High market.Price `json:",omitzero"`
	}
	stricterDip struct {
		Dip  dipState
		High market.Price
	}
	renamedDip struct{ Entry dipState }
)

func (s *firstDip) dip() *dipState    { return &s.Dip }
func (s *widerDip) dip() *dipState    { return &s.Dip }
func (s *stricterDip) dip() *dipState { return &s.Dip }
func (s *renamedDip) dip() *dipState  { return &s.Entry }

// dipper buys under its average, with a stop. It sells above the average, or after 30 bars.
type dipper[T any] struct {
	Qty market.Qty
	strategy.Saved[T]
}

func dipperDef[T any]() strategy.Def {
	return strategy.Define("dipper", func() *dipper[T] { return &dipper[T]{Qty: 10 * market.Unit} })
}

func (s *dipper[T]) OnBar(c *strategy.Context, b feeds.Bar) error {
	state := any(&s.State).(interface{ dip() *dipState }).dip()
	mean, held := state.Mean.Add(b.Close, 50), c.Position(b.Instrument).Qty
	state.Age++
	if held == 0 {
		state.Age = 0
	}
	switch {
	case !state.Mean.Ready():
	case held == 0 && b.Close < mean:
		c.Buy(b.Instrument, s.Qty, strategy.StopLoss(90*dollar))
	case held > 0 && (b.Close > mean || state.Age > 30):
		c.Target(b.Instrument, 0)
	}
	return nil
}

// startPlan returns the plan of `config check` for the current file and strategies, with one line
// for each strategy and each risk.
func (r *trader) startPlan() string {
	r.t.Helper()
	var held redeploy.Holdings
	var err error
	if p := r.node(); p != nil {
		held, err = p.Holdings(r.t.Context())
		r.settings = held.Settings
	} else {
		held.Settings = r.settings
		held.Accounts, err = redeploy.Read(journals.ReplayDir(r.Disk(n1), "journal"), nil)
	}
	r.must(err)
	file, defs := r.load(r.text)
	plan, err := daemon.PlanStart(file, defs, held)
	r.must(err)
	var lines []string
	for _, x := range plan.Rows() {
		lines = append(lines, fmt.Sprintf("%s %s; %s; stops %s; state %s; %s",
			x.Strategy, x.Change, x.Positions, x.Stops, x.State, x.Trading))
	}
	return strings.Join(slices.Concat(lines, plan.Risks(), discards(plan)), "\n")
}

// discards returns the notes of a plan about states.
func discards(p redeploy.Plan) []string {
	return slices.DeleteFunc(p.Notes(), func(note string) bool { return !strings.Contains(note, "discard") })
}

func (r *trader) expectPlan(want string) {
	r.t.Helper()
	if got := r.startPlan(); got != want {
		r.t.Fatalf("got the plan\n%s\nwant\n%s", got, want)
	}
}

const (
	dipBracket = "holds 10, gtc sell 10 stop 90"
	dipKept    = "dipper continued; 10 SAA; stops kept for 10 SAA; state kept; unrestricted"
	dipLost    = "dipper continued; 10 SAA; stops kept for 10 SAA; state lost; suspended\n" +
		"strategy dipper would lose its state and be suspended, because "
)

// enterDip starts the first version, which buys at 97 and then holds for three bars.
func (r *trader) enterDip() {
	r.use(300, dipperDef[firstDip]())
	r.text += "orders: {keep_stops: true}\n"
	r.start()
	for range 4 {
		r.closeBar(97)
	}
	r.expectOrders(dipBracket, 2)
}

func (r *trader) dipIsSuspended() bool {
	return strings.Contains(strings.Join(r.node().StrategyWarnings("dipper"), "\n"), "is suspended")
}

func TestEditCausesNoTradeAndMatchesItsPlan(t *testing.T) {
	tier.Long(t)
	const newType = "the type of its state changes; leave the existing fields as they are, and tag new ones " +
		"`json:\",omitzero\"`"
	for name, c := range map[string]struct {
		def  strategy.Def
		keys string
		plan string
	}{
		"nothing":        {dipperDef[firstDip](), "bars: 1m", dipKept},
		"omitzero field": {dipperDef[widerDip](), "bars: 1m", dipKept},
		"other field":    {dipperDef[stricterDip](), "bars: 1m", dipLost + newType},
		"renamed field":  {dipperDef[renamedDip](), "bars: 1m", dipLost + newType},
		"parameter": {
			dipperDef[firstDip](), "bars: 1m, params: {qty: 12}, keep_state: false",
			dipLost + "its parameters change; remove `keep_state: false` from its entry",
		},
		"kept parameter and field": {dipperDef[widerDip](), "bars: 1m, params: {qty: 12}", dipKept},
		"bar length": {
			dipperDef[firstDip](), "bars: 2m",
			dipLost + "its bar length changes; keep `bars` until it is flat",
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.enterDip()
				r.defs = []strategy.Def{c.def}
				r.text = strings.Replace(r.text, "bars: 1m", c.keys, 1)
				r.expectPlan(c.plan)
				r.Stop(n1)
				r.expectPlan(c.plan)

				r.start()
				for range 6 {
					r.closeBar(97)
				}
				r.expectOrders(dipBracket, 2)
				if got := r.dipIsSuspended(); got != (c.plan != dipKept) {
					r.t.Fatalf("suspended: %t, after the plan %q", got, c.plan)
				}
				r.closeBar(103)
				r.closeBar(103)
				r.expectOrders("holds 0", 3)
			})
		})
	}
}

func TestKeepStateKeepsTheAgeOfAPosition(t *testing.T) {
	tier.Long(t)
	withStocks(t, 1, func(r *trader) {
		r.enterDip()
		r.defs = []strategy.Def{dipperDef[widerDip]()}
		r.restartWith("bars: 1m", "bars: 1m, params: {qty: 12}")
		_, _, err := r.node().Admin.SetParams(r.t.Context(), control.ParamsRequest{
			Operation: control.Operation{Target: "dipper", Reason: "tuning", Who: "ann"}, Params: "{qty: 14}",
		})
		r.must(err)
		r.Pass(5 * time.Second)
		for range 30 - 3 {
			r.closeBar(97)
		}
		r.expectOrders(dipBracket, 2)
		r.closeBar(97)
		r.expectOrders("holds 0", 3)
		r.closeBar(97)
		r.expect(stock(0), 0, "holds 14, gtc sell 14 stop 90")
		r.expectPlan(strings.ReplaceAll(dipKept, "10", "14"))
		r.expectHealthy()
	})
}

func TestPreviousBarLengthRecoversTheState(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.enterDip()
		r.restartWith("bars: 1m", "bars: 2m")
		r.closeBar(97)
		r.closeBar(97)
		r.restartWith("bars: 2m", "bars: 1m")
		r.closeBar(97)
		got := strings.Join(r.node().StrategyWarnings("dipper"), "\n")
		if !strings.Contains(got, "has its saved state back") {
			r.t.Fatalf("got the warnings %q, want the state back", got)
		}
		r.expectOrders(dipBracket, 2)
	})
}

func TestPlanShowsTheStopsThatAShutdownCancels(t *testing.T) {
	withStocks(t, 2, func(r *trader) {
		r.text += "orders: {keep_stops: false}\n"
		r.start()
		r.buyBracket(stock(0), 10*share)
		r.buyWithPlainStop(stock(1), 5*share)
		r.Pass(2 * time.Second)
		const held = "manual continued; 10 SAA, 5 SAB; stops placed again for 10 SAA"
		r.expectPlan(held + "; cancelled for 5 SAB; state none; unrestricted\n" +
			"strategy manual has no stop for 5 SAB after the shutdown, unless it places one again")
		bracket := r.Holding(stock(0))
		r.Stop(n1)
		r.expectPlan(held + "; state none; unrestricted")
		r.start()
		r.expect(stock(0), 5*time.Second, bracket)
		r.expect(stock(1), 0, "holds 5")
	})
}

func TestPlanOfARename(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.enterDip()
		r.text = strings.Replace(r.text, "{use: dipper", "{name: dip2, use: dipper", 1)
		r.expectPlan("dip2 added; flat; stops none; state none; no entries in SAA\n" +
			"dipper removed; 10 SAA; stops kept for 10 SAA; state not compared; exits only\n" +
			"strategy dip2 could not enter SAA in account A1 while a strategy that loses it may hold a position; " +
			"close that position, and deploy to its account's nodes first\n" +
			"strategy dipper holds 10 SAA in account A1, for which the file no longer has it, so only its stops and " +
			"exits would run; to rename it, set `renamed_from: dipper`, or else close its positions first")
		r.text = strings.Replace(r.text, "name: dip2", "name: dip2, renamed_from: dipper", 1)
		r.expectPlan("dip2 renamed; 10 SAA; stops kept for 10 SAA; state kept; unrestricted")
		r.Stop(n1)
		r.start()
		r.closeBar(97)
		r.expectPlan("dip2 continued; 10 SAA; stops kept for 10 SAA; state kept; unrestricted")
		r.expectOrders(dipBracket, 2)
	})
}

func TestFlatStrategyStartsAfreshAfterAnEdit(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.use(300, dipperDef[firstDip]())
		r.expectPlan("")
		r.start()
		r.closeBar(100)
		r.text = strings.Replace(r.text, "bars: 1m", "bars: 1m, params: {qty: 12}, keep_state: false", 1)
		r.expectPlan("dipper continued; flat; stops none; state discarded; unrestricted\n" +
			"strategy dipper would discard its state (Dip) and could repeat trades, because its parameters change")
		r.Stop(n1)
		r.start()
		r.closeBar(97)
		r.expect(stock(0), 0, "holds 12, gtc sell 12 stop 90")
		r.expectHealthy()
	})
}
