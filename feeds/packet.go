package feeds

import "sync"

// buffer carries one datagram from a socket reader to the channel actor. Its owner must release it
// once. Buffers in a discarded mailbox are garbage collected.
type buffer struct {
	data []byte
	pool *pool
	out  bool // currently in use
}

// spareBuffers is the maximum number of free buffers in a pool.
const spareBuffers = 1024

// pool reuses buffers. It is safe for concurrent use.
type pool struct {
	mu   sync.Mutex
	free []*buffer
}

// get returns a buffer that holds a copy of data.
func (p *pool) get(data []byte) *buffer {
	p.mu.Lock()
	var b *buffer
	if n := len(p.free); n > 0 {
		b = p.free[n-1]
		p.free = p.free[:n-1]
	}
	p.mu.Unlock()
	if b == nil {
		b = &buffer{pool: p}
	}
	b.out = true
	b.data = append(b.data[:0], data...)
	return b
}

// release returns b to its pool. It panics if b was already released.
func (b *buffer) release() {
	p := b.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if !b.out {
		panic("feeds: buffer released twice")
	}
	b.out = false
	poison(b.data)
	if len(p.free) < spareBuffers && cap(b.data) <= largestDatagram { // do not retain large snapshot buffers
		p.free = append(p.free, b)
	}
}
