package strategy

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/cyclemap"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// exec turns a strategy's requests into orders. It owns the buffered requests, and the targets and
// resting orders with their queue. It is the only caller of its brackets, and of the
// orders that wait for the open.
type exec struct {
	run    *run.State
	report *reporter
	cfg    *execConfig
	shell  execHost
	equity *blotter.Equity

	effects  []effect // requested by the current handler call
	spare    []effect // the previous effects buffer, for reuse
	events   localEvents
	usedKeys usedKeys
	exitKeys exitKeys
	// secondLegs holds the order that completes a split reversal, by the Decision of the first.
	secondLegs map[risk.Cause]effect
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
	handleStep(r orderkey.Root, step func()) error
	deliverEvent(e *orders.Event, n uint64, fill bool) error
	settle() error
	submitting(order risk.Cause)
}

func newExec(rs *run.State, cfg *execConfig, shell execHost, equity *blotter.Equity) *exec {
	x := &exec{run: rs, cfg: cfg, shell: shell, equity: equity}
	x.report = &reporter{run: rs, hooks: cfg.Events}
	x.events = newLocalEvents(rs, x.report, cfg.HasOnOrder)
	x.late.unbalanced.report = x.report
	x.brackets = newBrackets(rs, cfg.ReceivesData, x, &x.events, &x.setbacks)
	x.budget = newCashBudget(rs, cfg.Margins, cfg.Pacing.Fee, x, equity)
	x.queue = newTargetQueue(rs, x.report, &cfg.Pacing, x, &x.budget)
	x.downtime = newDowntime(rs, x)
	x.pairs = newPairs(rs, x.report, x)
	x.opening = newOpening(rs, x.report, cfg.Horizon, x, &x.events, &x.pairs)
	x.missed = missedExits{run: rs, report: x.report, underWay: x.exitsUnderWay}
	return x
}

// resume takes over what earlier runs have left. placed has the account of each order that the journal retains.
func (x *exec) resume(open []blotter.Working, placed map[risk.Cause]market.Account, brackets []orders.Bracket, crashed bool) {
	x.earlier = newEarlierCancels(open, x.cfg.HasOnStop && !crashed)
	x.usedKeys.recovered = placed
	x.brackets.restore(brackets)
	x.lost = loadLostState(x.run.Stored)
}

// discard drops the buffered requests.
func (x *exec) discard() {
	x.effects = x.effects[:0]
	x.levels.discard()
	x.pairs.discard()
}

// takeEvents removes and returns the events that wait for OnOrder.
func (x *exec) takeEvents() []localEvent { return x.events.take() }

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
		x.run.Blotter.Split(a.Instrument, change)
	}
	x.restateGoals(a, held)
	x.brackets.restate(a)
	x.opening.restate(a)
	x.missed.restate(a)
	x.pairs.restate(a)
	x.cancelledStops.restate(a)
	x.stopMoves.restate(x.run, a)
}

// onBar takes a bar from the feed before the handlers see it.
func (x *exec) onBar(b *feeds.Bar) { x.brackets.trailBar(b) }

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
	x.pairs.load()
}

// loadExitKeys reads the stored keys of Once.
func (x *exec) loadExitKeys(untold []blotter.Untold) { x.exitKeys.load(x.run, untold) }

// reviewWaited advances those orders. TimersDue is true if a session timer has yet to run.
func (x *exec) reviewWaited(timersDue bool) error {
	if !x.run.Startup.BeforeCatchUp() || x.run.Startup.RunsWithoutBars() {
		x.missed.review()
	}
	x.pairs.judge()
	x.pairs.review()
	return x.opening.review(timersDue)
}

// onRefusal takes a refusal by the order manager, which is throttled like a local one.
func (x *exec) onRefusal(e *orders.Event) {
	x.run.Flood.Add(x.run.Instant)
	x.events.addRefusal(localEvent{
		Kind: e.Kind.String(), Order: e.Order, Decision: e.Cause, Instrument: e.Instrument, Side: e.Side, Qty: e.Qty, Cum: e.Cum,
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
	x.pairs.onOrder(e)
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
		x.setbacks.onOrder(e, x.run.Instant)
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
	x.report.repeated()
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

func (x *exec) bracketsIn(i market.Instrument) []bracketView {
	return x.opening.brackets(i, x.brackets.list(i))
}

func (x *exec) setExits(entry risk.Cause, stopLoss, takeProfit market.Price) {
	if x.run.Warming() {
		x.downtime.setExits(entry, orders.Exits{StopLoss: stopLoss, TakeProfit: takeProfit})
		return
	}
	setLevels := x.brackets.setLevels
	if x.opening.hasBracket(entry) {
		setLevels = x.opening.setLevels
	}
	if in, reason := setLevels(entry, stopLoss, takeProfit); reason != "" {
		x.refuse(effect{intent: in, decision: x.run.NextKey()}, reason)
	}
}

// requestExit buffers an order of a bracket. The checks of the user's requests do not apply to it.
func (x *exec) requestExit(in risk.Intent, d risk.Cause) {
	in.Attribution = exitAttribution(x.run, &in)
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

func (x *exec) isBracketExit(w *blotter.Working) bool { return x.brackets.manages(w) }

func (x *exec) targetIn(i market.Instrument) targetView {
	a := x.goalsOf(i)[0]
	if a == nil {
		return targetView{}
	}
	to, trades := a.target().heading()
	return targetView{exists: true, hasOrder: a.hasOrder(), order: a.order, trades: trades, to: to}
}
