package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/backtest/frontend"
	"github.com/failshut/failshut/market"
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
			return c.backtest(cmd.Context(), &f, files)
		},
	}
	f.register(cmd)
	return cmd
}

func (c *cli) backtest(ctx context.Context, f *backtestFlags, files []string) error {
	o, err := f.options(files)
	if err != nil {
		return withExit(ExitUsage, err)
	}
	o.Settings.Defs, o.Settings.Log, o.Console = c.defs, c.log(), c.console()
	if f.config != "" {
		if o.Settings.Config, err = c.readNodeConfig(f.config); err != nil {
			return err
		}
	}
	if err := f.setCosts(&o.Settings); err != nil {
		return withExit(ExitUsage, err)
	}
	if err := requireRegular(slices.Concat(files, f.recording.snapshots, f.warmup)...); err != nil { // each is read twice
		return fmt.Errorf("open market data: %w", err)
	}
	out, err := frontend.Run(ctx, o)
	if stoppedBy(ctx, err) {
		return context.Cause(ctx)
	}
	if err != nil {
		return backtestError(err)
	}
	var shown any = preformatted(out.Text)
	if c.output == "json" {
		shown = out.JSON
		o.Console.Notify(out.Warnings...)
	}
	if err := printResult(c.stdout, c.output, shown); err != nil {
		return err
	}
	if out.Recording != nil {
		c.warnRecording(*out.Recording)
		if err := verificationError(*out.Recording); err != nil {
			return err
		}
	}
	return gaveUpError(out.Failures)
}

func (c *cli) console() frontend.Console { return frontend.Console{Now: c.now, Printf: c.progressf} }

// backtestError attaches the exit status for an error from reading the data or running it.
func backtestError(err error) error {
	_, usage := errors.AsType[frontend.UsageError](err)
	_, inFile := errors.AsType[*history.Error](err)
	switch {
	case errors.Is(err, backtest.ErrNoSymbols):
		return withExit(ExitConfig, err)
	case inFile:
		return historyError(err)
	case usage, errors.Is(err, market.ErrInvalid):
		return withExit(ExitUsage, err)
	}
	return recordingError(err)
}
