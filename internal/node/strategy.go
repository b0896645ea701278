package node

import (
	"context"
	"errors"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/node/charts"
	"github.com/failshut/failshut/internal/node/hosting"
	"github.com/failshut/failshut/internal/node/overload"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/supervision"
)

// This file gives the admin API and backtests access to the node's hosting.Manager.

// StrategyActor returns the actor path of the named strategy.
func StrategyActor(name string) actors.Name { return hosting.StrategyActor(name) }

// Credit adds an amount that no execution accounts for, such as a dividend in a backtest, to the
// equity and cash of a strategy. It is not journalled, and not safe for concurrent calls.
func (n *Node) Credit(name string, amount market.Notional) error {
	return n.strategies.Credit(name, amount)
}

// Charts returns the charts of a strategy, or nil if this node does not have the strategy.
func (n *Node) Charts(name string) *charts.Store { return n.strategies.Charts(name) }

// ChartSampler returns the task that samples prices for the charts. It also runs on a standby, whose
// charts therefore reach back before a takeover.
func (n *Node) ChartSampler() supervision.Child {
	return supervision.DefaultChild("charts", func(_ context.Context, b *supervision.StartContext) error {
		b.Run(func(ctx context.Context, out actors.Outside) error {
			for {
				if err := out.Until(ctx, out.Now().Add(charts.SampleEvery)); err != nil {
					return err
				}
				n.strategies.SampleCharts(market.StampOf(out.Now()))
			}
		})
		return nil
	})
}

// Quarantined returns the quarantined order events of a strategy, oldest first.
func (n *Node) Quarantined(strategy string) []hosting.QuarantinedEvent {
	return n.strategies.Quarantined(strategy)
}

// RequestedRestart returns the latest end of the strategy's actor at a path in the supervision tree,
// if a dependency or an operator has caused it.
func (n *Node) RequestedRestart(path string) (hosting.RequestedRestart, bool) {
	return n.strategies.RequestedRestart(path)
}

// ReleaseEvent redelivers a quarantined event; see hosting.Manager.ReleaseEvent.
func (n *Node) ReleaseEvent(id uint64, attrs ...any) (stopped string, found bool) {
	return n.strategies.ReleaseEvent(id, attrs)
}

// DiscardEvent drops a quarantined event. An execution is found but never discarded.
func (n *Node) DiscardEvent(id uint64) (found, discarded bool) { return n.strategies.DiscardEvent(id) }

// Kinds of quarantined item. The kind is also the prefix of the item's ID.
const (
	KindEvent   = "event"   // an order event, kept until processed or discarded
	KindMessage = "message" // market data, kept only for inspection
)

// ApplyAction applies a split or a dividend to the accounts and strategies of a backtest. The node
// must be idle. Each account's order manager calls applied before any strategy can react.
func (n *Node) ApplyAction(action market.CorporateAction, c market.Contract, applied func(market.Account, []orders.Entitlement, error)) (err error) {
	for _, a := range n.all {
		if a.venue.Venue != action.Instrument.Venue() {
			continue
		}
		err = errors.Join(err, a.Tell(orders.ApplyAction{Action: action, Contract: c, Reply: func(held []orders.Entitlement, err error) {
			if err == nil {
				n.strategies.SendAction(a.ID(), action, held)
			}
			applied(a.plan.Account, held, err)
		}}))
	}
	return err
}

// Delist closes the positions in i of a backtest at a price, like [Node.ApplyAction]. closed is called
// for each account at the venue.
func (n *Node) Delist(i market.Instrument, price market.Price, closed func(market.Account, []orders.Entitlement)) (err error) {
	for _, a := range n.all {
		if a.venue.Venue == i.Venue() {
			reply := func(held []orders.Entitlement, _ error) { closed(a.plan.Account, held) } // only a split can fail
			err = errors.Join(err, a.Tell(orders.ApplyAction{Action: market.CorporateAction{Instrument: i, Close: price}, Delisted: true, Reply: reply}))
		}
	}
	return err
}

// StrategyWarnings describes the suspension, crash loops and failing calls of a strategy and its children,
// and the past data that it lacks.
func (n *Node) StrategyWarnings(strategy string) []string { return n.strategies.Warnings(strategy) }

// WhyStrategyDown returns why a strategy that should run on this node does not, or "".
func (n *Node) WhyStrategyDown(name string) string { return n.strategies.WhyDown(name) }

// StrategyLoad returns the lag and the dropped events of a strategy. It is zero for an unknown one.
func (n *Node) StrategyLoad(name string) overload.Status { return n.strategies.Load(name) }

// ActorLoad is StrategyLoad for a path in the supervision tree. It returns false unless that is the
// actor of a strategy.
func (n *Node) ActorLoad(path string) (overload.Status, bool) { return n.strategies.ActorLoad(path) }

// PauseStrategies stops the running strategies of the accounts that commit their state.
func (n *Node) PauseStrategies(accounts []market.Account) *hosting.Pause {
	return n.strategies.PauseForMove(accounts, n.inTree)
}

func (n *Node) inTree(path string) (found bool) {
	if tree := n.TreeSnapshot(); tree != nil {
		_, found = tree.Find(path)
	}
	return found
}

// StrategyWorker returns the status of a strategy's process, or false if it runs in the node's.
func (n *Node) StrategyWorker(name string) (hosting.WorkerStatus, bool) {
	return n.strategies.Worker(name)
}

// StrategyCrash returns the cause of the latest crash of the strategy or child actor at a path in
// the supervision tree, or "".
func (n *Node) StrategyCrash(path string) string { return n.strategies.LastCrash(path) }

// StrategyOverflow reports whether the actor at a path is that of a strategy whose latest run has
// ended because its queue of order events was full, and returns the cause.
func (n *Node) StrategyOverflow(path string) (cause string, ok bool) {
	return n.strategies.Overflowed(path)
}

// StrategyRetry says whether and when the node starts a strategy again whose supervisor has failed.
func (n *Node) StrategyRetry(name string) hosting.Retry { return n.strategies.Retry(name) }

// RetryStrategy starts such a strategy at once, and reports whether it was one.
func (n *Node) RetryStrategy(name string) bool { return n.strategies.RetryNow(name) }

// PlanReload checks that the installed build can take over a configured strategy.
func (n *Node) PlanReload(ctx context.Context, name string) (*hosting.ReloadPlan, error) {
	return n.strategies.PlanReload(ctx, name)
}

// ApplyReload begins the reload that p describes; see hosting.ReloadPlan.Apply.
func (n *Node) ApplyReload(p *hosting.ReloadPlan) (*hosting.Trial, *hosting.Pause, error) {
	return p.Apply(n.inTree)
}

// RecordingWarnings names each running strategy whose recording has ended in a gap.
func (n *Node) RecordingWarnings() []string { return n.strategies.RecordingWarnings() }
