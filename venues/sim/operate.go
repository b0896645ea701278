package sim

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/failshut/failshut/market"
)

// Operation is an action by the exchange's operator, such as a halt or a trade bust. An invalid
// operation changes nothing and produces a [Refused] reply with an empty session ID. The paper
// trading venue ([Paper]) rejects all operations.
type Operation interface {
	Input
	operation()
}

// ErrOperation reports that an operation was rejected.
var ErrOperation = errors.New("operation refused")

// SetPhase sets the trading phase of the given symbols, or of all symbols if the list is empty.
type SetPhase struct {
	Symbols []market.Symbol
	Phase   Phase
}

// NewDay starts the next trading day. Day orders expire and good-till-cancelled orders are
// restated.
type NewDay struct{}

// Bust cancels both sides of a trade. Exec is the trade ID or either side's execution ID. A filled
// order reopens if it is allowed to rest; a cancelled or expired order stays closed.
type Bust struct{ Exec string }

// Correct changes the quantity and price on both sides of a trade. A zero field is left unchanged.
type Correct struct {
	Exec  string
	Qty   market.Qty
	Price market.Price
}

// Restate changes the total quantity and price of an open order without a client request. A zero
// field is left unchanged. Reducing the quantity to the executed amount marks the order filled.
type Restate struct {
	OrderID string
	Qty     market.Qty
	Price   market.Price
	Reason  RestateReason
}

// Withdraw cancels an open order without a client request.
type Withdraw struct{ OrderID string }

// Split is the exchange operator's action for a stock split. Its By field is the number of new
// shares per old share, and multiplies every position.
//
// Clients' open orders and their executions are restated in new shares; order prices are rounded to
// the next tick away from the market. Executions of finished orders can no longer be busted or
// corrected. The simulated background orders are cancelled and replaced.
type Split struct {
	Symbol market.Symbol
	By     int64 // 2 to 1000
}

func (SetPhase) simInput() {}
func (NewDay) simInput()   {}
func (Bust) simInput()     {}
func (Correct) simInput()  {}
func (Restate) simInput()  {}
func (Withdraw) simInput() {}
func (Split) simInput()    {}

func (SetPhase) operation() {}
func (NewDay) operation()   {}
func (Bust) operation()     {}
func (Correct) operation()  {}
func (Restate) operation()  {}
func (Withdraw) operation() {}
func (Split) operation()    {}

func (h *exchangeState) operate(in Operation) {
	err := fmt.Errorf("%w: not supported on a paper venue", ErrOperation)
	if h.engine != nil {
		err = h.engine.operate(in)
	}
	if err != nil {
		h.refuse("", err)
	}
}

func (e *Engine) operate(in Operation) error {
	switch in := in.(type) {
	case SetPhase:
		at, err := e.symbolIndexes(in.Symbols...)
		if err != nil {
			return err
		}
		if !in.Phase.Valid() {
			return fmt.Errorf("%w: trading phase = %q, want pre_open, auction, continuous, halt or closed", ErrOperation, in.Phase)
		}
		for _, i := range at {
			e.setPhase(i, in.Phase)
		}
	case NewDay:
		e.newDay()
	case Bust:
		return e.bust(in.Exec)
	case Correct:
		return e.correct(in)
	case Restate:
		return e.restate(in)
	case Withdraw:
		o, err := e.openOrder(in.OrderID)
		if err != nil {
			return err
		}
		return e.withdraw(o)
	case Split:
		return e.split(in)
	}
	return nil
}

// openOrder returns the open client order with the given OrderID.
func (h *exchangeState) openOrder(oid string) (*order, error) {
	o := h.orderByID(oid)
	if o == nil || !o.status.Open() {
		return nil, fmt.Errorf("%w: order %q is not open", ErrOperation, oid)
	}
	return o, nil
}

func (e *Engine) restate(in Restate) error {
	o, err := e.openOrder(in.OrderID)
	if err != nil {
		return err
	}
	c := e.symbols[o.sym].c
	qty, px := in.Qty, in.Price
	qty = cmp.Or(qty, o.qty)
	px = cmp.Or(px, o.px)
	switch {
	case qty < o.cum || !c.OnLot(qty):
		return fmt.Errorf("%w: new order quantity %v must be at least the executed quantity %v and a multiple of the lot size %v", ErrOperation, qty, o.cum, c.Lot)
	case px < 0 || !c.OnTick(px) || (px != o.px && (o.px == 0 || px == 0)):
		return fmt.Errorf("%w: cannot set price %v on a %v order; the order must have a limit price, and the new price must be a positive multiple of %v", ErrOperation, px, o.typ, c.Tick)
	case !e.exposureFits(o.account, o.sym, qty-o.qty, px):
		return fmt.Errorf("%w: exposure would overflow", ErrOperation)
	}
	e.modify(o, terms{qty, px, o.stop}, "restate", ExecRestated, func(r *Report) { r.Restate = in.Reason })
	return nil
}
