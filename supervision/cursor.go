package supervision

import (
	"cmp"
	"slices"
)

// cursor resumes a search of a supervisor's children where the previous one ended, so that starting
// or stopping all of them takes linear time. It is the rank of the child at which that search
// ended, or 0. A child that a search has passed must not match later. A cursor is only a cache: the
// zero value gives the same results.
type cursor uint64

// first returns the first child that matches, or nil.
func (c *cursor) first(children []*entry, match func(*entry) bool) *entry {
	for _, e := range children[position(children, uint64(*c)):] {
		*c = cursor(e.rank)
		if match(e) {
			return e
		}
	}
	return nil
}

// last returns the last child that matches, or nil.
func (c *cursor) last(children []*entry, match func(*entry) bool) *entry {
	if *c != 0 {
		children = children[:position(children, uint64(*c)+1)]
	}
	for _, e := range slices.Backward(children) {
		*c = cursor(e.rank)
		if match(e) {
			return e
		}
	}
	return nil
}

// position returns the index of the first child whose rank is at least rank.
func position(children []*entry, rank uint64) int {
	i, _ := slices.BinarySearchFunc(children, rank, func(e *entry, r uint64) int { return cmp.Compare(e.rank, r) })
	return i
}

// without removes e from children by moving the shorter side of the list.
func without(children []*entry, e *entry) []*entry {
	i := position(children, e.rank)
	switch {
	case i == len(children) || children[i] != e:
		return children
	case i >= len(children)/2:
		return slices.Delete(children, i, i+1)
	}
	copy(children[1:], children[:i])
	children[0] = nil
	return children[1:]
}
