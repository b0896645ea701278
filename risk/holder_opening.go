package risk

import (
	"cmp"
	"slices"
	"time"
)

// stuck records which condition is keeping a scope from opening, and since when.
type stuck struct {
	why      Code
	since    int64
	reported bool
}

// leadTerm does the leader's work: it opens the term, seeds the limits and moves each ready scope
// toward OPEN. The ledger rejects mode changes from past terms, so a deposed leader is harmless.
func (h *Holder) leadTerm(l *ledger) {
	term := h.log.Term()
	h.engine.machine.vacancies.leads = term
	if l.opened < term {
		h.propose("term", &termOpen{term, h.engine.cfg.Node})
		return
	}
	if !l.seeded {
		h.propose("seed", &seed{h.engine.cfg.Limits, LimitsHash(h.engine.cfg.Limits)})
		return
	}
	h.proposeDigest(l)
	h.evictSilent(l)
	if h.engine.stopping.Load() {
		return
	}
	for _, k := range l.unopened() {
		c := h.consent(l, k)
		why := l.openingBlocker(k, c)
		h.noteProgress(k, why)
		if why != "" {
			continue
		}
		next := ReduceOnly
		if l.phases[k].mode == ReduceOnly {
			next = Open
		}
		h.propose("phase/"+k.String(), &phase{term, k, next, c.auto, c.first, c.by})
	}
}

// noteProgress calls Events.Stuck once when one condition has blocked a scope for
// Opening.StuckAfter.
func (h *Holder) noteProgress(k Scope, why Code) {
	p := h.progress[k]
	if p.why != why {
		p = stuck{why, h.now.Mono, false}
	}
	waited := time.Duration(h.now.Mono - p.since)
	if why != "" && !p.reported && waited >= h.engine.cfg.Opening.StuckAfter {
		p.reported = true
		if h.engine.events.Stuck != nil {
			h.engine.events.Stuck(k, why, waited)
		}
	}
	h.progress[k] = p
}

// scopeModes holds the modes that the ledger allows in a scope. The gate checks the latches itself.
type scopeModes struct {
	usual  CaseMode
	exempt CaseMode // for orders with an Exemption
}

// accountModes returns the stricter of the account's and the firm's modes.
func (h *Holder) accountModes(l *ledger, account Scope) scopeModes {
	firm, own := h.scopeModes(l, Firm), h.scopeModes(l, account)
	return scopeModes{stricter(firm.usual, own.usual), stricter(firm.exempt, own.exempt)}
}

func stricter(a, b CaseMode) CaseMode {
	if b.Mode.Severity() > a.Mode.Severity() {
		return b
	}
	return a
}

// scopeModes returns the modes of the firm or an account. The ledger relaxes no scope that is
// latched. A scope that meets every other opening condition therefore counts as REDUCE_ONLY, for
// all orders if its latches allow that, and otherwise for those with an Exemption.
func (h *Holder) scopeModes(l *ledger, k Scope) scopeModes {
	p := l.phases[k]
	if p == nil || l.opened == 0 {
		m := CaseMode{Closed, cmp.Or(l.openingBlocker(k, consent{}), CodeTermOpening), k}
		return scopeModes{m, m}
	}
	if p.mode == Open && l.opened == l.term {
		h.seen.openIn[k] = l.opened
		return scopeModes{CaseMode{Mode: Open}, CaseMode{Mode: Open}}
	}
	m, latched := CaseMode{p.mode, h.blocker(l, k), k}, modeInForce(l.latches, k)
	switch {
	case m.Mode == Closed && latched != Closed && h.seen.relaxed[k] == p.epoch:
		m.Mode = CancelOnly // CLOSED would cancel the exits that were allowed since
	case l.opened != l.term:
		m.Mode = m.Mode.Merge(CancelOnly) // an election pauses new orders, but cancels none
	}
	modes := scopeModes{m, m}
	switch {
	case m.Code == CodeTripped:
		modes.usual.Mode, modes.exempt.Mode = latched, ReduceOnly
		if latched != Closed {
			h.seen.relaxed[k] = p.epoch
		}
	case m.Code == CodeNeedsOperator && latched.Severity() >= CancelOnly.Severity():
		modes.usual.Code = CodeTripped
	}
	return modes
}

// blocker returns why a scope is not OPEN. It is CodeTripped only if nothing else blocks the scope.
// A trip must not replace an operator's consent, so the scope must then have consent to open, or
// have been closed by nothing but latches.
func (h *Holder) blocker(l *ledger, k Scope) Code {
	c, wasOpen := h.consent(l, k), h.seen.openIn[k] == l.opened
	why := l.openingBlocker(k, c)
	if k == Firm && why == CodeHolderSilent && wasOpen && l.latched(k) != Open {
		why = CodeTripped // another node is restarting, which would not affect an open firm either
	}
	switch {
	case why != CodeTripped:
		delete(h.seen.openIn, k)
		return cmp.Or(why, CodeTermOpening) // ready, but the entry that opens it has not been applied yet
	case wasOpen || c.opens(l.phases[k]):
		h.seen.openIn[k] = l.opened
		return CodeTripped
	}
	return CodeNeedsOperator
}

// consent returns what authorizes opening a scope: the configured policy or an operator.
func (h *Holder) consent(l *ledger, k Scope) consent { return l.withConsent(k, h.policy(l)) }

// policy returns what the configuration authorizes.
func (h *Holder) policy(l *ledger) consent {
	return consent{
		auto:  h.opensAutomatically(l, "risk.reopen", h.engine.cfg.Reopen),
		first: h.opensAutomatically(l, "risk.first_open", h.engine.cfg.FirstOpen),
	}
}

// needsOperator reports whether any part of a scope is waiting only for an operator's consent to open. It
// disregards ended consents, which the leader may have lost with a snapshot.
func (h *Holder) needsOperator(l *ledger, of Scope) bool {
	return slices.ContainsFunc(l.unopened(), func(k Scope) bool {
		c := h.policy(l)
		c.by = l.consentingOperator(k)
		return of.Covers(k) && l.openingBlocker(k, c) == CodeNeedsOperator
	})
}

// leaderIgnoresConsent reports whether part of a scope needs a consent, and the leader's release counts
// only the resets that it receives itself.
func (h *Holder) leaderIgnoresConsent(l *ledger, of Scope) bool {
	if n := l.nodes[l.leader]; n == nil || n.reads >= standbyVersion || l.leader == h.engine.cfg.Node {
		return false
	}
	return slices.ContainsFunc(l.unopened(), func(k Scope) bool { return of.Covers(k) && !h.policy(l).opens(l.phases[k]) })
}

// WaitingScope is the firm or an account that the cluster has not opened for trading.
type WaitingScope struct {
	Scope Scope
	Mode  Mode
	Code  Code // the first unmet condition; empty if the leader is about to open the scope
}

func (h *Holder) waitingScopes(l *ledger) (out []WaitingScope) {
	for k, p := range l.phases {
		if p.mode != Open {
			out = append(out, WaitingScope{k, p.mode, l.openingBlocker(k, h.consent(l, k))})
		}
	}
	slices.SortFunc(out, func(a, b WaitingScope) int { return a.Scope.compare(b.Scope) })
	return out
}

// syncTrips keeps local latches, trip files and the ledger consistent. It proposes latches missing
// from the ledger, sets and stores those in the ledger, and removes those that were reset.
func (h *Holder) syncTrips(l *ledger) {
	for _, t := range h.engine.Latches() {
		if _, found := l.findLatch(t.ID); found {
			continue
		}
		if slices.Contains(l.cleared, t.ID) {
			h.engine.unlatch(t.ID)
			continue
		}
		if !h.awaitsOwnership(l, t) {
			h.propose("trip/"+t.ID, &trip{t})
		}
	}
	if h.inc != 0 {
		h.engine.replay.over.Store(true)
	}
	for _, t := range l.latches {
		h.engine.latchCommitted(t)
	}
	held := map[string]bool{}
	for _, t := range h.engine.Latches() {
		held[t.ID] = true
		h.engine.files.keep(t)
	}
	for _, id := range h.engine.files.ids() {
		if held[id] || !slices.Contains(l.cleared, id) && !slices.Contains(h.abandoned, id) {
			continue
		}
		h.engine.files.drop(id)
	}
}
