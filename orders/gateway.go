package orders

import (
	"errors"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// ErrWithdrawn is returned by Gateway.Cancel when the request named by Cancel.Orig was still queued
// in the gateway. Neither that request nor the cancel is sent.
var ErrWithdrawn = errors.New("orders: request withdrawn before it was sent")

// Gateway sends requests to a venue; replies arrive as [Inbound] values. Only the Manager calls it,
// and its methods must not block. An error guarantees that the request was not and will not be
// sent. If that is uncertain, the method must return nil, and the gateway must report a logout with
// a [Link] message.
type Gateway interface {
	// Place sends a new order, consuming the permit, the single-use approval from the pre-trade
	// checks.
	Place(risk.Permit, New) error
	// Replace sends a change of quantity or price.
	Replace(risk.Permit, Replace) error
	// Cancel sends a cancel. A cancel needs no pre-trade approval and takes priority over queued
	// orders.
	Cancel(Cancel) error
	// MassCancel cancels every order in the scope.
	MassCancel(Scope) error
	// Ask sends an order status or position request. It is safe to repeat.
	Ask(Question) error
}

// New is a new order for a Gateway to send. Quantities and prices are in units of 1e-9.
type New struct {
	ID         market.ClOrdID // client order ID
	Account    market.Account
	Strategy   string
	Instrument market.Instrument
	Side       market.Side
	Type       market.OrderType
	TIF        market.TIF
	Qty        market.Qty
	Price      market.Price // 0 for a market or stop-market order
	StopPrice  market.Price // 0 unless Type is Stop
	Decided    int64        // monotonic time of the decision, for age and latency
	Short      bool         // mark the order as a short sale
	Parent     risk.Cause   // idempotency key of the parent order; zero for none
	PostOnly   bool         // the venue must reject the order if it would take liquidity
	ReduceOnly bool         // the gate checks every replace as reduce-only; not sent to the venue
}

// Replace changes the terms of a working order. Qty is the new total quantity.
type Replace struct {
	ID         market.ClOrdID
	Orig       market.ClOrdID // last id not rejected
	OrderID    string         // the venue's id, "" when not yet known
	Account    market.Account
	Instrument market.Instrument
	Side       market.Side
	Type       market.OrderType
	TIF        market.TIF
	Qty        market.Qty
	Price      market.Price
	Short      bool         // the order is a short sale
	StopPrice  market.Price // 0 unless Type is Stop
	PostOnly   bool
}

// Cancel is a request to cancel one order. It can be sent without a risk check and before it is
// journalled.
type Cancel struct {
	ID         market.ClOrdID
	Orig       market.ClOrdID // empty if the order has only a venue ID
	OrderID    string         // the venue's id, "" when not yet known
	Account    market.Account
	Instrument market.Instrument
	Side       market.Side
	Qty        market.Qty // the order's total quantity, which FIX requires
	Short      bool       // the order is a short sale
}

// Question requests the status of one order, of all orders if Mass is set, or the account's
// positions if Positions is set. It is safe to repeat.
type Question struct {
	Mass       bool
	Positions  bool
	ID         market.ClOrdID // the order's last accepted client order ID
	OrderID    string
	Account    market.Account
	Instrument market.Instrument
	Side       market.Side
	Short      bool // the order is a short sale
	StatusOnly bool // a takeover inherits the order's earlier fills with the position, so they must not be delivered
}

// Scope selects the orders to cancel. An empty field matches everything, so the zero Scope is the
// whole account.
type Scope struct {
	Account    market.Account
	Strategy   string
	Instrument market.Instrument
}
