package strategytest

import (
	"slices"
	"strings"

	"github.com/failshut/failshut/strategy"
)

// These checks fail tests that would otherwise pass without exercising the strategy.

// requireRun fails a test that never ran the strategy.
func (w *W) requireRun() {
	if !w.ran && !w.t.Failed() && !w.t.Skipped() {
		w.t.Errorf("strategytest: the test never ran strategy %s; add an assertion", w.trial.Def.Name())
	}
}

// requireData fails the test if the strategy handles quotes or trades but received none. Strategies
// with OnBook are exempt, because books are too large to be logged in the journal.
func (w *W) requireData(o strategy.Outcome) {
	w.t.Helper()
	needs := strategy.NeedsOf(w.trial.Def.Fresh())
	if listens := needs.Quotes || needs.Trades; !listens || needs.Depths || slices.ContainsFunc(o.Journal, isData) {
		return
	}
	w.t.Errorf("strategytest: %s received no market data that it has a handler for; add quotes or trades to the feed", w.trial.Def.Name())
}

// isData reports whether a journal line is a quote or a trade.
func isData(line string) bool {
	return strings.HasPrefix(line, "quote ") || strings.HasPrefix(line, "trade ")
}
