package main

// ofPermission are defects of what lets a node trade for a moment, and of what shuts it.
var ofPermission = []mutant{
	{
		id: "M2", what: "a permission runs from the moment its answer came, and not from when it was asked for",
		file: "risk/propose.go", judges: byRisk,
		old: `	delete(h.busy, m.key)
	done := h.waiting[m.key]
	delete(h.waiting, m.key)
	a, known`,
		new: `	delete(h.busy, m.key)
	if p := h.desk.permission.Load(); m.key == "sync" && m.err == nil && p != nil {
		ttl := int64(h.desk.cfg.Permission.TTL)
		h.desk.permission.Store(&Permission{p.Incarnation, p.Term, Reading{h.now.Wall + ttl, h.now.Mono + ttl}})
	}
	done := h.waiting[m.key]
	delete(h.waiting, m.key)
	a, known`,
	},
	{
		id: "M3", what: "a gate of which nobody has said anything yet is OPEN",
		file: "risk/permission.go", judges: byRisk,
		old: `	reason := int(w >> 8)
`,
		new: `	reason := int(w >> 8)
	if w == 0 {
		return Open, ""
	}
`,
	},
	{
		id: "M8", what: "a permission ends by one clock alone, which stands still while the machine sleeps",
		file: "risk/permission.go", judges: byRisk,
		old: `now.Mono < p.Until.Mono && now.Wall < p.Until.Wall`,
		new: `now.Mono < p.Until.Mono`,
	},
	{
		id: "M24", what: "of two modes the last one holds, and not the stricter",
		file: "risk/mode.go", judges: byRisk,
		old: `	if m.Severity() >= o.Severity() {
		return m
	}
	return o`,
		new: `	return o`,
	},
	{
		id: "M27", what: "a Sync that was sent in an earlier term brings a permission in this one",
		file: "risk/machine.go", judges: byRisk,
		old: `term != m.ledger.opened || s.sentTerm != term ||`,
		new: `term != m.ledger.opened ||`,
	},
	{
		id: "X7", what: "an entry of a newer term leaves the permissions of the last one as they are",
		file: "risk/gate.go", judges: byRisk,
		old: `if !held.valid(now) || held.Term != g.desk.logTerm.Load() {`,
		new: `if !held.valid(now) {`,
	},
	{
		id: "X8", what: "a trip is written to no file, and the next process opens",
		file: "risk/tripfiles.go", judges: byRisk,
		old: `		err := f.store.Write(tripName(l.ID), encodeTrip(l))
`,
		new: `		var err error
`,
	},
	{
		id: "X9", what: "a trip shuts nothing before the log has it",
		file: "risk/trip.go", judges: byRisk,
		old: `	write := d.files.claim(l)
	d.latch(l)
	err := write()`,
		new: `	write := d.files.claim(l)
	err := write()`,
	},
	{
		id: "X10", what: "a process that starts from a snapshot goes on under the permission that it had",
		file: "risk/machine.go", judges: byRisk,
		old: `	m.desk.permission.Store(m.desk.permission.Load().ended())
`,
		new: ``,
	},
	{
		id: "X29", what: "a Sync of unknown fate is taken for one that is not in the log, and made anew",
		file: "risk/propose.go", judges: byRisk,
		old: `	delete(h.busy, m.key)
	done := h.waiting[m.key]
	delete(h.waiting, m.key)
	a, known`,
		new: `	delete(h.busy, m.key)
	if m.key == "sync" && m.err != nil {
		h.desk.machine.sent = sentSync{}
	}
	done := h.waiting[m.key]
	delete(h.waiting, m.key)
	a, known`,
	},
}
