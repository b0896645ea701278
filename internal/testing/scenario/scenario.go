// Package scenario tests a whole node in virtual time. A scenario is a market written as text, a
// list of steps for a scripted strategy, and overrides of a base node file. It runs as a replay
// against the paper venue.
package scenario

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// Scenario describes one run.
type Scenario struct {
	// Format is IEX, ITCH or Binance. The default is IEX.
	Format string
	// Market is the text that Recording reads. The default is Quiet.
	Market string
	// Steps are run by strategy s1, in order. Seconds count from its first quote.
	//
	//	SECONDS target SYMBOL QTY
	//	SECONDS buy|sell SYMBOL QTY PRICE|market day|gtc|ioc
	//	SECONDS cancel SYMBOL
	//	SECONDS ACTION SYMBOL
	Steps []string
	// Actions are custom steps, by name. An error ends the strategy.
	Actions map[string]Action
	// Set overrides keys of the base node file; see NodeFile.
	Set []string
	// Strategies can be named in the node file, in addition to "script".
	Strategies []strategy.Def
	// Adjust, if not nil, changes the replay's configuration before it runs.
	Adjust func(*backtest.ReplayConfig)
}

// Action is a custom step of the scripted strategy.
type Action func(c *strategy.Context, i market.Instrument) error

// Quiet is a market in which ACME and BOLT are quoted 99.99 to 100.01 for ten seconds.
const Quiet = "0 book ACME 99.99 100 100.01 100; 0 book BOLT 99.99 100 100.01 100; 10 end"

// Result is the outcome of a run. The lists hold what the scripted strategies received, in order.
type Result struct {
	Summary  backtest.ReplaySummary
	Orders   []string // accepted by the venue: "buy ACME 5 at 100.06"
	Fills    []string // "buy ACME 5 at 100.01"
	Refusals []string // the reason of each refused intent: "PHASE"
	Events   []string // every order event, as kind and reason: "accepted", "held gate"
	Modes    []string // each new gate mode before shutdown, starting with "OPEN"
	Trace    string   // all of the above with times, and the node's log
}

// Run runs the scenario and fails the test if it cannot run. The trace is logged if the test fails.
func (s Scenario) Run(t testing.TB) Result {
	t.Helper()
	result, err := s.Try(t)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// Try is like Run, but returns errors of the node file and of the replay.
func (s Scenario) Try(t testing.TB) (Result, error) {
	t.Helper()
	rec := &recorder{actions: s.Actions}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("scenario trace:\n%s", &rec.trace)
		}
	})
	cfg, err := s.replayConfig(t, rec)
	if err != nil {
		return Result{}, err
	}
	if s.Adjust != nil {
		s.Adjust(&cfg)
	}
	rec.result.Summary, err = backtest.Replay(t.Context(), cfg)
	rec.result.Trace = rec.trace.String()
	return rec.result, err
}

func (s Scenario) replayConfig(t testing.TB, rec *recorder) (backtest.ReplayConfig, error) {
	t.Helper()
	format, err := backtest.FormatOf(cmp.Or(s.Format, IEX))
	if err != nil {
		return backtest.ReplayConfig{}, err
	}
	scripted := strategy.Define("script", func() *script { return &script{rec: rec} })
	defs, err := strategy.Collect(append([]strategy.Def{scripted}, s.Strategies...)...)
	if err != nil {
		return backtest.ReplayConfig{}, err
	}
	steps := "strategies[0].params.steps=[" + strings.Join(s.Steps, ", ") + "]"
	file := config.Read("node.yaml", NodeFile(t, append([]string{steps}, s.Set...)...), defs)
	return backtest.ReplayConfig{
		Format: format, Files: []string{Recording(t, format.Name, cmp.Or(s.Market, Quiet))}, Config: file, Defs: defs,
		Log: slog.New(slog.NewTextHandler(&rec.trace, nil)),
	}, file.Err()
}

// Want fails the test unless got, a list of a Result, equals want.
func Want(t testing.TB, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
