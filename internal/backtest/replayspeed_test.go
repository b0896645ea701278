package backtest_test

import (
	"runtime"
	"testing"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/recordings"
)

func loadDeep(t testing.TB) *backtest.Recording {
	t.Helper()
	format, err := backtest.FormatOf("iex-deep10")
	if err != nil {
		t.Fatal(err)
	}
	rec, err := backtest.Load(t.Context(), backtest.ReplayConfig{
		Format: format, Files: []string{recordings.Open(t, "iex_deep10_20170425_part1.pcap.gz")},
		Strategy: "cross", Defs: settings(t, "cross", "").Defs,
	})
	if err != nil {
		t.Fatal(err)
	}
	return rec
}

// The count includes setting up the recording's 7,799 symbols, and one Context for each handler
// call, which only test builds allocate.
func TestReplayAllocatesAtMostOncePerTwoMessages(t *testing.T) {
	rec := loadDeep(t)
	run, err := rec.Ready(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.GC() // drops the instruments that loading interned
	runtime.ReadMemStats(&before)
	if err := run.Play(t.Context()); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	summary, err := run.End(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if each := float64(after.Mallocs-before.Mallocs) / float64(summary.Messages); each > 0.5 || summary.Fills == 0 {
		t.Errorf("%.2f allocations a message and %d fills, want at most 0.5 and some fills", each, summary.Fills)
	}
}

// BenchmarkReplay is "failshut bench path --replay" for profiling.
func BenchmarkReplay(b *testing.B) {
	rec := loadDeep(b)
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		run, err := rec.Ready(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
		if err := run.Play(b.Context()); err != nil {
			b.Fatal(err)
		}
		b.StopTimer()
		if _, err := run.End(b.Context()); err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
	}
	b.ReportMetric(float64(rec.Report().Messages)*float64(b.N)/b.Elapsed().Seconds(), "msg/s")
}
