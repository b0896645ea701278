package market

import (
	"math"
	"math/bits"
)

// CorporateAction is a stock split, a cash dividend or both. Its methods convert quantities and
// prices from before the action to their equivalents after it, and saturate on overflow.
type CorporateAction struct {
	Instrument Instrument
	// NewShares and OldShares describe a split: every OldShares shares become NewShares shares. Both
	// are 0 if there is no split.
	NewShares, OldShares int64
	Dividend             Price // cash for each share held before the action
	Close                Price // last price before the action; 0 if unknown
}

// IsSplit reports whether a changes the number of shares.
func (a CorporateAction) IsSplit() bool {
	return a.NewShares > 0 && a.OldShares > 0 && a.NewShares != a.OldShares
}

// Qty returns what q shares become, rounded half away from zero to 1e-9.
func (a CorporateAction) Qty(q Qty) Qty {
	if !a.IsSplit() {
		return q
	}
	return nearest(q, uint64(a.NewShares), uint64(a.OldShares))
}

// Price adjusts an earlier price, or a difference of prices, so that the action leaves no gap in a
// series. It multiplies p by 1 − Dividend/Close and divides it by the split ratio.
func (a CorporateAction) Price(p Price) Price {
	if 0 < a.Dividend && a.Dividend < a.Close {
		p = nearest(p, uint64(a.Close-a.Dividend), uint64(a.Close))
	}
	if a.IsSplit() {
		p = nearest(p, uint64(a.OldShares), uint64(a.NewShares))
	}
	return p
}

// LimitPrice returns the new limit price of an open order, or 0 for 0. As under FINRA Rule 5330, a
// dividend lowers only the orders that wait below the market. The result is rounded away from the
// market, and is at least one tick.
func (a CorporateAction) LimitPrice(c Contract, side Side, p Price) Price {
	if p <= 0 || c.Tick <= 0 {
		return p
	}
	if side == Buy {
		p -= a.Dividend
	}
	var err error
	if a.IsSplit() {
		p, err = scale(p, a.OldShares, uint64(a.NewShares), side == Sell)
	}
	if err == nil {
		p, err = c.ToTick(p, side == Sell)
	}
	if err != nil {
		return math.MaxInt64 - math.MaxInt64%c.Tick
	}
	return max(p, c.Tick)
}

// Order returns the new open quantity, limit price and stop price of an open order. The quantity
// is rounded down to the lot, and may be 0. A price of 0 stays 0.
func (a CorporateAction) Order(c Contract, side Side, leaves Qty, limit, stop Price) (Qty, Price, Price) {
	if a.IsSplit() {
		leaves = c.ToLot(a.Qty(leaves))
	}
	if stop != 0 {
		side = side.Opposite() // a stop order waits on the other side of the market, with its limit
	}
	return leaves, a.LimitPrice(c, side, limit), a.LimitPrice(c, side, stop)
}

// nearest returns v·num/den, rounded half away from zero and limited to the range of T.
func nearest[T fixed](v T, num, den uint64) T {
	m, neg := abs(v)
	hi, lo := bits.Mul64(m, num)
	q := uint64(math.MaxInt64)
	if hi < den {
		quo, rest := bits.Div64(hi, lo, den)
		if quo < q && rest >= den-rest {
			quo++
		}
		q = min(q, quo)
	}
	if neg {
		return -T(q)
	}
	return T(q)
}
