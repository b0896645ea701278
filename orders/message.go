package orders

import (
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Message is a request or notification for the order manager. It must not be modified after it is
// sent.
type Message interface{ orderMessage() }

// Place is a [Message] that requests a new order; Deps.Listener receives the outcome. The order
// manager sets the request's ID and Account, and fills in its TTL and Decided fields if they are
// zero. The request's Cause field is an idempotency key: repeating it produces [EventRepeated]
// instead of a second order.
//
// A request with Amends set is handled as a [ReplaceOrder]. Its Instrument, Side, Type and TIF, if
// set, must match those of the amended order.
type Place struct {
	Intent risk.Intent
	Held   bool // journal the order and reserve its exposure, but wait for Release
	// Alive, if not nil, is called before the risk check. It returns an error if the order's
	// strategy has stopped, and the order is then refused.
	Alive func() error
	// Submitted is the monotonic time at which the caller sent this message. It is optional and is
	// passed to Events.Decided.
	Submitted int64

	uncommitted bool // the commit before it is not journalled
}

// Release is a [Message] that sends an order which was journalled but kept back because
// [Place.Held] was set.
type Release struct{ ID market.ClOrdID }

// CancelOrder is a [Message] that cancels one order, identified by any of its IDs or by its
// idempotency key. A cancel has higher priority than a new order and can reach the order manager
// first. If such a cancel names the order's key, the order is refused when it arrives.
type CancelOrder struct {
	ID      market.ClOrdID
	OrderID string // the venue's ID, for an order without a client order ID

	// If both IDs are empty, the order is identified by Strategy and by Cause, its idempotency key.
	Strategy string
	Cause    risk.Cause

	// Lift says that an order named by ID is cancelled so that its position can be closed. A protective
	// stop is then placed again after a [RestoreStop] or a restart, unless a [DropStop] comes first.
	// A lost exit is still sent again; see Deps.UniqueIDs.
	Lift bool
}

// CancelAll is a [Message] that cancels each order matching its [Scope], other than those placed
// outside Failshut. It also sends a mass cancel if the venue supports that, the scope is not
// limited to a strategy, and the venue's list of orders shows none that has to stay.
type CancelAll struct {
	Scope Scope
	Why   string
	// KeepStops leaves protective stops at the venue; see [Deps.ClosedExceptStops]. If there are any,
	// no mass cancel is sent. If Why is "strategy", the request is like [Deps.Withdrawn]. With
	// "gave_up", only those immediate orders stay that reduce a position. Unless Why is "move", the
	// exits of [Deps.KeepsExits] stay too.
	KeepStops bool
	// OnlyUnsent withdraws just the orders, other than stops, that wait for the disk or a standby.
	OnlyUnsent bool
}

// ReplaceOrder changes the quantity or prices of a limit or stop order. The request is refused as
// unsupported if the order is waiting for a [Release], or if the change would alter the order's
// type. The pre-trade checks use the worse of the old and new terms. The request is sent once its
// journal record is durable. Several replaces may be pending for one order.
//
// The outcome is EventRefused, EventUnsent, EventReplaced, EventReplaceRejected or
// EventReplaceLost. A repeated idempotency key (the Cause field) produces EventRepeated and changes
// nothing.
type ReplaceOrder struct {
	ID      market.ClOrdID
	OrderID string

	// If both IDs are empty, the order is identified by the Strategy field and by the Of field,
	// which is the order's idempotency key. If Strategy is set, the order must belong to that
	// strategy.
	Strategy string
	Of       risk.Cause

	Qty       market.Qty   // new total, above the executed quantity; 0 leaves it unchanged
	Price     market.Price // 0 leaves it unchanged
	StopPrice market.Price // 0 leaves it unchanged

	Cause   risk.Cause    // idempotency key of this replace; zero for none
	Confirm bool          // overrides the soft limit on order quantity
	TTL     time.Duration // maximum age when sent; 0 means Deps.TTL
	Decided int64         // monotonic time of the decision; 0 means now
	// Alive, if not nil, is called before the risk check. It returns an error if the order's
	// strategy has stopped, and the replace is then refused.
	Alive func() error

	intent      *risk.Intent // the Place that this request came from, if any
	uncommitted bool
}

// Received carries a message from the venue session.
type Received struct{ In Inbound }

// reportMessage stands for a Received with a *Report. Sending it does not allocate.
type reportMessage Report

// Durable is a [Message] that notifies the order manager that every journal record up to the log
// sequence number LSN is on disk.
type Durable struct{ LSN journal.LSN }

// Tick makes the Manager check timeouts and do its periodic work. Account sends one every 100 ms.
type Tick struct{}

// AskUnknown is a [Message] that makes the order manager query the venue about every order whose
// state is unknown.
type AskUnknown struct{}

// Reconcile is a [Message] that makes the order manager request the list of all orders from the
// venue, to compare it with its own.
type Reconcile struct{}

// Day is a [Message] that notifies the order manager that a new trading day has begun at the venue.
type Day struct{}

// Recall is a [Message] that requests a strategy's orders and positions. The Reply callback runs on
// the Manager's goroutine and must not block.
type Recall struct {
	Strategy string
	Reply    func(Recalled)
	// Ahead gives the request the same mailbox priority as a cancel. The reply then still lists
	// orders that a later cancel will end. It omits new orders that are still queued in the
	// mailbox.
	Ahead bool
	// Causes asks for Recalled.Causes.
	Causes bool
	// Adjustment is the Adjustment.Key that Recalled.Adjusted is about.
	Adjustment string
	// Committed asks for Recalled.Committed, and adds the orders that wait to be placed. The reply follows
	// the strategy's batches in Deps.Commits. There is none while the journal is damaged.
	Committed bool
	// Answered, if not nil, reports whether the caller got its reply from an earlier request while this
	// one was queued. This one is then dropped.
	Answered func() bool
}

// Recalled is the reply to a [Recall] request: a strategy's open orders and positions. Positions is
// the sum of the fills listed in Executions and of older fills, which are kept only as totals in
// Stocks.
type Recalled struct {
	Orders     []OrderState
	Positions  []Position
	Stocks     []Stock
	Executions []Execution
	Brackets   []Bracket
	Stops      int          // how many of Orders are protective stops
	Causes     []risk.Cause // idempotency keys of all retained orders, in no particular order
	Adjusted   bool         // the account has applied Recall.Adjustment
	// Splits lists every split that the account has applied, if Recall.Committed is set.
	Splits    []market.CorporateAction
	Committed commit.Stored[Event]
	// Swapping is true if a stop is making way for an order that is yet to be placed. It too needs
	// Recall.Committed.
	Swapping bool
}

// AskPositions requests the account's positions from the venue. During a takeover, the request is
// ignored while any order but a stop is live. Otherwise it brings the next position check forward.
type AskPositions struct{}

// Copied wraps a message received on the venue's drop copy session. An [Account] hands these
// messages directly to its order manager before each periodic [Tick], instead of sending them
// through the mailbox.
type Copied struct{ In Inbound }

// Capacity is a [Message] that makes the order manager retry orders that did not fit in the
// account's share of a cluster-wide risk limit. Send it when the cluster increases that share, or
// when an order has waited for its maximum time.
type Capacity struct{}

// RestoreStop is a [Message] that ends a [CancelOrder.Lift], because the position could not be closed.
// The stop is placed again for what is left of the position. The message has no effect on any other
// order, or without Deps.ModeOf.
type RestoreStop struct{ ID market.ClOrdID }

// DropStop is a [Message] that ends a [CancelOrder.Lift] and makes the cancel final.
type DropStop struct{ ID market.ClOrdID }

// AssignStop is a [Message] that gives a strategy a stop which a takeover has kept for no strategy. It is
// refused with ReasonNoOrder for any other order, with ReasonUnsupported if the stop has fills or no node
// placed it, and with ReasonInvalid if it exceeds the part of the strategy's position that has no stop.
type AssignStop struct {
	Of       Ref
	Strategy string
	Reply    func(Signed) // see ResolveOrder.Reply
}

func (Place) orderMessage()          {}
func (Release) orderMessage()        {}
func (CancelOrder) orderMessage()    {}
func (CancelAll) orderMessage()      {}
func (ReplaceOrder) orderMessage()   {}
func (*reportMessage) orderMessage() {}
func (Received) orderMessage()       {}
func (Durable) orderMessage()        {}
func (Tick) orderMessage()           {}
func (AskUnknown) orderMessage()     {}
func (Reconcile) orderMessage()      {}
func (Day) orderMessage()            {}
func (Recall) orderMessage()         {}
func (AskPositions) orderMessage()   {}
func (Copied) orderMessage()         {}
func (Capacity) orderMessage()       {}
func (RestoreStop) orderMessage()    {}
func (DropStop) orderMessage()       {}
func (AssignStop) orderMessage()     {}
