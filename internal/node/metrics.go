package node

import (
	"net/http"

	"github.com/failshut/failshut/cluster/link"
	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/resilience"
	"github.com/failshut/failshut/risk"
)

// NewMetrics returns a constructor for a node's metrics handler, and the hooks that update its
// event counters.
func NewMetrics() (handler func(*Node) http.Handler, h Hooks) {
	m := telemetry.New()
	h.Order = func(o OrderEvent) {
		switch o.Event.Kind {
		case orders.EventFill:
			m.Filled()
		case orders.EventRefused:
			m.Refused(string(o.Event.Reason))
		default:
		}
	}
	h.GateRefused = func(no risk.Refusal) {
		scope := ""
		if k := no.Scope; k != (risk.Scope{}) {
			if k.Instrument != risk.All {
				k.Instrument = risk.Each // bounds label cardinality; the decision log has the instrument
			}
			scope = k.String()
		}
		m.GateRefused(string(no.Code), scope)
	}
	h.Strategy = m.Strategies()
	h.Tree = m.Tree()
	h.HandshakeFailed = m.HandshakeFailed
	return func(n *Node) http.Handler {
		m.Read(n.source())
		return m.Handler()
	}, h
}

// source returns the functions that a scrape calls. They read only published state.
func (n *Node) source() telemetry.Source {
	return telemetry.Source{
		Boxes: n.sys.Boxes,
		Feeds: func(visit func(feed, state string)) {
			for _, c := range n.plan.Contracts {
				if q, ok := n.Board.Read(c.Instrument); ok {
					visit(c.Instrument.String(), q.State.String())
				}
			}
		},
		Gate: func(visit func(scope, mode string)) {
			for _, a := range n.OwnedAccounts() {
				mode, _ := n.Risk.Mode(a.plan.Account, n.Now())
				visit(risk.AccountScope(a.plan.Account).String(), mode.String())
			}
		},
		Quarantined: n.visitQuarantined, Cluster: n.clusterMetrics,
		Breakers: func(visit func(dependency, account, state string)) {
			for _, a := range n.OwnedAccounts() {
				visit("questions", string(a.plan.Account), resilience.State(a.breaker.Load()).String())
			}
		},
		Certificate: func(visit func(days int)) {
			if n.adminTLS != nil {
				visit(n.adminTLS.DaysLeft())
			}
		},
		Users: n.meters.Read, Tree: n.TreeSnapshot, Labels: n.pathLabels.Load, Now: n.sys.Now,
		Orders: func(visit func(account, status string, count int)) {
			for _, a := range n.OwnedAccounts() {
				s := a.Status()
				for status, count := range s.ByStatus {
					if count > 0 {
						visit(string(a.plan.Account), orders.Status(status).String(), count)
					}
				}
			}
		},
	}
}

// clusterMetrics returns the cluster's metrics, or false if Raft is not running.
func (n *Node) clusterMetrics() (c telemetry.Cluster, ok bool) {
	p := n.peers.Load()
	if p == nil {
		return c, false
	}
	c.HasLeader = !p.member.Load().Vacant()
	if p.link == nil {
		return c, true
	}
	c.Refused = map[string]uint64{}
	for i, count := range p.link.Refusals() {
		if i > 0 { // 0 is not a valid reason
			c.Refused[link.Reason(i).String()] = count //nolint:gosec // a small enum
		}
	}
	if days, has := p.link.DaysLeft(); has {
		c.Days = &days
	}
	return c, true
}

// visitQuarantined reports the number of quarantined events and messages of each account.
func (n *Node) visitQuarantined(visit func(account, kind string, count int)) {
	parked := n.sys.Quarantine()
	for _, a := range n.OwnedAccounts() {
		events, messages := 0, 0
		for i := range n.plan.Strategies {
			s := &n.plan.Strategies[i]
			if s.Account != a.plan.Account {
				continue
			}
			events += len(n.backlogs[s.Name].listQuarantined())
			for _, p := range parked {
				if p.Name == StrategyActor(s.Name) {
					messages++
				}
			}
		}
		visit(string(a.plan.Account), KindEvent, events)
		visit(string(a.plan.Account), KindMessage, messages)
	}
}
