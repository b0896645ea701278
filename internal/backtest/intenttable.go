package backtest

import (
	"iter"

	"github.com/failshut/failshut/internal/util/keytable"
)

// intentTable maps intents to values. It usually holds one, which then needs no hashing.
type intentTable[V any] struct {
	first    intentKey
	value    V
	hasFirst bool
	others   keytable.Table[intentKey, V]
}

func newIntentTable[V any]() intentTable[V] {
	return intentTable[V]{others: keytable.New[intentKey, V](intentKey.hash)}
}

func (t *intentTable[V]) empty() bool { return !t.hasFirst && t.others.Len() == 0 }

// get returns the value of key, or the zero value.
func (t *intentTable[V]) get(key intentKey) (v V) {
	switch {
	case t.hasFirst && t.first == key:
		return t.value
	case t.others.Len() > 0:
		return t.others.Get(key)
	}
	return v
}

// of returns the address of the value of key, which it adds if necessary. That is valid until the next
// change.
func (t *intentTable[V]) of(key intentKey) *V {
	switch {
	case t.empty():
		var zero V
		t.first, t.value, t.hasFirst = key, zero, true
	case !t.hasFirst || t.first != key:
		return t.others.Of(key)
	}
	return &t.value
}

// delete reports whether key was present.
func (t *intentTable[V]) delete(key intentKey) bool {
	if t.hasFirst && t.first == key {
		t.hasFirst = false
		return true
	}
	return t.others.Len() > 0 && t.others.Delete(key)
}

// values yields the values in no order.
func (t *intentTable[V]) values() iter.Seq[V] {
	return func(yield func(V) bool) {
		if t.hasFirst && !yield(t.value) {
			return
		}
		for _, v := range t.others.All() {
			if !yield(v) {
				return
			}
		}
	}
}

// intentCounts is a multiset of intents.
type intentCounts struct{ intentTable[int] }

func newIntentCounts() intentCounts { return intentCounts{newIntentTable[int]()} }

func (c *intentCounts) add(key intentKey) { *c.of(key)++ }

func (c *intentCounts) has(key intentKey) bool { return c.get(key) > 0 }

// remove removes key once, and reports whether it was present.
func (c *intentCounts) remove(key intentKey) bool {
	n := c.get(key)
	if n > 1 {
		*c.of(key) = n - 1
		return true
	}
	return n == 1 && c.delete(key)
}
