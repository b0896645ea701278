package bench_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var valgrind = flag.String("valgrind", "", "valgrind executable, for BenchmarkOrderInstructions")

// BenchmarkOrderInstructions reports the instructions of one filled order in a backtest: the difference
// between two runs on the same bars, divided by the difference in their fills. The garbage collector
// is off, because one more cycle in either run would change the result by a tenth.
func BenchmarkOrderInstructions(b *testing.B) {
	if *valgrind == "" {
		b.Skip("needs valgrind; run make bench-instructions")
	}
	bars := writeWalk(b, filepath.Join(b.TempDir(), "minutes.csv"), 0, 100_000, time.Minute)
	var perOrder float64
	for b.Loop() {
		many, manyFills := countInstructions(b, bars, "{fast: 10, slow: 30}")
		few, fewFills := countInstructions(b, bars, "{fast: 100, slow: 300}")
		perOrder = (many - few) / (manyFills - fewFills)
	}
	b.ReportMetric(perOrder, "instructions/order")
	b.ReportMetric(0, "ns/op")
}

func countInstructions(b *testing.B, bars, params string) (instructions, fills float64) {
	b.Helper()
	counts := filepath.Join(b.TempDir(), "counts")
	cmd := exec.CommandContext(b.Context(), *valgrind, "--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file="+counts,
		*executable, "backtest", "--strategy", "sma", "--fee", "0.1%", "--output", "json", "--params", params, bars)
	var stderr strings.Builder
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOGC=off", "GOMAXPROCS=1", "GODEBUG=asyncpreemptoff=1"), &stderr
	out, err := cmd.Output()
	if err != nil {
		b.Fatalf("%v: %s", err, &stderr)
	}
	var result struct{ Fills float64 }
	if err := json.Unmarshal(out, &result); err != nil {
		b.Fatal(err)
	}
	text, err := os.ReadFile(counts)
	if err != nil {
		b.Fatal(err)
	}
	_, total, _ := strings.Cut(string(text), "\nsummary:")
	if _, err := fmt.Sscan(total, &instructions); err != nil {
		b.Fatalf("read the summary of %s: %v", counts, err)
	}
	return instructions, result.Fills
}
