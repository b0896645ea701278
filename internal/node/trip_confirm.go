package node

import (
	"context"
	"slices"

	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// AwaitTrip waits until no node is pending on a trip or ctx ends, and returns each node's progress,
// this node first. A node confirms once every account in scope has reconciled since the trip and,
// if the mode is CLOSED, has no live orders. An unreachable node stops being pending when its lease
// has expired.
func (n *Node) AwaitTrip(ctx context.Context, l risk.Latch, at risk.Reading) []TripNode {
	for {
		rung := n.changes.next()
		nodes := n.tripNodes(l, at)
		if !anyPending(nodes) {
			return nodes
		}
		select {
		case <-rung:
		case <-ctx.Done():
			return n.tripNodes(l, at)
		}
	}
}

// confirmTrips records the trips that have taken effect at the venue, including restored and
// automatic ones and those of other nodes. A node with no account in a trip's scope has nothing to
// verify itself, so it waits for the other nodes.
func (n *Node) confirmTrips() {
	for id, at := range n.unconfirmed.Range {
		latches := n.Risk.Latches()
		i := slices.IndexFunc(latches, func(l risk.Latch) bool { return l.ID == id })
		if i < 0 { // reset
			n.unconfirmed.Delete(id)
			continue
		}
		l, nodes := latches[i], n.tripNodes(latches[i], at.(risk.Reading))
		if slices.ContainsFunc(n.OwnedAccounts(), func(a *Account) bool { return a.inScope(l.Scope) }) {
			nodes = nodes[:1]
		}
		if !anyPending(nodes) {
			n.Risk.Confirm(l.ID)
			n.unconfirmed.Delete(id)
		}
	}
}

func anyPending(nodes []TripNode) bool {
	return slices.ContainsFunc(nodes, func(n TripNode) bool { return n.State == TripPending })
}

func (a *Account) inScope(k risk.Scope) bool {
	return k.Account == risk.All || k.Account == string(a.plan.Account)
}

// tripNodes returns each node's progress on a trip.
func (n *Node) tripNodes(l risk.Latch, at risk.Reading) []TripNode {
	live, set := n.liveIn(l), l.At.String()
	own := TripNode{Node: n.plan.Node, State: TripPending, AckedAt: &set, LiveOrders: live, Drained: live == 0}
	if n.tripComplete(l, at) {
		own.State = TripConfirmed
	}
	nodes := []TripNode{own}
	if p := n.peers.Load(); p != nil {
		return append(nodes, p.others(l.ID)...)
	}
	for _, other := range n.plan.Others { // the cluster link is not open yet
		nodes = append(nodes, TripNode{Node: other, State: TripPending})
	}
	return nodes
}

// tripComplete reports whether every local account in scope has reconciled since at and, if the mode is
// CLOSED, has no orders left to cancel.
func (n *Node) tripComplete(l risk.Latch, at risk.Reading) bool {
	for _, a := range n.OwnedAccounts() {
		if !a.inScope(l.Scope) {
			continue
		}
		s := a.Status()
		if s.Listed <= at.Mono || s.At.Mono <= at.Mono {
			return false
		}
		if l.Mode == risk.Closed && n.liveUnder(l, &s) > 0 { // includes UNKNOWN orders
			return false
		}
	}
	return true
}

// liveIn counts the orders in a trip's scope that may still execute, except for the protective stops
// and the exits that a CLOSED trip keeps.
func (n *Node) liveIn(l risk.Latch) (live int) {
	for _, a := range n.OwnedAccounts() {
		live += n.liveUnder(l, new(a.Status()))
	}
	return live
}

func (n *Node) liveUnder(l risk.Latch, s *orders.AccountStatus) int {
	if l.Mode == risk.Closed && n.KeepsStops(l) {
		return s.LiveIn(l.Scope) - s.KeptIn(l.Scope)
	}
	return s.LiveIn(l.Scope)
}

// TripNode is one node's progress on a trip.
type TripNode struct {
	Node       string  `json:"node"`
	State      string  `json:"state"`
	AckedAt    *string `json:"acked_at"`
	LiveOrders int     `json:"live_orders"`
	Drained    bool    `json:"drained"`
}

// Trip states, from most to least certain.
const (
	TripConfirmed = "CONFIRMED" // the node has reconciled with the venue since the trip
	TripAssumed   = "ASSUMED"   // the node is unreachable, but its lease has expired
	TripPending   = "PENDING"
)
