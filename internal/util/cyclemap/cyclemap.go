// Package cyclemap provides a map for keys that are used in runs or in a repeating order, such as
// the instruments of a feed of bars. It remembers which key followed each one the first and the last
// time, so most lookups need no hashing, even if a few are out of turn.
package cyclemap

import (
	"iter"
	"maps"
)

// Map stores a V for each key, at an address that does not change. The zero value is empty. Lookups
// modify the Map, so it is not safe for concurrent use. Copies of a Map that is not empty share its
// keys and values.
type Map[K comparable, V any] struct {
	last    *entry[K, V] // the latest one found
	entries map[K]*entry[K, V]
	free    *[]entry[K, V] // shared with copies, like entries
}

// maxBlock is the number of entries that a large Map allocates together. Neighbours in a cycle are
// then neighbours in memory, which the CPU prefetches.
const maxBlock = 256

type entry[K comparable, V any] struct {
	key   K
	next  *entry[K, V] // found after this one last time; never nil
	first *entry[K, V] // the first to be added after a lookup of this one; may be nil
	value V
}

// New returns an empty Map with room for n keys, or for a block of them if n is large.
func New[K comparable, V any](n int) Map[K, V] {
	if n = min(n, maxBlock); n == 0 {
		return Map[K, V]{}
	}
	free := make([]entry[K, V], n)
	return Map[K, V]{entries: make(map[K]*entry[K, V], n), free: &free}
}

// Get returns the value of key, or nil if it has none.
func (m *Map[K, V]) Get(key K) *V { return m.find(key, false) }

// Of returns the value of key, and adds a zero value if it has none.
func (m *Map[K, V]) Of(key K) *V { return m.find(key, true) }

func (m *Map[K, V]) find(key K, add bool) *V {
	last := m.last
	if last != nil && last.key == key {
		return &last.value
	}
	if last != nil && last.next.key == key {
		m.last = last.next
		return &last.next.value
	}
	return m.findOutOfTurn(key, add)
}

func (m *Map[K, V]) findOutOfTurn(key K, add bool) *V {
	last := m.last
	if last != nil && last.first != nil && last.first.key == key { // a lookup out of turn has changed next
		last.next = last.first
		m.last = last.first
		return &last.first.value
	}
	e := m.entries[key]
	if e == nil {
		if !add {
			return nil
		}
		if m.entries == nil {
			m.entries, m.free = map[K]*entry[K, V]{}, new([]entry[K, V])
		}
		if len(*m.free) == 0 {
			*m.free = make([]entry[K, V], min(len(m.entries)/2+1, maxBlock))
		}
		e, *m.free = &(*m.free)[0], (*m.free)[1:]
		e.key, e.next, m.entries[key] = key, e, e
		if last != nil && last.first == nil {
			last.first = e
		}
	}
	if last != nil {
		last.next = e
	}
	m.last = e
	return &e.value
}

// Len returns the number of keys.
func (m *Map[K, V]) Len() int { return len(m.entries) }

// Keys returns the keys, in no particular order.
func (m *Map[K, V]) Keys() iter.Seq[K] { return maps.Keys(m.entries) }

// All returns the keys and their values, in no particular order. It does not modify the Map.
func (m *Map[K, V]) All() iter.Seq2[K, *V] {
	return func(yield func(K, *V) bool) {
		for key, e := range m.entries {
			if !yield(key, &e.value) {
				return
			}
		}
	}
}

// Checkpoint returns a function that gives m its present keys again, with their values at the same
// addresses. It does not restore the values.
func (m *Map[K, V]) Checkpoint() (restore func()) {
	was, entries := *m, maps.Clone(m.entries)
	return func() {
		*m = Map[K, V]{entries: was.entries, free: was.free}
		clear(m.entries)
		for key, e := range entries {
			e.next = e // its successors may have been removed
			e.first = nil
			m.entries[key] = e
		}
	}
}
