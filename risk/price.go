package risk

import "github.com/failshut/failshut/market"

// Prices supplies market data to the pre-trade checks. Its Price method returns false if the
// instrument has no order book. It must be safe for concurrent use and should not lock or allocate.
type Prices interface {
	Price(i market.Instrument) (Price, bool)
}

// PriceState describes how reliable a price is. The zero value is PriceUnreadable.
type PriceState uint8

// Price states. Orders are checked only against PriceLive prices.
const (
	PriceUnreadable PriceState = iota // the book is unknown, down, recovering or quarantined
	PriceLive                         // the feed is up to date, with no gaps
	PriceSuspect                      // the book may be incorrect
	PriceStale                        // the feed has been silent for too long
)

// String returns the state's name in lower case.
func (s PriceState) String() string {
	switch s {
	case PriceLive:
		return "live"
	case PriceSuspect:
		return "suspect"
	case PriceStale:
		return "stale"
	case PriceUnreadable:
		return "unreadable"
	}
	return "unreadable"
}

// Price is an instrument's top of book and last trade. A value of 0 means no price.
type Price struct {
	Bid, Ask, Last market.Price
	State          PriceState
	Mono           int64 // monotonic time of the last in-sequence update or heartbeat
	Status         market.TradingStatus
	LaterTrade     market.Price // of a trade after Bid and Ask that lies outside them
}

// Reference selects the market price that an order's price is compared with in the price collar
// check.
type Reference uint8

// Values of risk.controls.price.reference. ReferenceNone is not a valid setting.
const (
	ReferenceNone Reference = iota
	ReferenceMid            // (bid + ask) / 2, rounded down
	ReferenceLast           // last trade
)

// String returns the name used in the configuration.
func (r Reference) String() string {
	switch r {
	case ReferenceMid:
		return "mid"
	case ReferenceLast:
		return "last"
	case ReferenceNone:
		return "none"
	}
	return "none"
}

// current reports whether the book is live, at most maxAge nanoseconds old, and not crossed.
func (p *Price) current(now, maxAge int64) bool {
	if p.State != PriceLive || maxAge <= 0 || p.Mono > now || now-p.Mono > maxAge {
		return false
	}
	return p.Bid <= 0 || p.Ask <= 0 || p.Bid < p.Ask
}

// reference returns the price that collars are measured from, or 0 if there is none. A book with
// negative prices has none.
func (p *Price) reference(r Reference) market.Price {
	switch {
	case r == ReferenceMid && p.Bid > 0 && p.Ask > 0:
		return p.Bid + (p.Ask-p.Bid)/2
	case r == ReferenceLast && p.Bid >= 0 && p.Ask >= 0:
		return max(0, p.Last)
	}
	return 0
}
