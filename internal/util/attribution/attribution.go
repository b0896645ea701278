// Package attribution describes why an order was placed and at which quote. The journal keeps that
// with the order, for reports. No trading decision depends on it.
package attribution

import "github.com/failshut/failshut/market"

// Cause is what made an order necessary.
type Cause uint8

// The numbers are stored in the journal.
const (
	Unknown    Cause = iota // an older release or another program placed the order
	Signal                  // the strategy's own decision, including a stop order that opens a position
	Stop                    // a protective stop, at the venue or watched by the node
	TakeProfit              // a bracket's take-profit
	Operator                // a flatten
)

var causeNames = [...]string{"unknown", "signal", "stop", "take_profit", "operator"}

// String returns the name that reports use.
func (c Cause) String() string {
	if int(c) >= len(causeNames) {
		return causeNames[Unknown]
	}
	return causeNames[c]
}

// Order is the attribution of one order. In the zero value everything is unknown.
type Order struct {
	Cause    Cause
	Bid, Ask market.Price // at the decision; 0 if that side had no usable price
}

// HasQuote reports whether either price is known.
func (o *Order) HasQuote() bool { return o.Bid != 0 || o.Ask != 0 }
