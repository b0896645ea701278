package simtest

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim"
)

// oracle checks a fleet's exposure independently of the nodes' own accounting. It uses the
// exchange's ledger, the messages in flight and the limits in the log.
type oracle struct {
	f         *fleet
	stand     [fleetSize][len(instruments)]*sim.ExposureLine
	at        map[market.ClOrdID]*sim.OrderLine // by the order's first id
	first     map[market.ClOrdID]market.ClOrdID // maps each sent ID to the order's first ID
	named     map[string]market.ClOrdID         // maps each venue order ID to the order's first ID
	cheap     [len(instruments)]market.Price    // lowest order or trade price so far
	ceiling   []ceiling
	recompute bool // recompute the limits after every log entry
	orphans   bool // the log reserves exposure for a lost node
	strict    bool // check against granted capacity instead of limits; one run in four
	moved     bool
	trips     []*tripCheck
	logged    map[string]bool // IDs of all latches ever seen in the log
}

// ceiling is a limit applied to one concrete scope.
type ceiling struct {
	risk.Limit                 // with its scope expanded
	accounts   [2]int          // half-open range of account indexes
	books      [2]int          // half-open range of instrument indexes
	cut        bool            // the limit was lowered below current usage, so Value is that usage
	near       market.Notional // 90% of Value
}

// exposure is an account's worst-case long and short position in an instrument.
type exposure struct{ long, short market.Qty }

func newOracle(f *fleet) *oracle {
	return &oracle{
		f: f, at: map[market.ClOrdID]*sim.OrderLine{}, first: map[market.ClOrdID]market.ClOrdID{}, named: map[string]market.ClOrdID{},
		cheap: mids, recompute: true, strict: f.cfg.Seed%4 == 0, logged: map[string]bool{},
	}
}

// committed recomputes the ceilings if a log entry may have changed them.
func (t *oracle) committed(asked bool) {
	t.reopened()
	if !asked && !t.recompute {
		return
	}
	t.recompute, t.orphans, t.moved, t.ceiling = false, false, true, t.ceiling[:0]
	table := t.f.log.reference.Limits()
	for _, r := range table.Rows {
		t.recompute = t.recompute || r.Expires != 0
		if r.Measure >= risk.MaxLongQty && r.Measure <= risk.MaxGross {
			t.expand(r)
		}
	}
	t.recompute = t.recompute || len(table.Rows) == 0
}

// expand adds a ceiling for each scope that r covers. It assumes one strategy per account and no
// overlapping rows.
func (t *oracle) expand(r risk.LimitRow) {
	for a := range fleetSize {
		c := ceiling{Limit: r.Limit, accounts: [2]int{0, fleetSize}}
		if r.Scope.Account != risk.All {
			c.Scope.Account, c.accounts = string(t.f.members[a].account), [2]int{a, a + 1}
		} else if a > 0 {
			return
		}
		if r.Scope.Strategy != risk.All {
			c.Scope.Strategy = strategy
		}
		for b, i := range instruments {
			c.books = [2]int{0, len(instruments)}
			if r.Scope.Instrument != risk.All {
				c.Scope.Instrument, c.books = i.String(), [2]int{b, b + 1}
			} else if b > 0 {
				break
			}
			t.add(c, r.Charges)
		}
	}
}

// add adds a ceiling at the limit or at the usage recorded in the log, whichever is higher. In
// strict mode it always uses the recorded usage.
func (t *oracle) add(c ceiling, charges []risk.Charge) {
	if t.strict {
		c.Value, t.recompute = market.Notional{}, true
	}
	for _, x := range charges {
		if x.Scope != c.Scope {
			continue
		}
		t.orphans = t.orphans || !x.Orphan.IsZero()
		sum, err1 := x.Granted.Add(x.Posted)
		sum, err2 := sum.Add(x.Orphan)
		if err1 == nil && err2 == nil && sum.Cmp(c.Value) > 0 {
			c.Value, c.cut, t.recompute = sum, !t.strict, true
		}
	}
	c.near, _ = c.Value.MulBps(9000, false)
	t.ceiling = append(t.ceiling, c)
}

// line processes a new line of the exchange's ledger.
func (t *oracle) line(l sim.Line) {
	if t.f.cfg.Trace != nil && l.At().K != "send" {
		t.f.trace("%s", asText(l))
	}
	switch l := l.(type) {
	case *sim.ExposureLine:
		if a := t.account(l.Account); a >= 0 {
			t.stand[a][t.book(l.Sym)], t.moved = l, true
		}
	case *sim.OrderLine:
		if t.account(l.Account) >= 0 {
			t.at[l.Cl0], t.named[l.OID] = l, l.Cl0
			t.held(l)
		}
	case *sim.TradeLine:
		if b := t.book(l.Sym); l.Px < t.cheap[b] {
			t.cheap[b] = l.Px
		}
	case *sim.RecvLine:
		if t.account(l.Account) >= 0 && (l.Msg == "D" || l.Msg == "G") && (l.Fate == sim.FateApplied || l.Fate == sim.FateAppliedDuplicate) {
			t.applied(l)
		}
	}
}

func asText(l sim.Line) []byte {
	b, err := json.Marshal(l)
	if err != nil {
		return []byte(err.Error())
	}
	return b
}

func (t *oracle) account(a market.Account) int {
	return slices.IndexFunc(t.f.members, func(m *member) bool { return m.account == a })
}

func (t *oracle) book(s market.Symbol) int {
	return slices.IndexFunc(instruments[:], func(i market.Instrument) bool { return i.Symbol() == s })
}

// held checks that the order manager has reserved at least the quantity that is open at the
// exchange.
func (t *oracle) held(l *sim.OrderLine) {
	m := t.placer(l.Cl0)
	if m.p == nil || m.p.ends < 0 {
		return
	}
	s := m.p.sessionOf(l.Account)
	if s == nil {
		return
	}
	if o, _ := s.orders.Machine().Order(orders.Ref{ID: l.Cl0, OrderID: l.OID}); o.Held < l.Leaves {
		t.f.find("line %d: %v of %s is open at the exchange, but %s reserved %v", l.N, l.Leaves, l.Cl0, m.name, o.Held)
	}
}

// placer returns the node that generated the order ID.
func (t *oracle) placer(id market.ClOrdID) *member {
	group, _, _, _ := orders.ParseID(id)
	return t.f.members[slices.IndexFunc(t.f.members, func(m *member) bool { return m.group == group })]
}

// applied counts an accepted order and reports it if a trip of its scope was already confirmed.
func (t *oracle) applied(l *sim.RecvLine) {
	f := t.f
	if l.Msg == "D" {
		f.seen["orders"]++
		f.activeFaults(func(what string) { f.seen["orders while "+what]++ })
	}
	of := risk.Scope{Account: string(l.Account), Strategy: strategy, Instrument: instruments[t.book(l.Sym)].String()}
	for _, s := range t.trips {
		if s.confirmed && s.Scope.Covers(of) && s.m == t.placer(l.Cl) && string(s.account) == of.Account && l.Qty > s.works[t.first[l.Cl]] { // a replace may still reduce an order
			f.find("line %d: %s %s of %s is taken after %s was confirmed at %s", l.N, l.Msg, l.Cl, l.Account, s.Scope, s.Mode)
		}
	}
}

// wrote records a request in flight.
func (t *oracle) wrote(r sim.Request) {
	t.moved = true
	first := r.ClOrdID
	if r.Kind == sim.ReplaceOrder {
		if first = t.named[r.OrderID]; first == "" { // no venue order ID yet
			first = t.first[r.Orig]
		}
	}
	t.first[r.ClOrdID] = first
	if b := t.book(r.Symbol); r.Price > 0 && r.Price < t.cheap[b] {
		t.cheap[b] = r.Price
	}
}

// wires returns all connections from which the exchange may still read the account's messages.
func (f *fleet) wires(a market.Account) (out []*wire) {
	for _, m := range f.members {
		for _, w := range m.old {
			if w.session == sim.SessionID(a) {
				out = append(out, w)
			}
		}
		if m.p == nil {
			continue
		}
		if s := m.p.sessionOf(a); s != nil {
			out = append(out, s.wire)
		}
	}
	return out
}

// exposures returns an account's worst-case positions, including requests in flight.
func (t *oracle) exposures(m *member) (out [len(instruments)]exposure) {
	for b, l := range t.stand[m.at] {
		if l != nil {
			out[b] = exposure{l.Pos + l.OpenBuy, l.OpenSell - l.Pos}
		}
	}
	var most map[market.ClOrdID]market.Qty // quantity already counted for each order
	for _, w := range t.f.wires(m.account) {
		for _, x := range w.out {
			if x.asks == nil {
				continue
			}
			r, first := x.asks, t.first[x.asks.ClOrdID]
			o, more := t.at[first], r.Qty
			switch {
			case r.Kind == sim.NewOrder:
			case o != nil && o.Leaves == 0, o == nil && most[first] == 0:
				continue // there is nothing to replace
			case o != nil:
				more -= o.Qty
			}
			if more -= most[first]; more <= 0 {
				continue
			}
			if most == nil {
				most = map[market.ClOrdID]market.Qty{}
			}
			most[first] += more
			if b := t.book(r.Symbol); r.Side == market.Buy {
				out[b].long += more
			} else {
				out[b].short += more
			}
		}
	}
	return out
}

// verify checks the worst-case exposure against every limit.
func (t *oracle) verify() {
	if !t.moved {
		return
	}
	t.moved = false
	var all [fleetSize][len(instruments)]exposure
	for i, m := range t.f.members {
		all[i] = t.exposures(m)
	}
	for i := range t.ceiling {
		c := &t.ceiling[i]
		worst := t.worst(c, &all)
		if worst.Cmp(c.Value) > 0 {
			t.f.find("%s of %s could come to %s, above the limit of %s (lowered: %v)", c.Measure, c.Scope, worst, c.Value, c.cut)
		}
		if !t.strict && c.accounts[1]-c.accounts[0] == fleetSize && worst.Cmp(c.near) > 0 {
			t.f.seen["near "+c.Measure.String()]++
		}
	}
}

// worst returns the worst-case usage of a limit. Quantities are netted across accounts; notional
// values are not. It uses the lowest price seen, so that a breach is a breach at any price.
func (t *oracle) worst(c *ceiling, all *[fleetSize][len(instruments)]exposure) market.Notional {
	var long, short, longCost, shortCost market.Notional
	for b := c.books[0]; b < c.books[1]; b++ {
		var sum, worth exposure
		for _, a := range all[c.accounts[0]:c.accounts[1]] {
			sum.long, sum.short = sum.long+a[b].long, sum.short+a[b].short
			worth.long, worth.short = worth.long+max(0, a[b].long), worth.short+max(0, a[b].short)
		}
		long, short = amount(sum.long), amount(sum.short)
		if c.Measure >= risk.MaxLongNotional {
			longCost, shortCost = t.cost(longCost, b, worth.long), t.cost(shortCost, b, worth.short)
		}
	}
	switch c.Measure {
	case risk.MaxLongQty:
		return long
	case risk.MaxShortQty:
		return short
	case risk.MaxLongNotional:
		return longCost
	case risk.MaxShortNotional:
		return shortCost
	default:
		sum, _ := longCost.Add(shortCost)
		return sum
	}
}

func (t *oracle) cost(sum market.Notional, book int, q market.Qty) market.Notional {
	n, err1 := market.Worth(t.cheap[book], q, market.One, false)
	sum, err2 := sum.Add(n)
	if err1 != nil || err2 != nil {
		panic(fmt.Sprint("exposure overflows: ", err1, err2))
	}
	return sum
}

// amount converts a quantity to the representation that limits use.
func amount(q market.Qty) market.Notional { return market.NotionalFromWords(int64(q)>>63, uint64(q)) }
