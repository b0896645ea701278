package e2e_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/bench"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
)

// An overloaded run reports its rate and refusals. The name is short, because it is part of a
// socket path.
func TestBenchPathOverload(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const offered = 100_000 // 100 ms at a million a second
	path := []string{"bench", "path", "--dir", t.TempDir(), "--runs", "1", "--duration", "100ms", "--rate", "1000000"}
	r := run(append(path, "--output", "json")...)
	var a bench.Answer
	if err := json.Unmarshal([]byte(r.stdout), &a); err != nil || r.code != 0 || a.Median.OrderCounts == nil {
		t.Fatal(r, err)
	}
	row := a.Median
	total := row.Sent
	for _, n := range row.Refusals {
		total += n
	}
	if !row.Overloaded || row.Refusals[strategy.ReasonFull] == 0 || total != offered || row.Achieved >= 1_000_000 || (row.Achieved > 0) != (row.Sent > 0) {
		t.Errorf("%v: want an overloaded run that accounts for %d orders", r, offered)
	}
	r = run(append(path, "--threshold", "refused_percent<=1")...)
	if r.code != int(failshut.ExitVerification) || !strings.Contains(r.stdout, "overloaded: ") || !strings.Contains(r.stdout, "\n"+strategy.ReasonFull+" ") {
		t.Errorf("%v: want exit %d, the sustained rate and a table of refusals", r, failshut.ExitVerification)
	}
}

// TestBenchPathOfOrders runs each form once and short: what it measures is not judged here.
func TestBenchPathOfOrders(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	dir := t.TempDir()
	path := func(more ...string) []string {
		return append([]string{"bench", "path", "--dir", dir, "--runs", "1", "--duration", "200ms", "--orders", "20"}, more...)
	}
	for name, tt := range map[string]struct {
		flags   []string
		mode    string
		systems []string
		targets int
	}{
		"journal": {nil, "journal", []string{"bare fdatasync", "journal"}, 1},
		"horizon": {[]string{"--mode", "horizon"}, "horizon", []string{"bare fdatasync", "horizon"}, 1},
		"cancel":  {[]string{"--cancel"}, "cancel", []string{"nothing broken", "quorum lost", "mailboxes full", "journal dead", "all of it"}, 10},
		"restart": {[]string{"--restart"}, "restart", []string{"restart"}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(path(append(tt.flags, "--output", "json", "--threshold", "p99>=1")...)...)
			if r.code != 0 {
				t.Fatal(r)
			}
			var a bench.Answer
			if err := json.Unmarshal([]byte(r.stdout), &a); err != nil {
				t.Fatal(err)
			}
			if a.Schema != bench.Schema || a.Bench != "path" || a.Mode != tt.mode || len(a.Targets) != tt.targets || len(a.Medians) != len(tt.systems) {
				t.Fatalf("answer = %+v", a)
			}
			for i, row := range a.Medians {
				if row.System != tt.systems[i] || row.P50 == nil || *row.P50 <= 0 || row.Achieved <= 0 {
					t.Errorf("row %d = %+v, want %s with a rate and latencies", i, row, tt.systems[i])
				}
			}
		})
	}
	r := run(path("--restart", "--threshold", "p99<=1")...)
	if r.code != int(failshut.ExitVerification) || !strings.Contains(r.stdout, "TARGET") {
		t.Errorf("%v: want exit %d and a table with what is wanted", r, failshut.ExitVerification)
	}
	for _, wrong := range [][]string{
		{"--mode", "fast"},
		{"--rate", "0"},
		{"--orders", "0"},
		{"--runs", "0"},
		{"--cancel", "--restart"},
		{"--threshold", "speed>=1"},
		{"--loops", "3"},
		{"--replay", "x", "--format", "iex-deep10"},
		{"stray"},
	} {
		if r := run(path(wrong...)...); r.code != int(failshut.ExitUsage) {
			t.Errorf("%v: exit %d, want %d", wrong, r.code, failshut.ExitUsage)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("%v, %v are left in the folder", left, err)
	}
}
