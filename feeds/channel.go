package feeds

import (
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/market"
)

// Channel is a [Feed] for one stream of sequence-numbered market data datagrams, such as a
// multicast feed. It merges the redundant A/B copies of the stream and detects session changes,
// duplicates and gaps. It requests missing messages and passes each message to its decoder
// ([Codec]) once and in order.
type Channel struct {
	books     BookSet
	cfg       Config
	transport Transport
	traits    Traits
	codec     Codec
	memory    *Memory

	started     bool
	ended       bool  // the venue has ended the session
	lastPacket  int64 // monotonic time of the last well-formed packet on any line
	session     Session
	expect      uint64 // next sequence number to deliver
	high        uint64 // subscribers have already received the messages before this one
	top         uint64 // one past the highest sequence number known to exist
	hold        reorderBuffer
	seen        digestRing
	lines       []line
	foreign     candidate
	previous    [4]Session // previous sessions, newest first
	numPrevious int        // number of previous sessions stored
	recovery    recovery
	types       [256]uint64
	head        Header
}

// Prover is implemented by a Sink that tracks quote freshness. It is notified whenever in-sync
// order books are confirmed to be up to date, for example by a heartbeat, even if no price changed.
type Prover interface {
	// Proven reports that every Live book of the feed was up to date at monotonic time mono.
	Proven(mono int64)
	// ProvenBook reports that one order book was up to date at monotonic time mono. It is for feeds
	// that sequence each book separately.
	ProvenBook(i market.Instrument, mono int64)
}

// NewChannel returns a sequenced market data feed that splits datagrams into messages with
// transport and decodes them with codec. It returns an error if cfg is invalid. The feed starts in
// state [Down].
func NewChannel(cfg Config, transport Transport, codec Codec) (*Channel, error) {
	if err := cfg.Limits.Validate(); err != nil {
		return nil, err
	}
	if cfg.Snapshots && !cfg.Requests {
		return nil, errors.New("feeds: Config.Snapshots requires Config.Requests (the retransmission server) to recover messages that follow a snapshot")
	}
	if !cfg.Venue.Valid() {
		return nil, fmt.Errorf("feeds: invalid venue %q", cfg.Venue)
	}
	memory := cfg.Memory
	if memory == nil && !cfg.Offline {
		memory = &Memory{} // needed if the channel returns to a previous session
	}
	c := &Channel{
		cfg: cfg, transport: transport, traits: transport.Traits(), codec: codec, memory: memory,
		books: NewBookSet(cfg, Down, false), seen: newDigestRing(cfg.Limits.Seen),
	}
	c.books.memory, c.books.images = memory, c.traits.Images
	c.books.pos.Epoch = memory.pos().Epoch
	c.recovery.init(cfg)
	return c, nil
}

// Desk returns the feed's [BookSet]: its order books, the state of each book, and its counters.
func (c *Channel) Desk() *BookSet { return &c.books }

// Detects returns [BySequence], because a Channel detects lost messages from gaps in sequence
// numbers.
func (c *Channel) Detects() Detection { return BySequence }

// Next returns the current session and the next expected sequence number. The Session is zero
// before the first packet.
func (c *Channel) Next() (Session, uint64) { return c.session, c.expect }

// ByType returns the number of market data messages delivered so far, keyed by the protocol's
// one-letter message type.
func (c *Channel) ByType() map[string]uint64 {
	by := map[string]uint64{}
	for t, n := range c.types {
		if n > 0 {
			by[string(rune(t))] = n
		}
	}
	return by
}

// Step processes one packet or other [Input] at monotonic time now, and returns any retransmission
// or snapshot requests to send. The result is valid until the next call.
func (c *Channel) Step(now int64, in Input) []Output {
	switch in.Kind {
	case Packet, Resent, Garbled:
		c.datagram(now, in)
	case Control, Body:
		c.books.Counts.Control++
	case LineUp:
		if !c.started {
			c.books.TurnAll(Syncing, "line up")
		}
	case LineDown:
		c.lineDown()
	case Retry:
		c.unquarantine(now)
	case Snapshot:
		c.snapshot(now, in)
	case End:
		c.finish(now)
	case Tick:
	}
	c.checkTimers(now)
	return c.books.TakeOutputs()
}

func (c *Channel) lineDown() {
	if c.books.state != Quarantined && c.books.state != Suspect && c.books.state != Recovering {
		c.books.TurnAll(Down, "line lost")
	}
}

// datagram validates one datagram and processes it if it is well-formed.
func (c *Channel) datagram(now int64, in Input) {
	c.books.Counts.Packets++
	h := &c.head
	why, ok := "not a datagram", false
	if in.Kind != Garbled {
		why, ok = c.transport.Parse(in.Data, h)
	}
	if ok {
		why, ok = c.checkLengths(h)
	}
	if !ok {
		c.books.Counts.Malformed++
		if f := c.cfg.Events.Malformed; f != nil {
			f(in.Line, why)
		}
		return
	}
	c.books.Counts.seen(in.Recv, 0, int64(c.traits.Heartbeat))
	c.books.Stamp(in.Recv, now)
	if in.Kind == Packet {
		c.lastPacket = now
	}
	c.note(in, h)
	c.route(now, in, h)
}

// checkLengths validates the length of every message before any is applied, because one wrong
// length corrupts the rest of the datagram.
func (c *Channel) checkLengths(h *Header) (why string, ok bool) {
	body := h.Body
	for range h.Count {
		var msg []byte
		msg, body = c.transport.Next(body)
		if len(msg) > 0 && c.codec.Check(msg) == BadLength {
			return "wrong message length", false
		}
	}
	return "", true
}

func (c *Channel) note(in Input, h *Header) {
	if h.Count == 0 && !h.End {
		c.books.Counts.Heartbeats++
		if f := c.cfg.Events.Heartbeat; f != nil {
			f(in.Line)
		}
	}
	if f := c.cfg.Events.Packet; f != nil {
		f(in.Line, len(in.Data), h.Count)
	}
}

// route handles session changes and sequence resets, then sequences a well-formed datagram.
func (c *Channel) route(now int64, in Input, h *Header) {
	switch {
	case !c.started:
		c.begin(now, h, "first packet")
		c.checkReset(now, in, h)
	case h.Session != c.session:
		c.otherSession(now, in, h)
		return
	default:
		c.foreign.discard(c)
		c.checkReset(now, in, h)
	}
	c.sequence(now, in, h)
}

// checkReset begins a new epoch if h shows that the session's sequence numbers were reset.
func (c *Channel) checkReset(now int64, in Input, h *Header) {
	if in.Kind == Packet && c.line(in.Line).resets(h, c.traits) {
		c.flushHeld(now)
		c.begin(now, h, "sequence started over")
	}
}

// sequence delivers a datagram of the current epoch, or buffers it if it arrived early.
func (c *Channel) sequence(now int64, in Input, h *Header) {
	end := h.First + uint64(h.Count)
	c.top = max(c.top, end)
	fresh := max(h.First, c.expect)
	before := c.expect
	if c.isProgress(in, h) {
		c.markActive(now)
	}
	e := heldDatagram{first: h.First, count: h.Count, end: h.End, line: in.Line, in: in}
	e.in.Data = h.Body
	if h.First > c.expect {
		c.bufferEarly(now, e)
	} else {
		c.deliver(&e)
		c.drain(now)
	}
	l := c.line(in.Line)
	if in.Kind == Packet && h.Count > 0 && end > before && fresh < l.high {
		c.books.Counts.Reordered++
		if f := c.cfg.Events.Reordered; f != nil {
			f(in.Line)
		}
	}
	if in.Kind == Packet {
		l.saw(h, end)
		c.memory.recordLine(lineNumber(in.Line), *l)
	} else {
		c.recovery.answered(h.First, h.Count)
	}
	if c.books.prover != nil && c.books.state == Live {
		c.books.prover.Proven(c.books.lastProgress)
	}
}

// isProgress reports whether h carries the next expected message, or is a heartbeat with that
// sequence number. Duplicates, old heartbeats and empty retransmissions do not show that the books
// are up to date.
func (c *Channel) isProgress(in Input, h *Header) bool {
	end := h.First + uint64(h.Count)
	return h.First <= c.expect && (end > c.expect || h.Count == 0 && end == c.expect && in.Kind == Packet)
}

// markActive records that a packet arrived in sequence, and leaves state Stale or Down.
func (c *Channel) markActive(now int64) {
	c.books.lastProgress = now
	s := c.books.state
	if s != Stale && (s != Down || c.ended) {
		return
	}
	switch {
	case !c.books.exact:
		c.books.TurnAll(Syncing, "start is missing")
	case c.recovery.since == 0:
		c.books.TurnAll(Live, "in sequence again")
	default:
		c.books.TurnAll(Syncing, "a hole is open")
	}
}

// deliver applies the new messages in e, which must start at or before the next expected one.
func (c *Channel) deliver(e *heldDatagram) {
	body, seq := e.in.Data, e.first
	for range e.count {
		var msg []byte
		msg, body = c.transport.Next(body)
		if seq < c.expect {
			c.duplicate(seq, msg, e.line)
		} else {
			c.apply(seq, msg)
		}
		seq++
	}
	c.codec.Flush(&c.books)
	c.books.Flush()
	if e.end && e.first >= c.expect && !c.ended {
		c.endSession()
	}
}

func (c *Channel) apply(seq uint64, msg []byte) {
	c.expect = seq + 1
	d := &c.books
	d.replaying = seq < c.high
	known := len(msg) > 0 && c.codec.Check(msg) == KnownType
	if !d.replaying {
		c.high = c.expect
		d.Counts.Messages++
		if known {
			c.types[msg[0]]++
		} else {
			c.unknown(msg)
		}
	}
	c.seen.put(seq, msg)
	if !known {
		return
	}
	d.At(Pos{d.pos.Epoch, seq}, d.Counts.Messages-1, 0)
	c.codec.Apply(d, msg)
	d.replaying = false
}

func (c *Channel) unknown(msg []byte) {
	c.books.Counts.UnknownTypes++
	if f := c.cfg.Events.UnknownType; f != nil {
		var kind byte
		if len(msg) > 0 {
			kind = msg[0]
		}
		f(kind)
	}
}

// duplicate counts a message that was already delivered or skipped. It quarantines the channel if
// the message differs from the delivered copy.
func (c *Channel) duplicate(seq uint64, msg []byte, line int) {
	c.books.Counts.Duplicates++
	if f := c.cfg.Events.Duplicate; f != nil {
		f(line)
	}
	if !c.seen.differs(seq, c.expect, msg) {
		return
	}
	c.books.Counts.Conflicts++
	if f := c.cfg.Events.Conflict; f != nil {
		f(Pos{c.books.pos.Epoch, seq})
	}
	c.quarantine("conflict")
}

// endSession marks the channel Down after the venue's end-of-session packet.
func (c *Channel) endSession() {
	c.ended = true
	c.books.Counts.EndOfSession = true
	if c.books.state != Quarantined {
		c.books.TurnAll(Down, "end of session")
	}
	if f := c.cfg.Events.EndOfSession; f != nil {
		f()
	}
}

// finish resolves open gaps and unconfirmed sessions at the end of input.
func (c *Channel) finish(now int64) {
	c.flushHeld(now)
	c.foreign.discard(c)
}

// checkTimers marks a silent channel Stale and, on a live feed, advances gap recovery.
func (c *Channel) checkTimers(now int64) {
	if c.books.state == Live && now-c.books.lastProgress > c.silenceTimeout() {
		if f := c.cfg.Events.Silence; f != nil {
			f(time.Duration(now - c.books.lastProgress))
		}
		c.books.TurnAll(Stale, "silence")
	}
	if !c.cfg.Offline {
		c.advanceRecovery(now)
	}
}

// silenceTimeout returns how long the channel may be silent before it is Stale, in nanoseconds.
func (c *Channel) silenceTimeout() int64 {
	return int64(c.cfg.Limits.Silence) * int64(c.traits.Heartbeat)
}

// Deadline returns the monotonic time at which [Channel.Step] next needs a [Tick] input to check
// its timeouts, or 0 if none is pending.
func (c *Channel) Deadline() int64 {
	at := int64(0)
	if c.books.state == Live && c.traits.Heartbeat > 0 {
		at = c.books.lastProgress + c.silenceTimeout() + 1
	}
	if c.cfg.Offline {
		return at
	}
	return earlier(at, c.gapDeadline())
}

// earlier returns the earlier of two deadlines, where 0 means no deadline.
func earlier(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}
