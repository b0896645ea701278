package blotter

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// This file tracks the fees that a venue takes from the position itself, as a crypto exchange does.
// The order manager reports each as an execution that reduces the position.

// IsFeeExec reports whether an execution ID is that of such a fee.
func IsFeeExec(exec string) bool {
	e := orders.Event{Exec: exec}
	return e.IsFee()
}

// CoinFees is what a holding has paid in its own units.
type CoinFees struct {
	Ever      bool       // it has paid such a fee
	SinceSale market.Qty // on the purchases since the last sale
	Due       bool       // the latest fill has a fee whose event has yet to arrive
}

// add updates f with an execution of the holding.
func (f *CoinFees) add(e *Execution) {
	switch {
	case IsFeeExec(e.Exec):
		f.Ever = true
		f.SinceSale -= e.Qty
	case e.Qty < 0:
		f.SinceSale = 0
	}
}

// CoinFeesIn returns what the position in i has paid in its own units.
func (b *Blotter) CoinFeesIn(i market.Instrument) CoinFees {
	if h := b.held[i]; h != nil {
		return h.coinFees
	}
	return CoinFees{}
}
