package feeds

// slab allocates values in growing batches, for per-instrument state that lives as long as its
// feed. The zero slab is ready to use.
type slab[T any] struct {
	free []T
	size int // of the last batch
}

// next returns a new zero T.
func (s *slab[T]) next() *T {
	if len(s.free) == 0 {
		s.size = min(2*s.size+1, 127)
		s.free = make([]T, s.size)
	}
	v := &s.free[0]
	s.free = s.free[1:]
	return v
}
