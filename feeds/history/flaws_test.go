package history_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
)

func TestFlawedRowsAreRefusedSkippedOrRepaired(t *testing.T) {
	const first, last = "X 2024-01-11 2024-01-12 1 1 1 1 1\n", "X 2024-01-15 2024-01-16 1 1 1 1 1\nX 2024-01-16 2024-01-17 1 1 1 1 1\n"
	var examples []example
	for row, repaired := range map[string]string{
		"2024-01-12,100,101,99,103,5":  "100 103 99 103",
		"2024-01-12,100,99,101,100,5":  "100 101 99 100",
		"2024-01-12,0,101,0,100,5":     "100 101 100 100",
		"2024-01-12,99,,NaN,100,5":     "99 100 99 100",
		"2024-01-12,100,101,99,999,5":  "",
		"2024-01-12,100,101,99,0,5":    "",
		"2024-01-12,100,101,99,x,5":    "",
		"2024-01-12,100,101,99,100,-5": "",
		"2024-01-32,100,101,99,100,5":  "",
		"2024-01-12,100,101":           "",
		"2024-01-11,100,101,99,100,5":  "",
	} {
		files := one(stamped("2024-01-11") + row + "\n2024-01-15,1,1,1,1,1\n2024-01-16,1,1,1,1,1\n")
		skip := example{name: "skip " + row, files: files, options: history.Options{BadRows: "skip"}, want: first + last, notice: "flawed rows were skipped (X.csv, line 3; the first: "}
		repair := skip
		if repair.name, repair.options.BadRows = "repair "+row, "repair"; repaired != "" {
			repair.want, repair.notice = first+"X 2024-01-12 2024-01-13 "+repaired+" 5\n"+last, "flawed bars were repaired (X.csv, line 3)"
		}
		examples = append(examples, skip, repair, example{name: row, files: files, err: "the only flawed row: set --bad-rows skip"})
	}
	repair, swapped := history.Options{BadRows: "repair"}, header
	for day := range 6 {
		swapped += fmt.Sprintf("2024-01-1%d,100,99,101,100,5\n", day)
	}
	check(t, append(examples, []example{
		{name: "count", files: edit("1211", "0", "1248", "0"), err: "line 3: the bar's open, high, low or close is zero, or rounds to zero at nine decimal places; 2 rows are flawed"},
		{name: "every row", files: one(header + "2024-01-12,1,1,1,0,1\n"), options: repair, err: "line 2: the bar's open"},
		{name: "wrong columns", files: one(swapped), options: repair, err: "in 6 of 6 bars the high and low do not enclose"},
		{name: "ambiguity", files: edit("1255.5", `"1255,5"`), options: repair, err: "see --decimal"},
		{
			name: "with a split", files: one("date,open,close,split\n2024-01-11,2,2,1\n2024-01-12,0,1,2\n"), options: history.Options{BadRows: "skip"},
			err: "states a split or dividend",
		},
	}...))
}

func TestCheckRowsAcceptsFlawsOutsideThePeriod(t *testing.T) {
	s, err := history.Inspect(t.Context(), write(t, edit("1211", "0")...), history.Options{BadRows: history.SkipBadRows})
	if err != nil {
		t.Fatal(err)
	}
	day := func(n int) market.Timestamp { return market.StampOf(time.Date(2024, 1, n, 0, 0, 0, 0, time.UTC)) }
	for period, accepted := range map[[2]market.Timestamp]bool{
		{0, 0}: false, {day(15), day(16)}: false, {day(16), 0}: true, {0, day(15)}: true,
	} {
		if err := s.CheckRows(period[0], period[1]); (err == nil) != accepted {
			t.Errorf("from %s until %s: got %v", period[0], period[1], err)
		}
	}
	paths := write(t, one(plain+strings.Repeat("2024-01-17,1,1,1,0,1\n", 6))...)
	if s, err = history.Inspect(t.Context(), paths, history.Options{BadRows: history.SkipBadRows}); err != nil || s.CheckRows(day(20), 0) == nil {
		t.Errorf("warm-up data that is mostly flawed: got no error from CheckRows, and %v from Inspect", err)
	}
}
