package sim

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/failshut/failshut/market"
)

// planReplace checks a replace for ownership, duplicate ID, order state and new terms, in that
// order, and returns the action to take.
func (h *exchangeState) planReplace(s *session, req *Request, l *RecvLine) func() {
	o := h.find(s.account, req.Orig, req.OrderID)
	refuse := func(st OrdStatus, reason Reason, why string) func() {
		r := CancelReject{OrderID: noOrderID, ClOrdID: req.ClOrdID, Orig: req.Orig, Status: st, Reason: reason, Text: why}
		r.Replace = true
		if o != nil {
			r.OrderID = o.oid
		}
		return func() { h.reply(s, r, req.Symbol) }
	}
	if o == nil {
		l.Fate = FateUnknownOrder
		return refuse(StatusRejected, CancelUnknown, "unknown order")
	}
	if first := s.account.byCl.Get(req.ClOrdID); first != nil {
		switch {
		case h.cfg.Dedupe != DedupeNone && req.PossResend:
			l.Fate = FateRefusedDuplicate
			return func() { h.status(s, req, first) }
		case h.cfg.Dedupe == DedupeStrict:
			l.Fate = FateRefusedDuplicate
			return refuse(o.status, CancelDuplicate, "duplicate ClOrdID")
		}
		l.Fate = FateAppliedDuplicate
	}
	if !o.status.Open() {
		l.Fate = FateRejected
		return refuse(o.status, CancelTooLate, "too late to replace")
	}
	t, why := h.replaceable(o, req)
	if why != "" {
		l.Fate = FateRejected
		return refuse(o.status, CancelOther, why)
	}
	return func() {
		o.takeProfit = req.TakeProfit
		h.replace(o, req.ClOrdID, t)
	}
}

// replaceable returns the order's new terms, or a reject text. A quantity below the executed amount
// is raised to it, which completes the order. A stop order keeps any price that the request omits.
func (h *exchangeState) replaceable(o *order, req *Request) (terms, string) {
	sym := h.symbols[o.sym]
	c, t := sym.c, terms{max(req.Qty, o.cum), req.Price, req.StopPx}
	if o.typ == market.Stop {
		t.stop, t.px = cmp.Or(t.stop, o.stop), cmp.Or(t.px, o.px)
	}
	switch {
	case req.Symbol != "" && req.Symbol != sym.sym:
		return t, fmt.Sprintf("replace has symbol %s, but the order has %s", req.Symbol, sym.sym)
	case req.Side != 0 && req.Side != o.side:
		return t, fmt.Sprintf("replace has side %v, but the order has %v", req.Side, o.side)
	case req.Type != 0 && req.Type != o.typ:
		return t, fmt.Sprintf("replace has type %v, but the order has %v", req.Type, o.typ)
	case req.TIF != 0 && req.TIF != o.tif:
		return t, fmt.Sprintf("replace has time in force %v, but the order has %v", req.TIF, o.tif)
	case req.Qty <= 0 || !c.OnLot(req.Qty) || req.Qty > c.MaxQty || (req.Qty < c.MinQty && req.Qty > o.cum):
		return t, fmt.Sprintf("quantity %v, want %v to %v in multiples of %v", req.Qty, c.MinQty, c.MaxQty, c.Lot)
	case sym.phase == PhaseClosed:
		return t, "phase closed"
	}
	if why := validatePrices(c, o.typ, t.px, t.stop); why != "" {
		return t, why
	}
	if o.post {
		if why := h.takesLiquidity(o.sym, o.side, t.px); why != "" {
			return t, why
		}
	}
	if !h.exposureFits(o.account, o.sym, t.qty-o.qty, max(t.px, t.stop)) {
		return t, "exposure would overflow"
	}
	return t, ""
}

// replace applies a new ClOrdID and new terms to o.
func (h *exchangeState) replace(o *order, cl market.ClOrdID, t terms) {
	orig := o.cl
	o.rename(cl)
	h.modify(o, t, "replace", ExecReplaced, func(r *Report) { r.Orig = orig })
}

// modify applies new terms to o and reports them. Only a pure quantity reduction keeps time
// priority. Anything else, even identical terms, re-enters the order, which may then trade
// immediately.
func (h *exchangeState) modify(o *order, t terms, why string, as ExecType, told func(*Report)) {
	by := o.qty - t.qty
	switch {
	case t.qty == o.cum:
		h.matcher.move(o, func() { h.amend(o, t, why) })
		h.report(o, as, told)
	case by > 0 && t.px == o.px && t.stop == o.stop:
		h.amend(o, t, why)
		h.matcher.cut(o, by)
		h.report(o, as, told)
	default:
		h.matcher.move(o, func() {
			h.reprioritize(o)
			h.amend(o, t, why)
		})
		h.report(o, as, told)
		h.matcher.enter(o)
	}
}

// amend updates an open order and the ledger. An order with no open quantity left becomes filled.
func (h *exchangeState) amend(o *order, t terms, why string) {
	*o.account.openSide(o) += t.qty - o.qty
	o.qty, o.px, o.stop = t.qty, t.px, t.stop
	if o.cum == o.qty {
		o.status = StatusFilled
		o.account.closed(o)
	}
	h.orderLine(o, why)
	h.exposure(o.account, o.sym)
}

// rename makes cl the order's current ClOrdID. If cl is already in use, lookups still find the
// earlier order.
func (o *order) rename(cl market.ClOrdID) {
	o.cl = cl
	if !slices.Contains(o.ids, cl) {
		o.ids = append(o.ids, cl)
	}
	if o.account.byCl.Get(cl) == nil {
		o.account.byCl.Set(cl, o)
	}
}
