package sim

import (
	"strconv"
	"strings"

	"github.com/failshut/failshut/market"
)

// slab allocates values several at a time. Nothing is reused, so receivers may keep them.
type slab[T any] []T

const slabSize = 32

// clone returns a copy of values that has no spare capacity.
func (s *slab[T]) clone(values ...T) []T {
	n := len(values)
	if len(*s) < n {
		*s = make([]T, max(n, slabSize))
	}
	taken := (*s)[:n:n]
	copy(taken, values)
	*s = (*s)[n:]
	return taken
}

func (s *slab[T]) new(v T) *T { return &s.clone(v)[0] }

// slabs holds the memory of what the exchange creates for every order.
type slabs struct {
	orders    slab[order]
	received  slab[Received]
	recv      slab[RecvLine]
	order     slab[OrderLine]
	send      slab[SendLine]
	exposure  slab[ExposureLine]
	qty       slab[market.Qty]
	clientIDs slab[market.ClOrdID]
	ids       strings.Builder
}

// id returns prefix and kind followed by n.
func (s *slabs) id(prefix, kind string, n uint64) string {
	var room [20]byte
	digits := strconv.AppendUint(room[:0], n, 10)
	size := len(prefix) + len(kind) + len(digits)
	if s.ids.Cap()-s.ids.Len() < size {
		s.ids.Reset()
		s.ids.Grow(slabSize * size)
	}
	s.ids.WriteString(prefix)
	s.ids.WriteString(kind)
	s.ids.Write(digits)
	return s.ids.String()[s.ids.Len()-size:]
}
