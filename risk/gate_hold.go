package risk

import "github.com/failshut/failshut/market"

// Veto releases the exposure reserved for an order that was approved but never sent, and
// invalidates the [Permit] to send it. The caller must first record in the order journal that the
// order will not be sent. Unknown IDs are ignored.
func (g *Gate) Veto(id market.ClOrdID) {
	n, ok := g.slotOf(id)
	if !ok {
		return
	}
	g.turn.Add(1)
	defer g.turn.Add(1)
	s := &g.slots[n]
	s.ticket.Store(s.ticket.Load() | 1)
	g.hold(n, 0, s.price, false)
}

// Hold updates the exposure reserved for an order to match the quantity that it could still
// execute. Call it after every change to an order. An order that did not pass through [Gate.Check]
// still counts against the limits, even if it exceeds them.
//
// A quantity of 0 releases the reservation, so pass it only if the venue has ended the order or it
// was provably never sent. Hold is idempotent and may come before or after Execute for the same
// report.
func (g *Gate) Hold(h Held) {
	g.turn.Add(1)
	defer g.turn.Add(1)
	g.charge(&h)
}

// charge implements Hold. The caller holds the seqlock.
func (g *Gate) charge(h *Held) {
	if h.Qty > 0 || h.Unknown {
		g.dropReusedID(h.Order, h.Instrument, h.Side)
	}
	n, ok := g.slotOf(h.Order)
	if !ok {
		if h.Qty <= 0 && !h.Unknown {
			return
		}
		if n = g.foreign(*h); n < 0 {
			g.broken.Store(true) // out of slots, so exposure can no longer be tracked
			return
		}
	}
	s := &g.slots[n]
	s.limit, s.stop = h.Price, h.Stop || h.Absent || h.Price == 0 && g.engine.cfg.Controls.MarketUnpriced
	s.supersede(h.Superseded)
	if !s.stop && (h.Qty > 0 || h.Unknown) {
		s.leaf.line.touch.widen(s.side, s.limit)
	}
	g.hold(n, max(0, h.Qty), max(s.price, g.chargeOf(h)), h.Unknown)
}

// dropReusedID forgets an ended order whose ID now names an order for another instrument or side.
// The IDs of orders entered elsewhere are unique only within a trading day.
func (g *Gate) dropReusedID(id market.ClOrdID, i market.Instrument, side market.Side) {
	n, ok := g.slotOf(id)
	if !ok {
		return
	}
	if s := &g.slots[n]; !s.live && (s.leaf.instrument != i || s.side != side) {
		g.ids.drop(s.hash, n)
		s.known = false
	}
}

// foreign allocates a slot for an order that did not pass through Check, such as a restored or
// externally entered one. It returns -1 if none is free.
func (g *Gate) foreign(h Held) int32 {
	l := g.leaf(h.Strategy, h.Instrument)
	n := g.take(h.Order)
	if n < 0 {
		return n
	}
	s := &g.slots[n]
	s.leaf, s.side, s.short, s.parent = l, h.Side, h.Short, h.Parent
	s.limits = unchecked
	s.ticket.Store(s.ticket.Load() | 1)
	g.opened(s)
	return n
}

// chargeOf returns the valuation price for h. A sell or a stop order may fill above its price, so
// it is valued at no less than the highest quoted price.
func (g *Gate) chargeOf(h *Held) market.Price {
	if h.Side != market.Sell && !h.Stop {
		return h.Price
	}
	quote, _ := g.engine.prices.Price(h.Instrument)
	return max(h.Price, quote.Ask, quote.Bid, quote.Last)
}

// hold updates an order's slot and all exposure totals.
func (g *Gate) hold(n int32, qty market.Qty, at market.Price, doubt bool) {
	s := &g.slots[n]
	l := s.leaf
	wanted := qty > 0 || doubt
	switch {
	case wanted && !s.live:
		g.revive(n)
		g.opened(s)
	case !wanted && s.live:
		g.ended(s)
		g.retire(n)
	}
	if g.shown.read.Load() {
		g.showUsage()
	}
	if s.unknown != doubt {
		s.unknown = doubt
		if doubt {
			l.line.unknown++
		} else {
			l.line.unknown--
		}
	}
	cost, err := l.live(s.cum, qty, at)
	if err != nil {
		g.broken.Store(true)
		return
	}
	if floor := l.side(s.side).floor; qty == s.leaves && at == s.price && cost == s.cost && 0 < floor && floor <= at {
		return // nothing changes, as for a new order that its check has reserved
	}
	grown := qty > s.leaves
	g.put(l, s, qty, at, cost)
	g.settleSide(l, s.side)
	l.publish()
	if grown {
		l.out.turns.Add(1)
	}
}

// live returns the notional of an order's open quantity, computed as total minus executed so that
// rounding errors do not accumulate.
func (b *book) live(cum, leaves market.Qty, at market.Price) (market.Notional, error) {
	if cum == 0 {
		return market.Worth(at, leaves, b.multiplier, true)
	}
	whole, err := cum.Add(leaves)
	if err != nil {
		return market.Notional{}, err
	}
	all, err := market.Worth(at, whole, b.multiplier, true)
	if err != nil {
		return all, err
	}
	if leaves == 0 {
		return market.Notional{}, nil
	}
	done, err := market.Worth(at, cum, b.multiplier, true)
	if err != nil {
		return market.Notional{}, err
	}
	return all.Sub(done)
}

// Execute applies a fill, trade bust or correction to the position. The caller must deduplicate by
// ExecID, and must also call [Gate.Hold] to update the order's open quantity.
func (g *Gate) Execute(e Execution) {
	if e.Qty == 0 && e.Was == 0 && e.Fee.IsZero() || !e.Side.Valid() {
		return
	}
	g.turn.Add(1)
	defer g.turn.Add(1)
	l := g.leaf(e.Strategy, e.Instrument)
	if !l.listed || e.Price == 0 && e.Qty != 0 {
		g.pnl.unchecked = true // the position may have no value
	}
	if g.bookCash(l, &e) != nil {
		g.broken.Store(true)
		return
	}
	if e.Qty == 0 {
		return // only the price or the fee was corrected
	}
	at, cost, ok := g.moved(l, &e)
	by := e.Qty
	if e.Side == market.Sell {
		by = -by
	}
	if !ok || l.execute(by, at, cost) != nil {
		g.broken.Store(true)
		return
	}
	g.settle(l)
	if e.Qty < 0 {
		l.out.turns.Add(1)
	}
}

// moved returns an execution's valuation price and the notional that it moves from the order to the
// position. It returns false on overflow.
func (g *Gate) moved(l *leaf, e *Execution) (market.Price, market.Notional, bool) {
	n, known := g.slotOf(e.Order)
	if !known || g.slots[n].leaf != l || g.slots[n].side != e.Side {
		g.addParentFill(parentKey{e.Strategy, e.Parent}, e.Qty)
		size, at := max(e.Qty, -e.Qty), max(e.Price, -e.Price) // a negative charge would free capacity
		cost, err := market.Worth(at, size, l.multiplier, true)
		return at, cost, err == nil
	}
	s := &g.slots[n]
	at := max(s.price, e.Price)
	before := s.cum
	after, err := before.Add(e.Qty)
	after = max(0, after)
	if err != nil {
		return 0, market.Notional{}, false
	}
	cost, err := l.live(min(before, after), max(before, after)-min(before, after), at)
	if err != nil {
		return 0, market.Notional{}, false
	}
	s.cum = after
	g.addParentFill(s.parentKey(), after-before)
	left, err := l.live(after, s.leaves, s.price)
	if err != nil {
		return 0, market.Notional{}, false
	}
	g.put(l, s, s.leaves, s.price, left)
	return at, cost, true
}

// Restore atomically replaces the gate's positions and live orders with those recovered from the
// journal, and invalidates every [Permit] issued earlier. The order manager must call it first on
// every start, even with nothing to restore. The account cannot trade before the first call.
func (g *Gate) Restore(positions []Position, held []Held) {
	g.turn.Add(1)
	g.forget()
	for _, p := range positions {
		l := g.leaf(p.Strategy, p.Instrument)
		at := p.Price
		if at <= 0 && p.Qty != 0 {
			l.unpriced = true
			g.unpriced++
		}
		size := max(p.Qty, -p.Qty)
		cost, err := market.Worth(max(at, 0), size, l.multiplier, true)
		if err != nil || l.execute(p.Qty, max(at, 0), cost) != nil || g.restoreCash(l, p) != nil {
			g.broken.Store(true)
		}
		g.settle(l)
	}
	for _, h := range held {
		g.charge(&h)
		g.addParentFill(parentKey{h.Strategy, h.Parent}, h.Done)
	}
	g.loadDay()
	g.catchUpDay()
	g.restoreOutage()
	g.pnl.unchecked = true
	if _, _, err := g.revalue(); err != nil {
		g.broken.Store(true)
	}
	g.turn.Add(1)
	g.restored.Store(true)
	g.engine.wake()
}

// Restored reports whether [Gate.Restore] has loaded the account's positions and live orders. It is
// safe for concurrent use.
func (g *Gate) Restored() bool { return g.restored.Load() }

// forget clears all orders and exposure. It keeps the leaves, because rules are indexed by leaf.
func (g *Gate) forget() {
	clear(g.ids.entries)
	for i := range g.slots {
		s := &g.slots[i]
		s.ticket.Store(s.ticket.Load() | 1)
		s.id, s.known, s.live, s.unknown, s.leaves, s.cum, s.price, s.cost = "", false, false, false, 0, 0, 0, market.Notional{}
		g.idle[i] = int32(i)
	}
	g.idleAt, g.idleLen, g.working = 0, len(g.idle), g.working[:0]
	for _, l := range *g.leaves.Load() {
		l.book = book{multiplier: l.multiplier}
		l.now, l.unpriced, l.marked = exposure{}, false, false
		l.trader.sum = exposure{}
		l.line.sum, l.line.unknown, l.line.touch, l.line.live = exposure{}, 0, noTouch, nil
		l.publish()
	}
	if g.sharing != nil {
		g.sharing.forget(g.traders)
	}
	clear(g.parents)
	clear(g.children)
	g.pnl.cash, g.pnl.marked = market.Notional{}, g.pnl.marked[:0]
	g.total, g.live, g.open, g.unpriced = exposure{}, market.Notional{}, 0, 0
	g.broken.Store(false)
}

// priceRestored charges restored positions that came without a price, once their instruments have one. It reports whether all have.
func (g *Gate) priceRestored() bool {
	for _, l := range *g.leaves.Load() {
		if !l.unpriced {
			continue
		}
		quote, _ := g.engine.prices.Price(l.instrument)
		at := max(quote.Bid, quote.Ask, quote.Last)
		if quote.State != PriceLive || at <= 0 {
			continue
		}
		cost, err := market.Worth(at, max(l.pos, -l.pos), l.multiplier, true)
		if err != nil {
			g.broken.Store(true)
			return false
		}
		if l.pos > 0 {
			l.longCost = l.longCost.Max(cost)
		} else {
			l.shortCost = l.shortCost.Max(cost)
		}
		l.unpriced = false
		g.unpriced--
		g.settle(l)
	}
	return g.unpriced == 0
}
