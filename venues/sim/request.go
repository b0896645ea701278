package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
)

// receive checks a request's sequence number, applies faults and processes the request.
func (h *exchangeState) receive(in *Received) {
	s, req := h.bySession.Get(in.Session), &in.Request
	if s == nil || !s.up {
		err := fmt.Errorf("%w: %q", ErrNotLoggedOn, in.Session)
		if s == nil {
			err = fmt.Errorf("%w: %q", ErrUnknownSession, in.Session)
		}
		h.refuse(in.Session, err)
		return
	}
	switch {
	case s.halfOpen: // the request is lost
		return
	case s.stuck && len(s.queue) < h.cfg.Store:
		s.queue = append(s.queue, *in)
		return
	case s.stuck:
		h.close(s, "disconnect", "queue is full", Cut{"queue is full"})
		return
	case req.Seq < s.in:
		h.tooLow(s, req)
		return
	}
	fault, firedAt := h.faultOn(s, req)
	if h.faultBeforeRead(s, in, fault) {
		return
	}
	// Session messages such as heartbeats use sequence numbers too, and never reach the exchange.
	if req.Seq > s.in && h.rules < 3 {
		h.link(s, "resend_request", LinkLine{From: s.in, To: req.Seq - 1, Why: "venue"})
		h.link(s, "gap_fill", LinkLine{From: s.in, To: req.Seq - 1, Why: "client"})
	}
	s.in = req.Seq + 1
	if fault.kind() == DelayMessage {
		h.after(fault.With.Delay, func() { h.do(s, req, fault, firedAt) })
		return
	}
	h.do(s, req, fault, firedAt)
}

// do processes a request that passed the sequence check, applying the fault if there is one.
func (h *exchangeState) do(s *session, req *Request, fault firing, firedAt uint64) {
	l := h.recvLine(s, req)
	if fault.armed != nil {
		l.Fault = fault.ID
	}
	switch fault.kind() {
	case DropBefore, StatusNoAnswer:
		l.Fate = FateDropped
		h.line("recv", l)
		return
	case FillWhilePendingCancel, FillWhilePendingReplace: // the fill is reported before the response
		o := h.targetOrder(s, req)
		h.forceFill(o, h.lots(o, fault.With.Qty), firedAt)
	case FillBeforeAck, Overfill:
		h.entry = fault
	default:
	}
	do := h.faultAction(s, req, l, fault, h.planRequest(s, req, l))
	h.cause = cause{session: s, n: h.line("recv", l), fault: fault}
	do()
	h.cause, h.entry = cause{}, firing{}
	h.faultAfterReply(s, req, fault, firedAt)
}

// tooLow handles a sequence number that was already used. It ignores a PossDup message and
// otherwise disconnects.
func (h *exchangeState) tooLow(s *session, req *Request) {
	if req.PossDup {
		l := h.recvLine(s, req)
		l.Fate = FateDropped
		h.line("recv", l)
		return
	}
	h.close(s, "disconnect", "sequence too low", Cut{fmt.Sprintf("%v: request number %d, want %d", ErrSequence, req.Seq, s.in)})
}

func (h *exchangeState) recvLine(s *session, req *Request) *RecvLine {
	if h.linesUnused() {
		return &h.spare.recv
	}
	text := req.Text
	if word := orderNote(req.StopPx, req.PostOnly); word != "" {
		text = strings.TrimSpace(word + " " + text)
	}
	return h.slabs.recv.New(RecvLine{
		Session: s.cfg.ID, Account: s.account.id, Seq: req.Seq, Msg: req.Kind.String(), PossDup: req.PossDup,
		PossResend: req.PossResend, Cl: req.ClOrdID, Orig: req.Orig, OID: req.OrderID, Sym: req.Symbol, Side: validOr(req.Side),
		Type: validOr(req.Type), TIF: validOr(req.TIF), Qty: req.Qty, Px: cmp.Or(req.Price, req.StopPx), Sent: int64(req.Sent), Text: text,
	})
}

// validOr returns v, or the zero value if v is invalid and so could not be encoded in the ledger.
func validOr[T interface {
	comparable
	Valid() bool
}](v T) T {
	if v.Valid() {
		return v
	}
	var zero T
	return zero
}

// planRequest records a request's outcome in l and returns the action to run once l is written.
func (h *exchangeState) planRequest(s *session, req *Request, l *RecvLine) func() {
	if why := malformed(req); why != "" {
		l.Fate, l.Text = FateMalformed, why
		return func() {
			h.reply(s, SessionReject{RefSeq: req.Seq, RefKind: req.Kind, ClOrdID: req.ClOrdID, Reason: SessionMissingTag, Text: why}, req.Symbol)
		}
	}
	l.Fate = FateApplied
	switch kind := h.served(s, req.Kind); kind {
	case NewOrder:
		return h.planNew(s, req, l)
	case CancelOrder:
		return h.planCancel(s, req, l)
	case ReplaceOrder:
		return h.planReplace(s, req, l)
	case StatusRequest:
		o := h.find(s.account, req.ClOrdID, req.OrderID)
		if o == nil {
			l.Fate = FateUnknownOrder
		}
		return func() { h.status(s, req, o) }
	case MassStatus:
		return func() { h.massStatus(s, req) }
	case MassCancel:
		return func() { h.massCancel(s, req) }
	case Positions:
		return func() { h.positions(s, req) }
	case Other:
	}
	l.Fate = FateRejected
	return func() {
		h.reply(s, BusinessReject{
			RefSeq: req.Seq, RefKind: req.Kind, ClOrdID: req.ClOrdID, Reason: BusinessUnsupported,
			Text: "unsupported: " + req.Kind.String(),
		}, req.Symbol)
	}
}

// served returns k, or Other if the session does not support that request.
func (h *exchangeState) served(s *session, k RequestKind) RequestKind {
	if s.cfg.DropCopy || (k == MassStatus && h.cfg.Refuses.MassStatus) || (k == MassCancel && h.cfg.Refuses.MassCancel) ||
		(k == Positions && h.cfg.Broker.NoPositionReports) {
		return Other
	}
	return k
}

// malformed names the missing or invalid field of a request, or returns "". The text is stored in
// the ledger.
func malformed(req *Request) string {
	switch {
	case req.Kind == 0 || req.Kind > Other:
		return fmt.Sprintf("message type %d", req.Kind)
	case req.Kind == Other:
		return ""
	case !req.ClOrdID.Valid():
		return fmt.Sprintf("ClOrdID %q", string(req.ClOrdID))
	case (req.Kind == CancelOrder || req.Kind == ReplaceOrder) && !req.Orig.Valid() && req.OrderID == "":
		return "neither OrigClOrdID nor OrderID"
	case req.Kind != NewOrder:
		return ""
	case !req.Symbol.Valid():
		return fmt.Sprintf("Symbol %q", string(req.Symbol))
	case !req.Side.Valid():
		return fmt.Sprintf("Side %d", req.Side)
	case !req.Type.Valid():
		return fmt.Sprintf("OrdType %d", req.Type)
	case !req.TIF.Valid():
		return fmt.Sprintf("TimeInForce %d", req.TIF)
	}
	return ""
}

// planNew checks a new order for a duplicate ID, validates it and returns the action to take. The action
// is valid until the next call.
func (h *exchangeState) planNew(s *session, req *Request, l *RecvLine) func() {
	if first := s.account.byCl.Get(req.ClOrdID); first != nil {
		switch {
		case h.cfg.Dedupe != DedupeNone && req.PossResend:
			l.Fate = FateRefusedDuplicate
			return func() { h.status(s, req, first) }
		case h.cfg.Dedupe == DedupeStrict:
			l.Fate = FateRefusedDuplicate
			return func() { h.reject(s, req, OrderDuplicate, "duplicate ClOrdID") }
		}
		l.Fate = FateAppliedDuplicate
	}
	o := h.slabs.orders.Next()
	o.setTerms(req)
	if reason, why := h.validateOrder(s.account, o, req.Symbol); why != "" {
		l.Fate = FateRejected
		return func() { h.reject(s, req, reason, why) }
	}
	if h.spare.accept == nil { // a closure for each order would be allocated
		h.spare.accept = func() { h.accept(h.spare.planned.account, h.spare.planned) }
	}
	o.account, h.spare.planned = s.account, o
	return h.spare.accept
}

func (h *exchangeState) reject(s *session, req *Request, reason Reason, why string) {
	h.reply(s, Report{
		Type: ExecRejected, Status: StatusRejected, OrderID: noOrderID, ClOrdID: req.ClOrdID, ExecID: h.execID(),
		Symbol: req.Symbol, Side: req.Side, Ord: req.Type, TIF: req.TIF, Price: req.Price, Qty: req.Qty, Reason: reason, Text: why,
		Paper: h.paper,
	}, req.Symbol)
}

// find looks up an account's order. Among orders with the same ClOrdID it prefers the newest open
// one, then the newest.
func (h *exchangeState) find(a *account, cl market.ClOrdID, oid string) *order {
	newest := a.byCl.Get(cl)
	for o := newest; o != nil; o = o.older {
		if o.status.Open() {
			return o
		}
	}
	o := cmp.Or(newest, a.inherited[cl])
	if o == nil {
		o = h.orderByID(oid)
	}
	if o == nil || o.account != a || h.cfg.Broker.ForgetFinished && !o.status.Open() {
		return nil
	}
	return o
}

func (h *exchangeState) planCancel(s *session, req *Request, l *RecvLine) func() {
	refuse := func(o *order, st OrdStatus, reason Reason, why string) func() {
		r := CancelReject{OrderID: noOrderID, ClOrdID: req.ClOrdID, Orig: req.Orig, Status: st, Reason: reason, Text: why}
		if o != nil {
			r.OrderID = o.oid
		}
		return func() { h.reply(s, r, req.Symbol) }
	}
	o := h.find(s.account, req.Orig, req.OrderID)
	switch {
	case o == nil:
		l.Fate = FateUnknownOrder
		return refuse(nil, StatusRejected, CancelUnknown, "unknown order")
	case h.cfg.Dedupe == DedupeStrict && s.account.byCl.Get(req.ClOrdID) != nil:
		l.Fate = FateRefusedDuplicate
		return refuse(o, o.status, CancelDuplicate, "duplicate ClOrdID")
	case !o.status.Open():
		l.Fate = FateRejected
		return refuse(o, o.status, CancelTooLate, "too late to cancel")
	}
	return func() {
		orig := o.cl
		o.rename(req.ClOrdID)
		h.finish(o, StatusCancelled, "cancel")
		h.report(o, ExecCancelled, func(r *Report) { r.Orig = orig })
	}
}

func (h *exchangeState) status(s *session, req *Request, o *order) {
	if o == nil || h.cause.fault.kind() == StatusAbsentThenFound {
		h.reply(s, Report{
			Type: ExecStatus, Status: StatusRejected, OrderID: noOrderID, ClOrdID: req.ClOrdID, ExecID: "0", Symbol: req.Symbol,
			Side: req.Side, Reason: OrderUnknown, Text: "unknown order", Paper: h.paper,
		}, req.Symbol)
		return
	}
	r := h.newReport(o, ExecStatus)
	r.ExecID = "0"
	if slices.Contains(o.ids, req.ClOrdID) {
		r.ClOrdID = req.ClOrdID // echo the requested ID; the client may have lost later ones
	}
	h.reply(s, r, r.Symbol)
}

// massStatus reports every open order in arrival order, or sends one empty report if there is none.
func (h *exchangeState) massStatus(s *session, req *Request) {
	open := h.listOf(s, req)
	total, fault := len(open), h.cause.fault.kind()
	switch {
	case fault == MassStatusShort && total > 0: // omit an order but keep the total
		open = open[1:]
	case fault == MassStatusMissing && total > 0:
		open, total = open[1:], total-1
	}
	if len(open) == 0 && total > 0 {
		return // the fault omitted the only order
	}
	if len(open) == 0 {
		h.reply(s, Report{
			Type: ExecStatus, Status: StatusRejected, OrderID: noOrderID, ExecID: "0", Reason: OrderUnknown,
			Text: "no open order", MassID: req.ClOrdID, Last: true, Paper: h.paper,
		}, req.Symbol)
		return
	}
	for i, o := range open {
		r := h.newReport(o, ExecStatus)
		r.ExecID, r.MassID, r.Total, r.Last = "0", req.ClOrdID, total, i == len(open)-1
		h.reply(s, r, r.Symbol)
	}
}

// positions sends a report for each non-zero position.
func (h *exchangeState) positions(s *session, req *Request) {
	var held []PositionReport
	for i, q := range s.account.pos {
		if q != 0 {
			l := &h.symbols[i]
			held = append(held, PositionReport{
				ReqID: req.ClOrdID, Symbol: l.sym, Qty: q, Price: cmp.Or(l.last, l.reference), Currency: l.c.Currency,
			})
		}
	}
	if len(held) == 0 {
		r := PositionReport{ReqID: req.ClOrdID, Account: s.account.id}
		h.addCash(&r, s.account)
		h.reply(s, r, "")
	}
	for i, r := range held {
		r.Account, r.Index, r.Total = s.account.id, i, len(held)
		h.addCash(&r, s.account)
		h.reply(s, r, r.Symbol)
	}
}

// listOf returns the open orders that a mass request covers, in arrival order.
func (h *exchangeState) listOf(s *session, req *Request) []*order {
	return slices.DeleteFunc(slices.Clone(s.account.open), func(o *order) bool {
		return req.Symbol != "" && h.symbols[o.sym].sym != req.Symbol
	})
}

func (h *exchangeState) massCancel(s *session, req *Request) {
	open := h.listOf(s, req)
	h.reply(s, MassCancelReport{ClOrdID: req.ClOrdID, Accepted: true, Affected: len(open)}, req.Symbol)
	for _, o := range open {
		if o.status.Open() { // an earlier report may have triggered cancel-on-disconnect
			h.finish(o, StatusCancelled, "mass_cancel")
			h.report(o, ExecCancelled, nil)
		}
	}
}

// indexesOrderIDs reports whether new orders are added to byOID. A paper venue with unique ClOrdIDs searches
// instead: it keeps a bounded number of orders, and requests nearly always find theirs by ClOrdID.
func (h *exchangeState) indexesOrderIDs() bool { return !h.paper || h.cfg.Dedupe != DedupeStrict }

// orderByID returns the client order with the given OrderID, or nil.
func (h *exchangeState) orderByID(oid string) *order {
	if o := h.byOID.Get(oid); o != nil || h.indexesOrderIDs() || oid == "" {
		return o
	}
	for _, a := range h.accounts {
		for _, o := range a.byCl.All() {
			if o.oid == oid {
				return o
			}
		}
	}
	return nil
}
