package orders

import (
	"time"

	"github.com/failshut/failshut/internal/util/attribution"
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

// Create is the input that adds a new order to the order state machine, without sending it; a later
// [HandOver] input does that. It must be written to the journal first. See [Machine.RefusesNew] for
// when it is refused.
type Create struct {
	New
	Cause risk.Cause    // idempotency key; zero for none
	TTL   time.Duration // maximum age when sent; 0 means no limit
	Held  bool          // needs [Arm] before it can be sent

	attribution attribution.Order
}

// Arm is the input that tells the order state machine that a request which was held back (created
// with Held set) may now be sent. The Arm record must be on disk before a [HandOver] input sends
// the request.
type Arm struct{ ID market.ClOrdID }

// HandOver is the input that makes the order state machine send a request that is already in the
// journal. If the venue session is not open or the request has expired, the request is reported as
// unsent instead.
type HandOver struct{ ID market.ClOrdID }

// Change is the [Machine] input that creates a cancel/replace request. A zero Qty, Price or
// StopPrice keeps the value of the latest pending replace, or else of the order.
type Change struct {
	ID    market.ClOrdID
	Of    Ref
	Qty   market.Qty
	Price market.Price
	Held  bool
	Cause risk.Cause // idempotency key; zero for none
	Due   int64      // monotonic deadline for sending; 0 for none

	StopPrice market.Price
}

// Withdraw is the [Machine] input that cancels an order. The cancel is sent first and journalled
// afterwards.
type Withdraw struct {
	ID market.ClOrdID
	Of Ref
}

// Unsent reports that an order request was definitely not sent to the venue. Either the gateway
// refused or dropped it, or the process crashed while the request was being held back for a
// [Release].
type Unsent struct {
	ID     market.ClOrdID
	Reason Reason
}

// Timeout is the [Machine] input that signals that the venue did not answer a request in time.
type Timeout struct{ ID market.ClOrdID }

// Quiet is the [Machine] input that signals that the venue has sent nothing about an order for too
// long. The machine responds by requesting the order's status.
type Quiet struct{ Of Ref }

// Ask is the [Machine] input that requests the status of one order from the venue.
type Ask struct{ Of Ref }

// AskAll is the [Machine] input that requests the status of all orders from the venue.
type AskAll struct{}

// WithdrawAll is the input that makes the order state machine send a mass cancel for the orders
// that match its Scope field. The order manager also cancels each order individually.
type WithdrawAll struct{ Scope Scope }

// NewDay is the input that starts a new trading day in the order state machine. It must be written
// to the journal before it is applied.
//
// It also drops closed orders from memory. An order is dropped if it was already closed at the
// start of some day that began at least Keep ago. The zero NewDay drops none.
type NewDay struct {
	At   int64 // wall time, in nanoseconds since 1970 UTC
	Keep time.Duration
	// Civil marks the start of a calendar day instead of a venue trading day. The input then only
	// drops old closed orders from memory.
	Civil bool
}

// Crash is the [Machine] input that marks a restart of the order manager. Requests that may have
// been sent become UNKNOWN.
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

// OutputKind is the action that an [Output] requests. The zero value is invalid.
type OutputKind uint8

// Kinds of outputs.
const (
	OutEvent      OutputKind = iota + 1 // deliver Event to listeners
	OutFlag                             // report Flag for Event.Order
	OutPlace                            // send New
	OutReplace                          // send Replace
	OutCancel                           // send Cancel
	OutAsk                              // send Question
	OutMassCancel                       // send a mass cancel of Scope
	OutHold                             // pass Held to the gate
	OutExecute                          // pass the execution in Event (Exec, signed LastQty, LastPx) to the gate
	OutRecord                           // append Record to the journal
)

// posted says whether an output goes to the gate.
func (k OutputKind) posted() bool { return k == OutHold || k == OutExecute }

// Output is an action that the caller of Machine.Step must perform. It is valid until the next
// step.
type Output struct {
	Kind   OutputKind
	Flag   Flag
	Event  Event
	Held   risk.Held // set for OutHold
	Unsent bool      // for OutHold: the order was never sent, so release its reservation
	Record Input
	scope  Scope
	send   send
}

// send is what New, Replace, Cancel and Question have in common.
type send struct {
	order New
	orig  market.ClOrdID
	oid   string
	mass  bool
}

// New returns the order to send to the venue when the output's kind is [OutPlace].
func (o Output) New() New { return o.send.order }

// Replace returns the cancel/replace request to send when the output's kind is [OutReplace].
func (o Output) Replace() Replace {
	n := &o.send.order
	return Replace{
		ID: n.ID, Orig: o.send.orig, OrderID: o.send.oid, Account: n.Account, Instrument: n.Instrument,
		Side: n.Side, Type: n.Type, TIF: n.TIF, Qty: n.Qty, Price: n.Price, Short: n.Short,
		StopPrice: n.StopPrice, PostOnly: n.PostOnly,
	}
}

// Cancel returns the cancel request to send when the output's kind is [OutCancel].
func (o Output) Cancel() Cancel {
	n := &o.send.order
	return Cancel{
		ID: n.ID, Orig: o.send.orig, OrderID: o.send.oid, Account: n.Account, Instrument: n.Instrument,
		Side: n.Side, Qty: n.Qty, Short: n.Short,
	}
}

// Question returns the status or position request to send when the output's kind is [OutAsk].
func (o Output) Question() Question {
	n := &o.send.order
	return Question{
		Mass: o.send.mass, ID: n.ID, OrderID: o.send.oid, Account: n.Account, Instrument: n.Instrument, Side: n.Side,
		Short: n.Short,
	}
}

// Scope returns the selection of orders to cancel when the output's kind is [OutMassCancel].
func (o Output) Scope() Scope { return o.scope }

// reset makes o zero. An Output is large, so for the frequent kinds it clears only the fields in use.
func (o *Output) reset() {
	switch o.Kind {
	case OutEvent, OutExecute:
		o.Event = Event{}
	case OutHold:
		o.Held, o.Unsent = risk.Held{}, false
	case OutRecord:
		o.Record = nil
	default:
		*o = Output{}
	}
	o.Kind = 0
}
