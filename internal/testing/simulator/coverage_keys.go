package simulator

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/failshut/failshut/internal/config"
)

// keyCount counts the runs that changed a key, or that had a form of deploy.
type keyCount struct {
	deployed int
	held     int // a step met a position
	strict   int // and that step passed the strict checks
	refused  int // the strict check refused a harmful value
}

// keyCoverage counts what the deploys of several runs have changed. The zero value is empty.
type keyCoverage struct{ keys, forms map[string]keyCount }

func count(in map[string]keyCount, name string, one keyCount) {
	c := in[name]
	in[name] = keyCount{c.deployed + one.deployed, c.held + one.held, c.strict + one.strict, c.refused + one.refused}
}

func (c *keyCoverage) add(r *Record) {
	if len(r.Steps) == 0 {
		return
	}
	if c.keys == nil {
		c.keys = map[string]keyCount{}
		c.forms = map[string]keyCount{}
	}
	one := keyCount{deployed: 1}
	for _, s := range r.Steps {
		// The correction of a value changes none of the other keys.
		corrects := r.Deploy.Course == Corrected && s.To == intended && s.Member == r.Steps[0].Member
		if !corrects && slices.ContainsFunc(r.symbols(), func(symbol int) bool { return r.Books[symbol].holds(s.At) }) {
			one.held = 1
			if r.promises(s) {
				one.strict = 1
			}
		}
	}
	for _, form := range r.deployForms() {
		count(c.forms, form+map[bool]string{false: ", one node", true: ", three nodes"}[r.clustered()], one)
	}
	byKind := slices.DeleteFunc(slices.Clone(edits), func(e edit) bool { return !r.has(e.by) })
	for _, e := range append(byKind, r.edits()...) {
		for _, k := range e.covers() {
			if !e.harmful {
				count(c.keys, k.Path, one)
			} else if r.Steps[0].Refused[e.set] {
				count(c.keys, k.Path, keyCount{refused: 1})
			}
		}
	}
}

// missed returns the keys that have a value in the table, with which no run has deployed or been refused.
func (c *keyCoverage) missed() (paths []string) {
	for _, e := range edits {
		for _, k := range e.covers() {
			if n := c.keys[k.Path]; e.excuse == "" && n.deployed == 0 && (!e.harmful || n.refused == 0) {
				paths = append(paths, k.Path)
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// String returns the counts as a table, and then the keys that can affect trading and were not changed.
func (c *keyCoverage) String() string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	row := func(name string, n keyCount) { // a strings.Builder cannot fail
		_, _ = fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\n", name, n.deployed, n.held, n.strict, n.refused)
	}
	_, _ = fmt.Fprint(w, "deploys and their keys\tdeployed\twith a position\tand strict\tharmful value refused\n")
	for _, form := range slices.Sorted(maps.Keys(c.forms)) {
		row(form, c.forms[form])
	}
	var refused []string
	for _, k := range config.Keys() {
		if n, met := c.keys[k.Path]; n.deployed > 0 {
			row(k.Path, n)
		} else if met {
			refused = append(refused, k.Path)
		}
	}
	_ = w.Flush()
	fmt.Fprintf(&text, "%d keys were changed. These can affect trading, and were not:\n", len(c.keys)-len(refused))
	list := func(why string, n int, paths string) { fmt.Fprintf(&text, "  %s (%d): %s\n", why, n, paths) }
	missed := c.missed()
	list("missed by these seeds", len(missed), strings.Join(missed, " "))
	list("only refused by the strict check", len(refused), strings.Join(refused, " "))
	fmt.Fprintf(&text, "%d more need real processes, and are tested in test/e2e/deploykeys_test.go:\n", len(ExcusedKeys()))
	for _, e := range edits {
		if e.needsProcesses() {
			list(e.excuse, len(e.covers()), e.keys)
		}
	}
	return text.String()
}
