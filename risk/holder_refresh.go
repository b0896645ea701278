package risk

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"math"
	"slices"

	"github.com/failshut/failshut/market"
)

// seenState records the versions of the holder's inputs, so that it rebuilds views only after a
// change.
type seenState struct {
	moved uint64 // ledger.moved when capacity changes were last planned
	keys  uint64
	hash  string
	views map[market.Account]seenView

	openIn  map[Scope]uint64 // term in which a scope could be OPEN, if only latches have blocked it since
	relaxed map[Scope]uint64 // phaseEntry.epoch at which only its latches set a scope's mode, and not to CLOSED
}

type seenView struct {
	moved  uint64
	leaves int
	ledger *ledger
	modes  scopeModes
}

// LimitsHash returns a hash of limits that does not depend on their order.
func LimitsHash(limits []Limit) string {
	sorted := slices.Clone(limits)
	slices.SortFunc(sorted, func(a, b Limit) int {
		return cmp.Or(a.Scope.compare(b.Scope), cmp.Compare(a.Measure, b.Measure), a.Value.Cmp(b.Value))
	})
	e := &encoder{}
	for _, l := range sorted {
		e.limit(l)
	}
	sum := sha256.Sum256(e.Buf)
	return hex.EncodeToString(sum[:])
}

// refresh updates each gate's mode, limits and capacity, and publishes the node's status.
func (h *Holder) refresh(l *ledger) {
	for _, name := range h.engine.accounts {
		g := h.engine.gates[name]
		if w := packLocal(h.localMode(l, name)); g.local.Load() != w {
			g.local.Store(w)
		}
		p := h.plan(l, name) // in every step, so that it keeps up with the ledger's changes
		seen := seenView{l.moved, len(p.places), l, h.accountModes(l, g.scope)}
		if g.view.Load() != nil && h.seen.views[name] == seen {
			continue
		}
		h.publishView(l, p)
		h.seen.views[name] = seen
		if f := h.engine.events.Capacity; f != nil && g.lacked.Swap(false) {
			f(name)
		}
	}
	h.publish(l)
}

// localMode returns an account's mode according to node-local conditions. Cases are ordered by
// strictness, then by how informative the reason is.
func (h *Holder) localMode(l *ledger, name market.Account) (Mode, int) {
	switch {
	case h.engine.stopping.Load():
		return Closed, localStopping
	case h.ended:
		return Closed, localNoHolder
	case l.frozen != "":
		return Closed, localFatal
	case !h.engine.Here(name):
		return Closed, localElsewhere
	case h.journal.State == JournalDead:
		return Closed, localJournalDead
	case h.journal.State == JournalCorrupt:
		return Closed, localJournalCorrupt
	case h.journal.State != JournalOK:
		return Closed, localUnknown
	case h.journal.Full:
		return Closed, localDiskFull
	case h.journal.Stall == StallStuck:
		return Closed, localDiskStuck
	case h.rejected:
		return Closed, localStale
	case h.config.undecided:
		return Closed, localNoHolder
	case h.config.differs(h.engine.cfg.Node):
		return Closed, localConfigDiffers
	case h.lostAt != 0 && h.now.Mono >= h.closesAt:
		return Closed, localPermission
	case h.engine.moving[name].reached(moveClosed):
		return CancelOnly, localMoving
	case h.journal.Stall != StallNone:
		return CancelOnly, localDiskSlow
	case h.clock.jumped:
		return CancelOnly, localClockJump
	}
	s, a := h.sessions[name], l.accounts[string(name)]
	switch suspended := h.engine.suspension(name); {
	case suspended == CodeWrongAccount:
		return CancelOnly, localWrongAccount
	case suspended == CodeKeyRefused:
		return CancelOnly, localKeyRefused
	case suspended == CodeBanned:
		return CancelOnly, localBanned
	case s == nil || !s.up:
		return CancelOnly, localSessionDown
	case s.report != nil && len(s.report.Differences) > 0:
		return CancelOnly, localDifference
	case a == nil || a.matched != s.reference:
		if s.report != nil && s.report.uncharged() > 0 {
			return CancelOnly, localUnknownOrders
		}
		return CancelOnly, localReconciling
	case h.lostAt != 0:
		return CancelOnly, localPermission
	case h.config.differsFor(h.engine.cfg.Node, name), h.engine.fileLimits.command != nil:
		return ReduceOnly, localConfigDiffers
	}
	return Open, localNone
}

// publishView gives a gate a new view: the previous one with the current mode, and with the bounds
// of the outdated cells rebuilt.
func (h *Holder) publishView(l *ledger, p *plan) {
	g := h.engine.gates[market.Account(p.account)]
	old, breachesChanged := p.view, p.view == nil
	var v view
	if old == nil {
		old, v = &view{}, *limitsView(l, g, &p.layout)
		v.held = heldLeaves(h.config.held(), (*g.leaves.Load())[:len(p.places)])
	} else {
		v = *old
		v.groups, v.books = slices.Clone(old.groups), slices.Clone(old.books)
	}
	modes := h.accountModes(l, g.scope)
	v.mode, v.why, v.scope, v.exempt = modes.usual.Mode, modes.usual.Code, modes.usual.Scope, modes.exempt
	p.deduct(h.returning(p.account))
	for _, n := range p.sharedGroups() {
		p.outdated.add(p.groups[n]) // mergeFastBounds needs the account's own bounds
	}
	done := int32(0) // the cells below it are rebuilt
	for at := range p.outdated.all() {
		if p.outdated.remove(at); at < done {
			continue
		}
		var was, is bool
		if key := p.keys[at]; key.scope.group() {
			b, first := v.groups.edit(old.groups, key.owner), p.groups[key.owner]
			done = first + groupCells
			was, is = b.over, p.over(first, done)
			*b = groupBound{h.bound(p, first+longCell), h.bound(p, first+shortCell), h.bound(p, first+grossCell), is}
		} else {
			b, first := v.books.edit(old.books, key.owner), p.books[key.owner]
			done = first + bookCells
			was, is = b.over, p.over(first, done)
			*b = bookBound{inQty(h.bound(p, first+longCell)), inQty(h.bound(p, first+shortCell)), is}
		}
		switch {
		case is && !was:
			v.breaches, breachesChanged = v.breaches+1, true
		case was && !is:
			v.breaches, breachesChanged = v.breaches-1, true
		}
	}
	if both := p.sharedGroups(); both != nil {
		v.groups.at(both[accountLevel]).mergeFastBounds(v.groups.at(both[firmLevel]))
	}
	p.view = &v
	g.view.Store(&v)
	if breachesChanged {
		h.engine.narrowed.Add(1)
	}
}

// bound returns an account's bounds in one cell. It may use its granted and posted amounts less
// pending returns, up to the limit.
func (h *Holder) bound(p *plan, at int32) bound[market.Notional] {
	p.visits++
	c := p.cells[at]
	if c == nil {
		return boundOf(p.limits[at], market.Notional{}, market.Notional{})
	}
	own := c.part(p.account)
	allow := minusSigned(plus(own.granted, own.posted), p.back[at]).Min(c.limit)
	low := market.NotionalFromWords(math.MaxInt64, math.MaxUint64)
	if p.keys[at].scope.Account == All && allow.Cmp(c.limit) < 0 {
		low = minusSigned(allow, fraction(h.engine.cfg.Escrow.headroom(c.limit, c.free()), 5_000))
	}
	return boundOf(c.limit, allow, low)
}

// awaitsBaseline reports whether an account that has never traded still lacks a stored start of its
// loss day, and starts that write. The account must not open before then: after a crash, fills
// without a stored day latch it REDUCE_ONLY.
func (h *Holder) awaitsBaseline(g *Gate) bool {
	r, d := &g.pnl, h.engine
	if !r.untraded.Load() || r.kept.Load() != nil {
		return false
	}
	if h.now.Mono >= r.baselineDue.Load() {
		r.baselineDue.Store(h.now.Mono + int64(baselineRetry))
		g.writeDay(dayMark{Account: g.account, Begun: d.cfg.Controls.begun(h.now.Wall), Valuation: d.valuation}, dayPositions{}, nil)
	}
	return r.kept.Load() == nil
}

type statusHistory struct {
	since  map[Reason]int64
	modes  map[Scope]Mode
	open   bool
	opened int64
	shut   int64
	until  Reading // expiry of the last lease seen
}

// publish stores a new Status and reports mode changes.
func (h *Holder) publish(l *ledger) {
	b := &h.engine.history
	if b.modes == nil {
		b.modes, b.since, b.shut = map[Scope]Mode{}, map[Reason]int64{}, h.now.Wall
	}
	s := &Status{
		Node: h.engine.cfg.Node, Incarnation: h.inc, Term: l.opened, Epoch: l.epoch, Revision: l.revision, Index: l.index,
		SeedHash: l.seedHash, SeedDiffers: l.seeded && l.seedHash != h.seedHash(), Logged: map[string]bool{},
		Waiting: h.waitingScopes(l), approvals: l.pendingApprovals(), Unapplied: h.engine.fileLimits.unapplied,
	}
	for _, t := range l.latches {
		s.Logged[t.ID] = true
	}
	s.Firm = h.scopeModes(l, Firm).usual.Mode
	standing := map[Reason]int64{}
	here := h.engine.here()
	worst, why, open := Open, []Reason(nil), len(here) > 0
	if !open {
		worst, why = Closed, []Reason{{CodeNoAccount, Firm}}
	}
	for _, name := range here {
		a := AccountStatus{Account: name}
		a.Mode, a.Why = h.engine.Mode(name, h.now)
		if e := l.accounts[string(name)]; e != nil {
			a.Owner = e.owner
		}
		if e := h.engine.machine.vacancies.accounts[string(name)]; e != nil {
			a.VacantSince = market.Timestamp(e.since)
		}
		if e := h.sessions[name]; e != nil {
			a.Session = e.up
			if e.report != nil {
				a.Unknown = e.report.Unknown
			}
		}
		for _, r := range a.Why {
			standing[r] = h.now.Wall
			if at, ok := b.since[r]; ok {
				standing[r] = at
			}
		}
		s.Accounts = append(s.Accounts, a)
		if a.Mode.Severity() > worst.Severity() {
			worst, why = a.Mode, a.Why
		}
		open = open && a.Mode == Open
	}
	b.since, s.since = standing, standing
	h.trackOpenTimes(open)
	if b.open {
		s.OpenedAt = market.Timestamp(b.opened)
	}
	s.ShutAt = market.Timestamp(b.shut)
	s.Phase = phaseOf(l, s, worst)
	h.engine.status.Store(s)
	for _, a := range s.Accounts { // after the store, so that hooks see the new status
		h.changed(AccountScope(a.Account), a.Mode, a.Why)
	}
	h.changed(Firm, worst, why)
	if f := h.engine.events.Looked; f != nil {
		f(h.now)
	}
}

func (h *Holder) seedHash() string {
	if h.seen.hash == "" {
		h.seen.hash = LimitsHash(h.engine.cfg.Limits)
	}
	return h.seen.hash
}

// changed calls Events.Mode for a scope's initial mode and for each change. A holder restart does
// not repeat events.
func (h *Holder) changed(k Scope, to Mode, why []Reason) {
	from, known := h.engine.history.modes[k]
	if known && from == to {
		return
	}
	h.engine.history.modes[k] = to
	if h.engine.events.Mode == nil {
		return
	}
	var code Code
	if len(why) > 0 {
		code = why[0].Code
	}
	h.engine.events.Mode(k, from, to, code)
}

// trackOpenTimes records when the node opened and closed. A lease that expired and was renewed
// between two steps counts as a closure.
func (h *Holder) trackOpenTimes(open bool) {
	b := &h.engine.history
	p := h.engine.permission.Load()
	if p != nil {
		if b.open && b.until.Mono != 0 && p.Until != b.until && b.until.Mono < h.now.Mono {
			b.shut, b.open = b.until.Wall, false
		}
		b.until = p.Until
	}
	switch {
	case open && !b.open:
		b.opened = h.now.Wall
	case !open && b.open:
		b.shut = h.now.Wall
	}
	b.open = open
}

// phaseOf returns the value of Status.Phase.
func phaseOf(l *ledger, s *Status, worst Mode) string {
	if l.opened == 0 || l.opened != l.term {
		return "TERM_OPENING"
	}
	for _, a := range s.Accounts {
		for _, r := range a.Why {
			switch r.Code {
			case CodeTripped:
				return "TRIPPED"
			case CodeHolderSilent:
				return "COLLECT"
			case CodeReconciling, CodeUnknownOrders, CodeDifference, CodeOrphaned, CodeSessionDown:
				return "RECONCILING"
			default:
			}
		}
	}
	switch worst {
	case Open, ReduceOnly:
		return worst.String()
	default:
		return "WAITING"
	}
}
