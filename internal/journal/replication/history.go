package replication

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"sync"

	"github.com/failshut/failshut/internal/journal"
)

// Bounds of the records that a node retains for a copy that is behind.
const (
	maxRetained      = 8192
	maxRetainedBytes = 4 << 20
)

// position identifies a state of an account on every node: an origin, and the records since. LSNs
// cannot, because each journal has its own. The zero value means that the state is unknown.
type position struct {
	count uint64 // 1 at the origin
	sum   uint64 // of the origin and the records
}

func (p position) known() bool { return p.count != 0 }

// origin returns a new position for the state that an owner has recovered from the records up to
// last.
func origin(id JournalID, v View, last journal.LSN) position {
	sum := sha256.Sum256(fmt.Append(nil, id, v.Taken, v.Incarnation, last))
	return position{1, binary.LittleEndian.Uint64(sum[:])}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// after returns the position that r leads to. The sum consists of two CRCs, which have hardware
// support.
func (p position) after(r journal.Record) position {
	high := crc32.Update(uint32(p.sum>>32)^uint32(r.Kind), castagnoli, r.Body)
	low := crc32.Update(uint32(p.sum)^uint32(r.Version), crc32.IEEETable, r.Body)
	return position{p.count + 1, uint64(high)<<32 | uint64(low)}
}

// history tracks the position of an account in this node's journal, in either role, and retains the
// latest records. It is not stored, so it ends with the opening of the journal. It is safe for
// concurrent use.
type history struct {
	mu      sync.Mutex
	journal JournalID
	end     position
	last    journal.LSN // of the record that led to end
	ring    []retained  // indexed by the count of the position before the record
	kept    uint64      // records in ring
	bytes   int         // of their bodies
}

type retained struct {
	journal.Record
	before uint64 // the sum of the position that it follows
}

func idOf(log Journal) JournalID { return JournalID{log.Group(), log.Epoch()} }

// position returns the account's position in log, and the LSN at which that is durable.
func (h *history) position(log Journal) (position, journal.LSN) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.journal != idOf(log) || !h.end.known() {
		return position{}, 0
	}
	return h.end, h.last
}

// set declares that the records in log so far lead to p. It keeps the retained records only if they
// agree.
func (h *history) set(log Journal, p position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.journal != idOf(log) || h.end != p {
		h.restart(idOf(log), p)
	}
}

func (h *history) restart(id JournalID, p position) {
	for h.kept > 0 {
		h.dropOldest()
	}
	h.journal = id
	h.end = p
}

// add takes a record that was just appended to log. The caller must not modify its body.
func (h *history) add(log Journal, r journal.Record) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if id := idOf(log); h.journal != id {
		h.restart(id, position{})
	}
	h.last = r.LSN
	if !h.end.known() {
		return
	}
	for h.kept == uint64(len(h.ring)) || h.bytes+len(r.Body) > maxRetainedBytes {
		h.dropOldest()
	}
	*h.slot(h.end.count) = retained{r, h.end.sum}
	h.kept++
	h.bytes += len(r.Body)
	h.end = h.end.after(r)
}

func (h *history) slot(count uint64) *retained { return &h.ring[count%uint64(len(h.ring))] }

func (h *history) dropOldest() {
	oldest := h.slot(h.end.count - h.kept)
	h.kept--
	h.bytes -= len(oldest.Body)
	*oldest = retained{}
}

// before returns the position before the last n records. It is unknown unless they are retained.
func (h *history) before(n int) position {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.back(uint64(n))
}

func (h *history) back(n uint64) position {
	switch {
	case n == 0:
		return h.end
	case n > h.kept:
		return position{}
	}
	return position{h.end.count - n, h.slot(h.end.count - n).before}
}

// since returns the records that follow p. ok is false if p is unknown, too old, ahead of this
// history or in a diverged one.
func (h *history) since(p position) (records []journal.Record, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !p.known() || p.count > h.end.count || h.back(h.end.count-p.count) != p {
		return nil, false
	}
	for count := p.count; count < h.end.count; count++ {
		records = append(records, h.slot(count).Record)
	}
	return records, true
}
