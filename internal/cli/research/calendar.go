package research

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/util/period"
	"github.com/failshut/failshut/market/calendar"
)

// calendarOutput is the result of "calendar".
type calendarOutput struct {
	Schema   string            `json:"schema"`
	Calendar string            `json:"calendar"`
	Zone     string            `json:"zone"`
	Sessions []calendarSession `json:"sessions"`
	Warnings []string          `json:"warnings"`
}

type calendarSession struct {
	Date       string    `json:"date"`
	Open       time.Time `json:"open"`
	Close      time.Time `json:"close"`
	BreakStart time.Time `json:"break_start,omitzero"`
	BreakEnd   time.Time `json:"break_end,omitzero"`
}

const (
	defaultCalendarDays = 14
	maxCalendarYears    = 200
)

func calendarCommand(env *command.Env) *cobra.Command {
	var from, until string
	cmd := &cobra.Command{
		Use:     "calendar NAME|FILE",
		Short:   "List the trading sessions of a calendar",
		Example: "  failshut calendar XNYS --from 2024-11-25 --until 2024-12-02\n  failshut calendar CMES --output json",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			sessions, err := calendar.Load(args[0])
			if err != nil {
				return command.WithExit(command.ExitUsage, err)
			}
			first, end, err := calendarPeriod(from, until, env.Now().In(sessions.Location()))
			if err != nil {
				return err
			}
			out := listSessions(sessions, first, end)
			for _, text := range out.Warnings {
				env.Progressf("warning: %s", text)
			}
			return env.PrintView(out, command.Preformatted(out.text(sessions.Location())))
		},
	}
	cmd.Flags().StringVar(&from, "from", "", "first trading date, such as 2024-01-31, 2024-01 or yesterday (default: today)")
	cmd.Flags().StringVar(&until, "until", "", "stop before this trading date (default: two weeks after --from)")
	return cmd
}

// calendarPeriod returns the first date and the one after the last, as midnight UTC.
func calendarPeriod(from, until string, now time.Time) (first, end time.Time, err error) {
	from = cmp.Or(from, now.Format(time.DateOnly))
	if first, err = parseDateFlag("--from", from, now); err != nil {
		return first, end, err
	}
	if until == "" {
		return first, first.AddDate(0, 0, defaultCalendarDays), nil
	}
	switch end, err = parseDateFlag("--until", until, now); {
	case err != nil:
	case !first.Before(end):
		err = command.Usagef("--from %s must be before --until %s, which is not included", from, until)
	case end.After(first.AddDate(maxCalendarYears, 0, 0)):
		err = command.Usagef("--until %s is more than %d years after --from %s", until, maxCalendarYears, from)
	}
	return first, end, err
}

func parseDateFlag(flag, text string, now time.Time) (time.Time, error) {
	limit, err := period.Parse(text)
	date, isDate := limit.Date(now)
	if err != nil || !isDate {
		return date, command.Usagef("%s is %q, want a date such as 2024-01-31, a month such as 2024-01, today or yesterday", flag, text)
	}
	return date, nil
}

func listSessions(c *calendar.Calendar, first, end time.Time) calendarOutput {
	out := calendarOutput{"failshut.calendar/1", c.String(), c.Location().String(), []calendarSession{}, []string{}}
	for date := first; date.Before(end); date = date.AddDate(0, 0, 1) {
		if s, ok := c.On(date.Date()); ok {
			out.Sessions = append(out.Sessions, calendarSession{
				date.Format(time.DateOnly), s.Open.UTC(), s.Close.UTC(), s.BreakStart.UTC(), s.BreakEnd.UTC(),
			})
		}
	}
	if text := c.Warning(c.DayStart(first.Date()), c.DayStart(end.Date()).Add(-1)); text != "" {
		out.Warnings = append(out.Warnings, text)
	}
	return out
}

// text returns the sessions as a table in local time.
func (o calendarOutput) text(zone *time.Location) string {
	lines := []string{fmt.Sprintf("%s, times in %s: %d sessions", o.Calendar, o.Zone, len(o.Sessions))}
	if len(o.Sessions) == 1 {
		lines[0] = strings.TrimSuffix(lines[0], "s")
	}
	for _, s := range o.Sessions {
		line := fmt.Sprintf("%s  %s to %s", s.Date, s.Open.In(zone).Format("Mon 15:04"), s.Close.In(zone).Format("Mon 15:04 MST"))
		if !s.BreakStart.IsZero() {
			line += fmt.Sprintf("  break %s to %s", s.BreakStart.In(zone).Format("15:04"), s.BreakEnd.In(zone).Format("15:04"))
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n") + "\n"
}
