package main

// ofTheLedger are defects of what is granted, and of what persons may change.
var ofTheLedger = []mutant{
	{
		id: "M4", what: "a Sync that the log brings twice moves capacity twice",
		file: "risk/applylimits.go", judges: byRisk,
		old: `	if c.seq == n.seq {
		return n.last
	}
	if c.seq != n.seq+1 {`,
		new: `	if c.seq != n.seq && c.seq != n.seq+1 {`,
	},
	{
		id: "M5", what: "an account is reconciled while a former life may still send",
		file: "risk/apply.go", judges: byRisk,
		old: `case a.fenced < uint64(len(a.orphans)):`,
		new: `case a.fenced > uint64(len(a.orphans)):`,
	},
	{
		id: "M6", what: "facts that were read before the fence are believed",
		file: "risk/apply.go", judges: byRisk,
		old: `case c.reference == "" || c.reference != a.reference || c.fenceIndex != a.fenceIndex:`,
		new: `case c.reference == "":`,
	},
	{
		id: "M15", what: "what an execution gives back is free for others, and the holder keeps it as well",
		file: "risk/applylimits.go", judges: byRisk,
		old: `p.posted, p.granted = posted, left.Max(market.Notional{})`,
		new: `p.posted, p.granted = posted, left.Min(p.granted).Max(market.Notional{})`,
	},
	{
		id: "M18", what: "orders of a former life that still work are charged to nobody",
		file: "risk/apply.go", judges: byRisk,
		old: `grant.Max(f.granted).Max(minus(market.Notional{}, f.posted))`,
		new: `grant.Max(minus(market.Notional{}, f.posted))`,
	},
	{
		id: "M22", what: "a limit that is not set is no limit",
		file: "risk/limits.go", judges: byRisk,
		old: `	if found < 0 {
		return market.Notional{}, Scope{}, false`,
		new: `	if found < 0 {
		return market.MaxNotional(), Scope{}, true`,
	},
	{
		id: "M23", what: "a reset of one latch clears all of them",
		file: "risk/applylimits.go", judges: byRisk,
		old: `l.latches = slices.Delete(l.latches, at, at+1)`,
		new: `l.latches = slices.Delete(l.latches, min(at, 0), len(l.latches))`,
	},
	{
		id: "M25", what: "the ledger goes through scopes in the order of a map, so replicas differ",
		file: "risk/applylimits.go", judges: byRisk,
		old: `	for _, k := range sortedScopes(l.phases) {
		p := l.phases[k]`,
		new: `	for k := range l.phases {
		p := l.phases[k]`,
	},
	{
		id: "X1", what: "what a life leaves that is over is free at once, without a fence",
		file: "risk/apply.go", judges: byRisk,
		old: `p.orphan, p.granted = sum, market.Notional{}`,
		new: `p.orphan, p.granted = sum.Min(market.Notional{}), market.Notional{}`,
	},
	{
		id: "X2", what: "a limit that was loosened for a time stays so",
		file: "risk/applylimits.go", judges: byRisk,
		old: `		l.table[x.key] = x.before
`,
		new: `		l.table[x.key] = x.value
`,
	},
	{
		id: "X3", what: "one person who asks twice is two persons",
		file: "risk/secondperson.go", judges: byRisk,
		old: `if w.who == l.person {`,
		new: `if w.who == "" {`,
	},
	{
		id: "X4", what: "a limit that was cut is cut for nobody who was granted more",
		file: "risk/applylimits.go", judges: byRisk,
		old: `	l.table[key] = c.limit.Value
	l.resolve(key.mayHoldFor)`,
		new: `	l.table[key] = c.limit.Value`,
	},
	{
		id: "X5", what: "a journal that was put back to an earlier copy trades on under names that were given before",
		file: "risk/apply.go", judges: byRisk,
		old: `(g.node != c.node || c.epoch <= g.epoch)`,
		new: `g.node != c.node`,
	},
	{
		id: "X6", what: "an account opens with a difference to its venue that nobody has signed for",
		file: "risk/apply.go", judges: byRisk,
		old: `case len(c.differences) > 0 && c.signedBy == "":`,
		new: `case len(c.differences) > 16 && c.signedBy == "":`,
	},
	{
		id: "X26", what: "capacity that a holder returns is free for others, and stays granted to it",
		file: "risk/applylimits.go", judges: byRisk,
		old: `p.granted = minus(p.granted, m.amount)`,
		new: `cell.limit = plus(cell.limit, m.amount)`,
	},
	{
		id: "X27", what: "a node is given up as silent though it has spoken since",
		file: "risk/owners.go", judges: byRisk,
		old: `case n.seq != c.seq:`,
		new: `case n.seq < c.seq:`,
	},
	{
		id: "X28", what: "a replica whose state differs from the leader's goes on",
		file: "risk/digests.go", judges: byRisk,
		old: `string(own.sum[:]) != c.sum {`,
		new: `len(own.sum) != len(c.sum) {`,
	},
	{
		id: "X40", what: "a snapshot that is being written has some of what came after it",
		file: "risk/shards.go", judges: byRisk,
		old: `c.turn, c.claims = s.turn, slices.Clone(old.claims)`,
		new: `c.turn = s.turn`,
	},
	{
		id: "X41", what: "after a snapshot gates go on by the limits that there were",
		file: "risk/plan.go", judges: byRisk,
		old: `p.cells[i] = p.cells[i].now()`,
		new: `_ = p.cells[i].now()`,
	},
}
