package orders

import (
	"cmp"

	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders/internal/protect"
	"github.com/failshut/failshut/risk"
)

// This file keeps the stop of a level (strategy.Protect) in line with its position.
//
// The stop is an ordinary guarded stop, for the part of the position that no bracket or other stop
// covers. It always counts as inherited, so the rules for those make it give way to its strategy's
// orders and shrink with the position. What is left to do here is to add it, enlarge it and move it.

// levelKey returns the key of the stop for the entry in.
func levelKey(in *risk.Intent) exitKey {
	return exitKey{positionKey{in.Strategy, in.Instrument}, in.Side.Opposite()}
}

// refusesLevel returns why the entry in cannot have its level, or "". An owner that lost the level
// would leave the entry's fill without a stop.
func (st *stops) refusesLevel(in *risk.Intent) Reason {
	switch {
	case in.Protect == 0:
		return ""
	case in.Protect < 0:
		return ReasonInvalid
	case !st.restoresStops():
		return ReasonUnsupportedStop
	case st.records.holdsBack():
		return reasonMixedBuilds
	}
	return ""
}

// needsLevelStop reports whether the entry in leads to one more stop order.
func (st *stops) needsLevelStop(in *risk.Intent) bool {
	if in.Protect == 0 {
		return false
	}
	k := levelKey(in)
	_, exists := st.machine.stops[idempotencyKey{k.strategy, st.machine.protections[k].stop}]
	return !exists
}

// setEntryLevel journals the level of an entry that is about to be journalled itself, if it has one.
// Only a move changes a level that is in force, because an entry may repeat an older one.
func (st *stops) setEntryLevel(in *risk.Intent) {
	if in.Protect == 0 {
		return
	}
	k, level := levelKey(in), in.Protect
	p := st.machine.protections[k]
	if p.level != 0 && st.needsLevel(k, p) {
		level = p.level
	}
	p.entry = in.Cause
	st.setLevel(k, p, level)
}

// openEntry returns the key of an open order that would enter the position of k, or noCause.
func (st *stops) openEntry(k exitKey) (entry risk.Cause) {
	for _, o := range st.machine.liveIn(k.instrument) {
		_, guarded := st.machine.stops[idempotencyKey{o.Strategy, o.cause}]
		if o.exitKey().positionKey == k.positionKey && o.Side != k.side && !guarded && !o.closed() {
			entry = o.cause
		}
	}
	return entry
}

// isLevelStop reports whether key names the stop of a level, which only a new level may move.
func (st *stops) isLevelStop(key idempotencyKey) bool {
	_, is := st.books.levels[key]
	return is
}

// dropLevels ends the levels that match, and their stops. An open entry would otherwise keep such a
// stop, which could then close a later position.
func (st *stops) dropLevels(books bookSet, match func(exitKey, protection) bool) {
	for _, k := range books.protectionsWhere(st.machine, func(k exitKey, p protection) bool { return p.level != 0 && match(k, p) }) {
		key := idempotencyKey{k.strategy, st.machine.protections[k].stop}
		s, guarded := st.machine.stops[key]
		_, o := st.machine.current(s)
		st.endLevel(k)
		st.log.cause = "level_ended"
		st.endStop(key, false)
		st.log.cause = ""
		if guarded && o != nil && o.Type == market.Stop && o.leaves() > 0 && !o.closed() && !o.closing {
			st.host.retryCancel(o)
		}
	}
}

func (st *stops) setLevel(k exitKey, p protection, price market.Price) {
	p.level = price
	st.records.set(k, p)
	st.usesStops[k.strategy] = true
	st.request(k.instrument)
}

// needsLevel reports whether the position of k is held, or the entry of p may still fill.
func (st *stops) needsLevel(k exitKey, p protection) bool {
	if st.withoutDust(k.instrument, st.holding(k)) > 0 {
		return true
	}
	if p.entry == noCause {
		return false
	}
	entry := st.machine.byCause(idempotencyKey{k.strategy, p.entry})
	return entry != nil && !entry.closed()
}

// passLevelsOn gives each level whose entry has ended without a fill to another open entry of its side.
func (st *stops) passLevelsOn(books bookSet) {
	unneeded := func(k exitKey, p protection) bool { return p.level != 0 && p.entry != noCause && !st.needsLevel(k, p) }
	for _, k := range books.protectionsWhere(st.machine, unneeded) {
		p := st.machine.protections[k]
		ended, next := st.machine.byCause(idempotencyKey{k.strategy, p.entry}), st.openEntry(k)
		if ended != nil && ended.cum == 0 && next != noCause {
			p.entry = next
			st.records.set(k, p)
		}
	}
}

// endLevels ends the levels that match. The caller ends their stops.
func (st *stops) endLevels(match func(exitKey, protection) bool) {
	for _, k := range st.books.all.protections() {
		if p := st.machine.protections[k]; p.level != 0 && match(k, p) {
			st.endLevel(k)
		}
	}
}

func (st *stops) endLevel(k exitKey) {
	st.records.set(k, st.machine.protections[k].withoutLevel())
	delete(st.books.of(k.instrument).following, k)
}

// endLevelOf ends the level whose stop has the given key, if there is one.
func (st *stops) endLevelOf(key idempotencyKey) {
	if k, is := st.books.levels[key]; is {
		st.endLevel(k)
	}
}

// followLevels takes the next step for each level. reviewStops then sends the orders.
func (st *stops) followLevels(books bookSet) {
	if len(st.machine.protections) == 0 || !st.restoresStops() || st.machine.takingOver {
		return
	}
	st.passLevelsOn(books)
	st.dropLevels(books, func(k exitKey, p protection) bool { return !st.needsLevel(k, p) })
	st.takeCovers(books)
	for _, k := range books.protections() {
		if st.machine.protections[k].level != 0 {
			st.followLevel(k, st.coverTaken(k))
		}
	}
}

// followLevel adds, enlarges or moves the stop of k, whose cover is c.
func (st *stops) followLevel(k exitKey, c *protect.Cover) {
	b := st.books.of(k.instrument)
	if c.Standing > 0 {
		st.adoptInherited(k)
	}
	var v viewedStop
	var s *protect.Stop
	p := st.machine.protections[k]
	key := idempotencyKey{k.strategy, p.stop}
	if _, exists := st.machine.stops[key]; exists {
		st.viewGuarded(&v, key)
		s = &v.stop
		v.attempts.inherited = v.attempts.inherited || !s.Dropped
	}
	var f protect.Facts
	st.readFacts(&f, k, st.runner.closed)
	l, o := protect.Level{Price: st.machine.withinBound(key, k.side, p.level), Progress: b.following[k]}, v.orderView()
	want, met := l.Want(s, o, c, &f)
	if met {
		return
	}
	if want.Qty > 0 && (o == nil || !o.Closing) && f.Now >= l.NotBefore {
		st.runner.mark(b) // what keeps the stop from those terms may end at any moment
	}
	if s != nil {
		st.readMarket(&f, k)
		v.order.Outdated = o != nil && st.outdated(v.latest, o.StopPrice)
	}
	a := protect.NextLevel(&l, s, o, c, &f)
	if a.Do == protect.CheckPrice {
		l.Checked = protect.AnswerOf(st.notePrice(&l.Repricing, v.latest, a.Price, st.refusesLevelPrice(v.latest, a)))
		a = protect.NextLevel(&l, s, o, c, &f)
	}
	l.Note(a, a.Do == protect.Store && st.storeLevelStop(k, p, v.latest, a), &f)
	b.following[k] = l.Progress
}

// refusesLevelPrice returns why the stop order o could not have a successor with the terms of a, or "".
func (st *stops) refusesLevelPrice(o *order, a protect.Action) Reason {
	if a.Qty == 0 {
		return ReasonSmallStop
	}
	return cmp.Or(st.unfitStop(o.exitKey(), a.Qty, a.Price, 0), st.host.refusesStopPrice(o, a.Price))
}

// storeLevelStop adds or moves the stop of the protection p of k, and reports whether it could. o is the
// stop's latest order, or nil.
func (st *stops) storeLevelStop(k exitKey, p protection, o *order, a protect.Action) bool {
	st.log.cause = "level"
	defer func() { st.log.cause = "" }()
	if a.Reason == protect.Missing {
		p.stop = stoprule.PositionKey(string(st.nextID()))
		st.records.set(k, p)
		_ = st.addPositionStop(k, p.stop, protect.Terms{Qty: a.Qty, StopPrice: a.Price}) // a failed journal refuses its order
		return true
	}
	to := Change{Qty: a.Qty, StopPrice: a.Price}
	if o != nil {
		to.Qty += o.cum
	}
	return st.move(idempotencyKey{k.strategy, p.stop}, &to)
}

// levelTerms returns the largest stop for qty that the venue accepts. Its quantity may be 0.
func (st *stops) levelTerms(k exitKey, qty market.Qty, level market.Price) protect.Terms {
	t := st.deps.termsOf(k.instrument)
	return protect.LargestStop(&t, k.side, qty, level)
}

func (st *stops) isClosed(k exitKey) bool {
	return within(&New{Strategy: k.strategy, Instrument: k.instrument}, st.deps.Options.Account, st.closedNow())
}

// addPositionStop guards a stop that no order of its strategy has asked for.
func (st *stops) addPositionStop(k exitKey, cause risk.Cause, t protect.Terms) error {
	key := idempotencyKey{k.strategy, cause}
	st.attemptsOf(key).inherited = true
	st.request(k.instrument)
	return st.addStop(key, New{
		ID:      st.nextID(), // no order has it; it lets the stop pass a kill switch that keeps stops
		Account: st.deps.Options.Account, Strategy: k.strategy, Instrument: k.instrument, Side: k.side, Type: market.Stop,
		TIF: st.stopTIF(), Qty: t.Qty, StopPrice: t.StopPrice, ReduceOnly: true, Decided: st.now.Mono,
	}, true)
}

// adoptInherited makes the largest inherited stop of k that of its new level. The stop may be an
// operator's, or that of a level which a takeover has lost. The level would otherwise never move it.
func (st *stops) adoptInherited(k exitKey) {
	p := st.machine.protections[k]
	if p.stop != noCause {
		return
	}
	var largest market.Qty
	for _, key := range st.keysIn(k.instrument) {
		s := st.machine.stops[key]
		if s.exitKey() == k && st.isInherited(key) && !s.cancelled && s.Price == 0 && s.Qty > largest {
			p.stop, largest = key.cause, s.Qty
		}
	}
	st.records.set(k, p)
}

// levelsIn returns the protections in i that have a level.
func (st *stops) levelsIn(i market.Instrument) map[exitKey]protection {
	levels := map[exitKey]protection{}
	if b := st.books.find(i); b != nil {
		for _, k := range b.protections {
			if p := st.machine.protections[k]; p.level != 0 {
				levels[k] = p
			}
		}
	}
	return levels
}

// restateLevels converts the levels from before a corporate action in a backtest, and their stops,
// whose orders have been restated.
func (st *stops) restateLevels(levels map[exitKey]protection, a market.CorporateAction, c market.Contract) {
	st.touch(a.Instrument)
	for k, p := range levels {
		p.level = a.LimitPrice(c, k.side.Opposite(), p.level)
		st.machine.setProtection(k, p)
		key := idempotencyKey{k.strategy, p.stop}
		if s, exists := st.machine.stops[key]; exists {
			s.Qty, _, s.StopPrice = a.Order(c, k.side, s.Qty, 0, s.StopPrice)
			s.cancelled = false
			st.machine.setStop(stopSet{key, s})
		}
	}
}
