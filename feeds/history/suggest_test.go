package history_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds/history"
)

// walk returns rows of bars that move by up to 60, and open up to gap away from the previous close.
// format takes the time, open, high, low and close.
func walk(format, layout string, step time.Duration, rows, gap int) (lines []string) {
	random := rand.New(rand.NewPCG(1, 1))
	closing := 3000
	for n := range rows {
		opening := closing + random.IntN(2*gap+1) - gap
		closing = opening + random.IntN(121) - 60
		at := time.Date(2024, 1, 11, 9, 0, 0, 0, time.UTC).Add(time.Duration(n) * step).Format(layout)
		lines = append(lines, fmt.Sprintf(format, at, opening, max(opening, closing)+9, min(opening, closing)-9, closing))
	}
	return lines
}

func TestSuggestedColumnsFitTheRows(t *testing.T) {
	const (
		usual      = "%s,%d,%d,%d,%d"
		closeFirst = "%[1]s,%[5]d,%[2]d,%[3]d,%[4]d"
		names      = "Dagur,Lokun,Opnun,Hæst,Lægst\n"
	)
	join := func(lines []string) string { return strings.Join(lines, "\n") }
	days := func(format string, rows, gap int) string {
		return join(walk(format, time.DateOnly, 24*time.Hour, rows, gap))
	}
	newestFirst := walk(usual, "2006-01-02,15:04", time.Minute, 30, 0)
	slices.Reverse(newestFirst)
	var trades string
	for n := range 30 {
		trades += fmt.Sprintf("2024-01-11 09:00:%02d,%d,%d,buy\n", n, 1+n%7, 100+n%2)
	}
	for name, c := range map[string][2]string{
		"bars":            {days(usual+",700", 30, 5), "such as time,open,high,low,close,volume"},
		"two more":        {days(usual+",700,5", 30, 5), "such as time,open,high,low,close,-,-"},
		"a change":        {days(usual+",-2", 30, 5), "such as time,open,high,low,close,-"},
		"low first":       {days("%[1]s,%[4]d,%[3]d,%[2]d,%[5]d", 30, 5), "such as time,low,high,open,close"},
		"with a symbol":   {days("A,"+usual, 30, 5), "such as -,time,open,high,low,close"},
		"one day, newest": {join(newestFirst), "such as date,time,open,high,low,close"},
		"no gaps": {
			names + days(closeFirst, 150, 0),
			`such as time,close,open,high,low (time is "Dagur", close is "Lokun", open is "Opnun", high is "Hæst", low is "Lægst")`,
		},
		"gaps as large as moves": {
			names + days(closeFirst, 150, 60),
			`--columns: either time,open,close,high,low (open is "Lokun", close is "Opnun") or ` +
				`time,close,open,high,low (close is "Lokun", open is "Opnun"); the values fit both`,
		},
		"few rows": {days(closeFirst, 3, 0), "either time,open,close,high,low or time,close,open,high,low; the values fit both"},
		"no order of rows": {
			days(usual, 30, 0) + "\n2023-01-02,3000,3010,2990,3001",
			"either time,open,high,low,close or time,close,high,low,open; the values fit both",
		},
		"quotes": {"2024-01-11 09:00:01,1.1001,1.1003,0\n2024-01-11 09:00:02,1.1002,1.1004,0\n", "such as time,bid,ask,-"},
		"trades": {trades, "such as time,volume,price,side"},
		"few trades": {
			"2024-01-11 09:00:01,5,100\n2024-01-11 09:00:02,20,101\n",
			"either time,price,volume or time,volume,price; the values fit both",
		},
		"three prices": {"2024-01-11,13,9,12\n2024-01-12,15,11,14\n", ": a role for each in order, such as time or close, or - to skip one"},
	} {
		_, err := history.Inspect(t.Context(), write(t, one(c[0])...), history.Options{})
		if err == nil || !strings.HasSuffix(err.Error(), c[1]) {
			t.Errorf("%s: got %v, want %s", name, err, c[1])
		}
	}
}
