// Package cli assembles the failshut command from the packages operate, serve, research and benchcmd.
// Flags, exit statuses and JSON output are stable interfaces. A command never reports success for a
// response that it does not understand.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/cli/benchcmd"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/cli/operate"
	"github.com/failshut/failshut/internal/cli/research"
	"github.com/failshut/failshut/internal/cli/serve"
	"github.com/failshut/failshut/internal/config/builtin"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/node/workers"
	"github.com/failshut/failshut/internal/ops/drill"
	"github.com/failshut/failshut/internal/ops/harness/tickworker"
	"github.com/failshut/failshut/orders/fix/fixhook"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues"
)

// Extensions holds what a binary adds to the built-in adapters.
type Extensions struct {
	Strategies []strategy.Def
	Venues     []venues.Adapter
	Feeds      []feeds.Adapter
	Formats    []history.Format
	FIXHooks   []fixhook.Hook
}

// Main runs the command in os.Args and returns the status with which the process must exit.
func Main(assets command.Assets, x Extensions) int {
	if workers.Requested() {
		return workers.Main(slices.Concat(drill.WorkerDefs(), x.Strategies, []strategy.Def{tickworker.Def()}))
	}
	return run(&command.Env{Stdout: os.Stdout, Stderr: os.Stderr, Assets: assets, OwnsProcess: true}, x, os.Args[1:])
}

// Run runs the command in args and returns its exit status. It subscribes to signals until it
// returns, so it must not be called concurrently.
func Run(args []string, stdout, stderr io.Writer, assets command.Assets, x Extensions) int {
	return run(&command.Env{Stdout: stdout, Stderr: stderr, Assets: assets}, x, args)
}

// Start starts a node in another program's process.
func Start(ctx context.Context, o serve.EmbedOptions, x Extensions) (*serve.Embedded, error) {
	env := &command.Env{Stdout: io.Discard, Stderr: os.Stderr}
	if err := extend(env, x); err != nil {
		return nil, err
	}
	return serve.Embed(ctx, env, o)
}

// extend validates and stores the strategies and adapters of x.
func extend(env *command.Env, x Extensions) (err error) {
	env.Defs, err = strategy.Collect(x.Strategies...)
	return errors.Join(err, register(env, x))
}

// register validates and stores the built-in adapters and those of x.
func register(env *command.Env, x Extensions) (err error) {
	feedAdapters := append(builtin.Feeds(), x.Feeds...)
	if env.Registry, err = registry.New(append(builtin.Venues(), x.Venues...), feedAdapters); err != nil {
		return err
	}
	if env.Registry, err = env.Registry.WithFIXHooks(x.FIXHooks); err != nil {
		return err
	}
	env.Formats, err = backtest.Formats(x.Formats, feedAdapters)
	return err
}

func run(env *command.Env, x Extensions, args []string) int {
	if isRunCommand(env, args) {
		env.Unchecked = x.Strategies
		x.Strategies = nil
	}
	if err := extend(env, x); err != nil {
		_, _ = fmt.Fprintf(env.Stderr, "failshut: %v\n", err)
		return command.ExitFailure
	}
	root := rootCommand(env)
	root.SetArgs(args)
	root.SetOut(env.Stdout)
	root.SetErr(env.Stderr)
	defer env.IgnoreSignals(syscall.SIGPIPE)() // writes to a closed pipe return EPIPE, which Fail handles
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	defer context.AfterFunc(ctx, stop)() // a second signal kills a command that ignores the first
	defer env.CloseOutput()
	err := root.ExecuteContext(ctx)
	if err == nil {
		return command.ExitOK
	}
	return env.Fail(err, command.StoppedBy(ctx, err), wantsJSON(args))
}

// isRunCommand reports whether args select `failshut run`.
func isRunCommand(env *command.Env, args []string) bool {
	if !slices.Contains(args, "run") {
		return false
	}
	probe := &command.Env{Assets: env.Assets}
	_ = extend(probe, Extensions{}) // the built-in adapters are valid
	cmd, _, err := rootCommand(probe).Find(args)
	return err == nil && cmd.CommandPath() == "failshut run"
}

// wantsJSON reports whether the unparsed arguments ask for JSON output. It works even if flag
// parsing fails.
func wantsJSON(args []string) bool {
	for i, a := range args {
		if a == "--json" || a == "--output=json" || a == "--output" && i+1 < len(args) && args[i+1] == "json" {
			return true
		}
	}
	return false
}

func rootCommand(env *command.Env) *cobra.Command {
	var version bool
	root := &cobra.Command{
		Use:           "failshut",
		Short:         "Run, backtest and operate trading strategies with fail-closed risk controls",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if version {
				return showVersion(env)
			}
			return cmd.Help()
		},
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if env.Output != "table" && env.Output != "json" {
				return command.Usagef("--output is %q, want table or json", env.Output)
			}
			return completeScope(cmd)
		},
	}
	root.CompletionOptions.HiddenDefaultCmd = true
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if unknown := unknownCommand(cmd, cmd.Flags().Args()); unknown != nil { // the flag may be one of the intended command
			return unknown
		}
		return command.FlagError(cmd, err)
	})
	root.Flags().BoolVar(&version, "version", false, "same as the version command")
	flags := root.PersistentFlags()
	flags.StringVar(&env.Output, "output", "table", "output format: table or json")
	flags.Bool("no-color", false, "no effect; output is never coloured")
	flags.BoolVar(&env.Quiet, "quiet", false, "print only errors on stderr")
	flags.BoolVar(&env.Verbose, "verbose", false, "show more detail, and log every state change on stderr")
	command.DurationVar(flags, &env.Timeout, "timeout", 10*time.Second, time.Millisecond, time.Hour, "how long to wait for a node's response beyond any --wait, 1ms to 1h")
	root.AddCommand(commands(env)...)
	groupCommands(root)
	putExamplesFirst(root)
	for _, cmd := range allCommands(root) {
		wrapArgErrors(cmd)
		addMemberFlag(env, cmd)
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

// commands returns the top-level commands. Two of them take subcommands from several packages.
func commands(env *command.Env) []*cobra.Command {
	cluster := command.Parent("cluster", "Manage the Raft cluster that replicates risk state",
		append(serve.ClusterCommands(env), operate.ClusterCommands(env)...)...)
	feed := command.Parent("feed", "Record or inspect market data, inject network faults or resume a suspended feed",
		append(research.FeedCommands(env), serve.FeedProxyCommand(env), operate.FeedRetryCommand(env))...)
	feed.Example = "  failshut feed record --feed binance-spot --symbols BTCUSDT --for 1h hour.log.gz\n" +
		"  failshut feed verify --format iex-deep10 day.pcap.gz"
	return slices.Concat(operate.Commands(env), serve.Commands(env), research.Commands(env),
		[]*cobra.Command{cluster, feed, benchcmd.Command(env), versionCommand(env)})
}
