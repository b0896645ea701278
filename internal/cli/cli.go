// Package cli implements the failshut commands. Flags, exit statuses and JSON output are stable
// interfaces. A command never reports success for a response that it does not understand.
package cli

import (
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
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/safetext"
	"github.com/failshut/failshut/strategy"
)

// Assets holds the files that the root package embeds.
type Assets struct {
	GoMod, GoSum              string // templates for the module that "new strategy" creates
	ExampleNode, ExampleVenue []byte // config files for the demo and the benchmarks
}

// Run is Main without the exit: it runs one command over the arguments given and returns its exit code. It must not run
// twice at once in one process, for it takes the process's signals.
func Run(args []string, stdout, stderr io.Writer, assets Assets, defs ...strategy.Def) int {
	known, err := strategy.Collect(defs...)
	if err != nil {
		_, _ = fmt.Fprintf(stderr, "failshut: %v\n", err)
		return ExitFailure
	}
	c := &cli{stdout: stdout, stderr: stderr, assets: assets, defs: known}
	return c.run(args)
}

// cli is one run of the binary: where it prints, what it holds, and the flags that every command takes.
type cli struct {
	stdout, stderr io.Writer
	assets         Assets
	defs           strategy.Defs

	output  string
	noColor bool
	quiet   bool
	verbose bool
	timeout time.Duration

	asksJSON bool // by the arguments as they stand, also when they could not be read
}

func (c *cli) run(args []string) int {
	root := c.root()
	c.asksJSON = wantsJSON(args)
	root.SetArgs(args)
	root.SetOut(c.stdout)
	root.SetErr(c.stderr)
	signal.Ignore(syscall.SIGPIPE) // a reader that goes away is an error of the write, and a quiet end
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	defer context.AfterFunc(ctx, stop)() // a command that does not heed the first signal is ended by the second
	err := root.ExecuteContext(ctx)
	if err == nil {
		return ExitOK
	}
	return c.fail(err, stoppedBy(ctx, err))
}

// stoppedBy reports whether err is the end of ctx and nothing else.
func stoppedBy(ctx context.Context, err error) bool {
	return ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx)))
}

// wantsJSON says whether arguments that were not read to their end, for a mistake came first, ask for JSON.
func wantsJSON(args []string) bool {
	for i, a := range args {
		if a == "--output=json" || a == "--output" && i+1 < len(args) && args[i+1] == "json" {
			return true
		}
	}
	return false
}

// fail prints why a command ended and returns its code.
func (c *cli) fail(err error, interrupted bool) int {
	e := exitOf(err)
	if interrupted {
		e = &ending{code: ExitInterrupted, err: err}
	}
	if errors.Is(err, syscall.EPIPE) {
		return ExitOK
	}
	if !e.quiet && c.asksJSON {
		b, _ := json.Marshal(e.json())
		_, _ = fmt.Fprintf(c.stdout, "%s\n", b)
	}
	_, _ = fmt.Fprintf(c.stderr, "failshut: %s\n", safetext.Lines(err.Error()))
	return e.code
}

func (c *cli) root() *cobra.Command {
	root := &cobra.Command{
		Use:           "failshut",
		Short:         "A runtime for trading systems that fails shut",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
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
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return endWith(ExitUsage, badFlag(err)) })
	flags := root.PersistentFlags()
	flags.StringVar(&c.output, "output", "table", "table or json")
	flags.BoolVar(&c.noColor, "no-color", false, "no colours, even on a terminal")
	flags.BoolVar(&c.quiet, "quiet", false, "nothing on stderr but errors")
	flags.BoolVar(&c.verbose, "verbose", false, "a line on stderr for each change of state")
	spanVar(flags, &c.timeout, "timeout", 10*time.Second, time.Millisecond, time.Hour, "how long an answer may take")
	root.AddCommand(c.commands()...)
	for _, cmd := range all(root) {
		wordsAreUsage(cmd)
	}
	return root
}

// all lists a command and everything below it.
func all(cmd *cobra.Command) []*cobra.Command {
	out := []*cobra.Command{cmd}
	for _, sub := range cmd.Commands() {
		out = append(out, all(sub)...)
	}
	return out
}

// say prints progress for a person, unless told to be quiet.
func (c *cli) say(format string, args ...any) {
	if !c.quiet {
		_, _ = fmt.Fprintf(c.stderr, format+"\n", args...)
	}
}

func (c *cli) commands() []*cobra.Command {
	return []*cobra.Command{
		c.demoCommand(), c.runCommand(), c.venueCommand(), c.clusterCommand(), c.replayCommand(), c.feedCommand(), c.benchCommand(),
		c.statusCommand(), c.gateCommand(), c.tripCommand(), c.resetCommand(), c.limitsCommand(), c.treeCommand(),
		c.ordersCommand(), c.positionsCommand(), c.sessionCommand(),
		c.configCommand(), c.newCommand(), c.versionCommand(),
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
		return slog.New(slog.NewJSONHandler(c.stderr, options))
	}
	return slog.New(slog.NewTextHandler(c.stderr, options))
}

// clock reads the time, as the systems of this process do.
func (c *cli) clock() time.Time { return actors.Real().Now() }
