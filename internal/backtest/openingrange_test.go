package backtest_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/recordings"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/openingrange"
)

// openingRangeFills runs the example in New York, and returns its fills as "TIME,SYMBOL,QTY,PRICE".
func openingRangeFills(t *testing.T, src backtest.Source) (fills []string) {
	src.Calendar = newYorkCalendar(t)
	src.Reader.Timezone = src.Calendar.Location()
	r, p := run(t, src, settings(t, "openingrange", "", strategy.Define("openingrange", openingrange.New)))
	if len(r.Refused)+len(r.Loose.Skipped)+len(r.Loose.OpenOrders)+len(r.Failures) > 0 {
		t.Errorf("refused %v, loose ends %+v, failures %v", r.Refused, r.Loose, r.Failures)
	}
	for _, f := range p.fills {
		at := f.Time.Time().In(src.Reader.Timezone).Format(time.DateTime)
		fills = append(fills, fmt.Sprintf("%s,%s,%s,%s", at, f.Instrument.Symbol(), f.Qty*market.Qty(f.Side.Sign()), f.Price))
	}
	return fills
}

// Both ranges are 99 to 101. The first day is a half day.
func TestOpeningRangeExample(t *testing.T) {
	lines := []string{barHeader}
	day := func(date string, bars int, closes ...int) {
		open := 100
		for n := range bars {
			last := closes[min(n, len(closes)-1)]
			lines = append(lines, fmt.Sprintf("%s %02d:%02d:00,%d,%d,%d,%d,900", date, 9+(30+5*n)/60, (30+5*n)%60, open, max(open, last), min(open, last), last))
			open = last
		}
	}
	day("2024-11-29", 42, 101, 99, 100, 100, 100, 100, 102, 103)
	day("2024-12-02", 78, 101, 99, 100, 100, 100, 100, 100, 98, 95, 96, 104)
	scenario.Want(t, openingRangeFills(t, file(t, lines...)),
		"2024-11-29 10:05:00,ACME,100,102", "2024-11-29 12:55:00,ACME,-100,103",
		"2024-12-02 10:10:00,ACME,-100,98", "2024-12-02 10:20:00,ACME,100,97")
}

func TestOpeningRangePlacesNoOrderInWarmUpPeriod(t *testing.T) {
	src := backtest.Source{Files: []string{"../../examples/backtest/ACME-5m.csv"}, Calendar: newYorkCalendar(t)}
	s := settings(t, "openingrange", "", strategy.Define("openingrange", openingrange.New))
	s.From = market.StampOf(time.Date(2024, 11, 25, 5, 0, 0, 0, time.UTC))
	if r, p := run(t, src, s); len(r.Refused) > 0 || len(p.fills) == 0 {
		t.Errorf("got %d fills and the refusals %v, want fills and no refusal", len(p.fills), r.Refused)
	}
}

func TestOpeningRangeExampleAgreesWithBacktrader(t *testing.T) {
	text, err := os.ReadFile(recordings.Reference(t, "authoring/expected/3_fills.csv"))
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(text)), "\n")[1:]
	got := openingRangeFills(t, backtest.Source{Files: []string{recordings.Reference(t, "authoring/data/SPY_5m.csv.gz")}})
	if len(got) != len(want) {
		t.Errorf("got %d fills, want %d", len(got), len(want))
	}
	for n := range min(len(got), len(want)) {
		if line := strings.Replace(want[n], ".0,", ",", 1); !strings.HasPrefix(line, got[n]+",") {
			t.Fatalf("fill %d is %s, want %s", n+1, got[n], line)
		}
	}
}
