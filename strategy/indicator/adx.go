package indicator

import (
	"encoding/json"
	"math"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// ADX is Wilder's average directional index, with its two directional indicators. The usual period
// is 14.
//
// As in TA-Lib, the smoothed movements and range start from the sum of n−1 changes, and nothing is
// rounded to whole numbers. Definitions that start from n changes give slightly different values at
// first. A bar whose high rises as far as its low falls has no movement. TA-Lib intends the same, but
// its floats can break such a tie between decimal prices, and its lines then differ for a while.
//
// All three lines are 0 until the price first moves. Later flat bars keep +DI and −DI as they are,
// so ADX can stay high, or rise, while the price does not move.
type ADX struct {
	up, down, ranges smoother // the upward and downward movement, and the true range
	index            smoother
	high, low, last  market.Price // of the previous bar
}

// ADXValue is the result of an [ADX]. Each line runs from 0 to 100.
type ADXValue struct {
	ADX     float64 // the strength of the trend, whatever its direction
	PlusDI  float64 // +DI: the upward movement, as a percentage of the true range
	MinusDI float64 // −DI: the same for the downward movement
}

// Add updates the n-period index with bar b and returns the new value.
func (a *ADX) Add(b feeds.Bar, n int) ADXValue {
	var up, down, span uint64 // the first bar counts with no movement and no range
	if max(n, 1) == a.ranges.n {
		up = distance(max(b.High, a.high), a.high)
		down = distance(min(b.Low, a.low), a.low)
		span = trueRange(b, a.last)
	} else {
		*a = ADX{}
	}
	seeded := a.ranges.ready()
	a.up.add(ifLarger(up, down), n, 1)
	a.down.add(ifLarger(down, up), n, 1)
	a.ranges.add(float64(span), n, 1)
	if seeded {
		a.index.add(percentage(math.Abs(a.up.value-a.down.value), a.up.value+a.down.value), n, 1)
	}
	a.high = b.High
	a.low = b.Low
	a.last = b.Close
	return a.Value()
}

// ifLarger returns a movement if it exceeds the opposite one, and otherwise 0.
func ifLarger(movement, opposite uint64) float64 {
	if movement > opposite {
		return float64(movement)
	}
	return 0
}

// percentage returns part as a percentage of whole, from 0 to 100. It is 0 if whole is 0.
func percentage(part, whole float64) float64 {
	if whole == 0 {
		return 0
	}
	return float64(100 * min(part/whole, 1)) // the conversion prevents a fused operation in the caller
}

// Ready reports whether 2n bars have been added.
func (a *ADX) Ready() bool { return a.index.ready() }

// Value returns the indicator's current values.
func (a *ADX) Value() ADXValue {
	if !a.Ready() {
		return ADXValue{}
	}
	return ADXValue{
		ADX:     a.index.value,
		PlusDI:  percentage(a.up.value, a.ranges.value),
		MinusDI: percentage(a.down.value, a.ranges.value),
	}
}

// Adjust converts the bars that were added before a split or a dividend.
func (a *ADX) Adjust(action market.CorporateAction) {
	a.up.adjust(action)
	a.down.adjust(action)
	a.ranges.adjust(action)
	a.high = action.Price(a.high)
	a.low = action.Price(a.low)
	a.last = action.Price(a.last)
}

type adxState struct {
	Up    smoother     `json:"up"`
	Down  smoother     `json:"down"`
	Range smoother     `json:"range"`
	Index smoother     `json:"index"`
	High  market.Price `json:"high"`
	Low   market.Price `json:"low"`
	Last  market.Price `json:"last"`
}

// MarshalJSON returns the indicator's state.
func (a ADX) MarshalJSON() ([]byte, error) {
	return json.Marshal(adxState{a.up, a.down, a.ranges, a.index, a.high, a.low, a.last})
}

// UnmarshalJSON restores the state that MarshalJSON returned. On error, a is unchanged.
func (a *ADX) UnmarshalJSON(data []byte) error {
	return decode("indicator.ADX", data, func(s adxState) bool {
		inStep := s.Up.fill() == s.Range.fill() && s.Down.fill() == s.Range.fill()
		indexFollows := s.Index.n == 0 || s.Index.n == s.Range.n && s.Range.ready()
		if !inStep || !indexFollows || min(s.Up.value, s.Down.value, s.Range.value, s.Index.value) < 0 {
			return false
		}
		*a = ADX{s.Up, s.Down, s.Range, s.Index, s.High, s.Low, s.Last}
		return true
	})
}
