package indicator

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// VWAP is the volume-weighted average price of everything added since the last Reset. Inputs
// without a positive volume are ignored. A volume of feeds.SaturatedQty, which marks an overflow,
// is used at its numeric value.
type VWAP struct {
	value, volume wide // both tripled, so that the typical price of a bar needs no rounding
}

// Add adds a trade and returns the new average.
func (v *VWAP) Add(p market.Price, qty market.Qty) market.Price {
	return v.add(wideOf(int64(p)).mul(3), qty)
}

// AddBar adds the volume of b at its typical price, (High + Low + Close) / 3, and returns the new
// average.
func (v *VWAP) AddBar(b feeds.Bar) market.Price {
	return v.add(wideOf(int64(b.High)).add(wideOf(int64(b.Low))).add(wideOf(int64(b.Close))), b.Volume)
}

func (v *VWAP) add(tripled wide, qty market.Qty) market.Price {
	if qty > 0 {
		v.value, v.volume = v.value.add(tripled.mul(uint64(qty))), v.volume.add(wideOf(int64(qty)).mul(3))
	}
	return v.Value()
}

// Reset starts a new period, such as a trading day.
func (v *VWAP) Reset() { *v = VWAP{} }

// Ready reports whether any volume has been added.
func (v *VWAP) Ready() bool { return v.volume != wide{} }

// Value returns the average price.
func (v *VWAP) Value() market.Price {
	if !v.Ready() {
		return 0
	}
	return toPrice(v.value.float() / v.volume.float())
}
