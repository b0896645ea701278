// Package backtesting is the part of a backtest that users see: the choice of strategy and parameters,
// sweeps, progress, results and output files. Its messages name the flags of "failshut backtest".
package backtesting

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds/judge"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/cli/report"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/risk"
)

// Options describes one backtest or one sweep.
type Options struct {
	Source backtest.Source
	// With a Config in Settings, Strategy selects some of its strategies or replaces its
	// only one, and Params overrides single parameters. Observer and Progress are replaced.
	Settings       backtest.Settings
	Equity         market.Notional // starting equity for the figures; positive
	Sweep          []string        // axes of a grid, such as "fast=5,10,20"
	Report, Trades string          // output files; may be empty
	Analysis       Analysis
	Console        Console
	Period         Period
}

// Outcome is what the command prints, and what decides its exit status.
type Outcome struct {
	JSON      any
	Text      string   // the same result for a terminal
	Warnings  []string // of a single run; also part of JSON and Text
	Failures  []backtest.StrategyFailure
	Recording *judge.Report // nil for history files
}

// UsageError means that the options are invalid, whatever the data holds.
type UsageError struct{ error }

func usagef(format string, args ...any) error { return UsageError{fmt.Errorf(format, args...)} }

// job holds validated options. Concurrent runs share it and do not modify it.
type job struct {
	source   backtest.Source
	settings backtest.Settings // see settingsFor
	strategy choice
	group    *group // nil unless the config file has several strategies
	cash     market.Notional
	grid     []sweepAxis
	planned  *sweepResult // the runs of grid, without results
	console  Console
	data     *backtest.Data
	period   Period
	analysis

	feed      string // the live feed of a paper session
	neverLive bool   // none of its books was ever live

	files        pendingFiles
	page, trades io.Writer // may be nil
}

// Run validates the options and output paths, then reads the data and runs it. The output files
// are replaced only if it succeeds.
func Run(ctx context.Context, o Options) (out Outcome, err error) {
	j, err := newJob(o)
	if err != nil {
		return out, err
	}
	defer j.files.discard()
	if err := j.survey(ctx); err != nil {
		return out, err
	}
	if err := j.surveyBenchmark(ctx); err != nil {
		return out, err
	}
	if err := j.addPartners(ctx); err != nil {
		return out, err
	}
	run := j.single
	if j.walkPlan != nil {
		run = j.walkForward
	} else if j.grid != nil {
		run = j.sweep
	}
	if out, err = run(ctx); err != nil {
		return out, err
	}
	out.Recording = j.data.Report
	return out, nil
}

// newJob validates the options and creates the output files, which the caller must discard.
func newJob(o Options) (_ *job, err error) {
	j := &job{source: o.Source.WithCalendars(o.Settings.Config), settings: o.Settings, cash: o.Equity, console: o.Console}
	j.settings.Equity = o.Equity
	j.period = o.Period
	if j.grid, err = parseGrid(o.Sweep, j.takesLiterally); err != nil {
		return nil, UsageError{err}
	}
	if err := j.chooseStrategy(); err != nil {
		return nil, err
	}
	j.files.inputs = o.inputs()
	if j.page, err = j.files.create("--report", o.Report); err == nil {
		j.trades, err = j.files.create("--trades", o.Trades)
	}
	if err == nil {
		err = j.setAnalysis(o.Analysis)
	}
	if err != nil {
		j.files.discard()
		return nil, err
	}
	return j, nil
}

// inputs returns the files that the options name for reading.
func (o *Options) inputs() []string {
	files := slices.Concat(o.Source.Files, o.Source.Actions, o.Source.Snapshots, o.Settings.Warmup)
	for _, f := range o.Source.Messages {
		files = append(files, f.Name)
	}
	calendars := []*calendar.Calendar{o.Source.Calendar}
	if f := o.Settings.Config; f != nil {
		files = append(files, f.Name)
		for _, s := range f.Node.Strategies {
			for _, name := range s.Warmup {
				if !filepath.IsAbs(name) {
					name = filepath.Join(filepath.Dir(f.Name), name)
				}
				files = append(files, name)
			}
		}
		calendars = append(calendars, f.Node.Calendars(func(config.Listing) bool { return true })...)
	}
	for _, c := range calendars {
		if c != nil && !calendar.IsName(c.String()) {
			files = append(files, c.String())
		}
	}
	return files
}

// survey reads the data once and prints what the readers assumed about it.
func (j *job) survey(ctx context.Context) (err error) {
	progress := j.console.newProgress()
	j.data, err = backtest.Survey(ctx, j.source, func(rows int64) {
		progress.report(func(time.Duration) string { return "checking the data: " + plural(rows, "row") })
	})
	if err == nil {
		err = j.setPeriod()
	}
	if err == nil {
		j.console.Notify(j.data.Notices...)
	}
	return err
}

func (j *job) single(ctx context.Context) (Outcome, error) {
	r, err := j.runAndSave(ctx, j.strategy.params)
	if err != nil {
		return Outcome{}, err
	}
	j.console.Notify(r.Notices[len(j.data.Notices):]...)
	return Outcome{JSON: r, Text: resultText(j, r), Warnings: r.Warnings, Failures: r.Failures}, nil
}

// runAndSave runs one backtest and writes the output files.
func (j *job) runAndSave(ctx context.Context, params string) (*result, error) {
	settings := j.settingsFor(params)
	settings.Progress = j.console.Progress("running")
	o := j.newObserver()
	r, err := j.run(ctx, settings, o, params)
	if err == nil {
		err = j.addBenchmark(ctx, r)
	}
	if err != nil {
		return nil, err
	}
	return r, j.save(r, o)
}

// newObserver returns an observer that collects what the output files need.
func (j *job) newObserver() *observer {
	o := &observer{cfg: j.tracking()}
	o.cfg.Curves = j.page != nil
	if j.trades != nil {
		o.trades = newTradesWriter(j.trades, j.zone(), j.data)
	}
	return o
}

// save completes the output files.
func (j *job) save(r *result, o *observer) error {
	if j.trades != nil {
		if err := o.trades.flush(); err != nil {
			return fmt.Errorf("write --trades: %w", err)
		}
	}
	if j.equity != nil {
		if err := writeEquity(j.equity, r.days, ""); err != nil {
			return err
		}
	}
	if j.page != nil {
		if err := report.Backtest(j.page, newPage(j, r)); err != nil {
			return err
		}
	}
	return j.files.commit()
}

func (j *job) run(ctx context.Context, s backtest.Settings, o *observer, params string) (*result, error) {
	o.Start(nil, risk.Currencies{}) // an empty recording never starts
	if s.Observer = o; o.cfg.Curves || o.walk != nil && j.page != nil {
		s.Charts = o
	}
	run, err := j.data.Run(ctx, s)
	if err == nil && o.walk != nil {
		err = o.walk.closePositions(o, run)
	}
	if err != nil {
		return nil, err
	}
	figures, err := o.tracker.Finish()
	if err != nil {
		return nil, err
	}
	return newResult(j, params, o.currency, run, figures), nil
}
