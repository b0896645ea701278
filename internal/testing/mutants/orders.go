package main

// ofTheOrders are defects of what is believed of orders, and told to the gate.
var ofTheOrders = []mutant{
	{
		id: "M1", what: "an order without an answer in time is taken for one that never left, and its capacity is free",
		file: "orders/outputs.go", judges: byOrders,
		old: `d.step(Timeout{ID: d.timers[i].id})`,
		new: `d.step(Unsent{ID: d.timers[i].id, Reason: ReasonUnsent})`,
	},
	{
		id: "M9", what: "a cancel waits while many requests are without an answer",
		file: "orders/outputs.go", judges: byOrders,
		old: `if err := d.p.Gateway.Cancel(c); err != nil {`,
		new: `if len(d.timers) >= 100 { return }; if err := d.p.Gateway.Cancel(c); err != nil {`,
	},
	{
		id: "M11", what: "capacity is free as soon as a cancel is sent",
		file: "orders/status.go", judges: byOrders,
		old: `	if o.idle() && !o.uncertain() {
		return 0, 0`,
		new: `	if o.idle() && !o.uncertain() || o.openOf(kindCancel) != nil {
		return 0, 0`,
	},
	{
		id: "M19", what: "a fill is dropped when another order had its ExecID",
		file: "orders/match.go", judges: byOrders,
		old: `if !dup {`,
		new: `if !dup && m.execs[m.execKey(r.ExecID, r.Instrument)] != nil { return true }; if !dup {`,
	},
	{
		id: "M28", what: "a trip is CONFIRMED before the venue has said anything since",
		file: "internal/node/status.go", judges: byNode,
		old: `if s.Listed <= at.Mono || s.At.Mono <= at.Mono {`,
		new: `if s.At.Mono <= at.Mono {`,
	},
	{
		id: "X18", what: "an order of unknown state is charged to nobody",
		file: "orders/status.go", judges: byOrders,
		old: `	if o.idle() && !o.uncertain() {
		return 0, 0`,
		new: `	if o.idle() || o.uncertain() {
		return 0, 0`,
	},
	{
		id: "X19", what: "a link that is lost is taken for the end of all orders, and their capacity is free",
		file: "orders/session.go", judges: byOrders,
		old: `m.doubt(o, doubtDisconnect)`,
		new: `m.end(o, wCanceled, ReasonUnsolicited)`,
	},
	{
		id: "X20", what: "a fill is posted to the gate twice",
		file: "orders/outputs.go", judges: byOrders,
		old: `	case OutExecute:
		d.execute(o.Event)`,
		new: `	case OutExecute:
		d.execute(o.Event)
		d.execute(o.Event)`,
	},
	{
		id: "X21", what: "after a crash an order that may have left is taken for one that has not",
		file: "orders/session.go", judges: byOrders,
		old: `case q.held && !m.partial:`,
		new: `case (q.held || q.ev == journalled) && !m.partial:`,
	},
	{
		id: "X22", what: "an order leaves before its intent is on the disk",
		file: "orders/placing.go", judges: byOrders,
		old: `d.pending[n].lsn <= lsn`,
		new: `d.pending[n].lsn > 0`,
	},
	{
		id: "X23", what: "one answer that knows no such order ends it, and its capacity is free",
		file: "orders/answer.go", judges: byOrders,
		old: `if int(o.absents) < m.opt.AbsentNeeded || !asked {`,
		new: `if int(o.absents) < min(1, m.opt.AbsentNeeded) || !asked {`,
	},
	{
		id: "X24", what: "an owner that was replaced still gets permits",
		file: "orders/fence.go", judges: byOrders,
		old: `	if err := g.enter(); err != nil {
		return risk.Permit{}, err
	}
	defer g.turn.Unlock()
	return g.gate.Check(in, now)`,
		new: `	return g.gate.Check(in, now)`,
	},
	{
		id: "X25", what: "one decision that is told twice makes two orders",
		file: "orders/placing.go", judges: byOrders,
		old: `if id, ok := d.m.ByCause(in.Strategy, in.Cause); ok {`,
		new: `if id, ok := d.m.ByCause(in.Strategy, in.Cause); false && ok {`,
	},
	{
		id: "X32", what: "an order that waits for capacity leaves behind a cancel of everything",
		file: "orders/outputs.go", judges: byOrders,
		old: `	d.dropShort(func(in *risk.Intent) bool { return v.Scope.holds(in.Strategy, in.Instrument) }, ReasonCancelled)
`,
		new: ``,
	},
	{
		id: "X33", what: "an order that waits for capacity waits beside its copy, when the same is decided again",
		file: "orders/placing.go", judges: byOrders,
		old: `if c := v.Intent.Cause; c != (risk.Cause{}) {`,
		new: `if c := v.Intent.Cause; false && c != (risk.Cause{}) {`,
	},
}
