package feeds

import "time"

// Session is the venue's session identifier, padded with zero bytes. A Transport also includes any
// other fields that identify the stream, such as channel and protocol IDs.
type Session [16]byte

// Header is the parsed header of a datagram. First is the sequence number of its first message or,
// if Count is 0, of the next message. Sent is the venue's send time in nanoseconds, or 0 if the
// transport has none.
type Header struct {
	Session Session
	First   uint64
	Count   int
	End     bool // the session has ended; Count is 0
	Sent    int64
	Body    []byte // the messages; a slice of the datagram
}

// Traits describes the properties of a Transport that affect sequencing.
type Traits struct {
	// Heartbeat is the interval between packets on an idle line.
	Heartbeat time.Duration
	// SendTimes is true if every header has a send time. A lower sequence number with a newer send
	// time then indicates a sequence reset. Without send times, a reset is detected after three
	// consecutive heartbeats with a lower sequence number.
	SendTimes bool
	// Images is true if each book message replaces the whole book, as in a top-of-book feed. After
	// a lost message, the feed as a whole returns to state Live, but each book stays Suspect until
	// its next update.
	Images bool
}

// Transport splits datagrams into messages, as IEX-TP and MoldUDP64 do. It must be stateless.
type Transport interface {
	Traits() Traits
	// Parse reads the header of d into h. It returns a reason and false if the header is short, the
	// version is wrong, the lengths are inconsistent, or the sequence number is 0 or would
	// overflow. If it returns true, h.Count calls to Next must consume h.Body exactly.
	Parse(d []byte, h *Header) (why string, ok bool)
	// Next returns the first message in body and the remaining bytes.
	Next(body []byte) (msg, rest []byte)
}

// Judgement is the result of checking a message's type and length.
type Judgement uint8

// The results of Codec.Check. The zero value rejects the message.
const (
	BadLength   Judgement = iota // wrong length for its type; the whole datagram is discarded
	KnownType                    // the message can be applied
	UnknownType                  // the message is skipped and counted
)

// Codec decodes one market data message format and maintains the resulting L2 or L3 order books. It
// belongs to a single [Channel], which passes it messages in sequence. It reports book changes to
// that Channel's [BookSet].
type Codec interface {
	// Check validates the type and length of msg. It must not change any state.
	Check(msg []byte) Judgement
	// Apply applies a message for which Check returned KnownType. It must call d.Applies before it
	// changes a book, and leave the book unchanged if that returns false.
	Apply(d *BookSet, msg []byte)
	// Flush is called after each datagram, so that the codec can publish batched changes.
	Flush(d *BookSet)
	// Reset empties every book at the start of a new epoch or a rebuild.
	Reset(d *BookSet)
}
