package blotter

import (
	"iter"

	"github.com/failshut/failshut/internal/util/keytable"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// Blotter tracks a strategy's open orders and positions from the order manager's events.
type Blotter struct {
	held       map[market.Instrument]*Holding
	contractOf func(market.Instrument) market.Contract
	byKey      keytable.Table[risk.Cause, *Working]
	open       openOrders // the entries of byKey, by age and by instrument
	// unclaimed are orders of an earlier run that nothing manages yet, oldest first.
	unclaimed      []risk.Cause
	cancelRejected map[risk.Cause]bool // UNKNOWN orders whose cancel was rejected
	// abandoned holds the open orders that the order manager has abandoned. It may be nil.
	abandoned map[risk.Cause]market.ClOrdID
	// changed holds the instruments that Equity must value again. It is nil until Equity is used.
	changed map[market.Instrument]bool

	history  *positionLog      // nil unless warm-up shows past positions
	recentOf market.Instrument // of the latest call of Position
	recent   *Holding          // held[recentOf]
}

// Recovered is what the order manager knows of a strategy at its start.
type Recovered struct {
	Positions  []Position     // before the executions
	Stocks     []orders.Stock // carried-forward positions: the same at full precision
	Executions []Execution
	Working    []Working
}

// New builds a blotter from s. contractOf returns the zero Contract for an instrument
// that is no longer configured.
func New(s Recovered, contractOf func(market.Instrument) market.Contract) *Blotter {
	b := &Blotter{
		held: map[market.Instrument]*Holding{}, contractOf: contractOf,
		byKey: keytable.New[risk.Cause, *Working](orderkey.Hash), cancelRejected: map[risk.Cause]bool{},
	}
	for _, p := range s.Positions {
		h := b.touch(p.Instrument)
		h.opening, h.earlierPnL, h.fees = market.Opened(p.Avg, p.Qty), p.Realised, p.Fees
		h.openingTime = p.Opened
		h.recompute()
	}
	for _, s := range s.Stocks {
		h := b.touch(s.Instrument)
		h.opening, h.fees = s.Inventory, s.Fees
		h.openingTime = s.Opened
		h.recompute()
	}
	for _, e := range s.Executions {
		b.touch(e.Instrument).execute(e)
		b.touch(e.Instrument).charge(e.Fee)
	}
	for _, w := range s.Working {
		b.Add(w)
		b.unclaimed = append(b.unclaimed, w.Key)
	}
	return b
}

// Restore replaces the contents of b, which must not have been used, with s.
func (b *Blotter) Restore(s Recovered) { *b = *New(s, b.contractOf) }

// Add records an order and reports whether it is new.
func (b *Blotter) Add(w Working) bool {
	if b.byKey.Get(w.Key) != nil {
		return false
	}
	b.byKey.Set(w.Key, b.open.add(&w))
	return true
}

// In returns the open orders in i, oldest first. The slice is valid until an order is added or
// removed.
func (b *Blotter) In(i market.Instrument) []*OpenOrder {
	if list := b.open.byInstrument.Get(i); list != nil {
		return *list
	}
	return nil
}

// All yields the open orders, oldest first. None may be removed meanwhile.
func (b *Blotter) All() iter.Seq[*Working] {
	return func(yield func(*Working) bool) {
		for o := b.open.oldest; o != nil && yield(&o.Working); {
			o = o.newer
		}
	}
}

// Remove deletes an order, invalidating any pointers to its entry.
func (b *Blotter) Remove(key risk.Cause) {
	if w := b.byKey.Get(key); w != nil {
		b.open.remove(w)
	}
	b.byKey.Delete(key)
	delete(b.cancelRejected, key)
}

// WorkingIn returns a copy of the open orders in i, oldest first.
func (b *Blotter) WorkingIn(i market.Instrument) []Working {
	var out []Working
	for _, w := range b.In(i) {
		out = append(out, w.Working)
	}
	return out
}

// Reduces reports whether w is no larger than the position that it closes.
func (b *Blotter) Reduces(w *Working) bool {
	return w.Leaves <= b.Position(w.Instrument)*market.Qty(-w.Side.Sign())
}

// Protects reports whether w is a stop order that only reduces a position.
func (b *Blotter) Protects(w *Working) bool { return w.StopPrice != 0 && b.Reduces(w) }

// Order returns the open order with the given key, or nil. The pointer is valid until that order is
// removed.
func (b *Blotter) Order(key risk.Cause) *Working { return b.byKey.Get(key) }
