package main

// ofTheGate are defects of what an order is judged by, and charged.
var ofTheGate = []mutant{
	{
		id: "M10", what: "an execution that the venue takes back stays in the position",
		file: "risk/hold.go", judges: byRisk,
		old: `if e.Qty == 0 && e.Was == 0 || !e.Side.Valid() {`,
		new: `if e.Qty < 0 || e.Qty == 0 && e.Was == 0 || !e.Side.Valid() {`,
	},
	{
		id: "M16", what: "an account goes on using what its node is about to return",
		file: "risk/refresh.go", judges: byRisk,
		old: `allow := minusSigned(plus(own.granted, own.posted), back[at]).Min(c.limit)`,
		new: `allow := plus(own.granted, own.posted).Min(c.limit)`,
	},
	{
		id: "M17", what: "what was returned is used again when nobody knows whether the log has the return",
		file: "risk/propose.go", judges: byRisk,
		old: `	delete(h.busy, m.key)
	done := h.waiting[m.key]
	delete(h.waiting, m.key)
	a, known`,
		new: `	delete(h.busy, m.key)
	if m.key == "sync" && m.err != nil {
		h.desk.machine.sent.returns = nil
		clear(h.seen.views)
	}
	done := h.waiting[m.key]
	delete(h.waiting, m.key)
	a, known`,
	},
	{
		id: "M20", what: "a replace is charged for the new terms alone, though the old ones may hold",
		file: "risk/replace.go", judges: byRisk,
		old: `left, after := max(s.leaves, in.Qty-in.Amends.Done), *l.side(in.Side)`,
		new: `left, after := in.Qty-in.Amends.Done, *l.side(in.Side)`,
	},
	{
		id: "M21", what: "a sell is charged at its limit, though it may fill above",
		file: "risk/gate.go", judges: byRisk,
		old: `if in.Side == market.Sell || in.Type == market.Stop {`,
		new: `if in.Type == market.Stop {`,
	},
	{
		id: "M26", what: "a permit is not looked at again where the order leaves, whatever has shut since",
		file: "risk/permit.go", judges: byRisk,
		old: `	if err := p.Test(now); err != nil {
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
		id: "X12", what: "two sells may both lean on one long position",
		file: "risk/exposure.go", judges: byRisk,
		old: `{ return live <= b.opposite(s) }`,
		new: `{ return b.opposite(s) > 0 }`,
	},
	{
		id: "X13", what: "an order is judged by a price that has been silent for long",
		file: "risk/price.go", judges: byRisk,
		old: `p.Mono > now || now-p.Mono > maxAge {`,
		new: `p.Mono > now {`,
	},
	{
		id: "X14", what: "a market order leaves without the price of its collar",
		file: "risk/collar.go", judges: byRisk,
		old: `in.Type, in.Price = market.Limit, at`,
		new: `in.Price = at`,
	},
	{
		id: "X15", what: "after a restart the gate knows positions, and not what could still execute",
		file: "risk/hold.go", judges: byRisk,
		old: `	for _, h := range held {
		g.charge(h)`,
		new: `	for _, h := range held[:0] {
		g.charge(h)`,
	},
	{
		id: "X16", what: "a permit is good for as many orders as there are copies of it",
		file: "risk/permit.go", judges: byRisk,
		old: `ticket.CompareAndSwap(p.ticket, p.ticket|1)`,
		new: `ticket.CompareAndSwap(p.ticket, p.ticket)`,
	},
	{
		id: "X17", what: "an order that was permitted leaves under limits that were cut since",
		file: "risk/permit.go", judges: byRisk,
		old: `desk.logTerm.Load() != p.term || desk.limits.Load() != p.limits`,
		new: `desk.logTerm.Load() != p.term`,
	},
	{
		id: "X30", what: "an account returns the room that it needs to close its position",
		file: "risk/headroom.go", judges: byRisk,
		old: `.Min(own.granted).Min(allow.Max(market.Notional{}))`,
		new: `.Min(own.granted)`,
	},
	{
		id: "X31", what: "two accounts that both want more than there is displace each other without end",
		file: "risk/applylimits.go", judges: byRisk,
		old: `	if a := l.accounts[c.waits]; !c.short.IsZero() && c.waits != account && a != nil && a.inc != 0 {
		return
	}
`,
		new: ``,
	},
	{
		id: "X34", what: "an account whose order never fitted waits for ever, and everybody else behind it",
		file: "risk/applylimits.go", judges: byRisk,
		old: `m.amount.IsZero() && c != nil && c.waits == m.account {`,
		new: `false && m.amount.IsZero() && c != nil && c.waits == m.account {`,
	},
	{
		id: "X35", what: "a part of a decision may be larger than what is left of the whole",
		file: "risk/parent.go", judges: byRisk,
		old: `if err != nil || sum > in.Whole {`,
		new: `if err != nil {`,
	},
}
