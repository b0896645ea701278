package backtesting

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/backtest/performance"
	"github.com/failshut/failshut/internal/config"
)

// sweepResult is the JSON output of a sweep.
type sweepResult struct {
	Schema   string         `json:"schema"`
	Strategy string         `json:"strategy"`
	RankBy   string         `json:"rank_by"`
	Runs     []*sweepRun    `json:"runs"` // the best first
	Invalid  []sweepInvalid `json:"invalid"`
	Notices  []string       `json:"notices"`
	Data     dataSummary    `json:"data"`
	Costs    costs          `json:"costs"`
}

// sweepPoint is one combination of parameters.
type sweepPoint struct {
	Values map[string]string `json:"values"` // the swept parameters
	Params string            `json:"params"` // all overrides, in the form that --params takes
}

type sweepRun struct {
	Rank int `json:"rank"`
	sweepPoint
	performance.Figures
	Strategies []performance.Strategy     `json:"strategies"`
	Refused    map[string]uint64          `json:"refused"`
	Rejected   map[string]uint64          `json:"rejected"`
	NoTrades   *string                    `json:"no_trades"`
	Failures   []backtest.StrategyFailure `json:"failures"`
	Warnings   []string                   `json:"warnings"`
}

type sweepInvalid struct {
	sweepPoint
	Error string `json:"error"`
}

// sweep runs every valid combination, and writes the output files for the best.
func (j *job) sweep(ctx context.Context) (Outcome, error) {
	r := j.planned
	r.RankBy = j.rankBy.name
	if err := j.runGrid(ctx, r); err != nil {
		return Outcome{}, err
	}
	j.console.Notify(r.Notices[len(j.data.Notices):]...)
	j.rankBy.rank(r.Runs)
	j.rankBy.warnUnscored(r.Runs[0], &r.Runs[0].Warnings)
	var failures []backtest.StrategyFailure
	for _, run := range r.Runs {
		failures = append(failures, run.Failures...)
	}
	if len(j.files.files) > 0 {
		if _, err := j.runAndSave(ctx, r.Runs[0].Params); err != nil {
			return Outcome{}, err
		}
	}
	return Outcome{JSON: r, Text: sweepText(j, r), Failures: failures}, nil
}

// planSweep divides the grid into runs and invalid combinations. It fails if none is valid.
func (j *job) planSweep() (*sweepResult, error) {
	r := &sweepResult{Schema: "failshut.backtest.sweep/1", Strategy: j.strategy.name, Invalid: []sweepInvalid{}}
	for n := range gridSize(j.grid) {
		point := sweepPoint{Values: map[string]string{}}
		var layers []config.Raw
		for i, value := range combination(j.grid, n) {
			point.Values[j.grid[i].name], layers = value, append(layers, j.grid[i].layer(value))
		}
		var err error
		if point.Params, err = j.merge(layers...); err != nil {
			r.Invalid = append(r.Invalid, sweepInvalid{point, briefParamsError(err)})
		} else {
			r.Runs = append(r.Runs, &sweepRun{sweepPoint: point})
		}
	}
	if len(r.Runs) == 0 {
		return nil, usagef("no combination of the --sweep values is valid; for %s: %s", r.Invalid[0].Params, r.Invalid[0].Error)
	}
	return r, nil
}

// briefParamsError describes invalid parameters on one line.
func briefParamsError(err error) string {
	mistakes, ok := errors.AsType[config.Mistakes](err)
	if !ok {
		return err.Error()
	}
	var parts []string
	for _, m := range mistakes {
		parts = append(parts, strings.TrimPrefix(m.Message, "params: "))
		if m.Suggestion != "" {
			parts = append(parts, m.Suggestion)
		}
	}
	return strings.Join(parts, "; ")
}

// runGrid fills in r.Runs with one worker for each core. The first error cancels the other runs.
func (j *job) runGrid(ctx context.Context, r *sweepResult) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next, finished atomic.Int64
	var stuck atomic.Pointer[backtest.StuckError]
	var workers sync.WaitGroup
	size, progress := int64(len(r.Runs)), j.console.newProgress()
	showProgress := func(float64) {
		progress.report(func(time.Duration) string { return fmt.Sprintf("sweep: %d of %d runs finished", finished.Load(), size) })
	}
	for range min(runtime.GOMAXPROCS(0), len(r.Runs)) {
		workers.Go(func() {
			for n := next.Add(1) - 1; n < size && ctx.Err() == nil; n = next.Add(1) - 1 {
				run := r.Runs[n]
				settings := j.settingsFor(run.Params)
				settings.Progress, settings.Log = showProgress, nil // logs of parallel runs would mix
				got, err := j.run(ctx, settings, &observer{cfg: j.tracking()}, run.Params)
				if e, ok := errors.AsType[backtest.StuckError](err); ok {
					stuck.Store(&e)
				}
				if err != nil {
					cancel(err)
					return
				}
				run.Figures, run.Refused, run.Rejected = got.Figures, got.Refused, got.Rejected
				run.NoTrades, run.Failures, run.Warnings, run.Strategies = got.NoTrades, got.Failures, got.Warnings, got.Strategies
				if n == 0 {
					r.Data, r.Costs, r.Notices = got.Data, got.Costs, got.Notices
				}
				finished.Add(1)
				showProgress(1)
			}
		})
	}
	workers.Wait()
	if err := stuck.Load(); err != nil {
		return *err
	}
	return context.Cause(ctx)
}
