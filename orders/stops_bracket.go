package orders

import (
	"crypto/sha256"
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders/internal/protect"
	"github.com/failshut/failshut/risk"
)

// While a strategy is not running, the order manager places the stops of its brackets. Each is an
// ordinary exit order of its bracket, which the strategy resumes at its next start. The gate holds a
// bracket's exits to the entry's filled quantity, so the two cannot both place one.

// bracketStopPrefix begins the idempotency key of such a stop. The keys of strategies start with a
// small number.
const bracketStopPrefix = "\xF1STP"

// bracketStopKey derives such a key from an unused order ID.
func bracketStopKey(id market.ClOrdID) (key risk.Cause) {
	sum := sha256.Sum256([]byte(id))
	copy(key[copy(key[:], bracketStopPrefix):], sum[:])
	return key
}

func isBracketStopKey(c risk.Cause) bool {
	return string(c[:len(bracketStopPrefix)]) == bracketStopPrefix
}

// bracketStop is what the Manager knows about the stop of a bracket.
type bracketStop struct {
	stopAttempts
	withdrawn bool // a kill switch or a shutdown cancelled it, so only its strategy places it again
}

func (st *stops) bracketStopOf(entry idempotencyKey) *bracketStop {
	b := st.bracketStops[entry]
	if b == nil {
		b = &bracketStop{}
		st.bracketStops[entry] = b
	}
	return b
}

// reviewBracketStops places the missing stops of brackets whose strategy is not running, and
// cancels the overdue ones that no strategy will. Those in the instrument first are retried even if they
// were refused a moment ago.
func (st *stops) reviewBracketStops(books bookSet, first market.Instrument) {
	if len(st.brackets) == 0 || st.deps.Running == nil || !st.guards() || st.machine.takingOver {
		return
	}
	closed := st.closedNow()
	var unattended []idempotencyKey
	for _, key := range books.brackets() {
		switch b := st.brackets[key]; {
		case b.qty == 0 || st.machine.brackets[key].StopLoss == 0:
		case within(&New{Strategy: key.strategy, Instrument: b.instrument}, st.deps.Options.Account, closed):
			*st.bracketStopOf(key) = bracketStop{withdrawn: true}
		case st.deps.Running(key.strategy):
			st.leaveToStrategy(key, b.instrument)
			if st.isBlockedAndOverdue(key, b.instrument) {
				unattended = append(unattended, key)
			}
		case !st.bracketStopOf(key).withdrawn && !st.machine.stopCancels[key].final:
			unattended = append(unattended, key)
		}
	}
	for _, key := range unattended {
		st.reviewBracketStop(key, st.brackets[key].instrument == first)
	}
}

// leaveToStrategy forgets the history of a bracket's stop once its strategy can trade. Until then it
// notes what would keep the stop from being placed.
func (st *stops) leaveToStrategy(key idempotencyKey, i market.Instrument) {
	if st.mayReduce(positionKey{key.strategy, i}) {
		delete(st.bracketStops, key)
		st.logEnd(key)
		st.setStopCancel(key, stopCancel{})
		return
	}
	a := &st.bracketStopOf(key).stopAttempts
	a.refused = ""
	if !st.passesGate(key, &guardedStop{New: New{Strategy: key.strategy, Instrument: i, Parent: key.cause}}, a) {
		a.refused = Reason(risk.CodeShut)
	}
}

func (st *stops) reviewBracketStop(key idempotencyKey, urgent bool) {
	var v viewedStop
	if !st.viewBracketStop(&v, key) {
		return
	}
	var c protect.Cover
	var f protect.Facts
	k, overdue := v.current.exitKey(), v.order.Late != protect.OnTime
	if v.latest == nil || overdue {
		c = st.coverOf(k)
		st.readFacts(&f, k, nil)
		f.Urgent = urgent
	}
	if overdue {
		st.readMarket(&f, k)
		f.UnknownBlocks = st.unknownBlocksSuccessor(v.latest)
	}
	st.logBracketStop(key, "review")
	if a := st.takeTurn(&v, &c, &f); a.Do != protect.None {
		st.logBracketStop(key, a.Reason.String())
	}
}

// viewBracketStop fills in v for the stop of a bracket. Any open exit of the bracket counts as its order.
// It returns false if there is neither such an order nor the entry.
func (st *stops) viewBracketStop(v *viewedStop, key idempotencyKey) bool {
	b := st.brackets[key]
	v.key, v.attempts = key, &st.bracketStopOf(key).stopAttempts
	side := b.exitKey(key.strategy).side
	for _, o := range st.machine.liveIn(b.instrument) {
		if o.Parent == key.cause && o.Strategy == key.strategy && !o.abandoned() {
			v.latest = o
			break
		}
	}
	if v.latest == nil {
		entry := st.machine.byCause(key)
		if entry == nil {
			return false
		}
		side = entry.Side.Opposite()
		st.startTrail(key)
	}
	v.current = guardedStop{confirm: true, New: New{
		Strategy: key.strategy, Instrument: b.instrument, Side: side, Type: market.Stop, TIF: st.stopTIF(),
		Qty: opposing(b.qty, side), StopPrice: st.machine.brackets[key].StopLoss, Parent: key.cause, ReduceOnly: true,
	}}
	st.view(v)
	v.stop.Kind = protect.Bracket
	v.stop.Excess = v.latest != nil && st.exceedsPosition(v.latest)
	return true
}

// placeBracketStop places s, the stop of the bracket whose entry has the given key, under a new key.
func (st *stops) placeBracketStop(key idempotencyKey, s *guardedStop, a *stopAttempts, action protect.Action) {
	cause := bracketStopKey(st.nextID())
	st.restoreStop(s.intent(cause, st.machine.byCause(key).cum), a, a.last, action)
	if a.refused == "" {
		a.last = st.machine.byCause(idempotencyKey{key.strategy, cause})
		if f := st.deps.Events.BracketStop; f != nil {
			f(key.strategy)
		}
	}
}

// exceedsPosition reports whether o is an open stop that is no longer protective.
func (st *stops) exceedsPosition(o *order) bool {
	return o.Type == market.Stop && !o.closing && st.machine.listWhole && !st.lacksRecords() && !st.isProtective(o)
}

// forgetEndedBrackets drops the state of the books' brackets that have ended.
func (st *stops) forgetEndedBrackets(books bookSet) {
	ended := func(key idempotencyKey) bool { return st.machine.brackets[key] == Exits{} }
	for _, b := range books {
		b.brackets = slices.DeleteFunc(b.brackets, func(key idempotencyKey) bool {
			if ended(key) {
				delete(st.brackets, key)
				delete(st.bracketStops, key)
				st.logEnd(key)
			}
			return ended(key)
		})
	}
	if len(books) == len(st.books.all) { // a takeover ends brackets too
		maps.DeleteFunc(st.bracketStops, func(key idempotencyKey, _ *bracketStop) bool { return ended(key) })
	}
}

// bracketPosition is the signed quantity that a bracket's entry has filled and its exits have not.
type bracketPosition struct {
	instrument market.Instrument
	qty        market.Qty
	ordered    market.Qty // by the entry, once that has a fill
}

// openBrackets yields the brackets that have had a fill, sorted by the key of their entry.
func (st *stops) openBrackets(yield func(idempotencyKey, bracketPosition) bool) {
	for _, key := range st.books.all.brackets() {
		if !yield(key, st.brackets[key]) {
			return
		}
	}
}

// bracketMoved applies a signed change in the executed quantity of o to its bracket, if it has one.
func (st *stops) bracketMoved(o *order, by market.Qty) {
	for _, key := range [2]idempotencyKey{{o.Strategy, o.cause}, {o.Strategy, o.Parent}} {
		if _, ok := st.machine.brackets[key]; !ok {
			continue
		}
		was, known := st.brackets[key]
		now := bracketPosition{o.Instrument, sumQty(was.qty, by), was.ordered}
		if key.cause == o.cause && o.cum > 0 {
			now.ordered = o.Qty
		}
		st.brackets[key] = now
		if was.instrument == o.Instrument {
			continue
		}
		if known {
			old := st.books.of(was.instrument)
			old.brackets = without(old.brackets, key)
		}
		b := st.books.of(o.Instrument)
		b.brackets = withSorted(b.brackets, key, compareKeys)
	}
}

// restateBrackets records what a split adds to the open quantity of each bracket, for a strategy
// that restarts.
func (st *stops) restateBrackets(a market.CorporateAction, c market.Contract, held []Entitlement) {
	for _, e := range held {
		for _, b := range st.bracketsOf(e.Strategy) {
			if b.Instrument != a.Instrument {
				continue
			}
			open := b.Filled
			for _, exit := range b.Children {
				open -= exit.Cum
			}
			st.restated[idempotencyKey{e.Strategy, b.Entry}] += c.ToLot(a.Qty(open)) - open
		}
	}
}

// bracketsOf is like Machine.bracketsOf, with the shares that splits have added.
func (st *stops) bracketsOf(strategy string) []Bracket {
	all := st.machine.bracketsOf(strategy)
	for n := range all {
		all[n].Filled += st.restated[idempotencyKey{strategy, all[n].Entry}]
	}
	return all
}

func (st *stops) setExits(v SetExits) {
	if v.Alive != nil && v.Alive() != nil {
		return
	}
	entry := idempotencyKey{v.Strategy, v.Entry}
	st.boundExits(entry, &v.Exits)
	var marker Exits
	if v.Exits.FromFill {
		marker.Trail, v.Exits.FromFill = v.Exits.Trail, false
	}
	st.storeExits(exitsSet{entry, v.Exits})
	st.storeExits(exitsSet{fromFillKey(entry), marker})
}

func (st *stops) storeExits(set exitsSet) {
	if st.machine.brackets[set.entry] != set.Exits {
		b := st.brackets[set.entry]
		if set.StopLoss == 0 && b.qty != 0 {
			st.reviewOwed(st.in(b.instrument)) // the strategy may have seen new terms first
		}
		st.touch(b.instrument)
		if set.Exits == (Exits{}) && !b.instrument.Valid() { // without fills, it is in no book
			delete(st.bracketStops, set.entry)
		}
		st.host.record(set) // a journal that fails also refuses the entry
		st.copies.noteChange()
	}
}

// startTrail sets the first level of a trailing stop whose entry has filled while its strategy was down.
func (st *stops) startTrail(key idempotencyKey) {
	if !st.machine.startsFromFill(key) {
		return
	}
	entry, exits := st.machine.byCause(key), st.machine.brackets[key]
	if entry == nil || entry.cum == 0 {
		return
	}
	c := st.deps.exitContract(entry.Instrument)
	level, err := c.ToTick(entry.avg()-exits.Trail*market.Price(entry.Side.Sign()), entry.Side == market.Buy)
	if err == nil && level > 0 {
		exits.StopLoss = level
	}
	st.setExits(SetExits{Strategy: key.strategy, Entry: key.cause, Exits: exits})
}
