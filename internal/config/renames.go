package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/risk"
)

// A renamed strategy keeps the name under which it was first stored: in the journal, in the risk
// state and in the comparison of the members' files. Nothing has to be moved, so a node with the
// old file or of an older release can take over at any time.

// checkRenames rejects the uses of renamed_from that would give one position to two strategies.
func (d *decoder) checkRenames(n *Node, known declared) {
	distinct(d, n.Strategies, "strategies", ".renamed_from", func(s Strategy) string { return s.RenamedFrom })
	for i, s := range n.Strategies {
		switch path := fmt.Sprintf("strategies[%d].renamed_from", i); {
		case s.RenamedFrom == "":
		case !isStrategyName(s.RenamedFrom):
			d.errorf(path, "%s is %q, want the earlier name of the strategy", path, s.RenamedFrom)
		case slices.Contains(known.strategies, s.RenamedFrom):
			d.errorf(path, "%s is %q, but the file still has a strategy of that name; keep only the new name",
				path, s.RenamedFrom)
		}
	}
}

func isStrategyName(name string) bool {
	k, err := risk.ParseScope("a/"+name+"/*", false)
	return err == nil && k.Strategy == name && name != risk.All
}

// WithStoredNames returns a copy of f in which each strategy has the name that storedAs gives it,
// also in entitlements and limits. The second result maps each such name that differs to the
// file's. Check the copy's Err.
func (f *File) WithStoredNames(storedAs func(Strategy) string) (*File, map[string]string) {
	out, n := *f, *f.Node
	d := &decoder{lines: f.source.lines, positions: f.source.positions, kind: f.Kind}
	stored, aliases, taken := map[string]string{}, map[string]string{}, map[string]string{}
	n.Strategies = slices.Clone(n.Strategies)
	for i := range n.Strategies {
		s := &n.Strategies[i]
		name := storedAs(*s)
		if other, twice := taken[name]; twice {
			d.errorf(fmt.Sprintf("strategies[%d]", i), "strategies %s and %s are both stored as %s, because one was "+
				"renamed; give the new strategy a name that has not been used", other, s.Name, name)
		}
		taken[name] = s.Name
		stored[s.Name] = name
		if name != s.Name {
			aliases[name] = s.Name
		}
		s.Name = name
		s.RenamedFrom = ""
	}
	n.Risk.renameStrategies(stored)
	out.Node = &n
	out.Mistakes = d.errs
	return &out, aliases
}

// renameStrategies replaces the lists of r that name strategies with changed copies.
func (r *Risk) renameStrategies(to map[string]string) {
	rename := func(name string) string {
		if other, found := to[name]; found {
			return other
		}
		return name
	}
	r.Controls.Entitlements = slices.Clone(r.Controls.Entitlements)
	for i := range r.Controls.Entitlements {
		e := &r.Controls.Entitlements[i]
		e.Strategies = namesOf(e.Strategies, rename)
	}
	r.Limits = slices.Clone(r.Limits)
	for i := range r.Limits {
		if parts := strings.Split(r.Limits[i].Scope, "/"); len(parts) > 1 {
			parts[1] = rename(parts[1])
			r.Limits[i].Scope = strings.Join(parts, "/")
		}
	}
}
