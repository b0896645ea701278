package indicator

import (
	"encoding/json"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// OBV is the on-balance volume: a total that gains the volume of each bar that closes above the
// previous one, and loses that of each that closes below. As in TA-Lib, it starts at the volume of
// the first bar, where some definitions start at 0. A volume of feeds.SaturatedQty is used at its
// numeric value, and a negative one counts as 0.
//
// The level depends on the first bar, and a restart replays only a limited number of bars. To keep
// the level, put the indicator in the strategy's saved state.
type OBV struct {
	total   float64
	last    market.Price
	started bool
}

// Add updates the total with bar b and returns the new total.
func (o *OBV) Add(b feeds.Bar) float64 {
	switch volume := max(b.Volume, 0).Float(); {
	case !o.started, b.Close > o.last:
		o.total += volume
	case b.Close < o.last:
		o.total -= volume
	}
	o.last = b.Close
	o.started = true
	return o.total
}

// Ready reports whether a bar has been added.
func (o *OBV) Ready() bool { return o.started }

// Value returns the total in whole units, such as shares. It can exceed the range of a market.Qty.
func (o *OBV) Value() float64 { return o.total }

// Adjust converts the prices and volumes that were added before a split or a dividend.
func (o *OBV) Adjust(action market.CorporateAction) {
	if action.IsSplit() {
		o.total = o.total * float64(action.NewShares) / float64(action.OldShares)
	}
	o.last = action.Price(o.last)
}

type obvState struct {
	Total   float64      `json:"balance"`
	Last    market.Price `json:"last"`
	Started bool         `json:"started"`
}

// MarshalJSON returns the indicator's state.
func (o OBV) MarshalJSON() ([]byte, error) { return json.Marshal(obvState{o.total, o.last, o.started}) }

// UnmarshalJSON restores the state that MarshalJSON returned. On error, o is unchanged.
func (o *OBV) UnmarshalJSON(data []byte) error {
	return decode("indicator.OBV", data, func(s obvState) bool {
		if !s.Started && s != (obvState{}) {
			return false
		}
		*o = OBV{s.Total, s.Last, s.Started}
		return true
	})
}
