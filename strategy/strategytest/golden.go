package strategytest

import (
	"flag"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/failshut/failshut/strategy"
)

var update = flag.Bool("update", false, "strategytest: write golden journals instead of comparing them")

// Golden compares the log of the strategy's inputs and orders (see [W.Journal]) with a golden file
// and reports the first difference with context. Run the test with -update to rewrite the file.
func (w *W) Golden(file string) {
	w.t.Helper()
	got := w.Journal()
	if *update {
		if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil {
			w.t.Fatalf("strategytest: %v", err)
		}
		if err := os.WriteFile(file, []byte(got), 0o600); err != nil {
			w.t.Fatalf("strategytest: %v", err)
		}
		return
	}
	want, err := os.ReadFile(file) //nolint:gosec // the test's own file
	if err != nil {
		w.t.Errorf("strategytest: %v; run with -update to create the golden file", err)
		return
	}
	w.same("the file "+file, string(want), "this run", got)
}

// Twice checks that the strategy is deterministic by comparing two runs, at GOMAXPROCS 1 and 4. It
// detects dependence on the wall clock, unseeded randomness or map order. It also fails if the
// strategy received no market data.
func (w *W) Twice() {
	w.t.Helper()
	run := func(procs int) strategy.Outcome {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(procs))
		return w.try(w.trial)
	}
	one, four := run(1), run(4)
	w.requireData(one)
	w.same("at GOMAXPROCS 1", text(one), "at 4", text(four))
}

// text returns a run's journal as one string.
func text(o strategy.Outcome) string { return strings.Join(o.Journal, "\n") + "\n" }

// around is how many lines before a difference are shown.
const around = 3

// same compares two journals.
func (w *W) same(aName, a, bName, b string) {
	w.t.Helper()
	if a == b {
		return
	}
	x, y := strings.Split(a, "\n"), strings.Split(b, "\n")
	n := 0
	for n < len(x) && n < len(y) && x[n] == y[n] {
		n++
	}
	at := func(lines []string) string {
		if n < len(lines) {
			return lines[n]
		}
		return "(end of journal)"
	}
	before := strings.Join(x[max(0, n-around):n], "\n    ")
	w.t.Errorf("strategytest: line %d differs, after\n    %s\n%s: %s\n%s: %s", n+1, before, aName, at(x), bName, at(y))
}
