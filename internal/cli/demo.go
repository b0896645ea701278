package cli

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/daemon"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
)

// longestDemo is no limit to be met: it keeps a mistyped duration from meaning for ever.
const longestDemo = 30 * 24 * time.Hour

type demoFlags struct {
	length time.Duration
	seed   uint64
	listen string
	data   string
	keep   bool
}

func (c *cli) demoCommand() *cobra.Command {
	var f demoFlags
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Everything in one process on an embedded exchange: watch a strategy trade",
		Long: "Everything in one process: the embedded exchange with its ITCH feed over UDP on loopback, a node with a one-member\n" +
			"Raft log and a journal on disk, and the shipped strategies. Ends by --for or by Ctrl-C, in order, and prints a summary.",
		Example: "  failshut demo --for 20s --output json",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.demo(cmd.Context(), f)
		},
	}
	spanVar(cmd.Flags(), &f.length, "for", 0, 0, longestDemo, "how long; until stopped without it")
	cmd.Flags().Uint64Var(&f.seed, "seed", 1, "of the exchange's flow")
	cmd.Flags().StringVar(&f.listen, "listen", "127.0.0.1:0", "admin listener")
	cmd.Flags().StringVar(&f.data, "data", "", "data directory, absent or empty (a temporary one without it)")
	cmd.Flags().BoolVar(&f.keep, "keep", false, "keep the temporary directory")
	return cmd
}

// demoConfig is the two example files, cut to what this binary holds.
func (c *cli) demoConfig() (nodeFile, venueFile *config.File, err error) {
	nodeFile = config.Read("node.example.yaml", c.assets.ExampleNode, nil)
	venueFile = config.Read("venue.example.yaml", c.assets.ExampleVenue, nil)
	if err := errors.Join(nodeFile.Err(), venueFile.Err()); err != nil {
		return nil, nil, err
	}
	c.demoStrategies(nodeFile)
	return nodeFile, venueFile, nil
}

// demoStrategies has the demo run every strategy of this binary: those that the example file uses as it says, unless its
// parameters are not theirs, the others beside the first of them, with the parameters they come with. Each has instruments of its own as far as they go: an account does
// not trade with itself, and one strategy's quotes would be in the way of another's orders.
func (c *cli) demoStrategies(f *config.File) {
	n := f.Node
	first := n.Strategies[0]
	var kept []config.Strategy
	used := map[string]bool{}
	for _, s := range n.Strategies {
		params := c.defs.Params(s.Use)
		if params == nil {
			continue
		}
		if f.Params(s.Params, params) != nil {
			s.Params = config.Raw{}
		}
		kept = append(kept, s)
		used[s.Use] = used[s.Use] || s.Account == first.Account // the other accounts are not this node's
	}
	for _, use := range c.defs.Names() {
		if used[use] {
			continue
		}
		own := config.Strategy{Name: use + "1", Use: use, Account: first.Account, Feeds: first.Feeds, Instruments: first.Instruments}
		entitled := n.Risk.Controls.Entitlements
		for i := range entitled {
			if entitled[i].Account != own.Account {
				continue
			}
			entitled[i].Strategies = append(entitled[i].Strategies, own.Name)
			if free := untraded(entitled[i].Instruments, own.Account, kept); len(free) > 0 {
				own.Instruments = free[:1]
			}
		}
		kept = append(kept, own)
	}
	n.Strategies = kept
}

// untraded are the instruments that no strategy of an account trades.
func untraded(of []market.Symbol, account market.Account, by []config.Strategy) []market.Symbol {
	return slices.DeleteFunc(slices.Clone(of), func(s market.Symbol) bool {
		return slices.ContainsFunc(by, func(b config.Strategy) bool { return b.Account == account && slices.Contains(b.Instruments, s) })
	})
}

func (c *cli) demo(ctx context.Context, f demoFlags) error {
	if at, err := netip.ParseAddrPort(f.listen); err != nil || !at.Addr().IsLoopback() {
		return usagef("--listen is %q, want a loopback address and a port such as 127.0.0.1:0: there is no TLS here", f.listen)
	}
	nodeFile, venueFile, err := c.demoConfig()
	if err != nil {
		return err
	}
	dir := f.data
	if dir == "" {
		if dir, err = os.MkdirTemp("", "failshut-demo-"); err != nil {
			return endWith(ExitFailure, fmt.Errorf("making a data directory: %w", err))
		}
		if !f.keep {
			defer func() { _ = os.RemoveAll(dir) }()
		}
	}
	signals := takeSignals()
	defer signals.leave()
	metrics, hooks := node.NewMetrics()
	d, err := daemon.OpenDemo(ctx, daemon.DemoConfig{
		Node: nodeFile, Venue: venueFile, Defs: c.defs, Seed: f.seed, Listen: f.listen, Dir: dir, Log: c.log(),
		Metrics: metrics, Hooks: hooks, Said: c.say,
	})
	if err != nil && stoppedBy(ctx, err) {
		c.say("stopped while it started: %v", err)
		return nil // undone in order: nothing was traded and nothing runs
	}
	if err != nil {
		return bootFailed(err)
	}
	if f.length > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, f.length)
		defer cancel()
	}
	began := c.clock()
	result, err := untilEnded(ctx, d, signals)
	if err != nil {
		return err
	}
	summary, err := d.Close(context.WithoutCancel(ctx), result)
	if err != nil {
		return endWith(ExitTripped, err)
	}
	if err := answer(c.stdout, c.output, summary); err != nil {
		return err
	}
	return demoEnding(summary, c.clock().Sub(began))
}

// demoEnding is the code a demo ends with: what does not balance first, then how the tree ended, then whether it traded.
func demoEnding(a daemon.DemoSummary, ran time.Duration) error {
	switch {
	case len(a.Differences) > 0:
		return answered(ExitVerification, "does not balance: "+strings.Join(a.Differences, "; "))
	case a.Result.Code != supervision.CodeOrderly:
		return answered(a.Result.Code, unfinished(a.Result, a.Unheard))
	case a.Fills == 0 && ran >= 10*time.Second:
		return answered(ExitFailure, "nothing was filled")
	}
	return nil
}
