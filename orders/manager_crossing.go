package orders

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// This file clears the way for an exit that the account's own orders block.
//
// The gate refuses an order that could match another order of the account. For an exit, the Manager
// then looks only at the orders that it would match at a price near the quote:
//
//  1. It waits for those that are about to end, and cancels the entries of this node's strategies.
//  2. Meanwhile it holds new entries that would be in the way again; see claims.
//  3. It sends the exit with a limit one tick short of the best order that is left.
//
// Manual orders and other exits stay. If one of them is at the best price or better, no limit avoids
// it, so the exit is refused with SELF_TRADE and nothing is cancelled. Its sender retries it.

const (
	// nearBps is how far past the quote an exit needs room, like the order of a target.
	nearBps = 5
	// farBps is the most room that it takes, because brokers reject limits far through the market.
	farBps = 200
	// maxClearingWait is how long one attempt of an exit waits for other orders to end. Its price ages
	// meanwhile, and a bracket has no stop.
	maxClearingWait = 2 * time.Second
)

// way is the state of the orders that an exit would match.
type way uint8

const (
	wayBlocked  way = iota // one of them stays
	wayClearing            // all of them will end
	wayClear               // there is none, or a milder limit avoids them
)

// reduces reports whether in is not a stop, and is no larger than the position that it closes.
func (s *managerState) reduces(in *risk.Intent) bool {
	return in.Type != market.Stop && in.Qty <= s.reducible(exitKeyOf(in))
}

// quoteFor returns the price that in would trade at. It returns 0 if there is none, or if the limit of
// in is its sender's choice, which the Manager must not change.
func (s *managerState) quoteFor(in *risk.Intent) market.Price {
	if s.deps.DecisionQuote == nil || in.TIF == market.AtClose || in.Type != market.Market && !in.Marketable {
		return 0
	}
	bid, ask, ok := s.deps.DecisionQuote(in.Instrument)
	switch {
	case !ok:
		return 0
	case in.Side == market.Buy:
		return ask
	}
	return bid
}

// mildestLimit returns the least aggressive limit on the tick with which in trades at once, or 0 if
// quoteFor has no price. It differs from the quote if that is finer than the tick.
func (s *managerState) mildestLimit(in *risk.Intent) market.Price {
	quote := s.quoteFor(in)
	if quote == 0 || s.deps.Contract == nil {
		return quote
	}
	c, _ := s.deps.Contract(in.Instrument)
	if limit, err := c.ToTick(quote, in.Side == market.Buy); err == nil && limit > 0 {
		return limit
	}
	return quote
}

// pastQuote returns the limit for an order on side that is bps past quote, or quote on overflow.
func pastQuote(side market.Side, quote market.Price, bps int64) market.Price {
	by, _ := quote.Bps(bps, false)
	if limit, err := quote.Add(by * market.Price(side.Sign())); err == nil {
		return limit
	}
	return quote
}

// milder returns the less aggressive of two limits for an order on side. An a of 0 is no limit.
func milder(side market.Side, a, b market.Price) market.Price {
	if crosses(side, a, b) {
		return b
	}
	return a
}

// clearWay cancels the entries that the exit in would match, unless another order blocks it anyway.
// limit is its limit price, or 0 for a market order that the gate has yet to price.
func (m *Manager) clearWay(in *risk.Intent, limit market.Price) way {
	quote := m.mildestLimit(in)
	if quote != 0 {
		limit = milder(in.Side, limit, pastQuote(in.Side, quote, nearBps))
	}
	if limit == 0 {
		return wayClear
	}
	var due []*order
	state := wayClear
	for _, o := range m.crossedBy(in, limit) {
		_, price := o.held()
		switch {
		case price == 0 || o.isLost(): // the gate leaves these to the venue
		case o.closing || immediate(o.TIF):
			state = wayClearing
		case m.givesWay(o):
			state = wayClearing
			due = append(due, o)
		case quote == 0 || crosses(in.Side, quote, price):
			return wayBlocked
		}
	}
	if state == wayClearing {
		m.claims.add(exitKeyOf(in), limit, m.now.Mono)
	}
	for _, o := range due {
		m.cancelToMakeWay(o, "self_trade")
	}
	return state
}

// clearWayOfStop cancels the entries that the protective stop in would match, if the quote has reached
// it. A venue's self-trade prevention would otherwise end the stop each time that it triggers. The stop
// does not wait for the cancels, because it may not trigger at all.
func (m *Manager) clearWayOfStop(in *risk.Intent) {
	k := exitKeyOf(in)
	if !m.guards() || in.Qty > m.reducible(k) || !m.stops.isQuoted(k.instrument) || !m.stops.mayHavePassed(k, in.StopPrice) {
		return
	}
	triggered := *in
	triggered.Type = market.Market
	m.clearWay(&triggered, in.Price)
}

// givesWay reports whether an exit may cancel o. The other policies let any new order do that.
func (m *Manager) givesWay(o *order) bool {
	entry := !o.foreign && o.cause != noCause && m.reducible(o.exitKey()) == 0
	return entry || m.deps.SelfTrade != CancelNew
}

// crossedBy returns the open orders, other than stops, that in could match with the given limit.
func (m *Manager) crossedBy(in *risk.Intent, limit market.Price) (crossed []*order) {
	for _, o := range m.machine.liveIn(in.Instrument) {
		left, price := o.held()
		opposite := o.Instrument == in.Instrument && o.Side != in.Side
		if left > 0 && opposite && o.Type != market.Stop && crosses(in.Side, limit, price) {
			crossed = append(crossed, o)
		}
	}
	return crossed
}

// cancelToMakeWay cancels o, unless the delay after a failed cancel has yet to pass.
func (m *Manager) cancelToMakeWay(o *order, why string) {
	if !m.cancelDue(o) {
		return
	}
	key := heldID(o.ID, o.oid)
	t := m.cancelRetries[key]
	t.of = Ref{ID: o.ID, OrderID: o.oid}
	m.cancelRetries[key] = t.after(m.now.Mono)
	m.cancelFor(o, why)
}

// selfTradePrices returns the limit of an order that the gate has refused as a self-trade, and that of
// the account's best opposite order.
func selfTradePrices(no error) (limit, own market.Price) {
	r, _ := errors.AsType[risk.Refusal](no)
	limit, _ = market.ParsePrice(r.Value)
	own, _ = market.ParsePrice(r.Limit)
	return limit, own
}

// uncross takes an exit that the gate has refused as a self-trade, and reports whether it has queued,
// placed or refused it.
func (m *Manager) uncross(w deferredOrder, in risk.Intent, no error) bool {
	limit, own := selfTradePrices(no)
	switch m.clearWay(&in, limit) {
	case wayBlocked:
		return false
	case wayClearing:
		m.awaitWay(&w, &in, Reason(risk.CodeSelfTrade))
		return true
	case wayClear:
	}
	short, ok := m.limitShortOf(&in, own)
	if !ok || crosses(in.Side, short, limit) { // each round must make the limit milder
		return false
	}
	m.retryAtLimit(w, in, short)
	return true
}

// limitShortOf returns the limit with which in trades at once without reaching the price own.
func (m *Manager) limitShortOf(in *risk.Intent, own market.Price) (limit market.Price, ok bool) {
	quote := m.quoteFor(in)
	if quote == 0 || m.deps.Contract == nil || crosses(in.Side, quote, own) {
		return 0, false
	}
	c, _ := m.deps.Contract(in.Instrument)
	limit = milder(in.Side, own-c.Tick*market.Price(in.Side.Sign()), pastQuote(in.Side, quote, farBps))
	limit, err := c.ToTick(limit, in.Side == market.Sell)
	return limit, err == nil && limit > 0 && crosses(in.Side, limit, quote)
}

// awaitWay queues an exit until the orders in its way have ended, or refuses it if it cannot wait.
func (m *Manager) awaitWay(w *deferredOrder, in *risk.Intent, why Reason) {
	if w.restores || !m.mayWait(in) || m.now.Mono-w.since >= int64(maxClearingWait) {
		m.decide(in, m.timingOf(w), why)
		return
	}
	w.Intent = *in
	w.Intent.Decided = 0 // its time to live starts with the attempt that passes
	w.crossing = true
	w.exit = true
	m.deferred.add(w)
}

// A strategy's orders on the side of its exit can be in the way too, if together they exceed the
// position. An exit waits for those that are being cancelled. A target or a stop-loss that has to trade
// now also cancels the strategy's resting limit orders that no longer fit.

// lacksRoom reports whether the gate can give code to an exit because of such orders.
func lacksRoom(code risk.Code) bool {
	return code == risk.CodeReduceOnly || code == risk.CodeNoLocate || code == risk.CodeShortLimit || code == risk.CodeLongLimit
}

// makeRoomFor reports whether the exit in will fit the position once some orders have ended, and cancels
// those that are due.
func (m *Manager) makeRoomFor(in *risk.Intent) (wait bool) {
	open := m.openOrders(in)
	if m.excess(in, open) <= 0 {
		return false
	}
	staying := slices.DeleteFunc(open, func(o openOrder) bool { return o.ending && o.live != nil && m.isEnding(o.live) })
	staying, due := m.displaceLimits(in, staying)
	if m.excess(in, staying) > 0 {
		return false
	}
	for _, o := range due {
		m.cancelToMakeWay(o, "closed")
	}
	return true
}

// excess returns by how much in and the open orders of its strategy and side exceed the position.
func (m *Manager) excess(in *risk.Intent, open []openOrder) market.Qty {
	k, sum := exitKeyOf(in), in.Qty
	for i := range open {
		if open[i].exitKey == k {
			sum = sumQty(sum, open[i].qty)
		}
	}
	return sum - m.reducible(k)
}

// displaceLimits removes from open the resting limit orders that have to be cancelled for in, those
// farthest from the market first. It changes the order of open.
func (m *Manager) displaceLimits(in *risk.Intent, open []openOrder) (staying []openOrder, due []*order) {
	k, excess := exitKeyOf(in), m.excess(in, open)
	if excess <= 0 || !in.ReduceOnly || !in.Marketable || !m.reduces(in) {
		return open, nil
	}
	if !m.restoresStops() || in.Exemption == nil && !m.stops.mayLift(k.positionKey) { // in could not follow the cancels
		return open, nil
	}
	slices.SortStableFunc(open, func(a, b openOrder) int { return cmp.Compare(a.limit, b.limit) * int(in.Side.Sign()) })
	for _, o := range open {
		rests := o.live != nil && !o.live.foreign && !o.live.isLost() && !o.stop && !o.ending
		if excess > 0 && rests && o.exitKey == k && o.parent == noCause {
			excess -= o.qty
			due = append(due, o.live)
		} else {
			staying = append(staying, o)
		}
	}
	return staying, due
}

const (
	// maxClaim is how long an exit holds entries in a row. They are then free for as long, so an exit
	// that keeps failing cannot stop another strategy.
	maxClaim = 10 * time.Second
	// claimGrace is how long a claim outlasts an attempt of its exit. It covers the delay of a retry.
	claimGrace = 3 * time.Second
)

// claims holds the prices that exits have cleared. Without it, a strategy that quotes again as soon as
// its order is cancelled would block the exit for ever. It is not journalled. The zero value is empty.
type claims struct {
	of map[exitKey]claim
}

type claim struct {
	limit       market.Price
	since, last int64 // monotonic times of the exit's first and latest wait
	sent        bool  // the exit has left the queue since then
}

// add takes an attempt of an exit that has to wait.
func (cs *claims) add(k exitKey, limit market.Price, now int64) {
	if cs.of == nil {
		cs.of = map[exitKey]claim{}
	}
	c, known := cs.of[k]
	if !known || now-c.last >= int64(claimGrace) || now-c.since >= 2*int64(maxClaim) {
		c.since = now
	}
	cs.of[k] = claim{limit: limit, since: c.since, last: now}
}

// onAdmitted takes an exit that goes on to the gate.
func (cs *claims) onAdmitted(k exitKey) {
	if c, ok := cs.of[k]; ok {
		c.sent = true
		cs.of[k] = c
	}
}

// holds reports whether the entry in would be in the way of an exit that is waiting or working. works
// reports whether an exit of k that in could match is open.
func (cs *claims) holds(in *risk.Intent, now int64, works func(k exitKey) bool) bool {
	maps.DeleteFunc(cs.of, func(_ exitKey, c claim) bool { return now-c.last >= int64(maxClaim) })
	for k, c := range cs.of {
		if k.instrument != in.Instrument || k.side == in.Side || now-c.since >= int64(maxClaim) {
			continue
		}
		waits := !c.sent && now-c.last < int64(claimGrace)
		if waits && crosses(in.Side, in.Price, c.limit) || works(k) {
			return true
		}
	}
	return false
}

func (cs *claims) empty() bool { return len(cs.of) == 0 }

// holdEntry queues in if it is an entry in the way of an exit, and reports whether it is. An entry whose
// time to live is over is refused instead.
func (m *Manager) holdEntry(w *deferredOrder, in *risk.Intent) bool {
	if m.claims.empty() || w.restores || in.Type == market.Stop || m.reducible(exitKeyOf(in)) > 0 {
		return false
	}
	works := func(k exitKey) bool {
		return slices.ContainsFunc(m.crossedBy(in, in.Price), func(o *order) bool {
			return o.exitKey() == k && immediate(o.TIF) && o.Price != 0
		})
	}
	if !m.claims.holds(in, m.now.Mono, works) {
		return false
	}
	if !m.mayWait(in) || m.now.Mono >= in.Decided+int64(in.TTL) {
		m.decide(in, m.timingOf(w), Reason(risk.CodeSelfTrade))
		return true
	}
	w.Intent = *in
	w.blocked = false // the exit must not wait for it in turn
	w.crossing = true
	m.deferred.add(w)
	return true
}
