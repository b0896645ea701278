package portfolio

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/ops/harness"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// checker holds the state of the exchange at one line of the ledger.
type checker struct {
	*Run
	Result
	accounts []*account
	orders   map[string]*order // by the exchange's order ID
	marks    map[market.Symbol]*sim.MarkLine
	lowest   map[market.Symbol]market.Price // trade or bid so far
}

type account struct {
	Account
	name      market.Account
	positions []*position
	cash      float64
	keys      map[harness.Origin]*order
	traded    []time.Time // when its orders in Symbol were accepted, from Start to End
	begun     int         // number of Faults that have begun
	reduced   time.Time   // when its loss was first above daily_loss_reduce; zero if never
	overLimit time.Time   // since when its loss has been above daily_loss_reduce; zero if it is not
}

// attributed reports whether the account's owner at a time had all its earlier orders.
func (a *account) attributed(at time.Time) bool { return a.Book != nil && a.whileWhole(at).Equal(at) }

// whileWhole limits a time to that of the first takeover without a copy.
func (a *account) whileWhole(at time.Time) time.Time {
	if !a.Rebuilt.IsZero() && at.After(a.Rebuilt) {
		return a.Rebuilt
	}
	return at
}

// position is the position and the open orders of one strategy in one symbol.
type position struct {
	harness.Holding
	qty         market.Qty
	open, stops map[market.Side]market.Qty // open includes stops
	gaps        []gap
	states      []state // after each fill, starting with a flat one
}

type order struct {
	*sim.OrderLine // the latest
	account        *account
	position       *position
	guards         bool // it is a stop, or has taken the place of one
}

func newChecker(r *Run) *checker {
	c := &checker{Run: r, orders: map[string]*order{}, marks: map[market.Symbol]*sim.MarkLine{}, lowest: map[market.Symbol]market.Price{}}
	for _, name := range slices.Sorted(maps.Keys(r.Accounts)) {
		a := &account{Account: r.Accounts[name], name: name, keys: map[harness.Origin]*order{}}
		a.Faults = slices.SortedFunc(slices.Values(a.Faults), func(x, y Fault) int { return x.From.Compare(y.From) })
		c.accounts = append(c.accounts, a)
	}
	return c
}

// Expected returns the Holdings, Costs and Stops that the book of one of the run's accounts must have,
// computed from the ledger. It takes only the Origins of the orders from the account's own book.
func (r *Run) Expected(name market.Account) *harness.Book {
	c := newChecker(r)
	c.replay()
	b := &harness.Book{
		Holdings: map[harness.Holding]market.Qty{}, Costs: map[harness.Holding]harness.Cost{}, Stops: map[harness.Holding][]harness.Stop{},
	}
	for _, o := range slices.SortedFunc(maps.Values(c.orders), func(x, y *order) int { return cmp.Compare(x.N, y.N) }) {
		if o.Account != name {
			continue
		}
		h, s := o.position.Holding, o.position.latest()
		b.Holdings[h] = s.qty
		b.Costs[h] = harness.Cost{Avg: market.Price(math.Round(s.avg * float64(market.Unit))), Realised: s.realised}
		if o.Type == market.Stop && o.Leaves > 0 {
			b.Stops[h] = append(b.Stops[h], harness.Stop{ID: o.Cl0, Side: o.Side.String(), Qty: o.Leaves})
		}
	}
	return b
}

func timeOf(line sim.Line) time.Time { return time.Unix(0, line.At().T) }

func (c *checker) replay() {
	for _, line := range c.Ledger.Lines {
		c.countProtected(timeOf(line))
		switch l := line.(type) {
		case *sim.OrderLine:
			c.orderChanged(l)
		case *sim.TradeLine:
			c.notePrice(l.Sym, l.Px)
			for _, party := range []*sim.Party{l.Buy, l.Sell} {
				if party != nil {
					c.fill(l, party.OID, l.Qty, l.Px)
				}
			}
		case *sim.CorrectionLine:
			c.fill(l, l.OID, -l.OldQty, l.OldPx)
			c.fill(l, l.OID, l.Qty, l.Px)
		case *sim.MarkLine:
			c.marks[l.Sym] = l
			c.notePrice(l.Sym, l.Bid)
			c.watchLosses(timeOf(l))
		}
	}
}

func (c *checker) notePrice(symbol market.Symbol, price market.Price) {
	if price > 0 {
		c.lowest[symbol] = min(price, cmp.Or(c.lowest[symbol], price))
	}
}

func (c *checker) fill(line sim.Line, id string, qty market.Qty, price market.Price) {
	if o := c.orders[id]; o != nil {
		qty *= market.Qty(o.Side.Sign())
		o.position.qty += qty
		o.position.states = append(o.position.states, o.position.latest().after(timeOf(line), o, qty, price))
		o.account.cash -= value(qty, price)
		o.position.trackGap(line)
	}
}

func (c *checker) orderChanged(l *sim.OrderLine) {
	o, grown := c.orders[l.OID], l.Leaves
	if o != nil {
		c.checkCancel(o, l)
		c.checkKept(o, l)
		grown -= o.Leaves
	} else if o = c.accept(l); o == nil {
		return
	}
	o.OrderLine = l
	o.position.open[l.Side] += grown
	if l.Type == market.Stop {
		o.position.stops[l.Side] += grown
	}
	o.position.trackGap(l)
	if grown > 0 {
		c.checkLimits(o)
		c.checkLossLimit(o)
	}
}

// accept registers a new order. It returns nil if the order belongs to none of the run's accounts.
func (c *checker) accept(l *sim.OrderLine) *order {
	i := slices.IndexFunc(c.accounts, func(a *account) bool { return a.name == l.Account })
	if i < 0 {
		return nil
	}
	a := c.accounts[i]
	var origin harness.Origin
	if a.Book != nil {
		origin = a.Book.Origins[l.Cl0]
	}
	o := &order{OrderLine: l, account: a, position: a.position(harness.Holding{Strategy: origin.Strategy, Symbol: l.Sym})}
	switch previous := a.keys[origin]; {
	case previous == nil || origin.Key == "" || !a.attributed(timeOf(l)):
		o.guards = l.Type == market.Stop
	case previous.restoredBy(l), previous.enlargedBy(l):
		o.guards = true
	default:
		c.find(RuleKeys, l.N, "%s/%s: orders %s and %s have the same key", a.name, origin.Strategy, previous.Cl0, l.Cl0)
	}
	c.orders[l.OID], a.keys[origin] = o, o
	if at := timeOf(l); l.Sym == Symbol && at.After(c.Start) && at.Before(c.End) {
		a.traded = append(a.traded, at)
	}
	return o
}

func (a *account) position(h harness.Holding) *position {
	if i := slices.IndexFunc(a.positions, func(p *position) bool { return p.Holding == h }); i >= 0 {
		return a.positions[i]
	}
	p := &position{Holding: h, open: map[market.Side]market.Qty{}, stops: map[market.Side]market.Qty{}, states: []state{{}}}
	a.positions = append(a.positions, p)
	return p
}

func units(qty market.Qty) float64 { return float64(qty) / float64(market.Unit) }

// value returns qty times price. Prices have the same scale as quantities.
func value(qty market.Qty, price market.Price) float64 { return units(qty) * units(market.Qty(price)) }
