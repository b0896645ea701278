package orders

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Input is an argument of [Machine.Step]: an [Inbound] message or a local command such as [Create].
type Input interface{ input() }

// Ref identifies an order by any of its client order IDs or, failing that, by the venue's order ID.
type Ref struct {
	ID      market.ClOrdID
	OrderID string
}

// Create adds an order, which [HandOver] later sends. It must be journalled first. See
// [Machine.RefusesNew] for when it is refused.
type Create struct {
	New
	Cause risk.Cause    // idempotency key; zero for none
	TTL   time.Duration // maximum age when sent; 0 means no limit
	Held  bool          // needs [Arm] before it can be sent
}

// Arm allows a held request to be sent. Its record must be durable before [HandOver].
type Arm struct{ ID market.ClOrdID }

// HandOver sends a journalled request. If the session is not open or the request has expired, it
// ends as unsent instead.
type HandOver struct{ ID market.ClOrdID }

// Change creates a replace request. A zero Qty or Price keeps the value of the latest pending
// replace, or else of the order.
type Change struct {
	ID    market.ClOrdID
	Of    Ref
	Qty   market.Qty
	Price market.Price
	Held  bool
	Cause risk.Cause // idempotency key; zero for none
	Due   int64      // monotonic deadline for sending; 0 for none
}

// Withdraw cancels an order. The cancel is sent first and journalled afterwards.
type Withdraw struct {
	ID market.ClOrdID
	Of Ref
}

// Unsent reports that a request was definitely not sent: the gateway refused or dropped it, or it
// was still held at a crash.
type Unsent struct {
	ID     market.ClOrdID
	Reason Reason
}

// Timeout reports that the venue did not answer a request in time.
type Timeout struct{ ID market.ClOrdID }

// Quiet says that an order has been silent for too long.
type Quiet struct{ Of Ref }

// Ask asks the venue for the state of one order.
type Ask struct{ Of Ref }

// AskAll asks the venue for the state of all orders.
type AskAll struct{}

// WithdrawAll sends a mass cancel for the scope. The Manager also cancels each order individually.
type WithdrawAll struct{ Scope Scope }

// NewDay starts a trading day, and must be journalled before it is applied. It retires orders that
// were already closed at a day start at least Keep ago. The zero NewDay retires none.
type NewDay struct {
	At   int64 // wall time, in nanoseconds since 1970 UTC
	Keep time.Duration
	// Civil marks a calendar day that is not the venue's trading day. It only retires old orders.
	Civil bool
}

// Crash marks a restart. Requests that may have been sent become UNKNOWN.
type Crash struct{}

// cancelSent is the journal record of a cancel that was sent or queued.
type cancelSent struct {
	Of     Ref
	ID     market.ClOrdID
	Orig   market.ClOrdID
	Queued bool
	Again  bool // an automatic retry
}

func (Create) input()      {}
func (Arm) input()         {}
func (HandOver) input()    {}
func (Change) input()      {}
func (Withdraw) input()    {}
func (Unsent) input()      {}
func (Timeout) input()     {}
func (Quiet) input()       {}
func (Ask) input()         {}
func (AskAll) input()      {}
func (WithdrawAll) input() {}
func (NewDay) input()      {}
func (Crash) input()       {}
func (cancelSent) input()  {}
