package strategy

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

// exec turns a strategy's requests into orders. It owns the buffered requests, and the targets and
// resting orders with their queue. It is the only caller of its brackets, and of the
// orders that wait for the open.
type exec struct {
	run    *run.State
	report *request.Reporter
	cfg    *execConfig
	shell  execHost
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

// execHost is what exec needs of the shell.
type execHost interface {
	beginStep()
	endStep() error
	handleStep(r orderkey.Root, step func()) error
	deliverEvent(e *orders.Event, n uint64, fill bool) error
	settle() error
	submitting(order risk.Cause)
}

func newExec(rs *run.State, cfg *execConfig, shell execHost, equity *blotter.Equity) *exec {
	x := &exec{run: rs, cfg: cfg, shell: shell, equity: equity}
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

// resume takes over what earlier runs have left. placed has the account of each order that the journal retains.
func (x *exec) resume(open []blotter.Working, placed map[risk.Cause]market.Account, brackets []orders.Bracket, crashed bool) {
	x.earlier = newEarlierCancels(open, x.cfg.HasOnStop && !crashed)
	x.usedKeys.recovered = placed
	x.brackets.Restore(brackets)
	x.lost = loadLostState(x.run.Stored)
}

// discard drops the buffered requests.
func (x *exec) discard() {
	x.effects = x.effects[:0]
	x.levels.discard()
	x.pairs.Discard()
}

// takeEvents removes and returns the events that wait for OnOrder.
func (x *exec) takeEvents() []request.Event { return x.events.Take() }

func (x *exec) hasBrackets() bool { return x.brackets.Active() }

func (x *exec) hasQueued() bool { return x.queue.hasQueued() }

// gateChanged wakes what waits for the gate.
func (x *exec) gateChanged() {
	x.reviewLostState()
	x.reviewAll(0)
	x.brackets.WakeLost()
	x.opening.wake(0)
}

// onAction converts the position, orders, goals and brackets in the action's instrument.
func (x *exec) onAction(a market.CorporateAction, held orders.Entitlement) {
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

// onBar takes a bar from the feed before the handlers see it.
func (x *exec) onBar(b *feeds.Bar) { x.brackets.TrailBar(b) }

// noteBar must precede each handler call for b.
func (x *exec) noteBar(b *feeds.Bar) {
	if x.run.OrdersAwaitOpen() {
		x.opening.noteBar(b)
	}
}

// loadWaited reads the stored orders that wait, the missed exits and the pairs.
func (x *exec) loadWaited() {
	x.opening.load()
	x.missed.load()
	x.pairs.Load()
}

// loadExitKeys reads the stored keys of Once.
func (x *exec) loadExitKeys(untold []blotter.Untold) { x.exitKeys.load(x.run, untold) }

// reviewWaited advances those orders. TimersDue is true if a session timer has yet to run.
func (x *exec) reviewWaited(timersDue bool) error {
	if !x.run.Startup.BeforeCatchUp() || x.run.Startup.RunsWithoutBars() {
		x.missed.review()
	}
	x.pairs.Judge()
	x.pairs.Review()
	return x.opening.review(timersDue)
}

// onRefusal takes a refusal by the order manager, which is throttled like a local one.
func (x *exec) onRefusal(e *orders.Event) {
	x.run.Flood.Add(x.run.Instant)
	x.events.AddRefusal(request.Event{
		Kind: e.Kind.String(), Order: e.Order, Key: e.Cause, Instrument: e.Instrument, Side: e.Side, Qty: e.Qty, Cum: e.Cum,
		Leaves: e.Leaves, Price: e.Price, Reason: string(e.Reason), Count: 1, Replay: e.Replay, Paper: e.Paper,
	})
}

// onOrder applies order event n, has the shell call the handlers, and then advances the goals.
func (x *exec) onOrder(e *orders.Event, n uint64) error {
	if e.Kind == orders.EventRefused {
		x.stopRefused(e)
	}
	fill, ended, replaced := x.applyEvent(e)
	if x.trackWaited(e) {
		delete(x.secondLegs, e.Cause)
		return x.skipEvent()
	}
	err := x.shell.deliverEvent(e, n, fill)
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
func (x *exec) trackWaited(e *orders.Event) (hidden bool) {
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
func (x *exec) skipEvent() error {
	x.run.Uncommitted.AddEvent()
	return x.shell.handleStep(x.run.Moment(orderkey.OfWant, "open", x.run.Instant), func() {})
}

// applyEvent applies an order event before the handlers see it. It reports whether the event is an
// execution, whether the order has ended, and whether the event is the outcome of a replace.
func (x *exec) applyEvent(e *orders.Event) (fill, ended, replaced bool) {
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

func (x *exec) countRepeat() {
	x.report.Repeated()
}

// afterEvent sends the orders that follow from an event which the handlers have seen.
func (x *exec) afterEvent(e *orders.Event, ended, replaced bool) error {
	if ended && x.usedKeys.freed[e.Order] { // whatever has its key now belongs to a new order
		return x.advanceGoals(e.Instrument)
	}
	if len(x.laterLegs) > 0 {
		if err := x.continueLegs(e, ended); err != nil {
			return err
		}
	}
	if replaced {
		return x.advanceGoals(e.Instrument)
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
	return x.advanceGoals(e.Instrument) // another goal may have been waiting for this order to end
}

// working implements Context.Working.
func (x *exec) working(i market.Instrument) []blotter.Working {
	return x.opening.working(i, x.downtime.working(i, x.run.Blotter.WorkingIn(i)))
}

func (x *exec) bracketsIn(i market.Instrument) []bracket.View {
	return x.opening.brackets(i, x.brackets.List(i))
}

func (x *exec) setExits(entry risk.Cause, stopLoss, takeProfit market.Price) {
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
func (x *exec) RequestExit(in risk.Intent, d risk.Cause) {
	in.Attribution = exitAttribution(x.run, &in)
	x.effects = append(x.effects, request.Order{Intent: in, Key: d, OfBracket: true})
}

// runStep submits the orders that step requests outside a user's handler.
func (x *exec) runStep(step func()) error {
	x.shell.beginStep()
	step()
	return x.shell.endStep()
}

func (x *exec) prepareExits(e *request.Order) (reason string) { return x.brackets.ExitsRefusal(e) }

// sendNow submits an order that passed the checks of request before it began to wait.
func (x *exec) sendNow(e *request.Order) {
	x.buffer(e)
	x.flush()
}

func (x *exec) isBracketExit(w *blotter.Working) bool { return x.brackets.Manages(w) }

func (x *exec) TargetIn(i market.Instrument) bracket.TargetView {
	a := x.goalsOf(i)[0]
	if a == nil {
		return bracket.TargetView{}
	}
	to, trades := a.target().heading()
	return bracket.TargetView{Exists: true, HasOrder: a.hasOrder(), Order: a.order, Trades: trades, To: to}
}

// replaceEvents drops the queued events, and queues others.
func (x *exec) replaceEvents(events []request.Event) {
	x.events.Take()
	for _, e := range events {
		x.events.Add(e)
	}
}
