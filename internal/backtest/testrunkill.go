package backtest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/pause"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// wire connects a process to the venue. Requests sent before a kill still arrive, and later ones
// fail.
type wire struct {
	sim.Port
	life    *testProcess
	sending func(*sim.Request)
}

var errCut = errors.New("the simulated process was killed")

// Logon opens a session.
func (w *wire) Logon(s sim.Session) error {
	if w.life.dead {
		return errCut
	}
	return w.Port.Logon(s)
}

// Receive forwards a request to the venue.
func (w *wire) Receive(id sim.SessionID, r sim.Request) error {
	if w.life.dead {
		return errCut
	}
	w.sending(&r)
	return w.Port.Receive(id, r)
}

// downTime is the virtual time between a kill and the restart.
const downTime = 50 * time.Millisecond

var losses = map[strategy.Loss]journal.Loss{
	strategy.LoseAll: journal.LoseAll, strategy.LoseTail: journal.LoseTail, strategy.LoseNothing: journal.LoseNothing,
}

// killAndRestart simulates a process kill and continues the test in a new process. The venue
// receives the requests in flight and then a disconnect. The old node is stopped after losing
// access to its disk and the venue.
func (t *testRun) killAndRestart(ctx context.Context) error {
	t.note("the process is dead")
	dead := t.testProcess
	dead.dead, t.script.paused = true, true
	t.disk.Crash(losses[t.cfg.Loss])
	for _, a := range t.plan.Accounts {
		if err := dead.port.Logout(sim.SessionID(a.Session), "killed"); err != nil {
			return fmt.Errorf("simulate a process kill: disconnect the node: %w", err)
		}
	}
	if err := dead.sys.Advance(ctx, 0); err != nil {
		return err
	}
	t.venue().Detach()
	at := dead.sys.Now().Add(downTime)
	// A process killed during startup may have actors that cannot stop. They never run again.
	if err := dead.sys.Stop(context.WithoutCancel(ctx)); err != nil && !errors.Is(err, actors.ErrUnstopped) {
		return fmt.Errorf("simulate a process kill: stop the node: %w", err)
	}
	t.cfg.Pause.Outage = pause.Outage{Began: t.began, Turns: t.script.turns, Restarted: at}
	t.script.interrupted()
	t.funds.cash.forgetSales()
	if err := t.newProcess(at); err != nil {
		return err
	}
	return t.run(ctx)
}

// awaitsPrice reports whether a restarted process lacks only the value of a position. With a wide spread,
// that takes a trade, so the script must continue.
func (t *testRun) awaitsPrice() bool {
	if t.outcome.Lives == 1 {
		return false
	}
	s := &t.plan.Strategies[0]
	_, why := t.node.Risk.Mode(s.Account, t.node.Now())
	if len(why) != 1 || why[0].Code != risk.CodeStalePrice {
		return false
	}
	e, ok := t.node.TreeSnapshot().Find(string(node.StrategyActor(s.Name)))
	return ok && e.Ready
}

// settleUnknown gives a restarted process time to resolve the orders that the kill has left UNKNOWN. They
// block their instruments, and a script is usually over before that ends.
func (t *testRun) settleUnknown(ctx context.Context) error {
	a, limit := t.node.ConfiguredAccounts()[0], t.sys.Now().Add(lead)
	if t.outcome.Lives == 1 {
		return nil
	}
	return t.sys.Drive(ctx, func() bool { return a.Status().Unknown == 0 || !t.sys.Now().Before(limit) })
}

// compare checks that the node and the venue agree on the open orders. No messages may be in
// flight.
func (t *testRun) compare(ctx context.Context) error {
	a, answered := t.node.ConfiguredAccounts()[0], false
	var open []ledger.NodeOrder
	err := a.Tell(orders.Recall{Strategy: t.plan.Strategies[0].Name, Reply: func(r orders.Recalled) {
		answered = true
		for _, o := range r.Orders {
			open = append(open, ledger.NodeOrder{ID: o.ID})
		}
	}})
	if err == nil {
		err = t.sys.Advance(ctx, 0)
	}
	if err != nil {
		return fmt.Errorf("query open orders: %w", err)
	}
	if !answered {
		return errors.New("query open orders: the order manager did not answer")
	}
	l, err := ledger.Kept(t.venueLedger.Kept())
	if err != nil {
		return err
	}
	t.noteSent(l)
	t.noteHoldings(l, a.ID())
	t.outcome.Findings = node.AppendFindings(t.outcome.Findings, ledger.CheckLostOrders(l, a.ID(), open))
	return nil
}
