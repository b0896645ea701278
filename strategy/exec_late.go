package strategy

import (
	"cmp"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/cyclemap"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file applies permit to orders, replaces, resting orders and targets, and reports the entries that
// it stops.

// lateLogEvery is the least time between two log lines about late entries.
const lateLogEvery = int64(time.Minute)

// lateness is what exec keeps for late events.
type lateness struct {
	fills cyclemap.Map[market.Instrument, recentFills]

	flattened  map[market.Instrument]bool // by an operator, since the previous run
	unbalanced unbalanced

	quietUntil int64 // of the log
	unlogged   int   // entries since its last line
}

// loadLateness precedes OnStart in a run with commits.
func (x *exec) loadLateness() {
	x.late.flattened = map[market.Instrument]bool{}
	for _, e := range x.run.Stored.Under(commit.Flattened) {
		i, _ := market.ParseInstrument(e.Key[len(commit.Flattened):]) // the node has formatted it
		x.late.flattened[i] = true
	}
	x.late.unbalanced.load(x.run)
}

// verdict is what the current event may do in one instrument. The zero value stands for a run that does not
// judge events, and restricts nothing.
type verdict struct {
	judged bool
	may    run.Permission
	at     int64 // monotonic time of the event
	age    time.Duration
	delay  time.Duration // of its feed, before that time
	price  market.Price  // that bounds an entry in place of the current quote, or 0
	newer  market.Qty    // of the position; it was added after the event, which cannot reduce it
}

// entryAge returns the age that bounds an entry.
func (v *verdict) entryAge() time.Duration { return v.age + v.delay }

// reducesOnly reports whether the event may not add risk.
func (v *verdict) reducesOnly() bool { return v.judged && v.may <= run.MayReduce }

// judge returns the verdict for the current event in i. Within is the time of that option, or 0. Voided is
// true if the catch-up has a later fill for it.
func (x *exec) judge(i market.Instrument, within time.Duration, voided bool) verdict {
	kind, at, age := x.run.EventTime()
	v := verdict{judged: true, at: at, age: age, delay: x.run.FeedDelay()}
	f := run.EventFacts{Source: x.run.Source, Kind: kind, Age: v.entryAge(), Bounded: within != 0, Voided: voided}
	f.Expired = x.run.Origin == run.FromExpired
	f.Voided = f.Voided || at < x.run.Startup.ReadySince() && x.late.flattened[i]
	if f.Age > run.FreshFor || x.run.Source == run.SourceMissed {
		x.readPast(i, &f, &v)
	}
	if within != 0 {
		f.Overdue = !x.run.Now.Before(request.AfterOpenTime(x.run.Config.Calendars[i], x.run.Now.Add(-f.Age), within))
	}
	v.may = run.Permit(f)
	return v
}

// readPast adds what has happened in i since a late event.
func (x *exec) readPast(i market.Instrument, f *run.EventFacts, v *verdict) {
	n, mine := x.run.Places[i]
	if !mine || f.Kind != run.QueuedEvent && f.Kind != run.BarEvent {
		return
	}
	if fills := x.late.fills.Get(i); fills != nil && !x.inTimeline() {
		// An event from before the start of this process has a negative time.
		f.Voided = f.Voided || fills.last != 0 && fills.last > v.at-int64(v.delay)
		if v.age > run.FreshFor { // the delay never cuts an exit
			v.newer = min(fills.addedSince(v.at), signed.Abs(x.run.Blotter.Position(i)))
		}
	}
	d, place := &x.run.Date, n+1
	if f.Kind == run.QueuedEvent {
		if int(d.Place) == place {
			v.price = d.Price
		}
		return
	}
	end, cal := d.Basket.End, x.run.Config.Calendars[i]
	last, next := d.Builder.PricesAround(place, end)
	f.Expired = end+market.Timestamp(f.Age) >= d.Builder.TradesUntil(place, end)
	f.Voided = f.Voided || d.Builder.HasProblem(place)
	opened, open := cal.Trading(x.run.Now)
	switch {
	case f.Bounded:
		v.price = last
	case !open: // the first quote of the next session bounds the entry
	case v.delay > run.FreshFor: // the quote is as old, so it cannot show that the price is near
		f.Expired = true
	case cal != nil && !opened.Before(end.Time()) && x.opening.closedAt(i, market.StampOf(opened)-1):
		v.price = next
	default:
		v.price = last
		f.Expired = f.Expired || last == 0
	}
}

// inTimeline reports whether the catch-up orders the current event among the fills; see
// exec_downtime_fills.go.
func (x *exec) inTimeline() bool {
	return x.run.Startup.CatchingUp() || x.run.Source == run.SourceMissed
}

// judgeOrder is judge for an order that leaves at once, which settles MayEnterNear.
func (x *exec) judgeOrder(i market.Instrument, voided bool) verdict {
	v := x.judge(i, 0, voided)
	if v.may != run.MayEnterNear || v.price == 0 {
		return v
	}
	if q, _ := x.run.CurrentQuote(i); !run.Tradable(&q) || !isNear(touch{bid: q.Bid.Price, ask: q.Ask.Price}, v.price) {
		v.may = run.MayReduce
	}
	return v
}

// admitLate cuts a plain order or a replace to what its event may do, and reports whether any of it is left.
func (x *exec) admitLate(e *request.Order) bool {
	if !x.run.BoundsLateEntries() {
		return x.run.Origin != run.FromExpired || !x.run.RefusesLateEntries() || !x.addsRisk(e)
	}
	if e.Goal != nil { // it was judged when it was set
		return true
	}
	in := &e.Intent
	i := x.instrumentFor(e)
	v := x.judgeOrder(i, e.Amends() && x.fillFollows(i) || x.outrunsFill(e)) // carryOrder has cut a new order
	switch {
	case !v.reducesOnly():
		x.noteAdmitted(e, v.at)
		if v.may == run.MayEnterNear && v.price != 0 && in.Type == market.Market {
			in.Bounds.Price = request.Beyond(v.price, in.Side, request.EntryBps)
			e.Bounded = true
		}
		return true
	case x.run.Blotter.Order(e.Key) != nil: // the order manager reports a repeat
		return true
	case e.Amends():
		return !x.replaceAddsRisk(e, i)
	}
	allowed := x.reducingPart(e, v.newer)
	if v.delay > 0 && v.newer == 0 {
		allowed = max(allowed, e.Exit)
	}
	if allowed == 0 {
		return false
	}
	if v.newer > 0 && request.IsImmediate(e) && x.brackets.HasExits(i, in.Side) { // only a target can pass what shields keeps
		x.target(i, signed.ReducedBy(x.run.Blotter.Position(i), in.Side, allowed), &goalOptions{})
		return false
	}
	if allowed < in.Qty {
		x.reportLate(request.Event{Key: e.Key, Instrument: i, Side: in.Side, Qty: in.Qty - allowed, Price: in.Price})
		in.Qty = allowed
		in.Short = false
		e.Exits = orders.Exits{}
	}
	return true
}

// outrunsFill reports whether the handler of the immediate order e has read a position that lacks a fill only
// because a backlog has brought its event closer to an earlier order. "Buy if flat" would then buy twice.
func (x *exec) outrunsFill(e *request.Order) bool {
	in := &e.Intent
	if !x.run.ReliesOnPosition() || !request.IsImmediate(e) || !in.Side.Valid() {
		return false
	}
	fills := x.late.fills.Get(in.Instrument)
	kind, at, _ := x.run.EventTime()
	if fills == nil || kind != run.QueuedEvent && kind != run.BarEvent {
		return false
	}
	last := fills.admitted[in.Side]
	haste := time.Duration((at - last.event) - (x.run.Instant - last.handled))
	return haste > run.MaxHaste && x.run.Blotter.Order(last.decision) != nil
}

// noteAdmitted records an order for outrunsFill. at is the time of its event.
func (x *exec) noteAdmitted(e *request.Order, at int64) {
	in := &e.Intent
	if _, mine := x.run.Places[in.Instrument]; mine && request.IsImmediate(e) && in.Side.Valid() {
		x.late.fills.Of(in.Instrument).admitted[in.Side] = admittedOrder{e.Key, at, x.run.Instant}
	}
}

// closesIfPassed reports whether e places or moves a plain stop whose quantity the order manager is to
// close if the market has passed it. The order manager decides whether the stop is protective. A stop from
// a stale event or from lost state could close a newer position.
func (x *exec) closesIfPassed(e *request.Order) bool {
	if !e.IsPlainStop() || e.Intent.StopPrice == 0 || !x.run.BoundsLateEntries() {
		return false
	}
	return !x.shields(x.instrumentFor(e)) && !x.stateLost()
}

// keepsPassedStop is closesIfPassed for any recording. Before version 4, that held only for a new stop which
// would have been at the venue by now, if its event had been handled in time.
func (x *exec) keepsPassedStop(e *request.Order) bool {
	if x.run.KeepsExits() {
		return x.closesIfPassed(e)
	}
	in := &e.Intent
	if in.Type != market.Stop || !e.IsPlainStop() || e.Amends() || !x.run.BoundsLateEntries() {
		return false
	}
	i := in.Instrument
	_, late := x.run.LateEventInstant()
	if fills := x.late.fills.Get(i); x.run.Origin == run.FromFill && fills != nil && fills.last != 0 {
		late = time.Duration(x.run.Instant-fills.last) > run.FreshFor
	}
	protects := x.opening.reducible(in) > 0
	return (late || x.run.Startup.CatchingUp()) && protects && !x.shields(i) && !x.stateLost()
}

// reducingPart returns the quantity of e that reduces the position, less newer. A stop may protect all of the
// position, and the entries that are under way.
func (x *exec) reducingPart(e *request.Order, newer market.Qty) market.Qty {
	in := &e.Intent
	isStop := in.Type == market.Stop
	room := x.opening.reducible(in)
	count := func(side market.Side, qty market.Qty, immediate bool) {
		if isStop && side != in.Side {
			room += qty
		} else if !isStop && side == in.Side && immediate {
			room -= qty
		}
	}
	for n := range x.effects {
		if o := &x.effects[n]; o.Intent.Instrument == in.Instrument && o.Intent.Type != market.Stop && !o.Amends() {
			count(o.Intent.Side, o.Intent.Qty, true)
		}
	}
	for _, w := range x.run.Blotter.In(in.Instrument) {
		if w.StopPrice == 0 && !w.Closing && !w.Unknown {
			count(w.Side, w.Leaves, w.Price == 0)
		}
	}
	if isStop {
		room += x.opening.entering(in)
	} else {
		room -= newer
	}
	if isStop && newer > 0 { // see shields
		room -= x.opening.openStops(in)
	}
	if room > 0 && in.Qty <= room+x.run.FeesIn(in.Instrument).SinceSale { // the order manager trims that
		return in.Qty
	}
	return x.run.Contract(in.Instrument).ToLot(max(0, room))
}

// shields reports whether the current handler must leave the stops and brackets in i, because they protect a
// later fill that its exit cannot close.
func (x *exec) shields(i market.Instrument) bool {
	if !x.run.BoundsLateEntries() || !x.run.Trading() {
		return false
	}
	return x.judge(i, 0, false).newer > 0 || x.run.Startup.CatchingUp() && x.downtime.addsLater(i)
}

// cancelUnshielded is CancelAll for a late event. If nothing is shielded, it does nothing and returns false.
func (x *exec) cancelUnshielded() bool {
	if _, _, age := x.run.EventTime(); age <= run.FreshFor && !x.run.Startup.CatchingUp() || !slices.ContainsFunc(x.run.Instruments, x.shields) {
		return false
	}
	x.endTargets()
	x.withdraw(func(request.Order) bool { return true })
	for w := range x.run.Blotter.All() {
		if !x.spares(w) {
			x.CancelOrDefer(w.Decision)
		}
	}
	for _, i := range x.run.Instruments {
		if !x.shields(i) {
			x.brackets.EndIn(i)
		}
	}
	return true
}

// replaceAddsRisk reports whether the replace e makes an entry larger or more likely to fill.
func (x *exec) replaceAddsRisk(e *request.Order, i market.Instrument) bool {
	open := x.working(i)
	n := slices.IndexFunc(open, func(w blotter.Working) bool { return w.Decision == e.Amended() })
	if n < 0 { // the handler has just placed it, or it has ended
		return e.Intent.Qty != 0
	}
	w, to := &open[n], &e.Intent
	qty := cmp.Or(to.Qty, w.Qty)
	room := x.run.Blotter.Position(i) * market.Qty(-w.Side.Sign())
	if room > 0 && qty-(w.Qty-w.Leaves) <= room+x.run.FeesIn(i).SinceSale {
		return false
	}
	chases := to.Price != 0 && !request.AtOrPast(w.Side, w.Price, to.Price)
	triggersSooner := to.StopPrice != 0 && !request.AtOrPast(w.Side, to.StopPrice, w.StopPrice)
	return qty > w.Qty || room <= 0 && (chases || triggersSooner)
}

// admitRest returns the quantity that Rest may ask for. Without its entry, an order that the strategy wants
// to move is cancelled, because it is older still.
func (x *exec) admitRest(i market.Instrument, r *restGoal, price market.Price, qty market.Qty) market.Qty {
	if !x.run.BoundsLateEntries() || qty <= 0 || r.matches(price, qty) {
		return qty
	}
	v := x.judgeOrder(i, x.fillFollows(i))
	x.noteRequest(i, r.side, true)
	if !v.reducesOnly() {
		return qty
	}
	room := x.run.Blotter.Position(i)*market.Qty(-r.side.Sign()) - v.newer
	if qty <= room {
		return qty
	}
	allowed := x.run.Contract(i).ToLot(max(0, room))
	x.reportLate(request.Event{Instrument: i, Side: r.side, Qty: qty - allowed, Price: price})
	return allowed
}

// dateCall adds the verdict to the options of a target, unless they are those of a missed bar and have one.
func (x *exec) dateCall(i market.Instrument, call *targetCall) {
	if x.run.BoundsLateEntries() && !call.verdict.judged {
		call.verdict = x.judge(i, call.within.time, x.fillFollows(i))
	}
}

// missedCall returns the options with which the target of a missed bar is set after the catch-up. Only Within
// can let it enter.
func (x *exec) missedCall(i market.Instrument, o *goalOptions) (call targetCall) {
	call.switches = o.switches
	call.stop = o.stop
	call.hedge = o.hedge
	call.noShort = o.noShort
	call.missedBy = x.run.Calls
	if !o.bounded || x.run.Source != run.SourceMissed || !x.run.BoundsLateEntries() {
		return call
	}
	if _, err := o.check(x.run.TargetsStand()); err == nil {
		call.within = o.within
		x.dateCall(i, &call)
	}
	return call
}

// admitTarget returns the position that a call may ask for, and false if the target of a stays as it is. The
// target itself ends an entry that the verdict does not allow.
func (x *exec) admitTarget(a *goalState, qty market.Qty, o *goalOptions) (_ market.Qty, applies bool) {
	i, w, v := a.key.Instrument, a.target(), &o.verdict
	held := positionOf(x.run, a)
	side := signed.Side(qty - held)
	reduced := func(to market.Qty) market.Qty {
		return signed.ReducedBy(held, signed.Side(to-held), signed.Abs(to-held))
	}
	enters := reduced(qty) != qty || o.weight != 0
	if w.active && w.final == "" && v.entryAge() > run.FreshFor {
		switch newer := v.age > run.FreshFor && w.verdict.judged && w.verdict.at > v.at; {
		case enters && v.reducesOnly() && w.matches(qty, o.price) && w.weight == o.weight:
			return qty, false // the earlier call stands
		case newer && signed.Abs(reduced(qty)) >= signed.Abs(reduced(w.qty)):
			if enters && qty != w.qty {
				x.reportLate(request.Event{Instrument: i, Side: side, Qty: signed.Abs(qty - reduced(qty))})
			}
			return qty, false
		}
	}
	if signed.Abs(reduced(qty)) < v.newer {
		kept := v.newer * market.Qty(signed.Side(held).Sign())
		x.reportLate(request.Event{Instrument: i, Side: side, Qty: signed.Abs(qty - kept)})
		return kept, kept != held
	}
	if qty != held {
		x.noteRequest(i, side, false) // a timely exit would have cancelled its order, even a resting one
	}
	return qty, true
}

// noteRequest records an order or a target of the current event, to date its fills.
func (x *exec) noteRequest(i market.Instrument, side market.Side, rests bool) {
	if _, mine := x.run.Places[i]; mine && side.Valid() && x.run.Trading() {
		_, at, _ := x.run.EventTime()
		x.late.fills.Of(i).noteRequest(side, lastRequest{event: at, handled: x.run.Instant, rests: rests})
	}
}

// noteFill records the fill e, which the blotter has applied.
func (x *exec) noteFill(e *orders.Event) {
	if !x.run.BoundsLateEntries() || !e.Side.Valid() {
		return
	}
	i := e.Instrument
	fills := x.late.fills.Of(i)
	target := x.goalsOf(i)[0]
	ofTarget := target != nil && target.order == e.Cause
	if fills.requests[e.Side] == (lastRequest{}) && !ofTarget && (e.Price != 0 || e.StopPrice != 0) {
		fills.noteRequest(e.Side, lastRequest{event: x.run.Instant, handled: x.run.Instant, rests: true}) // of an earlier run
	}
	at := x.run.Instant
	if e.Time != 0 { // the report may have waited, for a connection or a slow handler
		at = min(at, x.run.InstantOf(e.Time))
	}
	fills.noteFill(e.Side, e.LastQty, x.run.Blotter.Position(i), at)
}

// reportLate reports the part of a request that was cut, while the rest goes ahead.
func (x *exec) reportLate(e request.Event) { x.reportEntryCut(e, request.EndedLate) }

// reportEntryCut is reportLate for any reason.
func (x *exec) reportEntryCut(e request.Event, reason string) {
	e.Kind = request.KindLapsed
	e.Reason = reason
	x.events.AddRefusal(e)
	x.countRefusal(e.Instrument, reason)
	x.report.RecordLapse(e.Instrument, e.Side, e.Qty, reason)
}

// countLate counts and logs one late entry. It is no part of a flood: it burdens no other strategy, and the
// strategy has to run on to make its exits.
func (x *exec) countLate(i market.Instrument) {
	x.pairs.NoteLate(i)
	x.report.Refused(request.EndedLate)
	l := &x.late
	l.unlogged++
	if l.quietUntil != 0 && x.run.Instant < l.quietUntil {
		return
	}
	_, _, age := x.run.EventTime()
	x.run.Log.Warn("a request came too late to add risk; this is logged at most once a minute", "event", "late",
		"instrument", i.String(), "age", age.Round(time.Millisecond), "feed_delay", x.run.FeedDelay().Round(time.Millisecond),
		"requests", l.unlogged, "reason", request.EndedLate)
	l.quietUntil = x.run.Instant + lateLogEvery
	l.unlogged = 0
}

// isNear reports whether the middle of quote is within EntryBps of reference. A better price counts as far
// too, because the strategy has not seen the move.
func isNear(quote touch, reference market.Price) bool {
	price := quote.bid + quote.halfSpread()
	return request.Beyond(reference, market.Sell, request.EntryBps) <= price && price <= request.Beyond(reference, market.Buy, request.EntryBps)
}

// halfSpread is 0 unless t has both sides.
func (t touch) halfSpread() market.Price {
	if t.bid == 0 || t.ask == 0 {
		return 0
	}
	return max(0, t.ask-t.bid) / 2
}
