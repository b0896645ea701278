package sim

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
)

// order is one order at the venue.
type order struct {
	ref      uint64 // increases with each order
	feedRef  uint64 // reference number on the feed; changes when the order loses priority
	oid      string
	account  *account
	cl0, cl  market.ClOrdID
	ids      []market.ClOrdID
	firstID  [1]market.ClOrdID // memory of ids until there is a second
	older    *order            // previous order with the same ClOrdID, if duplicates execute
	sym      int
	side     market.Side
	typ      market.OrderType
	tif      market.TIF
	px       market.Price
	stop     market.Price // trigger price of a stop order
	post     bool         // post-only: must not take liquidity
	qty, cum market.Qty
	cost     market.Notional
	status   OrdStatus
	priority uint64

	pending   bool         // its last report was ExecPendingNew
	triggered bool         // the stop price has been reached
	execs     []*execution // trades that involve a client; Engine only

	level      *level // price level in the engine's book while resting
	hidden     bool   // resting, but not yet published on the feed
	prev, next *order
	target     *order // for an injected fill, the order to trade against

	fees feeTotal // of its fills, if there is a minimum
	orderFunding
	paperOrder
}

func (o *order) leaves() market.Qty {
	if !o.status.Open() {
		return 0
	}
	return max(0, o.qty-o.cum)
}

// accept registers a validated order, acknowledges it and passes it to the matcher.
func (h *exchangeState) accept(a *account, o *order) {
	h.refs++
	h.priorities++
	h.orderCount++
	o.ref, o.feedRef, o.priority, o.account, o.status = h.refs, h.refs, h.priorities, a, StatusNew
	h.assignOrderID(o)
	o.cl, o.firstID[0], o.ids = o.cl0, o.cl0, o.firstID[:]
	if a.session != nil {
		newest := a.byCl.Of(o.cl0)
		o.older, *newest = *newest, o
		if h.indexesOrderIDs() {
			h.byOID.Set(o.oid, o)
		}
	}
	a.open = append(a.open, o)
	*a.openSide(o) += o.qty
	if o.deferred {
		h.deferred[o.sym] = append(h.deferred[o.sym], o)
	}
	h.orderLine(o, orderNote(o.stop, o.post))
	h.exposure(a, o.sym)
	f := h.entry
	h.entry = firing{} // the fault must not apply to orders that this one creates
	h.enterWithFault(o, f)
}

// openSide is the account's open quantity on the side and symbol of o.
func (a *account) openSide(o *order) *market.Qty {
	if o.side == market.Buy {
		return &a.buys[o.sym]
	}
	return &a.sells[o.sym]
}

// finish ends an order without a report.
func (h *exchangeState) finish(o *order, s OrdStatus, why string) {
	*o.account.openSide(o) -= o.leaves()
	o.status = s
	o.account.closed(o)
	h.orderLine(o, why)
	h.exposure(o.account, o.sym)
	h.matcher.remove(o)
}

func (a *account) closed(o *order) {
	if last := len(a.open) - 1; last >= 0 && a.open[last] == o {
		a.open[last], a.open = nil, a.open[:last]
		return
	}
	i, ok := slices.BinarySearchFunc(a.open, o.ref, func(x *order, ref uint64) int {
		if x.ref < ref {
			return -1
		}
		if x.ref > ref {
			return 1
		}
		return 0
	})
	switch {
	case ok && i == 0 && len(a.open) > 1: // orders tend to finish in arrival order, so avoid moving the rest
		a.open[0], a.open = nil, a.open[1:]
	case ok:
		a.open = slices.Delete(a.open, i, i+1)
	}
}

// fill executes q at px. The sums cannot overflow because validateOrder has checked the account's
// worst case.
func (h *exchangeState) fill(o *order, q market.Qty, px market.Price) {
	c := &h.symbols[o.sym].c
	*o.account.openSide(o) -= min(q, o.leaves())
	o.cum += q
	if w, err := c.Worth(px, q, false); err == nil {
		if sum, err := o.cost.Add(w); err == nil {
			o.cost = sum
		}
	}
	o.account.pos[o.sym] += market.Qty(o.side.Sign()) * q
	h.pay(o, q, px)
	if o.status != StatusSuspended {
		o.status = StatusPartial
	}
	if o.cum >= o.qty {
		o.status = StatusFilled
		o.account.closed(o)
	}
	h.symbols[o.sym].last = px
}

func (h *exchangeState) avg(o *order) market.Price {
	if o.cum == 0 {
		return 0
	}
	if h.paper {
		return o.average
	}
	p, err := market.AvgPrice(o.cost, o.cum, h.symbols[o.sym].c.Multiplier)
	if err != nil {
		return 0
	}
	return p
}

func (h *exchangeState) orderLine(o *order, why string) {
	if h.noLedger {
		return
	}
	h.line("order", h.slabs.order.New(OrderLine{
		OID: o.oid, Account: o.account.id, Cl0: o.cl0, Cl: o.cl, IDs: h.slabs.clientIDs.Clone(o.ids...),
		Sym: h.symbols[o.sym].sym, Side: o.side, Type: o.typ, TIF: o.tif, Px: cmp.Or(o.px, o.stop), Qty: o.qty, Cum: o.cum, Leaves: o.leaves(),
		Avg: h.avg(o), Status: o.status, Priority: o.priority, By: h.cause.n, Why: why,
	}))
}

// orderNote formats the stop price or post-only flag, for which the ledger has no fields.
func orderNote(stop market.Price, post bool) string {
	switch {
	case stop != 0:
		return "stop " + stop.String()
	case post:
		return "post_only"
	}
	return ""
}

// execID returns a new execution ID.
func (h *exchangeState) execID() string {
	h.execs++
	return h.slabs.id(&h.slabs.execID, h.prefix, "E", h.execs)
}

// report sends an execution report for o to its session and drop copies. shape, if not nil, fills
// in further fields.
func (h *exchangeState) report(o *order, t ExecType, shape func(*Report)) {
	s := o.account.session
	if s == nil {
		return
	}
	o.pending = t == ExecPendingNew
	r, pointer := &h.spare.report, h.reportPointers && h.linesUnused()
	if pointer {
		r = h.slabs.reports.Next()
	} else {
		*r = Report{}
	}
	h.describe(r, o, t)
	if shape != nil {
		shape(r)
	}
	if r.ExecID == "" {
		r.ExecID = h.execID()
	}
	body := Body(r)
	if !pointer {
		body = *r // sending it can cause further reports
	}
	h.reply(s, body, r.Symbol)
	for _, c := range o.account.copies {
		h.transmit(c, body, h.sendLine(c, body))
	}
}

// newReport builds an execution report from the current state of o.
func (h *exchangeState) newReport(o *order, t ExecType) (r Report) {
	h.describe(&r, o, t)
	return r
}

// describe is newReport for a report that is already allocated and zero.
func (h *exchangeState) describe(r *Report, o *order, t ExecType) {
	r.Type, r.Status, r.OrderID, r.ClOrdID, r.Symbol = t, o.status, o.oid, o.cl, h.symbols[o.sym].sym
	r.Side, r.Ord, r.TIF, r.Price, r.StopPx, r.PostOnly = o.side, o.typ, o.tif, o.px, o.stop, o.post
	r.Qty, r.Cum, r.Leaves, r.AvgPx, r.Paper = o.qty, o.cum, o.leaves(), h.avg(o), h.paper
	if o.pending && o.status == StatusNew {
		r.Status, r.OrderID = StatusPendingNew, noOrderID
	}
}
