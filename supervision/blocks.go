package supervision

import (
	"iter"
	"slices"
)

// blockSize is the maximum number of children, or of lower blocks, in a block.
const blockSize = 16

// block is a node of a tree whose leaves hold a supervisor's children in order. Snapshots share
// unchanged blocks, so a change to one child copies only the blocks on its path. The zero value is
// an empty tree.
type block struct {
	parent  *block
	height  int        // 0 for a leaf
	entries []*entry   // of a leaf
	blocks  []*block   // of any other block
	cached  *blockView // nil if the cache is stale
}

// blockView is the immutable snapshot of a block.
type blockView struct {
	entries []Entry
	blocks  []*blockView
	count   int // number of children in and below the block
}

// addToBlock appends e to the last leaf. If the tree is full, the root's contents move one level
// down.
func (s *State) addToBlock(e *entry) {
	root := &s.blocks
	for !root.add(e) {
		lower := &block{parent: root, height: root.height, entries: root.entries, blocks: root.blocks}
		for _, o := range lower.entries {
			o.block = lower
		}
		for _, b := range lower.blocks {
			b.parent = lower
		}
		*root = block{height: lower.height + 1, blocks: []*block{lower}}
	}
	e.touch()
}

// add appends e, or returns false if there is no room at the end of b.
func (b *block) add(e *entry) bool {
	n := len(b.blocks)
	switch {
	case len(b.entries) == blockSize:
		return false
	case b.height == 0:
		b.entries = append(b.entries, e)
		e.block = b
		return true
	case n > 0 && b.blocks[n-1].add(e):
		return true
	case n == blockSize:
		return false
	}
	b.blocks = append(b.blocks, &block{parent: b, height: b.height - 1})
	return b.blocks[n].add(e)
}

// removeFromBlock removes e from its leaf and drops the blocks that become empty.
func (e *entry) removeFromBlock() {
	b := e.block
	if b == nil {
		return
	}
	b.entries = slices.DeleteFunc(b.entries, func(o *entry) bool { return o == e })
	e.touch()
	e.block = nil
	for ; b.parent != nil && len(b.entries)+len(b.blocks) == 0; b = b.parent {
		b.parent.blocks = slices.DeleteFunc(b.parent.blocks, func(o *block) bool { return o == b })
	}
}

// touch invalidates the cached snapshot of e. Call it after changing any field that Entry exposes.
func (e *entry) touch() {
	for b := e.block; b != nil; b = b.parent {
		b.cached = nil
	}
}

// snapshot returns an immutable copy of the block.
func (b *block) snapshot() *blockView {
	if b.cached != nil {
		return b.cached
	}
	v := &blockView{
		entries: make([]Entry, len(b.entries)), blocks: make([]*blockView, len(b.blocks)), count: len(b.entries),
	}
	for i, e := range b.entries {
		v.entries[i] = e.snapshot()
	}
	for i, lower := range b.blocks {
		v.blocks[i] = lower.snapshot()
		v.count += v.blocks[i].count
	}
	b.cached = v
	return v
}

// find returns the first child that matches, or nil. A nil view is empty.
func (v *blockView) find(match func(*Entry) bool) *Entry {
	if v == nil {
		return nil
	}
	for i := range v.entries {
		if match(&v.entries[i]) {
			return &v.entries[i]
		}
	}
	for _, lower := range v.blocks {
		if e := lower.find(match); e != nil {
			return e
		}
	}
	return nil
}

// Len returns the number of children, whether running or not.
func (v *Supervisor) Len() int {
	if v.blocks == nil {
		return 0
	}
	return v.blocks.count
}

// Children iterates over the children in start order.
func (v *Supervisor) Children() iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		v.blocks.find(func(e *Entry) bool { return !yield(*e) })
	}
}
