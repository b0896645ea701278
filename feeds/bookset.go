package feeds

import (
	"errors"

	"github.com/failshut/failshut/market"
)

// ErrTooMany is returned when adding an instrument would exceed Limits.Symbols.
var ErrTooMany = errors.New("feeds: too many symbols")

// BookState holds the order book of one instrument in a BookSet, together with its State.
type BookState struct {
	// These fields come first because most messages need no others.
	instrument market.Instrument
	last       market.Price // price of the last trade
	own        State        // state of this book, ignoring the channel's state
	booked     bool         // a book message has been received
	dirty      bool         // to be published when the datagram ends
	shown      bool         // subscribers hold a valid quote
	status     symbolStatus
	published  market.TradingStatus // as last sent to subscribers

	ladder   Ladder
	bid, ask Level // as last published
	proven   int64 // monotonic time at which the book was last known to be up to date
}

// Instrument returns the instrument of the book.
func (s *BookState) Instrument() market.Instrument { return s.instrument }

// Ladder returns the price levels of the book.
func (s *BookState) Ladder() Ladder { return s.ladder }

// Booked reports whether a book message has been received for the instrument.
//
// Deprecated: Use [BookSet.States] to count such books, or [BookState.Ladder] to inspect one.
func (s *BookState) Booked() bool { return s.booked }

// Own returns the synchronization state of this order book, ignoring the state of its feed.
// [BookSet.StateOf] combines the two.
func (s *BookState) Own() State { return s.own }

// Book records that the feed has sent order book data for this instrument. [BookSet.States] counts
// only such instruments.
func (s *BookState) Book() { s.booked = true }

// Applied describes a market data message that was applied to an order book that is in sync
// ([Live]). The Seat field is that book, and Index is the number of the message in the feed,
// counting from 0.
type Applied struct {
	Seat  *BookState
	Index uint64
	Event market.Timestamp
}

// BookSet holds the order books of one market data feed, with their synchronization states and the
// feed's counters. The feed's decoder ([Codec]) reports each change to it. The BookSet publishes
// the changes of in-sync books to the feed's [Sink]. It is not safe for concurrent use.
type BookSet = Desk

// Desk is the original name of [BookSet].
//
// Deprecated: Use [BookSet].
type Desk struct {
	Counts Counts

	cfg       Config
	sink      Sink
	prover    Prover  // sink, if it implements Prover
	memory    *Memory // set only by a Channel
	state     State   // state of the channel
	exact     bool    // no message has been skipped since the epoch began
	images    bool    // see Traits.Images
	replaying bool    // the message only rebuilds the books and must not be published again
	venue     venueStatus

	pos          Pos
	event        market.Timestamp
	recv         market.Timestamp
	mono         int64
	lastProgress int64 // monotonic time of the last in-sequence packet
	index        uint64

	slab  slab[BookState]
	all   []*BookState
	dirty []*BookState
	out   []Output
}

// NewBookSet returns an empty set of order books for a feed that starts in the given state. Pass
// true for exact if each book has its own sequence numbers. Messages then apply to any book that is
// in sync, whatever the state of the feed as a whole.
func NewBookSet(cfg Config, state State, exact bool) BookSet {
	sink := cfg.Sink
	if sink == nil {
		sink = Discard{}
	}
	prover, _ := sink.(Prover)
	return BookSet{cfg: cfg, sink: sink, prover: prover, state: state, exact: exact}
}

// Seat adds an order book for instrument i to the set, with price levels l and the given initial
// state. It returns ErrTooMany if that would exceed Limits.Symbols.
func (d *BookSet) Seat(i market.Instrument, l Ladder, state State) (*BookState, error) {
	if len(d.all) >= d.cfg.Limits.Symbols {
		return nil, ErrTooMany
	}
	s := d.slab.next()
	s.instrument, s.ladder, s.own = i, l, state
	d.all = append(d.all, s)
	return s, nil
}

// Seats returns the books in the order in which they were added. Do not modify the slice.
func (d *BookSet) Seats() []*BookState { return d.all }

// State returns the synchronization state of the feed as a whole, as opposed to that of one book.
func (d *BookSet) State() State { return d.state }

// StateOf returns the effective state of the book s: its own state or that of the whole feed,
// whichever is less healthy.
func (d *BookSet) StateOf(s *BookState) State { return d.state.Worse(s.own) }

// States returns the number of books in each state, and the worst of those states. It ignores
// instruments without any book message. If that leaves none, worst is Syncing.
func (d *BookSet) States() (by map[State]int, worst State) {
	by, worst = map[State]int{}, Syncing
	for _, s := range d.all {
		if !s.booked {
			continue
		}
		st := d.StateOf(s)
		if len(by) == 0 {
			worst = st
		}
		by[st]++
		worst = worst.Worse(st)
	}
	return by, worst
}

// Seen records the arrival time of a valid packet in the feed's [Counts]. It uses the receive time
// recv or, if that is 0, the venue's timestamp. Decoders used with a [Channel] need not call it.
func (d *BookSet) Seen(recv, event market.Timestamp) { d.Counts.seen(recv, event, 0) }

// Stamp sets the wall-clock and monotonic receive times of the current packet.
func (d *BookSet) Stamp(recv market.Timestamp, mono int64) { d.recv, d.mono = recv, mono }

// At sets the sequence position, index and venue timestamp of the market data message being
// processed. For decoders used with a [Channel], the position and index are set automatically.
func (d *BookSet) At(pos Pos, index uint64, event market.Timestamp) {
	d.pos, d.index, d.event = pos, index, event
}

// Time sets the venue timestamp of the current message.
func (d *BookSet) Time(event market.Timestamp) { d.event = event }

// Pos returns the sequence position of the feed message being processed.
func (d *BookSet) Pos() Pos { return d.pos }

// Limits returns the feed's buffer sizes, timeouts and retry limits.
func (d *BookSet) Limits() Limits { return d.cfg.Limits }

// Venue returns the venue of the feed.
func (d *BookSet) Venue() market.Venue { return d.cfg.Venue }

// Exact reports whether no message has been skipped since the feed's session began or its sequence
// was last reset. A [Codec] checks it before it changes state shared between books, such as an
// order table. For one book, use [BookSet.Applies].
func (d *BookSet) Exact() bool { return d.exact }

// Applies reports whether the current market data message may be applied to the order book s, which
// requires that the book has missed no messages. If not, it counts the message as unapplied.
func (d *BookSet) Applies(s *BookState) bool {
	s.booked = true
	if d.exact && s.own == Live {
		return true
	}
	d.Unapplied(s)
	return false
}

// Renews reports whether the decoder may apply a message that replaces the entire order book s.
// Such a message is valid even after a sequence gap, so the result is false only if the book or its
// feed is out of service ([Quarantined]). On true, the decoder should replace the book and set it
// [Live].
func (d *BookSet) Renews(s *BookState) bool {
	s.booked = true
	if d.state != Quarantined && s.own != Quarantined {
		return true
	}
	d.Unapplied(s)
	return false
}

// Unapplied counts a market data message that was skipped because its order book is out of sync.
func (d *BookSet) Unapplied(s *BookState) {
	d.Counts.Unapplied++
	if f := d.cfg.Events.Unapplied; f != nil {
		f(s.instrument)
	}
}

func (d *BookSet) live(s *BookState) bool { return d.state == Live && s.own == Live }

// Level publishes the new quantity of a price level, if the order book is in sync ([Live]). Pass
// true for complete on the last change of a batch.
func (d *BookSet) Level(s *BookState, side market.Side, price market.Price, qty market.Qty, complete bool) {
	if !d.live(s) {
		return
	}
	d.sink.Depth(Depth{
		Pos: d.pos, Instrument: s.instrument, State: Live, Side: side, Price: price, Qty: qty, Complete: complete,
		Event: d.event, Recv: d.recv, Mono: d.mono,
	})
}

// Trade publishes a trade, regardless of the book's state.
func (d *BookSet) Trade(s *BookState, price market.Price, qty market.Qty, aggressor market.Side) {
	d.TradeWithID(s, price, qty, aggressor, 0)
}

// TradeWithID is like [BookSet.Trade] but includes the venue's trade ID, for feeds whose trades
// have no sequence number of their own.
func (d *BookSet) TradeWithID(s *BookState, price market.Price, qty market.Qty, aggressor market.Side, id uint64) {
	s.last = price
	if d.replaying {
		return
	}
	d.memory.recordTrade(d.pos.Seq)
	d.sink.Trade(Trade{
		Pos: d.pos, Instrument: s.instrument, State: d.StateOf(s), Price: price, Qty: qty, Aggressor: aggressor,
		ID: id, Event: d.event, Recv: d.recv, Mono: d.mono,
	})
}

// Applied notifies the [Config.Applied] callback that the current message was applied to the book
// s.
func (d *BookSet) Applied(s *BookState) {
	if d.cfg.Applied != nil && !d.replaying {
		d.cfg.Applied(Applied{s, d.index, d.event})
	}
}

// Judge reports whether the book s is crossed, and updates the Crossed and Locked counters. Call it
// after a complete batch of changes.
func (d *BookSet) Judge(s *BookState) (crossed bool) {
	bid, ask := best(s.ladder, market.Buy), best(s.ladder, market.Sell)
	if bid.Qty == 0 || ask.Qty == 0 || bid.Price < ask.Price || d.replaying {
		return false
	}
	if bid.Price == ask.Price {
		d.Counts.Locked++
		return false
	}
	d.Counts.Crossed++
	if f := d.cfg.Events.Crossed; f != nil {
		f(s.instrument)
	}
	return true
}

// Publish sends a [Quote] to the feed's [Sink] if the book s is Live and its best bid or ask has
// changed since the last one.
func (d *BookSet) Publish(s *BookState) {
	if !d.live(s) {
		return
	}
	bid, ask := best(s.ladder, market.Buy), best(s.ladder, market.Sell)
	if s.shown && bid == s.bid && ask == s.ask {
		return
	}
	d.publishStatus(s)
	s.bid, s.ask, s.shown, s.proven = bid, ask, true, d.mono
	d.sink.Quote(Quote{
		Pos: d.pos, Instrument: s.instrument, State: Live, Bid: bid, Ask: ask, Range: s.ladder.Range(),
		Status: s.published, Last: s.last, Event: d.event, Recv: d.recv, Mono: d.mono,
	})
}

// Prove notifies the feed's [Sink] that the order book s is still up to date, even if no price
// changed. It does nothing unless the book is in sync ([Live]). Decoders used with a [Channel] need
// not call it, because each in-sequence packet confirms all books.
func (d *BookSet) Prove(s *BookState) {
	if !d.live(s) {
		return
	}
	s.proven = d.mono
	if d.prover != nil {
		d.prover.ProvenBook(s.instrument, d.mono)
	}
}

// ProveAll notifies the feed's [Sink] that all in-sync order books are still up to date, even if no
// price changed. It is for feeds that have one sequence for all books but are not built on
// [Channel].
func (d *BookSet) ProveAll() {
	if d.state != Live {
		return
	}
	d.lastProgress = d.mono
	if d.prover != nil {
		d.prover.Proven(d.mono)
	}
}

// Touch marks the book s as changed, so that the next [BookSet.Flush] publishes its quote.
func (d *BookSet) Touch(s *BookState) {
	if !s.dirty {
		s.dirty = true
		d.dirty = append(d.dirty, s)
	}
}

// Flush publishes the quotes of the order books marked as changed by [BookSet.Touch], in the order
// in which they were marked. A [Channel] calls it after each datagram.
func (d *BookSet) Flush() {
	for _, s := range d.dirty {
		s.dirty = false
		d.Publish(s)
	}
	d.dirty = d.dirty[:0]
}

// UnknownLevel counts the deletion of a level that did not exist, which is normal on L2 feeds.
func (d *BookSet) UnknownLevel() { d.Counts.UnknownLevels++ }

// UnknownOrder counts a message that refers to an unknown order. That implies a lost message, so
// UnknownOrder also marks the book Suspect and requests a snapshot.
func (d *BookSet) UnknownOrder(s *BookState) {
	d.Counts.UnknownOrders++
	d.contradict(s, "unknown order")
}

// Contradict counts a message that is inconsistent with the book. That implies a lost message, so
// Contradict also marks the book Suspect and requests a snapshot.
func (d *BookSet) Contradict(s *BookState, kind string) {
	d.Counts.Contradictions++
	d.contradict(s, kind)
}

func (d *BookSet) contradict(s *BookState, kind string) {
	if f := d.cfg.Events.Contradiction; f != nil {
		f(s.instrument, kind)
	}
	d.Turn(s, Suspect, kind)
	d.Ask(Output{Kind: NeedSnapshot, Instrument: s.instrument})
}

// Refuse takes the order book s out of service (state [Quarantined]). A decoder calls it when a
// value cannot be represented exactly or exceeds a limit.
func (d *BookSet) Refuse(s *BookState, kind string) {
	d.Counts.Refused++
	if f := d.cfg.Events.Refused; f != nil {
		f(s.instrument, kind)
	}
	d.Turn(s, Quarantined, kind)
}

// Ask queues o, a retransmission or snapshot request, to be returned to the caller of [Feed.Step].
// It does nothing if Config.Offline is set.
func (d *BookSet) Ask(o Output) {
	if !d.cfg.Offline {
		d.out = append(d.out, o)
	}
}

// TakeOutputs returns and clears the retransmission and snapshot requests queued by [BookSet.Ask].
// The slice is valid until the next message is applied.
func (d *BookSet) TakeOutputs() []Output {
	out := d.out
	d.out = d.out[:0]
	return out
}

// Unlisted counts a symbol for which the feed keeps no order book, because its name is invalid or
// the maximum number of symbols (Limits.Symbols) was reached.
func (d *BookSet) Unlisted() { d.Counts.Refused++ }

// RefuseSymbol counts a symbol for which no book can be created, as [BookSet.Unlisted] does. It
// also passes cause to the [Events.Refused] hook, with a zero instrument.
func (d *BookSet) RefuseSymbol(cause error) {
	d.Unlisted()
	if f := d.cfg.Events.Refused; f != nil {
		f(market.Instrument{}, cause.Error())
	}
}

// Recv returns the receive time of the current packet, or 0 if unknown. Codecs use it to find the
// date of messages that carry only a time of day.
func (d *BookSet) Recv() market.Timestamp { return d.recv }
