package indicator

import (
	"encoding/json"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// Keltner gives channels around an [EMA] of the close, at a multiple of the [ATR]. The usual
// parameters are 20 bars for the average, 10 for the range, and a width of 2.
//
// Other definitions average the typical price, (High + Low + Close) / 3: TA-Lib's KC with an EMA, and
// Keltner's own with simple averages of that price and of High − Low.
type Keltner struct {
	periods [2]int
	middle  EMA
	ranges  ATR
	width   float64
}

// Add adds bar b and returns the updated channels. Each lies at a distance of width times the
// average true range of atrPeriod bars from the n-period average. A width that is not positive and
// finite is treated as 0.
func (k *Keltner) Add(b feeds.Bar, n, atrPeriod int, width float64) Bands {
	if periods := [2]int{max(n, 1), max(atrPeriod, 1)}; periods != k.periods {
		*k = Keltner{periods: periods}
	}
	k.middle.Add(b.Close, n)
	k.ranges.Add(b, atrPeriod)
	k.width = validWidth(width)
	return k.Value()
}

// Ready reports whether n bars, and at least atrPeriod+1, have been added.
func (k *Keltner) Ready() bool { return k.middle.Ready() && k.ranges.Ready() }

// Value returns the current channels.
func (k *Keltner) Value() Bands {
	if !k.Ready() {
		return Bands{}
	}
	return bandsAround(k.middle.Value(), k.width*k.ranges.avg.value)
}

// Adjust converts the bars that were added before a split or a dividend.
func (k *Keltner) Adjust(action market.CorporateAction) {
	k.middle.Adjust(action)
	k.ranges.Adjust(action)
}

type keltnerState struct {
	Periods []int   `json:"periods"`
	Middle  EMA     `json:"middle"`
	Range   ATR     `json:"range"`
	Width   float64 `json:"width"`
}

// MarshalJSON returns the indicator's state.
func (k Keltner) MarshalJSON() ([]byte, error) {
	return json.Marshal(keltnerState{k.periods[:], k.middle, k.ranges, k.width})
}

// UnmarshalJSON restores the state that MarshalJSON returned. On error, k is unchanged.
func (k *Keltner) UnmarshalJSON(data []byte) error {
	return decode("indicator.Keltner", data, func(s keltnerState) bool {
		if len(s.Periods) != len(k.periods) {
			return false
		}
		restored := Keltner{[2]int(s.Periods), s.Middle, s.Range, s.Width}
		if restored != (Keltner{}) && !restored.consistent() {
			return false
		}
		*k = restored
		return true
	})
}

// consistent reports whether both averages have begun, with the stored periods.
func (k *Keltner) consistent() bool {
	n, atrPeriod := k.periods[0], k.periods[1]
	return min(n, atrPeriod) > 0 && k.width >= 0 && k.middle.avg.n == n &&
		k.ranges.started && (k.ranges.avg.n == atrPeriod || k.ranges.avg.n == 0)
}
