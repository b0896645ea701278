package indicator

import (
	"encoding/json"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// Supertrend is a line that trails the price, below it in an upward trend and above it in a downward
// one. The usual parameters are 10 bars and a width of 3.
//
// Two bands lie at a multiple of Wilder's average true range from (High + Low) / 2. Each moves only
// toward the price, until a bar has closed beyond it. The line is one of the bands, and a close
// beyond it reverses the trend.
//
// It starts as that of QuantConnect's Lean does: the trend is downward before the first value, and
// the first bar's High − Low counts as a true range, which it does not in [ATR]. TA-Lib's SUPERTREND
// starts one bar later, with an upward trend. Flat prices keep the trend.
type Supertrend struct {
	ranges             smoother
	lower, upper, last market.Price
	up                 bool
}

// SupertrendValue is the result of a [Supertrend].
type SupertrendValue struct {
	Line market.Price
	Up   bool // the trend is upward, so Line is the lower band
}

// Add adds bar b and returns the new value. The bands lie at a distance of width times the n-period
// average true range. A width that is not positive and finite is treated as 0. A change of width
// does not restart the indicator, so a wider band waits for the price to move.
func (s *Supertrend) Add(b feeds.Bar, n int, width float64) SupertrendValue {
	if max(n, 1) != s.ranges.n {
		*s = Supertrend{last: b.Low} // which makes the true range High − Low
	}
	hadBands := s.Ready()
	s.ranges.add(float64(trueRange(b, s.last)), n, 1)
	if s.Ready() {
		middle := toPrice((float64(b.High) + float64(b.Low)) / 2)
		bands := bandsAround(middle, validWidth(width)*s.ranges.value)
		if !hadBands || bands.Lower > s.lower || s.last < s.lower {
			s.lower = bands.Lower
		}
		if !hadBands || bands.Upper < s.upper || s.last > s.upper {
			s.upper = bands.Upper
		}
		if s.up {
			s.up = b.Close >= s.lower
		} else {
			s.up = b.Close > s.upper
		}
	}
	s.last = b.Close
	return s.Value()
}

// Ready reports whether n bars have been added.
func (s *Supertrend) Ready() bool { return s.ranges.ready() }

// Value returns the line and the trend.
func (s *Supertrend) Value() SupertrendValue {
	if s.up {
		return SupertrendValue{Line: s.lower, Up: true}
	}
	return SupertrendValue{Line: s.upper}
}

// Adjust converts the bars that were added before a split or a dividend.
func (s *Supertrend) Adjust(action market.CorporateAction) {
	s.ranges.adjust(action)
	s.lower = action.Price(s.lower)
	s.upper = action.Price(s.upper)
	s.last = action.Price(s.last)
}

type supertrendState struct {
	Range smoother     `json:"range"`
	Lower market.Price `json:"lower"`
	Upper market.Price `json:"upper"`
	Last  market.Price `json:"last"`
	Up    bool         `json:"up"`
}

// MarshalJSON returns the indicator's state.
func (s Supertrend) MarshalJSON() ([]byte, error) {
	return json.Marshal(supertrendState{s.ranges, s.lower, s.upper, s.last, s.up})
}

// UnmarshalJSON restores the state that MarshalJSON returned. On error, s is unchanged.
func (s *Supertrend) UnmarshalJSON(data []byte) error {
	return decode("indicator.Supertrend", data, func(v supertrendState) bool {
		if v.Range.value < 0 || !v.Range.ready() && v != (supertrendState{Range: v.Range, Last: v.Last}) {
			return false
		}
		*s = Supertrend{v.Range, v.Lower, v.Upper, v.Last, v.Up}
		return true
	})
}
