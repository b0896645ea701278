// Package failshut builds a Failshut binary that contains your own strategies.
//
// Call [Main] from your main function:
//
//	func main() {
//		failshut.Main(failshut.Strategy("cross", cross.New))
//	}
//
// Use [App] to add venues, feeds, file formats or FIX hooks as well, and [App.Start] to run a node
// inside a program of your own.
//
// The binary has every command, including the trading node, the demo, backtests and the operator
// tools, so the code that you backtest is the code that trades. See docs/reference/cli.md.
package failshut

import (
	"io"
	"os"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/cli"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/orders/fix/fixhook"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues"
)

// Exit statuses of all commands. The values are stable, so scripts can rely on them.
const (
	ExitOK           = command.ExitOK           // 0: success
	ExitFailure      = command.ExitFailure      // 1: general failure, such as unreadable input
	ExitUsage        = command.ExitUsage        // 2: invalid command, flag or argument
	ExitConfig       = command.ExitConfig       // 3: invalid config file
	ExitUnreachable  = command.ExitUnreachable  // 4: no valid response from the node in time
	ExitForbidden    = command.ExitForbidden    // 5: missing or invalid token, or missing role
	ExitPrecondition = command.ExitPrecondition // 6: not possible in the current state
	ExitPartial      = command.ExitPartial      // 7: the operation or its result is incomplete
	ExitVerification = command.ExitVerification // 8: a data check or benchmark threshold failed
	ExitTripped      = command.ExitTripped      // 70: a supervisor exceeded its restart limit
	ExitInterrupted  = command.ExitInterrupted  // 130: interrupted by a signal
)

// Strategy defines a named strategy for [Main] or [Run]. The second argument is the strategy's
// constructor. It is called each time the strategy starts or restarts, and must return a new value
// that holds the default parameters.
func Strategy[T any](name string, fresh func() T) strategy.Def { return strategy.Define(name, fresh) }

// Main runs the command in os.Args and exits with its status. Config files and flags can refer to
// the given strategies by name. If a strategy is invalid, for example because it has no event
// handler or one with the wrong signature, Main exits with status 1 without running the command.
func Main(defs ...strategy.Def) { App{Strategies: defs}.Main() }

// Run is like [Main], but takes the arguments without the program name and returns the exit status.
// See [App.Run] for its effects on the process.
func Run(args []string, stdout, stderr io.Writer, defs ...strategy.Def) int {
	return App{Strategies: defs}.Run(args, stdout, stderr)
}

// App describes a binary: its strategies, and the adapters that it adds to the built-in ones. Names
// must be unique within each list, built-in names included. See docs/guides/adapters.md.
type App struct {
	Strategies []strategy.Def
	Venues     []venues.Adapter // order entry protocols, selected by venues[].kind
	Feeds      []feeds.Adapter  // market data protocols, selected by feeds[].format
	Formats    []history.Format // file formats that backtests read, detected or selected by --format
	FIXHooks   []fixhook.Hook   // rewriters of FIX messages, selected by venues[].session.hook
}

// Main runs the command in os.Args and exits with its status. If a strategy or adapter is invalid,
// it exits with status 1 without running the command.
func (a App) Main() { os.Exit(cli.Main(assets, cli.Extensions(a))) }

// Run is like [App.Main], but takes the arguments without the program name and returns the exit
// status. It subscribes to signals until it returns, beside the program's own handlers, so it must
// not be called concurrently. The command "run" also changes how the process ends after a fatal
// error, for the rest of its life. [App.Start] does neither.
func (a App) Run(args []string, stdout, stderr io.Writer) int {
	return cli.Run(args, stdout, stderr, assets, cli.Extensions(a))
}

// World returns the test runner for package strategytest. It runs a strategy in a real node on a
// virtual clock, and fills its orders against the order book that the test supplies.
func World() strategy.Trials { return backtest.TestRunner{Cache: &backtest.RecordingCache{}} }
