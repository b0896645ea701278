package research

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/cli/backtesting"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/internal/util/period"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

func backtestCommand(env *command.Env) *cobra.Command {
	var f backtestFlags
	cmd := &cobra.Command{
		Use:   "backtest [VENUE=]FILE...",
		Short: "Run a strategy on historical prices and report its PnL",
		Example: "  failshut backtest prices.csv --strategy sma --params '{qty: 100}' --fee 0.1% --report report.html\n" +
			"  failshut backtest prices.csv --strategy sma --sweep fast=5,10,20 --sweep slow=30,50\n" +
			"  failshut backtest --config node.yaml EAST=east/ACME.csv 'WEST=west/*.csv'",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			return runBacktest(cmd.Context(), env, &f, files)
		},
	}
	f.register(cmd, env.Formats)
	return cmd
}

func runBacktest(ctx context.Context, env *command.Env, f *backtestFlags, files []string) error {
	o, err := f.options(files, env.Now())
	if err != nil {
		return command.WithExit(command.ExitUsage, err)
	}
	o.Settings.Defs, o.Settings.Log, o.Console = env.Defs, env.Log(), newConsole(env)
	if f.config != "" {
		if o.Settings.Config, err = readNodeConfig(env, f.config, f.strategy); err != nil {
			return err
		}
	}
	if err := f.setCosts(&o); err != nil {
		return command.WithExit(command.ExitUsage, err)
	}
	if err := command.RequireRegular(slices.Concat(o.Source.Files, f.recording.Snapshots, f.warmup)...); err != nil { // each is read twice
		return fmt.Errorf("open market data: %w", err)
	}
	if addHeapHeadroom() {
		useHugePages()
	}
	stopHeapProfiling()
	out, err := backtesting.Run(ctx, o)
	if stuck, ok := errors.AsType[backtest.StuckError](err); ok {
		return stuck
	}
	if command.StoppedBy(ctx, err) {
		return context.Cause(ctx)
	}
	if err != nil {
		return backtestError(withVenueHint(err, &o))
	}
	if env.Output == "json" {
		o.Console.Notify(out.Warnings...)
	}
	if err := env.PrintView(out.JSON, command.Preformatted(out.Text)); err != nil {
		return err
	}
	if out.Recording != nil {
		warnRecording(env, *out.Recording)
		if err := verificationError(*out.Recording); err != nil {
			return err
		}
	}
	return failedError(out.Failures)
}

// withVenueHint suggests VENUE=FILE if files without a venue overlap and the node file has several.
func withVenueHint(err error, o *backtesting.Options) error {
	file := o.Settings.Config
	if file == nil || len(file.Node.Venues) < 2 || o.Source.Venues != nil || !strings.Contains(err.Error(), "overlap in time") {
		return err
	}
	return fmt.Errorf("%w; if the files are from different venues, write each as VENUE=FILE, such as %s=FILE", err, file.Node.Venues[0].Name)
}

// failedError returns an error if the run has any failure. A strategy or child that fails on every
// daily bar would never reach its restart limit.
func failedError(failures []backtest.StrategyFailure) error {
	if err := gaveUpError(failures); err != nil || len(failures) == 0 {
		return err
	}
	f := failures[0]
	return command.ExitAfterOutput(command.ExitTripped, fmt.Sprintf("%s failed at %s: %s", f.Subject(), f.FirstTime, f.FirstError))
}

func newConsole(env *command.Env) backtesting.Console {
	return backtesting.Console{Now: env.Now, Printf: env.Progressf}
}

// backtestError attaches the exit status for an error from reading the data or running it.
func backtestError(err error) error {
	_, usage := errors.AsType[backtesting.UsageError](err)
	_, barLength := errors.AsType[nodeplan.BarLengthError](err)
	_, venue := errors.AsType[backtest.VenueError](err)
	_, inFile := errors.AsType[*history.Error](err)
	switch {
	case errors.Is(err, backtest.ErrNoSymbols):
		return command.WithExit(command.ExitConfig, err)
	case inFile:
		return historyError(err)
	case usage, barLength, venue, errors.Is(err, market.ErrInvalid):
		return command.WithExit(command.ExitUsage, err)
	}
	return command.RecordingError(err)
}

const noContinuityUsage = "deprecated: give each target one attempt, like 'continuity: false'"

type backtestFlags struct {
	recording command.RecordingFlags
	history   historyFlags
	terms     termFlags

	strategy, params, config string
	sweep                    []string
	symbols                  []string
	from, until              string
	tick, lot                string
	bars                     string
	warmup, actions          []string
	messages, series         []string
	adjusted                 bool
	cash                     string
	noContinuity             bool
	borrow, ignoreVolume     bool
	fee, makerFee, takerFee  string
	feeInCoins               bool
	slippage                 string
	latency, callDelay       time.Duration
	seed                     uint64
	report, trades           string
	analysis                 backtesting.Analysis
}

func (f *backtestFlags) register(cmd *cobra.Command, formats *history.Registry) {
	flags := cmd.Flags()
	flags.StringVar(&f.strategy, "strategy", "", "name of the strategy to run, or of several in --config, separated by commas (default: sma, or the only strategy in this binary)")
	flags.StringVar(&f.params, "params", "", "strategy parameters as YAML, such as '{fast: 10, slow: 30}'")
	flags.StringArrayVar(&f.sweep, "sweep", nil, "try each value of a parameter, such as fast=5,10,20, fast=5..20 or fast=5:20:5, or STRATEGY.fast=5..20 if --config has several strategies; repeat the flag to try every combination of several parameters")
	flags.StringVar(&f.config, "config", "", "node config file with the limits, instruments, fees and strategies to use")
	flags.StringVar(&f.cash, "cash", "", "starting equity; orders that cost more than is available are rejected "+
		"(default: the cash in --config, or "+backtesting.DefaultCash+")")
	flags.BoolVar(&f.borrow, "borrow", false, "allow positions of any size, whatever --cash is")
	flags.BoolVar(&f.ignoreVolume, "ignore-volume", false, "fill orders whole, whatever the volume of their bar")
	flags.StringVar(&f.fee, "fee", "", "commission on the value of every fill, such as 0.1% or 10bps")
	flags.StringVar(&f.makerFee, "maker-fee", "", "commission on resting orders, in place of --fee; negative for a rebate")
	flags.StringVar(&f.takerFee, "taker-fee", "", "commission on orders that take liquidity, in place of --fee")
	flags.BoolVar(&f.feeInCoins, "fee-in-coins", false, "take the commission on a purchase from the quantity bought, as Binance does without BNB")
	flags.StringVar(&f.slippage, "slippage", "", "worsen the fill price of orders that take liquidity by this rate, such as 0.05% or 5bps")
	command.DurationVar(flags, &f.latency, "latency", sim.PaperLatency, 0, backtest.MaxLatency, "time from a decision to its arrival at the venue, 0 to 1s")
	command.DurationVar(flags, &f.callDelay, "call-delay", calls.DefaultDelay, 0, backtest.MaxCallDelay, "time after which the result of a background call arrives, unless the strategy sets a VirtualDelay")
	flags.StringSliceVar(&f.symbols, "symbols", nil, symbolsUsage)
	flags.StringVar(&f.from, "from", "", "start trading at this "+command.LimitForms+", in the time zone of the data; earlier data warms up the strategy")
	flags.StringVar(&f.until, "until", "", "stop before this "+command.LimitForms)
	flags.StringVar(&f.bars, "bars", "", "length of the bars that the strategy receives, such as 5m or 1d (default: the file's bars, or 1m)")
	flags.StringArrayVar(&f.warmup, "warmup", nil, "file of earlier data that the strategy sees without trading (repeatable)")
	flags.StringArrayVar(&f.actions, "actions", nil, actionsUsage)
	flags.StringArrayVar(&f.messages, "messages", nil, messagesUsage)
	flags.StringArrayVar(&f.series, "series", nil, seriesUsage)
	flags.BoolVar(&f.adjusted, "adjusted", false, "scale open, high, low and close by the adjusted close, in place of applying splits and dividends")
	flags.StringVar(&f.tick, "tick", "", "price increment, if the one inferred from the data is wrong")
	flags.StringVar(&f.lot, "lot", "", "quantity increment, if the one inferred from the data is wrong")
	flags.BoolVar(&f.noContinuity, "no-continuity", false, noContinuityUsage)
	flags.Uint64Var(&f.seed, "seed", 0, seedUsage)
	flags.StringVar(&f.report, "report", "", "write an HTML report with charts to this file")
	flags.StringVar(&f.trades, "trades", "", "write every fill to this file as CSV")
	registerAnalysis(cmd, &f.analysis)
	f.terms.register(flags)
	f.history.register(cmd)
	f.recording.RegisterAny(cmd, formats)
}

// options converts the flags that do not depend on the config file.
func (f *backtestFlags) options(files []string, now time.Time) (o backtesting.Options, err error) {
	o = backtesting.Options{
		Settings: backtest.Settings{Strategy: f.strategy, Params: f.params, Warmup: f.warmup, Latency: f.latency, Seed: f.seed},
		Sweep:    f.sweep, Report: f.report, Trades: f.trades, Analysis: f.analysis,
	}
	o.Settings.CallDelay, o.Settings.NoContinuity = &f.callDelay, f.noContinuity
	o.Settings.IgnoreVolume = f.ignoreVolume
	if o.Source, err = f.source(files); err != nil {
		return o, err
	}
	if f.bars != "" {
		if o.Settings.Bars, err = nodeplan.ParseBarInterval(f.bars); err != nil {
			return o, fmt.Errorf("--bars: %w", err)
		}
	}
	err = f.setPeriod(&o, now)
	return o, err
}

func (f *backtestFlags) source(files []string) (src backtest.Source, err error) {
	src = backtest.Source{Snapshots: f.recording.Snapshots}
	if src.Files, src.Venues = splitVenues(files); src.Venues != nil && f.config == "" {
		n := slices.IndexFunc(src.Venues, func(v market.Venue) bool { return v != "" })
		return src, fmt.Errorf("%s=%s is not a file; to name the venue of a file, set --config to a node file with that venue", src.Venues[n], src.Files[n])
	}
	if src.Reader, err = f.history.options(); err != nil {
		return src, err
	}
	if all := src.Reader.Calendars; all != nil {
		src.Calendar = all.Calendar("", "")
	}
	if src.Messages, err = backtest.MessageFiles(f.series, f.messages); err != nil {
		return src, err
	}
	src.Actions, src.Reader.Adjusted = f.actions, f.adjusted
	f.recording.ApplyTo(&src.Reader)
	if r := f.recording; r.Format != "" || len(r.Groups)+len(r.Ports) > 0 {
		format, err := r.RecordingFormat()
		if err != nil {
			return src, fmt.Errorf("--format: %w; history files such as CSV need no --format, --group or --port", err)
		}
		src.Format, src.Filter = format.Name, format.Filter
	}
	if src.Symbols, err = parseSymbols(f.symbols); err != nil {
		return src, err
	}
	if f.config != "" && f.tick+f.lot != "" {
		return src, errors.New("--tick and --lot cannot be combined with --config: set tick and lot for each instrument in the config file")
	}
	if src.Tick, err = parseIncrement("--tick", f.tick, market.ParsePrice); err != nil {
		return src, err
	}
	src.Lot, err = parseIncrement("--lot", f.lot, market.ParseQty)
	return src, err
}

// splitVenues returns the files in args and the venue of each, or nil if none has one. An argument
// VENUE=FILE names a venue, unless it is the path of a file. The shell cannot expand a pattern in
// such an argument, so it is expanded here.
func splitVenues(args []string) (files []string, venues []market.Venue) {
	exists := func(name string) bool {
		_, err := os.Stat(name)
		return err == nil
	}
	named := false
	for _, arg := range args {
		name, file, found := strings.Cut(arg, "=")
		venue, matches := market.Venue(name), []string{file}
		if !found || file == "" || !venue.Valid() || exists(arg) {
			venue, matches = "", []string{arg}
		} else if all, _ := filepath.Glob(file); len(all) > 0 && !exists(file) { // a bad pattern is a missing file
			matches = all
		}
		named = named || venue != ""
		files, venues = append(files, matches...), append(venues, slices.Repeat([]market.Venue{venue}, len(matches))...)
	}
	if !named {
		return files, nil
	}
	return files, venues
}

// parseIncrement parses a positive decimal. Empty text gives zero.
func parseIncrement[T ~int64](flag, text string, parse func(string) (T, error)) (T, error) {
	if text == "" {
		return 0, nil
	}
	v, err := parse(text)
	if err != nil || v <= 0 {
		return 0, fmt.Errorf("%s is %q, want a positive number with at most nine decimals, such as 0.01", flag, text)
	}
	return v, nil
}

// setCash sets the starting equity, from the flag or else the config file, and limits the orders to it.
func (f *backtestFlags) setCash(o *backtesting.Options) (err error) {
	if o.Equity, err = backtesting.ParseCash(f.cash); err != nil {
		return err
	}
	if file := o.Settings.Config; f.cash == "" && file != nil {
		o.Equity = cmp.Or(file.Node.TradedCash(), o.Equity)
	}
	if !f.borrow {
		o.Settings.Cash = o.Equity
	}
	return nil
}

// setCosts sets the cash, fees, slippage and contract terms that flags name.
func (f *backtestFlags) setCosts(o *backtesting.Options) error {
	if err := f.setCash(o); err != nil {
		return err
	}
	s := &o.Settings
	for _, flag := range []struct {
		name, text string
		set        func(market.Rate)
	}{
		{"--fee", f.fee, func(r market.Rate) { s.MakerFee, s.TakerFee = &r, &r }},
		{"--maker-fee", f.makerFee, func(r market.Rate) { s.MakerFee = &r }},
		{"--taker-fee", f.takerFee, func(r market.Rate) { s.TakerFee = &r }},
		{"--slippage", f.slippage, func(r market.Rate) { s.Slippage = r }},
	} {
		if flag.text == "" {
			continue
		}
		rate, err := market.ParseRate(flag.text)
		if err != nil {
			return fmt.Errorf("%s is %q, want a rate below 10%%, such as 0.1%%, 10bps or 0.001; for an amount, use --fee-per-unit or --min-fee", flag.name, flag.text)
		}
		flag.set(rate)
	}
	s.FeesInCoins = f.feeInCoins
	if s.Slippage < 0 {
		return fmt.Errorf("--slippage is %q, want zero or more", f.slippage)
	}
	return f.setTerms(o)
}

func (f *backtestFlags) setPeriod(o *backtesting.Options, now time.Time) error {
	p, err := period.ParseFlags(f.from, f.until)
	if err != nil {
		return err
	}
	now = now.In(cmp.Or(o.Source.Reader.Timezone, time.UTC))
	o.Period = backtesting.Period{Period: p, Now: now}
	s := &o.Settings
	s.From, s.Until = p.From.At(now), p.Until.At(now)
	if s.From != 0 && s.Until != 0 && s.From >= s.Until && p.From.IsLocal() == p.Until.IsLocal() {
		return fmt.Errorf("--from %s must be before --until %s", f.from, f.until)
	}
	return nil
}

// registerAnalysis adds the flags that select how a backtest is measured.
func registerAnalysis(cmd *cobra.Command, a *backtesting.Analysis) {
	flags := cmd.Flags()
	flags.StringVar(&a.EquityFile, "equity", "", "write the equity at the end of each day to this file as CSV")
	flags.StringVar(&a.PeriodsPerYear, "periods-per-year", "", "days with data in a year, for all annualised figures (default: the calendar's usual number, or 252, 365, 52 or 12 if the data fits one, or else the observed number)")
	flags.StringVar(&a.Benchmark, "benchmark", "", "symbol in the data to compare with, traded or not (default: equal amounts of the traded symbols)")
	flags.StringVar(&a.RankBy, "rank-by", "", "figure that ranks a sweep: "+backtesting.RankFigures()+" (default: net_pnl)")
	flags.StringVar(&a.WalkForward, "walk-forward", "", "training and test lengths, such as 2y,6mo: sweep each training window, and report only the test windows")
	flags.BoolVar(&a.Anchored, "anchored", false, "start every training window of --walk-forward with the first one")
}
