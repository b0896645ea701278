package history

import (
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

// Month stands for a calendar month where it is, or divides, the length of a bar.
const Month = 30 * 24 * time.Hour

// Options settle what the files leave open. The zero value detects everything. Errors refer to an
// option by its command-line flag.
type Options struct {
	// Symbol replaces the symbol from the file name or a column (--symbol). A file with several
	// symbols is then an error.
	Symbol market.Symbol
	// Columns says what the columns hold (--columns): either a role for each column in order, such
	// as "time,open,high,low,close,-,volume", or role=name pairs, such as "close=Last,volume=-".
	Columns string
	// Timezone is the zone of times that have none (--timezone). The default is UTC.
	Timezone *time.Location
	// DateOrder is "dmy", "mdy" or "ymd", for dates such as 03/04/2024 (--date-order).
	DateOrder string
	// Decimal is the decimal mark, "point" or "comma" (--decimal).
	Decimal string
	// Interval is the length of a bar (--interval). It is not used for bars that state their end.
	Interval time.Duration
	// BarTime says whether a bar's time marks its "start", the default, or its "end" (--bar-time).
	BarTime string
}

// Validate returns an error for the first invalid option.
func (o Options) Validate() error {
	switch {
	case o.Symbol != "" && !o.Symbol.Valid():
		return fmt.Errorf("--symbol is %q, want 1 to 32 visible ASCII characters other than * and @", o.Symbol)
	case !slices.Contains([]string{"", "dmy", "mdy", "ymd"}, o.DateOrder):
		return fmt.Errorf("--date-order is %q, want dmy, mdy or ymd", o.DateOrder)
	case !slices.Contains([]string{"", "point", "comma"}, o.Decimal):
		return fmt.Errorf("--decimal is %q, want point or comma", o.Decimal)
	case !slices.Contains([]string{"", "start", "end"}, o.BarTime):
		return fmt.Errorf("--bar-time is %q, want start or end", o.BarTime)
	case o.Interval < 0 || o.Interval > 12*Month:
		return fmt.Errorf("--interval is %v, want a positive length of at most 1y", o.Interval)
	}
	_, err := parseColumns(o.Columns)
	return err
}
