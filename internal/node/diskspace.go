package node

import (
	"context"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/cluster"
)

// A node reacts to a filling disk in three steps. Below the first threshold it stops requesting
// risk capacity and gives up leadership. Below the second it closes its gates. On a full disk it
// deletes the ballast file to make room for a trip.

// moveAgainAfter is the delay between attempts to transfer leadership, each of which pauses
// commits.
const moveAgainAfter = 10 * time.Second

// updateLowSpace reports whether free space is low, and logs changes. Unknown free space does not
// count, because it already closes the gate.
func (c *committer) updateLowSpace() bool {
	free, known := c.log.Free()
	was := c.lowSpace.Load()
	is := known && free < c.n.plan.LowSpaceFloor(c.log.DiskSize(), was)
	c.lowSpace.Store(is)
	switch {
	case is && !was:
		c.n.log.Warn(lowSpaceWarning, "event", "disk", "code", "no_grants", "free_bytes", free)
	case was && !is:
		c.n.log.Info("free disk space has recovered; the node can again request a larger share of the cluster's risk limits", "event", "disk", "free_bytes", free)
	}
	return is
}

const lowSpaceWarning = "free disk space is low (see the settings watchdog.disk.no_grants and no_grants_bps); the node stops requesting a larger share of the cluster's risk limits"

// transferOnLowSpace transfers leadership whenever this node leads with low disk space, until ctx
// ends.
func (p *Peers) transferOnLowSpace(ctx context.Context, out actors.Outside) error {
	for {
		wait := spaceCheckEvery
		if to := p.transferTarget(); to != "" {
			err := p.member.Load().Transfer(ctx, to)
			p.n.log.Warn("transferring cluster leadership because free disk space is low", "event", "disk", "to", to, "err", err)
			wait = moveAgainAfter
		}
		if err := out.Until(ctx, out.Now().Add(wait)); err != nil {
			return err
		}
	}
}

// transferTarget returns the node that should take over leadership because of low space, or "".
func (p *Peers) transferTarget() string {
	c, m := p.n.journal.Load(), p.member.Load()
	if c == nil || !c.lowSpace.Load() || m.Leader() != p.id {
		return ""
	}
	free, _ := c.log.Free()
	return voterWithMostSpace(m.Members().List, uint64(max(1, p.n.plan.SpaceToLead(free, c.log.DiskSize()))), func(id string) uint64 {
		if b, known := p.beaconOf(id); known {
			return b.Free
		}
		return 0
	})
}

// voterWithMostSpace returns the healthy voting follower with the most free space, or "" if none
// has enough. Every leader change closes all gates, so leadership must not rotate among nearly full
// nodes.
func voterWithMostSpace(members []cluster.Member, enough uint64, freeOf func(id string) uint64) (id string) {
	for _, m := range members {
		if free := freeOf(m.ID); !m.Leads && m.Role == cluster.Voter && m.Healthy && free >= enough {
			id, enough = m.ID, free+1
		}
	}
	return id
}
