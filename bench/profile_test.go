package bench_test

import (
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/sma"
)

// BenchmarkReleaseProfile runs the workloads that release builds are optimized for: backtests, live orders
// and mailboxes. `make profile` records its CPU profile.
func BenchmarkReleaseProfile(b *testing.B) {
	dir := b.TempDir()
	backtest := []string{"backtest", "--strategy", "sma", "--params", "{qty: 100}", "--fee", "0.1%", "--output", "json"}
	minutes := []string{writeWalk(b, filepath.Join(dir, "minutes.csv"), 0, 1_000_000, time.Minute)}
	workloads := [][]string{
		slices.Concat(backtest, minutes),
		slices.Concat(backtest, minutes, strings.Fields("--sweep fast=5,20 --sweep slow=30,100")),
		slices.Concat(backtest, writeDailyWalks(b, dir, 1000)),
		append(strings.Fields("bench path --mode journal --rate 5000 --duration 5s --runs 1 --dir"), dir),
		strings.Fields("bench mailbox --mode throughput --duration 200ms --warmup 0s --runs 1"),
		strings.Fields("bench mailbox --mode pingpong --duration 200ms --warmup 0s --runs 1"),
	}
	app := failshut.App{Strategies: []strategy.Def{failshut.Strategy("sma", sma.New)}}
	for b.Loop() {
		for _, args := range workloads {
			var stderr strings.Builder
			if status := app.Run(args, io.Discard, &stderr); status != 0 {
				b.Fatalf("%s: exit status %d: %s", args[:2], status, &stderr)
			}
		}
	}
}
