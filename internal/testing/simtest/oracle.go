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

// truth is the judge of a fleet. It knows what the exchange wrote into its ledger, what is on the way there, and the limits that the log
// has. It asks no node, and believes none.
type truth struct {
	f       *fleet
	stand   [fleetSize][len(instruments)]*sim.ExposureLine
	at      map[market.ClOrdID]*sim.OrderLine // by the order's first id
	first   map[market.ClOrdID]market.ClOrdID // of every id that left, that of its order
	named   map[string]market.ClOrdID         // the same of the exchange's own names
	cheap   [len(instruments)]market.Price    // the least that anything was ordered or traded at
	ceiling []ceiling
	look    bool // the limits may change with any entry
	orphans bool // the log charges what a lost node may have left
	strict  bool // in one run of four
	moved   bool
	shuts   []*shut
	logged  map[string]bool // ids of latches that the log has had
}

// ceiling is one limit, in one scope that it holds for.
type ceiling struct {
	risk.Limit                 // its scope is the one that is charged
	accounts   [2]int          // from, to
	books      [2]int          // instruments, from and to
	cut        bool            // it is below what the log still charges there: no more than that may arise
	near       market.Notional // nine tenths of it
}

// reach is how far an account could still get in an instrument.
type reach struct{ long, short market.Qty }

func newTruth(f *fleet) *truth {
	return &truth{
		f: f, at: map[market.ClOrdID]*sim.OrderLine{}, first: map[market.ClOrdID]market.ClOrdID{}, named: map[string]market.ClOrdID{},
		cheap: mids, look: true, strict: f.cfg.Seed%4 == 0, logged: map[string]bool{},
	}
}

// committed looks at the limits again where an entry may have changed them.
func (t *truth) committed(asked bool) {
	t.reopened()
	if !asked && !t.look {
		return
	}
	t.look, t.orphans, t.moved, t.ceiling = false, false, true, t.ceiling[:0]
	table := t.f.log.witness.Limits()
	for _, r := range table.Rows {
		t.look = t.look || r.Expires != 0
		if r.Measure >= risk.MaxLongQty && r.Measure <= risk.MaxGross {
			t.holds(r)
		}
	}
	t.look = t.look || len(table.Rows) == 0
}

// holds notes every scope that a row holds for. Each account has one strategy here, and no two rows hold for one scope.
func (t *truth) holds(r risk.LimitRow) {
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

// add takes a limit at its value, or at what the log still charges where it was cut below that. Under a strict judge it is always what the
// log charges: nobody may use more than that, however far the limit is.
func (t *truth) add(c ceiling, charges []risk.Charge) {
	if t.strict {
		c.Value, t.look = market.Notional{}, true
	}
	for _, x := range charges {
		if x.Scope != c.Scope {
			continue
		}
		t.orphans = t.orphans || !x.Orphan.IsZero()
		sum, err1 := x.Granted.Add(x.Posted)
		sum, err2 := sum.Add(x.Orphan)
		if err1 == nil && err2 == nil && sum.Cmp(c.Value) > 0 {
			c.Value, c.cut, t.look = sum, !t.strict, true
		}
	}
	c.near, _ = c.Value.MulBps(9000, false)
	t.ceiling = append(t.ceiling, c)
}

// line sees every line of the exchange's ledger.
func (t *truth) line(l sim.Line) {
	if t.f.cfg.Trace != nil && l.At().K != "send" {
		t.f.tell("%s", asText(l))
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

func (t *truth) account(a market.Account) int {
	return slices.IndexFunc(t.f.members, func(m *member) bool { return m.account == a })
}

func (t *truth) book(s market.Symbol) int {
	return slices.IndexFunc(instruments[:], func(i market.Instrument) bool { return i.Symbol() == s })
}

// held compares what works at the exchange with what the owner of the account holds, whenever it changes.
func (t *truth) held(l *sim.OrderLine) {
	m := t.placer(l.Cl0)
	if m.p == nil || m.p.ends < 0 {
		return
	}
	s := m.p.seat(l.Account)
	if s == nil {
		return
	}
	if o, _ := s.orders.Machine().Order(orders.Ref{ID: l.Cl0, OrderID: l.OID}); o.Held < l.Leaves {
		t.f.find("line %d: %v of %s work at the exchange, and %s holds %v", l.N, l.Leaves, l.Cl0, m.name, o.Held)
	}
}

// placer is the node whose journal an id is of.
func (t *truth) placer(id market.ClOrdID) *member {
	group, _, _, _ := orders.ParseID(id)
	return t.f.members[slices.IndexFunc(t.f.members, func(m *member) bool { return m.group == group })]
}

// applied counts an order that the exchange took, and finds one that came after its scope was confirmed shut.
func (t *truth) applied(l *sim.RecvLine) {
	f := t.f
	if l.Msg == "D" {
		f.seen["orders"]++
		f.troubles(func(what string) { f.seen["orders while "+what]++ })
	}
	of := risk.Scope{Account: string(l.Account), Strategy: strategy, Instrument: instruments[t.book(l.Sym)].String()}
	for _, s := range t.shuts {
		if s.confirmed && s.Scope.Covers(of) && s.m == t.placer(l.Cl) && string(s.account) == of.Account && l.Qty > s.works[t.first[l.Cl]] { // other terms may lower what worked
			f.find("line %d: %s %s of %s is taken after %s was confirmed at %s", l.N, l.Msg, l.Cl, l.Account, s.Scope, s.Mode)
		}
	}
}

// wrote notes what is on its way.
func (t *truth) wrote(r sim.Request) {
	t.moved = true
	first := r.ClOrdID
	if r.Kind == sim.ReplaceOrder {
		if first = t.named[r.OrderID]; first == "" { // the exchange has not named it yet
			first = t.first[r.Orig]
		}
	}
	t.first[r.ClOrdID] = first
	if b := t.book(r.Symbol); r.Price > 0 && r.Price < t.cheap[b] {
		t.cheap[b] = r.Price
	}
}

// wires are all connections on which the exchange may yet read something of an account.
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
		if s := m.p.seat(a); s != nil {
			out = append(out, s.wire)
		}
	}
	return out
}

// reaches is what the ledger says of an account, and what the exchange has yet to read of it at its worst.
func (t *truth) reaches(m *member) (out [len(instruments)]reach) {
	for b, l := range t.stand[m.at] {
		if l != nil {
			out[b] = reach{l.Pos + l.OpenBuy, l.OpenSell - l.Pos}
		}
	}
	var most map[market.ClOrdID]market.Qty // of orders with more than one request under way, how much was counted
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

// judge holds what could still arise against every limit.
func (t *truth) judge() {
	if !t.moved {
		return
	}
	t.moved = false
	var all [fleetSize][len(instruments)]reach
	for i, m := range t.f.members {
		all[i] = t.reaches(m)
	}
	for i := range t.ceiling {
		c := &t.ceiling[i]
		worst := t.worst(c, &all)
		if worst.Cmp(c.Value) > 0 {
			t.f.find("%s of %s could come to %s, and is %s (cut: %v)", c.Measure, c.Scope, worst, c.Value, c.cut)
		}
		if !t.strict && c.accounts[1]-c.accounts[0] == fleetSize && worst.Cmp(c.near) > 0 {
			t.f.seen["near "+c.Measure.String()]++
		}
	}
}

// worst is the worst case of a limit: quantities net of positions, money without netting between books, each unit at the least price there was.
func (t *truth) worst(c *ceiling, all *[fleetSize][len(instruments)]reach) market.Notional {
	var long, short, longCost, shortCost market.Notional
	for b := c.books[0]; b < c.books[1]; b++ {
		var sum, worth reach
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

func (t *truth) cost(sum market.Notional, book int, q market.Qty) market.Notional {
	n, err1 := market.Worth(t.cheap[book], q, market.One, false)
	sum, err2 := sum.Add(n)
	if err1 != nil || err2 != nil {
		panic(fmt.Sprint("a sum of a fleet leaves its range: ", err1, err2))
	}
	return sum
}

// amount is a quantity as a limit says it.
func amount(q market.Qty) market.Notional { return market.NotionalFromWords(int64(q)>>63, uint64(q)) }
