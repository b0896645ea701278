package risk

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// CodeRemoved means that a position belongs to a strategy or an instrument that the configuration
// no longer has.
const CodeRemoved Code = "REMOVED"

// AllowOnlyExits makes the given scopes of account a REDUCE_ONLY in this process, in place of those
// of the previous call. It takes effect at once. It is runtime plumbing, and safe for concurrent
// use.
func (e *Engine) AllowOnlyExits(a market.Account, scopes map[Scope]bool) {
	g := e.gates[a]
	var next *[]*Scope
	if covering := heldLeaves(scopes, (*g.leaves.Load())[:len(g.entitled)]); covering != nil {
		next = &covering
	}
	before := g.exitsOnly.Swap(next)
	if before != next && (before == nil || next == nil || !slices.Equal(*before, *next)) {
		e.narrowed.Add(1)
	}
}

// restricts reports whether the orders of some leaves may only reduce positions.
func (g *Gate) restricts(v *view) bool { return v.restricts() || g.exitsOnly.Load() != nil }

// restrictionOver returns a restriction whose scope includes all of k, or nil. g may be nil.
func (g *Gate) restrictionOver(k Scope) (*Scope, Code) {
	v := g.restrictedView()
	if v == nil {
		return nil, ""
	}
	for _, l := range *g.leaves.Load() {
		if int(l.at) >= len(v.places) {
			break
		}
		named := k
		if full := l.instrument.String(); k.Instrument == symbolOf(full) {
			named.Instrument = full
		}
		if at, code := g.restriction(v, l); at != nil && at.Covers(named) {
			return at, code
		}
	}
	return nil, ""
}

// restriction is view.restriction with the scopes of AllowOnlyExits.
func (g *Gate) restriction(v *view, l *leaf) (*Scope, Code) {
	if covering := g.exitsOnly.Load(); covering != nil && int(l.at) < len(*covering) && (*covering)[l.at] != nil {
		return (*covering)[l.at], CodeRemoved
	}
	return v.restriction(l)
}
