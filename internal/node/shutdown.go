package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/node/hosting"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

// phasePollEvery is how often a shutdown phase checks its condition.
const phasePollEvery = 5 * time.Millisecond

// ShuttingDown reports whether a shutdown has begun.
func (n *Node) ShuttingDown() bool { return n.Stopper.stopping() }

// phases returns the shutdown steps that run while the venue sessions are still up.
func (n *Node) phases() []supervision.Phase {
	p := n.plan.Supervision.Phases
	return []supervision.Phase{
		{Name: "trip", Timeout: p.Trip, Run: n.closeGates},
		{Name: "cancel_all", Timeout: p.CancelAll, Run: n.cancelAll},
		{Name: "confirm", Timeout: p.Confirm, Run: n.confirm},
	}
}

// closeGates closes all gates. If the shutdown was not requested, it also calls tripOwn.
func (n *Node) closeGates(ctx context.Context) error {
	n.Risk.BeginShutdown()
	if n.Stopper.giveUp() {
		n.tripOwn("supervision", "the supervision tree gave up"+n.crashes.lastFailure())
	}
	n.deaths.advanceAll() // records that this is no death
	if n.Stopper.pausing() {
		var accounts []market.Account
		for _, a := range n.all {
			if a.granted() {
				accounts = append(accounts, a.ID())
			} else {
				a.unstarted.Store(true)
			}
		}
		pause := n.strategies.PauseForShutdown(accounts, min(hosting.MaxPauseWait, n.plan.Supervision.Phases.Trip/2))
		_ = n.until(ctx, pause.Settled) // the gates must close in any case
		if n.shutdownKeepsStops() && pause.Extend(n.plan.Supervision.Phases.Trip*2/5) {
			_ = n.cancelAll(ctx) // a stop that has made way for a slow order can only return while the gate is open
			_ = n.until(ctx, pause.Settled)
		}
		n.Stopper.endPause()
	}
	n.tellRisk(risk.Stop{})
	n.leaveReplication()
	return n.until(ctx, func() bool {
		for _, a := range n.working() {
			if mode, _ := n.Risk.Mode(a.plan.Account, n.Now()); mode != risk.Closed {
				return false
			}
		}
		return true
	})
}

func (n *Node) cancelAll(context.Context) error {
	var errs []error
	for _, a := range n.working() {
		// An order manager that is still starting cancels by itself, and confirm waits for it.
		if err := a.Tell(orders.CancelAll{Why: "shutdown", KeepStops: n.shutdownKeepsStops()}); err != nil && !errors.Is(err, actors.ErrUnknown) {
			errs = append(errs, fmt.Errorf("account %s: %w", a.plan.Account, err))
		}
	}
	return errors.Join(errs...)
}

// confirm waits until the venue has reported every order closed, other than the stops and the
// resting exits that are kept. It does not wait for an account that has lost its session. Its error
// lists the accounts that still have orders.
func (n *Node) confirm(ctx context.Context) error {
	since := n.Now().Mono
	err := n.until(ctx, func() bool {
		return !slices.ContainsFunc(n.open(since), func(name string) bool { return !n.AccountOf(market.Account(name)).lostSession(since) })
	})
	_ = n.until(ctx, func() bool { return n.deaths.released() || n.Now().Mono-since >= int64(releaseWait) })
	n.deaths.saveCleanStop()
	for _, a := range n.working() {
		a.reportStops()
	}
	if left := n.open(since); len(left) > 0 {
		return fmt.Errorf("accounts still have open orders: %s", strings.Join(left, ", "))
	}
	return err
}

// lostSession reports whether the session is down and may not log on, as after a standby's takeover.
func (a *Account) lostSession(since int64) bool {
	s := a.Status()
	return s.At.Mono >= since && s.Session == "down" && !a.mayLogOn()
}

// open returns the accounts that have open orders, or whose status is older than since.
func (n *Node) open(since int64) []string {
	var out []string
	for _, a := range n.working() {
		if a.unused() || a.unstarted.Load() {
			continue
		}
		s := a.Status()
		if n.shutdownKeepsStops() {
			s.Live -= s.KeptIn(risk.Firm)
		}
		if s.At.Mono < since || s.Live > 0 || s.Reserved > 0 || s.Waiting > 0 {
			out = append(out, string(a.plan.Account))
		}
	}
	return out
}

// unused reports whether the account cannot have orders: this is the first run of the journal, no
// other node has had the account, and its order manager has not started. A shutdown may prevent
// that start, and then no status arrives.
func (a *Account) unused() bool {
	return a.Status().Generation == 0 && a.n.JournalEpoch() == max(1, a.n.env.FirstEpoch) && a.lastMove() == 0
}

// until polls ok on the actor system's clock. It must be called from a shutdown phase.
func (n *Node) until(ctx context.Context, ok func() bool) error {
	out, in := supervision.OutsideOf(ctx)
	if !in {
		return errors.New("internal error: a shutdown step was called outside a shutdown")
	}
	for !ok() {
		if err := out.Until(ctx, out.Now().Add(phasePollEvery)); err != nil {
			return err
		}
	}
	return nil
}
