package fix

import (
	"cmp"
	"strings"

	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/internal/wire/fixsession"
	"github.com/failshut/failshut/orders"
)

// dialling sets the sequence numbers before each dial. For a new manager, or after a failed
// delivery, it rewinds to the first undelivered message. Otherwise it keeps quickfixgo's counter,
// which includes session messages.
func (e *Engine) dialling() {
	l := e.line.Load()
	if l == nil {
		return
	}
	out, in := e.resetter.resume(e.store.counters())
	if fresh, broken := l.fresh.Swap(false), l.broken.Swap(false); fresh || broken {
		in = int(l.next.Load()) //nolint:gosec // it counts messages
	}
	if e.skipReset.Load() || e.rewinds.Load() {
		out, in = e.store.highest(), 1 // the journal's numbers may predate a reset
	}
	e.store.set(max(out, int(e.leastOut.Load())), in)
	e.waits.Store(0)
	e.logoutReason.Store(nil)
}

// reconnecting ends the current logon when quickfixgo starts a new connection. quickfixgo can omit
// OnLogout, such as when a Logon reply races with its timeout.
func (e *Engine) reconnecting() {
	if e.logon.Load()&1 == 1 {
		e.down("the FIX engine is reconnecting")
	}
}

// cut closes the connection to the venue, if there is one.
func (e *Engine) cut() {
	if life := e.life.Load(); life != nil {
		life.bridge.cut()
	}
}

// dialFailed reports a failed connection attempt as a logout.
func (e *Engine) dialFailed(err error) {
	e.report("logon", err.Error())
	e.notify(orders.Link{Event: orders.LinkLogout, Why: err.Error()})
}

// up handles an accepted logon.
func (e *Engine) up() {
	if e.logon.Load()&1 == 1 {
		return // quickfixgo processes the Logon again after filling a gap
	}
	if l := e.line.Load(); l != nil && l.fresh.Load() { // this logon used the sequence numbers of an earlier manager
		e.cut()
		return
	}
	if l := e.line.Load(); l != nil {
		if e.store.NextTargetMsgSeqNum() == 1 { // either side has reset the numbers
			l.renumber()
			e.sent.forget()
		}
		e.check.begin(e.moved(), anchor(l.anchor.Load()))
	}
	e.settleTakeover()
	e.settleReset()
	e.logon.Add(1)
	e.notify(orders.Link{Origin: orders.Origin{Session: e.Session()}, Event: orders.LinkLogon})
	if e.rewinds.Swap(false) || e.renumbered.Load() {
		e.notify(orders.Missed{Origin: orders.Origin{Session: e.Session()}, Why: "sequence numbers were reset", Reset: true})
	}
}

// counted receives the next inbound sequence number. Once that passes the Logon reply, all missed
// messages have been delivered.
func (e *Engine) counted(in int) {
	waits := e.waits.Load()
	if waits == 0 || int64(in) <= waits || e.logon.Load()&1 == 0 || e.awaitsAnchor(int(waits)) || !e.waits.CompareAndSwap(waits, 0) {
		return
	}
	seq := uint64(waits) //nolint:gosec // above 0
	if l := e.line.Load(); l != nil {
		seq = max(seq, l.next.Load()-1) // later messages may have preceded the anchor
	}
	e.problem.Store(nil)
	e.notify(orders.Link{Origin: orders.Origin{Session: e.Session(), Seq: seq}, Event: orders.LinkReplayed})
}

// down handles a logout or a failed logon.
func (e *Engine) down(why string) {
	if said := e.logoutReason.Swap(nil); said != nil {
		why = *said
	}
	if e.logon.Load()&1 == 1 {
		e.logon.Add(1)
		e.pace.move()
	} else {
		if !strings.HasPrefix(why, "venue: ") && !strings.HasPrefix(why, "we: ") { // see recordLogout
			e.raiseUnexplained()
		}
		e.planTakeoverLogon()
		e.logonFailed(why)
	}
	e.waits.Store(0)
	defer e.left()
	e.notify(orders.Link{Origin: orders.Origin{Session: e.Session()}, Event: orders.LinkLogout, Why: why})
}

// logonFailed reports a logon that the venue did not accept.
func (e *Engine) logonFailed(why string) {
	if e.halted.Load() != nil {
		return // reported already
	}
	if e.unwanted.Load() {
		return // the node ended the attempt, such as at shutdown
	}
	if fixsession.AboutSequence(why) {
		why += "; if this persists, " + resetRemedy
	}
	e.report("logon", "logon failed: "+cmp.Or(why, "no answer from the venue"))
}

// inspect sees each venue message before quickfixgo does, which reports neither a Logout that
// answers a Logon nor the messages that it holds back after a gap.
func (e *Engine) inspect(message []byte) {
	switch {
	case rawIs(message, fix44.MsgLogout):
		e.recordLogout("venue", string(rawValue(message, "\x0158=")))
	case rawIs(message, fix44.MsgLogon):
		e.gap = gapTimer{}
	default:
		e.watchGap(rawSeq(message))
		e.watchAnchor(message)
		e.pollReset()
		e.pollHours()
	}
}

// recordLogout records the text of a Logout. A sequence number that is too low means that one side
// has lost messages, so the session stays closed unless a reset or a takeover explains it.
func (e *Engine) recordLogout(who, text string) {
	if text == "" {
		return
	}
	text = who + ": " + e.secrets.Redact(text)
	e.logoutReason.Store(&text)
	if _, pending := e.resetter.pending(); pending || e.cfg.ResetOnLogon {
		return
	}
	if who == "venue" && e.raiseOutbound(text) {
		return
	}
	if fixsession.AboutSequence(text) && e.resetter.explains(e.cfg.Now().Wall) {
		e.requestReset("schedule: " + text)
		return
	}
	if !strings.Contains(text, "MsgSeqNum too low") {
		return
	}
	if who == "we" && e.rewindInbound(text) {
		return
	}
	if e.began.Swap(0) > 0 || e.skipReset.Load() { // the venue accepts another reset only if another node had the session
		e.cfg.Log.Warn("resetting FIX sequence numbers after a takeover", "event", "sequence", "session", e.Session(), "why", text)
		return
	}
	if e.halted.CompareAndSwap(nil, &text) {
		e.report("sequence", "sequence numbers disagree ("+text+"); "+resetRemedy+", or set session.reset if the venue resets regularly")
	}
}

// notify delivers in to the order manager. If that fails it disconnects, and delivers nothing more
// until the next logon.
func (e *Engine) notify(in orders.Inbound) {
	e.deliverMu.Lock()
	defer e.deliverMu.Unlock()
	l := e.line.Load()
	if l == nil || l.broken.Load() {
		return
	}
	if link, is := in.(orders.Link); l.fresh.Load() && (!is || link.Event != orders.LinkLogout) {
		return // from an earlier manager's logon, or after a message lost in a panic
	}
	if err := l.callbacks.Hand(in); err != nil {
		l.broken.Store(true)
		e.cut()
		if l.callbacks.Broken != nil {
			l.callbacks.Broken(err)
		}
		return
	}
	if seq := seqOf(in); seq >= l.next.Load() {
		l.next.Store(seq + 1)
	}
}

// seqOf returns the sequence number of in, or 0.
func seqOf(in orders.Inbound) uint64 {
	switch v := in.(type) {
	case orders.Report:
		return v.Seq
	case orders.CancelReject:
		return v.Seq
	case orders.BusinessReject:
		return v.Seq
	case orders.SessionReject:
		return v.Seq
	case orders.MassEnd:
		return v.Seq
	case orders.MassCancelAck:
		return v.Seq
	case orders.Answer:
		r, _ := v.Report()
		return r.Seq
	case orders.PositionReport:
		return v.Seq
	case orders.PositionsUnavailable:
		return v.Seq
	case orders.Missed:
		return v.Seq
	case orders.Link:
		return v.Seq
	default:
		return 0
	}
}
