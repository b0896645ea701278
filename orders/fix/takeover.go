package fix

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/failshut/failshut/internal/wire/fixsession"
)

// A node that takes a session over without the previous node's journal resets the sequence numbers. If the
// venue refuses that, or the node continues from a copy, its outbound number may be too low. It then skips
// ahead, and answers the venue's resend request with a gap fill, so no order is ever repeated.

const (
	leastSkip   = 100_000       // how far the outbound number at least moves if the venue names none
	mostSkip    = 10_000_000    // how much further it moves if the venue gives no reason
	maxOutbound = 1<<31 - 1<<26 // leaves room in a venue's signed 32-bit counter
)

// expectedNumber finds the number in a text such as "MsgSeqNum too low, expecting 7 but received 2".
var expectedNumber = regexp.MustCompile(`expect\D{0,30}(\d{1,10})`)

// resetForTakeover makes the next logon reset the sequence numbers, once per takeover. It also clears an
// earlier sequence mismatch.
func (e *Engine) resetForTakeover(takeover uint64) {
	if takeover > e.takeover.Load() {
		e.takeover.Store(takeover)
		e.skipReset.Store(e.cfg.NoMassStatus)
		e.halted.Store(nil)
	}
	if e.moved() {
		e.halted.Store(nil)
	}
}

// takingOver reports whether no logon has succeeded since a takeover without a copy.
func (e *Engine) takingOver() bool { return e.began.Load() < e.takeover.Load() }

// moved reports whether no logon has succeeded since another node may have used the session.
func (e *Engine) moved() bool { return e.cfg.LastMove != nil && e.cfg.LastMove() != e.continued.Load() }

// settleTakeover records a successful logon.
func (e *Engine) settleTakeover() {
	e.began.Store(e.takeover.Load())
	e.skipReset.Store(false)
	e.leastOut.Store(0)
	e.unexplained.Store(0)
	if e.cfg.LastMove != nil {
		e.continued.Store(e.cfg.LastMove())
	}
}

// planTakeoverLogon decides, after a failed logon, whether the next one omits the takeover's reset. The
// attempts alternate, because an earlier process may have used the one reset that the venue allows this node.
func (e *Engine) planTakeoverLogon() {
	continues := e.takingOver() && (e.cfg.NoMassStatus || e.leastOut.Load() != 0 && e.unexplained.Load() == 0)
	e.skipReset.Store(e.resets.Swap(false) || continues)
}

// raiseOutbound handles the text of a Logout from the venue. It reports whether that refused a logon as too
// low after a takeover, in which case the next logon has a higher number.
func (e *Engine) raiseOutbound(text string) bool {
	if e.logon.Load()&1 == 1 || !e.takingOver() && !e.moved() {
		return false
	}
	next := outboundAfter(text, e.lastOutbound())
	if next != 0 {
		e.unexplained.Store(0)
		e.raiseTo(next, text)
	}
	return next != 0
}

// rewindInbound handles a Logon whose number is too low, and reports whether a move explains it. A copy may
// predate the previous owner's last reset, so the next logon requests every message since then.
func (e *Engine) rewindInbound(why string) bool {
	if e.takingOver() || !e.moved() {
		return false
	}
	e.rewinds.Store(true)
	e.cfg.Log.Warn("another node has reset the FIX sequence numbers; requesting all messages", "event", "sequence", "session", e.Session(), "why", why)
	return true
}

// raiseUnexplained handles a logon that the venue dropped, or refused without a text. After a takeover, its
// number may have been too low.
func (e *Engine) raiseUnexplained() {
	if e.resets.Load() || e.renumbered.Load() || !e.takingOver() && !e.moved() {
		return
	}
	if next := outboundAfterSilence(e.unexplained.Add(1), e.lastOutbound()); next != 0 {
		e.raiseTo(next, "the venue ended the logon without a reason")
	}
}

func (e *Engine) lastOutbound() int64 {
	out, _ := e.store.counters()
	return max(int64(out)-1, e.leastOut.Load())
}

func (e *Engine) raiseTo(next int64, why string) {
	e.leastOut.Store(next)
	e.cfg.Log.Warn("raising the outbound FIX sequence number after a takeover", "event", "sequence", "session", e.Session(), "next", next, "why", why)
}

// outboundAfterSilence returns the number to try after the nth logon that failed without a reason, or 0 to go
// on counting. The cause may as well be an outage or the previous owner's session, so only the 1st, 2nd, 4th,
// 8th and so on raise the number. A long outage thus cannot use up the venue's counter.
func outboundAfterSilence(n, sent int64) int64 {
	if n&(n-1) != 0 || sent >= maxOutbound {
		return 0
	}
	return min(sent+leastSkip+min(8*sent, mostSkip), maxOutbound)
}

// outboundAfter returns the number to try after the venue refused the number sent with the given text. It
// returns 0 if the text does not call that number too low, or if there is no higher one.
func outboundAfter(text string, sent int64) int64 {
	if text = strings.ToLower(text); !fixsession.AboutSequence(text) || sent >= maxOutbound {
		return 0
	}
	if m := expectedNumber.FindStringSubmatch(text); m != nil {
		if n, _ := strconv.ParseInt(m[1], 10, 64); n > sent && n <= maxOutbound {
			return n
		}
	}
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return r < 'a' || r > 'z' }) {
		if word == "low" || word == "lower" || word == "less" {
			return min(2*sent+leastSkip, maxOutbound)
		}
	}
	return 0
}
