package orders

import (
	"slices"

	"github.com/failshut/failshut/internal/util/reasons"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders/internal/protect"
	"github.com/failshut/failshut/risk"
)

// The runtime of a running strategy places a bracket's stop again if it ends. For a stop order that a
// strategy placed itself, the order manager does: it journals the stop as guarded, and places it again
// under the same idempotency key until it fills, is cancelled on request or has no position to protect.

// setStop journals and applies a change. It does not step the machine, so it may run while a step's
// outputs are carried out. A failed journal must not keep a cancel from taking effect.
func (st *stops) setStop(key idempotencyKey, s guardedStop) error {
	_, err := st.host.append(stopSet{key, s})
	st.machine.setStop(stopSet{key, s})
	if s == (guardedStop{}) {
		delete(st.attempts, key)
	} else { // a cancel is saved once it is confirmed, together with a stop that was sent in its place
		st.copies.noteChange()
	}
	st.logGuarded(key)
	return err
}

func guardable(n *New, cause risk.Cause) bool {
	return n.Type == market.Stop && n.Parent == noCause && cause != noCause && (n.TIF == market.GTC || n.TIF == market.Day)
}

// guard journals an order that is about to be journalled itself as a guarded stop, if it is one.
func (st *stops) guard(in *risk.Intent) {
	if in.Type != market.Stop && len(st.machine.stops) == 0 || !st.restoresStops() {
		return
	}
	key, n := idempotencyKey{in.Strategy, in.Cause}, newOf(in)
	if s, ok := st.machine.stops[key]; ok && st.machine.isFallback(key, in.ID) {
		_ = st.setStop(key, st.machine.withFallback(key, s, &n)) // the order's own record fails too
	} else if ok {
		s = st.machine.withNextOrder(s, in.ID)
		if !st.reconcile.mismatched(in.Instrument) { // otherwise the rest is placed when the mismatch ends
			s.Qty = max(in.Qty, st.attemptsOf(key).wanted)
		}
		_ = st.setStop(key, s) // the order's own record fails too
	} else if k := n.exitKey(); st.guards() && guardable(&n, in.Cause) && (st.reducible(k) > 0 || st.coverOf(k).Entries > 0) {
		_ = st.addStop(key, n, true)
	}
}

// addStop guards a new stop, which supersedes the cancelled ones of its position that are no larger.
func (st *stops) addStop(key idempotencyKey, n New, confirm bool) error {
	for _, old := range slices.Clone(st.keysIn(n.Instrument)) {
		if s := st.machine.stops[old]; s.cancelled && s.exitKey() == n.exitKey() && n.Qty >= min(s.Qty, st.reducible(n.exitKey())) {
			st.endStop(old, false)
		}
	}
	return st.setStop(key, guardedStop{New: n, day: st.machine.day, confirm: confirm})
}

// guardRefused keeps a new protective stop that was refused, to place it later. Otherwise a fill during
// an election, or a stop that is moved during one, would leave the position without a stop.
func (st *stops) guardRefused(in *risk.Intent, why Reason) {
	if in.Type == market.Stop && why == Reason(risk.CodeNoCapacity) && st.guards() {
		st.keepRoom(exitKeyOf(in), false, maxCancelDelay)
	}
	if in.Type != market.Stop || in.Qty <= 0 || in.Amends != (risk.Amends{}) || !st.keepsRefused(in, why) {
		return
	}
	key, n := idempotencyKey{in.Strategy, in.Cause}, newOf(in)
	if _, known := st.machine.stops[key]; known || !guardable(&n, in.Cause) {
		return
	}
	if within(&n, st.deps.Options.Account, st.closedNow()) { // it would be cancelled at once
		return
	}
	if !st.claim(n.exitKey(), in.Qty) {
		return
	}
	n.ID = ""
	n.PostOnly = false
	if st.addStop(key, n, in.Confirm) != nil {
		st.machine.setStop(stopSet{key: key})
	}
}

// keepsRefused reports whether the protective stop in outlasts a refusal.
func (st *stops) keepsRefused(in *risk.Intent, why Reason) bool {
	switch {
	case !st.guards(): // a backtest has no failures, but a stop can follow a cancel
		return st.restoresStops() && why == ReasonClosing
	case why == ReasonFenced: // the next run may have decided otherwise
		return false
	case why == Reason(risk.CodeStopReached): // it would close the position
		return in.Paced
	}
	return reasons.OfExit(string(why)) != reasons.Ends
}

// claim reports whether the position of k has qty without a stop. It ends as many of the waiting stops
// that their strategy saw fail as that takes.
func (st *stops) claim(k exitKey, qty market.Qty) bool {
	room := st.coverOf(k).Uncovered()
	var superseded []idempotencyKey
	for _, key := range st.keysIn(k.instrument) {
		if s, waits := st.awaitsOrder(key); room < qty && waits && s.exitKey() == k && st.attemptsOf(key).reported != "" {
			room += s.Qty
			superseded = append(superseded, key)
		}
	}
	if room < qty {
		return false
	}
	for _, key := range superseded {
		st.endStop(key, false)
	}
	return true
}

// awaitsOrder reports whether key names a guarded stop that is to be placed.
func (st *stops) awaitsOrder(key idempotencyKey) (guardedStop, bool) {
	s, ok := st.machine.stops[key]
	if !ok || s.cancelled {
		return s, false
	}
	s, o := st.machine.current(s)
	return s, s.awaits(o)
}

// awaits reports whether s is to be placed. s and o are the results of Machine.current.
func (s *guardedStop) awaits(o *order) bool {
	return !s.cancelled && (o == nil || o.closed() && s.Qty > 0)
}

// isNew reports whether key names a guarded stop that has never passed the gate.
func (st *stops) isNew(key idempotencyKey) bool {
	s, guarded := st.machine.stops[key]
	return guarded && s.ID == ""
}

// waitingState describes a guarded stop that is to be placed as an open order.
func waitingState(key idempotencyKey, s guardedStop) OrderState {
	return OrderState{New: s.New, Cause: key.cause, Status: StatusCreated, Total: s.Qty, Leaves: s.Qty, Limit: s.Price, Trigger: s.StopPrice}
}

// endStop ends a guarded stop, and reports whether it had no open order. Its end is then emitted,
// because the strategy still counts it as open. If lost is set, the position is reported as
// unprotected.
func (st *stops) endStop(key idempotencyKey, lost bool) (waited bool) {
	if s, ok := st.machine.stops[key]; !ok || s.cancelled && lost {
		return false
	}
	s, waited := st.awaitsOrder(key)
	known := st.attemptsOf(key).reported == ""
	next := guardedStop{}
	if lost {
		next, next.cancelled = s, true
	}
	_ = st.setStop(key, next)
	if waited && known {
		o := waitingState(key, s)
		o.Status, o.Leaves, o.Reason = StatusCanceled, 0, ReasonNone
		st.host.emitUnrecorded(eventOf(EventCancelled, o), eventOf(EventClosed, o))
	}
	return waited
}

// endStops ends the guarded stops that match.
func (st *stops) endStops(books bookSet, lost bool, match func(*New) bool) {
	for _, key := range books.stops(st.machine) {
		if s := st.machine.stops[key]; match(&s.New) {
			st.endStop(key, lost)
		}
	}
}

// retain sets Event.Retained if e would end a guarded stop that will be placed again.
func (st *stops) retain(e *Event) {
	key := idempotencyKey{e.Strategy, e.Cause}
	s, ok := st.machine.stops[key]
	if !ok || s.cancelled || e.Of != noCause {
		return
	}
	if e.Kind == EventRefused && e.Order == "" {
		st.retainRefusal(key, s, e)
		return
	}
	st.reopenReported(key, e)
	s, o := st.machine.current(s)
	switch {
	case e.Order != s.ID: // an earlier order with this key
		e.Retained, e.Leaves = e.LastQty == 0 && e.Kind != EventCorrected, s.Qty
		if !e.Retained {
			st.attemptsOf(key).inherited = true // the latest order may now be too large
		}
	case o == nil || !o.idle() && !o.closed() && s.Qty > 0:
	case st.endsGuard(key), st.reportsRejection(key, &s, o, e):
	default:
		e.Leaves = s.Qty
		st.request(s.Instrument)
		switch e.Kind {
		case EventCancelled, EventExpired, EventRejected:
			e.Retained = true
		case EventClosed:
			e.Retained = true
			st.loseReplaces(o)
		case EventUnsent:
			e.Retained = e.Request == "" || e.Request == e.Order
		default:
		}
	}
}

// retainRefusal takes the refusal e of an order for the guarded stop s. If the stop has never been
// placed, the first lasting refusal reaches its strategy, like the rejection in reportsRejection.
func (st *stops) retainRefusal(key idempotencyKey, s guardedStop, e *Event) {
	a, outcome := st.attemptsOf(key), reasons.OfExit(string(e.Reason))
	a.refused = e.Reason
	if a.refusals.tries == 0 {
		st.request(s.Instrument)
	}
	switch {
	case outcome == reasons.Ends:
		e.Retained = a.reported != ""
		_ = st.setStop(key, guardedStop{})
	case outcome == reasons.Waits, e.Reason == Reason(risk.CodeStopReached), s.ID != "", a.reported != "":
		e.Retained = true
	case !st.guards(): // in a backtest, the next order would fare no better
		s.cancelled = true
		_ = st.setStop(key, s)
	default:
		a.reported = e.Request
		a.inherited = true
		e.Status = StatusRejected // by these two, the strategy runtime knows that a cancel can still end it
		e.StopPrice = s.StopPrice
	}
}

// loseReplaces emits the end of the replaces that were pending when o ended. No other event tells the
// strategy, for which the order is still open.
func (st *stops) loseReplaces(o *order) {
	for i := range o.reqs {
		if q := &o.reqs[i]; q.kind == kindReplace && q.ev == moot {
			st.host.emitCopy(st.machine.describe(EventReplaceLost, o, q.id))
		}
	}
}

// endsGuard ends or drops a guarded stop whose order has ended for good, and reports whether it has.
func (st *stops) endsGuard(key idempotencyKey) bool {
	var v viewedStop
	st.viewGuarded(&v, key)
	a := protect.AfterOrder(&v.stop, &v.order, !st.guards())
	if a.Do != protect.None {
		st.carryOut(&v, a)
	}
	return a.Do != protect.None
}

// A flatten lifts a stop: it cancels the order, but the Manager keeps the duty to place it again and
// only holds that back. The hold is not journalled, so it ends with the process that runs the flatten.

// reasonLifted is why a lifted stop is not placed.
const reasonLifted Reason = "FLATTEN"

// setStopCancel is like setStop.
func (st *stops) setStopCancel(key idempotencyKey, c stopCancel) {
	if v := (stopCancelSet{key, c}); st.machine.stopCancels[key] != c {
		_, _ = st.host.append(v)
		st.machine.setStopCancel(v)
	}
}

// stopOf returns the key and the attempts of the stop that o stands for. The attempts are nil if o is
// neither a bracket's exit nor the latest order of a guarded stop.
func (st *stops) stopOf(o *order) (idempotencyKey, *stopAttempts) {
	if o == nil {
		return idempotencyKey{}, nil
	}
	if entry := (idempotencyKey{o.Strategy, o.Parent}); st.machine.brackets[entry] != (Exits{}) {
		return entry, &st.bracketStopOf(entry).stopAttempts
	}
	key := idempotencyKey{o.Strategy, o.cause}
	if !st.machine.isGuarded(o) || st.machine.stops[key].cancelled {
		return key, nil
	}
	return key, st.attemptsOf(key)
}

// liftStop holds back the stop that o stands for, if any.
func (st *stops) liftStop(o *order) {
	if key, a := st.stopOf(o); a != nil && !a.lifted && !st.machine.stopCancels[key].final {
		st.touch(o.Instrument)
		a.lifted, a.inherited = true, true // its strategy is being stopped
		st.setStopCancel(key, stopCancel{liftedAt: market.Timestamp(st.now.Wall)})
		st.logGuarded(key)
	}
}

func (st *stops) restoreLifted(id market.ClOrdID) {
	o := st.machine.find(Ref{ID: id})
	if key, a := st.stopOf(o); a != nil && a.lifted {
		st.request(o.Instrument)
		*a = stopAttempts{inherited: true}
		st.logGuarded(key)
	}
}

// dropStop keeps the stop that o stands for, if any, from being placed again. It reports whether that
// was a guarded stop without an open order.
func (st *stops) dropStop(o *order) (waited bool) {
	key, a := st.stopOf(o)
	switch {
	case a == nil:
		return false
	case o.Parent != noCause:
		st.touch(o.Instrument)
		st.setStopCancel(key, stopCancel{final: true})
		return false
	}
	return st.endStop(key, true)
}

// passesGate reports whether the trading mode lets the stop with the given key be placed, and sets
// a.exemption and a.shut. A stop that has never passed the gate gets no exemption: it is a new decision
// of its strategy.
func (st *stops) passesGate(key idempotencyKey, s *guardedStop, a *stopAttempts) bool {
	liftedAt, open := st.machine.stopCancels[key].liftedAt, st.mayReduce(s.exitKey().positionKey)
	a.exemption, a.shut = nil, nil
	if open && liftedAt == 0 || st.deps.ExemptStop == nil || s.ID == "" && s.Parent == noCause {
		return open
	}
	a.exemption, a.shut = st.deps.ExemptStop(s.Strategy, s.Instrument, liftedAt, st.now)
	return a.shut == nil
}

// exemptBracketStop gives an exemption to a strategy's order that places or executes a bracket's
// stop-loss while the gate is closed. It returns false if an operator has cancelled that stop.
func (st *stops) exemptBracketStop(in *risk.Intent) bool {
	if !in.ReduceOnly || in.Parent == noCause || in.Type != market.Stop && !in.Marketable || st.deps.ExemptStop == nil || !st.guards() {
		return true
	}
	entry := idempotencyKey{in.Strategy, in.Parent}
	if st.machine.brackets[entry].StopLoss == 0 || st.mayReduce(positionKey{in.Strategy, in.Instrument}) {
		return true
	}
	in.Exemption, _ = st.deps.ExemptStop(in.Strategy, in.Instrument, 0, st.now) // without one, the gate refuses the order
	return in.Exemption == nil || !st.machine.stopCancels[entry].final && !st.bracketStopOf(entry).lifted
}

// flattens reports whether in is an operator's order that closes a position.
func flattens(in *risk.Intent) bool {
	return in.Exemption != nil && in.Marketable && in.Parent == noCause
}
