package node

import (
	"context"
	"slices"

	"github.com/failshut/failshut/risk"
)

// AwaitTrip waits until the trip is done on every node: every account of the scope has heard its venue since the latch, and has no live order left where the mode is CLOSED; the others
// let working orders stay. It waits no longer for a node that says nothing and is shut by time. The first of the answer is this node.
func (n *Node) AwaitTrip(ctx context.Context, l risk.Latch, at risk.Reading) []TripNode {
	for {
		rung := n.bell.next()
		nodes := n.tripNodes(l, at)
		if !slices.ContainsFunc(nodes, func(n TripNode) bool { return n.State == TripPending }) {
			return nodes
		}
		select {
		case <-rung:
		case <-ctx.Done():
			return n.tripNodes(l, at)
		}
	}
}

// tripNodes is how far each node is with a trip.
func (n *Node) tripNodes(l risk.Latch, at risk.Reading) []TripNode {
	live, set := n.liveIn(l.Scope), l.At.String()
	own := TripNode{Node: n.plan.Node, State: TripPending, AckedAt: &set, LiveOrders: live, Drained: live == 0}
	if n.quiet(l.Scope, l.Mode, at) {
		own.State = TripConfirmed
	}
	nodes := []TripNode{own}
	if p := n.peers.Load(); p != nil {
		return append(nodes, p.others(l.ID)...)
	}
	for _, other := range n.plan.Others { // the port to them is not open yet
		nodes = append(nodes, TripNode{Node: other, State: TripPending})
	}
	return nodes
}

// quiet reports whether every account of the scope here has heard its venue since a moment, and has no live order left where the mode is CLOSED.
func (n *Node) quiet(scope risk.Scope, mode risk.Mode, at risk.Reading) bool {
	for _, a := range n.OwnedAccounts() {
		if scope.Account != risk.All && scope.Account != string(a.plan.Account) {
			continue
		}
		s := a.Status()
		if s.Listed <= at.Mono || s.At.Mono <= at.Mono {
			return false
		}
		if mode == risk.Closed && s.LiveIn(scope) > 0 { // one of unknown state is live too
			return false
		}
	}
	return true
}

// liveIn counts the orders of a scope that may still execute.
func (n *Node) liveIn(k risk.Scope) (live int) {
	for _, a := range n.OwnedAccounts() {
		live += a.Status().LiveIn(k)
	}
	return live
}

// TripNode is one node's part in a trip.
type TripNode struct {
	Node       string  `json:"node"`
	State      string  `json:"state"`
	AckedAt    *string `json:"acked_at"`
	LiveOrders int     `json:"live_orders"`
	Drained    bool    `json:"drained"`
}

// The states of a trip, from the best to the worst.
const (
	TripConfirmed = "CONFIRMED" // the venues have been heard after the latch
	TripAssumed   = "ASSUMED"   // the node says nothing; nothing that it was permitted lasts
	TripPending   = "PENDING"
)
