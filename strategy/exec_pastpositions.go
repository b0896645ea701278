package strategy

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// datedAction is a corporate action and the time at which it took effect.
type datedAction struct {
	market.CorporateAction
	at market.Timestamp
}

// pastPositions holds the positions at the point that a catch-up has reached, in the instruments where
// they have changed since. The blotter always has the real ones.
type pastPositions map[market.Instrument]*pastHolding

// pastHolding is a holding, and the changes that lead from it to the real one.
type pastHolding struct {
	holding
	later []positionChange
}

// positionChange is a missed execution or a split.
type positionChange struct {
	at     market.Timestamp
	qty    market.Qty    // signed
	event  *orders.Event // nil for a split
	split  market.CorporateAction
	closes bool // it is a stop's fill, a bracket's exit or an adjustment, or it ends the position
}

func (c *positionChange) isFee() bool { return c.event != nil && c.event.IsFee() }

func changesPosition(e *orders.Event) bool {
	return e.Kind == orders.EventFill || e.Kind == orders.EventBusted || e.Kind == orders.EventCorrected
}

// rewindPositions takes the given events, which are sorted, and the splits among the actions out of b's
// positions. isExit reports whether a fill is an exit even if it leaves a position.
func rewindPositions(b *orderBlotter, events []missedEvent, actions []datedAction, isExit func(*orders.Event) bool) pastPositions {
	changes := map[market.Instrument][]positionChange{}
	for _, a := range actions {
		if a.IsSplit() {
			changes[a.Instrument] = append(changes[a.Instrument], positionChange{at: a.at, split: a.CorporateAction})
		}
	}
	for n := range events {
		if e := &events[n].Event; changesPosition(e) && e.LastQty != 0 {
			c := positionChange{at: events[n].at, qty: e.LastQty * market.Qty(e.Side.Sign()), event: e, closes: !events[n].silent && isExit(e)}
			changes[e.Instrument] = append(changes[e.Instrument], c)
		}
	}
	past := pastPositions{}
	for i, later := range changes {
		slices.SortStableFunc(later, func(a, b positionChange) int { return cmp.Compare(a.at, b.at) })
		p := &pastHolding{holding: *b.of(i), later: later}
		p.all = slices.Clone(p.all)
		p.rewind()
		past[i] = p
	}
	return past
}

// rewind undoes the later changes.
func (p *pastHolding) rewind() {
	after := p.sum.Qty()
	for n := range slices.Backward(p.later) {
		c := &p.later[n]
		if c.event == nil {
			reverse := market.CorporateAction{NewShares: c.split.OldShares, OldShares: c.split.NewShares}
			c.qty = after - reverse.Qty(after)
			p.split(-c.qty)
		} else {
			p.undo(c)
		}
		before := after - c.qty
		reduces := before != 0 && signed.Side(before) != signed.Side(c.qty)
		c.closes = c.closes || reduces && c.event != nil && (c.event.StopPrice != 0 || signed.Abs(c.qty) >= signed.Abs(before))
		after = before
	}
	p.recompute()
}

// undo removes an execution. If that is no longer kept apart, the opposite trade gives the right quantity
// and an approximate cost.
func (p *pastHolding) undo(c *positionChange) {
	e := c.event
	refund, _ := e.Fee.Neg() // the blotter has added it without overflow
	p.charge(refund)
	order, exec := hashID(e.Order), hashID(e.Exec)
	for n, kept := range slices.Backward(p.all) {
		if kept.order == order && kept.exec == exec && kept.Qty == c.qty {
			p.all = slices.Delete(p.all, n, n+1)
			return
		}
	}
	p.all = append(p.all, keptExecution{Qty: -c.qty, Price: e.LastPx})
}

// pass applies the first change in i whose event is e, which is nil for a split. It returns that change
// and the position before it, or false if there is none.
func (past pastPositions) pass(i market.Instrument, e *orders.Event) (c positionChange, before market.Qty, ok bool) {
	p := past[i]
	if p == nil {
		return c, 0, false
	}
	n := slices.IndexFunc(p.later, func(c positionChange) bool { return c.event == e })
	if n < 0 {
		return c, 0, false
	}
	c, before = p.later[n], p.sum.Qty()
	copy(p.later[1:], p.later[:n]) // it is usually the first
	p.later = p.later[1:]
	switch {
	case len(p.later) == 0:
		delete(past, i)
	case e == nil:
		p.split(c.qty)
	default:
		p.execute(blotter.Execution{Order: e.Order, Exec: e.Exec, Instrument: i, Qty: c.qty, Price: e.LastPx, Time: e.Time})
		p.charge(e.Fee)
	}
	return c, before, true
}

// laterIn returns the changes in i that the catch-up has yet to reach.
func (past pastPositions) laterIn(i market.Instrument) []positionChange {
	if p := past[i]; p != nil {
		return p.later
	}
	return nil
}

// missedEvent is an order event that the blotter includes, with its place on the timeline.
type missedEvent struct {
	blotter.Untold
	at     market.Timestamp
	silent bool // no handler is to receive it
}
