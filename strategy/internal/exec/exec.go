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

// Executor turns a strategy's requests into orders. It owns the buffered requests, and the targets and
// resting orders with their queue. It is the only caller of its brackets, and of the
// orders that wait for the open.
type Executor struct {
	run    *run.State
	report *request.Reporter
	cfg    *Config
	shell  Shell
	equity *blotter.Equity

	effects  []request.Order // requested by the current handler call
	spare    []request.Order // the previous effects buffer, for reuse
	events   request.Events
	usedKeys usedKeys
	exitKeys exitKeys
	// secondLegs holds the order that completes a split reversal, by the Decision of the first.
	secondLegs map[risk.Cause]request.Order
	laterLegs  []request.Order // orders that wait for another to be accepted; see IfAccepted

	goalSets cyclemap.Map[market.Instrument, instrumentGoals]
	queue    targetQueue
	budget   cashBudget
	waiting  waitingTargets

	firstOrders firstOrders

	late           lateness
	pairs          pair.Set
	cancelledStops cancelledStops
	opening        waitingOrders
	exits          sentExits
	earlier        earlierCancels
	missed         missedExits
	rejectedStops  rejectedStops
	stopMoves      stopMoves
	brackets       bracket.Set
	levels         levelMoves
	setbacks       request.Setbacks
	lifts          map[market.Instrument]liftPacing

	changes  execChanges
	downtime downtime
	lost     lostState
	// lastExits has the number of each instrument's last missed exit, until the handlers have seen it.
	lastExits map[market.Instrument]uint64
}

// Shell is what exec needs of the shell.
type Shell interface {
	BeginStep()
	EndStep() error
	HandleStep(r orderkey.Root, step func()) error
	DeliverEvent(e *orders.Event, n uint64, fill bool) error
	Settle() error
	Submitting(order risk.Cause)
}

func New(rs *run.State, cfg *Config, shell Shell, equity *blotter.Equity) *Executor {
	x := &Executor{run: rs, cfg: cfg, shell: shell, equity: equity}
	x.report = &request.Reporter{Run: rs, Hooks: cfg.Events}
	x.events = request.NewEvents(rs, x.report, cfg.HasOnOrder)
	x.late.unbalanced.report = x.report
	x.brackets = bracket.New(rs, cfg.ReceivesData, x, &x.events, &x.setbacks)
	x.budget = newCashBudget(rs, cfg.Margins, cfg.Pacing.Fee, x, equity)
	x.queue = newTargetQueue(rs, x.report, &cfg.Pacing, x, &x.budget)
	x.downtime = newDowntime(rs, x)
	x.pairs = pair.New(rs, x.report, x)
	x.opening = newWaitingOrders(rs, x.report, cfg.Horizon, x, &x.events, &x.pairs)
	x.missed = missedExits{run: rs, report: x.report, underWay: x.exitsUnderWay}
	return x
}

// Resume takes over what earlier runs have left. placed has the account of each order that the journal retains.
func (x *Executor) Resume(open []blotter.Working, placed map[risk.Cause]market.Account, brackets []orders.Bracket, crashed bool) {
	x.earlier = newEarlierCancels(open, x.cfg.HasOnStop && !crashed)
	x.usedKeys.recovered = placed
	x.brackets.Restore(brackets)
	x.lost = loadLostState(x.run.Stored)
}

// Discard drops the buffered requests.
func (x *Executor) Discard() {
	x.effects = x.effects[:0]
	x.levels.discard()
	x.pairs.Discard()
}

// TakeEvents removes and returns the events that wait for OnOrder.
func (x *Executor) TakeEvents() []request.Event { return x.events.Take() }

func (x *Executor) HasBrackets() bool { return x.brackets.Active() }

func (x *Executor) HasQueued() bool { return x.queue.hasQueued() }

// GateChanged wakes what waits for the gate.
func (x *Executor) GateChanged() {
	x.reviewLostState()
	x.reviewAll(0)
	x.brackets.WakeLost()
	x.opening.wake(0)
}

// OnAction converts the position, orders, goals and brackets in the action's instrument.
func (x *Executor) OnAction(a market.CorporateAction, held orders.Entitlement) {
	x.clearMet(a.Instrument)
	if change := held.After - held.Before; change != 0 {
		x.run.Blotter.Split(a.Instrument, change)
	}
	x.restateGoals(a, held)
	x.brackets.Restate(a)
	x.opening.restate(a)
	x.missed.restate(a)
	x.pairs.Restate(a)
	x.cancelledStops.restate(a)
	x.stopMoves.restate(x.run, a)
}

// OnBar takes a bar from the feed before the handlers see it.
func (x *Executor) OnBar(b *feeds.Bar) { x.brackets.TrailBar(b) }

// NoteBar must precede each handler call for b.
func (x *Executor) NoteBar(b *feeds.Bar) {
	if ordersAwaitOpen(x.run) {
		x.opening.noteBar(b)
	}
}

// LoadWaited reads the stored orders that wait, the missed exits and the pairs.
func (x *Executor) LoadWaited() {
	x.opening.load()
	x.missed.load()
	x.pairs.Load()
}

// LoadExitKeys reads the stored keys of Once.
func (x *Executor) LoadExitKeys(untold []blotter.Unprocessed) { x.exitKeys.load(x.run, untold) }

// ReviewWaited advances those orders. TimersDue is true if a session timer has yet to run.
func (x *Executor) ReviewWaited(timersDue bool) error {
	if !x.run.Startup.BeforeCatchUp() || x.run.Startup.RunsWithoutBars() {
		x.missed.review()
	}
	x.pairs.Judge()
	x.pairs.Review()
	return x.opening.review(timersDue)
}

// OnRefusal takes a refusal by the order manager, which is throttled like a local one.
func (x *Executor) OnRefusal(e *orders.Event) {
	x.run.Flood.Add(x.run.Instant)
	x.events.AddRefusal(request.Event{
		Kind: e.Kind.String(), Order: e.Order, Key: e.Cause, Instrument: e.Instrument, Side: e.Side, Qty: e.Qty, Cum: e.Cum,
		Leaves: e.Leaves, Price: e.Price, Reason: string(e.Reason), Count: 1, Replay: e.Replay, Paper: e.Paper,
	})
}

// OnOrder applies order event n, has the shell call the handlers, and then advances the goals.
func (x *Executor) OnOrder(e *orders.Event, n uint64) error {
	if e.Kind == orders.EventRefused {
		x.stopRefused(e)
	}
	fill, ended, replaced := x.applyEvent(e)
	if x.trackWaited(e) {
		delete(x.secondLegs, e.Cause)
		return x.skipEvent()
	}
	err := x.shell.DeliverEvent(e, n, fill)
	if err == nil {
		err = x.afterEvent(e, ended, replaced)
	}
	x.trackEvent(e)
	if x.run.CommitsState() {
		x.noteChange(x.goalsOf(e.Instrument)[0])
	}
	return err
}

// trackWaited passes an event that the blotter includes to the plain exits and the waiting orders, and
// reports whether to hide it from the handlers. While past bars load, that happens with the missed events.
func (x *Executor) trackWaited(e *orders.Event) (hidden bool) {
	if x.run.Startup.HoldsHandlers() {
		return false
	}
	if x.trackExit(e) {
		return true
	}
	if x.missed.any() {
		if e.Kind == orders.EventFill {
			x.missed.onFill(e)
		}
		x.missed.settle(e.Instrument)
	}
	if x.opening.active() && e.Kind == orders.EventFill {
		x.opening.onFill(e, x.downtime.held(e.Instrument), x.isExit(e), isAdjustment(x.run, e))
	}
	if x.opening.active() && x.opening.track(e) {
		return true
	}
	x.pairs.OnOrder(e)
	return false
}

// skipEvent lets the next commit acknowledge an order event that no handler sees.
func (x *Executor) skipEvent() error {
	x.run.Uncommitted.AddEvent()
	return x.shell.HandleStep(x.run.Moment(orderkey.OfRuntime, "open", x.run.Instant), func() {})
}

// applyEvent applies an order event before the handlers see it. It reports whether the event is an
// execution, whether the order has ended, and whether the event is the outcome of a replace.
func (x *Executor) applyEvent(e *orders.Event) (fill, ended, replaced bool) {
	x.clearMet(e.Instrument)
	if x.usedKeys.trails(e) {
		return false, false, false
	}
	fill, ended = x.run.Blotter.Apply(e)
	x.exitKeys.onOrder(e)
	x.late.unbalanced.onPosition(x.run, e.Instrument)
	ended = x.trackKey(e) || ended
	ended = x.run.Blotter.TrackAbandoned(e) || ended
	if ended {
		x.endLift(e.Instrument, e.Cause)
	}
	if e.StopPrice != 0 && (ended || e.Kind == orders.EventReopened) {
		x.trackRejectedStop(e)
	}
	if ended && e.Kind == orders.EventRefused {
		x.usedKeys.forget(e.Cause)
	}
	if x.run.RetriesRejections() {
		x.setbacks.OnOrder(e, x.run.Instant)
	}
	replaced = x.trackOrder(e, ended)
	switch e.Kind {
	case orders.EventReopened:
		x.goalOrderReopened(e.Cause, e.Instrument)
	case orders.EventRepeated:
		x.countRepeat()
	case orders.EventFill:
		x.noteFill(e)
		x.cancelledStops.onFill(x.run.Blotter, e.Instrument)
		x.yieldToExit(e)
	default:
	}
	return fill, ended, replaced
}

func (x *Executor) countRepeat() {
	x.report.Repeated()
}

// afterEvent sends the orders that follow from an event which the handlers have seen.
func (x *Executor) afterEvent(e *orders.Event, ended, replaced bool) error {
	if ended && x.usedKeys.freed[e.Order] { // whatever has its key now belongs to a new order
		return x.AdvanceGoals(e.Instrument)
	}
	if len(x.laterLegs) > 0 {
		if err := x.continueLegs(e, ended); err != nil {
			return err
		}
	}
	if replaced {
		return x.AdvanceGoals(e.Instrument)
	}
	if !ended {
		return nil
	}
	d := e.Cause
	if err := x.continueReversal(d, e); err != nil {
		return err
	}
	if err := x.goalOrderEnded(d, e); err != nil {
		return err
	}
	return x.AdvanceGoals(e.Instrument) // another goal may have been waiting for this order to end
}

// Working implements Context.Working.
func (x *Executor) Working(i market.Instrument) []blotter.Working {
	return x.opening.working(i, x.downtime.working(i, x.run.Blotter.WorkingIn(i)))
}

func (x *Executor) BracketsIn(i market.Instrument) []bracket.View {
	return x.opening.brackets(i, x.brackets.List(i))
}

func (x *Executor) SetExits(entry risk.Cause, stopLoss, takeProfit market.Price) {
	if x.run.Warming() {
		x.downtime.setExits(entry, orders.Exits{StopLoss: stopLoss, TakeProfit: takeProfit})
		return
	}
	setLevels := x.brackets.SetLevels
	if x.opening.hasBracket(entry) {
		setLevels = x.opening.setLevels
	}
	if in, reason := setLevels(entry, stopLoss, takeProfit); reason != "" {
		x.refuse(request.Order{Intent: in, Key: x.run.NextKey()}, reason)
	}
}

// RequestExit buffers an order of a bracket. The checks of the user's requests do not apply to it.
func (x *Executor) RequestExit(in risk.Intent, d risk.Cause) {
	in.Attribution = exitAttribution(x.run, &in)
	x.effects = append(x.effects, request.Order{Intent: in, Key: d, FromBracket: true})
}

// runStep submits the orders that step requests outside a user's handler.
func (x *Executor) runStep(step func()) error {
	x.shell.BeginStep()
	step()
	return x.shell.EndStep()
}

func (x *Executor) prepareExits(e *request.Order) (reason string) { return x.brackets.ExitsRefusal(e) }

// sendNow submits an order that passed the checks of request before it began to wait.
func (x *Executor) sendNow(e *request.Order) {
	x.buffer(e)
	x.Flush()
}

func (x *Executor) isBracketExit(w *blotter.Working) bool { return x.brackets.Manages(w) }

func (x *Executor) TargetIn(i market.Instrument) bracket.TargetView {
	a := x.goalsOf(i)[0]
	if a == nil {
		return bracket.TargetView{}
	}
	to, trades := a.target().Heading()
	return bracket.TargetView{Exists: true, HasOrder: a.hasOrder(), Order: a.order, Trades: trades, To: to}
}

// ReplaceEvents drops the queued events, and queues others.
func (x *Executor) ReplaceEvents(events []request.Event) {
	x.events.Take()
	for _, e := range events {
		x.events.Add(e)
	}
}
