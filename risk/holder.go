package risk

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/failshut/failshut/market"
)

// Holder maintains a node's trading lease, the time-limited right to trade that the cluster grants.
// It writes the node's commands for the cluster's replicated risk state: it registers the node,
// renews the lease, requests shares of firm-wide limits and reports positions. After a failover, it
// records that the account's previous node is disconnected and its orders are reconciled. On the
// leader it also reopens trading after each election.
//
// [Holder.Step] takes a message and the time, and returns the commands to submit. Commands may
// safely be lost, delayed or duplicated, because the Holder retries until it sees them applied. A
// Holder is not safe for concurrent use.
type Holder struct {
	engine    *Engine
	log       Log
	seq       uint64 // numbers the engine's holders; only the latest is active
	build     string
	now       Reading
	out       []Proposal
	busy      map[string]bool  // keys of proposals in flight
	failed    map[string]int64 // earliest retry time of each failed proposal
	due       int64            // monotonic time of the next timed step; 0 if none
	journal   Journal
	rejected  bool // the ledger rejected the journal's identity as stale
	lead      bool
	ended     bool
	noticeSeq uint64 // sequence number of the last notice processed
	inc       uint64

	sessions map[market.Account]*session
	plans    map[market.Account]*plan

	lastSync int64 // when the latest sync was first sent
	synced   bool
	lastTry  int64 // when the pending sync was last sent
	tried    bool
	planned  int64  // when capacity changes were last planned
	pressing bool   // a planned change cannot wait for the next renewal
	more     bool   // the last sync was full, so the next may follow immediately
	asks     []move // buffer for the next sync while more is set

	clock          clockWatch
	lostAt         int64 // when the lease was lost; 0 while it is valid
	closesAt       int64 // when the gates close if the lease stays lost
	progress       map[Scope]stuck
	silences       map[string]silence // last activity of other nodes; leader only
	watched        int64              // when silences was last updated
	lossReportedAt map[market.Account]int64
	vacant         map[market.Account]int64 // when each adoptable account was first seen without a live owner
	attested       map[market.Account]attestation
	evictions      map[market.Account]eviction
	fences         []awaitedFence
	abandoned      []string // IDs of tentative latches that have ended, whose files may still be written
	waiting        map[string]func(answer, error)
	seen           seenState
	config         configState
	members        func() []string // may be nil
	paramsSeen     uint64          // the ledger's paramsChanged at the last announcement
}

// NewHolder returns a [Holder], which renews the node's right to trade, for the risk engine e. The
// build string is recorded in the replicated log.
//
// The new Holder replaces any previous one and inherits its pending renewal, journal state and
// leadership status. New orders are blocked, and the caller must report each account's venue
// session again with a [Session] message.
func NewHolder(e *Engine, log Log, build string) *Holder {
	h := &Holder{
		engine: e, log: log, build: build, busy: map[string]bool{}, failed: map[string]int64{}, sessions: map[market.Account]*session{},
		plans: map[market.Account]*plan{}, progress: map[Scope]stuck{},
		waiting: map[string]func(answer, error){}, vacant: map[market.Account]int64{}, lossReportedAt: map[market.Account]int64{},
		attested: map[market.Account]attestation{}, evictions: map[market.Account]eviction{},
		seen: seenState{views: map[market.Account]seenView{}, openIn: map[Scope]uint64{}, relaxed: map[Scope]uint64{}},
	}
	e.machine.mu.Lock() // wait for the previous holder's current step
	h.seq = e.holderSeq.Add(1)
	for _, a := range e.accounts {
		e.gates[a].local.Store(0) // zero is CLOSED
	}
	e.notices.forgetSessions()
	e.machine.mu.Unlock()
	return h
}

// Step processes one message and returns the commands to submit to the replicated log, in order.
// The slice is valid until the next call.
func (h *Holder) Step(now Reading, m Message) []Proposal {
	h.engine.woken.Store(false)
	h.now, h.out, h.due = now, h.out[:0], 0
	mach := h.engine.machine
	mach.mu.Lock()
	defer mach.mu.Unlock()
	if h.ended || h.seq != h.engine.holderSeq.Load() {
		return nil // this holder was closed or replaced
	}
	l := mach.ledger
	h.readNotices(l)
	h.readSuccessors(l)
	h.take(l, m)
	h.answerWaiting()
	h.watch()
	if l.frozen == "" {
		if h.lead {
			h.checkConfig(l, nil)
			h.leadTerm(l)
		}
		h.syncTrips(l)
		h.bind(l)
		h.checkConfig(l, m)
		h.announceParams(l) // before an account starts its strategies
		h.advanceMoves(l)
		h.updateOwnership(l)
		h.answerFences(l)
		h.proposeInSync(l)
		h.engine.files.allReadSamples.Store(l.keepsCopies)
		if h.inc > 0 && !h.engine.stopping.Load() {
			if !h.engine.leaving.Load() {
				h.reclaim(l)
				h.adoptVacant(l)
				h.adoptFenced(l)
			}
			h.applyLimitEdits(l)
			h.accounts(l)
			h.reportLoss(l)
			h.shareDays(l)
			h.sync(l)
		}
	}
	h.refresh(l)
	return h.out
}

// Close stops renewing the node's right to trade. Pending requests fail with [ErrFateUnknown], and
// all accounts refuse new orders until a new Holder reopens trading.
func (h *Holder) Close(now Reading) {
	mach := h.engine.machine
	mach.mu.Lock()
	defer mach.mu.Unlock()
	h.now = now
	for _, key := range slices.Sorted(maps.Keys(h.waiting)) {
		h.waiting[key](answer{}, ErrFateUnknown)
	}
	clear(h.waiting)
	for _, f := range h.fences {
		f.done(FenceResult{Err: ErrFateUnknown})
	}
	h.fences = nil
	if !h.ended && h.seq == h.engine.holderSeq.Load() {
		h.ended = true
		h.refresh(mach.ledger)
	}
}

// Wait returns the delay until [Holder.Step] should next be called. It returns 0 if no call is
// needed before the next periodic renewal of the node's right to trade.
func (h *Holder) Wait() time.Duration {
	if h.due == 0 {
		return 0
	}
	return time.Duration(max(1, h.due-h.now.Mono))
}

func (h *Holder) at(instant int64) {
	if h.due == 0 || instant < h.due {
		h.due = instant
	}
}

// take applies a message to the holder's state.
func (h *Holder) take(l *ledger, m Message) {
	switch m := m.(type) {
	case Journal:
		if m.State != JournalOK || m.Group != "" && m.Epoch > 0 {
			h.rejected = h.rejected && m.Group == h.journal.Group && m.Epoch == h.journal.Epoch
			if m.Scarce != h.journal.Scarce {
				h.invalidatePlans()
			}
			h.journal = m
		}
	case Session:
		s := h.session(m.Account)
		s.up, s.report, s.sent = m.Up, nil, false
		if m.Up {
			s.count++
			s.reference = string(m.Account) + "#" + strconv.FormatUint(h.engine.nonce, 36) + "#" + strconv.FormatUint(h.seq, 36) + "#" + strconv.FormatUint(s.count, 36)
		}
	case Reconciled:
		if s := h.session(m.Account); s.up {
			s.report, s.sent = &m, false
		}
	case Reset:
		h.reset(l, m)
	case SetLimit:
		h.setLimit(l, m)
	case SetParams:
		h.setParams(l, m)
	case writeRecord:
		h.writeRecord(l, m)
	case withdrawAll:
		h.withdrawAll(l, m)
	case Fence:
		h.attest(l, m)
	case Leading:
		h.lead = m.Yes
	case Stop:
		h.engine.stopping.Store(true)
	case proposed:
		h.proposed(m)
	case Tick:
		h.clock.observe(m.Clocks, int64(h.engine.cfg.ClockStep), int64(h.engine.cfg.Permission.Renew+h.engine.cfg.Permission.TTL/2))
	case Tripped, Wake, Renew:
	}
}

// bind looks up this process's incarnation number in the ledger, and proposes registration if it
// has none.
func (h *Holder) bind(l *ledger) {
	h.inc = 0
	if h.journal.State != JournalOK {
		return
	}
	n := l.nodes[h.engine.cfg.Node]
	if n != nil && n.inc != 0 && n.group == h.journal.Group && n.epoch == h.journal.Epoch && n.nonce == h.engine.nonce {
		h.inc = n.inc
		return
	}
	if h.rejected || l.opened == 0 {
		return
	}
	h.propose("hello", &hello{h.engine.cfg.Node, h.journal.Group, h.journal.Epoch, h.engine.nonce, h.helloAccounts(l), h.build, announcedVersion})
}

// readNotices processes new notices: journal, leadership, then each account in order.
func (h *Holder) readNotices(l *ledger) {
	t := &h.engine.notices
	if t.count.Load() == h.noticeSeq {
		return
	}
	t.mu.Lock()
	var news []Message
	if t.journal.at > h.noticeSeq {
		news = append(news, t.journal.value)
	}
	if t.leading.at > h.noticeSeq {
		news = append(news, t.leading.value)
	}
	for _, name := range h.engine.accounts {
		a := t.accounts[name]
		if a == nil {
			continue
		}
		if a.session.at > h.noticeSeq {
			news = append(news, a.session.value)
		}
		if a.report.at > h.noticeSeq {
			news = append(news, a.report.value)
		}
	}
	h.noticeSeq = t.count.Load()
	t.mu.Unlock()
	for _, m := range news {
		h.take(l, m)
	}
}

// Clocks holds simultaneous readings of the wall clock, the monotonic clock and the boot clock. The
// boot clock keeps running while the machine is suspended.
type Clocks struct {
	Reading
	Boot int64 // nanoseconds since boot; 0 if unavailable
}

// clockWatch detects clock jumps between lease renewals. If the clocks drift apart by more than
// Config.ClockStep, or a renewal is late by more than half the lease TTL, the lease's age is
// uncertain. The node is then CANCEL_ONLY until the next normal renewal.
type clockWatch struct {
	last   Clocks
	begun  bool
	jumped bool
}

// Tick is the timer message that triggers a renewal of the node's trading lease, its time-limited
// right to trade. Unlike [Renew], it carries clock readings, which are used to detect clock jumps.
type Tick struct{ Clocks }

func (Tick) riskMessage() {}

// observe compares a reading with the previous one and updates jumped.
func (w *clockWatch) observe(c Clocks, step, late int64) {
	last := w.last
	w.last = c
	if !w.begun || step == 0 {
		w.begun = true
		return
	}
	wall, mono, boot := c.Wall-last.Wall, c.Mono-last.Mono, c.Boot-last.Boot
	if c.Boot == 0 || last.Boot == 0 {
		boot = mono
	}
	apart := max(wall, mono, boot) - min(wall, mono, boot)
	w.jumped = apart > step || mono > late
}

// watch records when the lease was lost, and schedules a step for when the gates must close.
func (h *Holder) watch() {
	e := h.engine
	p, term := e.permission.Load(), e.logTerm.Load()
	if e.watched.Swap(term) != term && p != nil && h.now.Mono < e.closesAt(p) {
		e.termBegan.Store(h.now.Mono)
	}
	if p.valid(h.now) && p.Term == term {
		h.lostAt = 0
		return
	}
	if h.lostAt == 0 {
		h.lostAt = max(1, h.now.Mono)
	}
	h.closesAt = h.lostAt + int64(e.cfg.Permission.CancelAfter)
	if p != nil {
		h.closesAt = e.closesAt(p)
	}
	if h.closesAt > h.now.Mono {
		h.at(h.closesAt)
	}
}

// session is the holder's record of an account's venue session.
type session struct {
	up        bool
	count     uint64
	reference string // unique ID of this logon in the ledger
	report    *Reconciled
	sent      bool // the report was proposed
}

func (h *Holder) session(a market.Account) *session {
	s := h.sessions[a]
	if s == nil {
		s = &session{}
		h.sessions[a] = s
	}
	return s
}

// accounts proposes a fence, and then a reconciliation, for each owned account whose session is up.
func (h *Holder) accounts(l *ledger) {
	for _, name := range h.engine.accounts {
		s, a := h.sessions[name], l.accounts[string(name)]
		if s == nil || !s.up || a == nil || a.inc != h.inc {
			continue
		}
		if a.reference != s.reference || a.fenced < uint64(len(a.orphans)) {
			h.propose("fence/"+string(name), &fence{string(name), h.inc - 1, proofSessionTaken, s.reference})
			continue
		}
		if s.report == nil || s.sent && a.reconcileErr == 0 && a.matched == s.reference && a.reconciled == l.opened {
			continue
		}
		if s.sent && a.reconcileErr != 0 && a.reconcileErr == s.report.refused() {
			continue // the ledger rejected this report; wait for a new one
		}
		facts, ok := h.facts(name)
		if !ok || h.awaitsLossReport(l, name, a) || h.awaitsBaseline(h.engine.gates[name]) {
			continue
		}
		s.sent = h.propose("reconcile/"+string(name), &reconcile{
			account: string(name), inc: h.inc, fenceIndex: a.fenceIndex, reference: s.reference, facts: facts,
			unknown: uint64(s.report.uncharged()), differences: clipAll(s.report.Differences),
		}) || s.sent
	}
}

// uncharged returns the number of unknown orders whose exposure is missing from the gate, and so from
// the facts that replace the account's orphaned capacity.
func (r *Reconciled) uncharged() int { return max(0, r.Unknown-max(0, r.Charged)) }

// refused returns the code with which the ledger will reject r, or 0 if r is clean. A different
// code in the ledger belongs to an earlier report, so r must be proposed again.
func (r *Reconciled) refused() code {
	switch {
	case r.uncharged() > 0:
		return resUnknownOrders
	case len(r.Differences) > 0:
		return resDifference
	}
	return 0
}

// clipAll truncates a list and its strings to fit in a command.
func clipAll(list []string) []string {
	if len(list) > 16 {
		list = append(append([]string(nil), list[:16]...), fmt.Sprintf("and %d more", len(list)-16))
	}
	out := make([]string, len(list))
	for i, s := range list {
		out[i] = clip(s)
	}
	return out
}

// facts returns an account's positions and open quantities, or false if its gate is busy or not yet
// restored.
func (h *Holder) facts(name market.Account) ([]fact, bool) {
	g := h.engine.gates[name]
	if !g.restored.Load() {
		return nil, false
	}
	all, ok := g.snapshotLeaves()
	if !ok {
		h.at(h.now.Mono + int64(time.Millisecond))
		return nil, false
	}
	var facts []fact
	for _, s := range all {
		if s.pos == 0 && s.buys == 0 && s.sells == 0 {
			continue
		}
		facts = append(facts, fact{
			s.leaf.scope(leafScope).Strategy, s.leaf.scope(leafScope).Instrument, s.pos, s.buys, s.sells, s.longCost, s.shortCost, s.long, s.short,
		})
	}
	return facts, true
}
