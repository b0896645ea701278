package venuecheck

import (
	"context"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/config"
)

// This file keeps a check on one member of a cluster from disturbing the others.

const peerDialTimeout = 2 * time.Second

// otherNodes returns the nodes besides self that can trade the account.
func (t target) otherNodes(self string) []string {
	all := append([]string{t.account.Home}, t.account.Standby...)
	return slices.DeleteFunc(all, func(id string) bool { return id == self })
}

// runningPeers returns the other members that accept connections.
func runningPeers(ctx context.Context, n *config.Node, o Options) (ids []string) {
	for _, p := range n.Cluster.Peers {
		if p.ID == n.Node.ID {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, peerDialTimeout)
		if conn, err := o.Dial(ctx, "tcp", p.Addr); err == nil {
			_ = conn.Close() // nothing was written
			ids = append(ids, p.ID)
		}
		cancel()
	}
	return ids
}

// findRival notes one of the running members that may be trading the account.
func (t *target) findRival(self string, running []string) {
	for _, id := range t.otherNodes(self) {
		if slices.Contains(running, id) {
			t.rival = id
			return
		}
	}
}

// whyNoLogon returns why a FIX logon from node self could end or block the session of another
// node, or "". Only the first start of an account is certain to be on its home.
func (t target) whyNoLogon(self string, e Expected) string {
	sharesNumbers := !t.venue.Session.Reset.OnLogon && len(t.otherNodes(self)) > 0
	switch {
	case t.rival != "":
		return "node " + t.rival + " is running, and a second logon could end its session; see failshut status"
	case sharesNumbers && (t.account.Home != self || e.Opened):
		return "another node may log on next, and its sequence numbers could then be too low"
	}
	return ""
}
