package feeds

import (
	"errors"

	"github.com/failshut/failshut/market"
)

// ErrTooMany is returned when adding an instrument would exceed Limits.Symbols.
var ErrTooMany = errors.New("feeds: too many symbols")

// BookState holds the order book of one instrument in a BookSet, together with its State.
type Seat struct {
	instrument market.Instrument
	ladder     Ladder
	own        State // state of this book, ignoring the channel's state
	booked     bool  // a book message has been received
	dirty      bool  // to be published when the datagram ends
	shown      bool  // subscribers hold a valid quote
	bid, ask   Level // as last published
	proven     int64 // monotonic time at which the book was last known to be up to date

	last      market.Price // price of the last trade
	status    symbolStatus
	published market.TradingStatus // as last sent to subscribers
}

// Instrument returns the instrument of the book.
func (s *Seat) Instrument() market.Instrument { return s.instrument }

// Ladder returns the price levels of the book.
func (s *Seat) Ladder() Ladder { return s.ladder }

// Booked reports whether a book message has been received for the instrument.
//
// Deprecated: Use [BookSet.States] to count such books, or [BookState.Ladder] to inspect one.
func (s *Seat) Booked() bool { return s.booked }

// Own returns the state of the book alone. [BookSet.StateOf] combines it with the channel's state.
func (s *Seat) Own() State { return s.own }

// Book records that a book message was received, so that [BookSet.States] counts this book.
func (s *Seat) Book() { s.booked = true }

// Applied describes a message that was applied to a book and left it Live. Seat is that book. Index
// is the number of the message in the feed, counting from 0.
type Applied struct {
	Seat  *Seat
	Index uint64
	Event market.Timestamp
}

// BookSet holds the books of one Feed, their states and the feed's counters. A codec reports each
// change to it, and it publishes the changes of Live books to the Sink. It is not safe for
// concurrent use.
type Desk struct {
	Counts Counts

	cfg    Config
	sink   Sink
	prover Prover  // sink, if it implements Prover
	memory *Memory // set only by a Channel
	state  State   // state of the channel
	exact  bool    // no message has been skipped since the epoch began
	images bool    // see Traits.Images
	old    bool    // the message only rebuilds the books and must not be published again
	venue  venueStatus

	pos   Pos
	event market.Timestamp
	recv  market.Timestamp
	mono  int64
	heard int64 // monotonic time of the last in-sequence packet
	index uint64

	seats []*Seat
	dirty []*Seat
	out   []Output
}

// NewBookSet returns an empty BookSet whose channel is in the given state. Set exact if the feed
// sequences each book separately, so that only a book's own state decides whether messages apply.
func NewDesk(cfg Config, state State, exact bool) Desk {
	sink := cfg.Sink
	if sink == nil {
		sink = Discard{}
	}
	prover, _ := sink.(Prover)
	return Desk{cfg: cfg, sink: sink, prover: prover, state: state, exact: exact}
}

// Seat adds the book l of instrument i, in the given state. It returns ErrTooMany if that would
// exceed Limits.Symbols.
func (d *Desk) Seat(i market.Instrument, l Ladder, state State) (*Seat, error) {
	if len(d.seats) >= d.cfg.Limits.Symbols {
		return nil, ErrTooMany
	}
	s := &Seat{instrument: i, ladder: l, own: state}
	d.seats = append(d.seats, s)
	return s, nil
}

// Seats returns the books in the order in which they were added. Do not modify the slice.
func (d *Desk) Seats() []*Seat { return d.seats }

// State returns the state of the channel.
func (d *Desk) State() State { return d.state }

// StateOf returns the worse of the channel's state and that of s.
func (d *Desk) StateOf(s *Seat) State { return d.state.Worse(s.own) }

// States returns the number of books in each state, and the worst of those states. It ignores
// instruments without any book message. If that leaves none, worst is Syncing.
func (d *Desk) States() (by map[State]int, worst State) {
	by, worst = map[State]int{}, Syncing
	for _, s := range d.seats {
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

// Seen records the time of a valid packet in Counts, using event if recv is 0. A Channel does this
// itself.
func (d *Desk) Seen(recv, event market.Timestamp) { d.Counts.seen(recv, event, 0) }

// Stamp sets the wall-clock and monotonic receive times of the current packet.
func (d *Desk) Stamp(recv market.Timestamp, mono int64) { d.recv, d.mono = recv, mono }

// At sets the position, index and venue timestamp of the current message. A Channel sets the
// position and index itself.
func (d *Desk) At(pos Pos, index uint64, event market.Timestamp) {
	d.pos, d.index, d.event = pos, index, event
}

// Time sets the venue timestamp of the current message.
func (d *Desk) Time(event market.Timestamp) { d.event = event }

// Pos returns the position of the current message.
func (d *Desk) Pos() Pos { return d.pos }

// Limits returns the feed's limits.
func (d *Desk) Limits() Limits { return d.cfg.Limits }

// Venue returns the venue of the feed.
func (d *Desk) Venue() market.Venue { return d.cfg.Venue }

// Exact reports whether no message has been skipped since the epoch began. A codec checks it before
// it changes state shared between books, such as an order table. For one book, use Applies.
func (d *Desk) Exact() bool { return d.exact }

// Applies reports whether the book s is in sequence, so that the current message may be applied to
// it. If not, it counts the message as unapplied.
func (d *Desk) Applies(s *Seat) bool {
	s.booked = true
	if d.exact && s.own == Live {
		return true
	}
	d.Unapplied(s)
	return false
}

// Renews is like Applies for a message that replaces the whole book. It returns true unless the
// book or the channel is Quarantined. The codec should then replace the book and set it Live.
func (d *Desk) Renews(s *Seat) bool {
	s.booked = true
	if d.state != Quarantined && s.own != Quarantined {
		return true
	}
	d.Unapplied(s)
	return false
}

// Unapplied counts a message that was not applied because its book is not Live.
func (d *Desk) Unapplied(s *Seat) {
	d.Counts.Unapplied++
	if f := d.cfg.Events.Unapplied; f != nil {
		f(s.instrument)
	}
}

func (d *Desk) live(s *Seat) bool { return d.state == Live && s.own == Live }

// Level publishes the new quantity of a price level if the book is Live. Set complete on the last
// change of a batch.
func (d *Desk) Level(s *Seat, side market.Side, price market.Price, qty market.Qty, complete bool) {
	if !d.live(s) {
		return
	}
	d.sink.Depth(Depth{
		Pos: d.pos, Instrument: s.instrument, State: Live, Side: side, Price: price, Qty: qty, Complete: complete,
		Event: d.event, Recv: d.recv, Mono: d.mono,
	})
}

// Trade publishes a trade, regardless of the book's state.
func (d *Desk) Trade(s *Seat, price market.Price, qty market.Qty, aggressor market.Side) {
	d.TradeWithID(s, price, qty, aggressor, 0)
}

// TradeWithID is Trade for feeds whose trades have no position of their own.
func (d *Desk) TradeWithID(s *Seat, price market.Price, qty market.Qty, aggressor market.Side, id uint64) {
	s.last = price
	if d.old {
		return
	}
	d.memory.tells(d.pos.Seq)
	d.sink.Trade(Trade{
		Pos: d.pos, Instrument: s.instrument, State: d.StateOf(s), Price: price, Qty: qty, Aggressor: aggressor,
		ID: id, Event: d.event, Recv: d.recv, Mono: d.mono,
	})
}

// Applied reports to Config.Applied that the current message was applied to s.
func (d *Desk) Applied(s *Seat) {
	if d.cfg.Applied != nil && !d.old {
		d.cfg.Applied(Applied{s, d.index, d.event})
	}
}

// Judge reports whether the book s is crossed, and updates the Crossed and Locked counters. Call it
// after a complete batch of changes.
func (d *Desk) Judge(s *Seat) (crossed bool) {
	bid, ask := best(s.ladder, market.Buy), best(s.ladder, market.Sell)
	if bid.Qty == 0 || ask.Qty == 0 || bid.Price < ask.Price || d.old {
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

// Publish sends a Quote if s is Live and its best bid or ask has changed since the last one.
func (d *Desk) Publish(s *Seat) {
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

// Prove notifies the Sink that s, if Live, is up to date, even if no price changed. Codecs used
// with a Channel need not call it, because each in-sequence packet confirms all books.
func (d *Desk) Prove(s *Seat) {
	if !d.live(s) {
		return
	}
	s.proven = d.mono
	if d.prover != nil {
		d.prover.ProvenBook(s.instrument, d.mono)
	}
}

// ProveAll is like Prove for all books. It is for feeds that have a single sequence but do not use
// a Channel.
func (d *Desk) ProveAll() {
	if d.state != Live {
		return
	}
	d.heard = d.mono
	if d.prover != nil {
		d.prover.Proven(d.mono)
	}
}

// Touch marks s to be published by the next Flush.
func (d *Desk) Touch(s *Seat) {
	if !s.dirty {
		s.dirty = true
		d.dirty = append(d.dirty, s)
	}
}

// Flush publishes the books marked by Touch, in the order in which they were marked. A Channel
// calls it after each datagram.
func (d *Desk) Flush() {
	for _, s := range d.dirty {
		s.dirty = false
		d.Publish(s)
	}
	d.dirty = d.dirty[:0]
}

// UnknownLevel counts the deletion of a level that did not exist, which is normal on L2 feeds.
func (d *Desk) UnknownLevel() { d.Counts.UnknownLevels++ }

// UnknownOrder counts a message that refers to an unknown order. That implies a lost message, so it
// marks the book Suspect and requests a snapshot.
func (d *Desk) UnknownOrder(s *Seat) {
	d.Counts.UnknownOrders++
	d.contradict(s, "unknown order")
}

// Contradict counts a message that is inconsistent with the book. That implies a lost message, so
// it marks the book Suspect and requests a snapshot.
func (d *Desk) Contradict(s *Seat, kind string) {
	d.Counts.Contradictions++
	d.contradict(s, kind)
}

func (d *Desk) contradict(s *Seat, kind string) {
	if f := d.cfg.Events.Contradiction; f != nil {
		f(s.instrument, kind)
	}
	d.Turn(s, Suspect, kind)
	d.Ask(Output{Kind: NeedSnapshot, Instrument: s.instrument})
}

// Refuse quarantines s because a value cannot be represented exactly or exceeds a limit.
func (d *Desk) Refuse(s *Seat, kind string) {
	d.Counts.Refused++
	if f := d.cfg.Events.Refused; f != nil {
		f(s.instrument, kind)
	}
	d.Turn(s, Quarantined, kind)
}

// Ask queues the request o for Step to return. It does nothing if Config.Offline is set.
func (d *Desk) Ask(o Output) {
	if !d.cfg.Offline {
		d.out = append(d.out, o)
	}
}

// TakeOutputs returns and clears the queued requests. The slice is valid until the next message is
// applied.
func (d *Desk) TakeOutputs() []Output {
	out := d.out
	d.out = d.out[:0]
	return out
}

// Unlisted counts a symbol that gets no book, because its name is invalid or Limits.Symbols was
// reached.
func (d *Desk) Unlisted() { d.Counts.Refused++ }

// RefuseSymbol is like Unlisted, and also passes cause to Events.Refused with a zero instrument.
func (d *Desk) RefuseSymbol(cause error) {
	d.Unlisted()
	if f := d.cfg.Events.Refused; f != nil {
		f(market.Instrument{}, cause.Error())
	}
}
