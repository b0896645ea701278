package sim

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/failshut/failshut/market"
)

// execution is one side of a trade that involves a client, with any corrections applied.
type execution struct {
	id    string // latest ExecID; each correction assigns a new one
	match uint64
	order *order
	qty   market.Qty
	px    market.Price
	other *execution
	gone  bool // busted
	maker bool
	fee   feeTotal

	settled bool // its quantity is in shares from before a split, so it cannot be revised
}

// recordTrade keeps both sides of a trade so that it can be busted or corrected. Trades between
// background participants are not kept.
func (e *Engine) recordTrade(trade string, q market.Qty, px market.Price, x, y *order, execs map[*order]string, aggressor market.Side) {
	if x.account.session == nil && y.account.session == nil {
		return
	}
	a, b := &execution{id: execs[x], match: e.matches, order: x, qty: q, px: px}, &execution{id: execs[y], match: e.matches, order: y, qty: q, px: px}
	a.other, b.other = b, a
	a.maker, b.maker = y.side == aggressor, x.side == aggressor
	e.executions[trade], e.executions[a.id], e.executions[b.id] = a, a, b
	x.execs, y.execs = append(x.execs, a), append(y.execs, b)
}

func (e *Engine) executed(id string) (*execution, error) {
	x := e.executions[id]
	if x == nil {
		return nil, fmt.Errorf("%w: execution %q is not known", ErrOperation, id)
	}
	if x.gone {
		return nil, fmt.Errorf("%w: execution %q is already busted", ErrOperation, id)
	}
	if x.settled {
		return nil, fmt.Errorf("%w: execution %q was settled by a stock split", ErrOperation, id)
	}
	return x, nil
}

// bust cancels both sides of a trade.
func (e *Engine) bust(id string) error {
	x, err := e.executed(id)
	if err != nil {
		return err
	}
	for _, side := range x.sides() {
		if !e.exposureFits(side.order.account, side.order.sym, side.qty, side.order.px) {
			return fmt.Errorf("%w: exposure would overflow", ErrOperation)
		}
	}
	e.revise(x, 0, 0)
	return nil
}

// correct changes the quantity or price on both sides of a trade.
func (e *Engine) correct(in Correct) error {
	x, err := e.executed(in.Exec)
	if err != nil {
		return err
	}
	c := e.symbols[x.order.sym].c
	qty, px := in.Qty, in.Price
	qty = cmp.Or(qty, x.qty)
	px = cmp.Or(px, x.px)
	if qty < 0 || px < 0 || !c.OnLot(qty) || !c.OnTick(px) || (qty == x.qty && px == x.px) {
		return fmt.Errorf("%w: the corrected fill (%v at %v) must differ from the original (%v at %v) and fit lot size %v and tick size %v", ErrOperation, qty, px, x.qty, x.px, c.Lot, c.Tick)
	}
	for _, side := range x.sides() {
		o := side.order
		switch {
		case o.cum+qty-side.qty > o.qty:
			return fmt.Errorf("%w: correction would fill %v of order %s, more than its quantity %v", ErrOperation, o.cum+qty-side.qty, o.oid, o.qty)
		case qty < side.qty && !e.exposureFits(o.account, o.sym, side.qty-qty, o.px):
			return fmt.Errorf("%w: exposure would overflow", ErrOperation)
		}
	}
	e.revise(x, qty, px)
	return nil
}

// sides returns both sides of the trade, the buy first, or only x if a split has unlinked them.
func (x *execution) sides() []*execution {
	if x.other == nil {
		return []*execution{x}
	}
	if x.order.side == market.Sell {
		return []*execution{x.other, x}
	}
	return []*execution{x, x.other}
}

// revise sets the quantity and price on both sides of a trade; quantity 0 is a bust. It writes all
// ledger lines, then sends the reports, then returns open orders to the book.
func (e *Engine) revise(x *execution, qty market.Qty, px market.Price) {
	refs, moves := map[*execution]string{}, qty != x.qty // a price correction keeps queue priority
	for _, side := range x.sides() {
		refs[side] = side.id
		if moves {
			e.move(side.order, func() { e.reviseSide(side, qty, px) })
		} else {
			e.reviseSide(side, qty, px)
		}
	}
	t := ExecCorrect
	if qty == 0 {
		t = ExecBust
		sym := x.order.sym
		e.emit(MarketEvent{Kind: Broken, Time: e.now, Locate: locate(sym), Symbol: e.symbols[sym].sym, Match: x.match})
	}
	for _, side := range x.sides() {
		e.report(side.order, t, func(r *Report) {
			r.ExecID, r.ExecRef, r.LastQty, r.LastPx = side.id, refs[side], qty, px
			if t == ExecCorrect {
				e.charge(r, side.order, side.maker)
			}
		})
	}
	for _, side := range x.sides() {
		if moves {
			e.requeue(side.order)
		}
	}
}

func (e *Engine) reviseSide(x *execution, qty market.Qty, px market.Price) {
	o, l := x.order, &CorrectionLine{Ref: x.id, OldQty: x.qty, OldPx: x.px, Qty: qty, Px: px}
	l.Exec, l.OID, l.Account, l.Sym, l.Side = e.execID(), o.oid, o.account.id, e.symbols[o.sym].sym, o.side
	more := qty - x.qty
	e.refund(x)
	e.pay(o, qty, px)
	o.cost, o.cum = e.recost(o, x, qty, px), o.cum+more
	x.id, x.qty, x.px, x.gone = l.Exec, qty, px, qty == 0
	e.executions[x.id] = x
	o.account.pos[o.sym] += market.Qty(o.side.Sign()) * more
	switch {
	case o.status.Open() && o.cum < o.qty:
		*o.account.openSide(o) -= more
		if o.status != StatusSuspended {
			o.status = o.working()
		}
	case o.status.Open():
		*o.account.openSide(o) -= more
		o.status = StatusFilled
		o.account.closed(o)
	case o.status == StatusFilled && o.cum < o.qty:
		*o.account.openSide(o) += o.qty - o.cum
		o.status = o.working()
		o.account.reopened(o)
	}
	if more != 0 && o.status.Open() {
		e.reprioritize(o)
	}
	kind := "correct"
	if x.gone {
		kind = "bust"
		e.bustCount++
	} else {
		e.correctCount++
	}
	e.line(kind, l)
	e.orderLine(o, kind)
	e.exposure(o.account, o.sym)
}

// recost returns the total cost of o's executions, using qty and px for execution x.
func (e *Engine) recost(o *order, x *execution, qty market.Qty, px market.Price) market.Notional {
	c := e.symbols[o.sym].c
	var sum market.Notional
	for _, other := range o.execs {
		q, p := other.qty, other.px
		if other == x {
			q, p = qty, px
		}
		if w, err := c.Worth(p, q, false); err == nil {
			if more, err := sum.Add(w); err == nil {
				sum = more
			}
		}
	}
	return sum
}

// reopened inserts o into the account's open orders, which are sorted by arrival.
func (a *account) reopened(o *order) {
	at, _ := slices.BinarySearchFunc(a.open, o.ref, func(x *order, ref uint64) int {
		if x.ref < ref {
			return -1
		}
		return 1
	})
	a.open = slices.Insert(a.open, at, o)
}

// requeue returns an order to the back of its price level after a bust or correction. An order that
// is not allowed to rest is cancelled or expired instead.
func (e *Engine) requeue(o *order) {
	switch {
	case !o.status.Open():
	case !o.mayRest():
		e.drop(o, "revised")
	case e.symbols[o.sym].phase == PhaseClosed && o.tif == market.Day:
		e.expireOne(o)
	default:
		e.enter(o)
	}
}
