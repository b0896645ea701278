package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/ops/datadir"
	"github.com/failshut/failshut/internal/ops/drill"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
)

// fullDemo is the shortest demo that injects faults, and that fails without a fill.
const fullDemo = 10 * time.Second

// longDemo is the shortest demo that also crashes a venue session.
const longDemo = time.Minute

// The mailbox capacities of a demo's strategies. A slowed one receives about 30 trades a second.
const (
	demoCapacity = 256
	tourCapacity = 64 // of the strategy that must overflow within fullDemo
)

type demoFlags struct {
	length  time.Duration
	seed    uint64
	listen  string
	data    string
	keep    bool
	cluster bool

	noFaults bool
}

// tours reports whether the demo injects its faults one after another, from the first fill on.
func (f demoFlags) tours() bool { return f.length >= fullDemo && !f.noFaults }

func demoCommand(env *command.Env) *cobra.Command {
	var f demoFlags
	cmd := &cobra.Command{
		Use:     "demo",
		Short:   "Watch strategies trade on a simulated exchange, with no setup",
		Example: "  failshut demo --for 20s --output json\n  failshut demo --cluster",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !f.cluster {
				return runDemo(cmd.Context(), env, f)
			}
			switch {
			case cmd.Flags().Changed("for"):
				return command.Usagef("--for does not apply to --cluster, which ends after one failover")
			case cmd.Flags().Changed("listen"):
				return command.Usagef("--listen does not apply to --cluster, whose nodes use free loopback ports")
			case f.noFaults:
				return command.Usagef("--no-faults does not apply to --cluster, whose purpose is to kill a node")
			}
			return demoCluster(cmd.Context(), env, f)
		},
	}
	command.DurationVar(cmd.Flags(), &f.length, "for", 0, 0, command.MaxRunTime, "stop after this long; 0 runs until interrupted, and 10s or more injects three faults")
	cmd.Flags().Uint64Var(&f.seed, "seed", 1, "random seed for the simulated order flow")
	cmd.Flags().StringVar(&f.listen, "listen", "127.0.0.1:0", "loopback address of the admin API; port 0 picks a free port")
	cmd.Flags().StringVar(&f.data, "data", "", "data directory, which must be new or empty (default: a temporary directory)")
	cmd.Flags().BoolVar(&f.keep, "keep", false, "keep the temporary data directory on exit")
	cmd.Flags().BoolVar(&f.noFaults, "no-faults", false, "inject no faults, except those from the console's buttons")
	cmd.Flags().BoolVar(&f.cluster, "cluster", false, "start three nodes, kill the one that owns an account, and show what survived")
	return cmd
}

// demoDir returns the demo's data directory, and a function that removes it unless it is to be kept.
func demoDir(env *command.Env, f demoFlags) (dir string, cleanup func(), err error) {
	if f.data != "" {
		return f.data, func() {}, nil
	}
	if dir, err = os.MkdirTemp("", "failshut-demo-"); err != nil {
		return "", nil, fmt.Errorf("create data directory: %w", err)
	}
	if f.keep {
		env.Progressf("data: %s", dir)
		return dir, func() {}, nil
	}
	return dir, func() { _ = os.RemoveAll(dir) }, nil
}

func runDemo(ctx context.Context, env *command.Env, f demoFlags) error {
	if at, err := netip.ParseAddrPort(f.listen); err != nil || !at.Addr().IsLoopback() {
		return command.Usagef("--listen is %q, want a loopback address such as 127.0.0.1:0, because the demo does not use TLS", f.listen)
	}
	nodeFile, venueFile, err := env.ExampleConfigs()
	if err != nil {
		return err
	}
	demoStrategies(env, nodeFile, venueFile.Exchange)
	shrinkMailboxes(nodeFile.Node, f.tours())
	dir, cleanup, err := demoDir(env, f)
	if err != nil {
		return err
	}
	defer cleanup()
	signals := command.NotifySignals()
	defer signals.Stop()
	env.QueueOutput()
	log, faults := env.Log(), f.tours()
	if faults && !env.Verbose {
		log = env.LogAs(config.Log{Level: slog.LevelError.String()}) // the faults cause pages of warnings
	}
	metrics, hooks := node.NewMetrics()
	hooks.LogQueue = env.LogQueue
	d, err := daemon.OpenDemo(ctx, daemon.DemoConfig{
		Node: nodeFile, Venue: venueFile, Defs: env.Defs, Seed: f.seed, Listen: f.listen, Dir: dir, Log: log,
		Metrics: metrics, Hooks: hooks, Progress: env.Progressf,
	})
	if err != nil && command.StoppedBy(ctx, err) {
		env.Progressf("interrupted during startup: %v", err)
		return nil // startup was rolled back before any trading
	}
	if err != nil {
		return explainBind(startupError(err), func(string) string { return "--listen" })
	}
	if f.length > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, f.length)
		defer cancel()
	}
	began := env.Now()
	var missing []string
	var script sync.WaitGroup
	scriptCtx, endScript := context.WithCancel(ctx)
	switch {
	case faults:
		env.Progressf("\nTrading on a simulated exchange for %v, with injected faults. --verbose adds the node's log.", f.length)
		script.Go(func() {
			if missing = d.InjectFaults(scriptCtx); f.length >= longDemo {
				d.CrashSessionLater(scriptCtx)
			}
		})
	case f.length == 0 && !f.noFaults:
		env.Progressf("\nOpen the console to watch a strategy slow down after 20s, and a venue session crash after 40s.")
		script.Go(func() {
			d.SlowLater(scriptCtx)
			d.CrashSessionLater(scriptCtx)
		})
	}
	result, err := command.AwaitShutdown(ctx, d, signals)
	endScript()
	script.Wait()
	if err != nil {
		return err
	}
	summary, err := d.Close(context.WithoutCancel(ctx), result)
	if err != nil {
		return command.WithExit(command.ExitTripped, err)
	}
	if err := printDemo(env, summary, faults, missing); err != nil {
		return err
	}
	return demoError(summary, env.Now().Sub(began))
}

// demoError returns the demo's most serious failure: an accounting mismatch, then an unclean
// shutdown, then a long run without a fill.
func demoError(a daemon.DemoSummary, ran time.Duration) error {
	switch {
	case len(a.Differences) > 0:
		return command.ExitAfterOutput(command.ExitVerification, "final consistency check failed: "+strings.Join(a.Differences, "; "))
	case a.Result.Code != supervision.CodeOrderly:
		return command.ExitAfterOutput(a.Result.Code, command.DescribeShutdown(a.Result, a.Missed))
	case a.Fills == 0 && ran >= fullDemo:
		return command.ExitAfterOutput(command.ExitFailure, "no order was filled during the demo")
	}
	return nil
}

// maxDemoFlow bounds the exchange's background orders per second.
const maxDemoFlow = 2000

// demoSymbols names the first instruments that the demo adds to the example files.
var demoSymbols = []market.Symbol{"CRUX", "DUNE", "ECHO", "FERN"}

// demoPartners pairs the example strategies that must share an instrument: follower trades the
// signals of trend, which places no orders.
var demoPartners = map[string]string{"trend": "follower", "follower": "trend"}

// exampleOf returns the name of the example package that declares the strategy s, or "".
func exampleOf(s any) string {
	t := reflect.Indirect(reflect.ValueOf(s)).Type()
	if name, ok := strings.CutPrefix(t.PkgPath(), "github.com/failshut/failshut/strategy/"); ok {
		return name
	}
	return ""
}

// idleInDemo reports whether s is one of the examples that trade only after a session or
// months of bars, or with a server of their own, and so would stay idle in a demo.
func idleInDemo(s any) bool {
	return slices.Contains([]string{"model", "openingrange", "rotation", "twoframes"}, exampleOf(s))
}

// demoStrategies edits f to run the strategies in this binary. A strategy that f already lists
// keeps its settings, unless the parameters do not fit its type. The others run in the first
// account with default parameters. Each gets its own instrument, because self-trade prevention
// would otherwise let one strategy's quotes block another's orders.
func demoStrategies(env *command.Env, f *config.File, x *config.Exchange) {
	n := f.Node
	first := n.Strategies[0]
	var kept []config.Strategy
	traded := map[string][]config.Selector{} // in the first account, by strategy; other nodes own the other accounts
	for _, s := range n.Strategies {
		params := env.Defs.Params(s.Use)
		if params == nil {
			continue
		}
		if f.Params(s.Params, params) != nil {
			s.Params = config.Raw{}
		}
		kept = append(kept, s)
		if s.Account == first.Account {
			traded[s.Use] = s.Instruments
		}
	}
	entitled := &n.Risk.Controls.Entitlements[0] // of the first account
	for _, use := range env.Defs.Names() {
		if traded[use] != nil || len(kept) > 0 && idleInDemo(env.Defs.Params(use)) {
			continue
		}
		if traded[use] = traded[demoPartners[use]]; traded[use] == nil {
			free := untraded(entitled.Instruments, entitled.Account, kept)
			if len(free) == 0 {
				free = append(free, addInstrument(n, x, entitled))
			}
			traded[use] = config.Selectors(free[:1])
		}
		own := config.Strategy{Name: use + "1", Use: use, Account: first.Account, Feeds: first.Feeds, Instruments: traded[use], Continuity: true}
		if exampleOf(env.Defs.Params(use)) == "protosma" { // its default averages would outlast a short demo
			own.Bars = 200 * time.Millisecond
			own.Params = config.RawParams("{fast: 1, slow: 3}")
		}
		entitled.Strategies = append(entitled.Strategies, own.Name)
		kept = append(kept, own)
	}
	n.Strategies = kept
}

// shrinkMailboxes lets a slowed strategy's mailbox overflow within seconds. The faults of a tour go to
// the first strategy that the node runs.
func shrinkMailboxes(n *config.Node, tour bool) {
	for i := range n.Strategies {
		s := &n.Strategies[i]
		s.Mailbox.Capacity = demoCapacity
		if tour && s.Account == n.Risk.Controls.Entitlements[0].Account {
			s.Mailbox.Capacity = tourCapacity
			tour = false
		}
	}
}

// addInstrument lists a copy of the first instrument on the node and the exchange, lets an account
// trade it, and returns its symbol.
func addInstrument(n *config.Node, x *config.Exchange, entitled *config.Entitlement) market.Symbol {
	symbol := market.Symbol(fmt.Sprintf("SYM%d", len(n.Instruments)+1))
	if i := slices.IndexFunc(demoSymbols, func(s market.Symbol) bool { return !slices.Contains(entitled.Instruments, s) }); i >= 0 {
		symbol = demoSymbols[i]
	}
	short := &n.Risk.Controls.ShortSale
	listing, quoted, locate := n.Instruments[0], x.Instruments[0], short.Locates[0]
	listing.Symbol, quoted.Symbol, locate.Symbol, locate.Account = symbol, symbol, symbol, entitled.Account
	x.Flow.Rate = min(x.Flow.Rate+x.Flow.Rate/len(x.Instruments), maxDemoFlow) // all instruments share the rate
	n.Instruments, x.Instruments = append(n.Instruments, listing), append(x.Instruments, quoted)
	short.Locates, entitled.Instruments = append(short.Locates, locate), append(entitled.Instruments, symbol)
	return symbol
}

// untraded returns the symbols that none of the account's strategies trades.
func untraded(symbols []market.Symbol, account market.Account, strategies []config.Strategy) []market.Symbol {
	return slices.DeleteFunc(slices.Clone(symbols), func(s market.Symbol) bool {
		return slices.ContainsFunc(strategies, func(b config.Strategy) bool {
			return b.Account == account && slices.Contains(b.Instruments, config.Selector(s))
		})
	})
}

// printDemo prints a demo's result. missing names the steps of the injected faults that did not
// happen.
func printDemo(env *command.Env, a daemon.DemoSummary, faults bool, missing []string) error {
	var notes strings.Builder
	if !faults {
		fmt.Fprintf(&notes, "To see a crash, a feed outage and a full mailbox, run the demo with --for %v.\n", fullDemo)
	}
	for _, step := range missing {
		fmt.Fprintf(&notes, "Did not happen before the demo ended: %s.\n", step)
	}
	if a.Trimmed {
		notes.WriteString("The exchange's ledger was trimmed at its size limit, so duplicate orders were not checked.\n")
	}
	if env.Output == "json" {
		if len(missing) > 0 || a.Trimmed {
			env.Progressf("%s", strings.TrimSpace(notes.String()))
		}
		return env.Print(a)
	}
	if env.Verbose {
		if err := env.Print(a); err != nil {
			return err
		}
	}
	return env.Print(command.Preformatted("\n" + notes.String() + demoText(a)))
}

// demoText returns the order counts, and the node's positions beside the exchange's.
func demoText(a daemon.DemoSummary) string {
	positions := maps.Clone(a.Positions)
	for symbol := range a.Exchange {
		positions[symbol] = a.Positions[symbol] // lists flat positions too
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%-20s%d accepted, %d fills\n", "orders", a.Orders, a.Fills)
	fmt.Fprintf(&text, "%-20s%s\n", "refused", cmp.Or(listAmounts(a.Refused), "none"))
	fmt.Fprintf(&text, "%-20s%s\n", "node positions", listAmounts(positions))
	fmt.Fprintf(&text, "%-20s%s\n", "exchange positions", listAmounts(a.Exchange))
	if len(a.Differences) == 0 && a.Result.Code == supervision.CodeOrderly {
		text.WriteString("The node's final positions match the exchange's records.\n")
	}
	return text.String()
}

func listAmounts[N uint64 | market.Qty](amounts map[string]N) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(amounts)) {
		parts = append(parts, fmt.Sprintf("%s=%v", name, amounts[name]))
	}
	return strings.Join(parts, ", ")
}

func demoCluster(ctx context.Context, env *command.Env, f demoFlags) error {
	argv, err := drillNodeCommand()
	if err != nil {
		return err
	}
	dir, cleanup, err := demoDir(env, f)
	if err != nil {
		return err
	}
	defer cleanup()
	if dir, err = makeEmptyDir(dir); err != nil {
		return startupError(err)
	}
	options := drill.DemoOptions{Command: argv, Dir: dir, Seed: f.seed, Progress: env.Progressf, Trace: func(string, ...any) {}}
	if env.Verbose {
		options.Trace = env.Progressf
	}
	r, err := drill.Demo(ctx, options)
	if errors.Is(err, drill.ErrNoCopy) {
		return command.WithExit(command.ExitPrecondition, err)
	}
	if err != nil {
		return err
	}
	return printFailover(env, r)
}

// makeEmptyDir creates dir unless it exists and is empty, and returns its absolute path.
func makeEmptyDir(dir string) (string, error) {
	if err := datadir.RequireEmpty(dir); err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("create data directory: %w", err)
	}
	return filepath.Abs(dir)
}

func printFailover(env *command.Env, r *drill.Failover) error {
	out := struct {
		Schema string `json:"schema"`
		*drill.Failover
	}{"failshut.demo.cluster/1", r}
	printed := env.PrintView(out, command.Preformatted(r.Text()))
	if len(r.Differences) > 0 {
		return command.ExitAfterOutput(command.ExitVerification, "the failover check failed: "+r.Differences[0])
	}
	return printed
}
