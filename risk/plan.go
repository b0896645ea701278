package risk

import "github.com/failshut/failshut/market"

// plan indexes the ledger cells that an account uses. There can be tens of thousands, and every
// grant rebuilds the gate's bounds, so they are addressed by index instead of by key.
type plan struct {
	leaves   int
	keys     []row
	at       [][15]int32 // indexes into keys per leaf: 3 scopes × 3 notional measures, then 3 scopes × 2 quantities
	groups   []int32     // index of the first of three keys for each multi-instrument scope
	books    []int32     // index of the first of two keys for each single-instrument scope
	groupsOf [][3]int32  // indexes into groups per leaf
	booksOf  [][3]int32

	use   []market.Notional
	want  []market.Notional
	idle  []int64 // when each cell began to have surplus capacity; 0 if it has none
	due   int64   // when surplus is next due to be returned; 0 if never
	turn  uint64  // Gate.turn when use was computed
	fresh bool

	of     *ledger           // the ledger that the fields below were read from
	cells  []*cell           // nil for cells that do not exist yet
	seen   int               // shards.made at the last lookup
	copied uint64            // shards.copied at the last lookup
	limits []market.Notional // limits of the cells that do not exist yet
	since  uint64            // ledger.limitsAt at the last lookup
}

// layout returns an account's plan for the leaves given.
func (h *Holder) layout(name market.Account, leaves []*leaf) *plan {
	p := h.plans[name]
	if p == nil || p.leaves != len(leaves) {
		p = newPlan(leaves)
		h.plans[name] = p
	}
	return p
}

// planOf returns an account's plan with current usage, or false if it could not read the gate
// consistently.
func (h *Holder) planOf(name market.Account) (*plan, []leafSnapshot, bool) {
	all, leaves, ok := h.engine.gates[name].snapshotLeaves()
	if !ok {
		return nil, nil, false
	}
	p := h.layout(name, leaves)
	p.sum(all)
	return p, all, true
}

func newPlan(leaves []*leaf) *plan {
	n := len(leaves)
	p := &plan{leaves: n, at: make([][15]int32, n), groupsOf: make([][3]int32, n), booksOf: make([][3]int32, n)}
	p.keys = make([]row, 0, 2*n+n/4) // two for each leaf, and room for the scopes they share
	groups, books := map[Scope]int32{}, make(map[Scope]int32, n)
	for i, l := range leaves {
		for j, k := range l.scopes[:3] {
			n := p.place(groups, &p.groups, k, requiredGroup)
			p.groupsOf[i][j] = n
			for m := range int32(3) {
				p.at[i][3*j+int(m)] = p.groups[n] + m
			}
		}
		for j, k := range l.scopes[3:] {
			n := p.place(books, &p.books, k, requiredInstrument)
			p.booksOf[i][j] = n
			p.at[i][9+2*j], p.at[i][10+2*j] = p.books[n], p.books[n]+1
		}
	}
	p.use = make([]market.Notional, len(p.keys))
	p.want = make([]market.Notional, len(p.keys))
	p.idle = make([]int64, len(p.keys))
	return p
}

// place returns a scope's index, adding its keys if it is new.
func (p *plan) place(index map[Scope]int32, firsts *[]int32, k Scope, ms []Measure) int32 {
	if n, ok := index[k]; ok {
		return n
	}
	n := int32(len(*firsts))
	index[k] = n
	*firsts = append(*firsts, int32(len(p.keys)))
	for _, m := range ms {
		p.keys = append(p.keys, row{k, m})
	}
	return n
}

// resolve refreshes the cached cells and limits if the ledger has changed them.
func (p *plan) resolve(l *ledger) {
	if p.of != l {
		p.of, p.cells, p.limits = l, make([]*cell, len(p.keys)), make([]market.Notional, len(p.keys))
		p.seen, p.since = -1, l.limitsAt-1
	}
	news := p.seen != l.scopes.made || p.since != l.limitsAt
	if !news && p.copied == l.scopes.copied {
		return
	}
	var limits *limitCache
	if p.since != l.limitsAt {
		limits = newLimitCache(l.table)
	}
	for i, key := range p.keys {
		if p.cells[i] != nil {
			p.cells[i] = p.cells[i].now()
			continue
		}
		if !news {
			continue
		}
		if p.cells[i] = l.scopes.cell(key); p.cells[i] == nil && limits != nil {
			p.limits[i], _ = limits.value(key.scope, key.measure)
		}
	}
	p.seen, p.copied, p.since = l.scopes.made, l.scopes.copied, l.limitsAt
}

// over reports whether one of the six scopes of a leaf is charged above its limit.
func (p *plan) over(leaf, scope int) bool {
	first, n := int32(0), int32(2)
	if scope < 3 {
		first, n = p.groups[p.groupsOf[leaf][scope]], 3
	} else {
		first = p.books[p.booksOf[leaf][scope-3]]
	}
	for _, c := range p.cells[first : first+n] {
		if c != nil && c.over {
			return true
		}
	}
	return false
}

// sum computes the usage of every cell, saturating on overflow.
func (p *plan) sum(all []leafSnapshot) {
	clear(p.use)
	for i, s := range all {
		at := &p.at[i]
		gross := plus(s.long, s.short)
		for j := 0; j < 9; j += 3 {
			p.add(at[j], s.long)
			p.add(at[j+1], s.short)
			p.add(at[j+2], gross)
		}
		long, short := plus(amount(s.pos), amount(s.buys)), minusSigned(amount(s.sells), amount(s.pos))
		for j := 9; j < 15; j += 2 {
			p.add(at[j], long)
			p.add(at[j+1], short)
		}
	}
}

func (p *plan) add(at int32, n market.Notional) {
	if !n.IsZero() {
		p.use[at] = plus(p.use[at], n)
	}
}

// plus returns a + b, or the maximum amount on overflow.
func plus(a, b market.Notional) market.Notional {
	if s, err := a.Add(b); err == nil {
		return s
	}
	return market.MaxNotional()
}

func minusSigned(a, b market.Notional) market.Notional {
	if s, err := a.Sub(b); err == nil {
		return s
	}
	return market.MaxNotional()
}

// positions returns each cell's exposure from positions alone, which is the amount to post to the
// ledger.
func (p *plan) positions(all []leafSnapshot) []market.Notional {
	posted := make([]market.Notional, len(p.keys))
	add := func(at int32, n market.Notional) {
		if !n.IsZero() {
			posted[at] = plus(posted[at], n)
		}
	}
	for i, s := range all {
		at := &p.at[i]
		for j := 0; j < 9; j += 3 {
			add(at[j], s.longCost)
			add(at[j+1], s.shortCost)
			add(at[j+2], plus(s.longCost, s.shortCost))
		}
		for j := 9; j < 15; j += 2 {
			add(at[j], amount(s.pos))
			add(at[j+1], minusSigned(market.Notional{}, amount(s.pos)))
		}
	}
	return posted
}
