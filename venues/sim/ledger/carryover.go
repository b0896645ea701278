package ledger

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// carriedOrders is how many finished orders a Carryover holds, besides those that were open.
const carriedOrders = 1000

// ReadCarryover reads the simulated exchange's audit log, complete or not, and returns the state of
// the given sessions' accounts at its end. Orders that were still open are returned as cancelled.
// An empty log gives the zero Carryover.
//
// The cumulative result reports whether the positions include those of earlier runs. It is false
// for an empty log and for format version 1; the caller must then add the positions of the previous
// log.
func ReadCarryover(r io.Reader) (c sim.Carryover, cumulative bool, err error) {
	s := accountState{positions: map[market.Account]map[market.Symbol]market.Qty{}, orders: map[string]sim.OrderLine{}}
	lines := bufio.NewReaderSize(r, 1<<16)
	for n := 1; ; n++ {
		b, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) && n == 1 {
			return c, false, nil
		}
		if errors.Is(err, io.EOF) { // no message was sent about a torn last line
			return s.carryover(), s.cumulative, nil
		}
		if err != nil {
			return c, false, err
		}
		if err := s.apply(b, n); err != nil {
			return c, false, fmt.Errorf("%w: line %d: %w", ErrBadLine, n, err)
		}
	}
}

// accountState is the state of the sessions' accounts after some lines of a ledger.
type accountState struct {
	cumulative bool
	positions  map[market.Account]map[market.Symbol]market.Qty
	orders     map[string]sim.OrderLine // by OID; N is the rank of the order's last change
	changes    uint64
}

// apply takes line n. Most of a ledger is background flow, which is skipped without decoding.
func (s *accountState) apply(b []byte, n int) error {
	if head := `{"n":"` + strconv.Itoa(n) + `"`; !bytes.HasPrefix(b, []byte(head)) {
		return fmt.Errorf("the ledger line starts with %.20q, want %s", b, head)
	}
	has := func(text string) bool { return bytes.Contains(b, []byte(text)) }
	if wanted := n == 1 || has(`"k":"exposure"`) || has(`"k":"order"`) && !has(`"account":"flow`); !wanted {
		return nil
	}
	line, err := decode(b)
	switch l := line.(type) {
	case *sim.OpenLine:
		s.cumulative = l.V > 1
		if l.Carried != nil {
			maps.Copy(s.positions, l.Carried.Positions)
			for _, o := range l.Carried.Orders {
				s.update(o)
			}
		}
	case *sim.ExposureLine:
		if s.positions[l.Account] == nil {
			s.positions[l.Account] = map[market.Symbol]market.Qty{}
		}
		s.positions[l.Account][l.Sym] = l.Pos
	case *sim.OrderLine:
		s.update(*l)
	}
	return err
}

func (s *accountState) update(o sim.OrderLine) {
	s.changes++
	o.N = s.changes
	s.orders[o.OID] = o
	if s.changes%(16*carriedOrders) == 0 {
		s.prune()
	}
}

func (s *accountState) sorted() []sim.OrderLine {
	return slices.SortedFunc(maps.Values(s.orders), func(a, b sim.OrderLine) int { return cmp.Compare(a.N, b.N) })
}

// prune drops all but the most recently finished orders.
func (s *accountState) prune() {
	finished := slices.DeleteFunc(s.sorted(), func(o sim.OrderLine) bool { return o.Status.Open() })
	for _, o := range finished[:max(0, len(finished)-carriedOrders)] {
		delete(s.orders, o.OID)
	}
}

func (s *accountState) carryover() sim.Carryover {
	s.prune()
	c := sim.Carryover{Positions: s.positions, Orders: s.sorted()}
	for i := range c.Orders {
		if o := &c.Orders[i]; o.Status.Open() {
			o.Status, o.Leaves, o.Why = sim.StatusCancelled, 0, "restart"
		}
	}
	return c
}
