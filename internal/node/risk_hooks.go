package node

import (
	"context"
	"time"

	"github.com/failshut/failshut/internal/node/hosting"
	"github.com/failshut/failshut/internal/node/risklog"
	"github.com/failshut/failshut/internal/telemetry/logging"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

func (n *Node) riskEvents() risk.Events {
	trips := &logging.Trips{Log: n.log, Started: n.sys.Now()}
	return risk.Events{
		Checked: func(in risk.Intent, err error) {
			if err != nil && in.Exemption != nil {
				n.flattenChecked(&in, err)
			}
			if f := n.hooks.CheckFailed; f != nil && err != nil {
				f(err)
			}
			if f := n.hooks.Check; f != nil {
				f(in, err)
			}
		},
		Ruled: n.refusalHook(), Mode: n.modeChanged,
		Looked: func(now risk.Reading) {
			n.strategies.PublishGates(now)
			n.strategies.ReviewStandIns(now.Mono)
			n.saveRecords(now)
			n.observeActivity(now)
		},
		Duty:     n.ownershipChanged,
		Capacity: n.moreCapacity,
		Params:   n.paramsSet,
		DaySaved: func(a market.Account, file []byte) { n.sendFile(a, dayFile, file) },
		Tripped: func(l risk.Latch) {
			if f := n.hooks.Tripped; f != nil {
				f(l)
			}
			trips.Tripped(l)
			if hosting.IsStop(l) {
				n.refreshRosters()
			}
		},
		Reset: func(id string) {
			trips.Cleared(id)
			n.refreshRosters()
		},
		Term: func(term uint64) { n.log.Info("a new Raft term began", "event", "term", "term", term) },
		Stuck: func(k risk.Scope, why risk.Code, since time.Duration) {
			if n.env.Backtest {
				return
			}
			n.log.Warn("trading is taking longer than expected to start or resume", "event", "gate", "scope", k.String(), "code", why, "since", since)
		},
		Refused: func(command, result string) {
			n.log.Warn("the Raft risk state machine rejected a command", "event", "refused", "command", command, "code", result)
		},
		Fatal: func(err error) {
			n.log.Error("fatal error in the replicated risk state", "event", "divergence", "err", err)
			if f := n.hooks.Fatal; f != nil {
				f(err)
			}
		},
	}
}

// modeChanged records a gate mode change, and cancels the orders of an account that became CLOSED.
// The cause of the closing decides about its protective stops.
func (n *Node) modeChanged(k risk.Scope, from, to risk.Mode, why risk.Code) {
	if from != to {
		n.log.Info("the trading mode allowed by the risk engine changed", "event", "gate", "scope", k.String(), "from", from.String(), "to", to.String(), "code", why)
	}
	if k != risk.Firm && from == risk.Open && (why == risk.CodeNoPermission || why == risk.CodeClockJump) {
		n.leaseLost.Store(true) // a late renewal counts as a clock jump
	}
	n.keepMode(k, from, to, why)
	if f := n.hooks.Mode; f != nil {
		f(k, from, to, why)
	}
	a := n.AccountOf(market.Account(k.Account))
	if a == nil {
		return
	}
	if to == risk.Open || to == risk.ReduceOnly {
		a.unopened.Clear(n.Now().Mono)
	}
	if to == risk.Closed && a.granted() && !a.fitness.keepsOrders(why) {
		_ = a.Tell(orders.CancelAll{Why: "closed", KeepStops: true}) // an order manager that is down checks at its next logon
	}
}

// onTrip propagates a trip and, if its mode is CLOSED, cancels all orders in its scope. Other modes
// leave working orders alone. Order managers also poll the closed scopes, which covers orders that
// the venue reports later.
func (n *Node) onTrip(l risk.Latch) {
	if !n.Risk.Tentative(l) || !n.Risk.MayHaveSuccessor(market.Account(l.Scope.Account), n.Now()) {
		n.Interventions.Tripped(asIntervention(l), n.Now().Mono) // this ends targets on every node
	}
	n.unconfirmed.LoadOrStore(l.ID, n.Now())
	if p := n.peers.Load(); p != nil {
		p.begun(l.ID)
		p.sendTrip(l)
	}
	for _, a := range n.OwnedAccounts() {
		if !a.inScope(l.Scope) {
			continue
		}
		scope := orders.Scope{}
		if l.Scope.Strategy != risk.All {
			scope.Strategy = l.Scope.Strategy
		}
		if l.Scope.Instrument != risk.All {
			scope.Instrument = a.InstrumentOf(l.Scope.Instrument)
			if !scope.Instrument.Valid() {
				continue // not traded here, and the zero instrument would match every order
			}
		}
		if l.Mode == risk.Closed {
			_ = a.Tell(orders.CancelAll{Scope: scope, Why: "trip", KeepStops: n.KeepsStops(l)})
		}
		if !n.env.NoCommits { // in a backtest, no operator waits for it, and nothing polls for its answer
			_ = a.Tell(orders.Reconcile{}) // the venue's response confirms the trip
		}
	}
}

func (n *Node) riskLogOptions() risklog.Options {
	o := n.env.RiskLog
	o.Node = n.plan.Node
	o.Dead = func(err error) {
		n.log.Error("risk decision log failed; order rejections are no longer recorded", "event", "rulings", "err", err)
	}
	o.Lost = func(records uint64) {
		n.log.Warn("risk decision log dropped records", "event", "rulings", "dropped", records)
	}
	return o
}

const riskLogName = "rulings"

// riskLogChild writes the risk decision log. It starts before the gates and stops after them.
// Trading does not depend on it.
func (n *Node) riskLogChild() supervision.Child {
	return supervision.DefaultChild(riskLogName, func(_ context.Context, b *supervision.StartContext) error {
		b.Run(n.riskLog.Run)
		return nil
	})
}

// refusalHook returns the callback for risk.Events.Ruled, or nil if refusals are neither logged nor
// observed.
func (n *Node) refusalHook() func(risk.Refusal, func() risk.Case) {
	told := n.hooks.GateRefused
	if told == nil && n.riskLog == nil {
		return nil
	}
	return func(no risk.Refusal, of func() risk.Case) {
		if told != nil {
			told(no)
		}
		n.riskLog.Refused(no, of)
	}
}

// keepMode records a gate mode change in the risk decision log.
func (n *Node) keepMode(k risk.Scope, from, to risk.Mode, why risk.Code) {
	n.riskLog.Mode(market.Timestamp(n.Now().Wall), k, from, to, why)
}
