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
	reports    slab.Slab[Report]
	received   slab.Slab[Received]
	deliveries slab.Slab[Deliver]
	recv       slab.Slab[RecvLine]
	order      slab.Slab[OrderLine]
	send       slab.Slab[SendLine]
	exposure   slab.Slab[ExposureLine]
	qty        slab.Slab[market.Qty]
	clientIDs  slab.Slab[market.ClOrdID]
	ids        strings.Builder

	orderID, execID serialID
}

// id returns prefix and kind followed by n. last is the previous ID of that kind.
func (s *slabs) id(last *serialID, prefix, kind string, n uint64) string {
	id := last.advance(prefix, kind, n)
	if s.ids.Cap()-s.ids.Len() < len(id) {
		s.ids.Reset()
		s.ids.Grow(32 * len(id))
	}
	s.ids.Write(id)
	return s.ids.String()[s.ids.Len()-len(id):]
}

// serialID formats IDs that end in a number. Most differ from the previous one in the last digit only.
type serialID struct {
	prefix string
	n      uint64
	text   []byte
}

func (s *serialID) advance(prefix, kind string, n uint64) []byte {
	if len(s.text) > 0 && n == s.n+1 && n%10 != 0 && prefix == s.prefix {
		s.text[len(s.text)-1]++
	} else {
		s.prefix, s.text = prefix, strconv.AppendUint(append(append(s.text[:0], prefix...), kind...), n, 10)
	}
	s.n = n
	return s.text
}
