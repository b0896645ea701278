package sim

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// reply sends an application message to s, applying any fault that fires.
func (h *exchangeState) reply(s *session, b Body, sym market.Symbol) {
	l := h.sendLine(s, b)
	var ride firing
	if h.cause.session == s && h.cause.n != 0 {
		l.Answers = h.cause.n
		if k := h.cause.fault.kind(); k == DropAfter || k == LateAck {
			ride = h.cause.fault
		}
	}
	if f, ok := h.faultOnReply(s, b, l, sym); ok {
		ride = f
	}
	if ride.armed == nil {
		h.transmit(s, b, l)
		return
	}
	l.Fault = ride.ID
	h.sendWithFault(s, b, l, ride)
}

// faultOnReply returns the fault that fires on a reply. Bust and correct faults match only fills.
func (h *exchangeState) faultOnReply(s *session, b Body, l *SendLine, sym market.Symbol) (firing, bool) {
	if len(h.plan.faults) == 0 {
		return firing{}, false
	}
	r, ok := b.(Report)
	trades := ok && r.Type == ExecTrade
	suits := func(k FaultKind) bool { return trades || !oneOf(k, BustFault, CorrectFault) }
	f, hit := h.plan.hit(h.now, s.cfg.ID, l.Msg, sym, suits)
	if hit {
		h.faultLine(f, l.Msg+" "+string(l.Cl))
	}
	return f, hit
}

// sendWithFault applies fault f to an outgoing reply.
func (h *exchangeState) sendWithFault(s *session, b Body, l *SendLine, f firing) {
	switch f.Kind {
	case DropAfter:
		l.Fate = FateDropped
		h.line("send", l)
	case LateAck, DelayMessage:
		again := h.delayed(l)
		h.after(f.With.Delay, func() { h.transmit(s, b, again) })
	case Reorder:
		again := h.delayed(l)
		held := &heldReply{send: func() { h.transmit(s, b, again) }}
		s.held = append(s.held, held)
		h.after(f.With.Delay, func() { h.unhold(s, held) })
	case DupExec:
		first := h.transmit(s, b, l)
		again := *l
		again.Copy = first
		h.transmit(s, b, &again)
	case DisconnectAt:
		if !s.up {
			h.transmit(s, b, l)
			return
		}
		h.store(s, b, l, FateHeld)
		h.close(s, "disconnect", "fault "+f.ID, Cut{"fault " + f.ID})
	case HalfOpen:
		if s.up {
			h.makeHalfOpen(s, f)
		}
		h.transmit(s, b, l)
	case SeqGap:
		h.store(s, b, l, FateHeld)
	case SeqTooLow:
		r, _ := h.store(s, b, l, FateSent)
		if r.Seq = 1; s.up && !s.halfOpen {
			h.emit(Deliver{Session: s.cfg.ID, Reply: r})
		}
	case ClockSkew:
		h.skew = market.Timestamp(f.With.Delay)
		h.transmit(s, b, l)
		h.skew = 0
	case BustFault, CorrectFault:
		h.transmit(s, b, l)
		if r, ok := b.(Report); ok { // use a timer, as the trade is still being reported
			h.after(f.With.Delay, func() { h.reviseReported(r, f) })
		}
	default: // the other kinds apply only to requests and logons
		h.transmit(s, b, l)
	}
}

// delayed records in the ledger that a reply is delayed, and returns the line for the later send.
func (h *exchangeState) delayed(l *SendLine) *SendLine {
	l.Fate = FateDelayed
	h.line("send", l)
	again := *l
	return &again
}

// heldReply is a reply that a reorder fault holds back until the next reply has been sent.
type heldReply struct{ send func() }

// unhold sends r if it is still held back.
func (h *exchangeState) unhold(s *session, r *heldReply) {
	if i := slices.Index(s.held, r); i >= 0 {
		s.held = slices.Delete(s.held, i, i+1)
		r.send()
	}
}

// releaseHeld sends all replies that reorder faults are holding back.
func (h *exchangeState) releaseHeld(s *session) {
	held := s.held
	s.held = nil
	for _, r := range held {
		r.send()
	}
}

// reviseReported busts or corrects the execution in r, unless it is already busted.
func (h *exchangeState) reviseReported(r Report, f firing) {
	op := Operation(Bust{Exec: r.ExecID})
	if f.Kind == CorrectFault {
		c := Correct{Exec: r.ExecID, Qty: f.With.Qty}
		if c.Qty == 0 {
			c.Price = r.LastPx + h.symbols[h.bySymbol[r.Symbol]].c.Tick
		}
		op = c
	}
	_ = h.engine.operate(op)
}
