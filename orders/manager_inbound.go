package orders

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/risk"
)

// received journals a venue message and then applies it.
func (m *Manager) received(in Inbound) {
	if _, own := in.(Unsent); own { // comes from the gateway; the machine journals it
		m.step(in)
		return
	}
	if v, own := in.(Resent); own {
		m.resends.onResent(v)
		return
	}
	m.crash(CrashHeard)
	if len(m.machine.fallbacks) > 0 {
		m.adoptNamed(in)
	}
	m.heard = m.heard || fromVenue(in)
	// The journal's codec and the hook need a value.
	if r, ok := in.(*Report); ok && m.discarding && m.deps.Events.Report == nil && !r.amends() && r.wellFormed() {
		m.settleFee(r)
		m.settleTime(r)
		m.applyInbound(r, r)
		return
	}
	in = byValue(in)
	switch v := in.(type) {
	case StatusUnsupported:
		m.settlement.onUnsupported(v)
		return
	case Report:
		if v.amends() {
			m.takeover.onAmendment()
		}
		if v.wellFormed() {
			if m.settle(&v) {
				in = v
			}
			m.applyInbound(in, &v)
			return
		}
	}
	if m.receivedPositions(in) || m.savedFills.onAnswer(in) {
		count(m.nextIn, in)
		return
	}
	if in = m.complete(in); in == nil {
		return
	}
	in = m.settled(sanitize(in))
	if r, ok := in.(Report); ok {
		m.applyInbound(in, &r)
	} else if a, ok := in.(Answer); ok && a.kind == found {
		m.applyInbound(in, &a.report)
	} else if ok && a.notFound {
		m.applyInbound(in, nil)
		m.lost.onNotFound(a.id)
	} else {
		m.applyInbound(in, nil)
	}
}

// applyInbound journals and applies a message that is in its final form. r is the order's state in a
// Report or an Answer, or nil.
func (m *Manager) applyInbound(in Inbound, r *Report) {
	m.tripOnIntrusion(r)
	if r != nil && r.Type == ExecRestated {
		m.stops.beforeRestatement(r)
	}
	l, link := in.(Link)
	if link && l.Event != LinkReplayed {
		m.abandonPaced()
	}
	m.reconcile.onInbound(in)
	m.settlement.beforeInbound(in)
	m.evidence = m.journalInbound(in)
	if r == nil {
		count(m.nextIn, in)
	} else if !m.discarding { // the number says where the journal ends
		r.countIn(m.nextIn)
	}
	m.crash(CrashEvidence)
	if m.deps.Events.Report != nil {
		m.deps.Events.Report(in)
	}
	if link {
		m.cut(l)
		m.linked(l)
	}
	reconciling := m.machine.session == sessionReconciling
	asked, whole, overlapped := m.listEnds(in), m.machine.lists, !m.machine.listing
	m.step(in)
	switch {
	case asked > 0 && m.machine.lists > whole:
		m.listed, m.listShort = asked, false
	case asked > 0:
		// The reply to an earlier request for one order can be counted as part of the list, and a request
		// during a list spoils both replies. Stops wait for a whole list, so the first repeat has no backoff.
		end, _ := in.(MassEnd)
		spoiled := overlapped || m.machine.answers > end.Count && !m.listShort
		if spoiled && !m.machine.listWhole && len(m.lists) == 0 {
			m.step(AskAll{})
		}
		m.listShort = true // not as long as announced, or overlapped by another request
	}
	m.settlement.afterInbound(in)
	m.stops.noteDiscoveredStop(r)
	if _, answer := in.(Answer); r != nil && !answer && m.machine.sought > 0 {
		m.reconcile.onReport(r)
	}
	if _, answer := in.(Answer); answer && reconciling {
		m.crash(CrashAnswered)
	}
	if link && l.Event == LinkLogout {
		m.post(risk.Session{Account: m.deps.Options.Account})
	}
	m.evidence = 0
	if m.reconcile.blocksOpening() {
		m.reconcile.checkPositions()
	}
}

// receivedPositions handles a reply to a position request, and reports whether in is one.
func (m *Manager) receivedPositions(in Inbound) bool {
	switch v := in.(type) {
	case PositionReport:
		if m.machine.takingOver {
			m.takeover.onPosition(v)
		} else {
			m.reconcile.onPosition(v)
		}
	case PositionsUnavailable:
		m.reconcile.onUnavailable(v)
		m.takeover.onUnavailable(v)
	default:
		return false
	}
	return true
}

// Venues report the same outcome in several ways. The Manager rewrites such reports before it
// journals them, so a record means the same to every release that replays it.

// reasonOther is the CxlRejReason of a rejection that gives no cause.
const reasonOther = 99

// needsNormalizing reports whether normalize may change r.
func (r *Report) needsNormalizing() bool {
	return r.Status.endsDay() || r.Type.endsDay() || r.Type == ExecRejected
}

// endsDay reports whether s is done for day, or calculated, which FIX defines as filled or done for
// day.
func (s Status) endsDay() bool { return s == StatusDoneForDay || s == StatusCalculated }

func (t ExecType) endsDay() bool { return t == ExecDoneForDay || t == ExecCalculated }

// normalize returns the message to journal for r.
func (m *Machine) normalize(r Report) Inbound {
	o := m.named(&r)
	if r.Type == ExecRejected {
		// Applied as a report, it would end an order that is still working.
		if q := requestNamed(o, r.ID); q != nil && q.kind != kindNew && (q.ev.open() || q.ev == lost) {
			return CancelReject{Origin: r.Origin, ID: r.ID, Orig: r.Orig, OrderID: r.OrderID, Status: r.Status, Reason: reasonOther, Text: r.Text}
		}
		return r
	}
	// A report that is left as done for day or calculated and disagrees with our state causes a
	// status request.
	switch was := r.Type; {
	case !r.setFinalStatus(o) || !was.endsDay():
	case o != nil && r.Cum <= o.cum && (o.ended() || o.cum >= o.qty && !o.phantom):
		return Cursor{r.Origin} // its end is already known
	case r.Status != StatusFilled && (o == nil || !o.ended()):
		r.Type, r.Text = ExecExpired, strings.TrimSpace("reported as "+was.String()+" "+r.Text)
	}
	return r
}

// normalizeAnswer is like normalize for a status reply.
func (m *Machine) normalizeAnswer(a Answer) Answer {
	a.report.setFinalStatus(cmp.Or(m.byID(a.id), m.named(&a.report)))
	return a
}

// setFinalStatus gives an end-of-day report a final status if the order can execute nothing more,
// and reports whether it did. o is nil for an order that is not known.
func (r *Report) setFinalStatus(o *order) bool {
	total, guessed := r.Qty, o == nil || o.foreign || o.phantom // its time in force is not known
	if o != nil {
		total = cmp.Or(total, o.qty)
	}
	switch {
	case total > 0 && r.Cum >= total:
		r.Status = StatusFilled
	case o != nil && o.w == wCanceled && o.why != ReasonAbsent && o.why != ReasonOperator:
		r.Status = StatusCanceled
	case r.Status.reportedEnd():
	case guessed && r.Leaves == 0, !guessed && !o.gtc(), o != nil && o.w == wExpired:
		r.Status = StatusExpired
	default: // a GTC order resumes on the next day
		return false
	}
	r.Leaves = 0
	return true
}

// Size limits that make every venue message fit in a journal record. Free text is truncated. A
// truncated ID could match another order, so a report with an oversized ID is treated as garbled.
const (
	maxText = 1 << 10 // bytes of free text
	maxID   = 1 << 8  // bytes of an id
)

// Compile-time check that a report, with six IDs, its text and its other fields, fits in a record.
const _ = uint(journal.MaxBody - (6*maxID + maxText + 1<<10))

// sanitize applies the size limits to a venue message.
func sanitize(in Inbound) Inbound {
	switch v := in.(type) {
	case Report:
		if !v.idsFit() {
			return Garbled(boundedID(v.ID)).About(boundedID(v.ID), boundedID(v.OrderID))
		}
		if len(v.Text) > maxText {
			v.Text = cutText(v.Text)
			return v
		}
	case Answer:
		if len(v.id) > maxID || len(v.oid) > maxID || !v.report.idsFit() {
			return NoAnswer(boundedID(v.id)).About(boundedID(v.id), boundedID(v.oid))
		}
		if len(v.report.Text) > maxText {
			v.report.Text = cutText(v.report.Text)
			return v
		}
	case CancelReject:
		if len(v.Text) > maxText || len(v.ID) > maxID || len(v.Orig) > maxID || len(v.OrderID) > maxID {
			v.ID, v.Orig, v.OrderID, v.Text = boundedID(v.ID), boundedID(v.Orig), boundedID(v.OrderID), cutText(v.Text)
			return v
		}
	case BusinessReject:
		if len(v.Text) > maxText || len(v.ID) > maxID {
			v.ID, v.Text = boundedID(v.ID), cutText(v.Text)
			return v
		}
	case SessionReject:
		if len(v.Text) > maxText || len(v.ID) > maxID {
			v.ID, v.Text = boundedID(v.ID), cutText(v.Text)
			return v
		}
	case Missed:
		v.Why = cutText(v.Why)
		return v
	case Link:
		if len(v.Why) > maxText {
			v.Why = cutText(v.Why)
			return v
		}
	}
	return in
}

// idsFit reports whether every ID in r is within the size limit.
func (r *Report) idsFit() bool {
	return max(len(r.ID), len(r.Orig), len(r.OrderID), len(r.ExecID), len(r.ExecRef)) <= maxID
}

// boundedID returns its argument, or "" if it is too long for an ID.
func boundedID[S ~string](name S) S {
	if len(name) > maxID {
		return ""
	}
	return name
}

func cutText(s string) string { return strings.ToValidUTF8(s[:min(len(s), maxText)], "") }

// tripOnIntrusion calls Deps.Trip or Events.Unrecorded if r shows an order for which no risk
// capacity is reserved. It runs before r is journalled, so a crash cannot keep the message and
// skip the call.
func (m *Manager) tripOnIntrusion(r *Report) {
	if m.deps.Trip == nil && m.deps.Events.Unrecorded == nil || m.machine.takingOver || m.partial != nil { // unknown orders are expected then
		return
	}
	if r == nil || r.Status == StatusRejected || m.second != "" { // detach has reported that one
		return
	}
	o, open := m.machine.named(r), r.Status.reportedOpen()
	describe := func(what string) string {
		return fmt.Sprintf("order %q in %s %s", heldID(r.ID, r.OrderID), r.Instrument, what)
	}
	trip := func(mode risk.Mode, what string) {
		if m.deps.Trip != nil {
			m.deps.Trip(mode, describe(what))
		}
	}
	if o != nil {
		if o.writtenOff() && (open || r.Cum > o.cum) {
			trip(risk.Closed, "appeared at the venue after it was closed as absent or resolved")
		}
		if o.lostState() == lostSuperseded {
			trip(risk.Closed, "appeared at the venue after it was replaced, and can reverse the position")
		}
		return
	}
	group, _, _, ours := ParseID(r.ID)
	switch {
	case !open && (m.machine.isSpent(r.ID) || m.machine.predatesTakeover(r)):
	case ours && group == m.deps.Log.Group() && !m.machine.isSpent(r.ID) && m.deps.Events.Unrecorded != nil:
		if (open || r.Leaves > 0 || r.Cum > 0) && !m.machine.isSpent(r.Orig) && !m.machine.predatesTakeover(r) {
			m.deps.Events.Unrecorded(describe("has this node's ID prefix but is not in its journal"))
		}
	case ours:
		trip(risk.Closed, "was sent by another node or an earlier owner of the account")
	default:
		trip(risk.CancelOnly, "was not placed by this node")
	}
}

// onReceived applies a message of the venue session, and retries the orders that it may have made room for.
func (m *Manager) onReceived(in Inbound) {
	m.freed = false
	if m.deps.UniqueIDs {
		in = m.separateSecondOrder(byValue(in))
	}
	m.received(in)
	if m.second != "" {
		m.cancelSecondOrder()
	}
	if m.freed && m.deferred.size > 0 {
		m.retryFreed()
	}
}

// byValue replaces a *Report with the Report.
func byValue(in Inbound) Inbound {
	if r, ok := in.(*Report); ok {
		return *r
	}
	return in
}

// wellFormed reports whether r can skip complete and sanitize, each of which would copy it.
func (r *Report) wellFormed() bool {
	return !r.needsNormalizing() && r.idsFit() && len(r.Text) <= maxText
}
