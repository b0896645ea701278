package main

var (
	byModel = []string{"./internal/journal/replication:Exhaustive|RandomWalks"}
	byCopy  = []string{"./orders:Copy|Standby"}
)

// ofReplication lists defects in the replication of accounts. The model check must find those in the
// protocol and the ledger by itself.
var ofReplication = []mutant{
	{
		id: "R1", what: "an order is sent before the standby has acknowledged it",
		file: "internal/journal/replication/owner.go", judges: byModel,
		old: `	return p.stream.acked`,
		new: `	return p.stream.sentLSN()`,
	},
	{
		id: "R2", what: "a standby acknowledges a record before it is on disk",
		file: "internal/journal/replication/standby.go", judges: byModel,
		old: `s.unacked[n].lsn <= s.log.Watermark() && `,
		new: ``,
	},
	{
		id: "R3", what: "a standby is listed before it has caught up",
		file: "internal/journal/replication/listing.go", judges: byModel,
		old: `p.joining && p.acked() >= p.from`,
		new: `p.joining`,
	},
	{
		id: "R4", what: "orders stop waiting for a stalled standby before it is unlisted",
		file: "internal/journal/replication/owner.go", judges: byModel,
		old: `if o.listed(p) || p.proposed || p.joining {`,
		new: `if o.listed(p) && p.lag(now) < StallAfter || p.proposed || p.joining {`,
	},
	{
		id: "R5", what: "orders stop waiting for a standby whose listing can still be applied",
		file: "internal/journal/replication/owner.go", judges: byModel,
		old: `if o.listed(p) || p.proposed || p.joining {`,
		new: `if o.listed(p) || p.joining {`,
	},
	{
		id: "R6", what: "a standby acknowledges the previous owner after it has claimed the account",
		file: "internal/journal/replication/standby.go", judges: byModel,
		old: `s.latest != claimed {`,
		new: `s.latest != claimed && s.log == nil {`,
	},
	{
		id: "R7", what: "a stalled standby stays listed",
		file: "internal/journal/replication/listing.go", judges: byModel,
		old: `return !o.stalled(p, now) && `,
		new: `return `,
	},
	{
		id: "R8", what: "a standby stays listed after the repair of its journal",
		file: "risk/ledger_standbys.go", judges: byModel,
		old: `before.group == c.group && (c.epoch < repairedEpoch || c.epoch-before.epoch <= 1)`,
		new: `before.group == c.group`,
	},
	{
		id: "R9", what: "beside an older release, the copies stay listed after a takeover without one",
		file: "risk/ledger_standbys.go", judges: byModel,
		old: `a.inSync, a.rebuilt = nil, a.taken`,
		new: `a.rebuilt = a.taken`,
	},
	{
		id: "R10", what: "an owner with a repaired journal keeps the account and overwrites the copies",
		file: "risk/ledger_standbys.go", judges: byModel,
		old: `a.owner == c.node && len(a.inSync) > 0`,
		new: `false`,
	},
	{
		id: "R11", what: "a late proposal lists a standby whose journal was replaced",
		file: "risk/ledger_standbys.go", judges: byModel,
		old: `c.journals[i] != (journalID{n.group, n.epoch})`,
		new: `c.journals[i].Epoch != n.epoch`,
	},
	{
		id: "R12", what: "the old copy is discarded before the new one is complete",
		file: "orders/codec_checkpoint.go", judges: byCopy,
		old: `		p.m.incoming = nil`,
		new: `		*p = *newAccountState(p.m.opt)`,
	},
	{
		id: "R13", what: "the order manager does not wait for the standbys",
		file: "orders/manager_journal.go", judges: byCopy,
		old: `return min(durable, m.deps.Replicated())`,
		new: `return durable`,
	},
	{
		id: "R14", what: "a standby is unlisted although no order waits",
		file: "internal/journal/replication/listing.go", judges: byModel,
		old: `(o.follows(p, now) || o.keeps(p, now))`,
		new: `o.follows(p, now)`,
	},
	{
		id: "R15", what: "the previous owner's copy is discarded",
		file: "risk/ledger_standbys.go", judges: byModel,
		old: `l.keepsCopies && a.owner != "" && !a.incomplete && !a.provisional()`,
		new: `false`,
	},
	{
		id: "R16", what: "an owner without a copy is listed when it loses the account",
		file: "risk/ledger_standbys.go", judges: byModel,
		old: `a.owner != "" && !a.incomplete && !a.provisional()`,
		new: `a.owner != "" && !a.incomplete`,
	},
	{
		id: "R17", what: "an owner without a copy overwrites the complete ones",
		file: "internal/journal/replication/owner.go", judges: byModel,
		old: `return !o.view.Provisional && `,
		new: `return `,
	},
	{
		id: "R18", what: "a complete copy does not undo a takeover without one",
		file: "risk/ledger_standbys.go", judges: byModel,
		old: `a.rebuilt = a.listedBase`,
		new: `_ = a.listedBase`,
	},
	{
		id: "R19", what: "a standby that lacks orders of horizon mode stays listed",
		file: "orders/manager_place.go", judges: byCopy,
		old: `m.ahead = lsn`,
		new: `m.ahead = 0`,
	},
	{
		id: "R20", what: "a diverged copy is continued",
		file: "internal/journal/replication/history.go", judges: byModel,
		old: `h.back(h.end.count-p.count) != p`,
		new: `h.back(h.end.count-p.count).count != p.count`,
	},
	{
		id: "R21", what: "a copy that is ahead of its owner is continued",
		file: "internal/journal/replication/history.go", judges: byModel,
		old: `	if !p.known() || p.count > h.end.count ||`,
		new: `	if p.count > h.end.count {
		return nil, true
	}
	if !p.known() ||`,
	},
	{
		id: "R22", what: "a continued copy counts as having the records that it missed",
		file: "internal/journal/replication/stream.go", judges: byModel,
		old: `s.acked = min(s.acked, r.LSN-1)`,
		new: `_ = r.LSN`,
	},
	{
		id: "R23", what: "a copy is continued from records that are not on its disk",
		file: "internal/journal/replication/standby.go", judges: byModel,
		old: `_, r.lsn = s.history().position(s.log)`,
		new: `r.lsn = 0`,
	},
	{
		id: "R24", what: "a new owner appends fetched records twice",
		file: "internal/journal/replication/fetch.go", judges: byModel,
		old: `at == m.at {`,
		new: `at.known() {`,
	},
	{
		id: "R25", what: "a new owner fetches nothing from a standby that is ahead",
		file: "internal/journal/replication/fetch.go", judges: byModel,
		old: `log == nil || !v.Continues`,
		new: `true || !v.Continues`,
	},
	{
		id: "R26", what: "a previous owner streams the positions of its successor",
		file: "internal/journal/replication/standby.go", judges: byModel,
		old: `s.cfg.Owner.stopBefore(taken)`,
		new: `_ = taken`,
	},
	{
		id: "R27", what: "an older release gets messages with positions",
		file: "risk/engine_failover.go", judges: byModel,
		old: `l.allRead(others, fillTimesVersion)`,
		new: `true`,
	},
	{
		id: "R28", what: "the start of an order manager depends on the epoch of a standby",
		file: "orders/manager_journal.go", judges: byCopy,
		old: `m.recordAnyway(Timeout{ID: lookUpID})`,
		new: `m.machine.copied = true`,
	},
}
