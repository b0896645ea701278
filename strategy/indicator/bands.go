package indicator

import (
	"math"

	"github.com/failshut/failshut/market"
)

// Bands is the result of a [Bollinger] or a [Keltner].
type Bands struct{ Lower, Middle, Upper market.Price }

// bandsAround returns the bands at a distance from middle, limited to the range of Price. The
// distance is in the units of Price.
func bandsAround(middle market.Price, distance float64) Bands {
	offset := toPrice(distance)
	return Bands{
		Lower:  max(middle, offset-math.MaxInt64) - offset,
		Middle: middle,
		Upper:  min(middle, math.MaxInt64-offset) + offset,
	}
}

// validWidth returns width if it is positive and finite, and otherwise 0.
func validWidth(width float64) float64 {
	if width > 0 && !math.IsInf(width, 0) {
		return width
	}
	return 0
}
