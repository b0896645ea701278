package backtesting

import (
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/market"
)

// LocalPeriod holds the limits of a run that state no time zone. Once the data's zone is known,
// each replaces its field in Settings.
type LocalPeriod struct{ From, Until *backtest.LocalTime }

// setPeriod resolves the limits of the run, and checks the rows between them.
func (j *job) setPeriod() error {
	s := &j.settings
	if j.period.From != nil {
		s.From = j.data.Resolve(*j.period.From)
	}
	if j.period.Until != nil {
		s.Until = j.data.Resolve(*j.period.Until)
	}
	if s.From != 0 && s.Until != 0 && s.From >= s.Until {
		return usagef("--from %s must be before --until %s", j.formatTime(s.From), j.formatTime(s.Until))
	}
	return j.data.CheckRows(s)
}

// formatTime formats t in the zone of the run.
func (j *job) formatTime(t market.Timestamp) string {
	return t.Time().In(j.zone()).Format(time.DateTime + " MST")
}

// describeDates returns the dates of the first and last of bars that last a day or more.
func (j *job) describeDates(start, end time.Time) string {
	date := func(edge time.Time, inwards int64) string {
		if sessions := j.data.Calendar(); sessions != nil {
			if s, open := sessions.At(edge.Add(time.Duration(inwards))); open {
				return s.Date.Format(time.DateOnly)
			}
		}
		// Noon has the bar's date even if the symbols' zones differ.
		return edge.Add(time.Duration(inwards) * 12 * time.Hour).In(j.zone()).Format(time.DateOnly)
	}
	return date(start, 1) + " to " + date(end, -1)
}
