package risk

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// LimitRow is a limit with its audit details and current usage.
type LimitRow struct {
	Limit
	By, Reason string
	At         market.Timestamp // when the limit was set
	Revision   uint64           // ledger revision that set it
	Expires    market.Timestamp // when it reverts to its previous value; 0 for never
	Charges    []Charge         // usage in each scope that the row applies to; exposure limits only
}

// Charge shows how one risk limit is divided up. Granted is the amount allocated to accounts, and
// Posted is the amount used by positions. Orphan is the amount still reserved for a node that lost
// an account in a failover, until that account is reconciled. Free is the remainder and is never
// negative.
type Charge struct {
	Scope                         Scope
	Granted, Posted, Orphan, Free market.Notional
}

// LimitTable is a snapshot of all risk limits at one index of the replicated log.
type LimitTable struct {
	Revision, Term, Index uint64
	Rows                  []LimitRow // sorted by scope, then measure
}

// Limits returns the risk limits in this node's copy of the replicated state, which may lag behind
// the leader's. It is safe for concurrent use and locks only to take a copy-on-write snapshot.
func (e *Engine) Limits() LimitTable {
	m := e.machine
	m.mu.Lock()
	out, scopes := LimitTable{Revision: m.ledger.revision, Term: m.ledger.term, Index: m.ledger.index}, m.ledger.scopes.share()
	m.mu.Unlock()
	charges := scopes.charges()
	for x := range scopes.limits() {
		out.Rows = append(out.Rows, LimitRow{
			Limit: Limit{x.key.scope, x.key.measure, x.value}, By: x.by, Reason: x.reason, At: market.Timestamp(x.at), Revision: x.revision, Expires: market.Timestamp(x.expires),
			Charges: charges[x.key],
		})
	}
	slices.SortFunc(out.Rows, func(a, b LimitRow) int { return row{a.Scope, a.Measure}.compare(row{b.Scope, b.Measure}) })
	return out
}

// charges returns the usage of each limit row, sorted by scope.
func (s *shards) charges() map[row][]Charge {
	table := limitTable{}
	for x := range s.limits() {
		table[x.key] = x.value
	}
	out := map[row][]Charge{}
	for c := range s.cells() {
		_, holds, set := table.resolve(c.key.scope, c.key.measure)
		if !set || len(c.claims) == 0 {
			continue
		}
		sum := Charge{Scope: c.key.scope, Free: c.free().Max(market.Notional{})}
		for _, p := range c.claims {
			sum.Granted, sum.Posted, sum.Orphan = plus(sum.Granted, p.granted), plus(sum.Posted, p.posted), plus(sum.Orphan, p.orphan)
		}
		of := row{holds, c.key.measure}
		out[of] = append(out[of], sum)
	}
	for _, list := range out {
		slices.SortFunc(list, func(a, b Charge) int { return a.Scope.compare(b.Scope) })
	}
	return out
}

func (r row) compare(o row) int {
	if c := r.scope.compare(o.scope); c != 0 {
		return c
	}
	return int(r.measure) - int(o.measure)
}

// Loosens compares the proposed limit l with the table. It returns the current value, whether the
// table has that limit at all, and whether l would raise the limit or add a new one.
func (t LimitTable) Loosens(l Limit) (old market.Notional, had, loosens bool) {
	for _, r := range t.Rows {
		if r.Scope == l.Scope && r.Measure == l.Measure {
			return r.Value, true, l.Value.Cmp(r.Value) > 0
		}
	}
	return market.Notional{}, false, true
}
