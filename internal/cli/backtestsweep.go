package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/performance"
	"github.com/failshut/failshut/internal/report"
)

// sweepResult is the JSON output of a sweep.
type sweepResult struct {
	Schema   string         `json:"schema"`
	Strategy string         `json:"strategy"`
	Runs     []*sweepRun    `json:"runs"` // highest net PnL first, then in the order of the grid
	Invalid  []sweepInvalid `json:"invalid"`
	Notices  []string       `json:"notices"`
	Data     backtestData   `json:"data"`
	Costs    backtestCosts  `json:"costs"`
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
	Refused  map[string]uint64          `json:"refused"`
	Rejected map[string]uint64          `json:"rejected"`
	NoTrades *string                    `json:"no_trades"`
	Failures []backtest.StrategyFailure `json:"failures"`
	Warnings []string                   `json:"warnings"`
}

type sweepInvalid struct {
	sweepPoint
	Error string `json:"error"`
}

// sweep runs every valid combination, and writes the output files for the best.
func (c *cli) sweep(ctx context.Context, job *backtestJob, files *pendingFiles, page, trades io.Writer) error {
	r := job.planned
	r.Notices = append(r.Notices, job.data.Notices...)
	if err := c.runGrid(ctx, job, r); err != nil {
		return err
	}
	slices.SortStableFunc(r.Runs, func(a, b *sweepRun) int { return b.NetPnL.Cmp(a.NetPnL) })
	var failures []backtest.StrategyFailure
	for n, run := range r.Runs {
		run.Rank, failures = n+1, append(failures, run.Failures...)
	}
	if page != nil || trades != nil {
		if _, err := c.runAndSave(ctx, job, r.Runs[0].Params, files, page, trades); err != nil {
			return err
		}
	} else {
		for _, notice := range r.Notices[len(job.data.Notices):] {
			c.notice(notice)
		}
	}
	var out any = r
	if c.output != "json" {
		out = preformatted(sweepText(job, r))
	}
	if err := printResult(c.stdout, c.output, out); err != nil {
		return err
	}
	return job.verdict(failures)
}

// planSweep divides the grid into runs and invalid combinations. It fails if none is valid.
func (c *cli) planSweep(job *backtestJob) (*sweepResult, error) {
	name := job.strategy.name
	r := &sweepResult{Schema: "failshut.backtest.sweep/1", Strategy: name, Invalid: []sweepInvalid{}, Notices: []string{}}
	base := config.RawParams(job.strategy.params)
	for n := range gridSize(job.grid) {
		point, layers := sweepPoint{Values: map[string]string{}}, []config.Raw{base}
		for i, value := range combination(job.grid, n) {
			point.Values[job.grid[i].name], layers = value, append(layers, job.grid[i].layer(value))
		}
		point.Params = config.MergeParams(c.defs.Params(name), layers...)
		if err := config.ReadParams(point.Params, c.defs.Params(name)); err != nil {
			r.Invalid = append(r.Invalid, sweepInvalid{point, briefParamsError(err)})
		} else {
			r.Runs = append(r.Runs, &sweepRun{sweepPoint: point})
		}
	}
	if len(r.Runs) == 0 {
		return nil, usagef("no combination of --sweep is valid; for %s: %s", r.Invalid[0].Params, r.Invalid[0].Error)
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
func (c *cli) runGrid(ctx context.Context, job *backtestJob, r *sweepResult) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next, finished atomic.Int64
	var workers sync.WaitGroup
	size, progress := int64(len(r.Runs)), c.newProgress()
	showProgress := func(float64) {
		progress.report(func(time.Duration) string { return fmt.Sprintf("sweep: %d of %d runs finished", finished.Load(), size) })
	}
	for range min(runtime.GOMAXPROCS(0), len(r.Runs)) {
		workers.Go(func() {
			for n := next.Add(1) - 1; n < size && ctx.Err() == nil; n = next.Add(1) - 1 {
				run := r.Runs[n]
				settings := job.settingsFor(run.Params)
				settings.Progress = showProgress
				result, err := job.run(ctx, settings, &backtestObserver{cash: job.cash}, run.Params)
				if err != nil {
					cancel(err)
					return
				}
				run.Figures, run.Refused, run.Rejected = result.Figures, result.Refused, result.Rejected
				run.NoTrades, run.Failures, run.Warnings = result.NoTrades, result.Failures, result.Warnings
				if n == 0 {
					r.Data, r.Costs, r.Notices = result.Data, result.Costs, result.Notices
				}
				finished.Add(1)
				showProgress(1)
			}
		})
	}
	workers.Wait()
	return context.Cause(ctx)
}

// sweepText renders a sweep for the terminal.
func sweepText(job *backtestJob, r *sweepResult) string {
	var b strings.Builder
	writeHeading(&b, job, job.strategy.params, r.Data)
	t := report.Table{Columns: []string{"Rank"}}
	for _, axis := range job.grid {
		t.Columns = append(t.Columns, axis.name)
	}
	t.Columns = append(t.Columns, "Net PnL", "Return", "Max drawdown", "Sharpe", "Win rate", "Fills", "Fees")
	var warnings []string
	for _, run := range r.Runs[:min(len(r.Runs), maxSweepRows)] {
		row := []string{fmt.Sprint(run.Rank)}
		for _, axis := range job.grid {
			row = append(row, run.Values[axis.name])
		}
		t.Rows = append(t.Rows, append(row,
			signed(formatMoney(run.NetPnL)), signed(formatPercent(&run.Return)), formatMoney(run.MaxDrawdown),
			formatRatio(run.Sharpe), formatPercent(run.WinRate), formatCount(run.Fills), formatMoney(run.Fees),
		))
	}
	if len(r.Runs) > maxSweepRows {
		t.Note = fmt.Sprintf("The best %d of %s; --output json lists all.", maxSweepRows, plural(len(r.Runs), "run"))
	}
	writeTable(&b, t)
	for _, run := range r.Runs {
		for _, warning := range run.Warnings {
			warnings = append(warnings, fmt.Sprintf("Rank %d: %s", run.Rank, warning))
		}
	}
	writeLines(&b, firstLines(warnings))
	var skipped []string
	for _, invalid := range r.Invalid {
		skipped = append(skipped, fmt.Sprintf("Skipped %s: %s", invalid.Params, invalid.Error))
	}
	writeLines(&b, firstLines(skipped))
	return b.String()
}

func firstLines(lines []string) []string {
	if more := len(lines) - maxTextRows; more > 0 {
		return append(lines[:maxTextRows], formatCount(more)+" more; --output json lists all.")
	}
	return lines
}
