package orders

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// place assigns an ID to an order, validates it, runs the risk check and journals it. The order is
// sent when its record is durable, or immediately in horizon mode.
func (m *Manager) place(v *Place) {
	if isLevelRequest(&v.Intent) {
		if v.Alive == nil || v.Alive() == nil || m.commits.has(v.Intent.Strategy) {
			m.applyLevelRequest(&v.Intent)
		}
		return
	}
	if v.Intent.Amends != (risk.Amends{}) {
		m.replace(replaceOf(v))
		return
	}
	key := idempotencyKey{v.Intent.Strategy, v.Intent.Cause}
	replaced := m.deferred.take(key) // a repeat replaces the order that is waiting
	if v.Intent.Repeat && replaced == nil {
		m.repeats(key) // if not, the end of the first request answers both
		return
	}
	v.Intent.Qty = m.trimForFees(exitKeyOf(&v.Intent), v.Intent.Qty, nil)
	if !m.stops.exemptBracketStop(&v.Intent) {
		m.refuse(v.Intent, ReasonCancelled)
		return
	}
	m.takeover.reviewUnassignedStops()
	m.stops.beforeOrder(&v.Intent)
	w := deferredOrder{since: m.now.Mono}
	w.Place = *v
	m.tryPlace(&w)
}

// placeStop places the order of a guarded stop or a bracket's stop, which never waits. It returns why
// the order was refused, or "". A refusal is emitted too.
func (m *Manager) placeStop(in risk.Intent) Reason {
	m.refusal = ""
	m.tryPlace(&deferredOrder{Place: Place{Intent: in}, since: m.now.Mono, restores: true})
	return m.refusal
}

func (m *Manager) tryPlace(v *deferredOrder) {
	in := v.Intent
	if !v.restores && m.repeats(idempotencyKey{in.Strategy, in.Cause}) {
		return
	}
	in.ID, in.Account = m.nextID(), m.deps.Options.Account
	if in.TTL <= 0 {
		in.TTL = m.deps.TTL
	}
	if in.Decided == 0 {
		in.Decided = m.now.Mono
	}
	t := m.timingOf(v)
	why := m.refusesPlace(&v.Place, &in)
	if why == "" && (!v.restores || m.stops.isNew(idempotencyKey{in.Strategy, in.Cause})) {
		why = m.takeover.refusesOrder(&in)
	}
	if why == "" {
		why = m.fit(&in)
	}
	if why == "" {
		why = m.sessionRefuses(&in)
	}
	if why != "" {
		m.decide(&in, t, why)
		return
	}
	if !m.admit(v, &in) {
		return
	}
	if why := m.refusesShort(&in); why != "" {
		m.decide(&in, t, why)
		return
	}
	if m.reconcile.mismatched(in.Instrument) && !m.reconcile.trimToBoth(&in, v.restores) {
		m.decide(&in, t, Reason(risk.CodeBreak))
		return
	}
	if m.takeover.reversesAtVenue(&in, in.Qty, nil) {
		m.decide(&in, t, m.stops.stopRefusal(&in, Reason(risk.CodeReduceOnly)))
		return
	}
	if err := m.stops.leaveRoom(&in); err != nil {
		if !m.deferOrder(*v, in, err) {
			m.decide(&in, t, refusalOf(err))
		}
		return
	}
	id, ahead := m.nextReservedID(v.Held || v.restores || m.deps.Block > 0 && m.stops.dependOn(&in))
	unreserved := in.ID
	if ahead {
		in.ID = id
	} else if v.id != "" {
		in.ID = v.id
	}
	t.CheckStart = m.mono()
	var w pending
	err := checkWith(m.deps.Gate, &w.permit, &in, m.now)
	t.CheckEnd, t.Checked = m.mono(), true
	if err != nil {
		in.ID = unreserved
		if !m.deferOrder(*v, in, err) {
			m.decide(&in, t, m.stops.stopRefusal(&in, refusalOf(err)))
		}
		return
	}
	if limit, misses := m.limitForFinerQuote(&in, &w.permit); misses {
		m.deps.Gate.Veto(in.ID)
		m.retryAtLimit(*v, in, limit)
		return
	}
	m.decide(&in, t, "")
	m.crash(CrashChecked)
	m.appendIntent(&w, v.Held, ahead)
	if m.deps.UniqueIDs {
		m.resends.onPlaced(&in, &w.permit)
	}
	if (in.Exemption != nil || v.restores) && in.Type != market.Stop {
		// Its scope may be CLOSED, or its strategy down, so delay the cancel until it could execute.
		wait := in.TTL + m.deps.AnswerAfter
		if m.deps.CancelIOCAfter > 0 && in.TIF == market.IOC { // cancelImmediate ends it sooner unless it is marketable
			wait = maxIOCLife
		}
		m.cancelRetries[in.ID] = cancelRetry{of: Ref{ID: in.ID}, due: m.now.Mono + int64(wait)}
	}
}

// retryAtLimit tries the order in of w again as a marketable limit order.
func (m *Manager) retryAtLimit(w deferredOrder, in risk.Intent, limit market.Price) {
	in.Type = market.Limit
	in.Price = limit
	in.Marketable = true
	w.Intent = in
	m.tryPlace(&w)
}

// repeats reports whether key is spent, and then renews it and emits EventRepeated.
func (m *Manager) repeats(key idempotencyKey) bool {
	if s, waits := m.stops.awaitsOrder(key); waits {
		m.emitCopy(eventOf(EventRepeated, waitingState(key, s)))
	} else if o := m.machine.spentBy(key); o != nil {
		m.renewKey(o)
		m.emitCopy(eventOf(EventRepeated, m.machine.copyOf(o)))
	} else {
		return false
	}
	return true
}

// refusesPlace returns why an intent is refused before the gate is asked, or "".
func (m *Manager) refusesPlace(v *Place, in *risk.Intent) Reason {
	if v.Alive != nil && v.Alive() != nil && !m.outlivesRun(in) {
		return ReasonFenced
	}
	if i := slices.Index(m.early, idempotencyKey{in.Strategy, in.Cause}); i >= 0 {
		m.early = slices.Delete(m.early, i, i+1)
		return ReasonCancelled
	}
	if in.PostOnly && (in.Type != market.Limit || in.TIF != market.Day && in.TIF != market.GTC) {
		return ReasonUnsupported
	}
	n := newOf(in)
	if why := m.machine.RefusesNew(&n); why != "" {
		return why
	}
	if m.reconcile.mismatched(in.Instrument) && !m.reconcile.admits(in, &n) {
		return Reason(risk.CodeBreak)
	}
	if m.reusesKeyInUpgrade(in) {
		return reasonMixedBuilds
	}
	if why := cmp.Or(m.stops.refusesLevel(in), m.stops.refusesEntry(in), m.refusesStopOf(in)); why != "" {
		return why
	}
	if m.deps.Log.State() != journal.OK || m.hasBacklog() || v.uncommitted {
		return ReasonJournal
	}
	return ""
}

// appendIntent journals an order. An order with a reserved ID is sent immediately; any other waits
// until its record is durable.
func (m *Manager) appendIntent(w *pending, held, ahead bool) {
	if l, ok := m.deps.Log.(*fencedLog); ok && ahead { // the send need not wait for the committer's wake-up
		l.delayCommit()
		defer l.commit()
	}
	in := w.permit.Intent()
	m.stops.guard(&in)
	m.stops.setEntryLevel(&in)
	c := &m.creating
	c.New, c.Cause, c.TTL, c.Held = newOf(&in), in.Cause, in.TTL, held
	c.attribution = m.attribute(&in)
	w.known = len(m.machine.fallbacks) > 0 && m.standbysKnow(&in)
	if len(m.swaps.underWay) > 0 {
		delete(m.swaps.underWay, c.exitKey().positionKey)
	}
	lsn, err := m.append(c)
	if err != nil {
		if ahead {
			m.blocks[0].abandon()
		}
		m.deps.Gate.Veto(in.ID)
		m.refuse(in, ReasonJournal)
		return
	}
	if m.deps.Events.Intent != nil {
		m.deps.Events.Intent(new(in)) // a copy, so that in stays on the stack
	}
	m.paced.add(&in)
	w.lsn, w.id, w.since = lsn, in.ID, m.now.Mono
	if held {
		m.held[in.ID] = *w
	}
	if ahead {
		m.blocks[0].next++
	} else {
		m.pending = slices.Grow(m.pending, 1)[:len(m.pending)+1] // append would copy it twice
		m.pending[len(m.pending)-1] = *w
	}
	m.step(c)
	m.crash(CrashAppended)
	if ahead {
		m.ahead = lsn
		m.crash(CrashArmed)
		if m.copies.holds(w) {
			m.blocks[0].lsn = max(m.blocks[0].lsn, lsn) // see nextReservedID
		} else {
			m.handOver(w)
		}
	}
}

func newOf(in *risk.Intent) New {
	return New{
		ID: in.ID, Account: in.Account, Strategy: in.Strategy, Instrument: in.Instrument, Side: in.Side,
		Type: in.Type, TIF: in.TIF, Qty: in.Qty, Price: in.Price, StopPrice: in.StopPrice, Decided: in.Decided, Short: in.Short, Parent: in.Parent,
		PostOnly: in.PostOnly, ReduceOnly: in.ReduceOnly,
	}
}

// refusalOf converts a gate error to a Reason.
func refusalOf(err error) Reason {
	if r, ok := errors.AsType[risk.Refusal](err); ok {
		return Reason(r.Code)
	}
	return ReasonPermit
}

func (m *Manager) refuse(in risk.Intent, why Reason) {
	m.refusal = why
	m.stops.guardRefused(&in, why)
	m.emit(&Event{
		Kind: EventRefused, Request: in.ID, Cause: in.Cause, Strategy: in.Strategy, Instrument: in.Instrument,
		Side: in.Side, Qty: in.Qty, Price: in.Price, Reason: why,
		Retained: isBracketStopKey(in.Cause), // no strategy has asked for it
	})
}

func eventOf(k EventKind, o OrderState) Event {
	return Event{
		Kind: k, Status: o.Status, Order: o.ID, OrderID: o.OrderID, Cause: o.Cause, Strategy: o.Strategy,
		Instrument: o.Instrument, Side: o.Side, Qty: o.Total, Cum: o.Cum, Leaves: o.Leaves, Price: o.Limit,
		StopPrice: o.Trigger, Reason: o.Reason,
	}
}

// unsent yields the new orders that wait for the saved stops or for their journal records.
func (m *Manager) unsent(yield func(*order) bool) {
	visit := func(id market.ClOrdID) bool {
		o := m.machine.byID(id)
		return o == nil || !o.waits() || yield(o)
	}
	for _, id := range m.copies.heldIDs() {
		if !visit(id) {
			return
		}
	}
	for n := range m.pending {
		if !visit(m.pending[n].id) {
			return
		}
	}
}

// release journals the release of a held order, which is sent once that record is durable.
func (m *Manager) release(id market.ClOrdID) {
	w, ok := m.held[id]
	if !ok {
		return
	}
	lsn, err := m.append(Arm{ID: id})
	if err != nil {
		return // the order stays held, and a restart ends it as unsent
	}
	delete(m.held, id)
	m.step(Arm{ID: id})
	w.lsn, w.since = lsn, m.now.Mono
	// Wait for the Arm record, not the earlier Create. Otherwise a crash could lose the Arm, and
	// recovery would treat a sent order as unsent.
	m.pending = slices.DeleteFunc(m.pending, func(p pending) bool { return p.id == id })
	m.pending = append(m.pending, w)
}

// durable sends, in order, the requests whose records are now on disk, and which the standbys know.
// It first rechecks the permit, the session and the age of each.
func (m *Manager) durable(lsn journal.LSN) {
	n, waiting, secured := 0, 0, m.replicated(lsn)
	for n < len(m.pending) && m.pending[n].lsn <= lsn {
		n++
	}
	for i := range n {
		w := &m.pending[i]
		if w.lsn > secured && !w.known {
			m.pending[waiting] = *w
			waiting++
			continue
		}
		if w.lsn > secured {
			m.ahead = max(m.ahead, w.lsn)
		}
		if m.deps.Events.Durable != nil {
			m.deps.Events.Durable(w.id, time.Duration(m.now.Mono-w.since))
		}
		if _, held := m.held[w.id]; held {
			m.crash(CrashHeld)
			continue
		}
		m.crash(CrashArmed)
		if !m.copies.holds(w) {
			m.handOver(w)
		}
	}
	m.pending = append(m.pending[:waiting], m.pending[n:]...)
	m.copies.releaseHeld()
}

func (m *Manager) handOver(w *pending) {
	if m.hasBacklog() {
		m.step(Unsent{ID: w.id, Reason: ReasonJournal})
		return
	}
	if err := w.permit.Test(m.now); err != nil {
		m.step(Unsent{ID: w.id, Reason: refusalOf(err)})
		return
	}
	m.handing = w.permit
	m.sending.ID = w.id
	m.step(&m.sending)
	m.handing = risk.Permit{}
}

func (m *Manager) endUnsent(id market.ClOrdID, why Reason) { m.step(Unsent{ID: id, Reason: why}) }

func (m *Manager) sendNew(n *New) {
	n.Price = m.affordableLimit(n)
	m.crash(CrashHanding)
	if err := placeWith(m.deps.Gateway, &m.handing, n); err != nil {
		m.todo = append(m.todo, Unsent{ID: n.ID, Reason: ReasonGateway})
		return
	}
	m.crash(CrashHandedOver)
	m.timers = append(m.timers, timer{due: m.now.Mono + int64(m.deps.AnswerAfter), id: n.ID})
	if m.deps.Events.Sent != nil {
		m.deps.Events.Sent(*n, m.now)
	}
}

const reasonMixedBuilds Reason = "MIXED_BUILDS"

// reusesKeyInUpgrade reports whether in is a bracket's entry that an older standby could not resume.
// Release 0.3.0 takes the first order with the key for the entry, finds it unfilled, and ends the bracket.
func (m *Manager) reusesKeyInUpgrade(in *risk.Intent) bool {
	if len(m.machine.brackets) == 0 || m.deps.MixedBuilds == nil {
		return false
	}
	key := idempotencyKey{in.Strategy, in.Cause}
	return m.machine.brackets[key] != Exits{} && m.machine.byCause(key) != nil && m.deps.MixedBuilds()
}

// Timing holds the monotonic timestamps, in nanoseconds, of a new order from its submission to the
// end of its risk check.
type Timing struct {
	Submitted  int64 // from Place.Submitted
	Dequeued   int64 // the Manager took the order from its mailbox
	Attempted  int64 // later than Dequeued if the order waited for risk capacity
	CheckStart int64
	CheckEnd   int64
	Checked    bool // false if the order was refused before the risk check
}

// mono returns the current time, or the time of the current message if there is no Deps.Mono.
func (m *Manager) mono() int64 {
	if m.deps.Mono == nil {
		return m.now.Mono
	}
	return m.deps.Mono()
}

func (m *Manager) timingOf(v *deferredOrder) Timing {
	return Timing{Submitted: v.Submitted, Dequeued: v.since, Attempted: m.now.Mono}
}

// decide reports the decision on a new order, and refuses the order unless refusal is empty.
func (m *Manager) decide(in *risk.Intent, t Timing, refusal Reason) {
	if f := m.deps.Events.Decided; f != nil {
		f(*in, t, refusal)
	}
	if refusal != "" {
		m.refuse(*in, refusal)
	}
}
