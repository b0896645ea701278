package journal

import (
	"maps"
	"math/rand/v2"
)

// Loss specifies which unsynced changes a simulated crash discards.
type Loss uint8

// The crash modes.
const (
	// LoseAll drops every write and directory change since the last sync.
	LoseAll Loss = iota + 1
	// LoseTail keeps a random prefix of the changes. The last write kept may be torn.
	LoseTail
	// LoseSectors keeps a random subset of 512-byte sectors, as a disk with a write cache may.
	LoseSectors
	// LoseNothing keeps everything, as when only the process dies.
	LoseNothing
)

// Crash invalidates all open files and locks, and discards unsynced changes according to loss.
func (m *MemFS) Crash(loss Loss) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.generation++
	clear(m.locks)
	for _, name := range sortedKeys(m.dirs) {
		d := m.dirs[name]
		keep := len(d.ops)
		switch loss {
		case LoseAll:
			keep = 0
		case LoseTail, LoseSectors: // A directory's changes are kept in order by every journalling file system.
			keep = m.random.IntN(len(d.ops) + 1)
		case LoseNothing:
		}
		for _, op := range d.ops[:keep] {
			op.apply(d.durable)
		}
		d.ops, d.live = nil, maps.Clone(d.durable)
		for _, file := range sortedKeys(d.live) {
			d.live[file].crash(loss, m.random)
		}
	}
}

// crash applies loss to the file's unsynced writes.
func (in *memInode) crash(loss Loss, random *rand.Rand) {
	keep := len(in.writes)
	part := -1 // bytes of the last write that is kept, -1 all
	switch loss {
	case LoseAll:
		keep = 0
	case LoseTail:
		keep = random.IntN(len(in.writes) + 1)
		if keep > 0 && in.writes[keep-1].data != nil {
			part = random.IntN(len(in.writes[keep-1].data) + 1)
		}
	case LoseSectors, LoseNothing:
	}
	for i, w := range in.writes[:keep] {
		switch {
		case loss == LoseSectors && w.data != nil:
			w.sectors(random, func(s memWrite) { in.durable = s.apply(in.durable) })
		case i == keep-1 && part >= 0:
			w.data = w.data[:part]
			in.durable = w.apply(in.durable)
		default:
			in.durable = w.apply(in.durable)
		}
	}
	in.writes, in.live = nil, append([]byte{}, in.durable...)
}

// sectors calls put for a random subset of w's sectors.
func (w memWrite) sectors(random *rand.Rand, put func(memWrite)) {
	for from := 0; from < len(w.data); {
		to := min(len(w.data), from+sector-(w.off+from)%sector)
		if random.IntN(2) == 0 {
			put(memWrite{off: w.off + from, data: w.data[from:to]})
		}
		from = to
	}
}
