package venues

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// A venue can replace an order by one with new IDs, as Alpaca does for a dividend. The Session
// reports the successor under the IDs of the original, so that its exposure stays reserved and its
// fills are booked to the right strategy. It also cancels the successor, whose terms passed no risk
// check, and the owner can then place the order again. After a split it does neither that nor report
// the larger quantity: until an operator enters the split, the owner would use the old price.
//
// A stop that a person has tightened for the same quantity is not cancelled either. The Session reports
// its price as a restatement.

// longestChain bounds the lookups for an order that was replaced again and again.
const longestChain = 16

// follow returns the current state of the order that o is a version of, at the cost of op for each
// other version.
func (c *connection) follow(op Op, o Order) (Order, error) {
	known := o.Replaces == "" && o.ReplacedBy == ""
	c.locked(func() {
		if !known {
			o, known = c.asOriginal(o)
		}
	})
	if known {
		return o, nil
	}
	chain, err := c.versions(op, o)
	if err != nil {
		// The cause is not wrapped, because ErrNotFound would count as evidence about o.
		return Order{}, fmt.Errorf("look up the versions of replaced order %q: %s", o.OrderID, err.Error())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.tracker.find(chain[0].ID, chain[0].OrderID, c.s.clock.mono())
	if t.cumBefore = 0; chain[len(chain)-1].Qty > chain[0].Qty {
		t.beforeSplit = chain[0].Qty
	}
	t.tightenedTo = tightenedPrice(chain)
	for i, next := range chain[1:] {
		if prev := chain[i]; next.Qty != prev.Qty || next.Cum < prev.Cum { // otherwise next includes its fills
			t.cumBefore += prev.Cum
		}
		c.tracker.byOrderID[next.OrderID], t.successor = t, next.OrderID
	}
	o, _ = c.asOriginal(chain[len(chain)-1])
	return o, nil
}

// tightenedPrice returns the stop price of the last version in chain if that is tighter than the
// first, no looser than any other, and for the same quantity. Otherwise it returns 0.
func tightenedPrice(chain []Order) market.Price {
	first, last := chain[0], chain[len(chain)-1]
	differs := func(o Order) bool {
		return o.Qty != last.Qty || o.StopPrice == 0 || stoprule.IsTighter(last.Side, o.StopPrice, last.StopPrice)
	}
	if first.StopPrice == last.StopPrice || slices.ContainsFunc(chain, differs) {
		return 0
	}
	return last.StopPrice
}

// versions returns the orders that o replaces, o, and those that replace it, oldest first.
func (c *connection) versions(op Op, o Order) ([]Order, error) {
	chain := []Order{o}
	for len(chain) <= longestChain {
		q, at := orders.Question{OrderID: chain[0].Replaces, Instrument: o.Instrument, Side: o.Side}, 0
		if q.OrderID == "" {
			q.OrderID, at = chain[len(chain)-1].ReplacedBy, len(chain)
		}
		if q.OrderID == "" {
			return withoutAttempts(chain), nil
		}
		v, err := c.fetch(op, q)
		switch {
		case at == 0 && errors.Is(err, ErrNotFound): // the venue has forgotten the older versions
			chain[0].Replaces = ""
		case err != nil:
			return nil, err
		case v.Instrument != o.Instrument || v.Side != o.Side:
			return nil, fmt.Errorf("order %q has another instrument or side", v.OrderID)
		default:
			chain = slices.Insert(chain, at, v)
		}
	}
	return nil, fmt.Errorf("there are more than %d", longestChain)
}

// withoutAttempts cuts chain at the first replacement that its predecessor does not confirm. That one is
// pending or was rejected, and the predecessor may still fill.
func withoutAttempts(chain []Order) []Order {
	for i, next := range chain[1:] {
		if chain[i].ReplacedBy != next.OrderID {
			return chain[:i+1]
		}
	}
	return chain
}

// asOriginal returns o under the IDs of the original if it is the newest known successor, and
// otherwise o and false. The caller holds mu.
func (l *line) asOriginal(o Order) (Order, bool) {
	t := l.tracker.byOrderID[o.OrderID]
	if t == nil || t.successor != o.OrderID || o.ReplacedBy != "" {
		return o, false
	}
	_, _, _, ours := orders.ParseID(t.id)
	if t.beforeSplit > 0 && o.Cum == 0 {
		o.Qty = t.beforeSplit - t.cumBefore
	}
	works := ours && !o.hasEnded() && o.Status != orders.StatusFilled && o.Status != orders.StatusPendingCancel
	if works && t.beforeSplit == 0 && t.tightenedTo == 0 {
		t.instrument, t.side, l.successors[t] = o.Instrument, o.Side, true
	}
	o.ID, o.OrderID, o.Replaces = t.id, t.orderID, ""
	o.Qty, o.Cum = o.Qty+t.cumBefore, o.Cum+t.cumBefore
	if t.cumBefore > 0 {
		o.Avg = 0
	}
	if works && t.tightenedTo != 0 {
		delete(l.successors, t)
		l.reportTightened(t, o)
	}
	return o, true
}

// reportTightened reports the stop price of the successor o of t, once. The caller holds mu.
func (l *line) reportTightened(t *tracked, o Order) {
	if t.reportedStop == t.tightenedTo || o.Cum > 0 { // a stop with fills has triggered
		return
	}
	o.Status = orders.StatusNew
	r := t.report(orders.ExecRestated, o)
	r.Restate = orders.RestateRepricing
	r.StopPrice = t.tightenedTo
	if l.hand(r) {
		t.reportedStop = t.tightenedTo
	}
}

// succeeded returns the event o as one of the original order. If that needs lookups, it queues a
// status request instead and returns false. The caller holds mu.
func (c *connection) succeeded(o Order) (Order, bool) {
	if o.Replaces == "" && o.ReplacedBy == "" {
		return o, true
	}
	o, known := c.asOriginal(o)
	if !known {
		t := c.tracker.find("", o.OrderID, c.s.clock.mono())
		t.instrument, t.side = o.Instrument, o.Side
		c.query(t)
	}
	return o, known
}

// cancelSuccessors cancels the open successors that can be placed again. One that survives is tried
// again when the order manager next checks it.
func (c *connection) cancelSuccessors() {
	var due map[*tracked]orders.Cancel
	c.locked(func() {
		maps.DeleteFunc(c.successors, func(t *tracked, _ bool) bool { return t.ended() })
		due = make(map[*tracked]orders.Cancel, len(c.successors))
		for t := range c.successors {
			due[t] = orders.Cancel{OrderID: t.successor, Account: c.s.cfg.Env.Account, Instrument: t.instrument, Side: t.side}
		}
	})
	for t, v := range due {
		if may := c.s.cfg.MayReduce; may != nil && !may(v.Instrument) {
			continue
		}
		out := c.cancel(v, share{})
		if out.Result == Taken {
			c.s.log.Warn("cancelling an order that the venue has replaced", "order", t.id, "successor", v.OrderID)
			c.locked(func() { c.undoneAt[v.Instrument] = c.s.clock.mono() })
		}
		c.warn("cannot cancel an order that the venue has replaced", out.Err)
		c.locked(func() {
			delete(c.successors, t)
			c.followUp(t, cancelChecks)
		})
	}
}
