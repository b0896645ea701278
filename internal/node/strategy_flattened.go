package node

import (
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/orders"
)

// withFlattened returns entries with a commit.Flattened key for each instrument in which a flatten has an
// unacknowledged fill. No handler receives such a fill, and the run's first commit acknowledges it.
func withFlattened(entries commit.Entries, accounts []accountEvents) commit.Entries {
	keys := map[string]bool{}
	for _, a := range accounts {
		for n := range a.Unhandled {
			if e := &a.Unhandled[n]; e.Kind == orders.EventFill && Flattens(e.Cause) {
				keys[commit.Flattened+e.Instrument.String()] = true
			}
		}
	}
	entries = slices.Clone(entries)
	for key := range keys {
		entries = append(entries, commit.Entry{Key: key, Value: []byte{1}})
	}
	slices.SortFunc(entries, func(a, b commit.Entry) int { return strings.Compare(a.Key, b.Key) })
	return entries
}
