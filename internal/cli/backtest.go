package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/performance"
	"github.com/failshut/failshut/internal/report"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

func (c *cli) backtestCommand() *cobra.Command {
	var f backtestFlags
	cmd := &cobra.Command{
		Use:   "backtest FILE...",
		Short: "Run a strategy on historical prices and report its PnL",
		Example: "  failshut backtest prices.csv --strategy sma --params '{qty: 100}' --fee 0.1% --report report.html\n" +
			"  failshut backtest prices.csv --strategy sma --sweep fast=5,10,20 --sweep slow=30,50",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			job, err := c.newBacktestJob(&f, files)
			if err != nil {
				return err
			}
			return c.backtest(cmd.Context(), job)
		},
	}
	f.register(cmd)
	return cmd
}

// backtestJob is a validated command line. Concurrent runs share it and do not modify it.
type backtestJob struct {
	source         backtest.Source
	settings       backtest.Settings // without parameters; see settingsFor
	strategy       backtestStrategy
	cash           market.Notional
	grid           []sweepAxis
	planned        *sweepResult // the runs of grid, without results
	inputs         []string     // every file that is read
	report, trades string

	data *backtest.Data
}

func (c *cli) backtest(ctx context.Context, job *backtestJob) error {
	files := pendingFiles{inputs: job.inputs}
	defer files.discard()
	page, err := files.create("--report", job.report)
	if err != nil {
		return err
	}
	trades, err := files.create("--trades", job.trades)
	if err != nil {
		return err
	}
	if err := c.survey(ctx, job); err != nil {
		return err
	}
	if job.grid != nil {
		return c.sweep(ctx, job, &files, page, trades)
	}
	result, err := c.runAndSave(ctx, job, job.strategy.params, &files, page, trades)
	if err != nil {
		return err
	}
	if c.output == "json" {
		for _, warning := range result.Warnings {
			c.notice(warning)
		}
		err = printResult(c.stdout, c.output, result)
	} else {
		err = printResult(c.stdout, c.output, preformatted(backtestText(job, result)))
	}
	if err != nil {
		return err
	}
	return job.verdict(result.Failures)
}

// survey reads the data once and prints what the readers assumed about it.
func (c *cli) survey(ctx context.Context, job *backtestJob) (err error) {
	progress := c.newProgress()
	job.data, err = backtest.Survey(ctx, job.source, func(rows int64) {
		progress.report(func(time.Duration) string { return "checking the data: " + plural(rows, "row") })
	})
	if err != nil {
		return backtestError(err)
	}
	for _, notice := range job.data.Notices {
		c.notice(notice)
	}
	if job.data.Report != nil {
		c.warnRecording(*job.data.Report)
	}
	return nil
}

// runAndSave runs one backtest and writes the output files. page and trades may be nil.
func (c *cli) runAndSave(
	ctx context.Context, job *backtestJob, params string, files *pendingFiles, page, trades io.Writer,
) (*backtestResult, error) {
	settings := job.settingsFor(params)
	settings.Log, settings.Progress = c.log(), c.newProgress().percent("running")
	observer := &backtestObserver{cash: job.cash, curves: page != nil}
	if trades != nil {
		observer.trades = newTradesWriter(trades)
	}
	result, err := job.run(ctx, settings, observer, params)
	if err != nil {
		return nil, err
	}
	for _, notice := range result.Notices[len(job.data.Notices):] {
		c.notice(notice)
	}
	if trades != nil {
		if err := observer.trades.flush(); err != nil {
			return nil, fmt.Errorf("write --trades: %w", err)
		}
	}
	if page != nil {
		if err := report.Backtest(page, backtestPage(job, result)); err != nil {
			return nil, err
		}
	}
	if err := files.commit(); err != nil {
		return nil, err
	}
	for _, name := range []string{job.report, job.trades} {
		if name != "" {
			c.notice("wrote " + name)
		}
	}
	return result, nil
}

func (j *backtestJob) run(ctx context.Context, s backtest.Settings, o *backtestObserver, params string) (*backtestResult, error) {
	o.Start(nil, risk.Currencies{}) // an empty recording never starts
	s.Observer = o
	run, err := j.data.Run(ctx, s)
	if err != nil {
		return nil, backtestError(err)
	}
	figures, err := o.tracker.Finish()
	if err != nil {
		return nil, err
	}
	return newBacktestResult(j, params, o.currency, run, figures), nil
}

// verdict returns an error if a recording failed verification or a strategy exceeded its restart
// limit.
func (j *backtestJob) verdict(failures []backtest.StrategyFailure) error {
	summary := backtest.ReplaySummary{Failures: failures}
	if j.data.Report != nil {
		summary.Report = *j.data.Report
	}
	return replayError(summary)
}

// backtestError attaches the exit status for an error from reading the data or running it.
func backtestError(err error) error {
	switch {
	case errors.Is(err, backtest.ErrNoSymbols):
		return withExit(ExitConfig, err)
	case errors.Is(err, history.ErrAmbiguous):
		return historyError(err)
	}
	return recordingError(err)
}

// backtestObserver passes the fills and prices of one run to its tracker and trades file.
type backtestObserver struct {
	cash   market.Notional
	curves bool
	trades *tradesWriter // may be nil

	tracker  *performance.Tracker
	currency string
}

// Start creates the tracker.
func (o *backtestObserver) Start(contracts []market.Contract, currencies risk.Currencies) {
	cfg := performance.Config{Cash: o.cash, Curves: o.curves}
	o.currency = currencies.Base
	for _, k := range contracts {
		rate, converted := currencies.Rates[k.Currency]
		if !converted {
			rate, o.currency = market.One, k.Currency
		}
		cfg.Instruments = append(cfg.Instruments, performance.Instrument{
			Symbol: string(k.Instrument.Symbol()), Multiplier: k.Multiplier, Rate: rate,
		})
	}
	o.tracker = performance.New(cfg)
}

// Mark records a price.
func (o *backtestObserver) Mark(at market.Timestamp, contract int, price market.Price) {
	o.tracker.Mark(at, contract, price)
}

// Fill records an execution.
func (o *backtestObserver) Fill(f backtest.Fill) {
	effect := o.tracker.Fill(performance.Fill{
		Time: f.Time, Instrument: f.Contract, Strategy: f.Strategy, Qty: f.Qty * market.Qty(f.Side.Sign()), Price: f.Price, Fee: f.Fee,
	})
	if o.trades != nil {
		o.trades.write(f, effect)
	}
}
