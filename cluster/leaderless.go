package cluster

import "time"

// leaderlessTimer measures, on each poll, how long the cluster has had no leader. It starts over
// after a process pause, during which no heartbeat could have been received.
type leaderlessTimer struct {
	after    time.Duration // alert threshold
	pause    time.Duration // a longer gap between polls means that the process was paused
	since    int64         // start of the current leaderless period
	last     int64         // time of the last poll
	reported bool
}

// poll records whether a leader is known and reports whether the alert state changed.
func (v *leaderlessTimer) poll(now int64, led bool) (news bool) {
	slept := time.Duration(now-v.last) > v.pause
	v.last = now
	if led || slept {
		v.since = now
	}
	if vacant := !led && (v.reported || time.Duration(now-v.since) >= v.after); vacant != v.reported {
		v.reported = vacant
		return true
	}
	return false
}

// checkLeader polls the leaderless timer and reports changes to Events.Vacant.
func (n *Node) checkLeader() {
	if n.cfg.Instant == nil || !n.leaderless.poll(n.cfg.Instant(), n.Leader() != "") {
		return
	}
	n.vacant.Store(n.leaderless.reported)
	if n.cfg.Events.Vacant != nil {
		n.cfg.Events.Vacant(n.leaderless.reported)
	}
}

// Vacant reports whether this node has had no known leader for three election timeouts. It is
// always false before [Node.Run] is called, or if no clock is set in [Config.Instant].
func (n *Node) Vacant() bool { return n.vacant.Load() }
