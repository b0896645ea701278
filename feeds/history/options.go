package history

import (
	"fmt"
	"slices"
	"time"

	"golang.org/x/text/encoding/htmlindex"

	"github.com/failshut/failshut/market"
)

// Month represents one calendar month in a bar length. A bar length of n × Month means n calendar
// months, not n × 30 days.
const Month = 30 * 24 * time.Hour

// Options specifies how to read files whose format is ambiguous. With the zero value, every setting
// is detected from the files. Error messages refer to an option by its command-line flag.
type Options struct {
	// Symbol overrides the symbol taken from the file name or from a column (--symbol). If Symbol
	// is set, a file with several symbols is an error.
	Symbol market.Symbol
	// Columns specifies what each column holds, called its role (--columns). Give either one role
	// per column in order, such as "time,open,high,low,close,-,volume", or role=name pairs, such as
	// "close=Last,volume=-".
	Columns string
	// Timezone is the time zone for timestamps that do not specify one (--timezone). The default is
	// the zone of the vendor's format, or UTC.
	Timezone *time.Location
	// DateOrder is "dmy", "mdy" or "ymd", for dates such as 03/04/2024 (--date-order).
	DateOrder string
	// Decimal is the decimal mark, "point" or "comma" (--decimal).
	Decimal string
	// Encoding is that of text files without a byte order mark (--encoding): a name of the WHATWG
	// Encoding Standard, such as "windows-1252" or "shift_jis". The default is UTF-8.
	Encoding string
	// Interval is the length of a bar (--interval). It is ignored if the file gives each bar's end
	// time.
	Interval time.Duration
	// BarTime says whether a bar's time marks its "start" or its "end" (--bar-time). The default is
	// the start, unless the vendor's format or the dates of weeks and months show otherwise.
	BarTime string
	// Adjusted scales the prices of each bar by its adjusted close over its close, in files that have
	// both (--adjusted).
	Adjusted bool
	// Actions holds splits and dividends besides those in the files' columns (--actions). It may be
	// nil.
	Actions *ActionList
	// PriceBasis states what the prices are adjusted for (--price-basis), and DividendBasis whether the
	// dividends of Actions and of columns are Raw or SplitAdjusted (--dividend-basis). A stated basis
	// holds even if the prices contradict it, which sets Action.Doubt.
	PriceBasis, DividendBasis Basis
	// AcceptJumps takes a jump that looks like a split or a change of unit as a move of the price
	// (--accept-jumps); see [Summary.CheckJumps].
	AcceptJumps bool
	// BadRows says what to do with a row whose prices, time or number of cells are invalid
	// (--bad-rows): [SkipBadRows], or [RepairBadRows], which skips the rows that it cannot repair.
	// By default such a row is an error.
	BadRows string
	// Calendars makes each daily bar span its symbol's session, unless the file gives the bar's end
	// time (--calendar). It may be nil.
	Calendars Calendars
	// RegularHours leaves out the rows that lie wholly outside their symbol's sessions
	// (--regular-hours). It requires Calendars. A symbol without a calendar keeps all rows.
	RegularHours bool
	// Format is the name of the files' format in Formats (--format). It must not be a recording.
	Format string
	// Formats holds the formats that can be read. If it is nil, they are the built-in ones.
	Formats *Registry

	general bool // no shortcut is taken; set by tests
}

// Validate returns an error for the first invalid option.
func (o Options) Validate() error {
	switch format, known := o.Formats.Lookup(o.Format); {
	case o.Format != "" && (!known || format.Recording != nil):
		return fmt.Errorf("--format is %q, want a registered format of bars, trades or quotes", o.Format)
	case o.Symbol != "" && !o.Symbol.Valid():
		return fmt.Errorf("--symbol is %q, want 1 to 32 visible ASCII characters other than * and @", o.Symbol)
	case !slices.Contains([]string{"", "dmy", "mdy", "ymd"}, o.DateOrder):
		return fmt.Errorf("--date-order is %q, want dmy, mdy or ymd", o.DateOrder)
	case !slices.Contains([]string{"", "point", "comma"}, o.Decimal):
		return fmt.Errorf("--decimal is %q, want point or comma", o.Decimal)
	case !slices.Contains([]string{"", "start", "end"}, o.BarTime):
		return fmt.Errorf("--bar-time is %q, want start or end", o.BarTime)
	case !slices.Contains([]string{"", SkipBadRows, RepairBadRows}, o.BadRows):
		return fmt.Errorf("--bad-rows is %q, want skip or repair", o.BadRows)
	case !slices.Contains([]Basis{"", Raw, SplitAdjusted, FullyAdjusted}, o.PriceBasis):
		return fmt.Errorf("--price-basis is %q, want raw, split-adjusted or adjusted", o.PriceBasis)
	case !slices.Contains([]Basis{"", Raw, SplitAdjusted}, o.DividendBasis):
		return fmt.Errorf("--dividend-basis is %q, want raw or split-adjusted", o.DividendBasis)
	case o.Adjusted && o.PriceBasis != "" && o.PriceBasis != FullyAdjusted:
		return fmt.Errorf("--adjusted makes the prices adjusted, and --price-basis is %s; remove one of them", o.PriceBasis)
	case o.Interval < 0 || o.Interval > 12*Month:
		return fmt.Errorf("--interval is %v, want a positive length of at most 1y", o.Interval)
	}
	if _, err := htmlindex.Get(o.Encoding); o.Encoding != "" && err != nil {
		return fmt.Errorf("--encoding is %q, want a name such as windows-1252, shift_jis, euc-kr, gbk or big5", o.Encoding)
	}
	_, err := parseColumns(o.Columns)
	return err
}
