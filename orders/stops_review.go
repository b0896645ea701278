package orders

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders/internal/protect"
	"github.com/failshut/failshut/risk"
)

// This file asks package protect for the next action of each stop, and carries it out.

// reviewStops takes the next step for each guarded stop of the books. Those in the instrument first are
// retried even if they were refused a moment ago.
func (st *stops) reviewStops(books bookSet, first market.Instrument) {
	st.runner.begin(books, st.now.Mono)
	if len(st.machine.stops) == 0 || !st.restoresStops() || st.machine.takingOver {
		return
	}
	closed := st.closedNow()
	if len(closed) > 0 {
		st.log.cause = "scope_closed"
		st.endStops(books, true, func(n *New) bool { return within(n, st.deps.Options.Account, closed) })
		st.log.cause = ""
	}
	st.cancelRevivedStops(books)
	st.takeCovers(books)
	for _, key := range st.inheritedLast(books.stops(st.machine)) {
		var v viewedStop
		var f protect.Facts
		st.viewGuarded(&v, key)
		k := v.current.exitKey()
		c := st.coverTaken(k)
		st.readFacts(&f, k, closed)
		f.Urgent = k.instrument == first
		if protect.Unsettled(&v.stop, v.orderView(), c) {
			st.readMarket(&f, k)
			f.UnknownBlocks = v.order.Late != protect.OnTime && st.unknownBlocksSuccessor(v.latest)
			st.touch(k.instrument) // what keeps the order from its terms may end at any moment
		}
		if a := st.takeTurn(&v, c, &f); a.Qty != 0 {
			after, guarded := st.machine.stops[key]
			c.Note(a, guarded && !after.cancelled)
		}
	}
}

// inheritedLast orders keys so that the stops which their strategies know of claim a position first.
func (st *stops) inheritedLast(keys []idempotencyKey) []idempotencyKey {
	if len(keys) < 2 {
		return keys
	}
	var inherited []idempotencyKey
	known := keys[:0]
	for _, key := range keys {
		if st.isInherited(key) {
			inherited = append(inherited, key)
		} else {
			known = append(known, key)
		}
	}
	return append(known, inherited...)
}

// cancelRevivedStops cancels an order that turns out to be open after its stop was placed again.
func (st *stops) cancelRevivedStops(books bookSet) {
	var revived []*order
	for o := range books.live {
		s, guarded := st.machine.stops[idempotencyKey{o.Strategy, o.cause}]
		if guarded && s.ID != o.ID && !o.closing && st.machine.Accepts() && st.host.cancelDue(o) {
			revived = append(revived, o)
		}
	}
	slices.SortFunc(revived, func(a, b *order) int { return slices.Index(st.machine.live, a) - slices.Index(st.machine.live, b) })
	for _, o := range revived {
		st.host.retryCancel(o)
	}
}

// takeTurn answers the questions of protect.Next about v, and then carries out and returns its action.
func (st *stops) takeTurn(v *viewedStop, c *protect.Cover, f *protect.Facts) protect.Action {
	for {
		a := protect.Next(&v.stop, v.orderView(), c, f)
		if !st.answer(v, a, f) {
			st.carryOut(v, a)
			return a
		}
	}
}

// answer carries out an action after which the stop has another one at once, and notes the result in
// v and f. It returns false for any other action.
func (st *stops) answer(v *viewedStop, a protect.Action, f *protect.Facts) bool {
	s, attempts := &v.current, v.attempts
	switch {
	case a.Do == protect.CheckGate:
		v.stop.Gate = protect.AnswerOf(st.passesGate(v.key, s, attempts))
		if v.stop.Gate == protect.Yes {
			f.CancelPending = st.awaitsCancel(s.exitKey(), attempts)
			f.ExitOpen = st.host.hasExit(s.exitKey())
		}
	case a.Do == protect.MakeWay:
		v.stop.Way = protect.AnswerOf(!st.host.makeWayForStop(risk.Intent{
			Strategy: s.Strategy, Instrument: s.Instrument, Side: s.Side, Type: market.Stop, TIF: s.TIF, Qty: a.Qty, Price: s.Price,
		}))
	case a.Do == protect.CheckPrice:
		if st.notePrice(&attempts.repricing, v.latest, a.Price, st.host.refusesStopPrice(v.latest, a.Price)) {
			attempts.allowed = a.Price
		}
		v.stop.Allowed = attempts.allowed
		v.stop.Repricing = attempts.repricing
	case a.Reason == protect.LiftOver:
		st.setStopCancel(v.key, stopCancel{})
		v.stop.LiftStored = false
	default:
		return false
	}
	return true
}

// notePrice records in r the result of checking a new price for o, and reports whether that has passed.
// The first refusal of each price emits EventRefused.
func (st *stops) notePrice(r *protect.Repricing, o *order, price market.Price, refusal Reason) bool {
	if refusal != "" && r.Refused != price {
		st.host.refuseStopPrice(o, refusal)
	}
	r.Note(price, refusal == "", st.now.Mono)
	return refusal == ""
}

// carryOut performs the last action of a stop's turn.
func (st *stops) carryOut(v *viewedStop, a protect.Action) {
	if a.Do == protect.None {
		st.wait(v, a.Reason)
		return
	}
	if a.Do == protect.Cancel && a.Reason != protect.TooLarge && st.host.beginSwap(v.latest) != "" {
		st.touch(v.current.Instrument)
		return
	}
	outer := st.log.cause
	st.log.cause = a.Reason.String()
	switch {
	case a.Do == protect.Place:
		st.touch(v.current.Instrument)
		st.place(v, a)
	case a.Do == protect.Cancel:
		if a.Reason == protect.Move {
			st.onDisplaced(v.latest)
		}
		st.host.retryCancel(v.latest)
	case a.Do == protect.Store:
		v.current.cancelled = true
		_ = st.setStop(v.key, v.current)
	case a.Reason == protect.Done: // the end of its order reaches the strategy
		_ = st.setStop(v.key, guardedStop{})
	default:
		st.endStop(v.key, false)
	}
	st.logGuarded(v.key)
	st.log.cause = outer
}

func (st *stops) place(v *viewedStop, a protect.Action) {
	s := v.current
	s.Qty = a.Qty
	if v.stop.Kind == protect.Bracket {
		st.placeBracketStop(v.key, &s, v.attempts, a)
		return
	}
	st.restoreStop(s.intent(v.key.cause, 0), v.attempts, v.latest, a)
}

// wait notes why a stop has no action, and schedules the review that may find one.
func (st *stops) wait(v *viewedStop, why protect.Reason) {
	a, i := v.attempts, v.current.Instrument
	switch why {
	case protect.NoSession:
		a.refused = ReasonSession
		st.touch(i)
	case protect.HeldBack:
		a.refused = reasonLifted
		st.touch(i)
	case protect.GateShut:
		a.refused = Reason(risk.CodeShut)
		st.touch(i)
	case protect.Paced:
		st.touch(i)
	case protect.AwaitsWay:
		st.request(i)
	case protect.AwaitsCancel:
		st.runner.await(st.books.of(i))
	case protect.AwaitsExit:
		b := st.books.of(i)
		if !st.discards() { // a backtest has no ticks between its prices
			a.WaitUntil(st.now.Mono + int64(liftedFor))
			b.behindExit = append(b.behindExit, a)
		}
		st.runner.await(b)
	default: // only a change of its book gives it one
	}
}
