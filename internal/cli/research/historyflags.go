package research

import (
	"errors"
	"fmt"
	"time"
	_ "time/tzdata" // --timezone must work on machines without a zone database

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
)

const actionsUsage = "file of splits and dividends, with columns such as ex_date,symbol,dividend,split, or a Lean factor file (repeatable)"

// historyFlags are the flags of every command that reads history files.
type historyFlags struct {
	symbol, columns, timezone, dateOrder, decimal, encoding, interval, barTime, badRows string

	calendar     string
	regularHours bool

	priceBasis, dividendBasis string
	acceptJumps               bool
}

func (f *historyFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.symbol, "symbol", "", "symbol that the prices in the files belong to (default: from a column or the file name)")
	flags.StringVar(&f.columns, "columns", "", "what the columns hold, such as time,open,high,low,close,volume or 'time=Day,close=Last'")
	flags.StringVar(&f.timezone, "timezone", "", "time zone for timestamps that do not state one, such as America/New_York or +02:00 (default UTC)")
	flags.StringVar(&f.dateOrder, "date-order", "", "how to read dates such as 03/04/2024: dmy, mdy or ymd")
	flags.StringVar(&f.decimal, "decimal", "", "decimal mark of numbers such as 1,234: point or comma")
	flags.StringVar(&f.encoding, "encoding", "", "code page of text files without a byte order mark, such as windows-1252 or shift_jis (default UTF-8)")
	flags.StringVar(&f.interval, "interval", "", "length of the bars in the files, such as 5m, 1d or 1mo (default: inferred)")
	flags.StringVar(&f.barTime, "bar-time", "", "whether a bar's timestamp is the bar's start or end (default: start, unless the file shows otherwise)")
	flags.StringVar(&f.badRows, "bad-rows", "", "skip or repair rows with invalid prices or times (default: such a row is an error)")
	flags.StringVar(&f.priceBasis, "price-basis", "", "whether the prices are raw, split-adjusted, or adjusted for splits and dividends (default: inferred)")
	flags.StringVar(&f.dividendBasis, "dividend-basis", "", "whether the dividends are raw (as paid) or split-adjusted (default: inferred)")
	flags.BoolVar(&f.acceptJumps, "accept-jumps", false, "take a jump that looks like a split or a change of unit as a real move of the price")
	flags.StringVar(&f.calendar, "calendar", "", "trading sessions of every symbol: XNYS, XLON, CMES, 24/7, 24/7:ZONE or a calendar file (default: always open)")
	flags.BoolVar(&f.regularHours, "regular-hours", false, "leave out the rows outside the calendar's sessions, such as pre-market and after-hours trading")
}

// options returns the reader options, or a usage error.
func (f *historyFlags) options() (o history.Options, err error) {
	o = history.Options{
		Symbol: market.Symbol(f.symbol), Columns: f.columns, DateOrder: f.dateOrder, Decimal: f.decimal, BarTime: f.barTime,
		Encoding: f.encoding, BadRows: f.badRows, RegularHours: f.regularHours, AcceptJumps: f.acceptJumps,
		PriceBasis: history.Basis(f.priceBasis), DividendBasis: history.Basis(f.dividendBasis),
	}
	if o.Timezone, err = command.ParseZone(f.timezone); err != nil {
		return o, err
	}
	if o.Interval, err = parseIntervalFlag(f.interval); err != nil {
		return o, err
	}
	if f.calendar != "" {
		sessions, err := calendar.Load(f.calendar)
		if err != nil {
			return o, command.WithExit(command.ExitUsage, fmt.Errorf("--calendar: %w", err))
		}
		o.Calendars = backtest.ForAllSymbols(sessions)
	}
	return o, command.WithExit(command.ExitUsage, o.Validate())
}

func parseIntervalFlag(text string) (time.Duration, error) {
	months := map[string]time.Duration{"": 0, "1mo": 1, "3mo": 3, "6mo": 6, "1y": 12}
	if n, ok := months[text]; ok {
		return n * history.Month, nil
	}
	d, err := config.ParseDuration(text)
	if err != nil || d <= 0 {
		return 0, command.Usagef("--interval is %q, want a length such as 30s, 5m, 4h, 1d, 1w, 1mo, 3mo or 1y", text)
	}
	return d, nil
}

// historyError attaches the exit status for an error from reading history files: a usage error if
// a flag would settle it, and a failure otherwise.
func historyError(err error) error {
	if errors.Is(err, history.ErrAmbiguous) {
		return command.WithExit(command.ExitUsage, err)
	}
	return command.WithExit(command.ExitFailure, err)
}
