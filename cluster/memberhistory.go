package cluster

import (
	"encoding/binary"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// memberHistory holds every ID that has ever been a member. IDs must not be reused: a removed node
// may have lost entries that it acknowledged, and two nodes with one ID could vote twice. The
// history is derived only from committed membership entries, so it is identical on all replicas.
type memberHistory struct {
	mu    sync.Mutex
	index uint64   // log index of the current membership
	ids   []string // sorted
}

// add records the membership committed at index.
func (r *memberHistory) add(index uint64, members raft.Configuration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.index = index
	for _, m := range members.Servers {
		if at, found := slices.BinarySearch(r.ids, string(m.ID)); !found {
			r.ids = slices.Insert(r.ids, at, string(m.ID))
		}
	}
}

func (r *memberHistory) has(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, found := slices.BinarySearch(r.ids, id)
	return found
}

// at returns the log index of the current membership.
func (r *memberHistory) at() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.index
}

// encode appends the index and then each ID with a 4-byte length prefix.
func (r *memberHistory) encode(b []byte) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	b = binary.LittleEndian.AppendUint64(b, r.index)
	for _, id := range r.ids {
		b = append(binary.LittleEndian.AppendUint32(b, uint32(len(id))), id...)
	}
	return b
}

// decode is the inverse of encode. If b is malformed, it returns false and changes nothing.
func (r *memberHistory) decode(b []byte) bool {
	if len(b) < 8 {
		return false
	}
	index := binary.LittleEndian.Uint64(b)
	b = b[8:]
	var ids []string
	for len(b) > 0 {
		if len(b) < 4 || uint64(binary.LittleEndian.Uint32(b)) > uint64(len(b)-4) {
			return false
		}
		end := 4 + int(binary.LittleEndian.Uint32(b))
		ids, b = append(ids, string(b[4:end])), b[end:]
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.index, r.ids = index, ids
	return true
}
