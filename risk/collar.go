package risk

import (
	"math"
	"math/bits"

	"github.com/failshut/failshut/market"
)

// collar returns the allowed price range around ref, using the tighter of the basis point and tick
// limits. ok is false on overflow.
func (r *terms) collar(ref market.Price) (low, high market.Price, ok bool) {
	by := min(basisPoints(ref, r.bps), r.ticks)
	if ref > math.MaxInt64-by {
		return 0, 0, false
	}
	return ref - by, ref + by, true
}

// basisPoints returns bps basis points of p, rounded toward zero, or the maximum price on overflow.
func basisPoints(p market.Price, bps int64) market.Price {
	if hi, lo := bits.Mul64(uint64(p), uint64(bps)); hi == 0 && int64(p)|bps >= 0 {
		return market.Price(lo / 10_000) // compiles to a multiplication
	}
	by, err := p.Bps(bps, false)
	if err != nil {
		return math.MaxInt64
	}
	return by
}

// atCollar converts a market order to a limit order at the most aggressive tick inside the collar.
func (l *leaf) atCollar(in *Intent, low, high market.Price) bool {
	at, up := high, false
	if in.Side == market.Sell {
		at, up = low, true
	}
	at, err := l.contract.ToTick(at, up)
	if err != nil || at < low || at > high || at <= 0 {
		return false
	}
	in.Type, in.Price = market.Limit, at
	return true
}

// collarWindow holds the reference price at the start of a time window. It keeps the collar from
// following a runaway market until the next window.
type collarWindow struct {
	since int64
	ref   market.Price
}

// narrow intersects a collar with the collar at the start of the window. If they do not overlap,
// the returned low is above the high.
func (w *collarWindow) narrow(r *rule, low, high, ref market.Price, now, lasts int64) (market.Price, market.Price) {
	if w.ref == 0 || now-w.since >= lasts {
		*w = collarWindow{now, ref}
	}
	if w.ref == ref {
		return low, high
	}
	least, most, _ := r.collar(w.ref) // checked for overflow when the window began
	return max(low, least), min(high, most)
}
