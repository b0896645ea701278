package orders

import (
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Message is a request or notification for the order manager. It must not be modified after it is
// sent.
type Message interface{ orderMessage() }

// Place requests a new order; Deps.Listener receives the outcome. The Manager sets the intent's ID
// and Account, and defaults TTL and Decided. Intent.Cause is an idempotency key: a repeat produces
// EventRepeated and no order.
type Place struct {
	Intent risk.Intent
	Held   bool // journal the order and reserve its exposure, but wait for Release
	// Alive, if not nil, is called before the risk check. It returns an error to refuse the order
	// because its strategy has stopped.
	Alive func() error
	// Submitted is the optional monotonic time of sending, which is passed to Events.Decided.
	Submitted int64
}

// Release sends an order that was placed with Held set.
type Release struct{ ID market.ClOrdID }

// CancelOrder cancels one order, identified by any of its IDs or by its idempotency key. Cancels
// overtake orders in the mailbox; an order whose key was already cancelled is refused when it
// arrives.
type CancelOrder struct {
	ID      market.ClOrdID
	OrderID string // the venue's ID, for an order without a client order ID

	// Strategy and Cause identify the order if both IDs are empty.
	Strategy string
	Cause    risk.Cause
}

// CancelAll cancels each order in the scope. It also sends a mass cancel if the venue supports that
// and the scope is not limited to a strategy.
type CancelAll struct {
	Scope Scope
	Why   string
}

// ReplaceOrder changes the quantity or price of a limit order. Held orders and other order types
// are refused as unsupported. The gate checks the worse of the old and new terms, and the request
// is sent once its journal record is durable. Several replaces may be pending for one order.
//
// The outcome is EventRefused, EventUnsent, EventReplaced, EventReplaceRejected or
// EventReplaceLost. A repeated Cause produces EventRepeated and changes nothing.
type ReplaceOrder struct {
	ID      market.ClOrdID
	OrderID string

	// Strategy and Of, the order's idempotency key, identify the order if both IDs are empty.
	Strategy string
	Of       risk.Cause

	Qty   market.Qty   // new total, above the executed quantity; 0 leaves it unchanged
	Price market.Price // 0 leaves it unchanged

	Cause   risk.Cause    // idempotency key of this replace; zero for none
	Confirm bool          // overrides the soft limit on order quantity
	TTL     time.Duration // maximum age when sent; 0 means Deps.TTL
	Decided int64         // monotonic time of the decision; 0 means now
	// Alive, if not nil, is called before the risk check. It returns an error to refuse the replace
	// because its strategy has stopped.
	Alive func() error
}

// Received carries a message from the venue session.
type Received struct{ In Inbound }

// Durable says that every record up to LSN is on disk.
type Durable struct{ LSN journal.LSN }

// Tick makes the Manager check timeouts and do its periodic work. Account sends one every 100 ms.
type Tick struct{}

// AskUnknown requests the status of every UNKNOWN order.
type AskUnknown struct{}

// Reconcile asks the venue for the list of all orders.
type Reconcile struct{}

// Day says that a trading day has begun at the venue.
type Day struct{}

// Recall requests a strategy's orders and positions. Reply runs on the Manager's goroutine and must
// not block.
type Recall struct {
	Strategy string
	Reply    func(Recalled)
	// Ahead gives the request the priority of a cancel. The reply then includes orders that a later
	// cancel ends, but not orders still in the mailbox.
	Ahead bool
}

// Recalled is the reply to Recall: a strategy's open orders and positions. Positions is the sum of
// the carried-forward Stocks and the later Executions.
type Recalled struct {
	Orders     []OrderState
	Positions  []Position
	Stocks     []Stock
	Executions []Execution
}

func (Place) orderMessage()        {}
func (Release) orderMessage()      {}
func (CancelOrder) orderMessage()  {}
func (CancelAll) orderMessage()    {}
func (ReplaceOrder) orderMessage() {}
func (Received) orderMessage()     {}
func (Durable) orderMessage()      {}
func (Tick) orderMessage()         {}
func (AskUnknown) orderMessage()   {}
func (Reconcile) orderMessage()    {}
func (Day) orderMessage()          {}
func (Recall) orderMessage()       {}
