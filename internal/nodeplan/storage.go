package nodeplan

import "github.com/failshut/failshut/internal/journal"

func (p *Plan) JournalOptions() journal.Options {
	j := p.Journal
	return journal.Options{
		Node: p.Node, Group: p.Group, Build: Build(), Segment: int64(j.Segment), Floor: p.CloseFloor(),
		Queue: j.Queue, BatchRecords: j.Batch.Records, BatchBytes: int(j.Batch.Bytes),
	}
}

// CloseFloor is the free space in bytes below which the gates are CLOSED. The journal and the cluster's log share a disk, so the higher of
// their floors counts.
func (p *Plan) CloseFloor() int64 { return int64(max(p.Journal.Floor, p.Disk.Shut)) }

// LowSpaceFloor is the free space in bytes below which it is scarce on a file system of that size. Where it was so, it takes a segment more:
// the journal's next one would make it so again.
func (p *Plan) LowSpaceFloor(size int64, was bool) int64 {
	floor := max(int64(p.Disk.NoGrants), p.CloseFloor())
	if size >= int64(p.Disk.NoGrantsBpsFrom) {
		floor = max(floor, size/10_000*int64(p.Disk.NoGrantsBps))
	}
	if was {
		floor += int64(p.Journal.Segment)
	}
	return floor
}

// SpaceToLead is the free space in bytes that a successor must have: what would be enough here, or, since its disk may be smaller, twice what is left here.
func (p *Plan) SpaceToLead(free, size int64) int64 {
	return min(p.LowSpaceFloor(size, true), max(p.LowSpaceFloor(0, true), 2*free))
}
