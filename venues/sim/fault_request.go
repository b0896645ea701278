package sim

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/failshut/failshut/internal/util/keytable"
	"github.com/failshut/failshut/market"
)

// faultOn returns the fault that fires on a request, and the number of its ledger line.
func (h *exchangeState) faultOn(s *session, req *Request) (firing, uint64) {
	if len(h.plan.faults) == 0 {
		return firing{}, 0
	}
	sym := req.Symbol
	if target := h.targetOrder(s, req); target != nil {
		sym = h.symbols[target.sym].sym
	}
	f, hit := h.plan.hit(h.now, s.cfg.ID, req.Kind.String(), sym, h.applicable(s, req))
	if !hit {
		return firing{}, 0
	}
	return f, h.faultLine(f, req.Kind.String()+" "+string(req.ClOrdID))
}

// applicable returns a predicate that reports whether a fault kind would affect req.
func (h *exchangeState) applicable(s *session, req *Request) func(FaultKind) bool {
	return func(k FaultKind) bool {
		switch k {
		case FillWhilePendingCancel:
			return req.Kind == CancelOrder && h.fillable(h.targetOrder(s, req))
		case FillWhilePendingReplace:
			return req.Kind == ReplaceOrder && h.fillable(h.targetOrder(s, req))
		case CancelRejected:
			return h.targetOrder(s, req) != nil
		case FillBeforeAck, Overfill:
			o := h.proposedOrder(s, req)
			return o != nil && o.typ == market.Limit && h.symbols[o.sym].phase == PhaseContinuous && h.canForceFill(o)
		case Reject:
			return h.proposedOrder(s, req) != nil
		case Forget, UnsolicitedCancel, UnsolicitedRestate:
			o := h.proposedOrder(s, req)
			return o != nil && o.mayRest()
		case StatusAbsentThenFound:
			return h.find(s.account, req.ClOrdID, req.OrderID) != nil
		case MassStatusShort, MassStatusMissing:
			return len(h.listOf(s, req)) > 0
		case HaltFault, SplitFault:
			_, ok := h.bySymbol[req.Symbol]
			return ok
		default:
			return true
		}
	}
}

// targetOrder returns the open order that a cancel or replace refers to. It returns nil for other
// requests, and for malformed or rejected duplicate ones.
func (h *exchangeState) targetOrder(s *session, req *Request) *order {
	if (req.Kind != CancelOrder && req.Kind != ReplaceOrder) || malformed(req) != "" {
		return nil
	}
	o := h.find(s.account, req.Orig, req.OrderID)
	if o == nil || !o.status.Open() || (h.cfg.Dedupe == DedupeStrict && s.account.byCl.Get(req.ClOrdID) != nil) {
		return nil
	}
	return o
}

// proposedOrder returns the order that req would create, or nil if it would create none.
func (h *exchangeState) proposedOrder(s *session, req *Request) *order {
	if req.Kind != NewOrder || malformed(req) != "" {
		return nil
	}
	if s.account.byCl.Get(req.ClOrdID) != nil && (h.cfg.Dedupe == DedupeStrict || (h.cfg.Dedupe == DedupePossResend && req.PossResend)) {
		return nil
	}
	o := new(order)
	o.setTerms(req)
	if _, why := h.validateOrder(s.account, o, req.Symbol); why != "" {
		return nil
	}
	return o
}

// faultBeforeRead applies connection faults and reports whether they stop the request from being
// read.
func (h *exchangeState) faultBeforeRead(s *session, in *Received, f firing) bool {
	switch f.kind() {
	case DisconnectAt: // the connection broke in mid-message
		h.close(s, "disconnect", "fault "+f.ID, Cut{"fault " + f.ID})
	case HalfOpen:
		h.makeHalfOpen(s, f)
	case Stuck:
		s.stuck, s.queue = true, []Received{*in}
		logon := s.logons
		h.after(f.With.Delay, func() {
			if s.logons == logon {
				h.unstick(s)
			}
		})
	default:
		return false
	}
	return true
}

// unstick processes the queued requests in order. Another fault may stall the session again.
func (h *exchangeState) unstick(s *session) {
	queue := s.queue
	s.stuck, s.queue = false, nil
	for _, in := range queue {
		h.receive(&in)
	}
}

// makeHalfOpen drops traffic in both directions until a simulated heartbeat timeout.
func (h *exchangeState) makeHalfOpen(s *session, f firing) {
	s.halfOpen = true
	logon := s.logons
	h.after(f.With.Delay, func() {
		if s.halfOpen && s.logons == logon {
			h.link(s, "heartbeat_lost", LinkLine{InSeq: s.in, OutSeq: s.out, Why: "fault " + f.ID})
			h.close(s, "disconnect", "heartbeat lost", Cut{"heartbeat lost"})
		}
	})
}

// faultAction returns an action that rejects the request if f is a reject fault, and do otherwise.
func (h *exchangeState) faultAction(s *session, req *Request, l *RecvLine, f firing, do func()) func() {
	switch f.kind() {
	case Reject:
		l.Fate = FateRejected
		return func() { h.reject(s, req, OrderOther, "fault "+f.ID) }
	case CancelRejected:
		o := h.targetOrder(s, req)
		l.Fate = FateRejected
		return func() {
			h.reply(s, CancelReject{
				Replace: req.Kind == ReplaceOrder,
				OrderID: o.oid, ClOrdID: req.ClOrdID, Orig: req.Orig, Status: o.status, Reason: CancelOther, Text: "fault " + f.ID,
			}, req.Symbol)
		}
	case BusinessFault:
		l.Fate = FateRejected
		return func() {
			h.reply(s, BusinessReject{
				RefSeq: req.Seq, RefKind: req.Kind, ClOrdID: req.ClOrdID, Reason: BusinessNotAvailable, Text: "fault " + f.ID,
			}, req.Symbol)
		}
	default:
		return do
	}
}

// enterWithFault acknowledges a new order, applies any fill fault and passes the order to the
// matcher.
func (h *exchangeState) enterWithFault(o *order, f firing) {
	switch f.kind() {
	case FillBeforeAck:
		ack := h.newReport(o, ExecNew)
		ack.ExecID = h.execID()
		h.forceFill(o, h.lots(o, f.With.Qty), h.cause.n)
		h.reply(o.account.session, ack, ack.Symbol)
	case Overfill:
		h.report(o, ExecNew, nil)
		more := f.With.Qty
		if lot := h.symbols[o.sym].c.Lot; more%lot != 0 || more == 0 {
			more += lot - more%lot
		}
		if o.status.Open() { // the report may have triggered cancel-on-disconnect
			h.forceFill(o, o.leaves()+more, h.cause.n)
		}
	default:
		h.acknowledge(o)
	}
	if o.status.Open() {
		h.matcher.enter(o)
	}
}

// faultAfterReply applies faults that act after a request was answered. by is the number of the
// fault's ledger line.
func (h *exchangeState) faultAfterReply(s *session, req *Request, f firing, by uint64) {
	if f.armed == nil {
		return
	}
	o := s.account.byCl.Get(req.ClOrdID)
	act := map[FaultKind]func(){
		Forget:             func() { h.forget(o) },
		UnsolicitedCancel:  func() { h.unsolicited(o, by, func() error { return h.withdraw(o) }) },
		UnsolicitedRestate: func() { h.unsolicited(o, by, func() error { return h.trim(o, f.With.Qty) }) },
		HaltFault:          func() { h.venueFault(f, req.Symbol) },
		SplitFault:         func() { h.venueFault(f, req.Symbol) },
		RestartFault:       func() { h.venueFault(f, req.Symbol) },
	}[f.kind()]
	switch {
	case act == nil:
	case oneOf(f.Kind, HaltFault, SplitFault, RestartFault):
		act()
	default:
		h.after(f.With.Delay, act)
	}
}

// unsolicited calls do if o is still open, attributing the change to ledger line by.
func (h *exchangeState) unsolicited(o *order, by uint64, do func() error) {
	if o == nil || !o.status.Open() {
		return
	}
	h.cause = cause{n: by}
	defer func() { h.cause = cause{} }()
	_ = do() // a change that is invalid by now is skipped
}

// forget cancels an order without a report. Later requests about it get "unknown order".
func (h *exchangeState) forget(o *order) {
	if o == nil || !o.status.Open() {
		return
	}
	h.finish(o, StatusCancelled, "forgotten")
	h.byOID.Delete(o.oid)
	for _, id := range o.ids {
		keytable.DeleteValue(&o.account.byCl, id, o)
	}
}

// withdraw cancels an order and sends an unsolicited cancel report.
func (h *exchangeState) withdraw(o *order) error {
	h.finish(o, StatusCancelled, "withdrawn")
	h.report(o, ExecCancelled, nil)
	return nil
}

// trim reduces an order's open quantity by off, or by half if off is 0.
func (h *exchangeState) trim(o *order, off market.Qty) error {
	lot := h.symbols[o.sym].c.Lot
	if off == 0 {
		off = max(lot, o.leaves()/2-o.leaves()/2%lot)
	}
	return h.engine.restate(Restate{OrderID: o.oid, Qty: o.qty - h.lots(o, off), Reason: RestateDecline})
}

// venueFault applies a halt, split or restart fault. An empty symbol means all symbols.
func (h *exchangeState) venueFault(f firing, sym market.Symbol) {
	var at []int
	if sym = cmp.Or(f.On.Symbol, sym); sym == "" {
		at, _ = h.symbolIndexes()
	} else {
		at, _ = h.symbolIndexes(sym)
	}
	switch f.kind() {
	case HaltFault:
		for _, i := range at {
			h.haltFor(i, f)
		}
	case SplitFault:
		for _, i := range at {
			_ = h.engine.split(Split{Symbol: h.symbols[i].sym, By: 2}) // skipped on overflow
		}
	case RestartFault:
		h.down = h.now + market.Timestamp(f.With.Delay)
		for _, s := range slices.Clone(h.sessions) {
			if s.up {
				h.close(s, "disconnect", "fault "+f.ID, Cut{"fault " + f.ID})
			}
		}
	default:
	}
}

func (h *exchangeState) haltFor(i int, f firing) {
	if h.symbols[i].phase != PhaseContinuous {
		return
	}
	h.engine.setPhase(i, PhaseHalt)
	h.after(f.With.Delay, func() {
		if h.symbols[i].phase == PhaseHalt {
			h.engine.setPhase(i, PhaseContinuous)
		}
	})
}

// scheduleFaults sets a timer for each fault that fires at a fixed time.
func (h *exchangeState) scheduleFaults() {
	for _, f := range h.plan.faults {
		if !f.timed() {
			continue
		}
		h.timers.add(h.plan.start+market.Timestamp(f.When.At), func() {
			if !slices.Contains(h.plan.faults, f) {
				return // the fault was removed in the meantime
			}
			f.seen++
			f.fired++
			h.faultLine(firing{armed: f}, fmt.Sprintf("at %v", f.When.At))
			h.venueFault(firing{armed: f}, "")
		})
	}
}
