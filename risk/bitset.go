package risk

import (
	"iter"
	"math"
	"math/bits"
)

// bitset is a set of the integers below a fixed size.
type bitset struct {
	words []uint64
	size  int
}

func newBitset(size int) bitset { return bitset{make([]uint64, (size+63)/64), size} }

func (s bitset) add(i int32) { s.words[i/64] |= 1 << (i % 64) }

func (s bitset) remove(i int32) { s.words[i/64] &^= 1 << (i % 64) }

// take moves the members of another set of the same size into s.
func (s bitset) take(from bitset) {
	for i, word := range from.words {
		s.words[i] |= word
	}
	clear(from.words)
}

// fill adds every integer.
func (s bitset) fill() {
	for i := range s.words {
		s.words[i] = math.MaxUint64 >> max(0, 64*(i+1)-s.size)
	}
}

// all iterates over the members in ascending order. The caller may remove the current one.
func (s bitset) all() iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for i, word := range s.words {
			for ; word != 0; word &= word - 1 {
				if !yield(int32(64*i + bits.TrailingZeros64(word))) {
					return
				}
			}
		}
	}
}
