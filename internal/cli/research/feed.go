package research

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/capture"
	"github.com/failshut/failshut/feeds/judge"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node/feedrun"
	"github.com/failshut/failshut/market"
)

const neverLiveWarning = "no order book was ever live (in sync with the feed), so this recording has no tradable prices"

func feedVerifyCommand(env *command.Env) *cobra.Command {
	var flags command.RecordingFlags
	cmd := &cobra.Command{
		Use:     "verify --format F FILE...",
		Short:   "Check a market data recording for gaps, malformed messages and inconsistent order books",
		Example: "  failshut feed verify --format iex-deep10 day.pcap.gz\n  failshut feed verify --format binance-spot --snapshot rest.gz ws.gz --output json",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			return feedVerify(cmd.Context(), env, flags, files)
		},
	}
	flags.Register(cmd, env.Formats)
	return cmd
}

func feedVerify(ctx context.Context, env *command.Env, flags command.RecordingFlags, files []string) error {
	format, err := flags.RecordingFormat()
	if err != nil {
		return command.WithExit(command.ExitUsage, err)
	}
	report, err := judge.Verify(ctx, format, files, flags.Snapshots)
	if err != nil {
		return command.RecordingError(err)
	}
	if err := env.Print(report); err != nil {
		return err
	}
	if env.Output == "table" && report.NeverLive() {
		_, _ = fmt.Fprintln(env.Stdout, "\n"+neverLiveWarning)
	}
	warnRecording(env, report)
	return verificationError(report)
}

// warnRecording warns about two problems that do not fail verification: no message was recognised,
// or quantities were capped.
func warnRecording(env *command.Env, r judge.Report) {
	if r.Messages > 0 && r.UnknownTypes == r.Messages {
		env.Progressf("none of the %d messages has a known type: check that the recording's format is %s", r.Messages, r.Format)
	}
	if r.Saturated > 0 {
		env.Progressf("quantities above %s are capped at that value: %d in this recording", feeds.SaturatedQty, r.Saturated)
	}
}

func verificationError(r judge.Report) error {
	if r.Failed() {
		summary := "verification failed: " + strings.Join(r.Reasons, ", ")
		return command.ExitAfterOutput(command.ExitVerification, strings.Join(append([]string{summary}, r.Problems...), "; "))
	}
	return nil
}

func feedBookCommand(env *command.Env) *cobra.Command {
	var flags command.RecordingFlags
	var symbol string
	var depth int
	cmd := &cobra.Command{
		Use:     "book --format F --symbol S --depth N FILE...",
		Short:   "Print a symbol's order book after each update, as CSV",
		Example: "  failshut feed book --format iex-deep10 --symbol MSFT --depth 1 day.pcap.gz",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			return feedBook(cmd.Context(), env, flags, symbol, depth, files)
		},
	}
	flags.Register(cmd, env.Formats)
	cmd.Flags().StringVar(&symbol, "symbol", "", "symbol as it appears in the recording (required)")
	cmd.Flags().IntVar(&depth, "depth", 1, "price levels per side, 1 to 10000")
	return cmd
}

func feedBook(ctx context.Context, env *command.Env, flags command.RecordingFlags, symbol string, depth int, files []string) error {
	format, err := flags.RecordingFormat()
	if err != nil {
		return command.WithExit(command.ExitUsage, err)
	}
	if !market.Symbol(symbol).Valid() {
		return command.Usagef("--symbol is %q, want a symbol from the recording, such as MSFT", symbol)
	}
	if depth < 1 || depth > judge.MaxDepth {
		return command.Usagef("--depth is %d, want 1 to %d", depth, judge.MaxDepth)
	}
	out := bufio.NewWriterSize(env.Stdout, 1<<16)
	report, err := judge.Book(ctx, out, format, market.Symbol(symbol), depth, files, flags.Snapshots)
	if err != nil {
		return command.RecordingError(err) // discard the buffered rows
	}
	if err := out.Flush(); err != nil {
		return fmt.Errorf("write order book: %w", err)
	}
	if !report.SymbolSeen {
		_, _ = fmt.Fprintf(env.Stderr, "failshut: warning: symbol %s does not appear in the recording\n", symbol)
	} else if report.NeverLive() {
		env.Progressf(neverLiveWarning)
	}
	warnRecording(env, report)
	return verificationError(report)
}

const neverLiveError = "no order book was ever live (in sync with the feed); check the network, --symbols and --options"

// liveFeedFlags select a feed adapter for "paper", "feed record" and "data fetch".
type liveFeedFlags struct {
	name, options string
	symbols       []string
	live          bool
	length        time.Duration
}

func (f *liveFeedFlags) register(cmd *cobra.Command, names string) {
	f.registerSource(cmd, names)
	command.DurationVar(cmd.Flags(), &f.length, "for", 0, 0, command.MaxRunTime, "stop after this long; 0 runs until interrupted")
}

func (f *liveFeedFlags) registerSource(cmd *cobra.Command, names string) {
	flags := cmd.Flags()
	flags.StringVar(&f.name, "feed", "", "market data feed: "+names)
	flags.StringSliceVar(&f.symbols, "symbols", nil, "symbols as the venue spells them, separated by commas")
	flags.StringVar(&f.options, "options", "", "the feed's options as YAML, such as '{environment: testnet}'; see docs/venues")
	flags.BoolVar(&f.live, "live", false, "allow the feed to log in to a production endpoint; no order is sent there")
}

// deadline applies --for.
func (f *liveFeedFlags) deadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if f.length == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, f.length)
}

// parseSymbols returns the distinct symbols of --symbols.
func (f *liveFeedFlags) parseSymbols() ([]market.Symbol, error) {
	symbols, err := parseSymbols(f.symbols)
	slices.Sort(symbols)
	return slices.Compact(symbols), command.WithExit(command.ExitUsage, err)
}

// liveFeedNames lists the feed adapters that take their settings from options.
func liveFeedNames(env *command.Env) string {
	return strings.Join(slices.DeleteFunc(env.Registry.FeedNames(), func(name string) bool {
		a, _ := env.Registry.Feed(name)
		return a.New == nil
	}), ", ")
}

// feedDriver returns the adapter that --feed names, with --options applied.
func feedDriver(env *command.Env, f *liveFeedFlags) (name string, d feeds.Driver, err error) {
	a, err := env.Registry.Feed(f.name)
	if err != nil || a.New == nil {
		return "", nil, command.Usagef("--feed is %q, want one of %s", f.name, liveFeedNames(env))
	}
	d = a.New()
	if err := config.ReadOptions(f.options, d); err != nil {
		if wrong, ok := errors.AsType[config.Mistakes](err); ok {
			return "", nil, command.Usagef("%s", wrong.Text("--options"))
		}
		return "", nil, command.Usagef("--options: %v", err)
	}
	if d.Profile().Production && !f.live {
		return "", nil, command.Usagef("feed %s logs in to a production endpoint; add --live to allow that", a.Name)
	}
	return a.Name, d, nil
}

// openFeed returns the feed that the flags describe. It opens no connection.
func openFeed(env *command.Env, f *liveFeedFlags) (*feedrun.Source, error) {
	name, d, err := feedDriver(env, f)
	if err != nil {
		return nil, err
	}
	symbols, err := f.parseSymbols()
	if err != nil {
		return nil, err
	}
	if len(symbols) == 0 {
		return nil, command.Usagef("--symbols is missing, want symbols as %s spells them, separated by commas", name)
	}
	source, err := feedrun.NewSource(name, d, feeds.Env{Venue: d.Profile().Venue, Symbols: symbols})
	return source, command.WithExit(command.ExitUsage, err)
}

// consoleLog returns a logger that prints on the console, unless a flag asks for another level.
func consoleLog(env *command.Env, console *feedrun.Console) *slog.Logger {
	if env.Quiet || env.Verbose {
		env.QueueLog()
		return env.Log()
	}
	return console.Logger()
}

func feedRecordCommand(env *command.Env) *cobra.Command {
	var f liveFeedFlags
	cmd := &cobra.Command{
		Use:     "record --feed NAME --symbols LIST FILE",
		Short:   "Record a live market data feed for backtests",
		Example: "  failshut feed record --feed binance-spot --symbols BTCUSDT,ETHUSDT --for 1h hour.log.gz",
		Args:    cobra.ExactArgs(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return feedRecord(cmd.Context(), env, &f, args[0]) },
	}
	f.register(cmd, liveFeedNames(env))
	return cmd
}

func feedRecord(ctx context.Context, env *command.Env, f *liveFeedFlags, name string) error {
	source, err := openFeed(env, f)
	if err != nil {
		return err
	}
	if format, _ := env.Formats.Lookup(source.Name); format.Recording == nil || format.Recording.Family != capture.Lines {
		return command.Usagef("feed %s cannot be recorded, because its adapter cannot replay a recording", source.Name)
	}
	console := feedrun.NewConsole(env.Now, env.Progressf)
	cfg := feedrun.RecordConfig{Source: source, Compression: capture.None, Console: console, Log: consoleLog(env, console)}
	switch ext := strings.ToLower(filepath.Ext(name)); ext {
	case ".gz":
		cfg.Compression = capture.Gzip
	case ".zst", ".zip", ".bz2", ".csv", ".parquet":
		return command.Usagef("a recording cannot be written as %s; use a name such as prices.log, or prices.log.gz to compress it", ext)
	}
	if err := source.Load(ctx); err != nil {
		return err
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if errors.Is(err, fs.ErrExist) {
		return command.WithExit(command.ExitPrecondition, fmt.Errorf("%s already exists; choose another name", name))
	} else if err != nil {
		return fmt.Errorf("create the recording: %w", err)
	}
	cfg.Out = file
	console.Printf("recording %s to %s; press Ctrl-C to stop", source.Name, name)
	ctx, cancel := f.deadline(ctx)
	defer cancel()
	recorded, err := feedrun.Record(ctx, cfg)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return fmt.Errorf("record %s: %w", source.Name, err)
	}
	if err := env.Print(recorded); err != nil || recorded.EverLive {
		return err
	}
	return command.ExitAfterOutput(command.ExitFailure, neverLiveError)
}
