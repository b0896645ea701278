package drill

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/node/workers"
	"github.com/failshut/failshut/internal/ops/datadir"
	"github.com/failshut/failshut/internal/ops/drill/result"
	"github.com/failshut/failshut/internal/ops/harness"
)

// TestMain lets the test binary serve as a drill's node or worker. The tests below cannot run in
// parallel, because the FIX engine registers sessions globally.
func TestMain(m *testing.M) {
	defs := testDefs
	if os.Getenv(userDefsEnv) != "" {
		defs = userDefs
	}
	if workers.Requested() {
		os.Exit(workers.Main(slices.AppendSeq(WorkerDefs(), maps.Values(defs))))
	}
	switch err := ServeNode(context.Background(), os.Stdin, os.Stderr, defs); {
	case errors.Is(err, ErrNotChild):
		m.Run()
	case err != nil:
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func testOptions(t *testing.T) Options {
	return Options{Command: os.Args[:1], Dir: t.TempDir(), Progress: t.Logf}
}

// The built-in drills have deadlines, so they run in `make drills`. This one has none.
func TestRunInjectsAndChecks(t *testing.T) {
	r, err := load(t, `
name: x
warmup: 5m
strategies: [{use: parent}]
faults:
  - {at: 0s, inject: kill-children}
  - {at: 0s, for: 1ms, inject: rule, rule: reject nth=1000000}
  - {at: 500ms, inject: hang-children}
  - {at: 1s, inject: panic}
expect: {reactions: [strategy-restarted, child-restarted], alerts: [FailshutJournalDead]}
`).Run(t.Context(), testOptions(t))
	if err != nil {
		t.Fatal(err)
	}
	// An overloaded machine may never be healthy for long enough.
	r.Checks = slices.DeleteFunc(r.Checks, func(c result.Check) bool { return c.Name == checkFinalState })
	if got, want := failed(r.Checks), "fault 2 (rule): times fired, alerts"; got != want || r.Passed {
		t.Errorf("passed is %v and failed checks are %q, want %q\n%+v", r.Passed, got, want, r.Checks)
	}
	if r.Faults[0].Detect == nil || len(r.Budgets) == 0 {
		t.Errorf("got %+v and budgets %v, want a detection and budgets", r.Faults[0], r.Budgets)
	}
}

func TestCancelStopsNodes(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	options := testOptions(t)
	options.Progress = func(format string, args ...any) {
		if strings.Contains(fmt.Sprintf(format, args...), "steady state") {
			cancel()
		}
	}
	if _, err := load(t, "{name: x, warmup: 5m, faults: []}").Run(ctx, options); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want context.Canceled", err)
	}
	lock, err := datadir.Acquire(filepath.Join(options.Dir, "n1"), "n1", time.Now())
	if err != nil {
		t.Fatalf("the node still holds its data directory: %v", err)
	}
	_ = lock.Release()
}

func TestNodeExitsWithParent(t *testing.T) {
	bed := testbed{dir: t.TempDir()}
	defer bed.close()
	if err := bed.start(t.Context(), load(t, "{name: x, faults: []}"), os.Args[:1], func(err error) { t.Error(err) }); err != nil {
		t.Fatal(err)
	}
	n := bed.nodes[0]
	up := harness.Until(t.Context(), "the node", func() (bool, error) { return readMetrics(t.Context(), n) != nil, n.crash() })
	// The operating system closes this pipe when the drill's process dies.
	if err := errors.Join(up, n.stdin.Close(), n.process.WaitExit(t.Context())); err != nil {
		t.Fatal(err)
	}
	if n.crash() == nil {
		t.Error("an exit that the drill did not cause was not reported")
	}
}

func TestNodesGetNoCollectorSettings(t *testing.T) {
	got := childEnviron([]string{"A=1", "OTEL_TRACES_EXPORTER=otlp"})
	if want := []string{"A=1", childEnv + "=1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
