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
//
// The module has many packages, but each task needs only a few. The following sections list them.
//
// # Writing a strategy
//
// Start with docs/guides/strategies.md, and register the strategy with [Strategy] and [Main].
//   - [strategy] has the handlers, and [strategy.Context] for targets, orders and timers.
//     [strategy.Saved] holds the state that has to survive a restart.
//   - [github.com/failshut/failshut/market] has prices, quantities, money and instruments.
//   - [feeds] has the market data for handlers: [feeds.Bar], [feeds.Quote] and [feeds.Trade].
//   - [github.com/failshut/failshut/strategy/indicator] has moving averages and other indicators.
//   - [github.com/failshut/failshut/strategy/strategytest] tests a strategy. Pass it [World].
//   - [github.com/failshut/failshut/strategy/protostrategy] makes a protoactor-go actor a strategy.
//
// [github.com/failshut/failshut/strategy/sma] is a short, complete strategy to read first.
//
// # Writing an adapter
//
// Start with docs/guides/adapters.md, and list the adapter in an [App].
//   - For order entry, implement [venues.Driver] and register a [venues.Adapter]. Test it with
//     [github.com/failshut/failshut/venues/venuetest].
//   - For market data, register a [feeds.Adapter]. [github.com/failshut/failshut/feeds/wsfeed]
//     manages its WebSocket connections, and
//     [github.com/failshut/failshut/feeds/feedtest] tests it.
//   - For a file format that backtests read, register a [history.Format].
//   - For a FIX broker's rule that the config file cannot express, register a [fixhook.Hook].
//   - [github.com/failshut/failshut/secret] reads credentials and keeps them out of logs.
//
// # Using the libraries without a node
//
// Start with docs/guides/libraries.md. These packages do not import this one.
//   - [github.com/failshut/failshut/mailbox] is a bounded queue with priority lanes.
//   - [github.com/failshut/failshut/actors] runs typed actors, and
//     [github.com/failshut/failshut/actors/actorstest] tests them.
//   - [github.com/failshut/failshut/supervision] restarts actors and goroutines that fail.
//   - [github.com/failshut/failshut/resilience] has circuit breakers, retry budgets and bulkheads.
//   - [github.com/failshut/failshut/actors/protoactor] connects actors to those of protoactor-go.
//   - [github.com/failshut/failshut/actors/remote] sends messages to actors in other processes.
//
// # Embedding a node
//
// Start with docs/guides/embedding.md. [App.Start] takes [NodeOptions] and returns a [Node] that
// runs inside your program. [Run] runs any command and returns its exit status.
//
// # Other packages
//
// A node is built from packages risk, orders and cluster, and from the built-in protocols under
// feeds and venues. You select and configure them in the config file. A strategy or an adapter uses
// a few of their types, such as the reason codes of package risk, but does not construct them.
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
