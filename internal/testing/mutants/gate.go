package main

// ofTheGate lists defects in order checks and exposure accounting.
var ofTheGate = []mutant{
	{
		id: "M10", what: "a busted fill stays in the position",
		file: "risk/gate_hold.go", judges: byRisk,
		old: `if e.Qty == 0 && e.Was == 0 && e.Fee.IsZero() || !e.Side.Valid() {`,
		new: `if e.Qty < 0 || e.Qty == 0 && e.Was == 0 && e.Fee.IsZero() || !e.Side.Valid() {`,
	},
	{
		id: "M16", what: "an account keeps using capacity that is being returned",
		file: "risk/holder_refresh.go", judges: byRisk,
		old: `allow := minusSigned(plus(own.granted, own.posted), p.back[at]).Min(c.limit)`,
		new: `allow := plus(own.granted, own.posted).Min(c.limit)`,
	},
	{
		id: "M17", what: "returned capacity is reused while the outcome of the return is unknown",
		file: "risk/holder_propose.go", judges: byRisk,
		old: `	delete(h.busy, m.key)
	done := h.waiting[m.key]
	delete(h.waiting, m.key)
	a, known`,
		new: `	delete(h.busy, m.key)
	if m.key == "sync" && m.err != nil {
		h.engine.machine.sent.returns = nil
		clear(h.seen.views)
	}
	done := h.waiting[m.key]
	delete(h.waiting, m.key)
	a, known`,
	},
	{
		id: "M20", what: "a pending replace is charged for its new terms only",
		file: "risk/gate_reserve.go", judges: byRisk,
		old: `left, after := max(s.leaves, in.Qty-in.Amends.Done), *l.side(in.Side)`,
		new: `left, after := in.Qty-in.Amends.Done, *l.side(in.Side)`,
	},
	{
		id: "M21", what: "a sell is charged at its limit, though it may fill above",
		file: "risk/gate.go", judges: byRisk,
		old: `if in.Side == market.Sell || in.Type != market.Limit {`,
		new: `if in.Type != market.Limit {`,
	},
	{
		id: "M26", what: "a permit is not revalidated when the order is sent",
		file: "risk/permit.go", judges: byRisk,
		old: `	if err := p.test(now); err != nil {
		return err
	}
	if !p.gate`,
		new: `	if p.gate == nil {
		return ErrNoPermit
	}
	if !p.gate`,
	},
	{
		id: "X11", what: "REDUCE_ONLY admits what widens a position, and refuses what reduces it",
		file: "risk/gate.go", judges: byRisk,
		old: `(mode == ReduceOnly || in.ReduceOnly) && !l.reduces(in.Side, after.qty)`,
		new: `(mode == ReduceOnly || in.ReduceOnly) && l.reduces(in.Side, after.qty)`,
	},
	{
		id: "X12", what: "two sells both count as reducing the same long position",
		file: "risk/gate_exposure.go", judges: byRisk,
		old: `return live-b.side(s).superseded <= b.opposite(s)`,
		new: `return b.opposite(s) > 0`,
	},
	{
		id: "X13", what: "an order is checked against a stale price",
		file: "risk/price.go", judges: byRisk,
		old: `p.Mono > now || now-p.Mono > maxAge {`,
		new: `p.Mono > now {`,
	},
	{
		id: "X14", what: "a market order is not converted to a limit order",
		file: "risk/gate_collar.go", judges: byRisk,
		old: `in.Type, in.Price = market.Limit, at`,
		new: `in.Price = at`,
	},
	{
		id: "X15", what: "a restart restores positions but not live orders",
		file: "risk/gate_hold.go", judges: byRisk,
		old: `	for _, h := range held {
		g.charge(&h)`,
		new: `	for _, h := range held[:0] {
		g.charge(&h)`,
	},
	{
		id: "X16", what: "each copy of a permit can be spent",
		file: "risk/permit.go", judges: byRisk,
		old: `ticket.CompareAndSwap(p.ticket, p.ticket|1)`,
		new: `ticket.CompareAndSwap(p.ticket, p.ticket)`,
	},
	{
		id: "X17", what: "a permit stays valid after a limit is cut",
		file: "risk/permit.go", judges: byRisk,
		old: `engine.logTerm.Load() != p.term || engine.limits.Load() != p.limits`,
		new: `engine.logTerm.Load() != p.term`,
	},
	{
		id: "X30", what: "an account returns the capacity that it needs to close its position",
		file: "risk/holder_sync.go", judges: byRisk,
		old: `.Min(own.granted).Min(allow.Max(market.Notional{}))`,
		new: `.Min(own.granted)`,
	},
	{
		id: "X31", what: "two accounts waiting for capacity keep displacing each other",
		file: "risk/ledger_limits.go", judges: byRisk,
		old: `	if a := l.accounts[c.waits]; !c.short.IsZero() && c.waits != account && a != nil && a.inc != 0 {
		return
	}
`,
		new: ``,
	},
	{
		id: "X34", what: "an account never stops waiting for capacity and blocks the others",
		file: "risk/ledger_limits.go", judges: byRisk,
		old: `c != nil && c.waits == m.account {`,
		new: `false && c != nil && c.waits == m.account {`,
	},
	{
		id: "X35", what: "child orders can exceed the parent's quantity",
		file: "risk/gate_relatedorders.go", judges: byRisk,
		old: `if err != nil || sum > in.Whole {`,
		new: `if err != nil {`,
	},
}
