package strategy

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file presents targets and plain orders to pairs as legs, and applies its verdicts to them.

// mayPair reports whether an entry in i could be the leg of a pair.
func (x *exec) mayPair(i market.Instrument) bool {
	if len(x.run.Instruments) < 2 || !x.run.JudgesPairs() {
		return false
	}
	_, mine := x.run.Places[i]
	return mine
}

// mayEnter reports whether e is a new plain order that could add risk.
func (x *exec) mayEnter(e *effect) bool {
	plain := e.goal == nil && !e.ofBracket && !e.amends()
	return plain && !e.intent.ReduceOnly && x.run.Blotter.Order(e.decision) == nil && !x.isSpent(e)
}

// noteOrderLeg takes a plain order before any rule has cut it. A stop may never trade, so it is no leg.
func (x *exec) noteOrderLeg(e *effect) {
	in := &e.intent
	if !x.mayPair(in.Instrument) || in.Type == market.Stop || !in.Side.Valid() || !x.mayEnter(e) {
		return
	}
	l := pairLeg{instrument: in.Instrument, side: in.Side, order: e.decision, rests: !isImmediate(e)}
	exit := x.exitPart(e)
	if exit > 0 && x.opening.active() {
		exit = min(exit, x.opening.closingPart(e))
	}
	if x.run.Source == run.SourceMissed || x.hasLaterFills() {
		exit = max(exit, -l.onSide(x.downtime.held(in.Instrument)))
	}
	if x.run.Source == run.SourceMissed {
		l.missedBy = x.run.Calls
		l.reason = endedLate
	}
	if in.Qty > exit && (x.run.Trading() || l.missedBy != 0) {
		l.from = max(0, l.onSide(x.run.Blotter.Position(in.Instrument)))
		l.to = l.from + in.Qty - exit
		x.pairs.addOrder(l)
	}
}

// targetLeg returns the leg for a target of qty, or of o.weight if that is not 0.
func (x *exec) targetLeg(i market.Instrument, qty market.Qty, o *targetOptions) pairLeg {
	l := pairLeg{instrument: i, side: signed.Side(qty), to: signed.Abs(qty), rests: o.price != 0, missedBy: o.missedBy}
	if o.weight != 0 {
		l.side = signed.Side(market.Qty(cmp.Compare(o.weight, 0)))
		l.to = 0
	}
	l.from = max(0, l.onSide(x.run.Blotter.Position(i)))
	return l
}

// noteTargetLeg takes a target before any rule has cut it.
func (x *exec) noteTargetLeg(i market.Instrument, qty market.Qty, o *targetOptions) {
	if !x.mayPair(i) || !x.run.Trading() {
		return
	}
	l := x.targetLeg(i, qty, o)
	if a := x.goalsOf(i)[0]; a != nil {
		w := a.target()
		l.repeats = w.matches(qty, o.price) && w.weight == o.weight && w.final == "" && w.noEntry == ""
	}
	if o.weight != 0 || l.to > l.from && (o.sizedAt == 0 || !l.isAdjustment()) {
		x.pairs.addTarget(l)
	}
}

// noteRefusedLeg takes a target or a weight that is invalid.
func (x *exec) noteRefusedLeg(i market.Instrument, qty market.Qty, weight float64, reason string) {
	x.noteTargetLeg(i, qty, &targetOptions{targetCall: targetCall{weight: weight}})
	x.pairs.noteEnd(i, risk.Cause{}, reason, "")
}

// retargetLegs takes a target that replaces the one in i.
func (x *exec) retargetLegs(i market.Instrument, qty market.Qty, o *targetOptions) {
	if x.mayPair(i) {
		l := x.targetLeg(i, qty, o)
		x.pairs.retarget(&l, o.weight == 0)
	}
}

// viewLeg returns the state of l. It completes l once its weight has been sized.
func (x *exec) viewLeg(l *pairLeg) legView {
	if l.isTarget() {
		return x.viewTargetLeg(l)
	}
	if l.reason != "" {
		return endedLeg(l.reason)
	}
	isLeg := func(e effect) bool { return e.decision == l.order }
	if slices.ContainsFunc(x.effects, isLeg) || slices.ContainsFunc(x.laterLegs, isLeg) {
		return legView{state: legReady, buffered: true}
	}
	for _, d := range [...]risk.Cause{reversalKey(l.order), l.order} {
		if v, waits := x.opening.viewLeg(l.instrument, d); waits {
			return v
		}
		if x.run.Blotter.Order(d) != nil {
			return legView{state: legSent}
		}
	}
	return endedLeg(heldUnfilled)
}

func (x *exec) viewTargetLeg(l *pairLeg) legView {
	a := x.goalsOf(l.instrument)[0]
	if a == nil {
		return endedLeg(l.reason)
	}
	w := *a.target() // a copy, on which the rules can be tried
	if l.to == 0 && w.weight == 0 && (w.active || l.reason == "") {
		l.to = l.onSide(w.qty)
		l.settled = l.isAdjustment()
	}
	switch {
	case l.settled, w.left != 0, l.reason == "" && w.weight == 0 && l.onSide(w.qty) <= l.from:
		return legView{state: legWithdrawn}
	case !w.active:
		return endedLeg(cmp.Or(w.final, w.noEntry, l.reason))
	}
	v := legView{state: legBlocked, reason: cmp.Or(w.failure, w.held), buffered: x.buffersEntry(a)}
	if v.buffered {
		w.progress = sentNothing
	} else if w.progress == sentEntry {
		v.state = legSent
		return v
	}
	s := x.situation(a)
	w.observe(&s)
	switch why := w.endReason(true, w.held, &s); {
	case why != "":
		return endedLeg(why)
	case s.market == heldClosed && x.opening.closedAt(l.instrument, s.wall):
		v.state = legAway
	case w.weight != 0, s.exitsOnly, s.market != "" && !w.asksGate(&s), s.holdReason != "":
	case w.outrun(s.touch):
		return endedLeg(endedLate)
	case w.price != 0 || w.bound(&move{side: l.side}, &s):
		v.state = legReady
	}
	return v
}

// buffersEntry reports whether the current handler call has requested an entry for the target a.
func (x *exec) buffersEntry(a *goalState) bool {
	return slices.ContainsFunc(x.effects, func(e effect) bool { return e.goal == a && !e.intent.ReduceOnly })
}

// recallLeg takes back the buffered entry of the target l, which then takes another step.
func (x *exec) recallLeg(l *pairLeg) {
	if a := x.goalsOf(l.instrument)[0]; l.isTarget() && a != nil && x.buffersEntry(a) {
		x.recall(a)
	}
}

// endLeg ends the entry of l, and leaves the part that reduces the position.
func (x *exec) endLeg(l *pairLeg, reason string) {
	if a := x.goalsOf(l.instrument)[0]; !l.isTarget() {
		x.opening.endLeg(l.instrument, l.order, reason)
	} else if a != nil && a.target().active {
		a.target().noEntry = cmp.Or(a.target().noEntry, reason)
		x.recallLeg(l)
		x.review(a, 0)
		x.track(a)
	}
	x.cutBuffered(l, reason)
}

// cutBuffered cuts the call's plain orders in the instrument of l to the position. Without its entry,
// a stop or a take-profit would open the opposite one.
func (x *exec) cutBuffered(l *pairLeg, reason string) {
	var refused []effect
	buffered := x.effects
	x.effects = nil // reducingPart counts the orders that are kept
	for _, e := range buffered {
		if x.instrumentFor(&e) != l.instrument || x.cutEntry(&e, reason) {
			x.effects = append(x.effects, e)
		} else {
			refused = append(refused, e)
		}
	}
	// An order that follows one from an earlier call may be its hedge, so it stays.
	unsent := buffered
	for _, e := range x.takeLegs(func(effect) bool { return true }) {
		ofCall := e.decision == l.order || slices.ContainsFunc(unsent, func(o effect) bool { return o.decision == e.after })
		if ofCall {
			unsent = append(unsent, e)
		}
		if !ofCall || x.instrumentFor(&e) != l.instrument || x.cutEntry(&e, reason) {
			x.laterLegs = append(x.laterLegs, e)
		} else {
			refused = append(refused, e)
		}
	}
	for _, e := range refused {
		x.refuse(e, reason)
	}
}

// cutEntry takes the entry out of the request e, and reports whether anything is left.
func (x *exec) cutEntry(e *effect, reason string) bool {
	in := &e.intent
	keep, cut := in.Qty, x.secondLegs[e.decision].intent.Qty
	delete(x.secondLegs, e.decision)
	switch {
	case e.amends() && e.goal == nil && !e.ofBracket:
		return !x.replaceAddsRisk(e, x.instrumentFor(e))
	case x.mayEnter(e):
		keep = max(e.exit, x.reducingPart(e, 0))
		cut = in.Qty - keep
	}
	if keep == 0 || cut == 0 {
		return cut == 0
	}
	x.reportEntryCut(localEvent{Decision: e.decision, Instrument: in.Instrument, Side: in.Side, Qty: cut, Price: in.Price}, reason)
	in.Qty = keep
	in.Short = false
	e.exits = orders.Exits{}
	if x.exits.find(e.decision) != nil {
		x.followExit(e)
	}
	return true
}
