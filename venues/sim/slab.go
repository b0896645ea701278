package sim

import (
	"strconv"
	"strings"

	"github.com/failshut/failshut/internal/util/slab"
	"github.com/failshut/failshut/market"
)

// slabs holds the memory of what the exchange creates for every order.
type slabs struct {
	orders     slab.Slab[order]
	arrivals   slab.Slab[arrival]
	received   slab.Slab[Received]
	deliveries slab.Slab[Deliver]
	recv       slab.Slab[RecvLine]
	order      slab.Slab[OrderLine]
	send       slab.Slab[SendLine]
	exposure   slab.Slab[ExposureLine]
	qty        slab.Slab[market.Qty]
	clientIDs  slab.Slab[market.ClOrdID]
	ids        strings.Builder
}

// id returns prefix and kind followed by n.
func (s *slabs) id(prefix, kind string, n uint64) string {
	var room [64]byte
	id := strconv.AppendUint(append(append(room[:0], prefix...), kind...), n, 10)
	size := len(id)
	if s.ids.Cap()-s.ids.Len() < size {
		s.ids.Reset()
		s.ids.Grow(32 * size)
	}
	s.ids.Write(id)
	return s.ids.String()[s.ids.Len()-size:]
}
