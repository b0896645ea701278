// Package slab allocates values several at a time, which costs a fraction of allocating each. Nothing
// is reused, so a receiver may keep a value, but it then keeps its neighbours in memory too.
package slab

import "sync"

const size = 32

// Slab allocates values of type T. The zero value is ready to use. It is not safe for concurrent use.
type Slab[T any] []T

// Next returns a zero value.
func (s *Slab[T]) Next() *T {
	if len(*s) == 0 {
		*s = make([]T, size)
	}
	v := &(*s)[0]
	*s = (*s)[1:]
	return v
}

// New returns a copy of v.
func (s *Slab[T]) New(v T) *T {
	p := s.Next()
	*p = v
	return p
}

// Clone returns a copy of values that has no spare capacity.
func (s *Slab[T]) Clone(values ...T) []T {
	n := len(values)
	if len(*s) < n {
		*s = make([]T, max(n, size))
	}
	taken := (*s)[:n:n]
	copy(taken, values)
	*s = (*s)[n:]
	return taken
}

// Shared is a Slab that is safe for concurrent use.
type Shared[T any] struct{ pool sync.Pool }

// Next returns a zero value.
func (s *Shared[T]) Next() *T {
	own, ok := s.pool.Get().(*Slab[T])
	if !ok {
		own = new(Slab[T])
	}
	v := own.Next()
	s.pool.Put(own)
	return v
}
