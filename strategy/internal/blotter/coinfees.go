package blotter

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// This file holds what a strategy sees of fees that the venue takes from the position itself.

func IsFeeExec(exec string) bool {
	e := orders.Event{Exec: exec}
	return e.IsFee()
}

// CoinFees is what a holding has paid in its own units.
type CoinFees struct {
	Ever      bool
	SinceSale market.Qty // on the purchases since the last sale
	Due       bool       // the latest fill has a fee whose event has yet to arrive
}

// note takes an execution of the holding.
func (f *CoinFees) note(e *Execution) {
	switch {
	case IsFeeExec(e.Exec):
		f.Ever = true
		f.SinceSale -= e.Qty
	case e.Qty < 0:
		f.SinceSale = 0
	}
}
