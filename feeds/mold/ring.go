package mold

// ring stores the most recent messages of a session. It grows in blocks, and reuses the oldest
// block once it is full.
type ring struct {
	limit  int // number of messages available for retransmission
	next   uint64
	blocks []*block // oldest first; all but the last are full
}

const blockSize = 4096 // messages

// block stores up to blockSize consecutive messages in one buffer.
type block struct {
	first uint64
	ends  []uint32 // end offset of each message
	bytes []byte
}

func newRing(most int, first uint64) ring { return ring{limit: most, next: first} }

// put keeps a copy of msg under the next number.
func (r *ring) put(msg []byte) {
	b := r.tail()
	b.bytes = append(b.bytes, msg...)
	b.ends = append(b.ends, uint32(len(b.bytes)))
	r.next++
}

// tail returns the block that has room.
func (r *ring) tail() *block {
	n := len(r.blocks)
	if n > 0 && len(r.blocks[n-1].ends) < blockSize {
		return r.blocks[n-1]
	}
	var b *block
	if n > 0 && r.next-r.blocks[0].first >= uint64(r.limit+blockSize) { // all messages in the oldest block have expired
		b = r.blocks[0]
		copy(r.blocks, r.blocks[1:])
		r.blocks = r.blocks[:n-1]
		b.ends, b.bytes = b.ends[:0], b.bytes[:0]
	} else {
		b = &block{ends: make([]uint32, 0, blockSize)}
	}
	b.first = r.next
	r.blocks = append(r.blocks, b)
	return b
}

// oldest returns the lowest available sequence number, or next if the ring is empty.
func (r *ring) oldest() uint64 {
	if len(r.blocks) == 0 {
		return r.next
	}
	first := r.blocks[0].first
	if r.next-first > uint64(r.limit) {
		return r.next - uint64(r.limit)
	}
	return first
}

// at returns message seq, which must be in [oldest, next).
func (r *ring) at(seq uint64) []byte {
	at := seq - r.blocks[0].first
	b, i := r.blocks[at/blockSize], at%blockSize
	from := uint32(0)
	if i > 0 {
		from = b.ends[i-1]
	}
	return b.bytes[from:b.ends[i]]
}
