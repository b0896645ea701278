package research

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/cli/backtesting"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/util/period"
	"github.com/failshut/failshut/market"
)

type replayFlags struct {
	command.RecordingFlags
	strategy       string
	params         string
	seed           uint64
	ledger, events string
	config         string
	from, until    string
	symbols        []string
	messages       []string
	series         []string
}

// Help for the flags that replay and backtest share.
const (
	seedUsage     = "random seed for the order in which actors run; 0 runs them as their messages arrive"
	messagesUsage = "file of messages for the strategies, as JSON lines with time, topic, data and optionally strategy (repeatable)"
	seriesUsage   = "send each row of a CSV file with a time column to the strategies that accept a topic, as TOPIC=FILE (repeatable)"
	symbolsUsage  = "trade only these symbols of the data, separated by commas"
)

func replayCommand(env *command.Env) *cobra.Command {
	var f replayFlags
	cmd := &cobra.Command{
		Use:     "replay --format F --strategy S FILE...",
		Short:   "Replay a feed recording and print its event hash, for regression tests",
		Example: "  failshut replay --format iex-deep10 --strategy cross day.pcap.gz --output json",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			return runReplay(cmd.Context(), env, f, files)
		},
	}
	f.Register(cmd, env.Formats)
	cmd.Flags().StringVar(&f.strategy, "strategy", "", "name of the strategy to run")
	cmd.Flags().StringVar(&f.params, "params", "", "strategy parameters as YAML, such as '{fast: 5, slow: 20}'")
	cmd.Flags().Uint64Var(&f.seed, "seed", 0, seedUsage)
	cmd.Flags().StringSliceVar(&f.symbols, "symbols", nil, symbolsUsage)
	cmd.Flags().StringVar(&f.config, "config", "", "node config file with the strategies and limits to use, instead of --strategy")
	cmd.Flags().StringVar(&f.from, "from", "", "start trading at this point in the recording: a date, month or time, by default in UTC, or Unix time in nanoseconds")
	cmd.Flags().StringVar(&f.until, "until", "", "stop before this point in the recording, written like --from")
	cmd.Flags().StringArrayVar(&f.messages, "messages", nil, messagesUsage)
	cmd.Flags().StringArrayVar(&f.series, "series", nil, seriesUsage)
	cmd.Flags().StringVar(&f.ledger, "ledger", "", "write the simulated orders and fills to this file as JSON lines")
	cmd.Flags().StringVar(&f.events, "events", "", "write a log of the backtest's events to this file")
	return cmd
}

func runReplay(ctx context.Context, env *command.Env, f replayFlags, files []string) error {
	format, err := f.RecordingFormat()
	if err != nil {
		return command.WithExit(command.ExitUsage, err)
	}
	cfg := backtest.ReplayConfig{
		Format: format, Files: files, Snapshots: f.Snapshots, Strategy: f.strategy, Seed: f.seed, Defs: env.Defs, Log: env.Log(),
		Progress: newConsole(env).Progress("replaying"), Messages: f.messages, Series: f.series,
	}
	if cfg.Symbols, err = parseSymbols(f.symbols); err != nil {
		return command.WithExit(command.ExitUsage, err)
	}
	if err := configureReplay(env, &cfg, f); err != nil {
		return err
	}
	if err := command.RequireRereadable(cfg); err != nil {
		return err
	}
	sent, err := backtest.MessageFiles(f.series, f.messages)
	if err != nil {
		return command.WithExit(command.ExitUsage, err)
	}
	inputs := slices.Concat(files, f.Snapshots, []string{f.config})
	for _, file := range sent {
		inputs = append(inputs, file.Name)
	}
	for _, out := range [][2]string{{"--ledger", f.ledger}, {"--events", f.events}} {
		if err := backtesting.CheckNotInput(out[0], out[1], inputs); err != nil {
			return command.WithExit(command.ExitUsage, err)
		}
	}
	var made outputs
	cfg.Ledger, err = made.create(f.ledger)
	if err != nil {
		return err
	}
	if cfg.Events, err = made.create(f.events); err != nil {
		return err
	}
	result, err := backtest.Replay(ctx, cfg)
	err = errors.Join(err, made.close())
	if errors.Is(err, backtest.ErrNoSymbols) {
		return command.WithExit(command.ExitConfig, err)
	}
	if err != nil {
		return command.RecordingError(err)
	}
	if err := env.Print(result); err != nil {
		return err
	}
	warnRecording(env, result.Report)
	if result.Report.NeverLive() {
		env.Progressf(neverLiveWarning)
	}
	return replayError(result)
}

// replayError returns an error if the recording failed verification or a strategy exceeded its
// restart limit.
func replayError(result backtest.ReplaySummary) error {
	if err := verificationError(result.Report); err != nil {
		return err
	}
	return gaveUpError(result.Failures)
}

func gaveUpError(failures []backtest.StrategyFailure) error {
	for _, f := range failures {
		if f.GaveUp {
			return command.ExitAfterOutput(command.ExitTripped, fmt.Sprintf("gave up on strategy %s after %d failures; the first, at %s: %s",
				f.Strategy, f.Count, f.FirstTime, f.FirstError))
		}
	}
	return nil
}

// configureReplay sets the time window in cfg, and the strategies from --strategy or --config.
func configureReplay(env *command.Env, cfg *backtest.ReplayConfig, f replayFlags) (err error) {
	if cfg.From, err = parseTimeFlag("--from", f.from, env.Now()); err != nil {
		return err
	}
	if cfg.Until, err = parseTimeFlag("--until", f.until, env.Now()); err != nil {
		return err
	}
	if cfg.From > 0 && cfg.Until > 0 && cfg.From >= cfg.Until {
		return command.Usagef("--from %s must be before --until %s", f.from, f.until)
	}
	if f.config == "" {
		return strategyFromFlags(env, cfg, f)
	}
	if f.params != "" {
		return command.Usagef("--params cannot be combined with --config: set the parameters in the config file")
	}
	if f.strategy != "" {
		return command.Usagef("--strategy cannot be combined with --config: the config file selects the strategies")
	}
	cfg.Config, err = readNodeConfig(env, f.config, "")
	return err
}

// readNodeConfig reads and validates a node file, and prints its warnings. If the strategy named by
// replacement takes the place of the file's only one, the binary need not contain the latter.
func readNodeConfig(env *command.Env, name, replacement string) (*config.File, error) {
	src, err := command.ReadLimited(name, config.MaxBytes)
	if err != nil {
		return nil, command.WithExit(command.ExitFailure, fmt.Errorf("read config file: %w", err))
	}
	file := config.ReadWith(name, src, env.Defs, env.Registry)
	if n := file.Node; replacement != "" && n != nil && len(n.Strategies) == 1 {
		if s := n.Strategies[0]; replacement != s.Name && replacement != s.Use {
			file = config.ReadWith(name, src, nil, env.Registry)
		}
	}
	if file.Kind != config.KindNode && len(file.Mistakes) == 0 {
		return nil, command.WithExit(command.ExitConfig, fmt.Errorf("%s is a %s file, want a node file (the config of a trading node)", name, file.Kind))
	}
	env.PrintWarnings(file)
	return file, command.WithExit(command.ExitConfig, file.Err())
}

// strategyFromFlags validates --strategy and --params, and stores the parameters in cfg.
func strategyFromFlags(env *command.Env, cfg *backtest.ReplayConfig, f replayFlags) error {
	if err := env.CheckStrategy(f.strategy); err != nil {
		return err
	}
	cfg.Params = f.params
	return command.WithExit(command.ExitUsage, backtesting.CheckParams(env.Defs, f.strategy, f.params))
}

func parseSymbols(names []string) (symbols []market.Symbol, err error) {
	for _, name := range names {
		s := market.Symbol(strings.TrimSpace(name))
		if !s.Valid() {
			return nil, fmt.Errorf("--symbols has %q, want symbols separated by commas, such as AAPL,MSFT", name)
		}
		symbols = append(symbols, s)
	}
	return symbols, nil
}

// parseTimeFlag parses a limit of a period in UTC. Empty text gives zero. Any positive number is
// nanoseconds, because the clock of a recording may start at zero.
func parseTimeFlag(flag, text string, now time.Time) (market.Timestamp, error) {
	if ns, err := strconv.ParseInt(text, 10, 64); err == nil && ns > 0 {
		return market.Timestamp(ns), nil
	}
	limit, err := period.Parse(text)
	if err != nil {
		return 0, command.Usagef("%s %v, or nanoseconds since 1970", flag, err)
	}
	at := limit.At(now.UTC())
	if at < 0 {
		return 0, command.Usagef("%s is %q, want a time after the start of 1970", flag, text)
	}
	return at, nil
}

// outputs tracks the files that a command creates, so that they can be closed together.
type outputs struct{ files []*os.File }

// create creates a file. It returns a nil Writer if name is empty.
func (o *outputs) create(name string) (io.Writer, error) {
	if name == "" {
		return nil, nil
	}
	f, err := os.Create(name)
	if err != nil {
		return nil, command.WithExit(command.ExitFailure, fmt.Errorf("create output file: %w", err))
	}
	o.files = append(o.files, f)
	return f, nil
}

func (o *outputs) close() error {
	var errs []error
	for _, f := range o.files {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}
