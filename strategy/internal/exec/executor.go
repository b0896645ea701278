package exec

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/cyclemap"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/bracket"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/pair"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file holds the Executor, its interface to the shell, and the methods that concern all of its
// components.

// Executor turns a strategy's requests into orders. It owns the buffered requests, the goals and
// the components below, and is their only caller. It is not safe for concurrent use.
//
// Its exported methods are called by the shell, except where their comments name package bracket,
// pair or timers. A method that returns an error may call the user's handlers, and the error ends
// the run.
type Executor struct {
	run    *run.State
	report *request.Reporter
	cfg    *Config
	shell  Shell
	equity *blotter.Equity

	buffered []request.Order // requested by the current handler call, and not yet submitted
	spare    []request.Order // the previous buffer, for reuse
	events   request.Events  // generated here, and waiting for OnOrder
	usedKeys usedKeys        // the account at which each key was used

	exitKeys  spentKeys // the Once keys that exits have spent
	otherKeys spentKeys // kept apart, so that entries cannot displace those

	exitRequests exitRequests // of the timer handler that is watched for a lost exit
	// A reversal may have to be sent as two orders: an exit, and then an entry. reversalEntries
	// holds each such entry, by the key of its exit.
	reversalEntries map[risk.Cause]request.Order
	dependents      []request.Order // orders that wait for another to be accepted; see IfAccepted

	// Goals.
	goalSets  cyclemap.Map[market.Instrument, instrumentGoals]
	withGoals []market.Instrument // the last result of goalInstruments
	queue     targetQueue         // paces the orders of many targets
	budget    cashBudget          // the cash that the queue's purchases may spend
	waiting   waitingTargets      // the standing targets that reviews poll
	setbacks  request.Setbacks    // backoffs after failed orders, by instrument and side

	// Orders that wait or are restricted.
	firstOrders firstOrders   // wait for the first price, without which the gate would refuse them
	opening     waitingOrders // plain orders that wait, usually for the open
	gtcEntries  gtcEntries    // are repeated if the venue turns out to accept only day orders
	late        lateness      // limits what late events may do
	pairs       pair.Set      // entries that start together or not at all

	// Exits and protective stops.
	sentExits      sentExits      // under way, and watched in case they fail
	failedExits    failedExits    // page if their position is still held
	keptExits      keptExits      // the node has left them open through a crash
	blockedExits   blockedExits   // page if they wait until the close
	lostWaits      lostWaits      // wait for a lost order, which the order manager then resends
	cancelledStops cancelledStops // kept in case the exit that was to replace them fails
	earlierCancels earlierCancels // requested before this run
	startCancels   startCancels   // requested by OnStart, and not sent yet
	rejectedStops  rejectedStops  // the order manager may still retry them
	stopMoves      stopMoves      // cancelled stops that a timer may be meant to replace
	brackets       bracket.Set
	levels         levelMoves                       // requests that move the stop level of a target's position
	levelCalls     levelCalls                       // of Context.Protect
	heldLevels     heldLevels                       // for the targets that name no level
	lifts          map[market.Instrument]liftPacing // backoffs for lifting stops for an entry
	exitLifts      exitLifts

	// Commits and recovery.
	changes  pendingChanges // what the next commit has to store
	downtime downtime       // what the handlers of missed events have requested
	lost     lostState      // restricts a strategy that has lost its saved state
	// lastExits has the event number of each instrument's last missed fill of a stop or a
	// take-profit, until the handlers have seen it. Only older recordings use it; see fillFollows.
	lastExits map[market.Instrument]uint64
}

// Shell is what the Executor needs of the strategy's actor.
type Shell interface {
	// BeginStep starts a step, in which the runtime requests orders outside a user's handler.
	BeginStep()
	// EndStep ends the step, and then does what Settle does.
	EndStep() error
	// HandleStep runs step as if it were a handler of the event r, which its keys derive from.
	HandleStep(r orderkey.Root, step func()) error
	// DeliverEvent calls the user's OnOrder for order event n, and first OnFill if fill is true.
	DeliverEvent(e *orders.Event, n uint64, fill bool) error
	// Settle calls Flush, and delivers the events of TakeEvents to the user's OnOrder.
	Settle() error
	// Submitting is called just before a new order goes to the order manager, for tracing.
	Submitting(order risk.Cause)
}

// New returns an Executor without goals or requests. It keeps all its arguments. The shell calls it
// before its first message, and calls Resume before any handler.
func New(rs *run.State, cfg *Config, shell Shell, equity *blotter.Equity) *Executor {
	x := &Executor{run: rs, cfg: cfg, shell: shell, equity: equity}
	x.report = &request.Reporter{Run: rs, Hooks: cfg.Events}
	x.events = request.NewEvents(rs, x.report, cfg.HasOnOrder)
	x.late.shortfalls.report = x.report
	x.brackets = bracket.New(rs, cfg.ReceivesData, x, &x.events, x.report, &x.setbacks)
	x.budget = newCashBudget(rs, cfg.Margins, cfg.Pacing.Fee, x, equity)
	x.queue = newTargetQueue(rs, x.report, &cfg.Pacing, x, &x.budget)
	x.downtime = newDowntime(rs, x)
	x.pairs = pair.New(rs, x.report, x)
	x.opening = newWaitingOrders(rs, x.report, cfg.Horizon, x, &x.events, &x.pairs)
	x.failedExits = failedExits{run: rs, report: x.report, underWay: x.exitsUnderWay}
	return x
}

// Discard drops the buffered requests. The shell calls it in place of Flush when a handler has
// failed, and after each handler call of the warm-up.
func (x *Executor) Discard() {
	x.buffered = x.buffered[:0]
	x.levels.discard()
	x.levelCalls.take()
	x.pairs.Discard()
}

// TakeEvents removes and returns the events that this package has generated for OnOrder, such as
// refusals. The shell calls it after each Flush.
func (x *Executor) TakeEvents() []request.Event { return x.events.Take() }

// GateChanged schedules a review of everything that may be waiting for the risk gate. The shell
// calls it when the gate's mode changes.
func (x *Executor) GateChanged() {
	// A delay of 0 asks for a review as soon as possible.
	x.reviewLostState() // an open gate ends the restrictions of x.lost
	x.pairWaitingLegs() // a quote may advance a leg before the review
	x.reviewAll(0)
	x.brackets.WakeLost() // the brackets that may have lost their resting orders
	x.opening.wake(0)
}

// OnAction restates the position, orders, goals and brackets in the instrument of a corporate
// action. held is the position before and after it. The shell calls it for a live action, before
// the user's handler.
func (x *Executor) OnAction(a market.CorporateAction, held orders.Entitlement) {
	x.clearReached(a.Instrument) // drops the cached fact that the position equals its target
	if change := held.After - held.Before; change != 0 {
		x.run.Blotter.Split(a.Instrument, change)
	}
	x.restateGoals(a, held)
	x.brackets.Restate(a)
	x.opening.restate(a)
	x.failedExits.restate(a)
	x.pairs.Restate(a)
	x.late.shortfalls.restate(x.run, a)
	x.cancelledStops.restate(a)
	x.stopMoves.restate(x.run, a)
}

// NoteBar records whether b is the last bar of its session, whose orders wait for the open. The
// shell calls it before each handler call for b.
func (x *Executor) NoteBar(b *feeds.Bar) {
	if ordersAwaitOpen(x.run) {
		x.opening.noteBar(b)
	}
}

// ReviewWaiting reviews the orders that wait for the open, the failed exits and the pairs. The shell
// calls it when it has closed the bars that are due, which run.WakeReview also prompts. timersDue
// is true if a session timer has yet to run.
func (x *Executor) ReviewWaiting(timersDue bool) error {
	// While past bars load or are replayed, failed exits are reviewed only if the strategy has been
	// left to trade without those bars.
	if !x.run.Startup.BeforeCatchUp() || x.run.Startup.RunsWithoutBars() {
		x.failedExits.review()
	}
	x.pairs.Judge()  // decides which pairs may start, which opening.review depends on
	x.pairs.Review() // reports the pairs that lack a leg
	return x.opening.review(timersDue)
}

// Working implements Context.Working. It returns the orders in i as the strategy has requested
// them, including those that wait for the open and the exit of a missed bar.
func (x *Executor) Working(i market.Instrument) []blotter.Working {
	return x.opening.working(i, x.downtime.working(i, x.run.Blotter.WorkingIn(i)))
}

// runStep submits the orders that step requests outside a user's handler.
func (x *Executor) runStep(step func()) error {
	x.shell.BeginStep()
	step()
	return x.shell.EndStep()
}

// ReplaceEvents drops the events that wait for OnOrder, and queues the given ones. The shell calls
// it after a replay that only rebuilds the strategy's fields, to put back what TakeEvents returned
// before that.
func (x *Executor) ReplaceEvents(events []request.Event) {
	x.events.Take()
	for _, e := range events {
		x.events.Add(e)
	}
}

// settle is Shell.Settle, for the queue.
func (x *Executor) settle() error { return x.shell.Settle() }
