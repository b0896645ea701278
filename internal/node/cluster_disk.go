package node

import (
	"context"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/util/fitness"
)

// writesPerLease is the number of Raft writes that must fit into a lease: a renewal waits for the write
// in progress and for its own, and must last until the next one is applied.
const writesPerLease = 4

// slowWrite returns the duration above which Raft writes cannot keep a lease valid.
func (p *Peers) slowWrite() time.Duration { return p.n.plan.Risk.Permission.TTL / writesPerLease }

// logIsSlow reports whether the node is without a lease during a slow write to its Raft log. p may be nil.
func (p *Peers) logIsSlow() bool {
	if p == nil {
		return false
	}
	now := p.n.Now()
	return p.member.Load().StoreAge(now.Mono) >= p.slowWrite() && p.n.Risk.Gatez(now, "").Permission.LeftMS <= 0
}

// transferOnSlowLog transfers leadership if this node's Raft log stays slow and another voter's does not.
// Writes that are too short for the disk watchdog can still cost every node its lease.
func (p *Peers) transferOnSlowLog(ctx context.Context, out actors.Outside) error {
	watch := slowLogWatch{slowAt: map[string]time.Duration{}}
	for {
		now, m, wait, to := time.Duration(out.Instant()), p.member.Load(), beaconEvery, ""
		if watch.observe(now, m.Leader() == p.id && p.logIsSlow()) {
			for _, other := range m.Members().List {
				b, known := p.beaconOf(other.ID)
				if watch.outlasts(now, other.ID, known && b.DiskAge < p.slowWrite()) && other.ID != p.id && other.Role == cluster.Voter {
					to = other.ID
				}
			}
		}
		if to != "" && m.Leader() == p.id {
			err := m.Transfer(ctx, to)
			p.n.log.Warn("transferring cluster leadership because the disk is slow", "event", "disk", "to", to, "err", err)
			wait = moveAgainAfter
		}
		if err := out.Until(ctx, out.Now().Add(wait)); err != nil {
			return err
		}
	}
}

// slowLogWatch compares the leader's slow periods with those of the other members. Its times are monotonic.
type slowLogWatch struct {
	since, until time.Duration            // of the leader's latest slow period
	slowAt       map[string]time.Duration // by member
}

// observe reports whether the leader is in a slow period, which bridges the gaps between slow writes.
func (w *slowLogWatch) observe(now time.Duration, slow bool) bool {
	if now >= w.until {
		w.since = now
	}
	if slow {
		w.until = now + 2*diskHold
	}
	return now < w.until
}

// outlasts reports whether a member has been fast for fitness.YieldAfter of the current slow period.
func (w *slowLogWatch) outlasts(now time.Duration, id string, fast bool) bool {
	if !fast {
		w.slowAt[id] = now
	}
	return now-max(w.since, w.slowAt[id]) >= fitness.YieldAfter
}
