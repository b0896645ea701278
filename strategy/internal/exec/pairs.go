package exec

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/pair"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file connects package pair, for which the Executor implements pair.Legs. A pair is the long
// and short entries of one handler call, which enter together or not at all. Each entry, a target
// or a plain order, is a leg. The verdict follows the handler and precedes its orders, so it can
// only take entries back.
//
// During the handler call, the note* methods record the legs. Package pair then reads their states
// (ViewLeg) and gives its verdict: they go ahead, wait (RecallLeg) or fail (EndLeg). A leg takes a
// position from Leg.From to Leg.To, both positive on the leg's side.

// mayPair reports whether an entry in i could be the leg of a pair.
func (x *Executor) mayPair(i market.Instrument) bool {
	if len(x.run.Instruments) < 2 || !x.run.JudgesPairs() {
		return false
	}
	_, configured := x.run.Indexes[i]
	return configured
}

// mayEnter reports whether e is a new plain order that could add risk.
func (x *Executor) mayEnter(e *request.Order) bool {
	plain := e.Goal == nil && !e.FromBracket && !e.Amends()
	return plain && !e.Intent.ReduceOnly && x.run.Blotter.Order(e.Key) == nil && !x.isSpent(e)
}

// noteOrderLeg records the entry of a plain order as a leg, before any rule has cut it. A stop may
// never trade, so it is no leg.
func (x *Executor) noteOrderLeg(e *request.Order) {
	in := &e.Intent
	if !x.mayPair(in.Instrument) || in.Type == market.Stop || !in.Side.Valid() || !x.mayEnter(e) {
		return
	}
	l := pair.Leg{Instrument: in.Instrument, Side: in.Side, Order: e.Key, Rests: !request.IsImmediate(e)}
	// exit is the part of the order that closes a position. Only the rest is a leg. During the
	// catch-up, the position at the time of the event counts too.
	exit := x.exitPart(e)
	if exit > 0 && x.opening.active() {
		exit = min(exit, x.opening.closingPart(e))
	}
	if x.run.Source == run.SourceMissed || x.HasLaterFills() {
		exit = max(exit, -l.OnSide(x.downtime.held(in.Instrument)))
	}
	if x.run.Source == run.SourceMissed {
		l.MissedBy = x.run.Calls
		l.Reason = request.EndedLate
	}
	if in.Qty > exit && (x.run.Trading() || l.MissedBy != 0) {
		l.From = max(0, l.OnSide(x.run.Blotter.Position(in.Instrument)))
		l.To = l.From + in.Qty - exit
		x.pairs.AddOrder(l)
	}
}

// targetLeg returns the leg for a target of qty, or of o.Weight if that is not 0.
func (x *Executor) targetLeg(i market.Instrument, qty market.Qty, o *target.Options) pair.Leg {
	l := pair.Leg{Instrument: i, Side: signed.Side(qty), To: signed.Abs(qty), Rests: o.Price != 0, MissedBy: o.MissedBy}
	if o.Weight != 0 {
		l.Side = signed.Side(market.Qty(cmp.Compare(o.Weight, 0)))
		l.To = 0
	}
	l.From = max(0, l.OnSide(x.run.Blotter.Position(i)))
	return l
}

// noteTargetLeg records the entry of a target as a leg, before any rule has cut it.
func (x *Executor) noteTargetLeg(i market.Instrument, qty market.Qty, o *target.Options) {
	if !x.mayPair(i) || !x.run.Trading() {
		return
	}
	l := x.targetLeg(i, qty, o)
	if a := x.goalsOf(i)[targetSlot]; a != nil {
		w := a.target()
		l.Repeats = w.Matches(qty, o.Price) && w.Weight == o.Weight && w.Final == "" && w.NoEntry == ""
	}
	// A leg is a weight that is not sized yet, or a target that adds to the position. A sized
	// weight (SizedAt) must add more than a small adjustment.
	if o.Weight != 0 || l.To > l.From && (o.SizedAt == 0 || !l.IsAdjustment()) {
		x.pairs.AddTarget(l)
	}
}

// noteRefusedLeg records an invalid target or weight as a leg that has failed.
func (x *Executor) noteRefusedLeg(i market.Instrument, qty market.Qty, weight float64, reason string) {
	x.noteTargetLeg(i, qty, &target.Options{Call: target.Call{Weight: weight}})
	x.pairs.NoteEnd(i, risk.Cause{}, reason, "")
}

// retargetLegs updates the pairs for a target that replaces the one in i.
func (x *Executor) retargetLegs(i market.Instrument, qty market.Qty, o *target.Options) {
	if x.mayPair(i) {
		l := x.targetLeg(i, qty, o)
		x.pairs.Retarget(&l, o.Weight == 0)
	}
}

// ViewLeg returns the state of l, and completes l once its weight has been sized. Package pair
// calls it for each verdict.
func (x *Executor) ViewLeg(l *pair.Leg) pair.LegView {
	if l.IsTarget() {
		return x.viewTargetLeg(l)
	}
	if l.Reason != "" {
		return pair.EndedLeg(l.Reason)
	}
	isLeg := func(e request.Order) bool { return e.Key == l.Order }
	if slices.ContainsFunc(x.buffered, isLeg) || slices.ContainsFunc(x.dependents, isLeg) {
		return pair.LegView{State: pair.LegReady, Buffered: true}
	}
	// The entry of a reversal may be a second order with a key of its own.
	for _, d := range [...]risk.Cause{request.ReversalKey(l.Order), l.Order} {
		if v, waits := x.opening.viewLeg(l.Instrument, d); waits {
			return v
		}
		if x.run.Blotter.Order(d) != nil {
			return pair.LegView{State: pair.LegSent}
		}
	}
	return pair.EndedLeg(request.HeldUnfilled)
}

// viewTargetLeg is ViewLeg for a target.
func (x *Executor) viewTargetLeg(l *pair.Leg) pair.LegView {
	a := x.goalsOf(l.Instrument)[targetSlot]
	if a == nil {
		return pair.EndedLeg(l.Reason)
	}
	w := *a.target() // a copy, on which the rules can be tried
	// The weight has been sized since the leg was recorded.
	if l.To == 0 && w.Weight == 0 && (w.Active || l.Reason == "") {
		l.To = l.OnSide(w.Qty)
		l.Settled = l.IsAdjustment()
	}
	switch {
	// The leg is settled, its rest is too small to trade, or the target no longer adds to From.
	case l.Settled, w.Remainder != 0, l.Reason == "" && w.Weight == 0 && l.OnSide(w.Qty) <= l.From:
		return pair.LegView{State: pair.LegWithdrawn}
	case !w.Active:
		return pair.EndedLeg(cmp.Or(w.Final, w.NoEntry, l.Reason))
	}
	v := pair.LegView{State: pair.LegBlocked, Reason: cmp.Or(w.Failure, w.Held), Buffered: x.buffersEntry(a)}
	if v.Buffered {
		w.Progress = target.SentNothing
	} else if w.Progress == target.SentEntry {
		v.State = pair.LegSent
		return v
	}
	// The entry has not been sent, so find out whether it could be now.
	s := x.situation(a)
	w.Observe(&s)
	switch why := w.EndReason(true, w.Held, &s); {
	case why != "":
		return pair.EndedLeg(why)
	case s.Market == request.HeldClosed && x.opening.closedAt(l.Instrument, s.Wall):
		v.State = pair.LegAway
	// It stays blocked.
	case w.Weight != 0, s.ExitsOnly, s.Market != "" && !w.TriesOutsideTrading(&s), s.HoldReason != "":
	case w.MarketHasLeft(s.Touch):
		return pair.EndedLeg(request.EndedLate)
	case w.Price != 0 || w.Bound(&target.Move{Side: l.Side}, &s):
		v.State = pair.LegReady
	}
	return v
}

// buffersEntry reports whether the current handler call has requested an entry for the target a.
func (x *Executor) buffersEntry(a *goalState) bool {
	return slices.ContainsFunc(x.buffered, func(e request.Order) bool { return e.Goal == a && !e.Intent.ReduceOnly })
}

// RecallLeg takes back the buffered entry of the target l, which then takes another step. Package
// pair calls it when l has to wait for the other legs.
func (x *Executor) RecallLeg(l *pair.Leg) {
	if a := x.goalsOf(l.Instrument)[targetSlot]; l.IsTarget() && a != nil && x.buffersEntry(a) {
		x.recall(a)
	}
}

// EndLeg ends the entry of l, and leaves the part that reduces the position. Package pair calls it
// when the pair has failed.
func (x *Executor) EndLeg(l *pair.Leg, reason string) {
	if a := x.goalsOf(l.Instrument)[targetSlot]; !l.IsTarget() {
		x.opening.endLeg(l.Instrument, l.Order, reason)
	} else if a != nil && a.target().Active {
		a.target().NoEntry = cmp.Or(a.target().NoEntry, reason)
		x.RecallLeg(l)
		x.scheduleReview(a, 0)
		x.track(a)
	}
	x.cutBuffered(l, reason)
}

// cutBuffered cuts the call's plain orders in the instrument of l to the position. Without its
// entry, a stop or a take-profit would open the opposite one.
func (x *Executor) cutBuffered(l *pair.Leg, reason string) {
	var refused []request.Order
	buffered := x.buffered
	x.buffered = nil // reducingPart counts the orders that are kept
	for _, e := range buffered {
		if x.instrumentFor(&e) != l.Instrument || x.cutEntry(&e, reason) {
			x.buffered = append(x.buffered, e)
		} else {
			refused = append(refused, e)
		}
	}
	// An order that follows one from an earlier call may be its hedge, so it stays.
	unsent := buffered
	for _, e := range x.takeDependents(func(request.Order) bool { return true }) {
		ofCall := e.Key == l.Order || slices.ContainsFunc(unsent, func(o request.Order) bool { return o.Key == e.After })
		if ofCall {
			unsent = append(unsent, e)
		}
		if !ofCall || x.instrumentFor(&e) != l.Instrument || x.cutEntry(&e, reason) {
			x.dependents = append(x.dependents, e)
		} else {
			refused = append(refused, e)
		}
	}
	for _, e := range refused {
		x.refuse(e, reason)
	}
}

// cutEntry takes the entry out of the request e, and reports whether anything is left.
func (x *Executor) cutEntry(e *request.Order, reason string) bool {
	in := &e.Intent
	// If e is the exit of a reversal, its entry waits in reversalEntries, and is what is cut.
	keep, cut := in.Qty, x.reversalEntries[e.Key].Intent.Qty
	delete(x.reversalEntries, e.Key)
	switch {
	case e.Amends() && e.Goal == nil && !e.FromBracket:
		return !x.replaceAddsRisk(e, x.instrumentFor(e))
	case x.mayEnter(e):
		keep = max(e.Exit, x.reducingPart(e, 0))
		cut = in.Qty - keep
	}
	if keep == 0 || cut == 0 {
		return cut == 0
	}
	x.reportEntryCut(request.Event{
		Key: e.Key, Instrument: in.Instrument, Side: in.Side, Qty: cut, Price: in.Price,
	}, reason)
	in.Qty = keep
	in.Short = false
	e.Exits = orders.Exits{}
	if x.sentExits.find(e.Key) != nil {
		x.followExit(e)
	}
	return true
}
