package indicator

import (
	"encoding/json"
	"math"
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// CCI is Lambert's commodity channel index: the distance of a bar's typical price, (High + Low +
// Close) / 3, from its average over n bars, divided by 0.015 times the mean absolute deviation from
// that average. The usual period is 20.
//
// Each new average changes every deviation, so Add takes time in proportion to n: it reads the
// window twice. Value takes constant time.
type CCI struct {
	tripled Window[float64] // typical prices, which are whole numbers when tripled
	value   float64
}

// maxTripled is the largest sum of three prices.
const maxTripled = 3 * 0x1p63

// Add updates the n-period index with bar b and returns the new index.
func (c *CCI) Add(b feeds.Bar, n int) float64 {
	c.tripled.Add(float64(b.High)+float64(b.Low)+float64(b.Close), n)
	c.value = channelIndex(&c.tripled)
	return c.value
}

// channelIndex measures from the latest price, so that equal prices give a deviation of exactly 0.
// It sums from the oldest one, so that the rounding is the same in a restored window.
func channelIndex(w *Window[float64]) float64 {
	if !w.Ready() {
		return 0
	}
	latest, n := w.Ago(0), float64(w.n)
	parts := [...][]float64{w.values[w.oldest:], w.values[:w.oldest]}
	var sum, deviations float64
	for _, part := range parts {
		for _, x := range part {
			sum += latest - x
		}
	}
	aboveMean := sum / n
	for _, part := range parts {
		for _, x := range part {
			deviations += math.Abs(latest - x - aboveMean)
		}
	}
	if deviations == 0 {
		return 0
	}
	return sum / (0.015 * deviations)
}

// Ready reports whether n bars have been added.
func (c *CCI) Ready() bool { return c.tripled.Ready() }

// Value returns the index. It is 0 if all typical prices are equal.
func (c *CCI) Value() float64 { return c.value }

// Adjust converts the bars that were added before a split or a dividend.
func (c *CCI) Adjust(action market.CorporateAction) {
	factor := priceFactor(action)
	c.tripled.Convert(func(x float64) float64 { return min(max(math.Round(x*factor), -maxTripled), maxTripled) })
	c.value = channelIndex(&c.tripled)
}

type cciState struct {
	Tripled Window[float64] `json:"tripled_typical"`
}

// MarshalJSON returns the indicator's state.
func (c CCI) MarshalJSON() ([]byte, error) { return json.Marshal(cciState{c.tripled}) }

// UnmarshalJSON restores the state that MarshalJSON returned. On error, c is unchanged.
func (c *CCI) UnmarshalJSON(data []byte) error {
	return decode("indicator.CCI", data, func(s cciState) bool {
		if slices.ContainsFunc(s.Tripled.values, func(x float64) bool { return math.Abs(x) > maxTripled || x != math.Round(x) }) {
			return false
		}
		*c = CCI{s.Tripled, channelIndex(&s.Tripled)}
		return true
	})
}
