package feeds

import "time"

// bufferEarly buffers a datagram that arrived after a gap. Beyond Limits.Hold datagrams, it starts
// recovery if possible, during which Limits.Ring applies. Otherwise it declares the gap lost.
func (c *Channel) bufferEarly(now int64, e heldDatagram) {
	if c.hold.has(e.first, e.count, e.in.Data) {
		c.books.Counts.Duplicates += uint64(e.count)
		return
	}
	c.openGap(now)
	if !c.recovery.asking {
		for c.hold.len() >= c.cfg.Limits.Hold && e.first > c.expect {
			if c.escalate(now) {
				break
			}
			c.lose(min(c.hold.first(), e.first))
			c.drainKept()
		}
	}
	if e.first <= c.expect {
		c.deliver(&e)
		c.drain(now)
		return
	}
	c.boundRing(e)
	c.hold.put(e)
	if f := c.cfg.Events.Hold; f != nil {
		f(c.hold.len())
	}
}

// openGap records a new gap and immediately takes the channel out of state Live.
func (c *Channel) openGap(now int64) {
	if c.recovery.since != 0 || c.hold.len() > 0 {
		return
	}
	c.recovery.open(now)
	if f := c.cfg.Events.GapOpen; f != nil {
		f(c.expect, c.top-1)
	}
	switch c.books.state {
	case Live:
		c.books.TurnAll(Suspect, "gap")
	case Stale, Down:
		if !c.ended {
			c.books.TurnAll(Syncing, "gap after silence")
		}
	default:
	}
}

// boundRing empties the reorder buffer if e does not fit. The dropped messages are requested again.
func (c *Channel) boundRing(e heldDatagram) {
	l := c.cfg.Limits
	if c.hold.messages+e.count <= l.Ring && c.hold.bytes+len(e.in.Data) <= l.RingBytes {
		return
	}
	if f := c.cfg.Events.RingDropped; f != nil {
		f(c.hold.messages)
	}
	c.hold.drop()
}

// drain delivers the buffered datagrams that are now in sequence, and closes the gap if nothing is
// missing.
func (c *Channel) drain(now int64) {
	c.drainKept()
	if c.recovery.since == 0 || c.recovery.restart != 0 || c.hold.len() > 0 || c.expect < c.top {
		return
	}
	how := "line"
	switch {
	case c.recovery.useSnapshot:
		how = "snapshot"
	case c.recovery.asking:
		how = "retransmission"
	}
	took := now - c.recovery.since
	c.recovery.close()
	lost := !c.books.exact
	if lost && !c.traits.Images || c.ended {
		return // the books cannot be Live after a loss or the end of the session
	}
	if f := c.cfg.Events.GapClosed; f != nil && !lost {
		f(how, time.Duration(took))
	}
	if c.books.state != Quarantined {
		c.books.exact = true
		c.caughtUp(now, "gap closed")
	}
}

// caughtUp sets the channel Live after all known messages were applied. If the lines are silent it
// sets Stale instead, because retransmissions do not show whether newer messages exist.
func (c *Channel) caughtUp(now int64, why string) {
	if !c.cfg.Offline && now-c.lastPacket > c.silenceTimeout() {
		c.books.TurnAll(Stale, "silence")
		return
	}
	c.books.lastProgress = now
	c.books.TurnAll(Live, why)
}

func (c *Channel) drainKept() {
	mono := c.books.mono
	for c.hold.len() > 0 && c.hold.first() <= c.expect {
		e := c.hold.pop()
		c.books.Stamp(e.in.Recv, mono)
		c.deliver(&e)
		c.hold.release(e)
	}
}

// lose declares the missing messages before sequence number to lost. The books are then unusable
// until they are replaced.
func (c *Channel) lose(to uint64) {
	n := to - c.expect
	c.books.Counts.Gaps++
	c.books.Counts.GapMessages += n
	c.books.exact = false
	if c.traits.Images {
		c.books.suspectAll("gap")
	}
	c.seen.skip(c.expect, to)
	c.expect = to
	c.high = max(c.high, to)
	if f := c.cfg.Events.GapLost; f != nil {
		f(n)
	}
}

// flushHeld declares all gaps lost and delivers the buffered datagrams.
func (c *Channel) flushHeld(now int64) {
	for c.hold.len() > 0 {
		c.lose(c.hold.first())
		c.drainKept()
	}
	if c.expect < c.top && c.recovery.since != 0 {
		c.lose(c.top)
	}
	c.drain(now)
}

// quarantine disables the channel until an operator or an automatic retry lifts the quarantine.
func (c *Channel) quarantine(why string) {
	c.books.exact = false
	if c.books.state != Quarantined && !c.cfg.Offline {
		c.recovery.quarantined(c.books.mono)
	}
	c.books.TurnAll(Quarantined, why)
}
