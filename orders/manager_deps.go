package orders

import (
	"errors"
	"iter"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/stoplevels"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/resilience"
	"github.com/failshut/failshut/risk"
)

// ErrParts indicates a missing or invalid field in Deps or AccountConfig.
var ErrParts = errors.New("orders: invalid order manager configuration")

// Gate is the pre-trade risk check, implemented by *risk.Gate. The Manager must be its only caller.
type Gate interface {
	Check(in risk.Intent, now risk.Reading) (risk.Permit, error)
	Veto(id market.ClOrdID)
	Hold(h risk.Held)
	Execute(e risk.Execution)
	Restore(positions []risk.Position, held []risk.Held)
	Count(d risk.Deed, strategy string, now risk.Reading)
	Watch(now risk.Reading)
	Break(m risk.Mode)
	TakeOver()
}

// Log is the journal that a Manager writes to, implemented by *journal.Log.
type Log interface {
	Append(k journal.Kind, version uint8, body []byte) (journal.LSN, error)
	Next() uint64
	NextBlock(n uint64) (first uint64)
	Epoch() uint32
	Group() string
	State() journal.State
	Watermark() journal.LSN
}

// Deps holds the dependencies and settings of a Manager.
type Deps struct {
	Options  Options // state machine options; the Manager sets NextID
	Gate     Gate
	Gateway  Gateway
	Log      Log
	Records  iter.Seq2[journal.Record, error] // records of all accounts, for Open to replay
	Settled  journal.LSN                      // last record to replay, which must be durable; 0 means Log.Watermark
	Replayed *Replayed                        // optional; has every record of the account in Log, and is used up in place of Records
	Listener func(Event)                      // optional; must not block or call the Manager
	Risk     func(risk.Message)               // optional; sends to the risk lease holder and must not block
	Events   Events
	Mono     func() int64 // optional monotonic clock, read only to time the risk check
	// SharedListener is like Listener, and is called after it. It may keep the event, which nobody may
	// modify. It is runtime plumbing.
	SharedListener func(*Event)
	// Closed, if not nil, returns the risk scopes that are currently CLOSED. The Manager cancels
	// all live orders in them that have a Failshut ID, including those that it discovers later. It must
	// not block.
	Closed func(now risk.Reading) []risk.Scope
	// ClosedExceptStops is like Closed, for scopes in which protective stops stay at the venue. A
	// protective stop is a stop order that can only reduce its strategy's position.
	ClosedExceptStops func(now risk.Reading) []risk.Scope
	// Withdrawn is like ClosedExceptStops, for the scopes of strategies that are down. The immediate
	// orders of a strategy in Commits stay too.
	Withdrawn func(now risk.Reading) []risk.Scope
	// CancelsEntries, if not nil, reports whether the open orders that can add risk must be
	// cancelled; see [risk.Engine.CancelsEntries]. It must not block.
	CancelsEntries func() bool
	// KeepsExits, if not nil, reports whether a position's resting limit orders now stay wherever its
	// protective stops do, as far as they and the stops together fit it. It must not block.
	KeepsExits func(strategy string, i market.Instrument) bool
	// Commits has a queue for each strategy whose state and unhandled events the journal keeps. Those of
	// other strategies become outdated. It is runtime plumbing.
	Commits []*commit.Queue
	// ModeOf, if not nil, returns the trading mode of a strategy in an instrument, without blocking.
	// The Manager then places a protective stop again when the venue ends it or a failure delays it,
	// unless it belongs to a bracket. See [Event.Retained].
	ModeOf func(strategy string, i market.Instrument, now risk.Reading) risk.Mode
	// Tripped, if not nil, reports whether a kill switch forbids the orders that reduce a position. While
	// another cause does, the move of a protective stop waits instead of being refused. It must not block.
	Tripped func(strategy string, i market.Instrument) bool
	// ExemptStop, if not nil, returns the exemption with which such a stop passes the active kill switches,
	// or why it must wait; see [risk.Engine.ExemptStop]. It must not block.
	ExemptStop func(strategy string, i market.Instrument, liftedAt market.Timestamp, now risk.Reading) (*risk.Exemption, error)
	// Tradable, if not nil, reports whether a position has the price and trading status that an exit
	// needs. If not, the Manager cancels no stop for an exit. It must not block.
	Tradable func(strategy string, i market.Instrument, now risk.Reading) bool
	// InSession, if not nil, reports whether the calendar of an instrument has it trading at the given
	// time. If not, no stop becomes overdue. It is runtime plumbing, and must not block.
	InSession func(i market.Instrument, now risk.Reading) bool
	// Running, if not nil, reports whether a strategy manages its brackets now. If not, the Manager
	// places their stops; see Events.BracketStop. It needs ModeOf and must not block.
	Running func(strategy string) bool
	// LacksRecords, if not nil, reports whether the journal may lack the records of stops, as after a
	// repair or a takeover. Every position without a stop is then listed as unprotected, and after a
	// takeover no order may close more than the venue holds. It must not block.
	LacksRecords func() bool
	// MixedBuilds, if not nil, reports whether a node of another build may take over the account. The
	// entry of a bracket then cannot reuse an idempotency key. It must not block.
	MixedBuilds func() bool
	// OlderMembers, if not nil, reports whether a member of the cluster cannot read records with the time
	// of an execution or the attribution of an order. Both are then dropped. It is runtime plumbing
	// and must not block.
	OlderMembers func() bool
	// OlderOwners is like OlderMembers for the records of an order's Intent.Protect, and of a position that
	// is owed a stop. Such an order is then refused, and such a position is kept in memory only.
	OlderOwners func() bool
	// OlderStandbys is like OlderMembers for the record of a stop's fallback. Stops then make way without one.
	OlderStandbys func() bool
	// LeaseEnding, if not nil, is [risk.Engine.LeaseEnding]. While it is true, no stop makes way, and those that
	// have are placed again. It is runtime plumbing, and must not block.
	LeaseEnding func(now risk.Reading) bool
	// MayCancel, if not nil, reports whether a cancel of the order may be sent now. The empty ID stands for a
	// mass cancel. The Manager retries a cancel that it forbids. It must not block.
	MayCancel func(market.ClOrdID) bool

	TTL         time.Duration // maximum age at sending if the intent sets none; default 1 s
	AnswerAfter time.Duration // time until an unanswered request is UNKNOWN; default 5 s
	QuietAfter  time.Duration // silence after which an order's status is requested; default 30 s
	RetainIDs   time.Duration // how long closed orders are kept; default 7 days
	Calendar    Calendar      // when trading days start and old orders are retired

	// Fees holds the rates used to estimate a fill's fee when the venue reports none. The estimate
	// requires the Contract function, which looks up an instrument's currency and multiplier.
	Fees     market.Fees
	Contract func(market.Instrument) (market.Contract, bool)
	FeesOf   func(market.Instrument) market.Fees // replaces Fees if it is not nil

	// Block enables horizon mode, in which client order IDs are reserved on disk in blocks of this
	// size (at most 65,536) and orders are sent without waiting for an fsync. With 0, each order
	// waits until its journal record is durable.
	Block int

	DropCopy   bool          // whether to expect Copied messages from a drop copy
	BreakAfter time.Duration // how long the drop copy may disagree before the account closes; 0 allows no delay

	// PositionsEvery is the interval at which positions are compared with the venue's, in addition to
	// each logon. 0 turns the comparison off.
	PositionsEvery time.Duration
	// PositionsWait, if not 0, states that the venue always reports positions, and is the time that it
	// may take to do so. After a logon the account then stays closed until they have been compared.
	PositionsWait time.Duration

	// CancelRate and QuestionRate limit cancels and status requests per second; the excess is queued.
	// 0 means unlimited.
	CancelRate, QuestionRate int

	ShortQueue int           // how many orders may wait for risk capacity; 0 disables waiting
	ShortWait  time.Duration // how long each may wait for capacity
	SelfTrade  SelfTrade     // self-trade prevention policy
	Rules      VenueRules    // which orders the venue allows together

	// CancelOnDisconnect states that the venue should cancel working orders on disconnect. A
	// disconnect still puts those orders in state UNKNOWN. Events.Survived is called for each one
	// that the venue turns out not to have cancelled.
	CancelOnDisconnect bool

	// FillsWait is for a venue that lists its fills. If an order's status includes fills that have
	// not arrived, the order stays UNKNOWN for up to this long before they are booked at an
	// estimated price. With 0 they are booked at once.
	FillsWait time.Duration

	// CancelIOCAfter is for a venue session that sends IOC orders as day orders. The Manager cancels
	// an IOC order that is still working this long after its last report, unless Quote shows that it is
	// marketable. 0 leaves it to the venue.
	CancelIOCAfter time.Duration
	// Quote, if not nil, returns the last best prices of an instrument, however old, with 0 for an empty
	// side. ok is false unless the feed is live and trading is continuous. It must not block.
	Quote func(market.Instrument) (bid, ask market.Price, ok bool)
	// DecisionQuote, if not nil, is like Quote, but serves only to journal a quote with an order
	// whose request has none. It is runtime plumbing.
	DecisionQuote func(market.Instrument) (bid, ask market.Price, ok bool)
	// LaterTrade, if not nil, returns the price of a trade that happened after that quote and lies
	// outside it, or 0. It is runtime plumbing, and must not block.
	LaterTrade func(market.Instrument) market.Price

	// Admit, if not nil, returns why the venue session could not send an order now, or "". The order is
	// then refused before it is journalled, and no stop is cancelled for it. It must not block.
	Admit func(in *risk.Intent, reduces bool) Reason
	// MayAsk, if not nil, reports whether the venue session could send a status request now. While it
	// cannot, silent orders are not checked, and so do not become UNKNOWN. It must not block.
	MayAsk func() bool

	// OpeningBalance, if not nil, returns how much of an instrument's asset the account held before its
	// positions. It is runtime plumbing, and must not block.
	OpeningBalance func(market.Instrument) market.Qty
	// NoShorting, if not nil, reports whether the venue itself has recently said that it rejects every
	// sale of more than the account holds. It is false if that is unknown. It must not block.
	NoShorting func() bool

	// UniqueIDs states that the venue accepts each client order ID once, and that Gateway answers a
	// renewed permit with [Resent]. A lost order that is still wanted is then sent again under its own ID.
	// It needs ModeOf.
	UniqueIDs bool
	// StaysLost states that the venue's denial of an order does not soon become final. It is runtime plumbing.
	StaysLost bool

	// ListQuietFrom is the number of working orders from which one mass status request checks the
	// silent ones, instead of a request for each. 0 means never.
	ListQuietFrom int

	// Trip, if not nil, must activate the account's kill switch in the given mode, without blocking.
	// It is called for an order that this node did not place, for one that appears after it was closed
	// as absent or resolved by an operator, and for a second order under one ID. Only the last applies
	// during a takeover.
	Trip func(mode risk.Mode, why string)

	// Crash is a test hook, called at each crash injection point (CrashChecked and so on). A test
	// panics in it to simulate a crash.
	Crash func(point int)

	// Replicated, if not nil, returns the last record that the account's standbys have. A request waits
	// for it as it does for the disk. It must not block.
	Replicated func() journal.LSN
	// Awaits, if not nil, receives after each message the last record that an order or a reply needs on
	// the standbys, or 0. It must not block.
	Awaits func(journal.LSN)

	// Takeover is the number of the latest failover to a node without a current copy of the account, or 0.
	// If the journal has no record of it, the Manager cancels all orders but the protective stops, and
	// loads positions from the venue before trading.
	Takeover uint64
	// Ledger, if not nil, divides those positions among the strategies and keeps the account REDUCE_ONLY
	// afterwards. A takeover then also completes if the venue reports no positions or open orders, and a
	// Recall gets no reply until it has, unless it is Ahead.
	Ledger Ledger
	// StopLevels, if not nil, keeps the terms of the protective stops for such a takeover. It is runtime plumbing.
	StopLevels *stoplevels.Store
	// Heir, if not nil, returns the default strategy of a position in an instrument: for an Adjustment
	// that names none, and for a takeover without a Ledger.
	Heir func(market.Instrument) string
	// Restoring, if not nil, reports whether the takeover continues from a backup. Heir then also gets the
	// difference in an instrument that only one strategy may trade.
	Restoring func() bool
}

// Crash injection points, passed to Deps.Crash.
const (
	CrashChecked    = 1  // risk check passed, nothing journalled
	CrashAppended   = 2  // intent appended, not known to be durable
	CrashHeld       = 3  // held order durable, not yet released
	CrashArmed      = 4  // order ready to send, permit not yet retested
	CrashHanding    = 5  // about to call the gateway
	CrashHandedOver = 8  // the gateway accepted the request
	CrashHeard      = 9  // report received, not appended
	CrashEvidence   = 10 // report appended, not known to be durable
	CrashStepped    = 11 // state updated, gate not yet updated
	CrashPosted     = 12 // gate updated, listeners not yet notified
	CrashCancelled  = 13 // cancel sent, nothing appended
	CrashAnswered   = 14 // status reply applied during reconciliation
)

// Events holds optional hooks for observing an account. All except Breaker run on the Manager's
// goroutine. They must not block or call the Manager.
type Events struct {
	Intent        func(in *risk.Intent)                       // an order passed the risk check and was journalled
	Durable       func(id market.ClOrdID, took time.Duration) // took is the time from append to fsync
	Sent          func(n New, now risk.Reading)               // an order was passed to the gateway
	Report        func(in Inbound)
	Fill          func(e Event)
	Unknown       func(e Event)
	Resolved      func(e Event)
	Flag          func(f Flag, e Event)
	Refused       func(e Event)
	Vetoed        func(id market.ClOrdID, why Reason)
	LinkState     func(e LinkEvent, why string)
	ReconcileStep func(session string, unknown int)
	ReconcileDone func(differences int, took time.Duration)
	CloseStep     func(id market.ClOrdID, why string) // a cancel went to the gateway
	JournalDead   func(state journal.State, why error)
	Survived      func(e Event) // an order is still working despite cancel-on-disconnect
	Leak          func(e Event) // the venue has an order with no recorded risk check

	// Unrecorded is called, before the report is journalled, for a working or executed order that
	// has this journal's ID prefix but no record. Other records may be lost too, so the hook must
	// stop the account's trading. If it is nil, Deps.Trip is called instead.
	Unrecorded func(what string)

	// Decided is called once for each new order, before it is journalled. refusal is empty if the
	// order passed the risk check.
	Decided func(in risk.Intent, t Timing, refusal Reason)

	// Break is called when a mismatch between the account's executions and the venue's drop copy
	// changes the allowed trading mode. The differ argument is the number of orders affected.
	Break func(m risk.Mode, differ int)

	// Positions is called when the result of comparing the account's positions with the venue's
	// changes.
	Positions func(PositionCheck)

	// Balance is called after each comparison of positions whose reply had a Balance.
	Balance func(BalanceCheck)

	// Adjusted is called once for each adjustment applied. A split produces no Event: listeners
	// that track positions must reload them with a [Recall] message.
	Adjusted func(Adjustment)

	// BracketStop is called when the Manager has placed an exit order of a bracket, because its
	// strategy was not running. A strategy that was just starting must reload its orders.
	BracketStop func(strategy string)

	// Breaker is called by the reconciler when the circuit breaker for status requests changes
	// state.
	Breaker func(from, to resilience.State)

	// The reconciler calls Retried for each retry of a status request, passing the remaining retry
	// budget in thousandths of a retry. It calls Late for each response that arrives too late to be
	// used.
	Retried func(budget int64)
	Late    func()

	// Throttled is called after each message that leaves a cancel or a status request waiting for the
	// venue's rate limit. A later Tick sends it.
	Throttled func()

	// FeeIgnored is called for an execution report whose fee is implausible or is not in the
	// contract's currency. The order manager estimates the fee from Deps.Fees instead.
	FeeIgnored func(r Report)
}
