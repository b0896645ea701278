package performance

import (
	"math"

	"github.com/failshut/failshut/market"
)

const (
	dayNanos    = 24 * 60 * 60 * 1_000_000_000
	daysPerYear = 365.25
)

// dailyReturns accumulates the returns of UTC days that have data, for the Sharpe ratio of a run
// without Config.OneBasis.
type dailyReturns struct {
	previous, current float64 // equity at the end of the previous day, and the latest equity
	firstDay, day     int64
	open              bool

	moments

	// The number of periods in a year is measured over whole weeks, so that it does not depend on
	// where the weekends fall in a short run.
	weeks, countInWeeks int64
}

// dayOf returns the number of the UTC day that contains t. Midnight belongs to the day that it
// ends, because bars are marked at their end.
func dayOf(t market.Timestamp) int64 {
	day := int64(t) / dayNanos
	if int64(t)%dayNanos <= 0 {
		day--
	}
	return day
}

func (d *dailyReturns) mark(at market.Timestamp, equity float64) {
	switch day := dayOf(at); {
	case !d.open:
		d.firstDay, d.day, d.open = day, day, true
	case day != d.day:
		d.endDay()
		d.day = day
		if weeks := (day - d.firstDay) / 7; weeks > d.weeks {
			d.weeks, d.countInWeeks = weeks, d.count
		}
	}
	d.current = equity
}

func (d *dailyReturns) endDay() {
	d.add(d.current/d.previous - 1)
	d.previous = d.current
}

// sharpe ends the last day and returns the annualised Sharpe ratio with a risk-free rate of zero.
// It reports false if the data spans a week or less, or the returns do not vary.
func (d *dailyReturns) sharpe() (ratio, periodsPerYear float64, ok bool) {
	if d.weeks == 0 {
		return 0, 0, false
	}
	d.endDay()
	periodsPerYear = float64(d.countInWeeks) / float64(7*d.weeks) * daysPerYear
	return d.mean / d.deviation() * math.Sqrt(periodsPerYear), periodsPerYear, d.deviation() > minDeviation
}
