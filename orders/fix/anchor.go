package fix

import (
	"hash/fnv"
	"math"
	"sync"

	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/orders"
)

// A copy may predate a sequence reset, and a Logon does not say which reset its number counts from. The
// journal therefore identifies one message of its numbering. After a move, the session has the venue resend
// that number. Another message proves a reset, so it logs on again and requests every message. A gap fill
// proves nothing, because a venue may keep only recent messages, so the account only reconciles.

const (
	anchorCursor = "/anchor" // follows the session's name
	anchorEvery  = 256       // sequence numbers between anchors, because a venue may keep only recent messages
)

// anchor identifies an application message, or is 0. From the highest bit down, it has the sequence number
// (32 bits), a hash (31 bits), and whether the message reports an order event. It is journalled as a Cursor.
type anchor uint64

func (a anchor) seq() int      { return int(a >> 32) }
func (a anchor) isEvent() bool { return a&1 == 1 }

// anchorOf returns the same anchor for a message and for its resend.
func anchorOf(message []byte) anchor {
	value := func(tag string) []byte { return rawValue(message, "\x01"+tag+"=") }
	h, event := fnv.New32a(), anchor(1)
	for _, tag := range [...]string{"35", "11", "17"} {
		_, _ = h.Write(value(tag))
	}
	if !rawIs(message, fix44.MsgExecutionReport) || string(value("150")) == "I" || string(value("20")) == "3" {
		sent := value("122") // replies to requests can be the same after each reset, except for their time
		if len(sent) == 0 {
			sent = value("52")
		}
		_, _ = h.Write(sent[:min(len(sent), len("20060102-15:04:05"))])
		event = 0
	}
	return anchor(rawSeq(message)&math.MaxInt32)<<32 | anchor(h.Sum32())&^1 | event //nolint:gosec // masked
}

// anchorCheck is the progress of comparing an anchor with the venue's message. It is safe for concurrent use.
type anchorCheck struct {
	mu      sync.Mutex
	needed  bool   // no logon since the latest move has received all missed messages
	want    anchor // what this logon has yet to confirm, or 0
	step    checkStep
	stepped int64 // monotonic time of the latest step
}

type checkStep uint8

const (
	notAsked checkStep = iota
	asked
	confirmed
	doubted // the venue has resent nothing
	refuted // the session is logging out
	ignored // the venue has not answered the Logout
)

// begin starts a logon with the journal's anchor.
func (c *anchorCheck) begin(moved bool, a anchor) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.needed, c.want, c.step = c.needed || moved, 0, notAsked
	if c.needed {
		c.want = a
	}
}

func (c *anchorCheck) pending() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.want != 0
}

// replayed follows the missed messages. It returns the anchor that is still unconfirmed, and whether the
// caller must request it.
func (c *anchorCheck) replayed(now int64) (want anchor, ask bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.needed = c.want != 0
	if !c.needed || c.step != notAsked {
		return c.want, false
	}
	c.step, c.stepped = asked, now
	return c.want, true
}

// observe takes a venue message. It returns the step that this began, or notAsked.
func (c *anchorCheck) observe(message []byte, now, timeout int64) checkStep {
	c.mu.Lock()
	defer c.mu.Unlock()
	answers, late := rawSeq(message) == c.want.seq(), now-c.stepped > timeout
	switch {
	case c.want == 0:
		return notAsked
	case c.step >= refuted && late:
		c.step = ignored
	case c.step != asked:
		return notAsked
	case answers && anchorOf(message) == c.want:
		c.step, c.want = confirmed, 0
	case answers && !rawIs(message, fix44.MsgSequenceReset):
		c.step = refuted
	case answers, late, rawIs(message, fix44.MsgReject):
		c.step, c.want = doubted, 0
	default:
		return notAsked
	}
	c.stepped = now
	return c.step
}

// moveAnchor makes a delivered message the anchor if that is due. Order events are preferred, because a
// venue may replace other messages with a gap fill.
func (e *Engine) moveAnchor(message []byte) {
	l := e.line.Load()
	if l == nil || e.cfg.LastMove == nil || e.cfg.NoResend {
		return
	}
	old := anchor(l.anchor.Load())
	if old.isEvent() && rawSeq(message) < old.seq()+anchorEvery || e.check.pending() {
		return
	}
	if a := anchorOf(message); old == 0 || a.isEvent() {
		l.anchor.Store(uint64(a))
		e.notify(orders.Cursor{Origin: orders.Origin{Session: e.Session() + anchorCursor, Seq: uint64(a)}})
	}
}

// awaitsAnchor requests the anchor once the messages before the Logon reply have arrived, and reports whether
// it is unconfirmed.
func (e *Engine) awaitsAnchor(logonSeq int) bool {
	want, ask := e.check.replayed(e.cfg.Now().Mono)
	switch {
	case !ask:
	case want.seq() >= logonSeq:
		e.logOutToRewind()
	default:
		m := message(fix44.MsgResendRequest)
		m.Body.SetInt(fix44.BeginSeqNo, want.seq())
		m.Body.SetInt(fix44.EndSeqNo, want.seq())
		_ = e.put(e.urgent, item{message: m}, "resend request") // watchAnchor has a timeout
	}
	return want != 0
}

// watchAnchor looks for the resent anchor, which quickfixgo ignores as a duplicate.
func (e *Engine) watchAnchor(message []byte) {
	if e.waits.Load() == 0 {
		return
	}
	switch e.check.observe(message, e.cfg.Now().Mono, int64(e.cfg.LogonWithin)) {
	case doubted:
		if l := e.line.Load(); l != nil {
			l.anchor.Store(0)
		}
		e.lost("the venue did not resend a known message, so the sequence numbers may have been reset since this node's copy")
		fallthrough
	case confirmed:
		e.counted(e.store.NextTargetMsgSeqNum())
	case refuted:
		e.logOutToRewind()
	case ignored:
		e.cut()
	default:
	}
}

// logOutToRewind makes the next logon request every message. Fewer venues cancel orders on a Logout than on a
// disconnect.
func (e *Engine) logOutToRewind() {
	e.rewinds.Store(true)
	e.cfg.Log.Warn("the FIX sequence numbers were reset since this node's copy; requesting all messages",
		"event", "sequence", "session", e.Session())
	_ = e.put(e.urgent, item{message: message(fix44.MsgLogout)}, "logout") // watchAnchor has a timeout
}
