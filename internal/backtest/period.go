package backtest

import (
	"cmp"
	"math"
	"time"

	"github.com/failshut/failshut/internal/util/period"
	"github.com/failshut/failshut/market"
)

// Resolve returns the instant that l means for the data, or 0 if there is no limit. A date separates
// the rows of that date from earlier ones: with a calendar, an overnight session belongs to its
// date, and daily bars from several zones each keep their own date.
func (d *Data) Resolve(l period.Limit, now time.Time) market.Timestamp {
	now = now.In(cmp.Or(d.Zone, time.UTC))
	date, isDate := l.Date(now)
	switch sessions := d.source.Calendar; {
	case !isDate:
	case sessions != nil:
		return cmp.Or(market.StampOf(sessions.DayStart(date.Date())), -1)
	case d.Interval >= 24*time.Hour && d.source.Reader.Timezone == nil:
		first := market.Timestamp(math.MaxInt64)
		for _, y := range d.summary.Symbols {
			first = min(first, market.StampOf(time.Date(date.Year(), date.Month(), date.Day(), 0, 0, 0, 0, y.Zone)))
		}
		return cmp.Or(first, -1)
	}
	return l.At(now)
}

// Zones returns the time zone of each symbol whose times are not to be shown in d.Zone.
func (d *Data) Zones() map[market.Symbol]*time.Location {
	zones := map[market.Symbol]*time.Location{}
	for _, y := range d.summary.Symbols {
		if d.source.Calendar == nil && y.Zone != d.Zone {
			zones[y.Symbol] = y.Zone
		}
	}
	return zones
}

// CheckRows returns an error if a flawed row lies in the period of s, unless the source says what to
// do with such rows. Those outside the period were skipped, with a notice.
func (d *Data) CheckRows(s *Settings) error {
	if d.source.Reader.BadRows != "" {
		return nil
	}
	return d.summary.CheckRows(s.From, s.Until)
}

// LongestBar returns the length of the longest bars, or 0 without bars.
func (d *Data) LongestBar() time.Duration { return d.longest }
