package ledger

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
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

// ReadCarryover reads the simulated exchange's audit log, complete, trimmed or torn, and returns the
// state of the sessions' accounts at its end. Orders that were still open are returned as
// cancelled. An empty log gives the zero Carryover.
//
// The cumulative result reports whether the positions include those of earlier runs. It is false
// for an empty log and for format version 1; the caller must then add the positions of the previous
// log.
func ReadCarryover(r io.Reader) (c sim.Carryover, cumulative bool, err error) {
	s := newAccountState()
	lines := bufio.NewReaderSize(r, 1<<16)
	for n := 1; ; n++ {
		b, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) && n == 1 {
			return c, false, nil
		}
		if errors.Is(err, io.EOF) { // no message was sent about a torn last line
			return s.carryover(), s.version > 1, nil
		}
		if err != nil {
			return c, false, err
		}
		if err := s.apply(b); err != nil {
			return c, false, fmt.Errorf("%w: line %d: %w", ErrBadLine, n, err)
		}
	}
}

// accountState is the state of the sessions' accounts after some lines of a ledger.
type accountState struct {
	version   int // format of the ledger
	lines     int // number of the last line
	positions map[market.Account]map[market.Symbol]market.Qty
	proceeds  map[market.Account]market.Notional // nil if no account has cash
	orders    map[string]sim.OrderLine           // by OID; N is the rank of the order's last change
	changes   uint64
}

func newAccountState() accountState {
	return accountState{positions: map[market.Account]map[market.Symbol]market.Qty{}, orders: map[string]sim.OrderLine{}}
}

// apply takes the next line. Most of a ledger is background flow, which is skipped without decoding.
func (s *accountState) apply(b []byte) error {
	if bytes.HasPrefix(b, []byte(trimPrefix)) {
		var t trimLine
		err := json.Unmarshal(b, &t)
		*s = newAccountState()
		s.version, s.lines = t.V, t.Lines
		s.inherit(t.State)
		return err
	}
	s.lines++
	if head := `{"n":"` + strconv.Itoa(s.lines) + `"`; !bytes.HasPrefix(b, []byte(head)) {
		return fmt.Errorf("the ledger line starts with %.20q, want %s", b, head)
	}
	if s.lines > 1 && !changesAccount(b) {
		return nil
	}
	return s.decodeLine(b)
}

// changesAccount reports whether a line changes a position or an order of a session's account.
func changesAccount(b []byte) bool {
	has := func(text string) bool { return bytes.Contains(b, []byte(text)) }
	return has(`"k":"exposure"`) || has(`"k":"order"`) && !has(`"account":"flow`)
}

func (s *accountState) decodeLine(b []byte) error {
	line, err := decode(b)
	switch l := line.(type) {
	case *sim.OpenLine:
		s.version = l.V
		if l.Carried != nil {
			s.inherit(*l.Carried)
		}
	case *sim.ExposureLine:
		if s.positions[l.Account] == nil {
			s.positions[l.Account] = map[market.Symbol]market.Qty{}
		}
		s.positions[l.Account][l.Sym] = l.Pos
		if l.Proceeds != nil {
			s.setProceeds(l.Account, *l.Proceeds)
		}
	case *sim.OrderLine:
		s.update(*l)
	}
	return err
}

func (s *accountState) inherit(c sim.Carryover) {
	maps.Copy(s.positions, c.Positions)
	for a, amount := range c.Proceeds {
		s.setProceeds(a, amount)
	}
	for _, o := range c.Orders {
		s.update(o)
	}
}

func (s *accountState) setProceeds(a market.Account, amount market.Notional) {
	if s.proceeds == nil {
		s.proceeds = map[market.Account]market.Notional{}
	}
	s.proceeds[a] = amount
}

func (s *accountState) update(o sim.OrderLine) {
	s.changes++
	o.N = s.changes
	s.orders[o.OID] = o
	if s.changes%(16*carriedOrders) == 0 {
		s.prune()
	}
}

// recent returns the open orders and the most recently finished ones, oldest first.
func (s *accountState) recent() []sim.OrderLine {
	var kept []sim.OrderLine
	finished := 0
	for _, o := range slices.SortedFunc(maps.Values(s.orders), func(a, b sim.OrderLine) int { return cmp.Compare(b.N, a.N) }) {
		if !o.Status.Open() {
			finished++
		}
		if o.Status.Open() || finished <= carriedOrders {
			kept = append(kept, o)
		}
	}
	slices.Reverse(kept)
	return kept
}

// prune drops all but the recent orders.
func (s *accountState) prune() {
	kept := s.recent()
	clear(s.orders)
	for _, o := range kept {
		s.orders[o.OID] = o
	}
}

func (s *accountState) carryover() sim.Carryover {
	c := sim.Carryover{Positions: s.positions, Orders: s.recent(), Proceeds: s.proceeds}
	for i := range c.Orders {
		if o := &c.Orders[i]; o.Status.Open() {
			o.Status, o.Leaves, o.Why = sim.StatusCancelled, 0, "restart"
		}
	}
	return c
}
