package strategy

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/blotter"
)

// This file holds what a strategy sees of fees that the venue takes from the position itself.

func isFeeExec(exec string) bool {
	e := orders.Event{Exec: exec}
	return e.IsFee()
}

// coinFees is what a holding has paid in its own units.
type coinFees struct {
	ever      bool
	sinceSale market.Qty // on the purchases since the last sale
	due       bool       // the latest fill has a fee whose event has yet to arrive
}

// note takes an execution of the holding.
func (f *coinFees) note(e *blotter.Execution) {
	switch {
	case isFeeExec(e.Exec):
		f.ever = true
		f.sinceSale -= e.Qty
	case e.Qty < 0:
		f.sinceSale = 0
	}
}
