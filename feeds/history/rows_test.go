package history_test

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds/history"
)

func TestBarThatIsStampedWithItsLastSecondEndsAfterIt(t *testing.T) {
	days := one(stamped("2024-01-12 23:59:59", "2024-01-13 23:59:59"))
	written := spans("2024-01-12 2024-01-13", "2024-01-13 2024-01-14")
	check(t, []example{
		{name: "days", files: days, want: written},
		{name: "days with --bar-time end", files: days, options: history.Options{BarTime: "end"}, want: written},
		{name: "milliseconds", files: one(stamped("2024-01-12T23:59:59.999Z", "2024-01-13T23:59:59.999Z")), want: written},
		{
			name: "days in a zone", files: days, options: history.Options{Timezone: zone(t, "Asia/Tokyo")},
			want: spans("2024-01-11T15:00:00 2024-01-12T15:00:00", "2024-01-12T15:00:00 2024-01-13T15:00:00"),
		},
		{
			name: "months", files: one(stamped("2024-01-31 23:59:59", "2024-02-29 23:59:59", "2024-03-31 23:59:59")),
			want: spans("2024-01-01 2024-02-01", "2024-02-01 2024-03-01", "2024-03-01 2024-04-01"),
		},
		{
			name: "hours", files: one(stamped("2024-01-12 08:59:59", "2024-01-12 09:59:59")),
			want: spans("2024-01-12T08:00:00 2024-01-12T09:00:00", "2024-01-12T09:00:00 2024-01-12T10:00:00"),
		},
		{
			name: "seconds have no last second", files: one(stamped("2024-01-12 08:59:59", "2024-01-12 09:00:00")),
			want: spans("2024-01-12T08:59:59 2024-01-12T09:00:00", "2024-01-12T09:00:00 2024-01-12T09:00:01"),
		},
		{
			name: "--bar-time start", files: days, options: history.Options{BarTime: "start"},
			want: spans("2024-01-12T23:59:59 2024-01-13T23:59:59", "2024-01-13T23:59:59 2024-01-14T23:59:59"),
		},
	})
}

func TestOverlappingBarIsAFlawedRow(t *testing.T) {
	times := []string{"2024-01-12 04:00", "2024-01-12 13:00", "2024-01-13 04:00", "2024-01-13 13:00", "2024-01-14 04:00", "2024-01-15 04:00"}
	o := history.Options{Interval: 24 * time.Hour}
	skipping := o
	skipping.BadRows = history.SkipBadRows
	check(t, []example{
		{name: "by default", files: one(stamped(times...)), options: o, err: "line 3: the bar at 2024-01-12T13:00:00Z starts before the one on line 2"},
		{
			name: "skipped", files: one(stamped(times...)), options: skipping, notice: "flawed rows were skipped (X.csv, line 3 and 1 more",
			want: spans("2024-01-12T04:00:00 2024-01-13T04:00:00", "2024-01-13T04:00:00 2024-01-14T04:00:00",
				"2024-01-14T04:00:00 2024-01-15T04:00:00", "2024-01-15T04:00:00 2024-01-16T04:00:00"),
		},
		{
			name: "with a dividend", options: skipping, err: "the row states a split or dividend, so it cannot be skipped",
			files: one("Date,Close,Dividend\n" + times[0] + ",9,0\n" + times[1] + ",9,1\n" + times[2] + ",9,0\n"),
		},
	})
}

func TestErrorNamesTheEmptyOrUnknownColumns(t *testing.T) {
	const empty = "Date,Value,open,close,high,low\n2024-01-12,12,,,,\n2024-01-13,13,,,,\n"
	check(t, []example{
		{name: "empty", files: one(empty), err: `the column "close" is empty in all 2; if another of "Date,Value,open,close,high,low"`},
		{
			name: "with its advice", files: one(empty), options: history.Options{Columns: "time,close,-,-,-,-"}, notice: "no open",
			want: "X 2024-01-12 2024-01-13 12 12 12 12 0\nX 2024-01-13 2024-01-14 13 13 13 13 0\n",
		},
		{name: "beside a file with rows", files: []string{"Y.csv", empty, "X.csv", plain}, want: bars, notice: "files without rows were skipped"},
		{
			name: "unknown", files: one("Date(UTC),UnixTimeStamp,Value\n1/12/2024,1705017600,12\n1/13/2024,1705104000,13\n"),
			err: `no price among the columns "Date(UTC),UnixTimeStamp,Value"; give --columns a role for each in order`,
		},
	})
}

func TestSpellingsOfASymbolAreOneSymbolOrAnError(t *testing.T) {
	file := func(first, second string) []string {
		return one("Date,Symbol,Close,Volume\n2024-01-12," + first + ",1,1\n2024-01-13," + second + ",1,1\n")
	}
	want := spans("2024-01-12 2024-01-13", "2024-01-13 2024-01-14")
	check(t, []example{
		{name: "case", files: file("ACME", "acme"), err: `line 3: the symbols "ACME" and "acme" differ only in case or spaces`},
		{name: "a space within", files: file("BRKB", "BRK B"), err: `line 3: the symbols "BRKB" and "BRK B" differ`},
		{name: "more spaces", files: file("BRK B", "\u00a0BRK  B"), want: strings.ReplaceAll(want, "X", "BRK_B"), notice: "no open"},
		{name: "named by --symbol", files: file("ACME", "acme"), options: history.Options{Symbol: "X"}, want: want, notice: "no open"},
	})
}
