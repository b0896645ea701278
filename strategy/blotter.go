package strategy

import (
	"iter"
	"slices"

	"github.com/failshut/failshut/internal/util/cyclemap"
	"github.com/failshut/failshut/internal/util/keytable"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
)

// blotter tracks a strategy's open orders and positions from the order manager's events.
type orderBlotter struct {
	held  map[market.Instrument]*holding
	terms func(market.Instrument) market.Contract
	live  keytable.Table[risk.Cause, *blotter.Working]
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
	recent   *holding          // held[recentOf]
}

// recovered is what the order manager knows of a strategy at its start.
type recovered struct {
	positions  []blotter.Position // before the executions
	stocks     []orders.Stock     // the same at full precision
	executions []blotter.Execution
	working    []blotter.Working
}

// newBlotter builds a blotter from s. The terms function returns the zero Contract for an instrument
// that is no longer configured.
func newBlotter(s recovered, terms func(market.Instrument) market.Contract) *orderBlotter {
	b := &orderBlotter{
		held: map[market.Instrument]*holding{}, terms: terms,
		live: keytable.New[risk.Cause, *blotter.Working](orderkey.Hash), refused: map[risk.Cause]bool{},
	}
	for _, p := range s.positions {
		a := b.of(p.Instrument)
		a.opening, a.gained, a.fees = market.Opened(p.Avg, p.Qty), p.Realised, p.Fees
		a.openingTime = p.Opened
		a.recompute()
	}
	for _, s := range s.stocks {
		a := b.of(s.Instrument)
		a.opening, a.fees = s.Inventory, s.Fees
		a.openingTime = s.Opened
		a.recompute()
	}
	for _, e := range s.executions {
		b.of(e.Instrument).execute(e)
		b.of(e.Instrument).charge(e.Fee)
	}
	for _, w := range s.working {
		b.add(w)
		b.restored = append(b.restored, w.Decision)
	}
	return b
}

// restore replaces the contents of b, which must not have been used, with s.
func (b *orderBlotter) restore(s recovered) { *b = *newBlotter(s, b.terms) }

// add records an order and reports whether it is new.
func (b *orderBlotter) add(w blotter.Working) bool {
	if b.live.Get(w.Decision) != nil {
		return false
	}
	b.live.Set(w.Decision, b.open.add(&w))
	return true
}

// in returns the open orders in i, oldest first. The slice is valid until an order is added or
// removed.
func (b *orderBlotter) in(i market.Instrument) []*openOrder {
	if list := b.open.byInstrument.Get(i); list != nil {
		return *list
	}
	return nil
}

// all yields the open orders, oldest first. None may be removed meanwhile.
func (b *orderBlotter) all() iter.Seq[*blotter.Working] {
	return func(yield func(*blotter.Working) bool) {
		for o := b.open.oldest; o != nil && yield(&o.Working); {
			o = o.newer
		}
	}
}

// remove deletes an order, invalidating any pointers to its entry.
func (b *orderBlotter) remove(d risk.Cause) {
	if w := b.live.Get(d); w != nil {
		b.open.remove(w)
	}
	b.live.Delete(d)
	delete(b.refused, d)
}

// of returns the holding in i, for the caller to change.
func (b *orderBlotter) of(i market.Instrument) *holding {
	if b.changed != nil {
		b.changed[i] = true
	}
	a := b.held[i]
	if a == nil {
		c := b.terms(i)
		a = &holding{factor: market.One, lot: c.Lot}
		if c.Multiplier.Valid() {
			a.factor = c.Multiplier
		}
		b.held[i] = a
	}
	return a
}

// position returns just the signed quantity. It is cheap enough to call on every tick.
func (b *orderBlotter) position(i market.Instrument) market.Qty {
	if b.recent == nil || b.recentOf != i {
		b.recent, b.recentOf = b.held[i], i
		if b.recent == nil {
			return 0
		}
	}
	return b.recent.sum.Qty()
}

// fullPosition returns the position in i with its average price and realised PnL.
func (b *orderBlotter) fullPosition(i market.Instrument) blotter.Position {
	p := blotter.Position{Instrument: i}
	if a := b.held[i]; a != nil {
		p = a.position(i)
	}
	p.Unknown = p.Unknown || b.uncertain(i)
	return p
}

// positions returns the non-zero positions, sorted by instrument.
func (b *orderBlotter) positions() []blotter.Position {
	var out []blotter.Position
	for i, a := range b.held {
		if a.sum.Qty() != 0 || a.broken != nil {
			out = append(out, b.fullPosition(i))
		}
	}
	slices.SortFunc(out, func(x, y blotter.Position) int { return x.Instrument.Compare(y.Instrument) })
	return out
}

func (b *orderBlotter) working(i market.Instrument) []blotter.Working {
	var out []blotter.Working
	for _, w := range b.in(i) {
		out = append(out, w.Working)
	}
	return out
}

// uncertain reports whether the position has overflowed or an UNKNOWN order could still change it.
func (b *orderBlotter) uncertain(i market.Instrument) bool {
	if a := b.held[i]; a != nil && a.broken != nil {
		return true
	}
	return slices.ContainsFunc(b.in(i), func(w *openOrder) bool { return w.Unknown })
}

// apply processes an order event. It reports whether the event was an execution, and whether the order ended.
func (b *orderBlotter) apply(e *orders.Event) (fill, ended bool) {
	d := e.Cause
	fill = b.applyToPosition(e)
	w := b.live.Get(d)
	if endsReplace(e) && b.replaceEnded(e) {
		return false, false
	}
	switch e.Kind {
	case orders.EventClosed, orders.EventRefused, orders.EventUnsent:
		if aboutRequest(e) {
			if w != nil {
				w.Closing = false
			}
			return fill, false
		}
		b.remove(d)
		return fill, w != nil
	case orders.EventRepeated:
		// The request was a duplicate. If the original order has ended, no more events will follow.
		if w != nil && w.Order == "" && e.Leaves == 0 && e.Status != orders.StatusUnknown {
			b.remove(d)
			return fill, true
		}
	case orders.EventReopened:
		b.add(blotter.Working{Order: e.Order, Decision: d, Instrument: e.Instrument, Side: e.Side, Qty: e.Qty, Leaves: e.Leaves, Price: e.Price, StopPrice: e.StopPrice})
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
func (b *orderBlotter) applyToPosition(e *orders.Event) bool {
	fill := changesPosition(e)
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
		b.logPosition(e.Instrument, e.Time)
	}
	return fill
}

// logPosition follows a change of the position in i. A time of 0 means the current time.
func (b *orderBlotter) logPosition(i market.Instrument, at market.Timestamp) {
	if b.past.active() && b.held[i] != nil {
		b.past.note(at, b.held[i].position(i), true)
	}
}

// aboutRequest reports whether e concerns a follow-up request, such as an unsent cancel, rather
// than the order itself.
func aboutRequest(e *orders.Event) bool {
	return e.Order != "" && e.Request != "" && e.Request != e.Order
}

// fill applies a fill, bust or correction to the position. After an overflow, goals send no more
// orders for the instrument.
func (b *orderBlotter) fill(e *orders.Event) {
	by := blotter.Execution{Order: e.Order, Exec: e.Exec, Instrument: e.Instrument, Qty: e.LastQty * market.Qty(e.Side.Sign()), Price: e.LastPx}
	by.Time = e.Time
	a := b.of(e.Instrument)
	if e.Kind == orders.EventFill {
		a.execute(by)
		a.coinFees.due = e.FeeQty != 0
	} else {
		a.change(e.Ref, by)
	}
	a.charge(e.Fee)
}

// replaceEnded counts the outcome of a replace. It reports true if e says nothing else about the
// order, because the replace was never sent.
func (b *orderBlotter) replaceEnded(e *orders.Event) (unsent bool) {
	d, unsent, _ := replaceOutcome(e)
	if w := b.live.Get(d); w != nil {
		w.Replacing = max(0, w.Replacing-1)
	}
	return unsent
}

// replaceOutcome reports whether e is the outcome of a replace, and of which order.
func replaceOutcome(e *orders.Event) (order risk.Cause, unsent, ok bool) {
	if !orderkey.IsZero(e.Of) {
		return e.Of, true, true
	}
	return e.Cause, false, endsReplace(e)
}

func endsReplace(e *orders.Event) bool {
	return !orderkey.IsZero(e.Of) || e.Kind == orders.EventReplaced || e.Kind == orders.EventReplaceRejected || e.Kind == orders.EventReplaceLost
}

// protects reports whether w is a stop order that is no larger than the position that it closes.
func (b *orderBlotter) protects(w *blotter.Working) bool {
	return w.StopPrice != 0 && w.Leaves <= b.position(w.Instrument)*market.Qty(-w.Side.Sign())
}

// openOrders indexes a strategy's open orders, so that the cost of an operation does not depend on
// the orders in other instruments. The zero value is empty.
type openOrders struct {
	byInstrument   cyclemap.Map[market.Instrument, []*openOrder] // oldest first
	oldest, newest *openOrder
	spare          []*openOrder // entries of ended orders, for reuse
}

type openOrder struct {
	blotter.Working
	older, newer *openOrder
}

// add stores a copy of w as the newest order, and returns the copy.
func (x *openOrders) add(w *blotter.Working) *blotter.Working {
	var o *openOrder
	if n := len(x.spare); n > 0 {
		o, x.spare = x.spare[n-1], x.spare[:n-1]
	} else {
		o = new(openOrder)
	}
	o.Working, o.older = *w, x.newest
	if x.newest == nil {
		x.oldest = o
	} else {
		x.newest.newer = o
	}
	x.newest = o
	list := x.byInstrument.Of(w.Instrument)
	*list = append(*list, o)
	return &o.Working
}

// remove deletes and clears an entry that add returned.
func (x *openOrders) remove(w *blotter.Working) {
	list := x.byInstrument.Of(w.Instrument)
	at := slices.IndexFunc(*list, func(o *openOrder) bool { return &o.Working == w })
	o := (*list)[at]
	*list = slices.Delete(*list, at, at+1)
	if o.older == nil {
		x.oldest = o.newer
	} else {
		o.older.newer = o.newer
	}
	if o.newer == nil {
		x.newest = o.older
	} else {
		o.newer.older = o.older
	}
	*o = openOrder{}
	x.spare = append(x.spare, o)
}

// claim marks the orders of an earlier run that match as managed by this one.
func (b *orderBlotter) claim(match func(risk.Cause) bool) {
	b.restored = slices.DeleteFunc(b.restored, match)
}

// release makes d available to the next claim.
func (b *orderBlotter) release(d risk.Cause) { b.restored = append(b.restored, d) }

// trackChanges begins to record which holdings change, and marks them all as changed.
func (b *orderBlotter) trackChanges() {
	b.changed = map[market.Instrument]bool{}
	for i := range b.held {
		b.changed[i] = true
	}
}

// overflowed reports whether the position in i is unknown because of an overflow.
func (b *orderBlotter) overflowed(i market.Instrument) bool {
	a := b.held[i]
	return a != nil && a.broken != nil
}

// coinFeesIn returns what the position in i has paid in its own units.
func (b *orderBlotter) coinFeesIn(i market.Instrument) coinFees {
	if a := b.held[i]; a != nil {
		return a.coinFees
	}
	return coinFees{}
}

// order returns the open order with the given key, or nil. The pointer is valid until that order is removed.
func (b *orderBlotter) order(key risk.Cause) *blotter.Working { return b.live.Get(key) }

// split changes the position in i at unchanged cost.
func (b *orderBlotter) split(i market.Instrument, change market.Qty) { b.of(i).split(change) }

// codeWorking codes an order in a recording or a stored entry.
func codeWorking(c *coding.Coder, w *blotter.Working) {
	coding.Text(c, &w.Order)
	c.Cause(&w.Decision)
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
