package venueaccount

import "github.com/failshut/failshut/market"

// Commissioned is implemented by the connection of a built-in adapter whose venue can charge fees in an
// asset that the node has no price for.
type Commissioned interface {
	// Commission returns the share of a fill's value that the account pays. It must not block.
	Commission(maker bool) market.Rate
}
