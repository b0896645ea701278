package feeds

import (
	"time"

	"github.com/failshut/failshut/market"
)

// Events holds optional hooks for monitoring a feed. They are called during Step and must not
// block. The redundant A/B lines of a feed are numbered from 0.
type Events struct {
	// Packet is called for each well-formed packet, and Heartbeat for each one without messages.
	Packet    func(line, bytes, messages int)
	Heartbeat func(line int)
	// Malformed is called for each discarded packet, and UnknownType for each skipped message.
	Malformed   func(line int, why string)
	UnknownType func(kind byte)
	// Duplicate is called for a message that was already delivered or declared lost. Conflict is
	// also called if the message differs from the delivered copy.
	Duplicate func(line int)
	Conflict  func(at Pos)
	// Reordered is called when new messages arrive after later ones on the same line.
	Reordered func(line int)
	// Stray is called for a packet of a session that was never confirmed. StaleDropped is called
	// for messages that belong to a previous session or predate the snapshot.
	Stray        func(line int)
	StaleDropped func(n uint64)
	// GapOpen reports the sequence range of a new gap. GapClosed reports how it was filled: "line",
	// "retransmission" or "snapshot". GapLost reports the number of lost messages, or 0 if unknown.
	GapOpen   func(from, to uint64)
	GapClosed func(how string, took time.Duration)
	GapLost   func(n uint64)
	// Request, Answered and NoAnswer report retransmission requests and their outcomes.
	Request  func(from, to uint64)
	Answered func(took time.Duration)
	NoAnswer func()
	// Hold reports the number of buffered out-of-order datagrams each time one is added.
	// RingDropped reports the number of messages discarded when the buffer overflows.
	Hold        func(datagrams int)
	RingDropped func(messages int)
	// Reset is called when the session changes or its sequence numbers restart, and EndOfSession
	// when the venue ends the session.
	Reset        func(old, new Pos)
	EndOfSession func()
	// BookState is called for every state change, in the order in which subscribers see them. A
	// zero instrument means the whole channel.
	BookState func(i market.Instrument, from, to State, why string)
	// Snapshot reports that a snapshot was applied, or why it was not; a zero instrument means the
	// whole channel. Unapplied is called for a message whose book is not Live.
	Snapshot  func(i market.Instrument, applied bool, why string)
	Unapplied func(i market.Instrument)
	// Oracle reports a comparison of a book with the venue's own best bid and ask. Contradiction
	// reports a message that is inconsistent with the book. Crossed reports a crossed book. Refused
	// reports a symbol or value that cannot be represented.
	Oracle        func(i market.Instrument, ok bool)
	Contradiction func(i market.Instrument, kind string)
	Crossed       func(i market.Instrument)
	Refused       func(i market.Instrument, kind string)
	// Silence is called when the channel becomes Stale, with the time since it last made progress.
	Silence func(d time.Duration)
}
