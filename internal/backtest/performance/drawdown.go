package performance

import (
	"time"

	"github.com/failshut/failshut/market"
)

// Fall is the period from a peak of equity to the lowest point after it.
type Fall struct {
	Peak   market.Timestamp `json:"peak"`
	Trough market.Timestamp `json:"trough"`
}

// Underwater is the period from a peak of equity until equity regains it or the run ends.
type Underwater struct {
	Peak      market.Timestamp `json:"peak"`
	End       market.Timestamp `json:"end"`
	Duration  time.Duration    `json:"duration_ns"`
	Recovered bool             `json:"recovered"`
}

// drawdown tracks the falls of equity from earlier peaks. The largest amount, the largest ratio and
// the longest duration may belong to three different falls.
type drawdown struct {
	peak   market.Notional
	peakAt market.Timestamp // the last time that equity was at peak
	fall   market.Notional  // the largest since then

	amount            market.Notional
	ratio             float64
	byAmount, byRatio Fall
	longest           Underwater
}

// add records a new equity.
func (d *drawdown) add(m *arithmetic, at market.Timestamp, equity market.Notional) {
	if equity.Cmp(d.peak) >= 0 {
		d.end(at, true)
		d.peak, d.fall = equity, market.Notional{}
		return
	}
	fall := m.sub(d.peak, equity)
	if fall.Cmp(d.fall) <= 0 {
		return
	}
	if d.fall = fall; fall.Cmp(d.amount) > 0 {
		d.amount, d.byAmount = fall, Fall{d.peakAt, at}
	}
	if ratio := d.below(m, equity); ratio > d.ratio {
		d.ratio, d.byRatio = ratio, Fall{d.peakAt, at}
	}
}

// advance records that the latest equity still holds at the given time.
func (d *drawdown) advance(at market.Timestamp) {
	if d.fall.IsZero() {
		d.peakAt = at
	}
}

// end ends the current drawdown, if there is one.
func (d *drawdown) end(at market.Timestamp, recovered bool) {
	if length := time.Duration(at - d.peakAt); !d.fall.IsZero() && length >= d.longest.Duration {
		d.longest = Underwater{d.peakAt, at, length, recovered}
	}
}

// below returns how far equity is below the peak, as a ratio of the peak.
func (d *drawdown) below(m *arithmetic, equity market.Notional) float64 {
	if equity.Cmp(d.peak) >= 0 {
		return 0
	}
	return toFloat(m.sub(d.peak, equity)) / toFloat(d.peak)
}
