package indicator

import "github.com/failshut/failshut/market"

// RSI is Wilder's relative strength index.
type RSI struct {
	gain, loss smoother
	last       market.Price
	started    bool
}

// Add updates the n-period index with p and returns the new index.
func (r *RSI) Add(p market.Price, n int) float64 {
	if r.started {
		gain, loss := float64(distance(p, r.last)), 0.0
		if p < r.last {
			gain, loss = loss, gain
		}
		r.gain.add(gain, n, 1)
		r.loss.add(loss, n, 1)
	}
	r.last, r.started = p, true
	return r.Value()
}

// Ready reports whether n+1 prices have been added.
func (r *RSI) Ready() bool { return r.gain.ready() }

// Value returns the index, from 0 to 100. The index is 50 if the price has not moved. TA-Lib
// returns 0 in that case, which would read as oversold.
func (r *RSI) Value() float64 {
	switch moved := r.gain.value + r.loss.value; {
	case !r.Ready():
		return 0
	case moved == 0:
		return 50
	default:
		return 100 * (r.gain.value / moved)
	}
}
