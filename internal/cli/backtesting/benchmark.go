package backtesting

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// benchmarkResult is the result of buying and holding the symbol of --benchmark.
type benchmarkResult struct {
	Symbol market.Symbol `json:"symbol"`
	Return *float64      `json:"return"`
}

// benchmark returns the name and the return of what the run is compared with.
func (r *result) benchmark() (name string, total *float64) {
	if r.Benchmark == nil {
		return "Buy and hold", r.BuyAndHold
	}
	return string(r.Benchmark.Symbol), r.Benchmark.Return
}

// idle is a strategy that does nothing.
type idle struct{}

func (*idle) OnQuote(*strategy.Context, feeds.Quote) error { return nil }

// surveyBenchmark reads the benchmark's data, which --symbols or a config file may exclude from
// trading.
func (j *job) surveyBenchmark(ctx context.Context) (err error) {
	if j.benchmark == "" {
		return nil
	}
	src := j.source
	src.Symbols, src.Venues, src.Messages = []market.Symbol{j.benchmark}, nil, nil
	if j.benchmarkData, err = backtest.Survey(ctx, src, nil); err != nil {
		if missing, ok := errors.AsType[backtest.MissingSymbolError](err); ok {
			missing.Flag = "--benchmark"
			return missing
		}
		return fmt.Errorf("--benchmark: %w", err)
	}
	return nil
}

// addBenchmark plays the benchmark over the period of r. It is a run of its own, so that splits and
// dividends apply to it as to any symbol.
func (j *job) addBenchmark(ctx context.Context, r *result) (err error) {
	if j.benchmarkData == nil {
		return nil
	}
	s := j.settings
	s.Config, s.Strategy, s.Params, s.Bars, s.Warmup, s.Log = nil, "benchmark", "", 0, nil, nil
	s.Terms = backtest.Terms{Multiplier: backtest.BySymbol[market.Factor]{"": market.One}} // a return does not depend on it
	if s.From, s.Until = r.Data.Start, r.Data.End; j.data.Interval == 0 {
		s.Until++
	}
	if s.Defs, err = strategy.Collect(strategy.Define(s.Strategy, func() *idle { return &idle{} })); err != nil {
		return err
	}
	holding, o := *j, &observer{cfg: j.tracking()}
	holding.data, holding.settings, o.cfg.Curves = j.benchmarkData, s, j.page != nil
	held, err := holding.run(ctx, s, o, "")
	if err != nil {
		return fmt.Errorf("--benchmark: %w", err)
	}
	r.Benchmark, r.curves.Benchmark = &benchmarkResult{j.benchmark, held.BuyAndHold}, held.curves.Benchmark
	r.Profile = r.equity.Profile(held.held)
	const holidays = market.Timestamp(5 * 24 * time.Hour)
	if held.Data.Start-r.Data.Start > holidays || r.Data.End-held.Data.End > holidays {
		r.Warnings = append(r.Warnings, fmt.Sprintf("The benchmark %s covers only part of the run: %s.", j.benchmark, j.describePeriod(held.Data)))
	}
	return nil
}
