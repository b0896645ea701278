package orders

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// stops decides which stop orders are protective, places those again that have ended, and lists the
// positions without one. Its own fields are not journalled.
type stops struct {
	*managerState
	host      stopsHost
	reconcile mismatches
	copies    *stopCopies

	attempts   map[idempotencyKey]*stopAttempts
	discovered map[*order]market.Price // see noteDiscoveredStop
	books      stopBooks
	log        stopLog
	views      stopViews
	listed     int // positions in the books' lists of unprotected ones
	passed     passedStops
	runner     stopRunner

	records protectionRecords

	usesStops map[string]bool // by strategy
	recent    recentEntries

	brackets     map[idempotencyKey]bracketPosition // by entry
	bracketStops map[idempotencyKey]*bracketStop    // by entry
	restated     map[idempotencyKey]market.Qty      // by entry; see restateBrackets
}

// stopsHost is what stops needs of the Manager. Intents and events are passed by value, because a
// pointer would move them to the heap.
type stopsHost interface {
	copiesHost
	append(in Input) (journal.LSN, error)
	record(in Input) bool
	emitCopy(e Event)
	emitUnrecorded(events ...Event)
	cancelDue(o *order) bool
	retryCancel(o *order)
	beginSwap(o *order) Reason
	awaitsStandbys(k exitKey) bool
	hasExit(k exitKey) bool
	waitingExits(k exitKey) market.Qty
	makeWayForStop(in risk.Intent) (wait bool)
	placeStop(in risk.Intent) (refusal Reason)
	refusesStopPrice(o *order, price market.Price) Reason
	refuseStopPrice(o *order, why Reason)
	describeResend(o *order) string
}

// mismatches is what stops needs of reconcile.
type mismatches interface {
	mismatched(i market.Instrument) bool
	hasMismatch() bool
	reducesAtVenue(k exitKey, qty market.Qty) bool
}

// newStops also returns the component that copies the stops, because each calls the other.
func newStops(state *managerState, host stopsHost, reconcile mismatches, fills *savedFills) (*stops, *stopCopies) {
	st := &stops{
		managerState: state, host: host, reconcile: reconcile,
		attempts:     map[idempotencyKey]*stopAttempts{},
		discovered:   map[*order]market.Price{},
		records:      protectionRecords{state, host, map[exitKey]bool{}},
		usesStops:    map[string]bool{},
		recent:       recentEntries{},
		bracketStops: map[idempotencyKey]*bracketStop{},
		restated:     map[idempotencyKey]market.Qty{},
	}
	st.books = stopBooks{machine: state.machine, runner: &st.runner}
	st.copies = &stopCopies{managerState: state, host: host, stops: st, fills: fills}
	return st, st.copies
}

// start takes over the stops that the previous Manager left.
func (st *stops) start() {
	if st.deps.StopLevels != nil {
		st.deps.StopLevels.Restart()
	}
	st.inherit(Scope{})
	st.reviewOwed(st.books.all)
	st.noteConditions()
	st.findUnprotected(st.books.all)
}

// onRestore rebuilds what follows from the machine's orders.
func (st *stops) onRestore() {
	st.books.attach(st.machine)
	for _, o := range st.machine.orders {
		if o.Type == market.Stop {
			st.usesStops[o.Strategy] = true
		}
	}
	st.brackets = map[idempotencyKey]bracketPosition{}
	for _, b := range st.books.all {
		b.brackets = nil
	}
	if len(st.machine.brackets) > 0 {
		for o := range st.machine.each(st.machine.bracketPages()) {
			st.bracketMoved(o, o.cum*market.Qty(o.Side.Sign()))
		}
	}
}

// onLogon lets every stop be placed at once. Stops that a disconnect cancelled must not wait
// longer with each reconnect, as if the venue objected to them.
func (st *stops) onLogon() {
	st.copies.onLogon()
	st.touchAll()
	for _, a := range st.attempts {
		a.Restart()
	}
	for _, b := range st.bracketStops {
		b.Restart()
	}
}

func (st *stops) onTick() {
	st.guardLiveStops()
	st.oweRecentEntries()
	st.runClocks()
	st.touchAll()
	st.review()
	st.records.saveAll()
	st.copies.saveLevels(false)
}

// in returns the set of the book of i alone.
func (st *stops) in(i market.Instrument) bookSet { return st.books.of(i).alone }

// keys returns the keys of all guarded stops, oldest first.
func (st *stops) keys() []idempotencyKey { return st.books.all.stops(st.machine) }

// keysIn returns the keys of the guarded stops in i, oldest first. A new or ended stop changes the
// result in place.
func (st *stops) keysIn(i market.Instrument) []idempotencyKey {
	if b := st.books.find(i); b != nil {
		return b.stops
	}
	return nil
}

// beforeOrder places the waiting stops ahead of the new order in, and lets an exit lift stops and
// pass UNKNOWN orders.
func (st *stops) beforeOrder(in *risk.Intent) {
	if st.runner.requested || st.listed > 0 {
		st.placeWaiting(in.Instrument)
	}
	if len(st.machine.stopCancels) > 0 {
		st.boundOrder(in)
	}
	st.liftForExit(in)
	st.markExit(in)
}

// onEvent takes an event before the listener does, and may set Event.Retained.
func (st *stops) onEvent(e *Event) {
	if e.Kind == EventCancelled && e.StopPrice != 0 && !st.discards() && st.machine.isBracketExit(e) {
		st.keepRoom(exitKey{positionKey{e.Strategy, e.Instrument}, e.Side}, true, 0)
	}
	if e.Kind == EventRefused || e.Kind == EventRepeated {
		st.touch(e.Instrument) // an order that a stop waits for may have ended before it was placed
	}
	if e.StopPrice != 0 {
		st.noteStopEvent(e)
		if len(st.machine.stopCancels) > 0 {
			st.reportBound(e)
		}
	}
	if len(st.machine.stops) > 0 {
		st.retain(e)
		st.logEvent(e)
	}
	if e.StopPrice != 0 && !e.Retained && slices.Contains(changesLevel, e.Kind) {
		st.copies.noteChange()
	}
	if len(st.machine.protections) > 0 && e.Kind == EventClosed {
		st.request(e.Instrument) // it may have been the entry of a level, or have covered its position
	}
}

// onExecution takes an execution that has changed a position by the signed quantity by. o may be nil.
func (st *stops) onExecution(e *Event, o *order, by market.Qty) {
	st.trackOwed(e, by)
	if o != nil && len(st.machine.brackets) > 0 {
		st.bracketMoved(o, by)
	}
	if len(st.usesStops)+len(st.machine.brackets) == 0 {
		return
	}
	k := exitKey{positionKey{e.Strategy, e.Instrument}, e.Side.Opposite()}
	if !st.usesStops[e.Strategy] && st.machine.brackets[idempotencyKey{e.Strategy, e.Cause}].StopLoss == 0 || !st.guards() {
		return
	}
	st.keepRoom(k, false, 0)
}

// onCancel ends the guarded stop that a cancel names, and reports whether it had no open order. A
// strategy names it by key. A cancel by ID is an operator's, after which the position has lost its
// stop, unless it is only lifted.
func (st *stops) onCancel(v CancelOrder) (waited bool) {
	if len(st.machine.stops)+len(st.machine.brackets) == 0 {
		return false
	}
	switch o := st.machine.find(Ref{ID: v.ID, OrderID: v.OrderID}); {
	case o == nil:
		st.endLevelOf(idempotencyKey{v.Strategy, v.Cause})
		return st.endStop(idempotencyKey{v.Strategy, v.Cause}, false)
	case v.Lift:
		st.liftStop(o)
		return false
	default:
		st.endLevelOf(idempotencyKey{o.Strategy, o.cause})
		return st.dropStop(o)
	}
}

// onCancelAll ends or keeps the stops in the scope of v, and returns which of its live orders to cancel.
func (st *stops) onCancelAll(v CancelAll, live []Ref) []Ref {
	if !v.KeepStops {
		lost := v.Scope.Strategy == "" || v.Why == "trip"
		st.endLevels(func(k exitKey, _ protection) bool { return !lost && v.Scope.holds(k.strategy, k.instrument) })
		st.endStops(st.books.all, lost, func(n *New) bool { return v.Scope.holds(n.Strategy, n.Instrument) })
		return live
	}
	if v.Scope.Strategy != "" {
		st.inherit(v.Scope)
	}
	keep := st.keptStops()
	return slices.DeleteFunc(live, func(of Ref) bool {
		o := st.machine.find(of)
		return keep[o] || o != nil && st.executesStop(o)
	})
}

// executesStop reports whether o is the immediate order that the Manager sent for a stop which the
// market had passed. It ends by itself.
func (st *stops) executesStop(o *order) bool {
	return immediate(o.TIF) && (st.machine.isGuarded(o) || isBracketStopKey(o.cause))
}

// onAdjustment takes an adjustment of a position, whose stops may be too large now.
func (st *stops) onAdjustment(strategy string, i market.Instrument) {
	if strategy != "" && len(st.machine.stops)+len(st.machine.brackets) > 0 {
		st.inherit(Scope{Strategy: strategy, Instrument: i})
		st.request(i)
	}
}

// onAssigned takes a stop that a takeover or an operator has given to a strategy, or to none.
func (st *stops) onAssigned(o *order, strategy string) {
	delete(st.discovered, o)
	st.touch(o.Instrument)
	if strategy != "" && st.guards() {
		st.attemptsOf(idempotencyKey{strategy, o.cause}).inherited = true
	}
}

// onAbandoned takes a lost order that stops need no longer wait for.
func (st *stops) onAbandoned() { st.requestAll() }

// onTakeover guards the stops that a takeover has kept.
func (st *stops) onTakeover() {
	st.guardLiveStops()
	st.requestAll()
}

// onRecall adds a strategy's stops and brackets to r.
func (st *stops) onRecall(strategy string, r *Recalled) {
	for o := range st.protective() {
		if o.Strategy == strategy {
			r.Stops++
		}
	}
	// The end of an order that is moved or lifted never reaches the strategy, which would wait for it.
	for n := range r.Orders {
		o := &r.Orders[n]
		if s, guarded := st.machine.stops[idempotencyKey{strategy, o.Cause}]; guarded && !s.cancelled {
			o.Closing = false
		}
	}
	for _, key := range st.keys() {
		if s, waits := st.awaitsOrder(key); waits && key.strategy == strategy {
			r.Orders, r.Stops = append(r.Orders, waitingState(key, s)), r.Stops+1
			st.attemptsOf(key).reported = "" // the strategy knows of it again
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(st.machine.brackets), compareKeys) {
		if key.strategy == strategy {
			st.startTrail(key)
		}
	}
	r.Brackets = st.bracketsOf(strategy)
}
