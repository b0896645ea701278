package orders

import (
	"errors"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// carryOut performs a step's outputs, updating the gate first. Records follow the sends that they
// describe, so a cancel never waits for the journal.
func (m *Manager) carryOut(out []Output) {
	if len(out) == 0 {
		return
	}
	m.crash(CrashStepped)
	for i := range out {
		if out[i].Kind.posted() {
			m.perform(&out[i])
		}
	}
	m.crash(CrashPosted)
	for i := range out {
		if !out[i].Kind.posted() {
			m.perform(&out[i])
		}
	}
}

func (m *Manager) perform(o *Output) {
	switch o.Kind {
	case OutHold:
		m.hold(o)
	case OutExecute:
		m.execute(&o.Event)
	case OutRecord:
		_, _ = m.append(o.Record) // if this fails, recovery queries the venue
	case OutPlace:
		m.sendNew(&o.send.order)
	case OutReplace:
		m.sendReplace(o.Replace())
	case OutCancel:
		m.paceCancel(o.Cancel())
	case OutAsk:
		m.paceQuestion(o.Question())
	case OutMassCancel:
		if m.deps.MayCancel == nil || m.deps.MayCancel("") {
			_ = m.deps.Gateway.MassCancel(o.Scope()) // each order is also cancelled individually
		}
	case OutEvent:
		o.Event.Evidence = uint64(m.evidence)
		m.emit(&o.Event)
	case OutFlag:
		m.flagged(o)
	}
}

func (m *Manager) hold(o *Output) {
	m.freed = true
	if o.Unsent {
		m.deps.Gate.Veto(o.Held.Order)
		return
	}
	m.deps.Gate.Hold(o.Held)
}

func (m *Manager) execute(e *Event) {
	var parent risk.Cause
	by, key := e.LastQty*market.Qty(e.Side.Sign()), positionKey{e.Strategy, e.Instrument}
	o := m.machine.find(Ref{ID: e.Order, OrderID: e.OrderID})
	if o != nil {
		parent = o.Parent
	}
	m.addPosition(key, by)
	m.noteCoinFee(e)
	m.stops.onExecution(e, o, by)
	m.deps.Gate.Execute(risk.Execution{
		Parent: parent,
		Exec:   e.Exec, Order: heldID(e.Order, e.OrderID), Strategy: e.Strategy, Instrument: e.Instrument, Side: e.Side,
		Qty: e.LastQty, Price: e.LastPx, Was: e.Was, WasPrice: e.WasPx, Fee: e.Fee,
	})
	m.reconcile.onExecution(e, by)
}

// sendCancel passes a cancel to the gateway. A refused cancel is retried later.
func (m *Manager) sendCancel(c Cancel) {
	m.settlement.address(&c)
	if m.deps.MayCancel != nil && !m.deps.MayCancel(c.Orig) {
		m.todo = append(m.todo, Unsent{ID: c.ID, Reason: Reason(risk.CodeNoPermission)})
		return
	}
	if err := m.deps.Gateway.Cancel(c); err != nil {
		if errors.Is(err, ErrWithdrawn) {
			m.todo = append(m.todo, Unsent{ID: c.Orig, Reason: ReasonUnsent})
			m.revealed = true // if that was a replace, the order still needs its cancel
		}
		m.todo = append(m.todo, Unsent{ID: c.ID, Reason: ReasonGateway})
		return
	}
	var strategy string
	if o := m.machine.byID(c.ID); o != nil {
		strategy = o.Strategy
	}
	m.deps.Gate.Count(risk.Cancelled, strategy, m.now)
	m.crash(CrashCancelled)
	m.timers = append(m.timers, timer{due: m.now.Mono + int64(m.deps.AnswerAfter), id: c.ID})
	if m.deps.Events.CloseStep != nil {
		m.deps.Events.CloseStep(c.ID, m.cancelReason)
	}
}

func (m *Manager) flagged(o *Output) {
	if m.deps.Events.Flag != nil {
		m.deps.Events.Flag(o.Flag, o.Event)
	}
	switch o.Flag {
	case FlagRevived:
		m.revealed = true
		m.cancelReuse(m.machine.byID(o.Event.Order))
	case FlagForeignOrder:
		m.revealed = true
		if m.deps.Events.Leak != nil {
			m.deps.Events.Leak(o.Event)
		}
	case FlagExecIDReused, FlagIdentityMismatch, FlagUnknownRef:
		m.reconcile.onAnomaly()
	case FlagStaleVeto:
		if m.deps.Events.Vetoed != nil {
			m.deps.Events.Vetoed(o.Event.Order, ReasonStale)
		}
	default:
	}
}

func (m *Manager) emit(e *Event) {
	m.stops.onEvent(e)
	if m.paced.end(e) && e.Status == StatusRejected {
		m.stops.followRejectedExit(e)
	}
	switch {
	case e.Retained: // the attempts are paced, and need no operator
	case e.Kind == EventRejected && (m.paced.has(e.Order) || m.machine.isBracketExit(e)): // likewise
	case e.Replay || m.inheriting || m.machine.session != sessionOpen: // past activity does not count towards rate limits
	case e.Kind == EventFill && !e.IsFee():
		m.deps.Gate.Count(risk.Traded, e.Strategy, m.now)
		if m.beginsToAddRisk(e) {
			m.deps.Gate.Count(risk.Executed, e.Strategy, m.now)
		}
	case e.Kind == EventRejected && (e.Reason == ReasonVenue || e.Reason == ReasonBusiness):
		m.deps.Gate.Count(risk.Rejected, e.Strategy, m.now)
	}
	if e.Kind == EventClosed {
		m.dropTimer(e.Order)
	}
	if e.Status == StatusCanceled {
		m.iocs.explain(e, m.now.Mono)
	}
	e.Takeover = m.takeover.inProgress()
	m.commits.onEvent(e)
	m.watch(e)
	if listener := m.deps.Listener; listener != nil {
		listener(*e)
	}
	if listener := m.deps.SharedListener; listener != nil {
		shared := m.events.Next()
		*shared = *e
		listener(shared)
	}
}

// beginsToAddRisk reports whether a fill, which the position includes, is its order's first that
// opens or enlarges that position. In a reversal, that is the fill which crosses zero.
func (m *Manager) beginsToAddRisk(e *Event) bool {
	held := m.position(positionKey{e.Strategy, e.Instrument}) * market.Qty(e.Side.Sign())
	return held > 0 && (e.Cum == e.LastQty || held <= e.LastQty)
}

func (m *Manager) emitCopy(e Event) { m.emit(&e) }

// watch calls the Events hook for e and schedules any follow-up checks.
func (m *Manager) watch(e *Event) {
	call := func(f func(Event)) {
		if f != nil {
			f(*e)
		}
	}
	switch e.Kind {
	case EventFill:
		if m.cash.currency != "" {
			c, _ := m.deps.Contract(e.Instrument)
			m.cash.pay(c, e.LastPx, e.LastQty*market.Qty(e.Side.Sign()), e.Fee)
		}
		call(m.deps.Events.Fill)
	case EventUnknown:
		call(m.deps.Events.Unknown)
	case EventAbsent:
		if o := m.machine.find(Ref{ID: e.Order, OrderID: e.OrderID}); o != nil && o.uncertain() {
			h := o.heldNow()
			h.Absent = true // until the order's next change
			m.deps.Gate.Hold(h)
		}
	case EventResolved:
		m.revealed = true
		m.survived(*e)
		call(m.deps.Events.Resolved)
	case EventReopened:
		m.revealed = true
	case EventRefused:
		call(m.deps.Events.Refused)
	case EventUnsent:
		if len(m.blocks) > 0 && e.Request == "" {
			m.blocks[0].lsn = max(m.blocks[0].lsn, m.ahead)
		}
		if m.deps.Events.Vetoed != nil {
			m.deps.Events.Vetoed(e.Order, e.Reason)
		}
	case EventOpen:
		m.revealed, m.opened = true, true
	default: // other events go only to the listener
	}
}

// pacer keeps one kind of message within the venue's rate limit. The queue is bounded by the live
// orders: each has at most one cancel and one status request in it.
type pacer[T any] struct {
	limit int     // messages in any one second; 0 means unlimited
	sent  []int64 // monotonic send times within the last second, oldest first
	queue []T
}

// ready reports whether a message may be sent at the monotonic time now.
func (p *pacer[T]) ready(now int64) bool {
	expired, _ := slices.BinarySearch(p.sent, now-int64(time.Second)+1)
	p.sent = slices.Delete(p.sent, 0, expired)
	return p.limit == 0 || len(p.sent) < p.limit
}

// take counts a message if it may be sent.
func (p *pacer[T]) take(now int64) bool {
	ok := p.ready(now)
	if ok && p.limit > 0 {
		p.sent = append(p.sent, now)
	}
	return ok
}

// flush sends queued messages in order, as far as the limit allows, and skips obsolete ones.
func (p *pacer[T]) flush(now int64, wanted func(T) bool, send func(T)) {
	n := 0
	for ; n < len(p.queue); n++ {
		if !wanted(p.queue[n]) {
			continue
		}
		if !p.take(now) {
			break
		}
		send(p.queue[n])
	}
	p.queue = slices.Delete(p.queue, 0, n)
}

func (m *Manager) paceCancel(c Cancel) {
	if len(m.cancels.queue) == 0 && m.cancels.take(m.now.Mono) {
		m.sendCancel(c)
		return
	}
	m.cancels.queue = append(m.cancels.queue, c)
}

func (m *Manager) paceQuestion(q Question) {
	switch p := &m.questions; {
	case m.settlement.intercepts(q), m.reconcile.listAnswersFor(m.machine.ids.Get(q.ID)):
	case len(p.queue) == 0 && p.take(m.now.Mono):
		m.sendQuestion(q)
	case m.queued[q]:
	case q.Mass:
		m.queued[q], p.queue = true, slices.Insert(p.queue, 0, q)
	default:
		m.queued[q], p.queue = true, append(p.queue, q)
	}
}

// sendQuestion sends q. The reconciler repeats a request that the gateway refuses.
func (m *Manager) sendQuestion(q Question) {
	delete(m.queued, q)
	if !m.settlement.intercepts(q) && m.deps.Gateway.Ask(q) == nil && q.Mass {
		m.lists = append(m.lists, m.now.Mono)
	}
}

// requestPositions sends a position request. tried is false if the rate limit allows none now.
func (m *Manager) requestPositions() (tried bool, err error) {
	if !m.questions.take(m.now.Mono) {
		return false, nil
	}
	return true, m.deps.Gateway.Ask(Question{Positions: true, Account: m.deps.Options.Account})
}

// requestStatus is like requestPositions for an earlier owner's order, which the machine may not
// know.
func (m *Manager) requestStatus(n New) (tried bool) {
	if tried = m.questions.take(m.now.Mono); tried {
		q := (&Output{send: send{order: n}}).Question()
		q.StatusOnly = true
		m.sendQuestion(q)
	}
	return tried
}

// hasQueuedQuestions reports whether status requests are waiting for the rate limit.
func (m *Manager) hasQueuedQuestions() bool { return len(m.questions.queue) > 0 }

// flushPaced sends what the rate limits have held back.
func (m *Manager) flushPaced() {
	m.cancels.flush(m.now.Mono, func(c Cancel) bool {
		q := requestNamed(m.machine.byID(c.ID), c.ID)
		return q != nil && q.ev.open()
	}, m.sendCancel)
	m.questions.flush(m.now.Mono, func(q Question) bool {
		if q.Mass || m.machine.find(Ref{ID: q.ID, OrderID: q.OrderID}) != nil {
			return true
		}
		delete(m.queued, q)
		return false
	}, m.sendQuestion)
	m.drain()
}

// abandonPaced empties the queues when a logon ends. The next logon sends the cancels again.
func (m *Manager) abandonPaced() {
	for _, c := range m.cancels.queue {
		m.todo = append(m.todo, Unsent{ID: c.ID, Reason: ReasonGateway})
	}
	m.cancels.queue, m.questions.queue = nil, nil
	clear(m.queued)
	m.drain()
}
