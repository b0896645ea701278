package sim

import (
	"fmt"
	"slices"

	"github.com/failshut/failshut/market"
)

// session is the state of an order entry session, which persists across logons.
type session struct {
	cfg     SessionConfig
	account *account
	up      bool
	sub     string // node that logged on most recently
	in, out uint64 // next incoming and outgoing sequence numbers
	stored  []Reply
	arrival market.Timestamp // on a paper venue, when its latest request arrives
	logons  uint64           // logon count; lets timers detect a reconnect

	inherited bool // from the previous run: numbering continues where the first logon expects it
	resetDue  bool // the day changed, and the next logon restarts the sequence numbers
	fills     int  // fill reports sent, for Broker.UnreadableEvery

	halfOpen bool         // a fault silently drops all traffic
	stuck    bool         // a fault has paused reading
	queue    []Received   // requests received while stuck
	held     []*heldReply // replies held back by a reorder fault
}

func (h *exchangeState) link(s *session, event string, l LinkLine) {
	l.Session, l.Account, l.Event = s.cfg.ID, s.account.id, event
	h.line("link", &l)
}

func (h *exchangeState) logon(in Session) {
	s := h.bySession.Get(in.ID)
	if s == nil {
		h.line("link", &LinkLine{Session: in.ID, Event: "refused", Why: ErrUnknownSession.Error()})
		h.refuseLogon(in.ID, fmt.Errorf("%w: %q", ErrUnknownSession, in.ID))
		return
	}
	f, hit := h.plan.hit(h.now, in.ID, "A", "", func(FaultKind) bool { return true })
	if hit {
		h.faultLine(f, "A "+in.Sub)
	}
	if f.kind() == LogonSlow {
		h.after(f.With.Delay, func() { h.tryLogon(s, in, firing{}) })
		return
	}
	h.tryLogon(s, in, f)
}

func (h *exchangeState) tryLogon(s *session, in Session, f firing) {
	err := h.admit(s, in, f)
	if err != nil {
		h.link(s, "refused", LinkLine{InSeq: in.Seq, Why: err.Error()})
		h.refuseLogon(in.ID, err)
		return
	}
	s.in = in.Seq + 1
	s.up, s.sub = true, in.Sub
	s.logons++
	reset, why := s.resetDue && !in.Reset, "new day"
	s.resetDue = false
	if f.kind() == SeqReset {
		reset, why = true, "fault "+f.ID
	}
	if reset {
		h.link(s, "seq_reset", LinkLine{InSeq: s.in, OutSeq: s.out, Why: why})
		s.out, s.stored = 1, nil
	}
	seq := s.number()
	h.link(s, "logon", LinkLine{InSeq: in.Seq, OutSeq: seq})
	h.emit(Deliver{Session: in.ID, Reply: Reply{Seq: seq, Time: h.now, Body: Welcome{Reset: in.Reset || reset}}})
	switch from := max(1, in.Expect); f.kind() {
	case GapFillForReplay:
		h.gapFill(s, from, seq)
	case DupResend:
		h.resend(s, from, seq)
		h.resend(s, from, seq)
	default:
		h.resend(s, from, seq)
	}
	h.emit(Deliver{Session: in.ID, Reply: Reply{Time: h.now, Body: Replayed{}}})
}

func (h *exchangeState) refuseLogon(id SessionID, err error) {
	h.emit(Deliver{Session: id, Logon: true, Reply: Reply{Time: h.now, Body: Refused{err}}})
}

// refuse rejects an input.
func (h *exchangeState) refuse(id SessionID, err error) {
	h.emit(Deliver{Session: id, Reply: Reply{Time: h.now, Body: Refused{err}}})
}

// admit validates a logon and disconnects the connection that it replaces. Its error texts are
// stored in the ledger and must not change.
func (h *exchangeState) admit(s *session, in Session, f firing) error {
	if f.kind() == LogonRefused || h.now < h.down {
		return fmt.Errorf("%w: %q", ErrDown, in.ID)
	}
	if s.up && !s.cfg.Takeover {
		return fmt.Errorf("%w: %q as %q", ErrLoggedOn, in.ID, s.sub)
	}
	if in.Seq == 0 {
		return fmt.Errorf("%w: logon number 0, want at least 1", ErrSequence)
	}
	if err := h.checkReset(s, in); err != nil {
		return err
	}
	if !in.Reset && !s.resetDue && in.Seq < s.in { // FIX has no code for this, so clients match the text
		return fmt.Errorf("%w: MsgSeqNum too low: logon number %d, want at least %d", ErrSequence, in.Seq, s.in)
	}
	if s.inherited && s.logons == 0 {
		s.out = max(s.out, in.Expect)
	}
	if !in.Reset && in.Expect > s.out {
		return fmt.Errorf("%w %d, next is %d", errExpectsMore, in.Expect, s.out)
	}
	if s.up {
		h.close(s, "disconnect", "takeover", Cut{"takeover"})
	}
	if in.Reset {
		h.link(s, "seq_reset", LinkLine{InSeq: s.in, OutSeq: s.out})
		s.in, s.out, s.stored = in.Seq, 1, nil
	}
	if in.Seq > s.in && h.rules < 3 {
		h.link(s, "gap_fill", LinkLine{From: s.in, To: in.Seq - 1, Why: "client"})
	}
	return nil
}

var errExpectsMore = fmt.Errorf("%w: client expects", ErrSequence)

// checkReset applies the reset policy to a logon.
func (h *exchangeState) checkReset(s *session, in Session) error {
	b, moved := h.cfg.Broker, in.Sub != s.sub && s.logons > 0
	allowed := b.ResetRequired || b.DailySequenceReset || s.cfg.Reset == ResetAlways || s.cfg.Reset == ResetTakeover && moved
	switch {
	case in.Reset && !allowed:
		return fmt.Errorf("%w: policy %q, node %q after %q", ErrReset, s.cfg.Reset, in.Sub, s.sub)
	case !in.Reset && b.ResetRequired:
		return fmt.Errorf("%w: logon requires ResetSeqNumFlag=Y", ErrSequence)
	}
	return nil
}

// resend resends the stored replies with sequence numbers in [from, end).
func (h *exchangeState) resend(s *session, from, end uint64) {
	missed := func(r Reply) bool { return r.Seq >= from && r.Seq < end }
	if from >= end || h.rules >= 3 && !slices.ContainsFunc(s.stored, missed) { // only logons and logouts
		return
	}
	h.link(s, "resend_request", LinkLine{From: from, To: end - 1})
	next := from
	for _, r := range s.stored {
		if !missed(r) {
			continue
		}
		h.gapFill(s, next, r.Seq)
		next = r.Seq + 1
		r.PossDup = true
		l := h.sendLine(s, r.Body)
		l.Seq, l.Fate = r.Seq, FateResent
		h.line("send", l)
		h.emit(Deliver{Session: s.cfg.ID, Reply: r})
	}
	h.gapFill(s, next, end)
}

// gapFill records that the sequence numbers in [next, end) have nothing to resend.
func (h *exchangeState) gapFill(s *session, next, end uint64) {
	if next < end {
		h.link(s, "gap_fill", LinkLine{From: next, To: end - 1})
	}
}

func (s *session) number() uint64 {
	s.out++
	return s.out - 1
}

func (h *exchangeState) ended(in Ended) {
	s := h.bySession.Get(in.Session)
	if s == nil || !s.up {
		return
	}
	if in.Why == WhyLogout {
		s.in++ // the logout message itself
		h.close(s, "logout", "", LoggedOut{})
		return
	}
	h.close(s, "disconnect", in.Why, Cut{in.Why})
}

// close ends the current logon, notifies the client and applies cancel-on-disconnect.
func (h *exchangeState) close(s *session, event, why string, last Body) {
	s.up, s.halfOpen, s.stuck, s.queue = false, false, false, nil
	l := LinkLine{InSeq: s.in, OutSeq: s.out, Why: why}
	r := Reply{Time: h.now, Body: last}
	if event == "logout" {
		r.Seq = s.number()
	}
	h.link(s, event, l)
	h.emit(Deliver{Session: s.cfg.ID, Reply: r})
	h.releaseHeld(s)
	if s.cfg.COD != CODBoth && string(s.cfg.COD) != event {
		return
	}
	if s.cfg.Grace == 0 {
		h.cancelAll(s)
		return
	}
	logons := s.logons
	h.after(s.cfg.Grace, func() {
		if !s.up && s.logons == logons {
			h.cancelAll(s)
		}
	})
}

func (h *exchangeState) cancelAll(s *session) {
	if len(s.account.open) == 0 {
		return
	}
	h.link(s, "cod", LinkLine{})
	for _, o := range slices.Clone(s.account.open) {
		if o.status.Open() {
			h.finish(o, StatusCancelled, "cod")
			h.report(o, ExecCancelled, nil)
		}
	}
}

// transmit numbers and stores a reply, and sends it if the client is connected. It returns the
// ledger line number.
func (h *exchangeState) transmit(s *session, b Body, l *SendLine) uint64 {
	fate := FateSent
	if l.Copy != 0 {
		fate = FateDuplicated
	}
	hears := s.up && !s.halfOpen
	if !hears {
		fate = FateHeld
	}
	r, n := h.store(s, b, l, fate)
	switch d := (Deliver{Session: s.cfg.ID, Reply: r}); {
	case hears && h.paper: // only Venue reads its outputs, and a pointer needs no allocation of its own
		h.emit(h.slabs.deliveries.New(d))
	case hears:
		h.emit(d)
	}
	h.releaseHeld(s)
	return n
}

func (h *exchangeState) store(s *session, b Body, l *SendLine, fate string) (Reply, uint64) {
	r := Reply{Seq: s.number(), Time: h.now + h.skew, Body: h.asSent(s, b)}
	if len(s.stored) >= h.cfg.Store {
		s.stored = slices.Delete(s.stored, 0, 1+h.cfg.Store/16)
	}
	s.stored = append(s.stored, r)
	l.Seq, l.Fate = r.Seq, fate
	return r, h.line("send", l)
}

func (h *exchangeState) faultLine(f firing, target string) uint64 {
	return h.line("fault", &FaultLine{ID: f.ID, Kind: string(f.Kind), Firing: f.fired, Target: target, Drawn: f.drawn})
}

// sendLine builds the ledger line for a reply.
func (h *exchangeState) sendLine(s *session, b Body) *SendLine {
	if h.linesUnused() {
		return &h.spare.send
	}
	l := h.slabs.send.New(SendLine{Session: s.cfg.ID, Account: s.account.id})
	switch b := b.(type) {
	case Report:
		l.Msg, l.Cl, l.Orig, l.OID, l.Exec = "8", b.ClOrdID, b.Orig, b.OrderID, b.ExecID
		l.Ref = b.ExecRef
		l.Type, l.Status, l.Last, l.LastPx, l.Avg = b.Type, b.Status, b.LastQty, b.LastPx, b.AvgPx
		totals := h.slabs.qty.Clone(b.Qty, b.Cum, b.Leaves)
		l.Qty, l.Cum, l.Leaves = &totals[0], &totals[1], &totals[2]
		if b.Reason != 0 {
			l.Reason = new(b.Reason)
		}
	case CancelReject:
		l.Msg, l.Cl, l.Orig, l.OID, l.Status, l.Reason = "9", b.ClOrdID, b.Orig, b.OrderID, b.Status, &b.Reason
	case MassCancelReport:
		l.Msg, l.Cl = "r", b.ClOrdID
	case PositionReport:
		l.Msg, l.Cl = "AP", b.ReqID
	case BusinessReject:
		l.Msg, l.Cl, l.Reason = "j", b.ClOrdID, &b.Reason
	case SessionReject:
		l.Msg, l.Cl, l.Reason = "3", b.ClOrdID, &b.Reason
	case Welcome, Refused, Replayed, LoggedOut, Cut: // recorded as LinkLine instead
	}
	return l
}
