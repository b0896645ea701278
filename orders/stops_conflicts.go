package orders

import (
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// isInherited reports whether key names a guarded stop that its strategy may not know of.
func (st *stops) isInherited(key idempotencyKey) bool {
	a := st.attempts[key]
	return a != nil && a.inherited
}

// mayLift reports whether a stop of the position k may be cancelled now, because the gate and the venue
// session would let another order follow it.
func (st *stops) mayLift(k positionKey) bool {
	return st.mayReduce(k) && st.isTradable(k)
}

func (st *stops) isTradable(k positionKey) bool {
	return st.deps.Tradable == nil || st.deps.Tradable(k.strategy, k.instrument, st.now)
}

// mayReduce reports whether the trading mode allows an order that reduces a position.
func (st *stops) mayReduce(k positionKey) bool {
	mode := st.deps.ModeOf(k.strategy, k.instrument, st.now)
	return mode == risk.Open || mode == risk.ReduceOnly
}

// reversalRefusals are those of a stop that could reverse a position together with other orders. The
// size limits apply to no other stop.
var reversalRefusals = []risk.Code{
	risk.CodeNoLocate, risk.CodeReduceOnly, risk.CodeShortLimit, risk.CodeLongLimit, risk.Code(ReasonReversal),
	risk.CodeOrderQty, risk.CodeSoftQty, risk.CodeOrderNotional,
}

// stopRefusal returns why, or ReasonClosing if in is a protective stop that was refused only because
// of orders that are being cancelled or are inherited. It cancels the latter, and in then waits as a
// guarded stop. For any other order it is exitRefusal.
func (st *stops) stopRefusal(in *risk.Intent, why Reason) Reason {
	if in.Type != market.Stop {
		return st.exitRefusal(in, why)
	}
	n := newOf(in)
	if !slices.Contains(reversalRefusals, risk.Code(why)) || !st.restoresStops() || !guardable(&n, in.Cause) {
		return why
	}
	k, displaces := n.exitKey(), !st.isInherited(idempotencyKey{in.Strategy, in.Cause})
	room, ending := st.reducible(k), false
	var inherited []*order
	for _, o := range st.machine.liveIn(k.instrument) {
		switch qty, _ := o.held(); {
		case qty == 0 || o.exitKey() != k || o.abandoned():
		case st.isEnding(o):
			ending = true
		case displaces && st.machine.isGuarded(o) && st.isInherited(idempotencyKey{o.Strategy, o.cause}):
			ending, inherited = true, append(inherited, o)
		default:
			room -= qty
		}
	}
	if !ending || in.Qty > room {
		return why
	}
	if unfit := st.unfitStop(k, in.Qty, in.StopPrice, in.Price); unfit != "" && len(inherited) > 0 {
		return unfit
	}
	for _, o := range inherited {
		st.host.retryCancel(o)
	}
	return ReasonClosing
}

// awaitsCancel reports whether a stop was refused because of an order whose cancel is still pending.
func (st *stops) awaitsCancel(k exitKey, a *stopAttempts) bool {
	return a.refused == ReasonClosing && st.hasPendingCancel(k)
}

// hasPendingCancel reports whether an order of k that is being cancelled still holds some quantity.
func (st *stops) hasPendingCancel(k exitKey) bool {
	return slices.ContainsFunc(st.machine.liveIn(k.instrument), func(o *order) bool {
		qty, _ := o.held()
		return qty > 0 && st.isEnding(o) && o.exitKey() == k && !o.abandoned()
	})
}

// lifts reports whether o is a stop in the way of in that may be cancelled, because it will be placed
// again. The strategy runtime itself cancels a bracket's stop for an exit.
func (st *stops) lifts(in *risk.Intent, n, o *openOrder) bool {
	if !in.LiftStops || !o.stop || o.strategy != n.strategy || o.qty > st.reducible(o.exitKey) {
		return false
	}
	if o.parent != noCause {
		return n.washes(o) && st.machine.inBracket(o.live)
	}
	return (o.side == n.side || n.washes(o)) && st.guardToLift(o.live)
}

// guardToLift makes o a guarded stop if it can be one, even in a backtest, and reports whether it is.
func (st *stops) guardToLift(o *order) bool {
	key := idempotencyKey{o.Strategy, o.cause}
	if _, known := st.machine.stops[key]; !known && st.restoresStops() && guardable(&o.New, o.cause) {
		_ = st.setStop(key, guardedStop{New: o.New, day: st.machine.day, confirm: true}) // a failed journal refuses the order
	}
	return st.machine.isGuarded(o) && !st.machine.stops[key].cancelled
}

// onDisplaced takes an order that is cancelled to make way for another.
func (st *stops) onDisplaced(o *order) {
	if st.machine.isGuarded(o) {
		st.attemptsOf(idempotencyKey{o.Strategy, o.cause}).Restart()
	}
}

// appendWaiting appends the opposite stops that are to be placed before in.
func (st *stops) appendWaiting(open []openOrder, in *risk.Intent) []openOrder {
	for _, key := range st.keysIn(in.Instrument) {
		s, waits := st.awaitsOrder(key)
		lifted := s.Strategy == in.Strategy && (in.LiftStops || immediate(in.TIF))
		if waits && !lifted && s.Side != in.Side && st.reducible(s.exitKey()) > 0 {
			open = append(open, openOrderOf(&s.New))
		}
	}
	return open
}

// An entry against the account's position frees room under the limits that its strategies share, and the
// entry's stop needs that room again. For stoprule.EntryGrace, the orders of other strategies must leave it.

// freshEntry is a position of a strategy that uses stops. It has just grown, or its stop has just been
// cancelled or has found no capacity.
type freshEntry struct {
	exitKey
	until  int64 // monotonic
	lifted bool  // its stop has just been cancelled, and had the room until then
}

// roomKeeper is a Gate that can keep room for stops, like *risk.Gate.
type roomKeeper interface {
	LeaveRoom(in risk.Intent, qty market.Qty) error
}

func (st *stops) isOver(f freshEntry) bool { return st.now.Mono >= f.until }

// keepRoom keeps the room of a position that lacks its stop: for the next stop, or if that was lifted, for
// the exit that follows. wait is how long that order may be held back before its next attempt.
func (st *stops) keepRoom(k exitKey, lifted bool, wait time.Duration) {
	b := st.books.of(k.instrument)
	b.fresh = slices.DeleteFunc(b.fresh, func(f freshEntry) bool { return f.exitKey == k || st.isOver(f) })
	if lifted || opposing(st.positions[k.positionKey], k.side) > 0 {
		b.fresh = append(b.fresh, freshEntry{k, st.now.Mono + int64(wait+stoprule.EntryGrace), lifted})
	}
}

// leaveRoom returns a refusal if in would take the room of another strategy's next stop. Exits pass,
// unless that stop has just given the room up.
func (st *stops) leaveRoom(in *risk.Intent) error {
	if in.Type == market.Stop {
		st.usesStops[in.Strategy] = true
	}
	b := st.books.find(in.Instrument)
	if b == nil || len(b.fresh) == 0 {
		return nil
	}
	b.fresh = slices.DeleteFunc(b.fresh, st.isOver)
	var qty, lifted market.Qty
	for _, f := range b.fresh {
		if f.side == in.Side && f.strategy != in.Strategy {
			room := max(0, st.reducible(f.exitKey)-st.coverOf(f.exitKey).Open)
			qty = sumQty(qty, room)
			if f.lifted && in.Type != market.Stop && in.Parent == noCause && in.Exemption == nil && !in.LiftStops {
				lifted = sumQty(lifted, room)
			}
		}
	}
	if qty > 0 && st.onlyReduces(in) {
		qty = lifted
	}
	g, keeps := st.deps.Gate.(roomKeeper)
	if !keeps || qty == 0 {
		return nil
	}
	return g.LeaveRoom(*in, qty)
}

// onlyReduces reports whether in, with its strategy's open orders other than stops, cannot reverse
// the position.
func (st *stops) onlyReduces(in *risk.Intent) bool {
	k, sum := exitKeyOf(in), in.Qty
	for _, o := range st.machine.liveIn(k.instrument) {
		if qty, _ := o.held(); o.exitKey() == k && o.Type != market.Stop && !o.abandoned() {
			sum = sumQty(sum, qty)
		}
	}
	return sum <= st.reducible(k)
}

// stopsNeeded returns how many stop orders in leads to: itself, and that of its bracket or level.
func (st *stops) stopsNeeded(in *risk.Intent) (n int) {
	if in.Type == market.Stop || st.needsLevelStop(in) {
		n++
	}
	if len(st.machine.brackets) > 0 && st.machine.brackets[idempotencyKey{in.Strategy, in.Cause}].StopLoss != 0 {
		n++
	}
	return n
}

// dependOn reports whether the stops would be wrong after a crash that loses the record of in. A stop would
// be cancelled, a bracket's entry would get none, and that of a closed position would be placed again.
func (st *stops) dependOn(in *risk.Intent) bool {
	return st.stopsNeeded(in) > 0 || in.Protect != 0 || in.Parent != noCause || st.usesStops[in.Strategy] && st.reducible(exitKeyOf(in)) > 0
}

// exceedsStops reports whether in would leave some stop order without room at the venue.
func (st *stops) exceedsStops(in *risk.Intent, open []openOrder) bool {
	stops := st.stopsNeeded(in)
	if stops == 0 || st.deps.Rules.MaxStops == nil {
		return false
	}
	most := st.deps.Rules.MaxStops(in.Instrument)
	if most <= 0 {
		return false
	}
	for i := range open {
		if open[i].stop && open[i].live != nil {
			stops++
		}
	}
	if _, ofBracket := st.machine.brackets[idempotencyKey{in.Strategy, in.Parent}]; !ofBracket {
		stops += st.stopsToCome(in, open)
	}
	return stops > most-min(most-1, st.stopsReserved(in, open))
}

// sharedGate is a Gate that knows which instruments have several strategies, like *risk.Gate.
type sharedGate interface {
	Shared(i market.Instrument) bool
}

// stopsReserved returns how many of the venue's stop orders an entry must leave: one for each other
// strategy's position that has none, and that stopsToCome does not count.
func (st *stops) stopsReserved(in *risk.Intent, open []openOrder) (n int) {
	if st.reducible(exitKeyOf(in)) > 0 {
		return 0
	}
	for position, qty := range st.positions {
		if position.instrument != in.Instrument || position.strategy == in.Strategy || position.strategy == "" || qty == 0 {
			continue
		}
		k := exitKeyFor(position, qty)
		if !slices.ContainsFunc(open, func(o openOrder) bool { return o.stop && o.exitKey == k }) && !st.wantsStop(k) {
			n++
		}
	}
	if g, knows := st.deps.Gate.(sharedGate); n == 0 || !knows || !g.Shared(in.Instrument) {
		return 0
	}
	return n
}

// stopsToCome counts the brackets and guarded stops in the instrument of in that have no stop order
// now and will need one. A guarded stop that is placed again has its room already.
func (st *stops) stopsToCome(in *risk.Intent, open []openOrder) (n int) {
	if _, guarded := st.machine.stops[idempotencyKey{in.Strategy, in.Cause}]; guarded {
		return 0
	}
	for key, exits := range st.machine.brackets {
		entry := st.machine.byCause(key)
		if entry == nil || exits.StopLoss == 0 || entry.Instrument != in.Instrument || entry.closed() && st.brackets[key].qty == 0 {
			continue
		}
		if !slices.ContainsFunc(open, func(o openOrder) bool { return o.stop && o.strategy == key.strategy && o.parent == key.cause }) {
			n++
		}
	}
	for _, key := range st.keysIn(in.Instrument) {
		if _, waits := st.awaitsOrder(key); waits {
			n++
		}
	}
	return n
}
