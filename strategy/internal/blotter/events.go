package blotter

import "github.com/failshut/failshut/orders"

// Untold is an order event that no handler has processed yet, with its sequence number. It has the
// fields of strategy.Untold.
type Untold struct {
	N     uint64
	Event orders.Event
}
