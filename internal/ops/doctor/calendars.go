package doctor

import (
	"cmp"

	"github.com/failshut/failshut/internal/config"
)

// calendars checks that each calendar knows the current holidays.
func calendars(o Options) (out []Check) {
	for _, c := range o.Node.Calendars(func(l config.Listing) bool { return l.Sessions != nil }) {
		warning := c.Warning(o.Now(), o.Now())
		out = append(out, Check{
			"calendar " + c.String(), warning == "", cmp.Or(warning, "current"), "known for today",
			"on a holiday that it lacks, the node expects the market to be open, and pages", config.CalendarRemedy,
		})
	}
	return out
}
