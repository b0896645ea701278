package indicator

import (
	"encoding/json"

	"github.com/failshut/failshut/market"
)

// Highest is the highest of the last n prices.
type Highest struct{ extreme extreme }

// Add adds p and returns the new highest price.
func (h *Highest) Add(p market.Price, n int) market.Price { return h.extreme.add(p, n, higher) }

// Ready reports whether n prices have been added.
func (h *Highest) Ready() bool { return h.extreme.prices.Ready() }

// Value returns the highest price.
func (h *Highest) Value() market.Price { return h.extreme.value }

// Lowest is the lowest of the last n prices.
type Lowest struct{ extreme extreme }

// Add adds p and returns the new lowest price.
func (l *Lowest) Add(p market.Price, n int) market.Price { return l.extreme.add(p, n, lower) }

// Ready reports whether n prices have been added.
func (l *Lowest) Ready() bool { return l.extreme.prices.Ready() }

// Value returns the lowest price.
func (l *Lowest) Value() market.Price { return l.extreme.value }

func higher(a, b market.Price) market.Price { return max(a, b) }

func lower(a, b market.Price) market.Price { return min(a, b) }

// extreme splits its window at the last time that the ring wrapped. It keeps the extreme of the
// newer part, and of each suffix of the older part.
type extreme struct {
	prices       Window[market.Price]
	older        []market.Price
	newer, value market.Price
}

func (e *extreme) add(p market.Price, n int, pick func(a, b market.Price) market.Price) market.Price {
	w := &e.prices
	switch w.Add(p, n); {
	case !w.Ready():
		e.value = 0
	case w.wrapped():
		e.older = append(e.older[:0], w.values...)
		for i := len(e.older) - 2; i >= 0; i-- {
			e.older[i] = pick(e.older[i], e.older[i+1])
		}
		e.value = e.older[0]
	default:
		if w.oldest == 1 {
			e.newer = p
		}
		e.newer = pick(e.newer, p)
		e.value = pick(e.older[w.oldest], e.newer)
	}
	return e.value
}

// extremeOf returns the state after the prices of w have been added.
func extremeOf(w Window[market.Price], pick func(a, b market.Price) market.Price) (e extreme) {
	for _, p := range w.Values() {
		e.add(p, w.n, pick)
	}
	return e
}

type highestState struct {
	Prices Window[market.Price] `json:"highest_of"`
}

type lowestState struct {
	Prices Window[market.Price] `json:"lowest_of"`
}

// MarshalJSON returns the indicator's state.
func (h Highest) MarshalJSON() ([]byte, error) { return json.Marshal(highestState{h.extreme.prices}) }

// UnmarshalJSON restores the state that MarshalJSON returned. On error, h is unchanged.
func (h *Highest) UnmarshalJSON(data []byte) error {
	return decode("indicator.Highest", data, func(s highestState) bool {
		h.extreme = extremeOf(s.Prices, higher)
		return true
	})
}

// MarshalJSON returns the indicator's state.
func (l Lowest) MarshalJSON() ([]byte, error) { return json.Marshal(lowestState{l.extreme.prices}) }

// UnmarshalJSON restores the state that MarshalJSON returned. On error, l is unchanged.
func (l *Lowest) UnmarshalJSON(data []byte) error {
	return decode("indicator.Lowest", data, func(s lowestState) bool {
		l.extreme = extremeOf(s.Prices, lower)
		return true
	})
}
