package cli

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
)

var formsSeed = flag.Uint64("forms-seed", 1, "first seed of TestEveryFormOfAHistoryGivesTheSameReturn")

// stockDay is a day as traded. Its dividend is paid for the shares before its split.
type stockDay struct {
	date            time.Time // local midnight
	dividend, split float64
	ex              float64 // the previous close, less the dividend, divided by the split
	open, close     float64
	stale           bool // the first pre-market trade is at the previous close
}

// randomStock returns seven weeks in which the clocks of America, Europe and Australia change.
func randomStock(r *rand.Rand, zone *time.Location) (days []stockDay) {
	price := 200 + 200*r.Float64()
	for date := time.Date(2024, 2, 26, 0, 0, 0, 0, zone); len(days) < 35; date = date.AddDate(0, 0, 1) {
		if date.Weekday() == time.Saturday || date.Weekday() == time.Sunday {
			continue
		}
		d := stockDay{date: date, split: 1, stale: len(days) > 0 && r.IntN(2) == 0}
		if len(days)%3 == 2 {
			d.dividend = price * (0.015 + 0.015*r.Float64())
		}
		if len(days) == 25 || len(days) > 1 && r.IntN(15) == 0 {
			d.split = []float64{2, 3, 7, 1.5, 0.5, 0.2}[r.IntN(6)]
		}
		d.ex = (price - d.dividend) / d.split
		d.open, d.close = d.ex*(1+0.003*r.NormFloat64()), d.ex*(1+0.01*r.NormFloat64())
		days, price = append(days, d), d.close
	}
	return days
}

// reinvestedPnL counts the shares of an investor who starts with 100,000.
func reinvestedPnL(days []stockDay) float64 {
	shares := 100_000 / days[0].ex
	for _, d := range days {
		shares = shares*d.split + shares*d.dividend/d.ex
	}
	return shares*days[len(days)-1].close - 100_000
}

// stockForm is one way to write a history.
type stockForm struct{ prices, dividends, times, hours string }

func (f stockForm) stamp(t time.Time) string {
	switch f.times {
	case "UTC":
		return t.UTC().Format(time.RFC3339)
	case "offset":
		return t.Format(time.RFC3339)
	}
	return t.Format(time.DateTime)
}

// write returns hourly bars and their actions. The first bar of each session has a volume of 1 and ends
// at stockDay.ex, the price at which adjusted prices assume that a dividend is reinvested.
func (f stockForm) write(days []stockDay) (prices, actions string) {
	var bars, listed strings.Builder
	previous := 0.0
	for n, d := range days {
		splits, dividends := 1.0, 1.0
		for _, later := range days[n+1:] {
			splits /= later.split
			dividends /= 1 + later.dividend/(later.ex*later.split)
		}
		scale := map[string]float64{"raw": 1, "split-adjusted": splits, "adjusted": splits * dividends}[f.prices]
		bar := func(hour time.Duration, open, last float64, volume int) {
			fmt.Fprintf(&bars, "%s,%.8f,%.8f,%.8f,%.8f,%d\n", f.stamp(d.date.Add(hour*time.Hour)), open, max(open, last), min(open, last), last, volume)
			previous = last
		}
		open, ex, last := d.open*scale, d.ex*scale, d.close*scale
		if f.hours != "regular" {
			if d.stale {
				bar(4, previous, []float64{previous, open}[n%2], 9)
			}
			bar(9, open, open, 9)
		}
		bar(10, open, ex, 1)
		bar(11, ex, last, 9)
		if f.hours != "regular" {
			bar(12, last, last*1.004, 9)
			bar(21, last*1.004, last, 9)
		}
		if f.dividends != "raw" {
			d.dividend *= splits / d.split
		}
		fmt.Fprintf(&listed, "%s,%.9f,%v\n", f.stamp(d.date), d.dividend, d.split)
	}
	return "time,open,high,low,close,volume\n" + bars.String(), "date,dividend,split\n" + listed.String()
}

func TestEveryFormOfAHistoryGivesTheSameReturn(t *testing.T) {
	tier.Long(t)
	for n := range soak.N(3, 60) {
		seed := *formsSeed + uint64(n)
		zone, err := time.LoadLocation([]string{"America/New_York", "Australia/Sydney", "Europe/London"}[seed%3])
		if err != nil {
			t.Fatal(err)
		}
		r := rand.New(rand.NewPCG(seed, 0))
		days, bases := randomStock(r, zone), []string{"raw", "split-adjusted", "adjusted"}
		for k := range 27 {
			f := stockForm{bases[k%3], bases[r.IntN(2)], []string{"UTC", "offset", "local"}[k/3%3], []string{"regular", "extended", "left out"}[k/9]}
			files := map[string]string{"own.cal": "timezone " + zone.String() + "\nmon-fri 10:00-12:00\n"}
			files["ACME.csv"], files["actions.csv"] = f.write(days)
			flags := "--actions actions.csv --calendar own.cal --borrow --ignore-volume --params {reinvest:~true}"
			if f.times == "local" {
				flags += " --timezone " + zone.String()
			}
			if f.hours == "left out" {
				flags += " --regular-hours"
			}
			for _, stated := range []string{"", " --price-basis " + f.prices + " --dividend-basis " + f.dividends} {
				if got, notices, doubts := invest(t, flags+stated, files); math.Abs(got-reinvestedPnL(days)) > 0.1 {
					t.Fatalf("-forms-seed %d, %+v%s: got a PnL of %.2f, want %.2f\n%s\n%s", seed, f, stated, got, reinvestedPnL(days), notices, doubts)
				}
			}
		}
	}
}
