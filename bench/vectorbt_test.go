package bench_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

var (
	python     = flag.String("python", "", "Python interpreter that has vectorbt, for BenchmarkAgainstVectorbt")
	executable = flag.String("failshut", "../bin/failshut", "executable that the backtest benchmarks measure")
)

// workload is a backtest of the sma strategy with each pair of a fast and a slow length.
type workload struct {
	Files []string `json:"files"`
	Fast  []int    `json:"fast"`
	Slow  []int    `json:"slow"`
}

// cost is the outcome of one run of a workload.
type cost struct {
	cpu   float64 // seconds, user and system
	fills int
	peak  int64 // resident bytes; 0 for vectorbt
}

// BenchmarkAgainstVectorbt runs each workload alternately in both programs, and reports the median
// ratio of their CPU times. `make bench-vectorbt` installs vectorbt and runs it.
func BenchmarkAgainstVectorbt(b *testing.B) {
	if *python == "" {
		b.Skip("needs vectorbt; run make bench-vectorbt")
	}
	dir := b.TempDir()
	minutes := []string{writeWalk(b, filepath.Join(dir, "minutes.csv"), 0, 1_000_000, time.Minute)}
	daily := writeDailyWalks(b, dir, 2000)
	single := func(files []string) workload { return workload{files, []int{10}, []int{30}} }
	sweep := workload{minutes, []int{5, 10, 15, 20}, []int{30, 50, 100, 200}}
	vectorbt := startVectorbt(b)
	for _, c := range []struct {
		name string
		workload
	}{{"MillionBars", single(minutes)}, {"Sweep", sweep}, {"ManyFiles", single(daily)}} {
		b.Run(c.name, func(b *testing.B) {
			vectorbt(b, workload{daily[:min(len(c.Files), 2)], c.Fast, c.Slow}) // compiles its functions
			compare(b, func() (ours, theirs cost) {
				ours, theirs = backtest(b, c.workload), vectorbt(b, c.workload)
				// Floating-point averages break some ties that exact ones keep.
				if math.Abs(float64(ours.fills)/float64(theirs.fills)-1) > 0.01 {
					b.Fatalf("%d fills, and %d in vectorbt; want the same work", ours.fills, theirs.fills)
				}
				return ours, theirs
			})
		})
	}
	b.Run("TenTimesTheSymbols", func(b *testing.B) {
		compare(b, func() (all, tenth cost) {
			all, tenth = backtest(b, single(daily)), backtest(b, single(daily[:len(daily)/10]))
			startUp := backtest(b, single(daily[:1])).cpu
			all.cpu, tenth.cpu = all.cpu-startUp, 10*(tenth.cpu-startUp)
			return all, tenth
		})
	})
}

// compare reports the medians of the pairs of runs, and the range of their ratio.
func compare(b *testing.B, pair func() (measured, baseline cost)) {
	b.Helper()
	var ratios, times, baselines []float64
	var peak int64
	for b.Loop() {
		x, y := pair()
		ratios, times, baselines, peak = append(ratios, x.cpu/y.cpu), append(times, x.cpu), append(baselines, y.cpu), max(peak, x.peak)
	}
	for unit, values := range map[string][]float64{"ratio": ratios, "cpu-s": times, "baseline-cpu-s": baselines} {
		slices.Sort(values)
		b.ReportMetric((values[len(values)/2]+values[(len(values)-1)/2])/2, unit)
	}
	b.ReportMetric(slices.Min(ratios), "ratio-min")
	b.ReportMetric(slices.Max(ratios), "ratio-max")
	b.ReportMetric(float64(peak)/1e6, "peak-MB")
	b.ReportMetric(0, "ns/op")
}

// writeDailyWalks writes ten years of daily bars for n symbols, and returns the files.
func writeDailyWalks(b *testing.B, dir string, n int) []string {
	b.Helper()
	files := make([]string, n)
	for i := range files {
		name := string([]rune{'A' + rune(i/676), 'A' + rune(i/26%26), 'A' + rune(i%26)})
		files[i] = writeWalk(b, filepath.Join(dir, name+".csv"), uint64(i+1), 2500, 24*time.Hour)
	}
	return files
}

// writeWalk writes n bars of a random walk around 100, on weekdays if they are daily, and returns
// path.
func writeWalk(b *testing.B, path string, seed uint64, n int, length time.Duration) string {
	b.Helper()
	file, err := os.Create(path)
	if err != nil {
		b.Fatal(err)
	}
	// A child's peak memory counts from that of this process, so the file is not built in memory.
	csv, daily, layout := bufio.NewWriter(file), length == 24*time.Hour, time.DateTime
	_, _ = csv.WriteString("Date,Open,High,Low,Close,Volume\n") // Flush returns any error
	if daily {
		layout = time.DateOnly
	}
	random, price := rand.New(rand.NewPCG(seed, 0)), 100.0
	for at := time.Date(2014, 1, 1, 0, 0, 0, 0, time.UTC); n > 0; at = at.Add(length) {
		if daily && (at.Weekday() == time.Saturday || at.Weekday() == time.Sunday) {
			continue
		}
		open := price
		price = max(5, price+random.NormFloat64()*0.5+(100-price)*0.001)
		high, low := max(open, price)+math.Abs(random.NormFloat64()*0.1), min(open, price)-math.Abs(random.NormFloat64()*0.1)
		_, _ = fmt.Fprintf(csv, "%s,%.2f,%.2f,%.2f,%.2f,%d\n", at.Format(layout), open, high, low, price, 1000+random.IntN(89_000))
		n--
	}
	if err := errors.Join(csv.Flush(), file.Close()); err != nil {
		b.Fatal(err)
	}
	return path
}

// backtest runs w in a new process.
func backtest(b *testing.B, w workload) cost {
	b.Helper()
	args := append([]string{"backtest", "--strategy", "sma", "--fee", "0.1%", "--cash", "1000000000", "--output", "json"}, w.Files...)
	if len(w.Fast)*len(w.Slow) == 1 {
		args = append(args, "--params", fmt.Sprintf("{fast: %d, slow: %d, qty: 100}", w.Fast[0], w.Slow[0]))
	} else {
		args = append(args, "--params", "{qty: 100}", "--sweep", "fast="+commas(w.Fast), "--sweep", "slow="+commas(w.Slow))
	}
	cmd, stderr := exec.CommandContext(b.Context(), *executable, args...), &bytes.Buffer{}
	cmd.Stderr = stderr
	out, err := cmd.Output()
	if err != nil {
		b.Fatalf("%v: %s", err, stderr)
	}
	var result struct {
		Fills int
		Runs  []struct{ Fills int }
	}
	if err := json.Unmarshal(out, &result); err != nil {
		b.Fatal(err)
	}
	c := cost{cpu: (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), fills: result.Fills}
	for _, run := range result.Runs {
		c.fills += run.Fills
	}
	if usage, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
		if c.peak = usage.Maxrss; runtime.GOOS != "darwin" { // the others count KiB
			c.peak <<= 10
		}
	}
	return c
}

func commas(values []int) string {
	texts := make([]string, len(values))
	for i, v := range values {
		texts[i] = strconv.Itoa(v)
	}
	return strings.Join(texts, ",")
}

// startVectorbt starts one process for all runs, so that its imports and compilation are not timed.
func startVectorbt(b *testing.B) func(*testing.B, workload) cost {
	b.Helper()
	cmd := exec.Command(*python, "testdata/peer.py")
	cmd.Stderr = os.Stderr
	var out io.Reader
	in, err := cmd.StdinPipe()
	if err == nil {
		out, err = cmd.StdoutPipe()
	}
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		_ = in.Close() // ends the process
		if err := cmd.Wait(); err != nil {
			b.Errorf("vectorbt: %v", err)
		}
	})
	replies := bufio.NewReader(out)
	return func(b *testing.B, w workload) (c cost) {
		b.Helper()
		if err := json.NewEncoder(in).Encode(w); err != nil {
			b.Fatal(err)
		}
		if _, err := fmt.Fscanln(replies, &c.cpu, &c.fills); err != nil {
			b.Fatalf("read vectorbt's reply: %v", err)
		}
		return c
	}
}
