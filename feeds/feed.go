package feeds

import "github.com/failshut/failshut/market"

// InputKind is the type of an Input. The zero value is invalid.
type InputKind uint8

// The inputs of a feed.
const (
	Packet   InputKind = iota + 1 // a datagram or WebSocket frame received on Line
	Body                          // a REST response body; Symbol is the requested symbol, if known
	Resent                        // a retransmitted datagram
	Control                       // a recorder's own log line, which is only counted
	Garbled                       // bytes that could not be read as a frame
	Tick                          // the time returned by Deadline has come
	LineUp                        // Line is connected
	LineDown                      // Line is disconnected
	End                           // end of input; open gaps are declared lost
	Retry                         // an operator lifts a quarantine
	Snapshot                      // all books, see AppendSnapshot; empty Data means the fetch failed
)

// Input is a packet or other event for a Feed to process. The caller may reuse Data after Step
// returns.
type Input struct {
	Kind   InputKind
	Line   int
	Data   []byte
	Symbol string // set only for Body
	Recv   market.Timestamp
	Torn   bool // Data ends the recording and may be truncated
}

// OutputKind is the type of an Output. The zero value is invalid.
type OutputKind uint8

// The requests that a feed can make.
const (
	// Request asks the retransmission server for messages From through To of Session.
	Request OutputKind = iota + 1
	// NeedSnapshot asks for a snapshot of Instrument, or of all books in Session if Instrument is
	// zero.
	NeedSnapshot
)

// Output is a retransmission or snapshot request that the caller of [Feed.Step] should send on the
// feed's behalf.
type Output struct {
	Kind       OutputKind
	Session    Session
	From, To   uint64 // inclusive range of sequence numbers
	Instrument market.Instrument
}

// Feed is a state machine that builds order books from a stream of market data. Channel implements
// it for datagrams; WebSocket protocols have their own implementations. A Feed is not safe for
// concurrent use.
type Feed interface {
	// Step processes one Input at monotonic time now, sends the resulting events to the Sink, and
	// returns any requests. The returned slice is valid until the next Step.
	Step(now int64, in Input) []Output
	// Deadline returns the monotonic time at which the next Tick is due, or 0 if none is.
	Deadline() int64
	// Desk returns the feed's [BookSet]: its order books, the state of each book, and its counters.
	Desk() *BookSet
	// ByType returns a new map with the number of delivered messages of each type.
	ByType() map[string]uint64
	// Detects returns how this feed detects lost messages.
	Detects() Detection
}

// Detection is the method by which a feed detects lost messages.
type Detection string

// The methods of detecting a loss.
const (
	BySequence  Detection = "sequence"  // sequence numbers show exactly what is missing
	ByChain     Detection = "chain"     // chained update IDs show a loss but not its size
	ByChecksum  Detection = "checksum"  // a checksum shows errors that reach the top of the book
	ByReference Detection = "reference" // only a later inconsistent message reveals a loss
	ByNothing   Detection = "none"
)

// Config holds the settings common to all feeds.
type Config struct {
	Venue   market.Venue
	Name    string // identifies the feed in logs
	Limits  Limits
	Sink    Sink // nil discards events
	Events  Events
	Applied func(Applied) // optional; called for each message that leaves its book Live
	Seed    uint64        // seeds the retry jitter
	// Offline is true if the input is a recording. The feed then makes no requests and gaps do not
	// time out. A gap is declared lost when more than Limits.Hold datagrams would be buffered, at a
	// sequence reset, or at the end of input.
	Offline bool
	// Requests is true if a retransmission server can resend messages, starting from sequence 1.
	Requests bool
	// Snapshots is true if a snapshot of all books can be fetched. It requires Requests, to recover
	// the messages between the snapshot and the live stream.
	Snapshots bool
	// Memory records what a live Channel published before it restarted. The Channel keeps it up to
	// date. It may be nil.
	Memory *Memory
}
