package feeds

import "slices"

const (
	confirmations = 3  // consecutive packets that confirm a new session or a sequence reset
	maxLines      = 16 // any further lines share the last entry
)

// line is the progress of one line in the current epoch. Resets and reordering are detected per
// line, because one line may lag behind another.
type line struct {
	next uint64 // sequence number that follows the newest packet
	sent int64  // send time of the newest packet
	high uint64 // one past the highest sequence number seen
	lows int    // consecutive heartbeats below high
}

func (c *Channel) line(n int) *line {
	n = lineNumber(n)
	for len(c.lines) <= n {
		c.lines = append(c.lines, line{})
	}
	return &c.lines[n]
}

// lineNumber clamps n to a valid line index.
func lineNumber(n int) int { return min(max(n, 0), maxLines-1) }

// resets reports whether h shows that the session's sequence numbers were reset.
func (l *line) resets(h *Header, t Traits) bool {
	if t.SendTimes {
		return l.high > 0 && h.First < l.next && h.Sent > l.sent
	}
	if h.First >= l.high {
		l.lows = 0
		return false
	}
	if h.Count == 0 && !h.End {
		l.lows++
	}
	return l.lows >= confirmations
}

func (l *line) saw(h *Header, end uint64) {
	if h.Sent >= l.sent {
		l.next, l.sent = end, h.Sent
	}
	l.high = max(l.high, end)
}

// candidate is an unconfirmed session: either a new one or a corrupted session ID.
type candidate struct {
	session Session
	packets []Input // copies of the packets received so far
}

// discard drops the candidate's packets and counts them as strays.
func (k *candidate) discard(c *Channel) {
	for _, p := range k.packets {
		c.books.Counts.Strays++
		if f := c.cfg.Events.Stray; f != nil {
			f(p.Line)
		}
	}
	clear(k.packets)
	k.packets = k.packets[:0]
}

// otherSession handles a packet that is not from the current session. Packets of a previous session
// are dropped as late, unless the current session is silent. In that case the switch may have been
// a mistake, and the channel can switch back.
func (c *Channel) otherSession(now int64, in Input, h *Header) {
	if in.Kind != Packet {
		return // a late response to an earlier request
	}
	silent := !c.cfg.Offline && now-c.books.lastProgress > c.silenceTimeout()
	left := c.isPrevious(h.Session)
	if left {
		c.books.Counts.StaleDropped += uint64(h.Count)
		if f := c.cfg.Events.StaleDropped; f != nil {
			f(uint64(h.Count))
		}
		if !silent {
			return
		}
	}
	k := &c.foreign
	if h.Session != k.session {
		k.discard(c)
	}
	k.session = h.Session
	kept := in
	kept.Data = append([]byte(nil), in.Data...)
	k.packets = append(k.packets, kept)
	if c.ended && !left || silent && !left || len(k.packets) >= confirmations {
		c.adopt(now)
	}
}

func (c *Channel) isPrevious(s Session) bool {
	return slices.Contains(c.previous[:c.numPrevious], s)
}

// adopt switches to the candidate session and processes its buffered packets.
func (c *Channel) adopt(now int64) {
	c.flushHeld(now)
	copy(c.previous[1:], c.previous[:])
	c.previous[0] = c.session
	c.numPrevious = min(c.numPrevious+1, len(c.previous))
	packets := c.foreign.packets
	c.foreign.packets = nil
	for i, p := range packets {
		var h Header
		if _, ok := c.transport.Parse(p.Data, &h); !ok {
			continue // unreachable: the packet was parsed on arrival
		}
		c.books.Stamp(p.Recv, now)
		if i == 0 {
			c.begin(now, &h, "new session")
		}
		c.sequence(now, p, &h)
	}
}

// begin starts an epoch at packet h, with empty books. If Memory knows the session, trades that
// were already published are not repeated, unless the sequence numbers were reset.
func (c *Channel) begin(now int64, h *Header, why string) {
	d := &c.books
	old := Pos{d.pos.Epoch, c.expect}
	first := !c.started
	known, latest := c.memory.lookup(h.Session)
	if c.started && h.Session == c.session {
		known = sessionProgress{}
	}
	known.session = h.Session
	epoch := old.Epoch + 1
	if first && latest {
		epoch = old.Epoch // keep the epoch number from before the restart
	}
	c.memory.begin(epoch, known)
	c.started, c.ended, c.session, d.lastProgress = true, false, h.Session, now
	c.expect, c.high, c.top = h.First, known.published, h.First
	c.lines = append(c.lines[:0], known.lines...)
	c.seen.clear()
	c.hold.drop()
	c.recovery.close()
	d.At(Pos{epoch, h.First}, d.Counts.Messages, 0)
	state := c.join(now, h, known.top())
	if h.First != 1 {
		d.Counts.LateJoin = d.Counts.LateJoin || first
	}
	if d.state == Quarantined {
		state, d.exact = Quarantined, false
	}
	if !first {
		d.Counts.Resets++
	}
	c.codec.Reset(d)
	d.newEpoch(state, why)
	if f := c.cfg.Events.Reset; f != nil && !first {
		f(old, d.pos)
	}
}

// join returns the initial state of an epoch whose first packet is h and whose messages before top
// are known to exist. A late join is recovered like any gap, unless Traits.Images is set.
func (c *Channel) join(now int64, h *Header, top uint64) State {
	if c.traits.Images {
		c.books.exact = true
		return Live
	}
	c.books.exact = h.First == 1 || c.cfg.Requests
	if c.books.exact {
		c.expect, c.top = 1, max(c.top, top)
	}
	switch {
	case h.First != 1:
		return Syncing
	case c.top > 1:
		c.recovery.open(now) // later messages are known to exist
		if f := c.cfg.Events.GapOpen; f != nil {
			f(c.expect, c.top-1)
		}
		return Syncing
	default:
		return Live
	}
}
