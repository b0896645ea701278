package history_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds/history"
)

var suggestSeed = flag.Uint64("suggest.seed", 1, "seed of the random test of advice on columns")

const (
	noAdvice     = ": a role for each in order, such as time or close, or - to skip one"
	volumeCaveat = "; write - for volume if that column is another figure, such as turnover"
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
		"bars":            {days(usual+",700", 30, 5), "such as time,open,high,low,close,volume" + volumeCaveat},
		"two more":        {days(usual+",700,5", 30, 5), noAdvice},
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
		"three prices": {"2024-01-11,13,9,12\n2024-01-12,15,11,14\n", noAdvice},
		"two closes":   {"2024-01-11,12.9,13,700\n2024-01-12,14.9,15,900\n", noAdvice},
		"an average": {
			"Dagur,Opnun,Hæst,Lægst,Meðal,Lokun\n2024-01-11,10,13,9,11,12\n2024-01-12,12,15,11,13,14\n",
			`"Dagur,Opnun,Hæst,Lægst,Meðal,Lokun"; say what they hold with --columns` + noAdvice +
				"; or roles by name, as in 'time=NAME,open=NAME,high=NAME,low=NAME,close=NAME,volume=NAME'",
		},
		"a change before the date": {
			"-2.67,2024-01-11,10,13,9,12\n-1.85,2024-01-12,12,15,11,14\n",
			"either -,time,open,high,low,close or -,time,close,high,low,open; the values fit both",
		},
		"an average and a missing close": {"2024-01-11,10,13,9,11,12\n2024-01-12,12,15,11,13,\n", noAdvice},
	} {
		_, err := history.Inspect(t.Context(), write(t, one(c[0])...), history.Options{})
		if err == nil || !strings.HasSuffix(err.Error(), c[1]) {
			t.Errorf("%s: got %v, want %s", name, err, c[1])
		}
	}
}

// randomBars returns the cells of daily bars by the name of their column.
func randomBars(random *rand.Rand) map[string][]string {
	cells := map[string][]string{}
	closing := 5 + 500*random.Float64()
	gap := []float64{0, 0.003, 0.02}[random.IntN(3)]
	adjustment := []float64{1, 0.99, 0.93, 0.5, 0.1, 8}[random.IntN(6)]
	for n := range []int{3, 25, 130}[random.IntN(3)] {
		previous := closing
		opening := previous * (1 + gap*random.NormFloat64())
		closing = opening * (1 + 0.015*random.NormFloat64())
		// Half of the bars have their high at the open or close, and half their low.
		high := max(opening, closing) * (1 + max(0, 0.01*random.NormFloat64()))
		low := min(opening, closing) * (1 - max(0, 0.01*random.NormFloat64()))
		average, volume := (high+low+closing)/3, float64(10_000+random.IntN(90_000))
		cells["time"] = append(cells["time"], time.Date(2024, 1, 11+n, 0, 0, 0, 0, time.UTC).Format(time.DateOnly))
		for name, value := range map[string]float64{
			"open": opening, "high": high, "low": low, "close": closing, "volume": volume, "adjusted": closing * adjustment,
			"average": average, "previous": previous, "turnover": volume * average, "change": closing - previous,
		} {
			cells[name] = append(cells[name], fmt.Sprintf("%.2f", value))
		}
	}
	return cells
}

// randomFile returns a file of bars with unknown names and random columns, and the true role of each.
func randomFile(random *rand.Rand) (content string, roles []string) {
	columns := []string{"time", "open", "high", "low", "close"}
	extras := []string{"adjusted", "average", "previous", "turnover", "change"}
	for _, i := range random.Perm(len(extras))[:random.IntN(3)] {
		columns = append(columns, extras[i])
	}
	if random.IntN(2) == 0 {
		columns = append(columns, "volume")
	}
	shuffled := len(columns) - random.IntN(2) // the last column often stays last, as a volume does
	random.Shuffle(shuffled, func(i, j int) { columns[i], columns[j] = columns[j], columns[i] })
	cells := randomBars(random)
	rows := make([][]string, 1+len(cells["time"]))
	for i, name := range columns {
		for n, cell := range slices.Concat([]string{fmt.Sprintf("k%c", 'a'+i)}, cells[name]) {
			rows[n] = append(rows[n], cell)
		}
		if slices.Contains(extras, name) {
			name = "-"
		}
		roles = append(roles, name)
	}
	if random.IntN(2) == 0 {
		slices.Reverse(rows[1:])
	}
	lines := make([]string, len(rows))
	for n, row := range rows {
		lines[n] = strings.Join(row, ",")
	}
	return strings.Join(lines, "\n"), roles
}

func TestAdviceIncludesTheTrueOrderOfColumns(t *testing.T) {
	t.Logf("-suggest.seed=%d", *suggestSeed)
	random := rand.New(rand.NewPCG(*suggestSeed, 0))
	order := regexp.MustCompile(`(?:such as|either|or) ([a-z-]+(?:,[a-z-]+)+)`)
	var byOrders [3]int
	for range 1000 {
		content, roles := randomFile(random)
		_, err := history.Inspect(t.Context(), write(t, one(content)...), history.Options{})
		if err == nil {
			t.Fatalf("got no error for\n%s", content)
		}
		// A user whose file has no volume follows the caveat.
		skipVolume := !slices.Contains(roles, "volume") && strings.HasSuffix(err.Error(), volumeCaveat)
		var advice []string
		for _, match := range order.FindAllStringSubmatch(err.Error(), -1) {
			if skipVolume {
				match[1] = strings.Replace(match[1], "volume", "-", 1)
			}
			advice = append(advice, match[1])
		}
		if want := strings.Join(roles, ","); advice != nil && !slices.Contains(advice, want) {
			t.Fatalf("got %v, want %s or no advice for\n%s", err, want, content)
		}
		byOrders[len(advice)]++
	}
	if slices.Min(byOrders[:]) < 20 {
		t.Errorf("got %v files with no, one and two orders, want at least 20 of each", byOrders)
	}
}
