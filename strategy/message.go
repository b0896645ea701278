package strategy

import (
	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

type messageKind uint8

const (
	gotTrade messageKind = iota + 1
	gotQuote
	gotState
	gotOrder
	gotRestored // the reply to Attach
	gotTimer
	gotGate
	gotGoalTimer
	gotAttach      // retry Attach if the state has not arrived
	gotRefusalsDue // deliver throttled refusals
	gotMissed      // order events up to seq could not be delivered
	gotSnapshot
	gotGap     // the mailbox dropped market data
	gotBarrier // separates data before and after a feed state change
	gotBook    // a new book version is available
	gotResend  // ask the feeds for the current market state
	gotAgain   // redeliver a quarantined order event
	gotStatus
	gotBar
	gotMid        // a mid price to build bars from
	gotBarTimer   // the open bars have ended
	gotBarClose   // the data that was queued at gotBarTimer has been handled
	gotWarmup     // replay more warm-up data
	gotWarmupOver // the clock has reached Config.WarmupUntil, or held data waits
	gotSignals    // the SignalRouter has queued signals
	gotNextSignal // handle the next of those signals
	gotAction     // a split or dividend in a backtest
	gotActionDue  // call OnCorporateAction

	gotArrivals    // the inbox has results or messages
	gotNextArrival // handle the next of those
	gotCallDue     // call number seq has reached its deadline or virtual delay

	gotPoll // the proxy must check its worker
)

// Message is the message type of a strategy's actor. It is constructed by the functions [Inlet],
// [Options], [Told], [Again], [Missed], [Restored] and [GateChanged]. Quotes, trades and bars are
// stored inline to avoid an allocation per tick. The zero Message is ignored.
type Message struct {
	kind    messageKind
	feed    uint8
	place   uint16      // 1-based contract index; 0 means the whole channel
	live    bool        // barriers: the data that follows is complete; bars: not Partial; states: the feed is live
	book    bool        // belongs to the stream of book notifications
	outages uint16      // for quotes: how often the book has stopped being live
	quote   feeds.Quote // also holds a trade or a bar; see tradeMessage
	seq     uint64      // sequence number among order events, or among the inlet's messages
	payload any         // infrequent data: an order event, state change or timer
}

// Told returns the actor message that delivers the strategy's n-th order event, such as a fill or a
// cancel confirmation. Numbering starts at 1 and continues across strategy restarts. The strategy
// ignores events that are already reflected in the [State] it started from. A gap in the numbers
// makes it exit with ErrMissed.
func Told(e orders.Event, n uint64) Message { return ToldShared(&e, n) }

// ToldShared is like [Told], but keeps e, which nobody may modify afterwards. It is runtime plumbing.
func ToldShared(e *orders.Event, n uint64) Message {
	return Message{kind: gotOrder, seq: n, payload: e}
}

// Again returns the actor message that redelivers an order event which was withheld because it kept
// crashing the strategy. The message does not change positions. It is ignored if the event was
// already redelivered since the last restart.
func Again(u Untold) Message { return Message{kind: gotAgain, payload: u} }

// Missed returns the actor message that tells a strategy that order events up to number n could not
// be delivered to it. A running strategy that has not seen them exits with ErrMissed. A strategy
// that is still starting waits for a recovered [State] that includes them.
func Missed(n uint64) Message { return Message{kind: gotMissed, seq: n} }

// Restored returns the message that delivers recovered positions and orders to a starting strategy,
// in reply to [OrderRouter.Attach].
func Restored(s State) Message { return Message{kind: gotRestored, payload: s} }

// GateChanged returns the actor message that tells a strategy that its trading mode has changed,
// for example from OPEN to CLOSED.
func GateChanged(g Gate) Message { return Message{kind: gotGate, payload: g} }

// State is the positions and orders that a strategy starts from, according to the journal and the
// venue.
type State struct {
	// Positions are the opening positions to which Executions are applied. They are empty if
	// Executions is the full history.
	Positions []Position
	// Stocks are opening positions at full precision, carried forward from executions that the
	// journal no longer lists.
	Stocks     []orders.Stock
	Executions []Execution // in the order received
	Working    []Working
	Brackets   []orders.Bracket
	Untold     []Untold // events included here that no handler has processed yet, in order
	Seq        uint64   // number of the last order event included
	// Placed gives the account of each retained order. A strategy needs it if it has several
	// accounts, or a position that missed bars or an unanswered exit could reduce.
	Placed map[Decision]market.Account
	// Stored is what earlier runs have written to Config.Commits.
	Stored commit.Entries
}

// empty reports whether s has no positions, executions or open orders.
func (s State) empty() bool {
	return len(s.Positions) == 0 && len(s.Stocks) == 0 && len(s.Executions) == 0 && len(s.Working) == 0
}

// Lane returns the mailbox priority of the strategy message m. Trading mode changes and the initial
// [State] have the highest, followed by order events, timers and market data. The initial State
// needs the highest priority because an actor that is starting accepts no other messages.
//
// Deprecated: Use Options, which sets the priorities.
func Lane(m Message) mailbox.Lane {
	switch m.kind {
	case gotGate, gotRestored, gotMissed, gotWarmup, gotPoll:
		return mailbox.Control
	case gotOrder, gotAgain, gotAction:
		return mailbox.Reports
	case gotTimer, gotGoalTimer, gotAttach, gotRefusalsDue, gotSnapshot, gotResend, gotBarTimer, gotWarmupOver, gotNextSignal, gotActionDue,
		gotNextArrival, gotCallDue:
		return mailbox.Commands
	default:
		return mailbox.Data
	}
}

// subject describes a message of this kind in an error.
func (k messageKind) subject() string {
	switch k {
	case gotTrade:
		return "trade"
	case gotQuote:
		return "quote"
	case gotBar, gotMid, gotBarClose:
		return "bar"
	case gotWarmup, gotWarmupOver:
		return "warm-up"
	case gotBook:
		return "book"
	case gotState, gotGap:
		return "feed state"
	case gotStatus:
		return "trading status"
	case gotTimer:
		return "timer"
	case gotGate:
		return "gate change"
	case gotRestored:
		return "start"
	case gotSignals, gotNextSignal:
		return "signal"
	case gotAction, gotActionDue:
		return "corporate action"
	case gotArrivals, gotNextArrival:
		return "message"
	case gotCallDue:
		return "call"
	case gotSnapshot:
		return "snapshot"
	default:
		return "order event"
	}
}

// Restated returns the actor message that tells a strategy of a corporate action in a backtest, and
// of its effect on the strategy's position. It is numbered among the order events; see [Told].
func Restated(a market.CorporateAction, held orders.Entitlement, n uint64) Message {
	return Message{kind: gotAction, seq: n, payload: restatement{a, held}}
}

type restatement struct {
	market.CorporateAction
	held orders.Entitlement
}

// A Message is copied several times on its way to the strategy, so trades and bars are packed
// into its quote instead of fields of their own. Pos, Instrument, Event, Recv and Mono keep their
// meaning; for a bar, Event and Recv are its start and end.

// tradeMessage returns the message of kind gotTrade or gotMid for t.
func tradeMessage(kind messageKind, place uint16, t *feeds.Trade) Message {
	return Message{kind: kind, place: place, quote: feeds.Quote{
		Pos: t.Pos, Instrument: t.Instrument, State: t.State, Event: t.Event, Recv: t.Recv, Mono: t.Mono,
		Bid: feeds.Level{Price: t.Price, Qty: t.Qty},
		Ask: feeds.Level{Price: market.Price(t.Aggressor), Qty: market.Qty(t.ID)},
	}}
}

// trade is the inverse of tradeMessage.
func (m *Message) trade() feeds.Trade {
	q := &m.quote
	return feeds.Trade{
		Pos: q.Pos, Instrument: q.Instrument, State: q.State, Event: q.Event, Recv: q.Recv, Mono: q.Mono,
		Price: q.Bid.Price, Qty: q.Bid.Qty, Aggressor: market.Side(q.Ask.Price), ID: m.tradeID(),
	}
}

func (m *Message) tradeID() uint64 { return uint64(m.quote.Ask.Qty) }

// packBar makes m the message for b. It assigns fields, because a composite literal would be
// copied.
func (m *Message) packBar(place uint16, b *feeds.Bar) {
	*m = Message{}
	m.kind, m.place, m.live = gotBar, place, !b.Partial
	q := &m.quote
	q.Pos, q.Instrument, q.Event, q.Recv, q.Mono = b.Pos, b.Instrument, b.Start, b.End, b.Mono
	q.Last, q.Range.High, q.Range.Low, q.Bid.Price, q.Bid.Qty = b.Open, b.High, b.Low, b.Close, b.Volume
}

// unpackBar is the inverse of packBar.
func (m *Message) unpackBar(b *feeds.Bar) {
	q := &m.quote
	b.Pos, b.Instrument, b.Start, b.End, b.Mono, b.Partial = q.Pos, q.Instrument, q.Event, q.Recv, q.Mono, !m.live
	b.Open, b.High, b.Low, b.Close, b.Volume = q.Last, q.Range.High, q.Range.Low, q.Bid.Price, q.Bid.Qty
}

// Box returns the mailbox configuration for a strategy with the given numbers of contracts and
// feeds. It is mailbox.DefaultConfig with conflation enabled for market data, and room for order
// events in all contracts.
func Box(contracts, feeds int) mailbox.Config {
	c := mailbox.DefaultConfig("strategy")
	data := &c.Lanes[mailbox.Data-1]
	c.MaxKeys = feeds*(2*contracts+1) + 3 // per feed: two streams per contract, plus the channel; gotBarClose, gotSignals and gotArrivals
	data.Policy, data.Cap = mailbox.Conflate, data.Cap+c.MaxKeys
	reports := &c.Lanes[mailbox.Reports-1]
	reports.Cap = max(reports.Cap, 4*contracts) // orders in all contracts can fill at once, with several events each
	return c
}

// Options returns the options for spawning a strategy's actor with the given mailbox configuration.
// They set message priorities, conflate queued quotes and book updates, and withhold any trade or
// quote that has crashed the strategy twice.
func Options(box mailbox.Config) []actors.Option {
	return []actors.Option{
		actors.WithBox(box), actors.WithLane(Lane), actors.WithConflation(describe, gapOf), actors.WithQuarantine(poisonAfter, fingerprint),
	}
}

// poisonAfter is how many crashes a trade or quote may cause before it is quarantined.
const poisonAfter = 2

// fingerprint identifies a trade or quote, so that it is recognized when the feed resends it. Other
// messages return 0 and are never quarantined here: a crash on a timer or gate change is the
// strategy's fault, and order events are tracked through EventAcker.
func fingerprint(m Message) uint64 {
	var id uint64
	switch m.kind {
	case gotTrade:
		id = m.tradeID()
	case gotQuote:
	default:
		return 0
	}
	const odd = 0x9e3779b97f4a7c15
	h := uint64(m.kind)<<32 | uint64(m.feed)<<16 | uint64(m.place)
	for _, x := range [...]uint64{uint64(m.quote.Epoch), m.quote.Seq, id} {
		h = (h ^ x) * odd
		h ^= h >> 29
	}
	return h | 1
}

// describe classifies a feed message for conflation. Quotes and book notifications replace queued
// ones. Trades, bars and state changes are never merged, and nothing is merged across a barrier.
func describe(m Message) mailbox.Description { return m.describe() }

func (m *Message) describe() mailbox.Description {
	key, kind, snapshot := m.key(), mailbox.Event, false
	switch m.kind {
	case gotQuote, gotBook, gotBarClose:
		kind = mailbox.State
	case gotSignals: // a barrier has a reserved slot
		key, kind = signalsKey, mailbox.Barrier
	case gotArrivals:
		key, kind = signalsKey+1, mailbox.Barrier
	case gotBarrier:
		kind, snapshot = mailbox.Barrier, m.live
	default:
	}
	return mailbox.Description{Key: key, Seq: m.seq, Kind: kind, Snapshot: snapshot}
}

// gapOf returns the message that takes the place of dropped data. The sequence number of the last
// dropped message identifies the gap.
func gapOf(k mailbox.Key, _, to uint64) Message {
	return Message{kind: gotGap, feed: uint8(k >> 17), place: placeOf(k), book: k>>16&1 == 1, seq: to}
}

// signalsKey is the key of gotSignals, which no feed message has.
const signalsKey = mailbox.Key(1) << 32

// key identifies the stream that a feed message belongs to.
func (m *Message) key() mailbox.Key {
	k := mailbox.Key(m.feed)<<17 | mailbox.Key(m.place)
	if m.book {
		k |= 1 << 16
	}
	return k
}

func placeOf(k mailbox.Key) uint16 { return uint16(k) }
