package feeds

import (
	"encoding/binary"

	"github.com/failshut/failshut/market"
)

// A snapshot holds all books of a channel at one sequence number, as messages in the feed's own
// format. It is the last resort of recovery, used when a gap exceeds Limits.Ring or retransmission
// fails. It replaces all books, and normal sequencing resumes after it.

// AppendSnapshot appends to b the header for the Data of a Snapshot input. The snapshot describes
// the books of the given session just before the message whose sequence number is next. Add its
// messages with AppendSnapshotMessage.
func AppendSnapshot(b []byte, session Session, next uint64) []byte {
	return binary.BigEndian.AppendUint64(append(b, session[:]...), next)
}

// AppendSnapshotMessage appends one feed message, of at most 65,535 bytes, to a snapshot begun with
// [AppendSnapshot].
func AppendSnapshotMessage(b, msg []byte) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(msg))), msg...) //nolint:gosec // the caller limits the length
}

// cutSnapshot parses the header of a snapshot.
func cutSnapshot(b []byte) (session Session, next uint64, messages []byte, ok bool) {
	const head = len(session) + 8
	if len(b) < head {
		return session, 0, nil, false
	}
	copy(session[:], b)
	next = binary.BigEndian.Uint64(b[len(session):])
	return session, next, b[head:], next > 0
}

// cutMessage reads the next message of a snapshot.
func cutMessage(b []byte) (msg, rest []byte, ok bool) {
	if len(b) < 2 {
		return nil, nil, false
	}
	size := int(binary.BigEndian.Uint16(b))
	if b = b[2:]; len(b) < size {
		return nil, nil, false
	}
	return b[:size], b[size:], true
}

// needsSnapshot reports whether snapshots are available and the gap exceeds Limits.Ring.
func (c *Channel) needsSnapshot() bool {
	return c.cfg.Snapshots && c.gapEnd()-c.expect > uint64(c.cfg.Limits.Ring) //nolint:gosec // Ring is positive
}

// requestSnapshot requests a snapshot. No other request is made until it arrives or times out.
func (c *Channel) requestSnapshot(now int64) {
	c.recovery.snapshotDeadline = now + int64(c.cfg.Limits.SnapshotFor)
	c.books.Ask(Output{Kind: NeedSnapshot, Session: c.session})
}

// snapshot validates a complete snapshot and then applies it. It ignores a snapshot that is no
// longer expected.
func (c *Channel) snapshot(now int64, in Input) {
	if c.recovery.snapshotDeadline == 0 {
		return
	}
	session, next, messages, ok := cutSnapshot(in.Data)
	switch {
	case len(in.Data) == 0:
		c.snapshotFailed(now, "fetch failed")
	case !ok || !c.validSnapshot(messages):
		c.snapshotFailed(now, "malformed")
	case session != c.session:
		c.snapshotFailed(now, "wrong session")
	case next < c.expect:
		c.snapshotFailed(now, "older than the gap")
	default:
		c.books.Stamp(in.Recv, now)
		c.applySnapshot(now, next, messages)
	}
}

// validSnapshot checks the length of every message in a snapshot.
func (c *Channel) validSnapshot(messages []byte) bool {
	for len(messages) > 0 {
		msg, rest, ok := cutMessage(messages)
		if !ok || len(msg) == 0 || c.codec.Check(msg) == BadLength {
			return false
		}
		messages = rest
	}
	return true
}

// applySnapshot replaces the books and resumes at message next. The books are published only after
// all later messages known to exist have been applied.
func (c *Channel) applySnapshot(now int64, next uint64, messages []byte) {
	d, r := &c.books, &c.recovery
	r.snapshotDeadline, r.useSnapshot, r.moved = 0, true, now
	c.codec.Reset(d)
	d.exact = true
	d.newEpoch(Recovering, "snapshot")
	d.replaying = true
	d.At(Pos{d.pos.Epoch, next - 1}, d.Counts.Messages, 0)
	for len(messages) > 0 {
		msg, rest, _ := cutMessage(messages)
		if c.codec.Check(msg) == KnownType {
			c.codec.Apply(d, msg)
		}
		messages = rest
	}
	c.codec.Flush(d)
	d.Flush()
	d.replaying = false
	c.seen.skip(c.expect, next)
	c.expect, c.top, c.high = next, max(c.top, next), max(c.high, next)
	if f := c.cfg.Events.Snapshot; f != nil {
		f(market.Instrument{}, true, "")
	}
	c.drain(now)
	if r.since != 0 {
		c.requestMissing(now) // request the messages between the snapshot and the buffer
	}
}

// snapshotFailed schedules a rebuild by retransmission, in case only the snapshot server is broken.
func (c *Channel) snapshotFailed(now int64, why string) {
	if f := c.cfg.Events.Snapshot; f != nil {
		f(market.Instrument{}, false, why)
	}
	c.scheduleRebuild(now, false)
	if c.books.state != Quarantined {
		c.books.TurnAll(Suspect, "no usable snapshot: "+why)
	}
}
