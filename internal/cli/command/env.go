// Package command holds what all commands share: the invocation's environment, exit statuses, output
// formats, config loading, common flags and signal handling.
package command

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/cli/backtesting"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/telemetry/logging"
	"github.com/failshut/failshut/internal/telemetry/tracing"
	"github.com/failshut/failshut/internal/util/logqueue"
	"github.com/failshut/failshut/strategy"
)

// Assets holds the files that the root package embeds.
type Assets struct {
	GoMod, GoSum              string // templates for the module that "new strategy" creates
	ExampleNode, ExampleVenue []byte // config files for the demo and the benchmarks
}

// Env holds the output streams, strategies and global flags of one invocation. The flags are
// parsed after the commands are built, so read them only while a command runs.
type Env struct {
	Stdout, Stderr io.Writer
	Assets         Assets
	Defs           strategy.Defs
	Unchecked      []strategy.Def // in place of Defs for the run command, which calls their constructors itself
	Registry       *registry.Registry
	Formats        *history.Registry
	OwnsProcess    bool         // the process exits when the command returns
	HostLog        *slog.Logger // an embedding program's logger, which replaces stderr; may be nil

	Output  string
	Quiet   bool
	Verbose bool
	Timeout time.Duration
	Member  string // --node of the commands that read a node's config file

	Server   bool          // the command runs a server, whose config file sets the format of stderr
	JSONLog  *logging.JSON // replaces stderr if that format is JSON
	traceIDs logging.TraceIDs

	LogQueue    *logqueue.Queue // nil until QueueLog
	stdoutQueue *logqueue.Queue
}

// Progressf prints a progress line on stderr unless --quiet is set.
func (env *Env) Progressf(format string, args ...any) {
	switch {
	case env.Quiet:
	case env.HostLog != nil:
		logging.Progressf(env.HostLog, format, args...)
	case env.JSONLog != nil:
		env.JSONLog.Progressf(format, args...)
	default:
		_, _ = fmt.Fprintf(env.Stderr, format+"\n", args...)
	}
}

// Log returns the logger of a command that has no config file.
func (env *Env) Log() *slog.Logger { return env.LogAs(config.Log{}) }

// LogAs returns a logger on stderr with the level and format of a config file. --quiet and --verbose
// override the level. HostLog overrides all of them.
func (env *Env) LogAs(l config.Log) *slog.Logger {
	if env.HostLog != nil {
		return env.HostLog
	}
	var level slog.Level
	if level.UnmarshalText([]byte(l.Level)) != nil { // the key is absent
		level = slog.LevelWarn
	}
	switch {
	case env.Quiet:
		level = slog.LevelError
	case env.Verbose:
		level = min(level, slog.LevelInfo)
	}
	options := &slog.HandlerOptions{Level: level}
	if l.Format == "json" {
		return cmp.Or(env.JSONLog, logging.NewJSON(env.Stderr)).Logger(level, env.traceIDs)
	}
	return slog.New(slog.NewTextHandler(env.Stderr, options))
}

// adoptLogFormat switches all later output on stderr to JSON if f asks for it. f may be invalid.
func (env *Env) adoptLogFormat(f *config.File) {
	switch {
	case f.Node != nil && f.Node.Node.Log.Format == "json":
		env.JSONLog = logging.NewJSON(env.Stderr)
		env.traceIDs.Order = tracing.OrderTraceID
		env.traceIDs.Term = func(term uint64) string { return tracing.FailoverTraceID(f.Node.Cluster.Name, term) }
	case f.Exchange != nil && f.Exchange.Venue.Log.Format == "json":
		env.JSONLog = logging.NewJSON(env.Stderr)
	}
}

// Now returns the time of the clock that the actor systems use.
func (env *Env) Now() time.Time { return actors.Real().Now() }

// CheckStrategy returns a usage error unless this binary contains the named strategy.
func (env *Env) CheckStrategy(name string) error {
	return WithExit(ExitUsage, backtesting.CheckStrategy(env.Defs, name))
}
