// Package mark values a position from the top of an order book. The loss limits and bracket exits
// share it, so that a stub quote triggers neither.
package mark

import "github.com/failshut/failshut/market"

// wideBps is the largest spread at which the closing side is trusted, in basis points of its price.
const wideBps = 50

// Price returns the price at which a position is valued, or 0 if there is none. A price of 0 is an
// empty side, and prices may be negative. known is the latest price from another source, such as
// the last trade, or 0.
//
// The result is the closing side: the bid for a long position and the ask for a short one. If that
// side is [Wide], the result is known, bounded by the bid and the ask. If it is empty or the book is
// crossed, the result is the worst of known, the bid and the ask.
func Price(bid, ask, known market.Price, long bool) market.Price {
	closing, far := sides(bid, ask, long)
	switch {
	case closing == 0 && known == 0:
		return 0 // the far side may be a stub quote: it can worsen a mark but cannot establish one
	case !Closes(bid, ask, long):
		return Worst(Worst(known, closing, long), far, long)
	case known == 0 || !Wide(bid, ask, known, long):
		return closing
	}
	return Worst(Worst(known, closing, !long), far, long)
}

// Closes reports whether the book has a closing side and is not crossed.
func Closes(bid, ask market.Price, long bool) bool {
	closing, far := sides(bid, ask, long)
	return closing != 0 && (far == 0 || bid <= ask)
}

// Wide reports whether the closing side is more than 0.5% from the far side or, if that is empty,
// from known. The closing side may then be a stub quote, far from any price that trades.
func Wide(bid, ask, known market.Price, long bool) bool {
	closing, far := sides(bid, ask, long)
	if far == 0 {
		far = known
	}
	spread := uint64(max(closing, far)) - uint64(min(closing, far)) //nolint:gosec // exact, also across zero
	return far != 0 && spread > uint64(max(closing, -closing))/(10_000/wideBps)
}

// Worst returns the lower of two prices for a long position, and the higher for a short one. It
// ignores a price of 0.
func Worst(a, b market.Price, long bool) market.Price {
	if a == 0 || b != 0 && (b < a) == long {
		return b
	}
	return a
}

// Agreed returns the price that decides whether a position's stop is reached. quoted comes from a
// quote, and later is that quote's LaterTrade. Either may be the true market, so a stop is reached
// only if both have reached it. The result is 0 if quoted is.
func Agreed(quoted, later market.Price, long bool) market.Price {
	if quoted == 0 {
		return 0
	}
	return Worst(quoted, later, !long)
}

func sides(bid, ask market.Price, long bool) (closing, far market.Price) {
	if long {
		return bid, ask
	}
	return ask, bid
}
