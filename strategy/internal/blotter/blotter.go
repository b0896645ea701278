package blotter

import (
	"iter"
	"slices"

	"github.com/failshut/failshut/internal/util/keytable"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// blotter tracks a strategy's open orders and positions from the order manager's events.
type Blotter struct {
	held  map[market.Instrument]*Holding
	terms func(market.Instrument) market.Contract
	live  keytable.Table[risk.Cause, *Working]
	open  openOrders // the entries of live, by age and by instrument
	// restored are orders of an earlier incarnation that no goal has adopted, oldest first.
	restored []risk.Cause
	refused  map[risk.Cause]bool // UNKNOWN orders whose cancel was rejected
	// abandoned holds the orders in live that the order manager has abandoned. It may be nil.
	abandoned map[risk.Cause]market.ClOrdID
	// changed holds the instruments that equity must value again. It is nil until equity is used.
	changed map[market.Instrument]bool

	past     *positionLog      // nil unless warm-up shows past positions
	recentOf market.Instrument // of the latest call of position
	recent   *Holding          // held[recentOf]
}

// Recovered is what the order manager knows of a strategy at its start.
type Recovered struct {
	Positions  []Position     // before the executions
	Stocks     []orders.Stock // the same at full precision
	Executions []Execution
	Working    []Working
}

// New builds a blotter from s. The terms function returns the zero Contract for an instrument
// that is no longer configured.
func New(s Recovered, terms func(market.Instrument) market.Contract) *Blotter {
	b := &Blotter{
		held: map[market.Instrument]*Holding{}, terms: terms,
		live: keytable.New[risk.Cause, *Working](orderkey.Hash), refused: map[risk.Cause]bool{},
	}
	for _, p := range s.Positions {
		a := b.of(p.Instrument)
		a.opening, a.gained, a.fees = market.Opened(p.Avg, p.Qty), p.Realised, p.Fees
		a.openingTime = p.Opened
		a.recompute()
	}
	for _, s := range s.Stocks {
		a := b.of(s.Instrument)
		a.opening, a.fees = s.Inventory, s.Fees
		a.openingTime = s.Opened
		a.recompute()
	}
	for _, e := range s.Executions {
		b.of(e.Instrument).execute(e)
		b.of(e.Instrument).charge(e.Fee)
	}
	for _, w := range s.Working {
		b.Add(w)
		b.restored = append(b.restored, w.Key)
	}
	return b
}

// Restore replaces the contents of b, which must not have been used, with s.
func (b *Blotter) Restore(s Recovered) { *b = *New(s, b.terms) }

// Add records an order and reports whether it is new.
func (b *Blotter) Add(w Working) bool {
	if b.live.Get(w.Key) != nil {
		return false
	}
	b.live.Set(w.Key, b.open.add(&w))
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
func (b *Blotter) Remove(d risk.Cause) {
	if w := b.live.Get(d); w != nil {
		b.open.remove(w)
	}
	b.live.Delete(d)
	delete(b.refused, d)
}

// of returns the holding in i, for the caller to change.
func (b *Blotter) of(i market.Instrument) *Holding {
	if b.changed != nil {
		b.changed[i] = true
	}
	a := b.held[i]
	if a == nil {
		c := b.terms(i)
		a = &Holding{factor: market.One, lot: c.Lot}
		if c.Multiplier.Valid() {
			a.factor = c.Multiplier
		}
		b.held[i] = a
	}
	return a
}

// Position returns just the signed quantity. It is cheap enough to call on every tick.
func (b *Blotter) Position(i market.Instrument) market.Qty {
	if b.recent == nil || b.recentOf != i {
		b.recent, b.recentOf = b.held[i], i
		if b.recent == nil {
			return 0
		}
	}
	return b.recent.sum.Qty()
}

// FullPosition returns the position in i with its average price and realised PnL.
func (b *Blotter) FullPosition(i market.Instrument) Position {
	p := Position{Instrument: i}
	if a := b.held[i]; a != nil {
		p = a.Position(i)
	}
	p.Unknown = p.Unknown || b.Uncertain(i)
	return p
}

// Positions returns the non-zero positions, sorted by instrument.
func (b *Blotter) Positions() []Position {
	var out []Position
	for i, a := range b.held {
		if a.sum.Qty() != 0 || a.broken != nil {
			out = append(out, b.FullPosition(i))
		}
	}
	slices.SortFunc(out, func(x, y Position) int { return x.Instrument.Compare(y.Instrument) })
	return out
}

func (b *Blotter) WorkingIn(i market.Instrument) []Working {
	var out []Working
	for _, w := range b.In(i) {
		out = append(out, w.Working)
	}
	return out
}

// Uncertain reports whether the position has overflowed or an UNKNOWN order could still change it.
func (b *Blotter) Uncertain(i market.Instrument) bool {
	if a := b.held[i]; a != nil && a.broken != nil {
		return true
	}
	return slices.ContainsFunc(b.In(i), func(w *OpenOrder) bool { return w.Unknown })
}

// Apply processes an order event. It reports whether the event was an execution, and whether the order ended.
func (b *Blotter) Apply(e *orders.Event) (fill, ended bool) {
	d := e.Cause
	fill = b.applyToPosition(e)
	w := b.live.Get(d)
	if EndsReplace(e) && b.replaceEnded(e) {
		return false, false
	}
	switch e.Kind {
	case orders.EventClosed, orders.EventRefused, orders.EventUnsent:
		if AboutRequest(e) {
			if w != nil {
				w.Closing = false
			}
			return fill, false
		}
		b.Remove(d)
		return fill, w != nil
	case orders.EventRepeated:
		// The request was a duplicate. If the original order has ended, no more events will follow.
		if w != nil && w.Order == "" && e.Leaves == 0 && e.Status != orders.StatusUnknown {
			b.Remove(d)
			return fill, true
		}
	case orders.EventReopened:
		b.Add(Working{Order: e.Order, Key: d, Instrument: e.Instrument, Side: e.Side, Qty: e.Qty, Leaves: e.Leaves, Price: e.Price, StopPrice: e.StopPrice})
		return fill, false
	case orders.EventUnknown:
		if w != nil {
			w.Unknown = true
		}
	case orders.EventResolved:
		if w != nil {
			w.Unknown, w.Closing = false, w.Closing && !b.refused[d]
			delete(b.refused, d)
		}
	case orders.EventCancelRejected, orders.EventCancelLost:
		if w != nil { // A venue rejects every cancel of an order it does not know, so delay the next cancel until the order is resolved.
			w.Closing = w.Unknown
			if w.Unknown {
				b.refused[d] = true
			}
		}
	default:
	}
	if w != nil {
		w.Order, w.Qty, w.Leaves, w.Price, w.StopPrice = e.Order, e.Qty, e.Leaves, e.Price, e.StopPrice
	}
	return fill, false
}

// applyToPosition processes the part of e that changes a position, and reports whether e is a fill, a bust
// or a correction.
func (b *Blotter) applyToPosition(e *orders.Event) bool {
	fill := ChangesPosition(e)
	if fill {
		b.fill(e)
	}
	if e.Kind == orders.EventRestated {
		b.of(e.Instrument).restate(e.Order, e.Side, e.Cum, e.LastQty)
	}
	if e.Inventory != nil {
		b.of(e.Instrument).adopt(*e.Inventory)
	}
	if fill || e.Kind == orders.EventRestated {
		b.LogPosition(e.Instrument, e.Time)
	}
	return fill
}

// LogPosition follows a change of the position in i. A time of 0 means the current time.
func (b *Blotter) LogPosition(i market.Instrument, at market.Timestamp) {
	if b.past.active() && b.held[i] != nil {
		b.past.note(at, b.held[i].Position(i), true)
	}
}

// fill applies a fill, bust or correction to the position. After an overflow, goals send no more
// orders for the instrument.
func (b *Blotter) fill(e *orders.Event) {
	by := Execution{Order: e.Order, Exec: e.Exec, Instrument: e.Instrument, Qty: e.LastQty * market.Qty(e.Side.Sign()), Price: e.LastPx}
	by.Time = e.Time
	a := b.of(e.Instrument)
	if e.Kind == orders.EventFill {
		a.execute(by)
		a.coinFees.Due = e.FeeQty != 0
	} else {
		a.change(e.Ref, by)
	}
	a.charge(e.Fee)
}

// replaceEnded counts the outcome of a replace. It reports true if e says nothing else about the
// order, because the replace was never sent.
func (b *Blotter) replaceEnded(e *orders.Event) (unsent bool) {
	d, unsent, _ := ReplaceOutcome(e)
	if w := b.live.Get(d); w != nil {
		w.Replacing = max(0, w.Replacing-1)
	}
	return unsent
}

// Protects reports whether w is a stop order that is no larger than the position that it closes.
func (b *Blotter) Protects(w *Working) bool {
	return w.StopPrice != 0 && w.Leaves <= b.Position(w.Instrument)*market.Qty(-w.Side.Sign())
}

// Claim marks the orders of an earlier run that match as managed by this one.
func (b *Blotter) Claim(match func(risk.Cause) bool) {
	b.restored = slices.DeleteFunc(b.restored, match)
}

// Release makes d available to the next claim.
func (b *Blotter) Release(d risk.Cause) { b.restored = append(b.restored, d) }

// trackChanges begins to record which holdings change, and marks them all as changed.
func (b *Blotter) trackChanges() {
	b.changed = map[market.Instrument]bool{}
	for i := range b.held {
		b.changed[i] = true
	}
}

// Overflowed reports whether the position in i is unknown because of an overflow.
func (b *Blotter) Overflowed(i market.Instrument) bool {
	a := b.held[i]
	return a != nil && a.broken != nil
}

// CoinFeesIn returns what the position in i has paid in its own units.
func (b *Blotter) CoinFeesIn(i market.Instrument) CoinFees {
	if a := b.held[i]; a != nil {
		return a.coinFees
	}
	return CoinFees{}
}

// Order returns the open order with the given key, or nil. The pointer is valid until that order is removed.
func (b *Blotter) Order(key risk.Cause) *Working { return b.live.Get(key) }

// Split changes the position in i at unchanged cost.
func (b *Blotter) Split(i market.Instrument, change market.Qty) { b.of(i).split(change) }

// CodeWorking codes an order in a recording or a stored entry.
func CodeWorking(c *coding.Coder, w *Working) {
	coding.Text(c, &w.Order)
	c.Cause(&w.Key)
	c.Instrument(&w.Instrument)
	coding.Number(c, &w.Side)
	coding.Number(c, &w.Qty)
	coding.Number(c, &w.Leaves)
	coding.Number(c, &w.Price)
	coding.Number(c, &w.StopPrice)
	c.Bool(&w.Unknown)
	c.Bool(&w.Closing)
	coding.Number(c, &w.Replacing)
}

// HoldingIn returns the holding in i, or nil if there has been no execution. The result stays valid, so a
// caller can keep it to avoid the lookup.
func (b *Blotter) HoldingIn(i market.Instrument) *Holding { return b.held[i] }

// Unclaimed reports whether the order with the given key is from an earlier run, and nothing manages it yet.
func (b *Blotter) Unclaimed(key risk.Cause) bool { return slices.Contains(b.restored, key) }
