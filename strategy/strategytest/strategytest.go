// Package strategytest tests strategies on scripted, random or recorded market data.
//
// [New] runs a strategy inside a real node, with its supervisors, risk gate and order manager; only
// the market and the venue are simulated. Runs use a virtual clock, so they are fast and
// reproducible. [W.CrashEach] injects a crash at every message. [Handle] tests handlers without a
// node.
package strategytest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy"
)

// Setup configures a test. The zero value uses the strategy's default parameters and one
// instrument, ACME.
type Setup struct {
	Params    string   // YAML, such as `{fast: 2, slow: 4, qty: "1"}`; empty uses the defaults
	Symbols   []string // listed on venue SIM with tick size 0.01 and lot size 1; default ACME
	Contracts []market.Contract
	Seed      uint64 // seeds actor scheduling; 0 schedules in arrival order
	// Bars is the length of the bars for OnBar, whether scripted or built from trades. The default
	// is one minute. The simulated node's timers keep firing during each bar, so bars of hours or
	// days make a test slow.
	Bars time.Duration
	// Cash is the starting cash for Context.Equity and Context.Cash, such as "25000". The default is
	// 100,000. As in a backtest, the venue rejects an order that it cannot pay for.
	Cash string
	// Borrow allows positions of any size, whatever Cash is.
	Borrow bool
	// IgnoreVolume fills orders whole in a scripted bar. By default they take at most its volume,
	// unless all bars of the symbol have none.
	IgnoreVolume bool
	// Calendar is the name or the file of the instruments' calendar, such as XNYS. The node starts on
	// Monday, 5 January 2026 at 14:30 UTC, when New York opens.
	Calendar string
	// AllowChildCrashes keeps the crash of a child actor from failing the test.
	// Outcome.ChildCrashes lists the crashes.
	AllowChildCrashes bool
	// NoContinuity is `continuity: false` in a node file: a target gets one attempt, and expires if it
	// is blocked for a second.
	NoContinuity bool
	// FeeInCoins is the rate of a fee on every fill, such as "0.1%". A purchase pays it from the quantity
	// bought, as on Binance without BNB; see [strategy.Fill.IsFee]. The default is no fee.
	FeeInCoins string
}

// W is the test harness for one strategy. It is not safe for concurrent use.
type W struct {
	t          testing.TB
	trials     strategy.Trials
	setup      Setup
	trial      strategy.Trial
	invariants []func(strategy.Outcome) error
	outcome    *strategy.Outcome // cached result of the crash-free run, or nil
	ordered    int               // orders consumed by ExpectOrder
	ran        bool
	script     *scriptBuilder
}

// New returns a test harness for the strategy that def defines. The second argument is the runner
// that executes the strategy in a simulated node; obtain the runner by calling failshut.World. The
// strategy runs when the first assertion is made, and a test that never runs it fails.
func New(t testing.TB, trials strategy.Trials, def strategy.Def, s Setup) *W {
	t.Helper()
	contracts, err := s.contracts()
	if s.Bars < 0 {
		err = fmt.Errorf("Setup.Bars is %v, want a positive duration", s.Bars)
	}
	cash, errCash := s.cash()
	fee, errFee := s.feeInCoins()
	if err = cmp.Or(err, errCash, errFee); err != nil {
		t.Fatalf("strategytest: %v", err)
	}
	w := &W{t: t, trials: trials, setup: s, trial: strategy.Trial{Def: def, Params: s.Params, Contracts: contracts, Seed: s.Seed, Bars: s.Bars}}
	w.script = newMarket(contracts, s.Bars)
	w.trial.Cash, w.trial.NoContinuity = cash, s.NoContinuity
	w.trial.FeeInCoins = fee
	w.trial.Borrow, w.trial.IgnoreVolume = s.Borrow, s.IgnoreVolume
	if s.Calendar != "" {
		if w.trial.Calendar, err = calendar.Load(s.Calendar); err != nil {
			t.Fatalf("strategytest: Setup.Calendar: %v", err)
		}
	}
	t.Cleanup(w.requireRun)
	return w
}

func (s Setup) cash() (market.Notional, error) {
	cash, err := market.ParseNotional(cmp.Or(s.Cash, "100000"))
	if err != nil || cash.Sign() <= 0 {
		return cash, fmt.Errorf("Setup.Cash is %q, want a positive amount such as 25000", s.Cash)
	}
	return cash, nil
}

func (s Setup) feeInCoins() (market.Rate, error) {
	rate, err := market.ParseRate(cmp.Or(s.FeeInCoins, "0"))
	if err != nil || rate < 0 {
		return 0, fmt.Errorf("Setup.FeeInCoins is %q, want a rate from 0 to below 10%%, such as 0.1%%", s.FeeInCoins)
	}
	return rate, nil
}

func (s Setup) contracts() ([]market.Contract, error) {
	if len(s.Contracts) > 0 {
		return s.Contracts, nil
	}
	symbols := s.Symbols
	if len(symbols) == 0 {
		symbols = []string{"ACME"}
	}
	var out []market.Contract
	for _, symbol := range symbols {
		i, err := market.Listed("SIM", market.Symbol(symbol))
		if err != nil {
			return nil, err
		}
		out = append(out, market.Contract{
			Instrument: i, Currency: "USD", Tick: tick, Lot: market.Unit, MinQty: market.Unit, MaxQty: 1000 * market.Unit, Multiplier: market.One,
		})
	}
	return out, nil
}

// tick is the default tick size, 0.01.
const tick = market.Price(10_000_000)

// Feed appends market data to the test, starting from the books that earlier calls left. An invalid
// script fails the test immediately.
func (w *W) Feed(f Feed) {
	w.t.Helper()
	if r, ok := f.(recorded); ok {
		if err := w.record(r); err != nil {
			w.t.Fatalf("strategytest: %v", err)
		}
		w.outcome = nil
		return
	}
	if w.trial.Recording != nil {
		w.t.Fatalf("strategytest: %v", errRecorded)
	}
	steps, err := w.script.next(f)
	if err != nil {
		w.t.Fatalf("strategytest: %v", err)
	}
	w.trial.Script = append(w.trial.Script, steps...)
	w.outcome = nil
}

// Faults injects venue faults, in the syntax of package venues/sim: for example "late_ack nth=3
// delay=50ms", "dup_exec every=2" or "fill_while_pending_cancel p=0.1". Random faults use
// Setup.Seed. The test fails if a fault is invalid or never fires.
func (w *W) Faults(faults ...string) {
	w.trial.Faults = append(w.trial.Faults, faults...)
	w.outcome = nil
}

// Invariant adds a check to apply after every test run, including the crash recovery runs of
// [W.CrashEach]. If the baseline run without crashes has already happened, the check is applied to
// that run immediately. The function is never called concurrently.
func (w *W) Invariant(holds func(strategy.Outcome) error) {
	w.t.Helper()
	w.invariants = append(w.invariants, holds)
	if w.outcome == nil {
		return
	}
	if err := holds(*w.outcome); err != nil {
		w.t.Errorf("strategytest: %v", err)
	}
}

// Outcome returns the result of running the strategy without injected crashes, performing the run
// on first use. Any invariant violation fails the test.
func (w *W) Outcome() strategy.Outcome {
	w.t.Helper()
	if w.outcome == nil {
		o := w.try(w.trial)
		for _, what := range slices.Concat(w.violations(o), w.unfiredFaults(o), w.childCrashes(o)) {
			w.t.Errorf("strategytest: %s", what)
		}
		w.outcome, w.ordered = &o, 0
	}
	return *w.outcome
}

// try performs one run, and aborts the test if that is not possible.
func (w *W) try(t strategy.Trial) strategy.Outcome {
	w.t.Helper()
	w.ran = true
	if len(t.Script) == 0 && t.Recording == nil {
		w.t.Fatal("strategytest: no market data; call Feed before making assertions")
	}
	o, err := w.trials.Try(context.Background(), t)
	if err != nil {
		w.t.Fatalf("strategytest: %v", err)
	}
	return o
}

// unfiredFaults returns a failure message if any configured fault or scripted call never occurred.
func (w *W) unfiredFaults(o strategy.Outcome) []string {
	out := w.unmadeCalls(o)
	if len(o.Fired) == len(w.trial.Faults) {
		return out
	}
	return append(out, fmt.Sprintf("of the faults %q only %q fired; use market data that triggers all of them", w.trial.Faults, o.Fired))
}

// violations returns the built-in and custom invariants that a run violated.
func (w *W) violations(o strategy.Outcome) []string {
	out := append([]string{}, o.Findings...)
	for _, holds := range w.invariants {
		if err := holds(o); err != nil {
			out = append(out, err.Error())
		}
	}
	return out
}
