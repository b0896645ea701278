package simtest

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim"
)

// incarnation is one process run of the node. A crash discards all of it.
type incarnation struct {
	w       *world
	log     *journal.Log
	risk    *riskSide
	manager *orders.Manager
	entry   *sim.Gateway
	wire    *wire
	inbox   []orders.Message
	held    []market.ClOrdID
	cancels []market.ClOrdID // that have reached the gateway
	unsent  []market.ClOrdID // the orders that were reported as unsent, after their record
	doing   orders.Message   // the message being handled

	making *checkpointing // nil unless a checkpoint is in progress

	rounds   orders.Rounds
	nextLook int64
	nextTick int64
	renewed  int64

	trap      func(hook int) bool // reports whether to crash at this hook
	victim    market.ClOrdID      // the order being processed
	crashedAt int                 // the hook at which it crashed; 0 while running
	restart   restart
}

// restart describes the state recovered from the journal.
type restart struct {
	unknown  map[market.ClOrdID]bool // UNKNOWN, and not resolved yet
	total    int                     // UNKNOWN after the replay
	unheard  int                     // of those, new orders without any report
	moving   int                     // of those, orders with a replace that may have been sent
	names    int                     // reserved IDs to look up at the venue (horizon mode)
	used     int                     // of those, IDs that were assigned to an order
	regained int                     // of those, orders that the venue knew
	digest   [32]byte
	how      Resolved
}

// crashPanic is the panic value that simulates a crash.
type crashPanic struct{ hook int }

// start starts a new incarnation from the state that survived the last crash.
func (w *world) start() error {
	w.lives++
	l := &incarnation{w: w, wire: &wire{venue: w.venue, session: session}, restart: restart{unknown: map[market.ClOrdID]bool{}}}
	var err error
	l.log, _, err = journal.Open(w.disk, journalDir, journal.Options{Node: nodeName, Group: group, Segment: journal.SegmentMin, Wall: func() int64 { return w.now.Wall }})
	if err != nil {
		return err
	}
	if s := l.log.State(); s != journal.OK {
		return fmt.Errorf("journal of incarnation %d is %v: %w", w.lives, s, l.log.Err())
	}
	if l.log.Checkpoint().Close > 0 {
		w.began++
	}
	if l.risk, err = w.newRisk(); err != nil {
		return err
	}
	if err := l.open(); err != nil {
		return err
	}
	w.node = l
	l.tellRisk(risk.Leading{Term: l.risk.log.Term(), Yes: true}, risk.Journal{State: risk.JournalOK, Group: group, Epoch: l.log.Epoch()})
	return l.connect()
}

// link wraps the gateway. Gateway is set late because it needs a sequence number from the order
// manager.
type link struct {
	orders.Gateway
	l *incarnation
}

// Cancel records the order as the one being processed and sends the cancel.
func (g *link) Cancel(c orders.Cancel) error {
	if o, ok := g.l.manager.Machine().Order(orders.Ref{ID: c.Orig, OrderID: c.OrderID}); ok {
		g.l.victim = o.ID
	}
	g.l.cancels = append(g.l.cancels, c.ID)
	return g.Gateway.Cancel(c)
}

// Ask sends a status request. With Defect.Resend it first sends the order again.
func (g *link) Ask(q orders.Question) error {
	if o, ok := g.l.manager.Machine().Order(orders.Ref{ID: q.ID}); ok && g.l.w.cfg.Defect.Resend && unacknowledged(o) {
		g.l.wire.resend(o.New)
	}
	return g.Gateway.Ask(q)
}

// open replays the journal and creates the order manager and its venue session.
func (l *incarnation) open() error {
	w, out := l.w, &link{l: l}
	parts := orders.Deps{
		Options: orders.Options{Account: account, BlockUnknown: w.onDoubt}, Gate: l.risk.engine.Gate(account), Gateway: out, Log: l.log,
		Records: l.log.Replay(), Listener: l.onEvent, Risk: func(m risk.Message) { l.risk.queue = append(l.risk.queue, m) },
		Closed:      l.closed,
		Block:       w.block(),
		AnswerAfter: 500 * time.Millisecond, QuietAfter: 2 * time.Second, PositionsEvery: positionsEvery, Crash: l.hook,
		Events: orders.Events{
			Intent:  func(in *risk.Intent) { l.victim = in.ID; w.journalled(in) },
			Durable: func(id market.ClOrdID, _ time.Duration) { l.victim = id },
			Leak:    func(e orders.Event) { l.leaked(e) },
		},
	}
	if f := w.cfg.Defect.Deps; f != nil {
		f(&parts)
	}
	var err error
	if l.manager, err = orders.Open(parts, w.now); err != nil {
		return err
	}
	l.remember()
	next := l.manager.NextIn(session)
	if w.rng.IntN(4) == 0 {
		next = 1 // simulate a lost sequence number: the venue resends everything
	}
	if w.cfg.Defect.Counter && w.node != nil {
		_, next = w.node.entry.Counters()
	}
	l.entry, err = sim.NewGateway(sim.GatewayConfig{
		Port: l.wire, Session: session, Node: nodeName, Venue: "SIM", NextOut: uint64(l.log.Epoch()) << 32, NextIn: next,
		Now: func() risk.Reading { return w.now }, Hand: l.deliver,
	})
	out.Gateway = l.entry
	return err
}

// closed returns the scopes that the order manager should treat as CLOSED.
func (l *incarnation) closed(now risk.Reading) []risk.Scope {
	if mode, _ := l.risk.engine.Mode(account, now); l.w.level && mode == risk.Closed {
		return []risk.Scope{risk.AccountScope(account)}
	}
	return nil
}

// remember notes which orders are UNKNOWN after the replay.
func (l *incarnation) remember() {
	m := l.manager.Machine()
	l.restart.digest, l.restart.names = m.Digest(), m.Reserved()
	for _, of := range m.InDoubt() {
		if o, _ := m.Order(of); l.w.given[of.ID] && isReservedID(o) {
			l.restart.used++
			l.restart.unheard++
		}
	}
	for o := range m.Orders() {
		if o.Status != orders.StatusUnknown {
			continue
		}
		l.restart.unknown[o.ID] = true
		l.restart.total++
		if unacknowledged(o) {
			l.restart.unheard++
		}
		if replaceInDoubt(o) {
			l.restart.moving++
		}
	}
}

// isReservedID reports whether o is only a reserved ID that may have been used.
func isReservedID(o orders.OrderState) bool {
	return o.Status == orders.StatusUnknown && !o.Instrument.Valid()
}

// leaked counts the orders that only the venue knew.
func (l *incarnation) leaked(e orders.Event) {
	if l.w.given[e.Order] {
		l.restart.regained++
	}
}

// unacknowledged reports whether a new order may have been sent but has had no report.
func unacknowledged(o orders.OrderState) bool {
	return slices.ContainsFunc(o.Pending, func(p orders.PendingRequest) bool { return p.Kind == 'N' && p.Evidence == "unknown" })
}

// replaceInDoubt reports whether o has a replace that may have been sent.
func replaceInDoubt(o orders.OrderState) bool {
	return slices.ContainsFunc(o.Pending, func(p orders.PendingRequest) bool { return p.Kind == 'R' && p.Evidence == "unknown" })
}

// isPending reports whether a request is still unanswered.
func (l *incarnation) isPending(id market.ClOrdID) bool {
	o, _ := l.manager.Machine().Order(orders.Ref{ID: id})
	return slices.ContainsFunc(o.Pending, func(p orders.PendingRequest) bool { return p.ID == id })
}

// crashedBeforeCancel reports whether the crash came between the decision to cancel and the request. A
// report can cause one, as for an exit that waits. Its record follows the request, so the journal lacks it.
// If the order had not left, the cancel ends it as unsent instead, and the journal lacks that record.
func (l *incarnation) crashedBeforeCancel() bool {
	if l.crashedAt != orders.CrashStepped && l.crashedAt != orders.CrashPosted {
		return false
	}
	unsent := func(p orders.PendingRequest) bool { return p.Kind == 'C' && !slices.Contains(l.cancels, p.ID) }
	for o := range l.manager.Machine().Orders() {
		if slices.ContainsFunc(o.Pending, unsent) || o.Reason == orders.ReasonUnsent && !slices.Contains(l.unsent, o.ID) {
			return true
		}
	}
	return false
}

// deliver queues a venue message for the order manager.
func (l *incarnation) deliver(in orders.Inbound) error {
	if f := l.w.cfg.Defect.Inbound; f != nil {
		in = f(in)
	}
	l.inbox = append(l.inbox, orders.Received{In: in})
	if l.w.cfg.scenario == storms {
		l.storm(in)
	}
	return nil
}

// storm redelivers earlier reports with PossResend set, but without PossDup or a sequence number.
func (l *incarnation) storm(in orders.Inbound) {
	if r, ok := in.(orders.Report); ok {
		l.w.told = append(l.w.told, r)
	}
	for l.w.rng.IntN(3) == 0 && len(l.w.told) > 0 {
		again := l.w.told[l.w.rng.IntN(len(l.w.told))]
		again.PossResend, again.PossDup, again.Session, again.Seq = true, false, "", 0
		l.w.resent++
		l.inbox = append(l.inbox, orders.Received{In: again})
	}
}

// onEvent receives the order manager's events.
func (l *incarnation) onEvent(e orders.Event) {
	switch e.Kind {
	case orders.EventFill:
		l.w.fills++
	case orders.EventUnsent:
		l.unsent = append(l.unsent, e.Order)
	case orders.EventResolved:
		if l.restart.unknown[e.Order] {
			delete(l.restart.unknown, e.Order)
			l.restart.how.count(l.doing)
		}
	case orders.EventRejected, orders.EventCancelled, orders.EventExpired, orders.EventClosed:
		l.checkEnded(e)
	default:
	}
}

// checkEnded checks that an order that ended on the node is no longer open at the venue.
func (l *incarnation) checkEnded(e orders.Event) {
	if o := l.w.open[e.Order]; o != nil {
		l.w.short = append(l.w.short, fmt.Sprintf("%s is %v %s on the node, but %v is still open at the venue", e.Order, e.Kind, e.Reason, o.Leaves))
	}
}

// recordAmbiguous records every request whose outcome is unknown.
func (l *incarnation) recordAmbiguous() {
	m := l.manager.Machine()
	if m.Unknown() == 0 {
		return
	}
	for _, of := range m.InDoubt() {
		o, _ := m.Order(of)
		for _, p := range o.Pending {
			if p.Evidence == "unknown" {
				l.w.ambiguous[p.ID] = p.Kind
			}
		}
	}
}

func (l *incarnation) hook(point int) {
	if l.trap != nil && l.trap(point) {
		panic(crashPanic{point})
	}
}

// dispatch passes one message to the order manager, which may crash at a hook.
func (l *incarnation) dispatch(m orders.Message) {
	if l.crashedAt != 0 {
		return
	}
	defer func() {
		l.doing = nil
		if r := recover(); r != nil {
			e, ok := r.(crashPanic)
			if !ok {
				panic(r)
			}
			l.crashedAt = e.hook
		}
	}()
	l.doing = m
	if p, ok := m.(orders.Place); ok && p.Held {
		defer func(before market.ClOrdID) {
			if l.crashedAt == 0 && l.victim != before {
				l.held = append(l.held, l.victim)
			}
		}(l.victim)
	}
	l.manager.Handle(l.w.now, m)
	if l.w.cfg.Defect.Ahead {
		l.manager.Handle(l.w.now, orders.Durable{LSN: math.MaxUint64})
	}
	l.tellRisk()
	if l.w.cfg.scenario == losses {
		l.recordAmbiguous()
	}
	if r, ok := m.(orders.Received); ok {
		if k, ok := r.In.(orders.Link); ok && k.Event == orders.LinkLogout && l.crashedAt == 0 {
			_ = l.connect() // the result arrives as a message
		}
	}
}

func (l *incarnation) tellRisk(ms ...risk.Message) {
	l.risk.queue = append(l.risk.queue, ms...)
	l.risk.run(l.w.now)
}

// handle dispatches the oldest queued message.
func (l *incarnation) handle() bool {
	if len(l.inbox) == 0 || l.crashedAt != 0 {
		return false
	}
	m := l.inbox[0]
	l.inbox = l.inbox[1:]
	l.dispatch(m)
	return true
}

// commit syncs the journal and queues a notification for the order manager.
func (l *incarnation) commit() bool {
	if l.log.Queued() == 0 || l.crashedAt != 0 {
		return false
	}
	lsn, err := l.log.Commit()
	if err == nil {
		l.inbox = append(l.inbox, orders.Durable{LSN: lsn})
	}
	return true
}

// runTimers renews the trading lease, ticks the order manager and retries reconciliation when due.
func (l *incarnation) runTimers() {
	now := l.w.now.Mono
	if wait := l.risk.holder.Wait(); now-l.renewed >= int64(tickEvery) || wait > 0 && now-l.renewed >= int64(wait) {
		l.renewed = now
		l.tellRisk(risk.Renew{})
	}
	if now >= l.nextTick {
		l.nextTick = now + int64(tickEvery)
		l.inbox = append(l.inbox, orders.Tick{})
	}
	if now >= l.nextLook {
		m, wait := l.rounds.Next(now, l.manager.Status(), l.w.rng.Uint64())
		l.nextLook = now + int64(min(wait, 250*time.Millisecond))
		if m != nil {
			l.inbox = append(l.inbox, m)
		}
	}
}

// isOpen reports whether the account is reconciled, has no UNKNOWN orders and has an open gate.
func (l *incarnation) isOpen() bool {
	return l.manager.Machine().Accepts() && l.manager.Machine().Unknown() == 0 && l.risk.engine.Gatez(l.w.now, "").Open
}

// inFlight counts the requests that were sent and not yet answered.
func (l *incarnation) inFlight() (n int) {
	m := l.manager.Machine()
	for _, of := range m.Live(orders.Scope{}) {
		o, _ := m.Order(of)
		for _, p := range o.Pending {
			if p.Evidence != "journalled" {
				n++
			}
		}
	}
	if m.Reserved() == 0 {
		return n
	}
	for _, of := range m.InDoubt() { // include orders of which the journal kept only the reserved ID
		if o, _ := m.Order(of); l.w.given[of.ID] && isReservedID(o) {
			n++
		}
	}
	return n
}

// awaits reports whether the new order was sent and has had no report.
func (l *incarnation) awaits(id market.ClOrdID) bool {
	o, ok := l.manager.Machine().Order(orders.Ref{ID: id})
	return ok && slices.ContainsFunc(o.Pending, func(p orders.PendingRequest) bool { return p.Kind == 'N' && p.Evidence != "journalled" })
}
