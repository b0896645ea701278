package e2e_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestOwnerBenchmarkConfig is the row "config" of TestOwnerBenchmark.
func TestOwnerBenchmarkConfig(t *testing.T) {
	if *ownerRounds == 0 || !slices.Contains(strings.Split(*ownerRows, ","), "config") {
		t.Skip("run make bench-owner")
	}
	b, cancels := openOwnerBench(t, "config", 0), 1000
	b.sample("longest pause during a rolling config change", func(string) time.Duration {
		cancels++
		return b.timeRollingChange(cancels)
	})
	b.judge()
}

var cancelRate = regexp.MustCompile(`cancels: \d+`)

// timeRollingChange restarts each node with another rate.cancels, and returns the longest time
// without an order. After two restarts, the account is on the only node with the old value, and
// must leave by itself.
func (b *ownerBench) timeRollingChange(cancels int) (longest time.Duration) {
	last := b.beginFault()
	for _, id := range []string{"n1", "n2", "n3"} {
		text, err := os.ReadFile(b.path(id + ".yaml"))
		b.must(err)
		b.must(os.WriteFile(b.path(id+".yaml"), cancelRate.ReplaceAll(text, fmt.Append(nil, "cancels: ", cancels)), 0o600))
		if got := b.command(id, "node", "drain", "--keep-quorum", "--timeout", "25s", "--reason", "a test"); got.code != 0 {
			b.t.Fatalf("drain %s: %v", id, got)
		}
		b.must(b.nodes[id].Process.Signal(syscall.SIGTERM))
		b.nodes[id].end(b.t)
		b.restart(id)
		b.settle()
	}
	b.must(b.ledger.read())
	for _, e := range b.ledger.events {
		if e.kind == orderEvent && e.at.After(last) {
			longest = max(longest, e.at.Sub(last))
			last = e.at
		}
	}
	return longest
}
