package backtest

import (
	"context"
	"fmt"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/papervenue"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/sim"
)

// memNode describes a node that runs in memory and trades with paper venues: that of a backtest, a
// replay, a paper trading session or a strategy test.
type memNode struct {
	plan *nodeplan.Plan
	// env holds the actor system, which determines the clock, and the market data channels. Disk,
	// Trips and Nonce are needed only by a node that is restarted.
	env   node.Env
	hooks node.Hooks

	// venues receives a paper venue for each venue of the plan that it does not have yet.
	venues    paperVenues
	latency   time.Duration
	ledger    *sim.Ledger // may be nil; needs a plan with one venue
	configure func(*sim.Config)
	wrapPort  func(sim.Port) sim.Port
}

type paperVenues map[market.Venue]*papervenue.Venue

// build creates the node. The venues start before all its other children.
func (m memNode) build() (n *node.Node, err error) {
	env := m.env
	env.Dir, env.Cluster, env.Nonce = "journal", node.MemoryCluster, max(env.Nonce, 1)
	if env.Disk == nil {
		env.Disk, env.Trips = memDisk{journal.NewMemFS(env.Seed)}, &unreadTrips{}
	}
	env.Ports, env.Before = map[market.Venue]sim.Port{}, nil
	for _, v := range m.plan.Venues {
		if m.venues[v.Venue] == nil {
			if m.venues[v.Venue], err = m.newVenue(v); err != nil {
				return nil, fmt.Errorf("create the paper venue %s: %w", v.Venue, err)
			}
		}
		venue := m.venues[v.Venue]
		env.Ports[v.Venue], env.Before = m.wrapPort(venue.Port(env.System)), append(env.Before, venue.Child())
	}
	env.Before = append(env.Before, m.env.Before...)
	m.plan.Risk.Controls.MarketBps = 0 // the paper venue has no price cap
	return node.New(m.plan, env, m.hooks)
}

func (m memNode) newVenue(v *nodeplan.VenuePlan) (*papervenue.Venue, error) {
	name := "exchange"
	if len(m.plan.Venues) > 1 {
		name += "-" + string(v.Venue)
	}
	cfg := papervenue.Config(m.plan, v, m.env.Seed)
	m.configure(&cfg)
	return papervenue.New(name, cfg, m.latency, sim.Outlets{ReportPointers: m.env.Backtest, Ledger: m.ledger}, nil)
}

// openGates runs a node until its gates are open and its strategies are ready, or the lead time has
// passed.
func openGates(ctx context.Context, n *node.Node) error {
	return openUnless(ctx, n, func() bool { return false })
}

// openUnless is like openGates but returns early if over returns true.
func openUnless(ctx context.Context, n *node.Node, over func() bool) error {
	limit := n.System().Now().Add(lead)
	if err := n.System().Drive(ctx, func() bool { return n.Up() || over() || !n.System().Now().Before(limit) }); err != nil {
		return err
	}
	if n.Up() || over() {
		return nil
	}
	if err := n.ValidateGroup(node.StrategiesPath); err != nil {
		return fmt.Errorf("%w: the config has a strategy that cannot run: %w", ErrNotOpen, err)
	}
	return fmt.Errorf("%w: %s", ErrNotOpen, n.WhyNotUp())
}

// takeDown shuts a node down gracefully and runs it until it has stopped.
func takeDown(ctx context.Context, n *node.Node) error {
	n.Shutdown()
	var result *supervision.Result
	err := n.System().Drive(ctx, func() bool {
		select {
		case x := <-n.Tree().Done():
			result = &x
		default:
		}
		return result != nil
	})
	if err != nil {
		return err
	}
	if result == nil || result.Code != supervision.CodeOrderly {
		return fmt.Errorf("the node did not shut down cleanly: %+v", result)
	}
	return nil
}

// memDisk is an in-memory file system that never fills up.
type memDisk struct{ *journal.MemFS }

// Free reports a terabyte of free space.
func (memDisk) Free(string) (free, size int64, err error) { return 1 << 40, 1 << 40, nil }

// unreadTrips is the risk.TripStore of a node that is never restarted.
type unreadTrips struct{ risk.MemTrips }

// NeverRead makes the risk engine skip encoding the daily PnL.
func (*unreadTrips) NeverRead() {}
