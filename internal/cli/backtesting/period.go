package backtesting

import (
	"time"

	"github.com/failshut/failshut/internal/util/period"
	"github.com/failshut/failshut/market"
)

// Period holds the limits of a run as they were typed. Once the data's zone is known, each that
// depends on it replaces its field in Settings.
type Period struct {
	period.Period
	Now time.Time // what today and yesterday refer to
}

// setPeriod resolves the limits of the run, and checks the rows between them.
func (j *job) setPeriod() error {
	s, p := &j.settings, j.period
	if p.From.IsLocal() {
		s.From = j.data.Resolve(p.From, p.Now)
	}
	if p.Until.IsLocal() {
		s.Until = j.data.Resolve(p.Until, p.Now)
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
