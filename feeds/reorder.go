package feeds

import "bytes"

// heldDatagram is a datagram that may have to wait for earlier messages.
type heldDatagram struct {
	first uint64
	count int
	end   bool
	line  int
	in    Input // Data is the body, copied when the datagram is buffered
}

// reorderBuffer stores early datagrams, sorted by first sequence number. It copies their data into
// buffers that it reuses.
type reorderBuffer struct {
	kept     []heldDatagram
	base     []heldDatagram // the full backing array of kept
	messages int
	bytes    int
	free     [][]byte
}

func (h *reorderBuffer) len() int { return len(h.kept) }

// first returns the lowest buffered sequence number. The buffer must not be empty.
func (h *reorderBuffer) first() uint64 { return h.kept[0].first }

// has reports whether an identical datagram is already buffered.
func (h *reorderBuffer) has(first uint64, count int, body []byte) bool {
	for i := len(h.kept) - 1; i >= 0 && h.kept[i].first >= first; i-- {
		if e := &h.kept[i]; e.first == first && e.count == count && bytes.Equal(e.in.Data, body) {
			return true
		}
	}
	return false
}

// put keeps a copy of e.
func (h *reorderBuffer) put(e heldDatagram) {
	e.in.Data = append(h.buffer(), e.in.Data...)
	h.messages += e.count
	h.bytes += len(e.in.Data)
	if len(h.kept) == cap(h.kept) && len(h.kept) < len(h.base)/2 { // move to the front rather than grow
		n := copy(h.base, h.kept)
		clear(h.base[n:])
		h.kept = h.base[:n]
	}
	i := len(h.kept)
	h.kept = append(h.kept, e)
	if cap(h.kept) > len(h.base) {
		h.base = h.kept[:cap(h.kept)]
	}
	for i > 0 && h.kept[i-1].first > e.first {
		h.kept[i] = h.kept[i-1]
		i--
	}
	h.kept[i] = e
}

// buffer returns an empty byte slice, reusing a released one if possible.
func (h *reorderBuffer) buffer() []byte {
	if n := len(h.free); n > 0 {
		b := h.free[n-1]
		h.free = h.free[:n-1]
		return b[:0]
	}
	return nil
}

// pop removes the datagram with the lowest sequence number. Its data is valid until release.
func (h *reorderBuffer) pop() heldDatagram {
	e := h.kept[0]
	h.kept[0] = heldDatagram{}
	h.kept = h.kept[1:]
	h.messages -= e.count
	h.bytes -= len(e.in.Data)
	return e
}

// release makes the memory of e available for reuse.
func (h *reorderBuffer) release(e heldDatagram) {
	const spare = 256 // maximum number of free buffers
	if len(h.free) < spare {
		h.free = append(h.free, e.in.Data)
	}
}

// drop discards all buffered datagrams.
func (h *reorderBuffer) drop() {
	for _, e := range h.kept {
		h.release(e)
	}
	clear(h.kept)
	h.kept, h.messages, h.bytes = h.base[:0], 0, 0
}
