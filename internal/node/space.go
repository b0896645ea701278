package node

import (
	"context"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/cluster"
)

// A disk that fills up is met in steps (docs/decisions/0040): below one floor the node asks for no more capacity and leaves the lead to
// another, below the next its gates are CLOSED, and when nothing is left the ballast makes room for a trip.

// moveAgainAfter is how long a leader waits after it has tried to hand over: nothing is committed while it tries.
const moveAgainAfter = 10 * time.Second

// judgeSpace reports whether space was scarce at the journal's last look, and says when that changes. What could not be asked for shuts anyway.
func (c *committer) judgeSpace() bool {
	free, known := c.log.Free()
	was := c.scarce.Load()
	is := known && free < c.n.plan.LowSpaceFloor(c.log.DiskSize(), was)
	c.scarce.Store(is)
	switch {
	case is && !was:
		c.n.log.Warn(spaceIsScarce, "event", "disk", "code", "no_grants", "free_bytes", free)
	case was && !is:
		c.n.log.Info("free space is enough for more capacity again", "event", "disk", "free_bytes", free)
	}
	return is
}

const spaceIsScarce = "free space is below watchdog.disk.no_grants or no_grants_bps: no more capacity is asked for"

// makeWay has another voter lead whenever this one does and its space is scarce, until ctx ends.
func (p *Peers) makeWay(ctx context.Context, out actors.Outside) error {
	for {
		wait := lookEvery
		if to := p.roomier(); to != "" {
			err := p.member.Load().Transfer(ctx, to)
			p.n.log.Warn("free space is scarce: another node is to lead", "event", "disk", "to", to, "err", err)
			wait = moveAgainAfter
		}
		if err := out.Until(ctx, out.Now().Add(wait)); err != nil {
			return err
		}
	}
}

// roomier is who should lead in the place of this node for want of space, "" for nobody.
func (p *Peers) roomier() string {
	c, m := p.n.journal.Load(), p.member.Load()
	if c == nil || !c.scarce.Load() || m.Leader() != p.id {
		return ""
	}
	free, _ := c.log.Free()
	return roomiest(m.Members().List, uint64(max(1, p.n.plan.SpaceToLead(free, c.log.DiskSize()))), func(id string) uint64 {
		if b, known := p.beaconOf(id); known {
			return b.Free
		}
		return 0
	})
}

// roomiest is the healthy voter beside the leader with most free space, "" where none has enough. Each change of the leader shuts all gates,
// so the lead must not go round among disks that are all nearly full.
func roomiest(members []cluster.Member, enough uint64, freeOf func(id string) uint64) (id string) {
	for _, m := range members {
		if free := freeOf(m.ID); !m.Leads && m.Role == cluster.Voter && m.Healthy && free >= enough {
			id, enough = m.ID, free+1
		}
	}
	return id
}
