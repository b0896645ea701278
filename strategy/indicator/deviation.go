package indicator

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"
)

// Deviation is the standard deviation of the last n values, such as returns, log ratios or the
// results of market.Price.Float. It never subtracts a value that leaves the window, so an outlier
// leaves no error behind. While the window holds a NaN or an infinity, the deviation is NaN.
type Deviation struct {
	values Window[float64]
	// As in extreme, the window is split at the last time that the ring wrapped.
	older        []moments
	newer, whole moments
}

// moments summarises n values. squares is the sum of their squared distances from the mean.
type moments struct{ n, mean, squares float64 }

func momentsOf(x float64) moments {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return moments{1, math.NaN(), math.NaN()}
	}
	return moments{1, x, 0}
}

// merge returns the moments of both sets. The conversions prevent fused operations, whose results
// depend on the machine.
func (a moments) merge(b moments) moments {
	if a.n == 0 {
		return b
	}
	n, distance := a.n+b.n, b.mean-a.mean
	shift := float64(distance * (b.n / n))
	return moments{n, a.mean + shift, a.squares + b.squares + float64(distance*shift*a.n)}
}

// Add adds x and returns the new population standard deviation.
func (d *Deviation) Add(x float64, n int) float64 {
	w := &d.values
	switch w.Add(x, n); {
	case !w.Ready():
		d.whole = moments{}
	case w.wrapped():
		d.older = slices.Grow(d.older[:0], w.n)[:w.n]
		d.newer, d.whole = moments{}, moments{}
		for i, v := range slices.Backward(w.values) {
			d.whole = d.whole.merge(momentsOf(v))
			d.older[i] = d.whole
		}
	default:
		d.newer = d.newer.merge(momentsOf(x))
		d.whole = d.older[w.oldest].merge(d.newer)
	}
	return d.Value()
}

// Ready reports whether n values have been added.
func (d *Deviation) Ready() bool { return d.values.Ready() }

// Value returns the population standard deviation, which divides by n.
func (d *Deviation) Value() float64 { return math.Sqrt(d.whole.squares / max(d.whole.n, 1)) }

// Sample returns the sample standard deviation, which divides by n-1. It is 0 if n is 1.
func (d *Deviation) Sample() float64 { return math.Sqrt(d.whole.squares / max(d.whole.n-1, 1)) }

// Mean returns the average of the values.
func (d *Deviation) Mean() float64 { return d.whole.mean }

// Score returns the z-score of the latest value: its distance from the mean, in population standard
// deviations. It is 0 if all values are equal.
func (d *Deviation) Score() float64 {
	if deviation := d.Value(); deviation != 0 {
		return (d.values.Ago(0) - d.whole.mean) / deviation
	}
	return 0
}

type deviationState struct {
	Period int      `json:"period"`
	Values []string `json:"values"` // oldest first; a JSON number cannot be NaN
	Newer  int      `json:"newer"`  // values since the ring wrapped, which affects rounding
}

// MarshalJSON returns the indicator's state.
func (d Deviation) MarshalJSON() ([]byte, error) {
	s := deviationState{d.values.n, []string{}, d.values.oldest}
	for _, x := range d.values.Values() {
		s.Values = append(s.Values, strconv.FormatFloat(x, 'g', -1, 64))
	}
	return json.Marshal(s)
}

// UnmarshalJSON restores the state that MarshalJSON returned. On error, d is unchanged.
func (d *Deviation) UnmarshalJSON(data []byte) error {
	return decode("indicator.Deviation", data, func(s deviationState) bool {
		if !fills(len(s.Values), s.Period) || s.Newer != 0 && (s.Newer < 0 || s.Newer >= s.Period || len(s.Values) < s.Period) {
			return false
		}
		var restored Deviation
		for range s.Newer { // in place of the values that have left the window
			restored.Add(0, s.Period)
		}
		for _, text := range s.Values {
			x, err := strconv.ParseFloat(text, 64)
			if err != nil {
				return false
			}
			restored.Add(x, s.Period)
		}
		*d = restored
		return true
	})
}
