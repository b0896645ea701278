package risk

import "github.com/failshut/failshut/market"

// TripAccount activates an account's kill switch because its venue reported an order for which no
// capacity is reserved. Unlike [Engine.Trip] it does not wait for the disk, and it does nothing if an
// earlier call is still in force.
func (e *Engine) TripAccount(a market.Account, m Mode, reason string, now Reading) {
	e.tripBy("UNEXPECTED_ORDER", AccountScope(a), m, reason, now)
}
