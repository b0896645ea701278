package node

import (
	"errors"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/resilience"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// OrderEvent is one event of an order, as its owner told it.
type OrderEvent struct {
	Account market.Account
	Event   orders.Event
}

// told takes each event of the account's orders, in the owner's turn: the strategy hears of its own.
func (a *Account) told(e orders.Event) {
	n := a.n
	if f := n.hooks.Order; f != nil {
		f(OrderEvent{a.plan.Account, e})
	}
	if count := n.told[e.Strategy]; count != nil {
		number := count.Add(1)
		n.untold[e.Strategy].add(number, e)
		err := actors.Follow[strategy.Message](n.sys, StrategyActor(e.Strategy)).Tell(strategy.Told(e, number))
		if errors.Is(err, actors.ErrFull) {
			n.lostEvent(e.Strategy, err)
		}
	}
	n.stirred()
}

// lostEvent ends a strategy that did not hear of its own order: it comes back with its state from the journal, which
// knows (P8).
func (n *Node) lostEvent(name string, err error) {
	n.log.Error("a strategy did not hear of its order", "event", "lost", "strategy", name, "err", err)
	if f := n.hooks.Lost; f != nil {
		f(name, err)
	}
	n.restart(name)
}

func (a *Account) events() orders.Events {
	return orders.Events{
		Sent: func(n orders.New, _ risk.Reading) {
			if f := a.n.hooks.Sent; f != nil {
				f(a.plan.Account, n)
			}
		},
		CloseStep: func(id market.ClOrdID, _ string) {
			if f := a.n.hooks.Cancelling; f != nil {
				f(a.plan.Account, id)
			}
		},
		ReconcileDone: func(differences int, _ time.Duration) {
			a.n.log.Info("reconciled", "event", "reconcile", "account", a.plan.Account, "differences", differences)
			a.n.stirred()
		},
		Flag: func(f orders.Flag, e orders.Event) {
			a.n.log.Warn("odd report", "event", "flag", "account", a.plan.Account, "order", e.Order, "code", f.String())
		},
		Unknown: func(e orders.Event) {
			a.n.log.Warn("order is of unknown state", "event", "unknown", "account", a.plan.Account, "order", e.Order)
		},
		Survived: func(e orders.Event) {
			a.n.log.Warn("order was not cancelled with its session", "event", "survived", "account", a.plan.Account, "order", e.Order)
		},
		Breaker: func(from, to resilience.State) {
			a.breaker.Store(uint32(to))
			a.n.log.Warn("breaker of questions to the venue", "event", "breaker", "account", a.plan.Account, "from", from.String(), "code", to.String())
		},
		Break: func(m risk.Mode, differ int) {
			a.n.log.Warn("the account against its drop copy", "event", "break", "account", a.plan.Account, "code", m.String(), "orders", differ)
		},
		LinkState: func(e orders.LinkEvent, why string) {
			a.n.log.Info("venue session", "event", "session", "account", a.plan.Account, "code", e.String(), "why", why)
		},
	}
}

// leftMost is how many goroutines an incarnation of a strategy may leave behind before it is an error.
const leftMost = 100

// strategyEvents are the hooks of the node's strategies, and a line of the log where somebody ought to look.
func (n *Node) strategyEvents() strategy.Events {
	e := n.hooks.Strategy
	left := e.Goroutines
	if left == nil {
		return e // to count them stops the world: not for nobody
	}
	e.Goroutines = func(name string, count int) {
		left(name, count)
		switch {
		case count > leftMost:
			n.log.Error("a strategy leaves goroutines behind", "event", "goroutines", "strategy", name, "count", count)
		case count > 0:
			n.log.Warn("a strategy leaves goroutines behind", "event", "goroutines", "strategy", name, "count", count)
		}
	}
	return e
}

// policyTaken counts the working orders of a strategy that has ended, before the cancel that its policy may mean.
func (n *Node) policyTaken(s *nodeplan.StrategyPlan, kept bool) {
	told := n.hooks.Strategy.Policy
	if told == nil {
		return
	}
	_ = n.AccountOf(s.Account).Tell(orders.Recall{Strategy: s.Name, Ahead: true, Reply: func(r orders.Recalled) {
		if kept {
			told(s.Name, 0, len(r.Orders))
		} else {
			told(s.Name, len(r.Orders), 0)
		}
	}})
}

func (n *Node) riskEvents() risk.Events {
	return risk.Events{
		Checked: func(in risk.Intent, err error) {
			if f := n.hooks.Check; f != nil {
				f(in, err)
			}
		},
		Ruled: n.ruled(), Mode: n.modeChanged, Looked: n.gatesLooked,
		Duty:     n.dutyChanged,
		Capacity: n.moreCapacity,
		Tripped: func(l risk.Latch) {
			if f := n.hooks.Tripped; f != nil {
				f(l)
			}
			n.log.Warn("tripped", "event", "trip", "scope", l.Scope.String(), "code", l.Mode.String(), "trip", l.ID, "reason", l.Reason)
		},
		Reset: func(id string) { n.log.Warn("latch cleared", "event", "reset", "trip", id) },
		Term:  func(term uint64) { n.log.Info("new term", "event", "term", "term", term) },
		Stuck: func(k risk.Scope, why risk.Code, since time.Duration) {
			n.log.Warn("opening makes no progress", "event", "gate", "scope", k.String(), "code", why, "since", since)
		},
		Refused: func(command, result string) {
			n.log.Warn("the ledger refused a command", "event", "refused", "command", command, "code", result)
		},
		Fatal: func(err error) {
			n.log.Error("the replica may not go on", "event", "divergence", "err", err)
			if f := n.hooks.Fatal; f != nil {
				f(err)
			}
		},
	}
}

// modeChanged cancels at once when an account is CLOSED.
func (n *Node) modeChanged(k risk.Scope, from, to risk.Mode, why risk.Code) {
	if from != to {
		n.log.Info("gate", "event", "gate", "scope", k.String(), "from", from.String(), "to", to.String(), "code", why)
	}
	n.keepMode(k, from, to, why)
	if f := n.hooks.Mode; f != nil {
		f(k, from, to, why)
	}
	a := n.AccountOf(market.Account(k.Account))
	if a == nil {
		return
	}
	if to == risk.Closed {
		_ = a.Tell(orders.CancelAll{Why: "closed"}) // one that is down has no link either: the next one looks at its logon
	}
}

// onTrip cancels everything in the scope of a latch that closes, at once; under the milder modes working orders stay. This is
// the edge: each owner looks by itself at what is held CLOSED, for what the venue shows later.
func (n *Node) onTrip(l risk.Latch) {
	if p := n.peers.Load(); p != nil {
		p.begun(l.ID)
		p.tell(l)
	}
	for _, a := range n.OwnedAccounts() {
		if l.Scope.Account != risk.All && l.Scope.Account != string(a.plan.Account) {
			continue
		}
		scope := orders.Scope{}
		if l.Scope.Strategy != risk.All {
			scope.Strategy = l.Scope.Strategy
		}
		if l.Scope.Instrument != risk.All {
			scope.Instrument = n.InstrumentOf(l.Scope.Instrument)
			if !scope.Instrument.Valid() {
				continue // no order here can be in it, and no instrument would mean all of them
			}
		}
		if l.Mode == risk.Closed {
			_ = a.Tell(orders.CancelAll{Scope: scope, Why: "trip"})
		}
		_ = a.Tell(orders.Reconcile{}) // the venue's answer to it is what confirms
	}
}

func (n *Node) InstrumentOf(text string) market.Instrument {
	for _, c := range n.plan.Contracts {
		if c.Instrument.String() == text || string(c.Instrument.Symbol()) == text {
			return c.Instrument
		}
	}
	return market.Instrument{}
}
