package indicator

import "github.com/failshut/failshut/market"

// smoother is an exponential average that starts from the mean of its first n inputs.
type smoother struct {
	n, seen int
	value   float64 // the sum of the inputs until there are n
}

// add moves the average toward x by weight/(n+weight−1): the usual 2/(n+1) for a weight of 2, and
// Wilder's 1/n for a weight of 1.
func (s *smoother) add(x float64, n int, weight float64) {
	if n = max(n, 1); n != s.n {
		*s = smoother{n: n}
	}
	if s.ready() {
		s.value += (x - s.value) / (float64(n) + weight - 1) * weight // exact product: fusing changes nothing
		return
	}
	s.value += x
	if s.seen++; s.seen == n {
		s.value /= float64(n)
	}
}

func (s *smoother) ready() bool { return s.n > 0 && s.seen == s.n }

func (s *smoother) price() market.Price {
	if !s.ready() {
		return 0
	}
	return toPrice(s.value)
}

// EMA is an exponential moving average with a weight of 2/(n+1). It starts from the simple average
// of the first n prices.
type EMA struct{ avg smoother }

// Add updates the n-period average with p and returns the new average.
func (a *EMA) Add(p market.Price, n int) market.Price {
	a.avg.add(float64(p), n, 2)
	return a.Value()
}

// Ready reports whether n prices have been added.
func (a *EMA) Ready() bool { return a.avg.ready() }

// Value returns the average.
func (a *EMA) Value() market.Price { return a.avg.price() }
