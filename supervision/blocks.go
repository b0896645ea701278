package supervision

import (
	"iter"
	"slices"
)

// blockSize is the maximum number of children in a block.
const blockSize = 16

// block is a run of consecutive children with their cached snapshot. Snapshots share unchanged
// blocks, so a change to one child does not copy a large supervisor's whole list.
type block struct {
	entries []*entry
	cached  *[]Entry // nil if the cache is stale
}

// addToBlock appends e to the last block, starting a new block if that one is full.
func (s *State) addToBlock(e *entry) {
	if n := len(s.blocks); n == 0 || len(s.blocks[n-1].entries) == blockSize {
		s.blocks = append(s.blocks, &block{entries: make([]*entry, 0, blockSize)})
	}
	e.block = s.blocks[len(s.blocks)-1]
	e.block.entries = append(e.block.entries, e)
	e.touch()
}

// removeFromBlock removes e from its block and drops the block if it becomes empty.
func (s *State) removeFromBlock(e *entry) {
	b := e.block
	if b == nil {
		return
	}
	b.entries = slices.DeleteFunc(b.entries, func(o *entry) bool { return o == e })
	e.touch()
	e.block = nil
	if len(b.entries) == 0 {
		s.blocks = slices.DeleteFunc(s.blocks, func(o *block) bool { return o == b })
	}
}

// touch invalidates the cached snapshot of e. Call it after changing any field that Entry exposes.
func (e *entry) touch() {
	if e.block != nil {
		e.block.cached = nil
	}
}

// snapshot returns an immutable copy of the block's entries.
func (b *block) snapshot() *[]Entry {
	if b.cached == nil {
		shown := make([]Entry, len(b.entries))
		for i, e := range b.entries {
			shown[i] = e.snapshot()
		}
		b.cached = &shown
	}
	return b.cached
}

// Len returns the number of children, whether running or not.
func (v *Supervisor) Len() int {
	n := 0
	for _, b := range v.blocks {
		n += len(*b)
	}
	return n
}

// Children iterates over the children in start order.
func (v *Supervisor) Children() iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for _, b := range v.blocks {
			for i := range *b {
				if !yield((*b)[i]) {
					return
				}
			}
		}
	}
}
