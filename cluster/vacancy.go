package cluster

import "time"

// leaderlessTimer measures, on each poll, how long the cluster has had no leader. It starts over
// after a process pause, during which no heartbeat could have been received.
type vacancy struct {
	after time.Duration // alert threshold
	pause time.Duration // a longer gap between polls means that the process was paused
	since int64         // start of the current leaderless period
	last  int64         // time of the last poll
	told  bool
}

// poll records whether a leader is known and reports whether the alert state changed.
func (v *vacancy) look(now int64, led bool) (news bool) {
	slept := time.Duration(now-v.last) > v.pause
	v.last = now
	if led || slept {
		v.since = now
	}
	if vacant := !led && (v.told || time.Duration(now-v.since) >= v.after); vacant != v.told {
		v.told = vacant
		return true
	}
	return false
}

// checkLeader polls the leaderless timer and reports changes to Events.Vacant.
func (n *Node) missLeader() {
	if n.cfg.Instant == nil || !n.vacancy.look(n.cfg.Instant(), n.Leader() != "") {
		return
	}
	n.vacant.Store(n.vacancy.told)
	if n.cfg.Events.Vacant != nil {
		n.cfg.Events.Vacant(n.vacancy.told)
	}
}

// Vacant reports whether this node has had no known leader for three election timeouts. It is
// always false before Run and without Config.Instant.
func (n *Node) Vacant() bool { return n.vacant.Load() }
