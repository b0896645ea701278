package indicator

import "github.com/failshut/failshut/market"

// MACD is the moving average convergence/divergence. The usual periods are 12, 26 and 9.
type MACD struct {
	periods            [3]int
	fast, slow, signal smoother
}

// MACDValue is the result of a [MACD].
type MACDValue struct {
	Line      market.Price // the fast average minus the slow one
	Signal    market.Price // the average of Line
	Histogram market.Price // Line minus Signal
}

// Add updates the indicator with p and returns the new value. If fast is greater than slow, the two
// periods are swapped.
func (m *MACD) Add(p market.Price, fast, slow, signal int) MACDValue {
	fast, slow = max(1, min(fast, slow)), max(1, fast, slow)
	if periods := [3]int{fast, slow, max(1, signal)}; periods != m.periods {
		*m = MACD{periods: periods}
	}
	m.slow.add(float64(p), slow, 2)
	if m.slow.seen > slow-fast { // both averages become ready with the same price
		m.fast.add(float64(p), fast, 2)
	}
	if m.slow.ready() {
		m.signal.add(m.fast.value-m.slow.value, signal, 2)
	}
	return m.Value()
}

// Ready reports whether slow+signal−1 prices have been added.
func (m *MACD) Ready() bool { return m.signal.ready() }

// Value returns the indicator's current values.
func (m *MACD) Value() MACDValue {
	if !m.Ready() {
		return MACDValue{}
	}
	line := m.fast.value - m.slow.value
	return MACDValue{Line: toPrice(line), Signal: m.signal.price(), Histogram: toPrice(line - m.signal.value)}
}
