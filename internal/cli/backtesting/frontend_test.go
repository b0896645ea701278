package backtesting

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
)

func TestProgressIsSilentAtFirstAndThenPaced(t *testing.T) {
	var now time.Time
	var lines []string
	show := Console{
		Now:    func() time.Time { return now },
		Printf: func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) },
	}.Progress("running")
	for second := range 10 {
		show(float64(second) / 10)
		now = now.Add(time.Second)
	}
	if want := []string{"running: 20%, about 8s left", "running: 70%, about 3s left"}; !slices.Equal(lines, want) {
		t.Errorf("got %q, want %q", lines, want)
	}
}

func TestFormatMoney(t *testing.T) {
	for text, want := range map[string]string{
		"0": "0.00", "-123456.789": "-123,456.79", "999.999": "+1,000.00", "0.000012345": "+0.000012", "-0.000000001": "-0.000000001",
	} {
		n, err := market.ParseNotional(text)
		if got := signed(formatMoney(n)); err != nil || got != want {
			t.Errorf("%s gives %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestTextCellDisarmsFormulas(t *testing.T) {
	for text, want := range map[string]string{
		"BRK-B": "BRK-B", "=A1": "'=A1", "@SUM(1)": "'@SUM(1)", "\t+1": "' +1", `a;"-1"`: `a;'"-1"`, "": "",
	} {
		if got := textCell(text); got != want {
			t.Errorf("textCell(%q) = %q, want %q", text, got, want)
		}
	}
}

func FuzzParseGrid(f *testing.F) {
	f.Add("fast=5,10,20", "slow = 30, 50")
	f.Add("a=[,{b: 1}", "A=*x,'")
	f.Add("a=-1..3,7:9:2", "b=30s:2m:30s,0.1%..0.3%:0.1%")
	f.Fuzz(func(t *testing.T, first, second string) {
		grid, err := parseGrid([]string{first, second}, never)
		if err != nil {
			return
		}
		seen := map[[2]string]bool{}
		for n := range gridSize(grid) {
			seen[[2]string(combination(grid, n))] = true
		}
		if len(seen) != gridSize(grid) || len(seen) > maxCombinations {
			t.Errorf("a grid of size %d has %d distinct points", gridSize(grid), len(seen))
		}
	})
}
