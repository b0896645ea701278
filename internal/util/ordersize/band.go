package ordersize

import (
	"cmp"
	"math"

	"github.com/failshut/failshut/market"
)

// Band bounds limit prices, as multiples of a reference price; see venues.PriceBand.
type Band struct {
	BuyLow, BuyHigh   market.Factor
	SellLow, SellHigh market.Factor
}

const (
	// An order needs no reference price if it is within this fraction of the band from the market.
	uncheckedPart = 4
	// The same for a price past the market. It is smaller, so that a market order, which goes out 2% past
	// the quote, is checked against any band of up to 40%.
	uncheckedPastPart = 20
	// A moved price keeps this fraction of the band from its edge, because the reference drifts.
	marginPart = 10
)

// bounds returns the lowest and highest limit price that b allows around ref.
func (b Band) bounds(side market.Side, ref market.Price) (low, high market.Price) {
	const perBps = market.One / 10_000
	down, up := b.BuyLow, b.BuyHigh
	if side == market.Sell {
		down, up = b.SellLow, b.SellHigh
	}
	low, _ = ref.Bps(int64((down-1)/perBps+min(down, 1)), true) // on overflow, the venue decides
	high, err := ref.Bps(int64(up/perBps), false)
	if err != nil || up == 0 {
		high = math.MaxInt64
	}
	return low, high
}

// IsFarFromEdge reports whether a limit price stays inside b unless the market, which is at mid, has
// itself moved most of the way to the edge.
func (b Band) IsFarFromEdge(side market.Side, price, mid market.Price) bool {
	low, high := b.bounds(side, mid)
	below, above := market.Price(uncheckedPart), market.Price(uncheckedPastPart)
	if side == market.Sell {
		below, above = above, below
	}
	return mid > 0 && price >= mid-(mid-low)/below && price <= mid+(high-mid)/above
}

// IntoBand returns the limit price at which o passes the band around ref, if there is one. It makes a
// price less aggressive if the order then still executes at once, or at its stop price. It never makes
// one more aggressive. mid is the market price, or 0 if that is unknown.
func (t *Terms) IntoBand(o Order, ref, mid market.Price) (_ market.Price, ok bool) {
	low, high := t.Band.bounds(o.Side, ref)
	edge, sign := high, market.Price(o.Side.Sign())
	if o.Side == market.Sell {
		edge = low
	}
	beyond := func(a, b market.Price) bool { return sign*(a-b) > 0 }
	price, executesAt := o.Price, cmp.Or(o.StopPrice, mid)
	safe := edge + (ref-edge)/marginPart
	if halfway := edge + (executesAt-edge)/2; executesAt > 0 && beyond(halfway, safe) {
		safe = halfway
	}
	movable := executesAt > 0 && !beyond(executesAt, edge) || executesAt == 0 && (o.TIF == market.IOC || o.TIF == market.FOK)
	if onTick := t.Ticks.Round(o.Side, safe, t.Tick); movable && beyond(price, onTick) {
		price = onTick
	}
	if price < low || price > high {
		return 0, false
	}
	return price, true
}

// excludesStop reports whether a stop price is too far from mid for b, or nearly so, because the venue's
// reference price differs from mid. It returns false if mid is 0.
func (b Band) excludesStop(side market.Side, stop, mid market.Price) bool {
	if mid <= 0 || b == (Band{}) {
		return false
	}
	low, high := b.bounds(side, mid)
	if side == market.Sell {
		return low > 0 && stop < low+(mid-low)/marginPart
	}
	return high < math.MaxInt64 && stop > high-(high-mid)/marginPart
}
