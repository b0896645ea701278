package indicator

import (
	"encoding/json"
	"slices"

	"github.com/failshut/failshut/market"
)

// Window holds the last n values, such as prices, quantities or floats.
type Window[T ~int | ~int64 | ~float64] struct {
	n      int
	values []T // a ring once it holds n values
	oldest int
}

// Add adds v, and drops the oldest value if the window already holds n.
func (w *Window[T]) Add(v T, n int) {
	if n = max(n, 1); n != w.n {
		*w = Window[T]{n: n, values: w.values[:0]}
	}
	if len(w.values) < n {
		w.values = append(w.values, v)
		return
	}
	w.values[w.oldest], w.oldest = v, (w.oldest+1)%n
}

// Ready reports whether n values have been added.
func (w *Window[T]) Ready() bool { return w.n > 0 && len(w.values) == w.n }

// Len returns the number of values in the window.
func (w *Window[T]) Len() int { return len(w.values) }

// Ago returns the value that was added k calls before the latest, or 0 unless 0 <= k < Len.
func (w *Window[T]) Ago(k int) T {
	if k < 0 || k >= len(w.values) {
		return 0
	}
	return w.values[(w.oldest+len(w.values)-1-k)%len(w.values)]
}

// Values returns a copy of the values, oldest first.
func (w *Window[T]) Values() []T {
	return append(append(make([]T, 0, len(w.values)), w.values[w.oldest:]...), w.values[:w.oldest]...)
}

// wrapped reports whether the window is full and its ring is in order.
func (w *Window[T]) wrapped() bool { return w.Ready() && w.oldest == 0 }

type windowState[T any] struct {
	Period int  `json:"period"`
	Values []*T `json:"values"` // oldest first
}

// MarshalJSON returns the window's state. It fails if a value is NaN or infinite.
func (w Window[T]) MarshalJSON() ([]byte, error) {
	s := windowState[T]{w.n, make([]*T, 0, len(w.values))}
	for _, v := range w.Values() {
		s.Values = append(s.Values, &v)
	}
	return json.Marshal(s)
}

// UnmarshalJSON restores the state that MarshalJSON returned. On error, w is unchanged.
func (w *Window[T]) UnmarshalJSON(data []byte) error {
	return decode("indicator.Window", data, func(s windowState[T]) bool {
		if !fills(len(s.Values), s.Period) || slices.Contains(s.Values, nil) {
			return false
		}
		*w = Window[T]{}
		for _, v := range s.Values {
			w.Add(*v, s.Period)
		}
		return true
	})
}

// ROC is the rate of change: the percentage by which a price exceeds the one n prices earlier.
type ROC struct{ prices Window[market.Price] }

// Add adds p and returns the new rate of change.
func (r *ROC) Add(p market.Price, n int) float64 {
	r.prices.Add(p, max(max(n, 1)+1, n)) // n+1 may overflow
	return r.Value()
}

// Ready reports whether n+1 prices have been added.
func (r *ROC) Ready() bool { return r.prices.Ready() }

// Value returns the rate of change, such as 5 for a rise of 5%. It is 0 if the earlier price is 0.
func (r *ROC) Value() float64 {
	last, first := r.prices.Ago(0), r.prices.Ago(r.prices.n-1)
	if !r.Ready() || first == 0 {
		return 0
	}
	return wideOf(int64(last)).sub(wideOf(int64(first))).mul(100).float() / float64(first)
}

type rocState struct {
	Prices Window[market.Price] `json:"change_of"`
}

// MarshalJSON returns the indicator's state.
func (r ROC) MarshalJSON() ([]byte, error) { return json.Marshal(rocState{r.prices}) }

// UnmarshalJSON restores the state that MarshalJSON returned. On error, r is unchanged.
func (r *ROC) UnmarshalJSON(data []byte) error {
	return decode("indicator.ROC", data, func(s rocState) bool {
		if s.Prices.n == 1 {
			return false
		}
		r.prices = s.Prices
		return true
	})
}
