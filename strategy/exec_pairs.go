package strategy

import (
	"cmp"
	"iter"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/run"
)

// maxPairs bounds the pairs that are under way. Beyond it, the oldest is no longer followed.
const maxPairs = 1024

// pair holds the entries of a handler call that opens both a long and a short position.
type pair struct {
	legs     []pairLeg
	phase    pairPhase
	filledAt market.Timestamp // when a review first found a fill, or 0
}

// pairs gives the entries of a pair one verdict, and reports a leg that is left alone.
//
//  1. exec adds each entry of a handler call, and handles it as if it were the only one.
//  2. Before any order of the call leaves, endCall judges the entries together. It lets them go,
//     makes them wait, or ends them all.
//  3. Each review of the waiting targets and orders judges them again, until one has been sent.
//  4. From then on, review compares the positions with the legs; see exec_pairs_alone.go.
//
// It sends no orders, and never touches the part of a request that reduces a position.
type pairs struct {
	run    *run.State
	report *reporter
	exec   pairsHost

	entries []pairLeg // of the current handler call
	missed  []pairLeg // plain entries of missed bars, until the targets of those bars are set
	all     []*pair   // oldest first
	due     int64     // of the next review, or 0
	changed bool      // since the last commit
}

// pairsHost is what pairs needs of exec.
type pairsHost interface {
	viewLeg(l *pairLeg) legView
	recallLeg(l *pairLeg)
	endLeg(l *pairLeg, reason string)
}

func newPairs(rs *run.State, report *reporter, exec pairsHost) pairs {
	return pairs{run: rs, report: report, exec: exec}
}

// addOrder adds the plain entry l, on top of the call's earlier ones.
func (ps *pairs) addOrder(l pairLeg) {
	if l.missedBy != 0 {
		ps.missed = append(ps.missed, l)
		return
	}
	qty := l.to - l.from
	for n := range ps.entries {
		if o := &ps.entries[n]; o.instrument == l.instrument && o.side == l.side && !o.rests {
			l.from = max(l.from, o.to)
		}
	}
	l.to = l.from + qty
	ps.entries = append(ps.entries, l)
}

func (ps *pairs) addTarget(l pairLeg) { ps.entries = append(ps.entries, l) }

// addMissed lets the plain entries of missed bars count for the targets that are being set.
func (ps *pairs) addMissed() {
	ps.entries = append(ps.entries, ps.missed...)
	ps.missed = nil
	slices.SortStableFunc(ps.entries, func(a, b pairLeg) int { return cmp.Compare(a.missedBy, b.missedBy) })
}

func (ps *pairs) discard() { ps.entries = ps.entries[:0] }

// legsIn yields the legs in i that are not settled.
func (ps *pairs) legsIn(i market.Instrument) iter.Seq2[*pair, *pairLeg] {
	return func(yield func(*pair, *pairLeg) bool) {
		for _, p := range ps.all {
			for n := range p.legs {
				if l := &p.legs[n]; l.instrument == i && !l.settled && !yield(p, l) {
					return
				}
			}
		}
	}
}

// phaseOf returns the phase of the latest pair that has the order d in i, or its target if d is zero.
func (ps *pairs) phaseOf(i market.Instrument, d risk.Cause) (phase pairPhase) {
	for p, l := range ps.legsIn(i) {
		if l.has(d) {
			phase = p.phase
		}
	}
	return phase
}

// retarget makes the legs of an earlier target follow the new target next.
func (ps *pairs) retarget(next *pairLeg, sized bool) {
	for _, l := range ps.legsIn(next.instrument) {
		if l.isTarget() {
			l.to = next.to
			l.rests = next.rests
			l.settled = l.side != next.side || sized && l.to <= l.from
			ps.noteChange()
			ps.wake(aloneAfter)
		}
	}
}

// noteLate records that the current call is too late for an entry in i.
func (ps *pairs) noteLate(i market.Instrument) {
	for n := range ps.entries {
		if l := &ps.entries[n]; l.instrument == i {
			l.reason = endedLate
		}
	}
}

// noteEnd records why the order d in i has ended, or its target if d is zero. An order keeps its
// first reason. Text is the venue's.
func (ps *pairs) noteEnd(i market.Instrument, d risk.Cause, reason, text string) {
	for n := range ps.entries {
		if l := &ps.entries[n]; l.instrument == i && l.order == d {
			l.reason = cmp.Or(l.reason, reason)
		}
	}
	for _, l := range ps.legsIn(i) {
		if l.has(d) && l.reason != reason && (l.isTarget() || l.reason == "") {
			l.reason = reason
			l.text = text
			ps.noteChange()
		}
		ps.wake(aloneAfter)
	}
}

// endCall judges the entries of a handler call. Those of several missed bars are set in one step.
func (ps *pairs) endCall() {
	all := ps.entries
	ps.entries = nil
	for rest := all; len(rest) > 1; {
		n := 1
		for n < len(rest) && rest[n].missedBy == rest[0].missedBy {
			n++
		}
		if legs := pairOf(rest[:n]); legs != nil {
			ps.begin(legs)
		}
		rest = rest[n:]
	}
	ps.entries = all[:0]
}

// begin gives the legs of a call their first verdict. It does not keep the slice.
func (ps *pairs) begin(legs []pairLeg) {
	p := ps.withTargets(legs)
	if p != nil && !slices.ContainsFunc(legs, func(l pairLeg) bool { return !l.repeats }) {
		return
	}
	_, old := ps.run.LateEventInstant()
	old = old || ps.run.LateDelay() > 0
	view := ps.view(legs)
	view.late = view.late || slices.ContainsFunc(legs, func(l pairLeg) bool { return l.reason == endedLate })
	phase, end := view.firstVerdict(!old && legs[0].missedBy == 0)
	switch {
	case phase == unpaired:
	case p == nil:
		ps.all = append(ps.all, &pair{legs: slices.Clone(legs), phase: phase})
		ps.all = slices.Delete(ps.all, 0, max(0, len(ps.all)-maxPairs))
		ps.noteChange()
		ps.wake(aloneAfter)
	case p.phase != pairStarted:
		ps.enter(p, phase)
	}
	for n := range legs {
		switch l := &legs[n]; {
		case end != "" && !l.repeats: // an earlier call stands
			ps.exec.endLeg(l, end)
		case phase == pairWaits:
			ps.exec.recallLeg(l)
		}
	}
}

// withTargets returns the pair that follows the targets of all the legs already, or nil.
func (ps *pairs) withTargets(legs []pairLeg) (found *pair) {
	for n := range legs {
		var latest *pair
		for p, l := range ps.legsIn(legs[n].instrument) {
			if l.isTarget() && legs[n].isTarget() {
				latest = p
			}
		}
		if latest == nil || n > 0 && latest != found {
			return nil
		}
		found = latest
	}
	return found
}

func (ps *pairs) view(legs []pairLeg) (sum pairView) {
	for n := range legs {
		switch l := &legs[n]; {
		case ps.filled(l) > 0:
			sum.add(l, legView{state: legSent})
		case !l.settled:
			sum.add(l, ps.exec.viewLeg(l))
		}
	}
	return sum
}

func (ps *pairs) filled(l *pairLeg) float64 { return l.filled(ps.run.Blotter.Position(l.instrument)) }

// judge renews the verdicts of the pairs that have not started. It must precede each review of
// waiting entries.
func (ps *pairs) judge() {
	if len(ps.all) == 0 || ps.run.Startup.BeforeCatchUp() {
		return
	}
	for _, p := range ps.all {
		if p.phase == pairStarted {
			continue
		}
		view := ps.view(p.legs)
		phase, end := view.verdict()
		ps.enter(p, phase)
		for n := range p.legs {
			if l := &p.legs[n]; end != "" && !l.settled {
				ps.exec.endLeg(l, end)
			}
		}
	}
	ps.prune()
}

func (ps *pairs) enter(p *pair, phase pairPhase) {
	if p.phase != phase {
		p.phase = phase
		ps.noteChange()
	}
}

func (ps *pairs) prune() {
	ps.all = slices.DeleteFunc(ps.all, func(p *pair) bool { return p.phase == unpaired })
}

// restate converts the legs in the instrument of a corporate action.
func (ps *pairs) restate(a market.CorporateAction) {
	for _, p := range ps.all {
		for n := range p.legs {
			if l := &p.legs[n]; l.instrument == a.Instrument {
				l.from = a.Qty(l.from)
				l.to = a.Qty(l.to)
				ps.noteChange()
			}
		}
	}
}
