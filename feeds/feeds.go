// Package feeds builds order books from a venue's market data, detecting and recovering from lost
// messages.
//
// Every price carries a [State]. A book is published only while it is [Live], meaning that it is
// known to be in sequence. State changes travel in the same stream as the data, so a subscriber
// learns of a gap before any later event. All buffers are bounded by [Limits].
//
// A [Feed] is a deterministic state machine: it reads no clock, starts no goroutine and does no
// I/O. The caller passes time and bytes to Step and carries out the requests that it returns.
// [Service] runs a Feed under a supervisor, on UDP sockets or on a [Stream] such as the WebSocket
// client of package wsfeed. An [Adapter] makes a protocol available to a node. The subpackages iex,
// mold, itch and binance implement protocols.
//
// A channel is one sequenced stream of messages, which may arrive on several redundant lines (A/B
// feeds). An epoch lasts until the session changes or its sequence numbers restart. Monotonic times
// are in nanoseconds.
package feeds

import (
	"errors"
	"fmt"
	"math"

	"github.com/failshut/failshut/market"
)

// Errors wrapped by Quote.Tradable.
var (
	// ErrNotLive means that the book is in a State other than Live.
	ErrNotLive = errors.New("feeds: order book is not up to date")
	// ErrOneSided means that the bid or the ask is missing.
	ErrOneSided = errors.New("feeds: one-sided quote")
	// ErrCrossed means that the bid is above the ask.
	ErrCrossed = errors.New("feeds: crossed quote")
	// ErrOutOfRange means that the best bid or ask is outside the price range of the last snapshot.
	ErrOutOfRange = errors.New("feeds: quote is outside the price range of the last order book snapshot")
)

// Pos is the position of a message in a market data feed. Epoch counts the feed's sessions and
// sequence resets that this process has seen, starting at 1. Seq is the sequence number since the
// latest of those; on WebSocket feeds it is the venue's update ID. The zero Pos means no position.
type Pos struct {
	Epoch uint32
	Seq   uint64
}

// Before reports whether p is earlier than o.
func (p Pos) Before(o Pos) bool {
	return p.Epoch < o.Epoch || p.Epoch == o.Epoch && p.Seq < o.Seq
}

// Level is a price and the total quantity resting at it. The zero Level means no level.
type Level struct {
	Price market.Price
	Qty   market.Qty
}

// SaturatedQty is the quantity shown for a level or a public trade that is too large for
// market.Qty. The true quantity is larger, so sums of such quantities need an overflow check.
const SaturatedQty = market.Qty(math.MaxInt64)

// Saturated reports whether the true quantity is too large for Qty.
func (l Level) Saturated() bool { return l.Qty == SaturatedQty }

// PriceRange is the inclusive range of prices covered by a snapshot of limited depth. Levels
// outside it are unknown. The zero PriceRange covers all prices.
type PriceRange struct{ Low, High market.Price }

// Holds reports whether p lies in r.
func (r PriceRange) Holds(p market.Price) bool {
	return r == PriceRange{} || r.Low <= p && p <= r.High
}

// Event is a Quote, Depth, Trade, Bar, StateChange or StatusChange value.
type Event interface{ feedEvent() }

// Quote is the best bid and ask of an instrument, with the State of its book. A Quote that is not
// Live has no prices. An empty side is the zero Level.
//
// Mono is the monotonic time, in nanoseconds, at which a message or heartbeat last confirmed the
// prices. Use it to measure staleness. Event and Recv, the venue's timestamp and the receive time,
// are informational.
type Quote struct {
	Pos
	Instrument  market.Instrument
	State       State
	Status      market.TradingStatus // current only while State is Live
	Bid, Ask    Level
	Last        market.Price // last trade price in this epoch; 0 if unknown
	Range       PriceRange
	Event, Recv market.Timestamp
	Mono        int64

	// LaterTrade is the price of a trade that happened after Bid and Ask and lies outside them, or 0.
	// The market may have left such a quote. Only [Board.Read] sets it.
	LaterTrade market.Price
}

// Tradable returns nil if q can be used to price an order. Otherwise it returns the first of
// ErrNotLive, ErrOneSided, ErrCrossed and ErrOutOfRange that applies. A locked market (bid equal to
// ask) is tradable. Status is not checked.
func (q Quote) Tradable() error {
	switch {
	case q.State != Live:
		return fmt.Errorf("%w: %s is %s", ErrNotLive, q.Instrument, q.State)
	case q.Bid.Qty <= 0 || q.Ask.Qty <= 0:
		return fmt.Errorf("%w: %s: bid size %s, ask size %s", ErrOneSided, q.Instrument, q.Bid.Qty, q.Ask.Qty)
	case q.Bid.Price > q.Ask.Price:
		return fmt.Errorf("%w: %s: bid %s, ask %s", ErrCrossed, q.Instrument, q.Bid.Price, q.Ask.Price)
	case !q.Range.Holds(q.Bid.Price) || !q.Range.Holds(q.Ask.Price):
		return fmt.Errorf("%w: %s: bid %s, ask %s, but the book is only known from %s to %s", ErrOutOfRange, q.Instrument, q.Bid.Price, q.Ask.Price, q.Range.Low, q.Range.High)
	}
	return nil
}

// Trade is an execution reported by the venue. Aggressor is 0 if unknown. Trades are delivered even
// when the book is not Live; State is the book's state at the time.
type Trade struct {
	Pos
	Instrument  market.Instrument
	State       State
	Price       market.Price
	Qty         market.Qty
	Aggressor   market.Side
	ID          uint64 // distinguishes trades that share a Pos; 0 where each has its own
	Event, Recv market.Timestamp
	Mono        int64
}

// Depth is a change to one price level. Qty is the new total, or 0 if the level was removed.
// Complete marks the last change of a batch; until then the book may appear crossed.
//
// Depth is sent only while the book is Live. A subscriber must discard its copy of the book on a
// change to any other state. All levels are sent again when the book returns to Live.
type Depth struct {
	Pos
	Instrument  market.Instrument
	State       State
	Side        market.Side
	Price       market.Price
	Qty         market.Qty
	Complete    bool
	Event, Recv market.Timestamp
	Mono        int64
}

// StateChange reports the new synchronization [State] of an order book or, if Instrument is zero,
// of the whole feed. It is delivered before any event produced in that state. A book's effective
// state is the less healthy of its own and the feed's. The Reset field means that every book was
// emptied, as at the start of a session.
//
// The Why field holds a short reason. Do not reword a reason that recorded data can produce:
// strategies hash it into their decision IDs, which must be the same in every replay.
type StateChange struct {
	Pos
	Instrument market.Instrument
	State      State
	Reset      bool
	Why        string
	Recv       market.Timestamp
	Mono       int64
}

func (Quote) feedEvent()       {}
func (Depth) feedEvent()       {}
func (Trade) feedEvent()       {}
func (StateChange) feedEvent() {}

// Sink receives the events of one feed, in order, during Step. Its methods must not block or call
// back into the feed.
type Sink interface {
	Quote(Quote)
	Depth(Depth)
	Trade(Trade)
	State(StateChange)
}

// Discard is the Sink that drops everything.
type Discard struct{}

// Quote implements [Sink] by ignoring the quote.
func (Discard) Quote(Quote) {}

// Depth implements [Sink] by ignoring the price level update.
func (Discard) Depth(Depth) {}

// Trade implements [Sink] by ignoring the trade.
func (Discard) Trade(Trade) {}

// State implements [Sink] by ignoring the state change.
func (Discard) State(StateChange) {}
