// Package cli implements the failshut commands. Flags, exit statuses and JSON output are stable
// interfaces. A command never reports success for a response that it does not understand.
package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/builtin"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/telemetry/logging"
	"github.com/failshut/failshut/internal/telemetry/tracing"
	"github.com/failshut/failshut/internal/util/safetext"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues"
)

// Assets holds the files that the root package embeds.
type Assets struct {
	GoMod, GoSum              string // templates for the module that "new strategy" creates
	ExampleNode, ExampleVenue []byte // config files for the demo and the benchmarks
}

// Extensions holds what a binary adds to the built-in adapters.
type Extensions struct {
	Strategies []strategy.Def
	Venues     []venues.Adapter
	Feeds      []feeds.Adapter
	Formats    []history.Format
}

// Run runs the command in args and returns its exit status. It installs process-wide signal
// handlers, so it must not be called concurrently.
func Run(args []string, stdout, stderr io.Writer, assets Assets, x Extensions) int {
	known, strategyErr := strategy.Collect(x.Strategies...)
	c := &cli{stdout: stdout, stderr: stderr, assets: assets, defs: known}
	if err := errors.Join(strategyErr, c.register(x)); err != nil {
		_, _ = fmt.Fprintf(stderr, "failshut: %v\n", err)
		return ExitFailure
	}
	return c.run(args)
}

// register validates and stores the built-in adapters and those of x.
func (c *cli) register(x Extensions) (err error) {
	feedAdapters := append(builtin.Feeds(), x.Feeds...)
	if c.registry, err = registry.New(append(builtin.Venues(), x.Venues...), feedAdapters); err != nil {
		return err
	}
	c.formats, err = backtest.Formats(x.Formats, feedAdapters)
	return err
}

// cli holds the output streams, strategies and global flags of one invocation.
type cli struct {
	stdout, stderr io.Writer
	assets         Assets
	defs           strategy.Defs
	registry       *registry.Registry
	formats        *history.Registry

	output  string
	noColor bool
	quiet   bool
	verbose bool
	timeout time.Duration
	member  string // --node of the commands that read a node's config file

	asksJSON bool // taken from the raw arguments, so it is set even if flag parsing fails

	server   bool          // the command runs a server, whose config file sets the format of stderr
	jsonLog  *logging.JSON // replaces stderr if that format is JSON
	traceIDs logging.TraceIDs
}

func (c *cli) run(args []string) int {
	root := c.root()
	c.asksJSON = wantsJSON(args)
	root.SetArgs(args)
	root.SetOut(c.stdout)
	root.SetErr(c.stderr)
	signal.Ignore(syscall.SIGPIPE) // writes to a closed pipe return EPIPE, which fail handles
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	defer context.AfterFunc(ctx, stop)() // a second signal kills a command that ignores the first
	err := root.ExecuteContext(ctx)
	if err == nil {
		return ExitOK
	}
	return c.fail(err, stoppedBy(ctx, err))
}

// stoppedBy reports whether err was caused by the cancellation of ctx.
func stoppedBy(ctx context.Context, err error) bool {
	return ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx)))
}

// wantsJSON reports whether the unparsed arguments ask for JSON output.
func wantsJSON(args []string) bool {
	for i, a := range args {
		if a == "--json" || a == "--output=json" || a == "--output" && i+1 < len(args) && args[i+1] == "json" {
			return true
		}
	}
	return false
}

// fail prints err and returns the exit status for it. A closed output pipe counts as success.
func (c *cli) fail(err error, interrupted bool) int {
	e := asExitError(err)
	if interrupted {
		e = &exitError{code: ExitInterrupted, err: err}
	}
	if errors.Is(err, syscall.EPIPE) {
		return ExitOK
	}
	if !e.quiet && c.asksJSON {
		b, _ := json.Marshal(e.json())
		_, _ = fmt.Fprintf(c.stdout, "%s\n", b)
	}
	if c.jsonLog != nil {
		c.jsonLog.Exit(e.code, err)
		return e.code
	}
	_, _ = fmt.Fprintf(c.stderr, "failshut: %s\n", safetext.Lines(err.Error()))
	return e.code
}

func (c *cli) root() *cobra.Command {
	var version bool
	root := &cobra.Command{
		Use:           "failshut",
		Short:         "Run, backtest and operate trading strategies with fail-closed risk controls",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if version {
				return c.showVersion()
			}
			return cmd.Help()
		},
		PersistentPreRunE: func(*cobra.Command, []string) error {
			if c.output != "table" && c.output != "json" {
				return usagef("--output is %q, want table or json", c.output)
			}
			return nil
		},
	}
	root.CompletionOptions.HiddenDefaultCmd = true
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return withExit(ExitUsage, flagError(err)) })
	root.Flags().BoolVar(&version, "version", false, "same as the version command")
	flags := root.PersistentFlags()
	flags.StringVar(&c.output, "output", "table", "output format: table or json")
	flags.BoolVar(&c.noColor, "no-color", false, "no effect; output is never coloured")
	flags.BoolVar(&c.quiet, "quiet", false, "print only errors on stderr")
	flags.BoolVar(&c.verbose, "verbose", false, "log every state change on stderr")
	durationVar(flags, &c.timeout, "timeout", 10*time.Second, time.Millisecond, time.Hour, "how long to wait for a node's response, 1ms to 1h")
	root.AddCommand(c.commands()...)
	for _, cmd := range allCommands(root) {
		wrapArgErrors(cmd)
		c.addMemberFlag(cmd)
		cmd.Long = longHelp(cmd)
	}
	return root
}

// allCommands returns cmd and its subcommands, recursively.
func allCommands(cmd *cobra.Command) []*cobra.Command {
	out := []*cobra.Command{cmd}
	for _, sub := range cmd.Commands() {
		out = append(out, allCommands(sub)...)
	}
	return out
}

// progressf prints a progress line on stderr unless --quiet is set.
func (c *cli) progressf(format string, args ...any) {
	switch {
	case c.quiet:
	case c.jsonLog != nil:
		c.jsonLog.Progressf(format, args...)
	default:
		_, _ = fmt.Fprintf(c.stderr, format+"\n", args...)
	}
}

func (c *cli) commands() []*cobra.Command {
	return []*cobra.Command{
		c.demoCommand(), c.runCommand(), c.venueCommand(), c.clusterCommand(), c.replayCommand(), c.feedCommand(),
		c.backtestCommand(), c.paperCommand(), c.dataCommand(), c.initCommand(), c.benchCommand(), c.drillCommand(),
		c.statusCommand(), c.gateCommand(), c.tripCommand(), c.resetCommand(), c.limitsCommand(), c.treeCommand(),
		c.ordersCommand(), c.traceCommand(), c.positionsCommand(), c.accountCommand(), c.nodeCommand(), c.sessionCommand(), c.sloCommand(), c.auditCommand(),
		c.backupCommand(), c.restoreCommand(), c.journalCommand(), c.configCommand(), c.doctorCommand(), c.newCommand(), c.versionCommand(),
		c.strategyCommand(), c.flattenCommand(), c.notifyCommand(), c.certCommand(), c.tokenCommand(), c.calendarCommand(),
	}
}

func help(cmd *cobra.Command, _ []string) error { return cmd.Help() }

// log returns the logger of a command that has no config file.
func (c *cli) log() *slog.Logger { return c.logAs(config.Log{}) }

// logAs returns a logger on stderr with the level and format of a config file. --quiet and --verbose
// override the level.
func (c *cli) logAs(l config.Log) *slog.Logger {
	var level slog.Level
	if level.UnmarshalText([]byte(l.Level)) != nil { // the key is absent
		level = slog.LevelWarn
	}
	switch {
	case c.quiet:
		level = slog.LevelError
	case c.verbose:
		level = min(level, slog.LevelInfo)
	}
	options := &slog.HandlerOptions{Level: level}
	if l.Format == "json" {
		return cmp.Or(c.jsonLog, logging.NewJSON(c.stderr)).Logger(level, c.traceIDs)
	}
	return slog.New(slog.NewTextHandler(c.stderr, options))
}

// adoptLogFormat switches all later output on stderr to JSON if f asks for it. f may be invalid.
func (c *cli) adoptLogFormat(f *config.File) {
	switch {
	case f.Node != nil && f.Node.Node.Log.Format == "json":
		c.jsonLog = logging.NewJSON(c.stderr)
		c.traceIDs.Order = tracing.OrderTraceID
		c.traceIDs.Term = func(term uint64) string { return tracing.FailoverTraceID(f.Node.Cluster.Name, term) }
	case f.Exchange != nil && f.Exchange.Venue.Log.Format == "json":
		c.jsonLog = logging.NewJSON(c.stderr)
	}
}

// now returns the time of the clock that the actor systems use.
func (c *cli) now() time.Time { return actors.Real().Now() }
