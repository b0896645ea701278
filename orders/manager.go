package orders

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/util/slab"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Manager is the order manager of one venue account. It connects a Machine to the journal, the risk
// gate and the gateway. It starts no goroutines and is not safe for concurrent use.
type Manager struct {
	managerState
	reconcile  *reconcile
	stops      *stops
	copies     *stopCopies
	takeover   *takeover
	commits    *commits
	savedFills *savedFills
	settlement *settlement
	lost       *lostOrders
	resends    *resends

	// The current step.
	todo         []Input // inputs that it has produced
	evidence     journal.LSN
	events       slab.Slab[Event] // for Deps.SharedListener
	handing      risk.Permit      // permit of the order being sent
	creating     Create           // memory of the input, so that it needs no allocation
	sending      HandOver         // likewise
	cancelReason string           // passed to Events.CloseStep
	refusal      Reason           // of the latest new order that was refused
	inheriting   bool             // the fills being emitted are not new trading activity
	freed        bool             // a reservation changed, so a waiting order may now fit
	revealed     bool             // an order may now need to be cancelled
	second       string           // OrderID of a second order under one client order ID

	// The journal.
	buf        []byte
	read       journal.LSN // last record that Open replayed or loaded from a checkpoint
	loading    []byte      // checkpoint bytes read so far
	backlog    []Inbound   // venue messages waiting for room in the journal
	overflowed bool        // the backlog overflowed; venue messages are no longer journalled
	dead       bool
	blocks     []idBlock // reserved ID blocks, the current one first
	nextDay    int64     // wall time at which startMissedDays next has work
	rows       *blotterBuilder

	// Requests in progress.
	pending       []pending   // appended, not yet durable, in order of LSN
	ahead         journal.LSN // of the last order that was sent before its record was secured
	held          map[market.ClOrdID]pending
	deferred      deferredOrders
	early         []idempotencyKey // keys of orders whose cancel arrived first
	timers        []timer          // in order of due time
	cancelRetries map[market.ClOrdID]cancelRetry
	iocs          emulatedIOCs
	paced         pacedExits
	claims        claims
	replies       []pendingReply // replies to operators that wait for a durable record
	beforeReply   func()         // publishes the state that such a reply confirms; may be nil

	// The venue session.
	linkedAt     int64
	opened       bool // the session has opened, and risk has not been notified yet
	lastReported reconState
	lists        []int64                // monotonic times of outstanding mass status requests, oldest first
	listed       int64                  // request time of the last complete mass status
	asked        []asked                // status requests for silent orders, oldest first
	cutOff       map[market.ClOrdID]Ref // orders that the venue should have cancelled on disconnect
	fillsDue     map[uint64]int64       // by order.serial: monotonic time at which Deps.FillsWait ends
	unwatched    bool                   // the last tick did not check the loss limits
	heard        bool                   // the venue has sent a message since they were last checked
	cash         spotCash
	cancels      pacer[Cancel]
	questions    pacer[Question]
	queued       map[Question]bool // the contents of questions.queue
}

type pending struct {
	lsn    journal.LSN
	id     market.ClOrdID
	permit risk.Permit
	since  int64
	known  bool // to the standbys, as the fallback of a stop
}

type timer struct {
	due int64
	id  market.ClOrdID
}

// Open replays the account's journal, loads its positions and orders into the risk checks and
// returns the order manager. Requests that may have reached the venue before the restart become
// UNKNOWN. Orders that were being held back for a [Release] are closed as unsent.
//
// Open can fail with ErrParts, ErrIdentity, ErrJournal or ErrPartial. After ErrPartial, use
// [OpenToClose] to get a Manager that can still cancel orders.
func Open(p Deps, now risk.Reading) (*Manager, error) {
	m, err := newManager(p, now)
	if err != nil {
		return nil, err
	}
	if err := m.replay(); err != nil {
		return nil, err
	}
	if err := m.commits.announce(); err != nil {
		return nil, err
	}
	m.begin()
	return m, nil
}

func newManager(p Deps, now risk.Reading) (*Manager, error) {
	if p.Gate == nil || p.Gateway == nil || p.Log == nil || !p.Options.Account.Valid() {
		return nil, fmt.Errorf("%w: account %q: a valid account name, Gate, Gateway and Log are required", ErrParts, p.Options.Account)
	}
	if p.Block < 0 || p.Block > maxBlock {
		return nil, fmt.Errorf("%w: account %q: %d order IDs are reserved at a time, want 0 to %d", ErrParts, p.Options.Account, p.Block, maxBlock)
	}
	if err := CheckGroup(p.Log.Group()); err != nil {
		return nil, err
	}
	p.TTL, p.AnswerAfter = cmp.Or(p.TTL, time.Second), cmp.Or(p.AnswerAfter, 5*time.Second)
	p.QuietAfter, p.RetainIDs = cmp.Or(p.QuietAfter, 30*time.Second), cmp.Or(p.RetainIDs, 7*24*time.Hour)
	m := &Manager{
		managerState:  managerState{deps: p, now: now, nextIn: map[string]uint64{}},
		rows:          newBlotterBuilder(),
		held:          map[market.ClOrdID]pending{},
		cancelRetries: map[market.ClOrdID]cancelRetry{},
		iocs:          emulatedIOCs{},
		cutOff:        map[market.ClOrdID]Ref{},
		fillsDue:      map[uint64]int64{},
		queued:        map[Question]bool{},
	}
	m.cancels.limit, m.questions.limit = max(0, p.CancelRate), max(0, p.QuestionRate)
	p.Options.SessionOpen, p.Options.NextID = false, m.nextID
	m.machine = NewMachine(p.Options)
	m.machine.watched = true
	m.reconcile = newReconcile(&m.managerState, m)
	m.savedFills = newSavedFills(&m.managerState, m)
	m.stops, m.copies = newStops(&m.managerState, m, m.reconcile, m.savedFills)
	m.resends = newResends(&m.managerState, m, m.stops)
	m.lost = newLostOrders(&m.managerState, m, m.reconcile, m.stops, m.resends)
	m.takeover = newTakeover(&m.managerState, m, m.stops, m.copies)
	m.settlement = newSettlement(&m.managerState, m, m.stops)
	m.commits = newCommits(&m.managerState, m)
	return m, nil
}

// begin runs crash recovery for the requests that the previous manager left open.
func (m *Manager) begin() {
	m.restore()
	m.unwatched = true
	m.inheritFallbacks()
	m.endOldBlocks()
	_, _ = m.append(Crash{}) // marks the restart; a failed journal rejects later records too
	m.machine.epoch = m.deps.Log.Epoch()
	m.step(Crash{})
	m.takeover.start()
	if m.partial == nil {
		m.turnDay() // before any order, so that new orders belong to the new day
		m.reserveIDs()
	}
	m.machine.commits.newLoss = false // every strategy loads its state after a start
	m.reconcile.start()
	m.stops.start()
	m.settlement.start()
	m.deps.Gate.Break(m.reconcile.breakMode()) // the drop copy is replayed after each restart
	m.post(risk.Session{Account: m.deps.Options.Account})
}

// restore loads the machine's positions and open orders into the gate and the components.
func (m *Manager) restore() {
	positions, held := m.machine.restoredFromTotals()
	m.deps.Gate.Restore(positions, slices.DeleteFunc(held, m.isOwnersSale))
	m.positions, m.lastFilled = make(map[positionKey]market.Qty, len(positions)), positionKey{}
	m.owners.entries = 0
	for _, v := range positions {
		m.positions[positionKey{v.Strategy, v.Instrument}] = v.Qty
	}
	m.estimateCoinFees()
	m.reconcile.onRestore()
	m.stops.onRestore()
}

// NextIn returns the next sequence number expected from the venue: the first that is not yet in the
// journal. Numbering starts at 1. Reports that a backtest's journal discards do not count.
func (m *Manager) NextIn(session string) uint64 { return max(1, m.nextIn[session]) }

// Blotter returns an immutable snapshot of orders and positions. It rebuilds only what has changed
// since the last call.
func (m *Manager) Blotter() *Blotter {
	b := m.rows.blotter(m.machine, m.now, m.partial)
	b.Brackets = m.stops.bracketRows()
	return b
}

// Machine returns the state machine for read-only use on the goroutine that calls Handle.
func (m *Manager) Machine() *Machine { return m.machine }

// Handle applies one message at time now. It never blocks. An invalid message produces an event,
// not a panic.
func (m *Manager) Handle(now risk.Reading, msg Message) {
	m.now = now
	if m.discarding {
		m.startMissedDays()
	}
	switch v := msg.(type) {
	case Place:
		m.place(&v)
	case *Place:
		m.place(v)
	case Flush:
		m.commits.onFlush(v.Strategy)
	case Capacity:
		m.retryDeferred()
	case Release:
		m.release(v.ID)
	case CancelOrder:
		m.cancelOrder(v)
	case CancelAll:
		m.cancelAll(v)
	case RestoreStop:
		m.swaps.dropHeldLift(v.ID)
		m.stops.restoreLifted(v.ID)
	case DropStop:
		m.stops.dropStop(m.machine.find(Ref{ID: v.ID}))
	case SetExits:
		m.stops.setExits(v)
	case ReplaceOrder:
		m.replace(v)
	case Received:
		m.onReceived(v.In)
	case *reportMessage:
		m.onReceived((*Report)(v))
	case Copied:
		m.reconcile.onCopy(v.In, m.rows.at.lsn)
	case Durable:
		m.durable(v.LSN)
		m.commits.onDurable()
		if len(m.swaps.barriers) > 0 {
			m.wakeSwaps()
		}
		m.pack() // at a high rate, a tick would find many pages and hold up the orders behind it
	case Tick:
		m.tick()
	case AskUnknown:
		for _, r := range m.machine.InDoubt() {
			m.step(Ask{Of: r})
		}
	case Reconcile:
		m.step(AskAll{})
	case AskPositions:
		m.takeover.askPositions()
		m.reconcile.onAskPositions()
	case Day:
		m.newDay()
	case Recall:
		m.recall(v)
	case ResolveOrder:
		m.resolveOrder(v)
	case AcceptDifference:
		m.acceptDifference(v)
	case AssignStop:
		m.assignStopOnRequest(v)
	case AdjustPosition:
		m.adjustPosition(v)
	case ApplyAction:
		m.applyAction(v)
	}
	if len(m.machine.fallbacks) > 0 {
		m.reviewInherited()
		m.reviewFallbacks()
	}
	if len(m.swaps.givenUp) > 0 {
		m.endGivenUp()
	}
	m.settlement.review()
	if m.lost.review() {
		m.stops.onAbandoned()
	}
	if m.machine.commits.newLoss {
		m.commits.reportLosses()
	}
	m.reconcile.bookManualExits()
	m.reconcile.onForeignOrders(m.machine.foreigns > 0)
	if m.revealed {
		m.revealed = false
		m.enforceCancels()
	}
	m.stops.reviewIfDue()
	m.copies.saveChangedLevels()
	m.flushReplies()
	_, tick := msg.(Tick)
	m.report(tick)
	if f := m.deps.Events.Throttled; f != nil && (len(m.cancels.queue) > 0 || m.hasQueuedQuestions()) {
		f()
	}
	if m.deps.Awaits != nil {
		m.deps.Awaits(m.awaited())
	}
}

// step applies in to the machine and carries out its outputs.
func (m *Manager) step(in Input) {
	if len(m.todo) == 0 {
		m.stepOnce(in)
	} else {
		m.todo = append(m.todo, in)
	}
	if len(m.todo) > 0 {
		m.drain()
	}
}

// drain applies the queued inputs until none is left.
func (m *Manager) drain() {
	for len(m.todo) > 0 {
		next := m.todo[0]
		m.todo[0] = nil
		if len(m.todo) == 1 {
			m.todo = m.todo[:0] // keeps the capacity
		} else {
			m.todo = m.todo[1:]
		}
		m.stepOnce(next)
	}
}

func (m *Manager) stepOnce(in Input) {
	m.machine.watched = m.machine.watched && !m.discards()
	out := m.machine.Step(m.now.Mono, in)
	m.rows.take(m.machine)
	if len(m.rows.recent) > 0 {
		m.rows.addInventories(m.machine, out)
	}
	if m.hasOwnersSales() {
		out = m.withoutOwnersSales(out)
	}
	m.carryOut(out)
	m.rows.markWritten()
}

func (m *Manager) crash(point int) {
	if m.deps.Crash != nil {
		m.deps.Crash(point)
	}
}

func (m *Manager) post(msg risk.Message) {
	if m.deps.Risk != nil {
		m.deps.Risk(msg)
	}
}

// tick does the periodic work: timeouts, cancel retries, status requests and position checks.
func (m *Manager) tick() {
	m.flushBacklog()
	m.turnDay()
	m.pruneCancelRetries()
	m.reconcile.checkPositions()
	m.reconcile.denyUnlistedIDs(m.listed)
	m.flushPaced()
	m.enforceCancels() // before any order is sent
	m.commits.onTick()
	m.takeover.finish()
	m.takeover.reviewUnassignedStops()
	if m.guards() {
		m.reviewSwaps()
	}
	m.stops.onTick()
	m.resends.onTick()
	m.durable(m.deps.Log.Watermark()) // in case a Durable message was dropped
	n := 0
	for n < len(m.timers) && m.timers[n].due <= m.now.Mono {
		n++
	}
	for i := range n {
		if m.machine.unanswered(m.timers[i].id) {
			m.step(Timeout{ID: m.timers[i].id})
		}
	}
	m.timers = append(m.timers[:0], m.timers[n:]...)
	m.silence()
	m.reconcile.reviewCopy()
	m.retryDeferred()
	m.watchLoss()
	m.pack()
}

func (m *Manager) pack() {
	if m.machine.compactionDue() && !m.postponesPacking() {
		m.rows.count()
		m.machine.compact()
	}
}

func (m *Manager) recall(v Recall) {
	if v.Answered != nil && v.Answered() {
		return
	}
	if m.deps.Ledger != nil && m.awaitsTakeover() && !v.Ahead {
		return // a strategy must not start from the state of an earlier ownership
	}
	if m.awaitsFallback(v.Strategy) && !v.Ahead {
		return // its brackets would never learn of that order
	}
	if !m.commits.onRecall(v) {
		m.answerRecall(v)
	}
}

func (m *Manager) answerRecall(v Recall) {
	var r Recalled
	_, r.Adjusted = m.machine.adjustments[v.Adjustment]
	if v.Causes {
		r.Causes = m.machine.causesOf(v.Strategy)
	}
	for _, of := range m.machine.Live(Scope{Strategy: v.Strategy}) {
		if o, ok := m.machine.Order(of); ok && o.Strategy == v.Strategy {
			r.Orders = append(r.Orders, o)
		}
	}
	r.Stocks, r.Executions = m.rows.recall(m.machine, v.Strategy)
	r.Positions = sumPositions(r.Stocks, r.Executions)
	m.lost.onRecall(v.Strategy, &r)
	m.stops.onRecall(v.Strategy, &r)
	if v.Committed {
		m.recallCommitted(v.Strategy, &r)
		r.Splits = m.machine.splits()
		r.Swapping = m.hasSwap(v.Strategy)
	}
	if v.Reply != nil {
		v.Reply(r)
	}
}

// sumPositions gives the result of Machine.PositionsOf without reading every order again.
func sumPositions(stocks []Stock, executions []Execution) []Position {
	held := map[market.Instrument]market.Qty{}
	for _, s := range stocks {
		held[s.Instrument] = s.Inventory.Qty()
	}
	for i := range executions {
		held[executions[i].Instrument] += executions[i].Qty
	}
	return sortedPositions(held)
}

// dropTimer forgets the latest answer timer if it belongs to id, which has its answer, so that a tick
// need not look the order up. A timer that is due stays, because tick may be iterating over it.
func (m *Manager) dropTimer(id market.ClOrdID) {
	last := len(m.timers) - 1
	if last >= 0 && m.timers[last].id == id && m.timers[last].due > m.now.Mono {
		m.timers = m.timers[:last]
	}
}
