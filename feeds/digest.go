package feeds

import (
	"encoding/binary"
	"math/bits"
)

// digestRing stores 64-bit digests of recent messages, to detect duplicates with different content
// without copying messages. A digest of 0 marks a message that was skipped.
type digestRing struct{ digests []uint64 }

func newDigestRing(n int) digestRing { return digestRing{make([]uint64, n)} }

func (s *digestRing) put(seq uint64, msg []byte) {
	s.digests[seq&uint64(len(s.digests)-1)] = Digest(msg)
}

// skip marks the sequence numbers in [from, to) as skipped.
func (s *digestRing) skip(from, to uint64) {
	n := uint64(len(s.digests))
	if to-from >= n {
		clear(s.digests)
		return
	}
	for ; from < to; from++ {
		s.digests[from&(n-1)] = 0
	}
}

// differs reports whether msg differs from the message delivered as seq, which must be less than
// next. It returns false if seq was skipped or is too old.
func (s *digestRing) differs(seq, next uint64, msg []byte) bool {
	n := uint64(len(s.digests))
	if next-seq > n {
		return false
	}
	d := s.digests[seq&(n-1)]
	return d != 0 && d != Digest(msg)
}

func (s *digestRing) clear() { clear(s.digests) }

// Digest returns a fast, non-cryptographic 64-bit hash of b that is never 0. It detects accidental
// differences between two copies of a message.
func Digest(b []byte) uint64 {
	const k0, k1 = 0x9E3779B97F4A7C15, 0xD1B54A32D192ED03
	h := uint64(len(b))*k0 ^ k1
	if len(b) < 8 {
		var all uint64
		for i, c := range b {
			all |= uint64(c) << (8 * i)
		}
		return fold(h^all, k1) | 1
	}
	tail := b[len(b)-8:] // may overlap the previous word
	for len(b) > 8 {
		h = fold(h^binary.LittleEndian.Uint64(b), k0)
		b = b[8:]
	}
	return fold(h^binary.LittleEndian.Uint64(tail), k1) | 1
}

// fold combines both halves of the 128-bit product a*k with a itself.
func fold(a, k uint64) uint64 {
	hi, lo := bits.Mul64(a, k)
	return hi ^ lo ^ a
}
