package strategytest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/failshut/failshut/strategy"
)

// childCrashes returns a failure message if a child crashed in a run without injected crashes.
func (w *W) childCrashes(o strategy.Outcome) []string {
	if len(o.ChildCrashes) == 0 || w.setup.AllowChildCrashes {
		return nil
	}
	return []string{fmt.Sprintf("crashes of children: %d, the first of %s; if that is intended, set Setup.AllowChildCrashes",
		len(o.ChildCrashes), o.ChildCrashes[0])}
}

// unmet fails the test because of an expectation, and adds the likely causes.
func (w *W) unmet(format string, args ...any) {
	w.t.Helper()
	w.t.Errorf("strategytest: %s%s", fmt.Sprintf(format, args...), troubles(w.Outcome()))
}

// troubles returns a line for each name of failed calls, and one if the strategy crashed.
func troubles(o strategy.Outcome) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(o.CallErrors)) {
		errs := o.CallErrors[name]
		fmt.Fprintf(&b, "\n%d of %d calls named %q failed, the first with: %v", len(errs), o.Calls[name], name, errs[0])
	}
	if len(o.Ended) > 0 {
		fmt.Fprintf(&b, "\ncrashes of the strategy: %d, the first with reason %s", len(o.Ended), o.Ended[0])
	}
	return b.String()
}
