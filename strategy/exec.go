package strategy

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/cyclemap"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// exec turns a strategy's requests into orders. It owns the buffered requests, and the targets and
// resting orders with their queue. It is the only caller of its brackets, and of the
// orders that wait for the open.
type exec struct {
	*runState
	shell  execHost
	equity *equity

	effects  []effect // requested by the current handler call
	spare    []effect // the previous effects buffer, for reuse
	events   localEvents
	usedKeys usedKeys
	exitKeys exitKeys
	// secondLegs holds the order that completes a split reversal, by the Decision of the first.
	secondLegs map[Decision]effect
	laterLegs  []effect // orders that wait for another to be accepted; see IfAccepted

	goalSets cyclemap.Map[market.Instrument, instrumentGoals]
	queue    targetQueue
	budget   cashBudget
	waiting  waitingTargets

	firstOrders firstOrders

	late           lateness
	pairs          pairs
	cancelledStops cancelledStops
	opening        opening
	exits          sentExits
	earlier        earlierCancels
	missed         missedExits
	rejectedStops  rejectedStops
	stopMoves      stopMoves
	brackets       brackets
	levels         levelMoves
	setbacks       setbacks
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
	handle(r root, call func(c *Context) error) error
	deliverEvent(e *orders.Event, n uint64, fill *Fill) error
	settle() error
	submitting(order risk.Cause)
}

func newExec(run *runState, shell execHost, equity *equity) *exec {
	x := &exec{runState: run, shell: shell, equity: equity, events: newLocalEvents(run)}
	x.brackets = newBrackets(run, x, &x.events, &x.setbacks)
	x.budget = newCashBudget(run, x, equity)
	x.queue = newTargetQueue(run, x, &x.budget)
	x.downtime = newDowntime(run, x)
	x.pairs = newPairs(run, x)
	x.opening = newOpening(run, x, &x.events, &x.pairs)
	x.missed = missedExits{runState: run, underWay: x.exitsUnderWay}
	return x
}

// resume takes over what earlier runs have left.
func (x *exec) resume(state *State, crashed bool) {
	x.earlier = newEarlierCancels(state.Working, x.on.stop != nil && !crashed)
	x.usedKeys.recovered = state.Placed
	x.brackets.restore(state.Brackets)
	x.lost = loadLostState(state.Stored)
}

// discard drops the buffered requests.
func (x *exec) discard() {
	x.effects = x.effects[:0]
	x.levels.discard()
	x.pairs.discard()
}

// takeEvents removes and returns the events that wait for OnOrder.
func (x *exec) takeEvents() []OrderEvent { return x.events.take() }

func (x *exec) hasBrackets() bool { return x.brackets.active() }

func (x *exec) hasQueued() bool { return x.queue.hasQueued() }

// gateChanged wakes what waits for the gate.
func (x *exec) gateChanged() {
	x.reviewLostState()
	x.reviewAll(0)
	x.brackets.wakeLost()
	x.opening.wake(0)
}

// onAction converts the position, orders, goals and brackets in the action's instrument.
func (x *exec) onAction(a market.CorporateAction, held orders.Entitlement) {
	x.clearMet(a.Instrument)
	if change := held.After - held.Before; change != 0 {
		x.blotter.of(a.Instrument).split(change)
	}
	x.restateGoals(a, held)
	x.brackets.restate(a)
	x.opening.restate(a)
	x.missed.restate(a)
	x.pairs.restate(a)
	x.cancelledStops.restate(a)
	x.stopMoves.restate(x.runState, a)
}

// onBar takes a bar from the feed before the handlers see it.
func (x *exec) onBar(b *feeds.Bar) { x.brackets.trailBar(b) }

// noteBar must precede each handler call for b.
func (x *exec) noteBar(b *feeds.Bar) {
	if x.ordersAwaitOpen() {
		x.opening.noteBar(b)
	}
}

// loadWaited reads the stored orders that wait, the missed exits and the pairs.
func (x *exec) loadWaited() {
	x.opening.load()
	x.missed.load()
	x.pairs.load()
}

// loadExitKeys reads the stored keys of Once.
func (x *exec) loadExitKeys(untold []Untold) { x.exitKeys.load(x.runState, untold) }

// reviewWaited advances those orders. TimersDue is true if a session timer has yet to run.
func (x *exec) reviewWaited(timersDue bool) error {
	if !x.startup.beforeCatchUp() || x.startup.runsWithoutBars() {
		x.missed.review()
	}
	x.pairs.judge()
	x.pairs.review()
	return x.opening.review(timersDue)
}

// onRefusal takes a refusal by the order manager, which is throttled like a local one.
func (x *exec) onRefusal(e OrderEvent) {
	x.flood.add(x.instant)
	x.events.addRefusal(e)
}

// onOrder applies order event n, has the shell call the handlers, and then advances the goals.
func (x *exec) onOrder(e *orders.Event, n uint64) error {
	if e.Kind == orders.EventRefused {
		x.stopRefused(e)
	}
	fill, ended, replaced := x.applyEvent(e)
	if x.trackWaited(e) {
		delete(x.secondLegs, DecisionOf(e.Cause))
		return x.skipEvent()
	}
	err := x.shell.deliverEvent(e, n, fill)
	if err == nil {
		err = x.afterEvent(e, ended, replaced)
	}
	x.trackEvent(e)
	if x.commitsState() {
		x.noteChange(x.goalsOf(e.Instrument)[0])
	}
	return err
}

// trackWaited passes an event that the blotter includes to the plain exits and the waiting orders, and
// reports whether to hide it from the handlers. While past bars load, that happens with the missed events.
func (x *exec) trackWaited(e *orders.Event) (hidden bool) {
	if x.startup.holdsHandlers() {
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
		x.opening.onFill(e, x.downtime.held(e.Instrument), x.isExit(e), x.isAdjustment(e))
	}
	if x.opening.active() && x.opening.track(e) {
		return true
	}
	x.pairs.onOrder(e)
	return false
}

// skipEvent lets the next commit acknowledge an order event that no handler sees.
func (x *exec) skipEvent() error {
	x.uncommitted.addEvent()
	return x.shell.handle(x.moment(ofWant, "open", x.instant), func(*Context) error { return nil })
}

// applyEvent applies an order event before the handlers see it. It returns the event's fill, if any,
// whether the order has ended, and whether the event is the outcome of a replace.
func (x *exec) applyEvent(e *orders.Event) (fill *Fill, ended, replaced bool) {
	x.clearMet(e.Instrument)
	if x.usedKeys.trails(e) {
		return nil, false, false
	}
	fill, ended = x.blotter.apply(e)
	x.exitKeys.onOrder(e)
	x.late.unbalanced.onPosition(x.runState, e.Instrument)
	ended = x.trackKey(e) || ended
	ended = x.blotter.trackAbandoned(e) || ended
	if ended {
		x.endLift(e.Instrument, DecisionOf(e.Cause))
	}
	if e.StopPrice != 0 && (ended || e.Kind == orders.EventReopened) {
		x.trackRejectedStop(e)
	}
	if ended && e.Kind == orders.EventRefused {
		x.usedKeys.forget(DecisionOf(e.Cause))
	}
	if x.retriesRejections() {
		x.setbacks.onOrder(e, x.instant)
	}
	replaced = x.trackOrder(e, ended)
	switch e.Kind {
	case orders.EventReopened:
		x.goalOrderReopened(DecisionOf(e.Cause), e.Instrument)
	case orders.EventRepeated:
		x.countRepeat()
	case orders.EventFill:
		x.noteFill(e)
		x.cancelledStops.onFill(x.blotter, e.Instrument)
		x.yieldToExit(e)
	default:
	}
	return fill, ended, replaced
}

func (x *exec) countRepeat() {
	if f := x.cfg.Events.Repeated; f != nil {
		f(x.cfg.Name)
	}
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
	d := DecisionOf(e.Cause)
	if err := x.continueReversal(d, e); err != nil {
		return err
	}
	if err := x.goalOrderEnded(d, e); err != nil {
		return err
	}
	return x.advanceGoals(e.Instrument) // another goal may have been waiting for this order to end
}

// working implements Context.Working.
func (x *exec) working(i market.Instrument) []Working {
	return x.opening.working(i, x.downtime.working(i, x.blotter.working(i)))
}

func (x *exec) bracketsIn(i market.Instrument) []Bracket {
	return x.opening.brackets(i, x.brackets.list(i))
}

func (x *exec) setExits(entry Decision, stopLoss, takeProfit market.Price) {
	if x.warming() {
		x.downtime.setExits(entry, orders.Exits{StopLoss: stopLoss, TakeProfit: takeProfit})
		return
	}
	setLevels := x.brackets.setLevels
	if x.opening.hasBracket(entry) {
		setLevels = x.opening.setLevels
	}
	if in, reason := setLevels(entry, stopLoss, takeProfit); reason != "" {
		x.refuse(effect{intent: in, decision: x.decision()}, reason)
	}
}

// requestExit buffers an order of a bracket. The checks of the user's requests do not apply to it.
func (x *exec) requestExit(in risk.Intent, d Decision) {
	in.Attribution = x.exitAttribution(&in)
	x.effects = append(x.effects, effect{intent: in, decision: d, ofBracket: true})
}

// runStep submits the orders that step requests outside a user's handler.
func (x *exec) runStep(step func()) error {
	x.shell.beginStep()
	step()
	return x.shell.endStep()
}

func (x *exec) prepareExits(e *effect) (reason string) { return x.brackets.exitsRefusal(e) }

// sendNow submits an order that passed the checks of request before it began to wait.
func (x *exec) sendNow(e *effect) {
	x.buffer(e)
	x.flush()
}

func (x *exec) isBracketExit(w *Working) bool { return x.brackets.manages(w) }

func (x *exec) targetIn(i market.Instrument) targetView {
	a := x.goalsOf(i)[0]
	if a == nil {
		return targetView{}
	}
	to, trades := a.target().heading()
	return targetView{exists: true, hasOrder: a.hasOrder(), order: a.order, trades: trades, to: to}
}
