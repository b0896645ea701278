package node_test

import (
	"context"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

// eagerBuyer orders in the first handler that may.
type eagerBuyer struct{ starting func() }

func (b *eagerBuyer) OnStart(*strategy.Context, strategy.Start) error {
	b.starting()
	return nil
}

func (*eagerBuyer) OnGate(c *strategy.Context, _ strategy.Gate) error {
	c.Buy(market.MustListed("SIM", "OTHER"), market.Unit) // one for its own instrument would wait for a price
	return nil
}

// The supervisor learns from a message that a strategy is ready. Here it is busy with the exit of
// another child until the strategy's first order has been decided.
func TestFirstOrderIsNotFencedWhileSupervisorIsBusy(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, release := context.WithTimeout(t.Context(), time.Minute)
	defer release()
	exit, busy, reasons := make(chan struct{}, 1), make(chan struct{}), make(chan orders.Reason, 64)
	defs, err := strategy.Collect(strategy.Define("eager", func() *eagerBuyer {
		return &eagerBuyer{func() {
			exit <- struct{}{}
			<-busy
		}}
	}))
	check(err)
	plan, err := nodeplan.Paper("SIM", []market.Instrument{market.MustListed("SIM", "ACME")}, "eager", defs)
	check(err)
	sys, err := actors.New(node.SystemConfig("first", actors.Real(), actors.Shared(4), 1, nil))
	check(err)
	env, err := idleWorld(sys, plan)
	check(err)
	other := supervision.DefaultChild("other", func(_ context.Context, b *supervision.StartContext) error {
		b.Run(func(ctx context.Context, _ actors.Outside) error {
			select {
			case <-exit:
			case <-ctx.Done():
			}
			return nil
		})
		return nil
	})
	other.Restart = supervision.Temporary
	env.Before = append(env.Before, other)
	n, err := node.New(plan, env, node.Hooks{
		Order: func(e node.OrderEvent) {
			if e.Event.Kind == orders.EventRefused { // the strategy may not trade the instrument
				reasons <- e.Event.Reason
			}
		},
		Ended: func(e supervision.End) {
			if e.Path == other.Name && e.Part != "start" {
				close(busy)
				<-ctx.Done()
			}
		},
	})
	check(err)
	started := make(chan error, 1)
	go func() { started <- n.Start(t.Context()) }()
	select {
	case why := <-reasons:
		if why == orders.ReasonFenced {
			t.Errorf("the first order was refused with %s, want it to reach the risk checks", why)
		}
	case <-ctx.Done():
		t.Error("the strategy placed no order")
	}
	release()
	check(<-started)
	check(sys.Stop(t.Context()))
}
