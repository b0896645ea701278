package orders

import (
	"fmt"
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders/internal/protect"
	"github.com/failshut/failshut/risk"
)

// This file times the stop orders that the market has passed. Package protect says when they are
// overdue, and what follows.

// stopReferencer is a Gate that reports the price by which it finds a stop reached, like
// *risk.Gate.
type stopReferencer interface {
	StopReference(in *risk.Intent, now risk.Reading) (at market.Price, trading bool)
}

func (g *fencedGate) StopReference(in *risk.Intent, now risk.Reading) (at market.Price, trading bool) {
	gate, knows := g.gate.(stopReferencer)
	if !knows || g.enter() != nil {
		return 0, true
	}
	defer g.mu.Unlock()
	return gate.StopReference(in, now)
}

// stopClocks holds the clocks of a book that have started. The zero value is empty.
type stopClocks struct {
	of map[*order]protect.Clock
}

func (cs *stopClocks) has(o *order) bool {
	_, started := cs.of[o]
	return started
}

func (cs *stopClocks) lateness(o *order) protect.Lateness {
	if len(cs.of) == 0 {
		return protect.OnTime
	}
	c := cs.of[o]
	return c.Lateness(o.cum)
}

// note runs the clock of o; see protect.Clock.Note.
func (cs *stopClocks) note(o *order, stop market.Price, m protect.Market, now int64) {
	c := cs.of[o]
	c.Note(&protect.Order{Side: o.Side, Cum: o.cum, Limit: o.px, Unknown: o.uncertain()}, stop, m, now)
	if c == (protect.Clock{}) {
		cs.reset(o)
		return
	}
	if cs.of == nil {
		cs.of = map[*order]protect.Clock{}
	}
	cs.of[o] = c
}

func (cs *stopClocks) reset(o *order) { delete(cs.of, o) }

func (cs *stopClocks) forgetClosed() {
	if len(cs.of) > 0 {
		maps.DeleteFunc(cs.of, func(o *order, _ protect.Clock) bool { return o.closed() })
	}
}

// runClocks shows the market to the clock of each accepted stop order. Only a tick does so.
func (st *stops) runClocks() {
	gate, knows := st.deps.Gate.(stopReferencer)
	if !knows || len(st.machine.stops)+len(st.brackets) == 0 || st.discards() {
		return
	}
	in := new(risk.Intent) // the call moves it to the heap, so all stops share one
	marketFor := func(o *order, stop market.Price) (m protect.Market) {
		*in = risk.Intent{Strategy: o.Strategy, Instrument: o.Instrument, Side: o.Side, Type: market.Stop, StopPrice: stop}
		m.Price, m.Trading = gate.StopReference(in, st.now)
		return m
	}
	for _, b := range st.books.all {
		b.clocks.forgetClosed()
		for _, o := range b.live {
			if o.Type != market.Stop || o.w == wSent {
				continue
			}
			if own := o.stopPrice(false); !b.clocks.has(o) && !reachesStop(o.Side, marketFor(o, own).Price, own) {
				continue // as nearly all do, so nothing else is looked up
			}
			if stop := st.successorPrice(o); stop != 0 && st.isInSession(o.Instrument) {
				b.clocks.note(o, stop, marketFor(o, stop), st.now.Mono)
			} else {
				b.clocks.reset(o)
			}
		}
	}
}

// isInSession reports whether the calendar has i trading. A feed may report continuous trading
// outside the sessions, when the venue triggers no stop.
func (st *stops) isInSession(i market.Instrument) bool {
	return st.deps.InSession == nil || st.deps.InSession(i, st.now)
}

// successorPrice returns the stop price of the order that would follow the stop order o. It is 0
// unless o belongs to a guarded stop or a bracket, and has a position to close.
func (st *stops) successorPrice(o *order) market.Price {
	if st.holding(o.exitKey()) == 0 {
		return 0
	}
	if o.Parent != noCause {
		return st.machine.brackets[idempotencyKey{o.Strategy, o.Parent}].StopLoss
	}
	switch s, guarded := st.machine.stops[idempotencyKey{o.Strategy, o.cause}]; {
	case !guarded || s.ID != o.ID:
		return 0
	case s.moves:
		return s.StopPrice
	}
	return o.stopPrice(false)
}

func (st *stops) lateness(o *order) protect.Lateness {
	if b := st.books.find(o.Instrument); b != nil {
		return b.clocks.lateness(o)
	}
	return protect.OnTime
}

// isReached reports whether the gate would find that the market has reached the stop in.
func (st *stops) isReached(in risk.Intent) bool {
	gate, knows := st.deps.Gate.(stopReferencer)
	if !knows {
		return false
	}
	at, trading := gate.StopReference(&in, st.now)
	return trading && reachesStop(in.Side, at, in.StopPrice)
}

// isBlockedAndOverdue reports whether the stop of a bracket is overdue, and the trading mode keeps
// its strategy from cancelling it. The strategy still closes the position once that order has
// ended.
func (st *stops) isBlockedAndOverdue(entry idempotencyKey, i market.Instrument) bool {
	b := st.books.of(i)
	return slices.ContainsFunc(b.live, func(o *order) bool {
		return b.clocks.lateness(o) == protect.Late && entry == idempotencyKey{o.Strategy, o.Parent}
	}) && !st.mayReduce(positionKey{entry.strategy, i})
}

// unknownBlocksSuccessor reports whether UNKNOWN orders would hold back the order that closes the
// quantity of the stop order: an opposite or immediate one that is not yet lost, or exits that
// leave it no room.
func (st *stops) unknownBlocksSuccessor(stop *order) bool {
	k := stop.exitKey()
	var exits market.Qty
	for _, o := range st.machine.liveIn(k.instrument) {
		switch own := o.exitKey() == k; {
		case !o.uncertain() || o.abandoned():
		case !o.isLost() && (o.Side != k.side || own && immediate(o.TIF)):
			return true
		case own:
			exits = sumQty(exits, o.worstCase())
		}
	}
	return exits > 0 && sumQty(exits, stop.leaves()) > st.reducible(k)
}

// overdueAdvice describes the oldest overdue order of k, or returns "".
func (st *stops) overdueAdvice(k exitKey) string {
	b := st.books.of(k.instrument)
	for _, o := range b.live {
		if o.exitKey() != k || b.clocks.lateness(o) == protect.OnTime {
			continue
		}
		next := "the node closes the position once it can cancel that order and send another"
		if o.Price != 0 {
			next = fmt.Sprintf("the node leaves it open, because it has a limit of %s", o.px)
		}
		return fmt.Sprintf("the market has passed its stop order %s at %s, which has not filled; %s", o.ID, o.stopPrice(false), next)
	}
	return ""
}
