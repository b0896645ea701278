package blotter

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file supplies the positions for a catch-up. RewindPositions copies each holding that has
// changed during the downtime, and undoes those changes. Pass applies one of them again when the
// catch-up reaches it, and drops the copy after the last.

// PastPositions holds the positions at the point that a catch-up has reached, in the instruments
// where they have changed since. The blotter always has the real ones.
type PastPositions map[market.Instrument]*pastHolding

// pastHolding is a holding, and the changes that lead from it to the real one.
type pastHolding struct {
	Holding
	later []PositionChange
}

// PositionChange is a missed execution or a split.
type PositionChange struct {
	at     market.Timestamp
	Qty    market.Qty    // signed
	Event  *orders.Event // nil for a split
	Split  market.CorporateAction
	Closes bool // it is a stop's fill, a bracket's exit or an adjustment, or it ends the position
}

// IsFee reports whether the change is a fee that was taken from the position.
func (c *PositionChange) IsFee() bool { return c.Event != nil && c.Event.IsFee() }

// RewindPositions returns b's positions as they were before the given events, which are sorted, and
// the splits among the actions. It does not change those in b. isExit reports whether a fill is an
// exit even if it leaves a position.
func RewindPositions(
	b *Blotter, events []MissedEvent, actions []DatedAction, isExit func(*orders.Event) bool,
) PastPositions {
	changes := map[market.Instrument][]PositionChange{}
	for _, a := range actions {
		if a.IsSplit() {
			changes[a.Instrument] = append(changes[a.Instrument], PositionChange{at: a.At, Split: a.CorporateAction})
		}
	}
	for n := range events {
		if e := &events[n].Event; ChangesPosition(e) && e.LastQty != 0 {
			c := PositionChange{
				at: events[n].At, Qty: e.LastQty * market.Qty(e.Side.Sign()), Event: e,
				Closes: !events[n].Silent && isExit(e),
			}
			changes[e.Instrument] = append(changes[e.Instrument], c)
		}
	}
	past := PastPositions{}
	for i, later := range changes {
		slices.SortStableFunc(later, func(a, b PositionChange) int { return cmp.Compare(a.at, b.at) })
		p := &pastHolding{Holding: *b.touch(i), later: later}
		p.executions = slices.Clone(p.executions)
		p.rewind()
		past[i] = p
	}
	return past
}

// rewind undoes the later changes, newest first. That reveals the position before each, from which
// it completes their Qty and Closes.
func (p *pastHolding) rewind() {
	after := p.current.Qty()
	for n := range slices.Backward(p.later) {
		c := &p.later[n]
		if c.Event == nil {
			reverse := market.CorporateAction{NewShares: c.Split.OldShares, OldShares: c.Split.NewShares}
			c.Qty = after - reverse.Qty(after)
			p.split(-c.Qty)
		} else {
			p.undo(c)
		}
		before := after - c.Qty
		reduces := before != 0 && signed.Side(before) != signed.Side(c.Qty)
		c.Closes = c.Closes || reduces && c.Event != nil &&
			(c.Event.StopPrice != 0 || signed.Abs(c.Qty) >= signed.Abs(before))
		after = before
	}
	p.recompute()
}

// undo removes an execution. If that has been merged into the opening position, the opposite trade
// gives the right quantity and an approximate cost.
func (p *pastHolding) undo(c *PositionChange) {
	e := c.Event
	refund, _ := e.Fee.Neg() // the blotter has added it without overflow
	p.charge(refund)
	order, exec := hashID(e.Order), hashID(e.Exec)
	for n, kept := range slices.Backward(p.executions) {
		if kept.order == order && kept.exec == exec && kept.qty == c.Qty {
			p.executions = slices.Delete(p.executions, n, n+1)
			return
		}
	}
	p.executions = append(p.executions, keptExecution{qty: -c.Qty, price: e.LastPx})
}

// Pass applies the first change in i whose event is e, which is nil for a split. It returns that
// change and the position before it, or false if there is none.
func (past PastPositions) Pass(i market.Instrument, e *orders.Event) (c PositionChange, before market.Qty, ok bool) {
	p := past[i]
	if p == nil {
		return c, 0, false
	}
	n := slices.IndexFunc(p.later, func(c PositionChange) bool { return c.Event == e })
	if n < 0 {
		return c, 0, false
	}
	c, before = p.later[n], p.current.Qty()
	copy(p.later[1:], p.later[:n]) // it is usually the first
	p.later = p.later[1:]
	switch {
	case len(p.later) == 0: // the catch-up has reached the real position
		delete(past, i)
	case e == nil:
		p.split(c.Qty)
	default:
		p.execute(Execution{Order: e.Order, Exec: e.Exec, Instrument: i, Qty: c.Qty, Price: e.LastPx, Time: e.Time})
		p.charge(e.Fee)
	}
	return c, before, true
}

// LaterIn returns the changes in i that the catch-up has yet to reach.
func (past PastPositions) LaterIn(i market.Instrument) []PositionChange {
	if p := past[i]; p != nil {
		return p.later
	}
	return nil
}

// MissedEvent is an order event of the downtime. The blotter already includes it. At is its time in
// the catch-up.
type MissedEvent struct {
	Unprocessed
	At     market.Timestamp
	Silent bool // no handler is to receive it
}

// DatedAction is a corporate action and the time at which it took effect.
type DatedAction struct {
	market.CorporateAction
	At market.Timestamp
}
