package orders

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// listEnds returns the request time of the mass status reply that in ends, or 0. Replies arrive in
// request order.
func (m *Manager) listEnds(in Inbound) (asked int64) {
	switch in.(type) {
	case Link:
		m.lists, m.listShort = m.lists[:0], false // requests of an earlier logon get no reply
		m.takeover.onLink()
	case MassEnd:
		if len(m.lists) > 0 {
			asked = m.lists[0]
			m.lists = append(m.lists[:0], m.lists[1:]...)
		}
	default:
	}
	return asked
}

func (m *Manager) linked(l Link) {
	if m.deps.Events.LinkState != nil {
		m.deps.Events.LinkState(l.Event, l.Why)
	}
	if l.Event == LinkLogon {
		m.linkedAt, m.revealed, m.opened = m.now.Mono, true, false
		clear(m.cancelRetries) // retry cancels immediately on the new connection
		m.stops.onLogon()
		m.post(risk.Session{Account: m.deps.Options.Account, Up: true})
	}
}

// stopWaiting opens the session if status requests have had time to settle its UNKNOWN orders.
func (m *Manager) stopWaiting() {
	if m.machine.mayOpenLate() && (m.now.Mono-max(m.linkedAt, m.listed) >= int64(m.deps.AnswerAfter) ||
		m.machine.onlyDeniedLeft() || m.settlement.waitsForOpening()) {
		m.step(Timeout{ID: reconciliationID})
	}
}

// report sends the reconciliation state to the risk engine after each complete mass status, when
// the session opens, and on later changes. Changes that do not flip the clean flag wait for the
// next tick, so that recovering many orders does not flood the risk log.
func (m *Manager) report(tick bool) {
	if tick {
		m.stopWaiting()
	}
	if m.machine.takingOver && m.lastReported != (reconState{}) { // positions have become unknown again
		m.lastReported = reconState{}
		m.post(risk.Reconciled{Account: m.deps.Options.Account, Epoch: m.deps.Log.Epoch(), Unknown: m.machine.Unknown(), Differences: []string{"positions are unknown after a takeover"}})
	}
	if m.partial != nil || m.machine.takingOver || m.reconcile.blocksOpening() || !m.machine.listWhole || !m.machine.replayEnded() {
		return
	}
	now, said := m.machine.reconState(), m.lastReported
	compared := m.opened || now.lists != said.lists
	if !compared && (now == said || now.clean == said.clean && !tick) {
		return
	}
	m.lastReported = now
	if m.unwatched {
		m.watchLoss() // before the account can open
	}
	m.post(m.reconciled(compared))
	if m.opened && m.deps.Events.ReconcileDone != nil {
		m.deps.Events.ReconcileDone(m.machine.foreigns, time.Duration(m.now.Mono-m.linkedAt))
	}
	m.opened = false
}

// reconciled builds the report for the risk engine. The digest covers the positions and every
// order that is not packed, so it is computed only after a full comparison.
func (m *Manager) reconciled(compared bool) risk.Reconciled {
	r := risk.Reconciled{
		Account: m.deps.Options.Account, Epoch: m.deps.Log.Epoch(), Differences: m.machine.Differences(),
		Unknown: m.machine.Unknown(), Charged: m.machine.charged(),
	}
	if !compared {
		return r
	}
	digest := m.machine.digest(noPage)
	for _, b := range digest[:8] {
		r.Digest = r.Digest<<8 | uint64(b)
	}
	return r
}

// applyBreak sets the trading mode that reconciliation allows.
func (m *Manager) applyBreak(mode risk.Mode) {
	m.revealed = true // working orders may have to be cancelled
	m.deps.Gate.Break(mode)
}

// A report can be lost even while heartbeats continue. The Manager therefore requests the status of
// each working order that has been silent, and marks it UNKNOWN if there is no reply.

// asked is an outstanding status request for a silent order.
type asked struct {
	of    Ref
	since int64
}

// sessionRefuses returns why the venue session could not send in now, or "".
func (m *Manager) sessionRefuses(in *risk.Intent) Reason {
	if m.deps.Admit == nil {
		return ""
	}
	return m.deps.Admit(new(*in), in.Qty <= m.reducible(exitKeyOf(in))) // a copy, so that in stays on the stack
}

func (m *Manager) mayAsk() bool { return m.deps.MayAsk == nil || m.deps.MayAsk() }

// silence requests the status of silent orders, and times out earlier requests.
func (m *Manager) silence() {
	m.cancelImmediate()
	if m.machine.session != sessionOpen || m.settlement.active() {
		m.asked = m.asked[:0] // reconciliation will cover every order
		return
	}
	n := 0
	for n < len(m.asked) && m.now.Mono-m.asked[n].since > int64(m.deps.AnswerAfter) {
		m.unanswered(m.asked[n])
		n++
	}
	m.asked = append(m.asked[:0], m.asked[n:]...)
	silent := m.machine.SilentSince(m.now.Mono - int64(m.deps.QuietAfter))
	if len(silent) == 0 || !m.mayAsk() || m.listSilent() {
		return
	}
	for _, of := range silent {
		if !m.questions.ready(m.now.Mono) {
			return // the answer timer must not run while the request is queued
		}
		m.machine.Asked(of, m.now.Mono-1) // one less, so that a reply at the same instant counts
		m.silent(of)
	}
}

// listTimeouts is how many times Deps.AnswerAfter the silent orders wait for a mass status.
const listTimeouts = 5

// listSilent checks the silent orders with one mass status request, if Deps.ListQuietFrom calls for
// that. It returns false if they need a request each, because the last list failed or omitted them.
func (m *Manager) listSilent() bool {
	live := m.machine.sweep()
	timeout, quiet := listTimeouts*int64(m.deps.AnswerAfter), m.now.Mono-int64(m.deps.QuietAfter)
	overdue := slices.ContainsFunc(live, func(o *order) bool { return !o.waits() && o.heard < quiet-timeout })
	switch {
	case m.deps.ListQuietFrom <= 0 || len(live) < m.deps.ListQuietFrom || m.listShort:
		return false
	case m.machine.listing:
		return !overdue || len(m.lists) > 0 && m.now.Mono-m.lists[0] < timeout
	case m.listed >= quiet:
		return false
	case overdue || !slices.ContainsFunc(live, (*order).inTransit): // the list would omit such an order
		m.step(AskAll{})
	}
	return true
}

// inTransit reports whether the order or a request for it is on its way to the venue.
func (o *order) inTransit() bool {
	return slices.ContainsFunc(o.reqs, func(q request) bool { return q.ev == journalled || q.ev == sent })
}

// silent requests the status of a silent order. Requests that are still pending at the venue time
// out.
func (m *Manager) silent(of Ref) {
	pending := m.machine.acknowledged(of)
	for _, id := range pending {
		m.step(Timeout{ID: id})
	}
	if len(pending) == 0 {
		m.step(Quiet{Of: of})
		m.asked = append(m.asked, asked{of: of, since: m.now.Mono - 1})
	}
}

// unanswered makes an order UNKNOWN if its status request got no reply.
func (m *Manager) unanswered(q asked) {
	if m.machine.heardSince(q.of, q.since) {
		return
	}
	m.recordAnyway(NoAnswer(q.of.ID).About(q.of.ID, q.of.OrderID)) // a crash also makes the order UNKNOWN
}

// cut records the working orders that the venue should cancel on this disconnect.
func (m *Manager) cut(l Link) {
	if l.Event != LinkLogout || !m.deps.CancelOnDisconnect {
		return
	}
	for _, o := range m.machine.sweep() {
		if o.leaves() > 0 && !o.waits() {
			m.cutOff[heldID(o.ID, o.oid)] = Ref{ID: o.ID, OrderID: o.oid}
		}
	}
}

// survived calls Events.Survived if an order is still working despite cancel-on-disconnect.
func (m *Manager) survived(e Event) {
	key := heldID(e.Order, e.OrderID)
	if _, expected := m.cutOff[key]; !expected {
		return
	}
	delete(m.cutOff, key)
	if e.Leaves > 0 && m.deps.Events.Survived != nil {
		m.deps.Events.Survived(e)
	}
}

// stopWatcher is a Gate that allows for unreported fills of stops, like *risk.Gate.
type stopWatcher interface {
	WatchStops(now risk.Reading, stops []risk.OpenStop, heard bool) (ask market.ClOrdID)
}

// watchStops calls WatchStops if g has it, and otherwise Watch.
func watchStops(g Gate, now risk.Reading, stops []risk.OpenStop, heard bool) (ask market.ClOrdID) {
	if w, ok := g.(stopWatcher); ok {
		return w.WatchStops(now, stops, heard)
	}
	g.Watch(now)
	return ""
}

// outageWatcher is a Gate that can check the loss limits in retrospect, like *risk.Gate.
type outageWatcher interface{ WatchOutage(now risk.Reading) }

// watchLoss checks the loss limits. If an order may have changed a position during an outage, the check
// waits for the missed fills. No order is sent meanwhile anyway.
func (m *Manager) watchLoss() {
	m.unwatched = m.machine.session != sessionOpen && slices.ContainsFunc(m.machine.sweep(), (*order).uncertain)
	if m.unwatched {
		if g, ok := m.deps.Gate.(outageWatcher); ok {
			g.WatchOutage(m.now)
		}
		return
	}
	ask := watchStops(m.deps.Gate, m.now, m.stops.openStops(), m.heard)
	m.heard = false
	m.cancelEntries()
	if m.settlement.active() {
		m.heard = m.settlement.stopIsUnfilled(ask != "")
	} else if o := m.machine.ids.Get(ask); o != nil {
		m.askAboutStop(o)
	}
}

// askAboutStop requests the status of o, unless a request is outstanding.
func (m *Manager) askAboutStop(o *order) {
	of := Ref{ID: o.ID, OrderID: o.oid}
	outstanding := slices.ContainsFunc(m.asked, func(q asked) bool { return q.of == of && !m.machine.heardSince(of, q.since) })
	if m.machine.session == sessionOpen && !outstanding && !o.closed() && !o.uncertain() && m.mayAsk() && m.questions.ready(m.now.Mono) {
		m.machine.Asked(of, m.now.Mono-1) // as in silence
		m.silent(of)
	}
}

// fromVenue reports whether in shows that the venue's messages reach the node.
func fromVenue(in Inbound) bool {
	switch v := in.(type) {
	case Link, Unsent, Missed, Cursor, PositionsUnavailable:
		return false
	case Answer:
		return v.kind == found || v.kind == absent
	default:
		return true
	}
}
