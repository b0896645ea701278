package bench_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var dividends = flag.Bool("dividends", false, "run BenchmarkDividends, which takes minutes")

// BenchmarkDividends compares a backtest on 2,000 files of ten years whose adjusted close shows quarterly
// dividends with one on the same files without them. `make bench ONLY=dividends` runs it.
func BenchmarkDividends(b *testing.B) {
	if !*dividends {
		b.Skip("run make bench ONLY=dividends")
	}
	with, without := workload{Fast: []int{10}, Slow: []int{30}}, workload{Fast: []int{10}, Slow: []int{30}}
	dirs := [2]string{b.TempDir(), b.TempDir()}
	for n, path := range writeDailyWalks(b, b.TempDir(), 2000) {
		with.Files = append(with.Files, addAdjustedClose(b, path, dirs[0], 0.25+float64(n%30)/100, n%63))
		without.Files = append(without.Files, addAdjustedClose(b, path, dirs[1], 0, 0))
	}
	var memory []float64
	compare(b, func() (measured, baseline cost) {
		measured, baseline = backtest(b, with), backtest(b, without)
		memory = append(memory, float64(measured.peak)/float64(baseline.peak))
		return measured, baseline
	})
	slices.Sort(memory)
	b.ReportMetric(memory[len(memory)/2], "memory-ratio")
}

// addAdjustedClose copies a file of bars into dir with an adjusted close that shows a dividend every 63
// bars, from the given one on.
func addAdjustedClose(b *testing.B, path, dir string, dividend float64, first int) string {
	b.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		b.Fatal(err)
	}
	lines, factor := strings.Fields(string(text)), 1.0
	lines[0] += ",Adj Close"
	for n := len(lines) - 1; n > 0; n-- {
		closing, err := strconv.ParseFloat(strings.Split(lines[n], ",")[4], 64)
		if err != nil {
			b.Fatal(err)
		}
		if n%63 == first && n < len(lines)-1 {
			factor *= 1 - dividend/closing
		}
		lines[n] += fmt.Sprintf(",%.6f", closing*factor)
	}
	path = filepath.Join(dir, filepath.Base(path))
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		b.Fatal(err)
	}
	return path
}
