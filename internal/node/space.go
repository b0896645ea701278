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

// shutFloor is the free space in bytes below which the gates are CLOSED. The journal and the cluster's log share a disk, so the higher of
// their floors counts.
func (p *Plan) shutFloor() int64 { return int64(max(p.Journal.Floor, p.Disk.Shut)) }

// scarceFloor is the free space in bytes below which it is scarce on a file system of that size. Where it was so, it takes a segment more:
// the journal's next one would make it so again.
func (p *Plan) scarceFloor(size int64, was bool) int64 {
	floor := max(int64(p.Disk.NoGrants), p.shutFloor())
	if size >= int64(p.Disk.NoGrantsBpsFrom) {
		floor = max(floor, size/10_000*int64(p.Disk.NoGrantsBps))
	}
	if was {
		floor += int64(p.Journal.Segment)
	}
	return floor
}

// roomToLead is the free space in bytes that a successor must have: what would be enough here, or, since its disk may be smaller, twice what is left here.
func (p *Plan) roomToLead(free, size int64) int64 {
	return min(p.scarceFloor(size, true), max(p.scarceFloor(0, true), 2*free))
}

// judgeSpace reports whether space was scarce at the journal's last look, and says when that changes. What could not be asked for shuts anyway.
func (c *committer) judgeSpace() bool {
	free, known := c.log.Free()
	was := c.scarce.Load()
	is := known && free < c.n.plan.scarceFloor(c.log.DiskSize(), was)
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
func (p *peers) makeWay(ctx context.Context, out actors.Outside) error {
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
func (p *peers) roomier() string {
	c, m := p.n.journal.Load(), p.member.Load()
	if c == nil || !c.scarce.Load() || m.Leader() != p.id {
		return ""
	}
	free, _ := c.log.Free()
	return roomiest(m.Members().List, uint64(max(1, p.n.plan.roomToLead(free, c.log.DiskSize()))), func(id string) uint64 {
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
