package research

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/backtesting"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node/feedrun"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/ops/datadir"
	"github.com/failshut/failshut/supervision"
)

// sharedWithBacktest lists the flags that paper takes over from backtest.
const sharedWithBacktest = "no-continuity strategy params config cash borrow fee maker-fee taker-fee " +
	"fee-in-coins fee-per-unit min-fee multiplier margin slippage latency bars calendar warmup tick lot report trades equity"

type paperFlags struct {
	feed    liveFeedFlags
	trading backtestFlags
	record  string
}

func paperCommand(env *command.Env) *cobra.Command {
	var f paperFlags
	cmd := &cobra.Command{
		Use:   "paper --feed NAME --symbols LIST",
		Short: "Run a strategy on live prices with simulated fills",
		Example: "  failshut paper --feed binance-spot --symbols BTCUSDT --strategy cross\n" +
			"  failshut paper --feed binance-spot --symbols ETHUSDT --strategy cross --params '{qty: 0.5}' --fee 0.1% --for 1h",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return runPaper(cmd.Context(), env, &f) },
	}
	f.feed.register(cmd, liveFeedNames(env))
	var backtest cobra.Command
	f.trading.register(&backtest, env.Formats)
	for name := range strings.FieldsSeq(sharedWithBacktest) {
		cmd.Flags().AddFlag(backtest.Flags().Lookup(name))
	}
	cmd.Flags().StringVar(&f.record, "record", "", "record the strategies in this directory, for 'failshut strategy replay --data'")
	cmd.Flags().Lookup("bars").Usage = "length of the bars that the strategy receives, such as 10s or 5m (default: the warm-up file's bars, or 1m)"
	cmd.Flags().Lookup("tick").Usage = "price increment (default: from the venue)"
	cmd.Flags().Lookup("lot").Usage = "quantity increment (default: from the venue)"
	return cmd
}

func runPaper(ctx context.Context, env *command.Env, f *paperFlags) (failed error) {
	console := feedrun.NewConsole(env.Now, env.Progressf)
	log := consoleLog(env, console)
	defer console.Flush()
	o, source, err := paperOptions(env, f)
	if err != nil {
		return err
	}
	if file := o.Settings.Config; file != nil && file.Node.Protoactor.Listen != "" {
		log.Warn("protoactor.listen is not served in paper trading; use `failshut run` with a venue of kind paper")
	}
	sources := feedrun.Sources{source}
	if source == nil {
		opened, err := openFileFeeds(ctx, &f.feed, o.Settings.Config, log)
		if err != nil {
			return err
		}
		defer func() { failed = cmp.Or(failed, opened.Close(context.WithoutCancel(ctx))) }()
		o.Settings.Config, sources = opened.File, opened.Sources
	}
	o.Settings.Log = log
	p, err := backtesting.NewPaper(o, console)
	if err != nil {
		return backtestError(err)
	}
	defer p.Discard()
	p.Record = f.record
	if p.Record != "" {
		lock, err := datadir.Acquire(p.Record, "paper", env.Now())
		if err != nil {
			return command.WithExit(command.ExitPrecondition, fmt.Errorf("--record: %w", err))
		}
		defer func() { failed = cmp.Or(failed, lock.Release()) }()
	} else if file := o.Settings.Config; file != nil && file.Node.Recording.Enabled {
		env.Progressf("the strategies are not recorded: paper trading does not use node.data; add --record DIR")
	}
	if source != nil {
		if err := source.Load(ctx); err != nil {
			return err
		}
	}
	signals := command.NotifySignals()
	defer signals.Stop()
	if err := p.Start(ctx, sources...); err != nil {
		return backtestError(err)
	}
	ctx, cancel := f.feed.deadline(ctx)
	defer cancel()
	result, err := command.AwaitShutdown(ctx, p, signals)
	if err != nil {
		return err
	}
	return finishPaper(context.WithoutCancel(ctx), env, p, result)
}

func finishPaper(ctx context.Context, env *command.Env, p *backtesting.Paper, result supervision.Result) error {
	out, everLive, err := p.Finish(ctx)
	if err != nil {
		return err
	}
	switch err := env.PrintView(out.JSON, command.Preformatted("\n"+out.Text)); {
	case err != nil:
		return err
	case result.Code != supervision.CodeOrderly:
		return command.ExitAfterOutput(result.Code, command.DescribeShutdown(result, nil))
	case !everLive:
		return command.ExitAfterOutput(command.ExitFailure, neverLiveError)
	}
	return gaveUpError(out.Failures)
}

// paperOptions converts the flags. It returns the feed that they describe, or nil if there is a config
// file. It opens no connection.
func paperOptions(env *command.Env, f *paperFlags) (o backtesting.Options, source *feedrun.Source, err error) {
	if o, err = f.trading.options(nil, env.Now()); err != nil {
		return o, nil, command.WithExit(command.ExitUsage, err)
	}
	o.Settings.Defs, o.Console = env.Defs, newConsole(env)
	if f.trading.config == "" {
		source, err = openFeed(env, &f.feed)
	} else if o.Settings.Config, err = readNodeConfig(env, f.trading.config, f.trading.strategy); err == nil {
		err = replaceFeed(env, &f.feed, o.Settings.Config)
	}
	if err != nil {
		return o, nil, err
	}
	if err := f.trading.setCosts(&o); err != nil {
		return o, nil, command.WithExit(command.ExitUsage, err)
	}
	if source != nil && source.Inverse() {
		return o, nil, command.Usagef(inverseError, source.Name)
	}
	return o, source, command.RequireRegular(f.trading.warmup...)
}

const inverseError = "%s carries inverse contracts, which cannot be traded"

// replaceFeed makes the adapter that --feed names, if any, the only feed of a config file. It keeps the
// limits of the file's first feed.
func replaceFeed(env *command.Env, f *liveFeedFlags, file *config.File) error {
	n := file.Node
	switch {
	case f.name == "" && len(n.Feeds) == 0:
		return command.Usagef("--feed is missing, and %s has no feed", file.Name)
	case f.name == "" && f.options != "":
		return command.Usagef("--options needs --feed; without it, the feed's options come from %s", file.Name)
	case f.name == "":
		return nil
	case len(n.Venues) != 1:
		return command.Usagef("--feed replaces the feed of one venue, and %s has %d; omit it to use the file's feeds", file.Name, len(n.Venues))
	}
	name, driver, err := feedDriver(env, f)
	if err != nil {
		return err
	}
	if driver.Profile().Inverse {
		return command.Usagef(inverseError, name)
	}
	feed := config.DefaultFeed()
	feed.Name = name
	if len(n.Feeds) > 0 {
		feed = n.Feeds[0]
	}
	if feed.Recorded() && (feed.Format != name || len(n.Feeds) > 1) {
		env.Progressf("feed %s is not recorded: --feed replaces it", feed.Name)
		feed.Record.Dir = ""
	}
	feed.Venue, feed.Format, feed.Driver, feed.Instruments = n.Venues[0].Name, name, driver, nil
	n.Feeds = []config.Feed{feed}
	return nil
}

// openFileFeeds opens the feeds of a config file for the symbols of --symbols.
func openFileFeeds(ctx context.Context, f *liveFeedFlags, file *config.File, log *slog.Logger) (*daemon.Feeds, error) {
	chosen, err := f.parseSymbols()
	if err != nil {
		return nil, err
	}
	for _, s := range chosen {
		if !slices.ContainsFunc(file.Node.Instruments, func(l config.Listing) bool { return l.Symbol == s }) {
			return nil, command.Usagef("--symbols has %s, which is not among the instruments in %s", s, file.Name)
		}
	}
	opened, err := daemon.OpenFeeds(ctx, file, chosen, log)
	if errors.Is(err, nodeplan.ErrKind) {
		return nil, command.WithExit(command.ExitConfig, err)
	}
	return opened, err
}
