package backtest_test

import (
	"encoding/csv"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/recordings"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/twoframes"
)

// hourlyRows returns a file with count hourly bars on each date, from the given time. The opens rise
// from 100 in steps of 0.25.
func hourlyRows(first string, count int, dates ...string) []string {
	lines := []string{barHeader}
	for _, date := range dates {
		at, _ := time.Parse("2006-01-02 15:04", date+" "+first[:5])
		for n := range count {
			p := 10_000 + 25*(len(lines)-1)
			lines = append(lines, fmt.Sprintf("%s%s,%s,%s,%s,%s,1",
				at.Add(time.Duration(n)*time.Hour).Format(time.DateTime), first[5:], cents(p), cents(p+100), cents(p-100), cents(p+50)))
		}
	}
	return lines
}

// barLabels runs src with bars of a length, buys on the second, and returns each bar's local times
// and volume, and the fills.
func barLabels(t *testing.T, src backtest.Source, length time.Duration, zone *time.Location) (labels []string, fills []backtest.Fill) {
	t.Helper()
	s := barSettings(t, func(c *strategy.Context, _ int, b feeds.Bar) error {
		const layout = "02 15:04"
		labels = append(labels, fmt.Sprint(b.Start.Time().In(zone).Format(layout), " to ", b.End.Time().In(zone).Format(layout), " x", b.Volume))
		if len(labels) == 2 {
			c.Target(b.Instrument, market.Unit)
		}
		return nil
	})
	s.Bars = length
	_, played := run(t, src, s)
	return labels, played.fills
}

func wantLines(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s:\n%s\nwant:\n%s", what, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func newYorkSessions(t *testing.T) *calendar.Calendar {
	t.Helper()
	c, err := calendar.Lookup("XNYS")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestMergedBarsEndOnAnEdgeOfTheirParts(t *testing.T) {
	src := file(t, hourlyRows("09:30", 7, "2024-03-11")...)
	src.Reader.Timezone = newYorkSessions(t).Location()
	labels, fills := barLabels(t, src, 2*time.Hour, time.UTC)
	wantLines(t, "bars", labels, "11 13:30 to 11 15:30 x2", "11 15:30 to 11 17:30 x2", "11 17:30 to 11 19:30 x2")
	if len(fills) != 1 || fills[0].Price.String() != "101" {
		t.Errorf("fills = %+v, want one at the next open, 101", fills)
	}
}

func TestDailyBarsFollowTheZoneOfTheFile(t *testing.T) {
	sydney, err := time.LoadLocation("Australia/Sydney")
	if err != nil {
		t.Fatal(err)
	}
	for first, zone := range map[string]*time.Location{"10:00": sydney, "10:00+11:00": nil} {
		src := file(t, hourlyRows(first, 6, "2024-01-08", "2024-01-09", "2024-01-10")...)
		src.Reader.Timezone = zone
		labels, _ := barLabels(t, src, 24*time.Hour, sydney)
		wantLines(t, first, labels, "08 00:00 to 09 00:00 x6", "09 00:00 to 10 00:00 x6")
	}
}

func TestMergedBarsFollowTheCalendar(t *testing.T) {
	xnys := newYorkSessions(t)
	src := file(t, hourlyRows("09:30", 7, "2024-03-08", "2024-03-11")...) // the clocks change in between
	src.Reader.Timezone, src.Calendar = xnys.Location(), xnys
	labels, _ := barLabels(t, src, 3*time.Hour, xnys.Location())
	wantLines(t, "3h bars", labels, "08 09:30 to 08 12:30 x3", "08 12:30 to 08 15:30 x3", "08 15:30 to 08 16:00 x1",
		"11 09:30 to 11 12:30 x3", "11 12:30 to 11 15:30 x3", "11 15:30 to 11 16:00 x1")
	labels, _ = barLabels(t, src, 24*time.Hour, xnys.Location())
	wantLines(t, "1d bars", labels, "08 09:30 to 08 16:00 x7", "11 09:30 to 11 16:00 x7")

	days := []string{barHeader}
	for _, date := range []string{"03-25", "03-26", "03-27", "03-28", "04-01", "04-02", "04-03", "04-04", "04-05"} { // Good Friday is the 29th
		days = append(days, "2024-"+date+",10,10,10,10,1")
	}
	src = file(t, days...)
	src.Calendar = xnys
	labels, _ = barLabels(t, src, 7*24*time.Hour, xnys.Location())
	wantLines(t, "1w bars", labels, "25 09:30 to 28 16:00 x4", "01 09:30 to 05 16:00 x5")
}

// dayTrader buys at the open and sells half an hour before the close.
type dayTrader struct{ log func(string) }

func (*dayTrader) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.AtOpen("open", 0)
	c.AtClose("close", -30*time.Minute)
	return nil
}

func (*dayTrader) OnBar(*strategy.Context, feeds.Bar) error { return nil }

func (s *dayTrader) OnTimer(c *strategy.Context, t strategy.Timer) error {
	i := c.Instruments()[0]
	s.log(fmt.Sprint(t.Key, " ", c.Now().In(c.Calendar(i).Location()).Format("02 15:04"), " warm=", c.WarmingUp()))
	if t.Key == "open" {
		c.Target(i, market.Unit)
	} else {
		c.Target(i, 0)
	}
	return nil
}

func TestSessionTimersTradeFromTheFirstOpenAfterWarmup(t *testing.T) {
	xnys := newYorkSessions(t)
	src := file(t, append(hourlyRows("09:30", 7, "2024-07-02"), hourlyRows("09:30", 4, "2024-07-03")[1:]...)...) // a half day
	src.Reader.Timezone, src.Calendar = xnys.Location(), xnys
	var log []string
	s := settings(t, "day", "", strategy.Define("day", func() *dayTrader { return &dayTrader{func(line string) { log = append(log, line) }} }))
	s.From = market.StampOf(time.Date(2024, 7, 3, 9, 30, 0, 0, xnys.Location()))
	_, played := run(t, src, s)
	wantLines(t, "timers", log, "open 02 09:30 warm=true", "close 02 15:30 warm=true", "open 03 09:30 warm=false", "close 03 12:30 warm=false")
	wantLines(t, "fills", played.texts(), "2024-07-03T13:30 buy 1 at 100", "2024-07-03T16:30 sell 1 at 100.75")
}

const boltHourly = "../../examples/backtest/BOLT-1h.csv"

func twoFrames(t *testing.T) backtest.Settings {
	t.Helper()
	return settings(t, "twoframes", "", strategy.Define("twoframes", twoframes.New))
}

func readRows(t *testing.T, path string) [][]string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	rows, err := csv.NewReader(strings.NewReader(string(text))).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	return rows[1:]
}

// twoFramesFills applies the example's rule to hourly rows that begin at midnight and have no gaps.
func twoFramesFills(rows [][]string, from int) (fills []string) {
	price := func(n, column int) market.Price {
		p, _ := market.ParsePrice(rows[n][column])
		return p
	}
	held := false
	for n := max(from, 20*24); n+1 < len(rows); n++ {
		high, low, sum := price(n-1, 2), price(n-1, 3), market.Price(0)
		for k := n - 24; k < n; k++ {
			high, low = max(high, price(k, 2)), min(low, price(k, 3))
		}
		lastDay := n/24*24 - 1
		for k := range 20 {
			sum += price(lastDay-24*k, 4)
		}
		if !held && 20*price(lastDay, 4) > sum && price(n, 4) > high || held && price(n, 4) < low {
			held = !held
			side := map[bool]string{true: "buy", false: "sell"}[held]
			fills = append(fills, fmt.Sprint(strings.Replace(rows[n+1][0], " ", "T", 1), " ", side, " 1 at ", price(n+1, 1)))
		}
	}
	return fills
}

func TestTwoFramesFollowsItsRule(t *testing.T) {
	_, played := run(t, backtest.Source{Files: []string{boltHourly}}, twoFrames(t))
	want := twoFramesFills(readRows(t, boltHourly), 0)
	if wantLines(t, "fills", played.texts(), want...); len(want) < 6 {
		t.Errorf("only %d fills; the test proves nothing", len(want))
	}
}

func TestDailyFileWarmsUpTheDailyBarsOfAnHourlyFile(t *testing.T) {
	const from = 30 * 24
	rows, dir := readRows(t, boltHourly), t.TempDir()
	write := func(name string, first, step int) string {
		lines := []string{barHeader}
		for n := first; n < len(rows); n += step {
			row := rows[n]
			if p := row[4]; step > 1 {
				row = []string{row[0][:10], p, p, p, p, "1"}
			}
			lines = append(lines, strings.Join(row, ","))
		}
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	daily, hourly, earlier := write("BOLT-1d.csv", 23, 24), write("BOLT-1h.csv", from, 1), write("BOLT-60m.csv", from-48, 1)
	for name, c := range map[string]struct {
		files, warmup []string
		from          int
	}{
		"as data":            {[]string{daily, hourly}, nil, from + 24},
		"as warm-up":         {[]string{hourly}, []string{daily}, from + 24},
		"beside hourly rows": {[]string{hourly}, []string{earlier, daily}, from},
	} {
		s := twoFrames(t)
		s.Warmup = c.warmup
		result, played := run(t, backtest.Source{Files: c.files}, s)
		want := twoFramesFills(rows, c.from)
		if wantLines(t, name, played.texts(), want...); slices.Equal(want, twoFramesFills(rows, from+20*24)) || len(result.Failures) > 0 {
			t.Errorf("%s: failures %v, or no fill that needs the daily file", name, result.Failures)
		}
	}
	_, err := backtest.Run(t.Context(), backtest.Config{Source: backtest.Source{Files: []string{daily, hourly}}, Settings: settings(t, "sma", "")})
	if err == nil || !strings.Contains(err.Error(), "uses only 1h bars") {
		t.Errorf("sma on both files: %v, want a refusal", err)
	}
}

func TestTwoFramesAgreesWithBacktrader(t *testing.T) {
	var want []string
	for _, row := range readRows(t, recordings.Reference(t, "authoring/expected/4_fills.csv")) {
		qty, sold := strings.CutPrefix(row[2], "-")
		side := map[bool]string{false: "buy", true: "sell"}[sold]
		want = append(want, fmt.Sprint(strings.Replace(row[0][:16], " ", "T", 1), " ", side, " ", qty, " at ", strings.TrimSuffix(row[3], ".0")))
	}
	_, played := run(t, backtest.Source{Files: []string{recordings.Reference(t, "authoring/data/BTCUSDT-1h.csv.gz")}}, twoFrames(t))
	wantLines(t, "fills", played.texts(), want...)
}
