package strategy

import (
	"github.com/failshut/failshut/feeds"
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
	gotWarmupOver // the clock has reached Config.WarmupUntil
	gotSignals    // the SignalRouter has queued signals
	gotNextSignal // handle the next of those signals
	gotAction     // a split or dividend in a backtest
	gotActionDue  // call OnCorporateAction

	gotArrivals    // the inbox has results or messages
	gotNextArrival // handle the next of those
	gotCallDue     // call number seq has reached its deadline or virtual delay
)

// Message is the message type of a strategy's actor. It is constructed by the functions [Inlet],
// [Options], [Told], [Again], [Missed], [Restored] and [GateChanged]. Quotes, trades and bars are
// stored inline to avoid an allocation per tick. The zero Message is ignored.
type Message struct {
	kind    messageKind
	feed    uint8
	place   uint16      // 1-based contract index; 0 means the whole channel
	live    bool        // for barriers: the data that follows is complete; for bars: not Partial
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
func Told(e orders.Event, n uint64) Message { return Message{kind: gotOrder, seq: n, payload: &e} }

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
	// Placed gives the account of each retained order. Only a strategy with several accounts needs it.
	Placed map[Decision]market.Account
}

// empty reports whether s has no positions, executions or open orders.
func (s State) empty() bool {
	return len(s.Positions) == 0 && len(s.Stocks) == 0 && len(s.Executions) == 0 && len(s.Working) == 0
}

// Lane returns the mailbox priority of the strategy message m. Trading mode changes and the initial
// [State] have the highest, followed by order events, timers and market data. The initial State
// needs the highest priority because an actor that is starting accepts no other messages.
func Lane(m Message) mailbox.Lane {
	switch m.kind {
	case gotGate, gotRestored, gotMissed, gotWarmup:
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
