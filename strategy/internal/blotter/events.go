package blotter

import "github.com/failshut/failshut/orders"

// Unprocessed is an order event that no handler has processed yet, with its sequence number. It has the
// fields of strategy.Untold.
type Unprocessed struct {
	N     uint64
	Event orders.Event
}
