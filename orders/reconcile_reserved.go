package orders

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// After a crash in horizon mode, a status request for each reserved ID takes minutes. A mass status answers
// for all of them, but may list only open orders, and FIX lets a resend skip reports. It therefore counts
// only if no message is known to be lost and the positions match the venue's. Fills that net to zero
// pass that comparison, so the IDs that would have been used next still get a request of their own.

const (
	// deniedPerTick keeps the records of a large block within the journal's queue.
	deniedPerTick = 512
	// probeDepth is how many successive IDs the venue must deny before the rest of their block counts
	// as unused. One is not enough, because a venue need not remember an order that it has rejected.
	probeDepth = 4

	unansweredProbes = "the venue did not answer whether the order IDs reserved before a crash were used, so fills " +
		"that net to zero may be missing; see docs/operations/takeover.md"
)

// probe is the latest status request for a reserved ID.
type probe struct{ sent, deadline int64 } // monotonic

// listAnswersFor reports whether denyUnlistedIDs settles the reserved ID o, as far as is known yet. o may
// be nil.
func (rc *reconcile) listAnswersFor(o *order) bool {
	return o != nil && o.phantom && !rc.deps.Options.NoMassStatus && rc.partial == nil &&
		(rc.machine.takingOver || !o.arrived && !rc.unclearID && (rc.atLogon || rc.result.State == PositionsVerified))
}

// denyUnlistedIDs journals the omission of each reserved ID from a mass status as the venue's denial. It
// requests as many lists as an order needs denials. listed is the request time of the last complete one.
// A takeover without a copy does not wait for the positions, because it reads them afterwards.
func (rc *reconcile) denyUnlistedIDs(listed int64) {
	m := rc.machine
	if m.sought == 0 || !m.listWhole || m.listing || rc.atLogon && !m.takingOver {
		return
	}
	ids := slices.DeleteFunc(slices.Clone(m.sweep()), func(o *order) bool { return !rc.listAnswersFor(o) })
	ids = slices.DeleteFunc(ids, func(o *order) bool { return rc.now.Mono < rc.denialDue(o) })
	if slices.ContainsFunc(ids, func(o *order) bool { return listed < rc.denialDue(o) }) {
		rc.host.step(AskAll{})
		return
	}
	probing, unanswered := rc.probeIDs()
	switch {
	case len(ids) == 0, probing:
		return
	case !m.takingOver && (rc.asked <= listed || rc.request != nil):
		// An order may have filled since the last comparison, so the list needs a later one.
		rc.soon = rc.soon || rc.asked <= listed
		rc.checkPositions()
		return
	case unanswered && !rc.deps.Ledger.RequireReset(unansweredProbes, rc.now):
		return
	}
	for _, o := range ids[:min(len(ids), deniedPerTick)] {
		if !rc.host.record(Absent(o.ID)) {
			return
		}
	}
}

// denialDue returns the monotonic time from which the next denial of o counts.
func (rc *reconcile) denialDue(o *order) int64 {
	return o.absentAt + int64(rc.machine.opt.AbsentSpacing)
}

// probeIDs requests the status of the reserved IDs that follow a used one or begin a block. Each order that
// turns up extends the search. probing is true until the venue has denied them or has failed to answer.
func (rc *reconcile) probeIDs() (probing, unanswered bool) {
	if rc.machine.takingOver { // an operator compares the account with the venue's statement
		return false, false
	}
	for _, o := range rc.machine.sweep() {
		if !rc.listAnswersFor(o) || !rc.machine.followsUsedID(o.ID) {
			continue
		}
		p, asked := rc.probes[o.ID]
		if asked = asked && p.sent > o.absentAt; asked && rc.now.Mono >= p.deadline && rc.deps.Ledger != nil {
			unanswered = true
			continue
		}
		probing = true
		due := rc.denialDue(o)
		if asked {
			due = p.sent + int64(rc.deps.AnswerAfter)
		}
		if rc.now.Mono >= due && rc.host.requestStatus(o.New) {
			rc.probes[o.ID] = probe{sent: rc.now.Mono, deadline: rc.now.Mono + int64(rc.deps.AnswerAfter)}
		}
	}
	return probing, unanswered
}

// followsUsedID reports whether one of the probeDepth IDs before id is not a placeholder. Blocks are never
// adjacent, so that holds for the first IDs of each.
func (m *Machine) followsUsedID(id market.ClOrdID) bool {
	group, epoch, seq, _ := ParseID(id)
	for n := range uint64(probeDepth) {
		before, err := MakeID(group, epoch, seq-1-n)
		if o := m.ids.Get(before); err != nil || o == nil || !o.phantom {
			return true
		}
	}
	return false
}

// onNoAnswer takes the venue's rejection of a status request.
func (rc *reconcile) onNoAnswer(id market.ClOrdID) {
	if p, asked := rc.probes[id]; asked {
		rc.probes[id] = probe{sent: p.sent, deadline: rc.now.Mono}
	}
}

// onReport takes a report that has been applied. One that names a reserved ID without giving the order's
// terms shows that the ID was used.
func (rc *reconcile) onReport(r *Report) {
	if o := rc.machine.ids.Get(r.ID); o != nil && o.phantom {
		rc.unclearID = true
	}
}
