package strategy

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// maxEffects is the maximum number of orders that one handler call may request.
const maxEffects = 64

// refusalEvery is the minimum interval between refusal events for one reason and instrument. It
// keeps a strategy that retries on every refusal from spinning.
const refusalEvery = int64(100 * time.Millisecond)

type effect struct {
	intent   risk.Intent
	decision Decision
	beside   bool
	goal     *goalState // the goal that requested it; nil for Place

	exits     orders.Exits // levels of a bracket's entry
	after     Decision     // the order that the venue must accept first, or zero
	badOption string       // a PlaceOption that has an invalid value
}

type refusalKey struct {
	instrument market.Instrument
	reason     string
}

// refusal accumulates undelivered refusals for one reason and instrument.
type refusal struct {
	reported int64
	kept     int
	last     OrderEvent
}

// request validates an order request and buffers it until the handler returns.
func (s *shell) request(c *Context, e effect) {
	if !c.valid() {
		return
	}
	switch missing, badField := missingField(&e), s.fieldRefusal(&e); {
	case s.warming():
		s.refuse(e, ReasonWarmingUp)
	case c.stop:
		s.refuse(e, ReasonStopping)
	case !s.isReady:
		s.refuse(e, ReasonNotReady)
	case len(s.effects) >= maxEffects:
		if s.firstWarning(ReasonFlood) {
			s.log.Warn("order refused: one handler call may place at most 64 orders; use Target or Rebalance, which queue theirs, "+
				"or spread the orders over timers", "reason", ReasonFlood)
		}
		s.refuse(e, ReasonFlood)
	case missing != "":
		if s.firstWarning(missing) {
			s.log.Warn("order refused: a field is missing or invalid", "reason", ReasonBadIntent, "field", missing)
		}
		s.refuse(e, ReasonBadIntent)
	case badField != "":
		s.refuse(e, badField)
	case e.goal == nil && s.interferes(&e):
		s.refuse(e, ReasonMixed)
	case !e.after.Zero():
		s.awaitFirstLeg(e)
	default:
		s.effects = append(s.effects, s.splitReversal(e))
	}
}

// interferes reports whether a request of the user touches what a goal or a bracket manages.
func (s *shell) interferes(e *effect) bool {
	if e.amends() {
		return s.managed(e.amended())
	}
	i, side := e.intent.Instrument, e.intent.Side
	return !e.beside && (s.goalHasOrder(i, side) || s.hasExits(i, side))
}

// goalHasOrder reports whether Target or Rest has a working or pending order on side.
func (s *shell) goalHasOrder(i market.Instrument, side market.Side) bool {
	return s.otherGoalHasOrder(&goalState{key: goalKey{instrument: i}}, side)
}

// flush submits the stop orders that brackets have lost, the buffered requests, and then the orders
// of the brackets that are due for a review. Signals come last, so that they delay no order.
func (s *shell) flush() {
	s.queue.directs, s.queue.batch = 0, false
	if len(s.brackets.lost) > 0 && len(s.effects) > 0 {
		s.restoreStopsFirst()
	}
	s.submitAll()
	for t := &s.brackets; len(t.due) > 0 && s.isReady; s.submitAll() {
		i := t.due[0]
		t.due = slices.Delete(t.due, 0, 1)
		s.advanceBrackets(i, false)
	}
	if len(s.signals.pending) > 0 {
		s.publishSignals()
	}
	if len(s.arrivals.commits) > 0 {
		s.commit()
	}
}

// submitAll submits the buffered requests in order. Any that the order manager's mailbox rejects
// are refused.
func (s *shell) submitAll() {
	if len(s.effects) == 0 {
		return
	}
	effects := s.effects
	s.effects, s.spare = s.spare[:0], nil
	for n := range effects {
		if err := s.submit(&effects[n]); err != nil {
			s.refuse(effects[n], reasonOf(err))
		}
	}
	if f := s.cfg.Events.Decided; f != nil {
		f(s.cfg.Name, len(effects), time.Duration(s.clock()-s.instant))
	}
	clear(effects)
	s.spare = effects[:0]
}

// submit passes one request to the order manager and records it in the blotter.
func (s *shell) submit(e *effect) error {
	to := s.route(s.instrumentFor(e))
	in := s.complete(e, to.Account)
	if e.amends() {
		err := to.Desk.Place(in)
		if w := s.blotter.live[e.amended()]; w != nil && err == nil {
			w.Replacing++
			s.asked = append(s.asked, w.Decision)
		}
		return err
	}
	if e.exits != (orders.Exits{}) {
		if err := s.openBracket(e); err != nil {
			return err
		}
	}
	if in.LiftStops = s.liftsStops(e); e.goal != nil {
		e.goal.lifts, in.Trim = in.LiftStops, e.goal.pace.weighted && in.Marketable && !in.ReduceOnly
	}
	s.asked = append(s.asked, e.decision)
	added := s.blotter.add(Working{
		Decision: e.decision, Instrument: in.Instrument, Side: in.Side, Qty: in.Qty, Leaves: in.Qty, Price: in.Price, StopPrice: in.StopPrice,
	})
	if a := s.arrivals.current; a != nil {
		s.linkOrder(a, in.Cause)
	}
	err := to.Desk.Place(in)
	if err != nil && added {
		s.blotter.remove(e.decision)
	}
	if err == nil && len(s.cfg.Routing.Others) > 0 {
		s.usedKeys.add(e, to.Account)
	}
	return err
}

// complete fills in the fields that the runtime sets, and caps the TTL at the account's.
func (s *shell) complete(e *effect, account market.Account) risk.Intent {
	in := e.intent
	in.Cause, in.Account, in.Strategy = e.decision.cause, account, s.cfg.Name
	in.Decided = min(cmp.Or(in.Decided, s.instant), s.instant) // a later time would extend the TTL
	in.Read, in.DecidedWall = cmp.Or(in.Read, s.triggeredAt()), cmp.Or(in.DecidedWall, market.StampOf(s.now))
	if in.TTL <= 0 || in.TTL > s.cfg.TTL {
		in.TTL = s.cfg.TTL
	}
	return in
}

// triggeredAt returns when the current event entered the process. Books that the feed resends to a
// starting strategy count from that start.
func (s *shell) triggeredAt() int64 {
	if s.read == 0 {
		return s.instant
	}
	return max(s.read, s.readyAt)
}

// refuse rejects a request locally.
func (s *shell) refuse(e effect, reason string) {
	s.flood.add(s.instant)
	delete(s.secondLegs, e.decision)
	if f := s.cfg.Events.Refused; f != nil {
		f(s.cfg.Name, reason, 1)
	}
	if a := e.goal; a != nil && a.order == e.decision {
		if a.hasOrder = false; !s.requeue(a, reason) {
			a.goal.end(false, s.situation(a))
			s.track(a)
		}
	}
	if b := s.bracketWithExit(e.intent.Instrument, e.decision); b != nil {
		s.exitEnded(b, refusalEnd(reason))
		s.reviewBrackets(b.instrument)
	}
	if e.amends() && reason != ReasonMixed {
		s.replaceEnded(e.intent.Instrument, e.amended(), orders.EventRefused)
	}
	s.reportRefusal(OrderEvent{
		Kind: KindRefused, Decision: e.decision, Instrument: e.intent.Instrument, Side: e.intent.Side,
		Qty: e.intent.Qty, Price: e.intent.Price, Reason: reason,
	})
	s.refuseLegsAfter(e.decision)
}

// reportRefusal queues a refusal for OnOrder, immediately or merged with others at the end of the
// refusalEvery interval.
func (s *shell) reportRefusal(e OrderEvent) {
	if _, listens := s.user.(OrderHandler); !listens {
		return
	}
	key := refusalKey{e.Instrument, e.Reason}
	r := s.refusals[key]
	if r == nil {
		r = &refusal{reported: s.instant - refusalEvery}
		s.refusals[key] = r
	}
	r.kept++
	r.last = e
	if wait := r.reported + refusalEvery - s.instant; wait > 0 {
		if r.kept == 1 {
			s.self.After(key, time.Duration(wait), Message{kind: gotRefusalsDue, payload: key})
		}
		return
	}
	s.queueRefusals(r)
}

// queueRefusals queues the latest refusal for OnOrder, with the accumulated count.
func (s *shell) queueRefusals(r *refusal) {
	e := r.last
	e.Count = r.kept
	s.localEvents = append(s.localEvents, e)
	r.reported, r.kept = s.instant, 0
}

// onRefusalsDue delivers throttled refusals.
func (s *shell) onRefusalsDue(key refusalKey) error {
	r := s.refusals[key]
	if r == nil || r.kept == 0 {
		return nil
	}
	return s.handle(momentRoot(s.cfg.Incarnation, ofRefusals, key.reason+" "+key.instrument.String(), s.instant), func(*Context) error {
		s.queueRefusals(r)
		return nil
	})
}

// cancel requests cancellation of an order, or withdraws it if it is still buffered.
func (s *shell) cancel(d Decision) {
	if s.withdraw(func(e effect) bool { return e.decision == d }) {
		return
	}
	w := s.blotter.live[d]
	if w == nil {
		s.refuse(effect{decision: d}, ReasonNotMine)
		return
	}
	s.markClosing(w)
	if err := s.route(w.Instrument).Desk.Cancel(s.cfg.Name, d.cause); err != nil {
		w.Closing = false
		s.log.Error("failed to submit cancel request", "err", err, "order", w.Order)
	}
}

// markClosing records that the strategy is cancelling w. A Target does not repeat such an order.
func (s *shell) markClosing(w *Working) {
	w.Closing = true
	if a := s.goalOf(w.Instrument, w.Decision); a != nil {
		a.lifts = false
	}
}

// withdraw refuses the matching buffered requests and reports whether there were any.
func (s *shell) withdraw(meant func(effect) bool) bool {
	var left, back []effect
	for _, e := range s.effects {
		if meant(e) {
			back = append(back, e)
		} else {
			left = append(left, e)
		}
	}
	s.effects, back = left, append(back, s.takeLegs(meant)...)
	for _, e := range back {
		s.refuse(e, string(orders.ReasonCancelled))
	}
	return len(back) > 0
}

// cancelAll cancels all orders with one high-priority message. That message can overtake orders
// that the order manager has not seen yet, so those are also cancelled individually.
func (s *shell) cancelAll() {
	s.dropQueued(string(orders.ReasonCancelled))
	s.withdraw(func(effect) bool { return true })
	if err := s.cfg.Desk.CancelAll(s.cfg.Name); err != nil {
		s.log.Error("failed to submit cancel-all request", "err", err)
	}
	for w := range s.blotter.all() {
		d := w.Decision
		s.markClosing(w)
		if w.Order != "" {
			continue
		}
		if err := s.route(w.Instrument).Desk.Cancel(s.cfg.Name, d.cause); err != nil {
			s.log.Error("failed to submit cancel request", "err", err, "decision", d)
		}
	}
}

// reasonOf maps an OrderRouter error to an OrderEvent.Reason.
func reasonOf(err error) string {
	switch {
	case errors.Is(err, mailbox.ErrFull):
		return ReasonFull
	case errors.Is(err, actors.ErrFenced):
		return ReasonFenced
	default:
		return ReasonSuspended
	}
}
