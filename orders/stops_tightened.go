package orders

import (
	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// The account's owner can tighten a stop at the venue, which reports that as a restatement. The
// price is then a bound for that guarded stop or bracket: a looser price of its strategy is
// replaced by it. The bound ends with a tighter price, and with the stop or the bracket.

// boundKey returns the key of the stopCancel whose liftedAt holds the bound of the guarded stop or the
// bracket with the given key. No stop has that key, so earlier releases ignore the record.
func boundKey(key idempotencyKey) idempotencyKey {
	return idempotencyKey{key.strategy, stoprule.PositionKey("bound " + string(key.cause[:]))}
}

// boundOf returns the bound of a guarded stop or a bracket, or 0.
func (m *Machine) boundOf(key idempotencyKey) market.Price {
	if len(m.stopCancels) == 0 {
		return 0
	}
	return market.Price(m.stopCancels[boundKey(key)].liftedAt)
}

// forgetCancels drops what stopCancels holds for a guarded stop or a bracket that has ended.
func (m *Machine) forgetCancels(key idempotencyKey) {
	if len(m.stopCancels) > 0 {
		delete(m.stopCancels, key)
		delete(m.stopCancels, boundKey(key))
	}
}

// splitBounds ends the bounds of the brackets in the instrument of a split, which are in old units.
func (m *Machine) splitBounds(i market.Instrument) {
	for key := range m.brackets {
		if m.boundOf(key) == 0 {
			continue
		}
		if entry := m.byCause(key); entry != nil && entry.Instrument == i {
			delete(m.stopCancels, boundKey(key))
		}
	}
}

func (st *stops) setBound(key idempotencyKey, price market.Price) {
	st.setStopCancel(boundKey(key), stopCancel{liftedAt: market.Timestamp(price)})
}

// withinBound returns the price that the guarded stop or bracket with the given key gets in place
// of price. side is that of the stop. A price of 0 stays.
func (m *Machine) withinBound(key idempotencyKey, side market.Side, price market.Price) market.Price {
	if bound := m.boundOf(key); bound != 0 && price != 0 && stoprule.IsTighter(side, bound, price) {
		return bound
	}
	return price
}

// requestPrice is withinBound for a new price of the strategy. A tighter one ends the bound.
func (st *stops) requestPrice(key idempotencyKey, side market.Side, price market.Price) market.Price {
	if bound := st.machine.boundOf(key); bound != 0 && price != 0 && stoprule.IsTighter(side, price, bound) {
		st.setBound(key, 0)
	}
	return st.machine.withinBound(key, side, price)
}

// boundExits applies requestPrice to new levels of the bracket whose entry has the given key.
func (st *stops) boundExits(entry idempotencyKey, x *Exits) {
	if st.machine.boundOf(entry) == 0 {
		return
	}
	if x.StopLoss == 0 {
		st.setBound(entry, 0)
	} else if o := st.machine.byCause(entry); o != nil {
		x.StopLoss = st.requestPrice(entry, o.Side.Opposite(), x.StopLoss)
	}
}

// boundOrder applies withinBound to the stop order of a bracket. Its runtime forgets the bound at a
// restart.
func (st *stops) boundOrder(in *risk.Intent) {
	if in.Type == market.Stop && in.Parent != noCause {
		in.StopPrice = st.machine.withinBound(idempotencyKey{in.Strategy, in.Parent}, in.Side, in.StopPrice)
	}
}

// boundReplace applies the bound of the stop with the given key to a replace. o is its order, or nil.
func (st *stops) boundReplace(key idempotencyKey, o *order, price market.Price) market.Price {
	if o != nil && o.Parent != noCause {
		return st.machine.withinBound(idempotencyKey{o.Strategy, o.Parent}, o.Side, price)
	}
	if s, guarded := st.machine.stops[key]; guarded {
		return st.requestPrice(key, s.Side, price)
	}
	return price
}

// beforeRestatement takes a restatement that is about to be journalled and applied, and sets the
// bound if it tightens a stop. A corporate action converts the price, and tightens nothing.
func (st *stops) beforeRestatement(r *Report) {
	o := st.machine.named(r)
	if o == nil || o.Type != market.Stop || o.closed() || !st.guards() || r.Restate == RestateCorporate || r.Qty != o.qty {
		return
	}
	if r.StopPrice == 0 || !stoprule.IsTighter(o.Side, r.StopPrice, o.stopPrice(false)) {
		return
	}
	key, entry := idempotencyKey{o.Strategy, o.cause}, idempotencyKey{o.Strategy, o.Parent}
	if exits := st.machine.brackets[entry]; exits.StopLoss != 0 {
		st.setBound(entry, r.StopPrice)
		exits.StopLoss = st.machine.withinBound(entry, o.Side, exits.StopLoss)
		st.storeExits(exitsSet{entry, exits})
	} else if st.machine.isGuarded(o) {
		st.setBound(key, r.StopPrice)
		s := st.machine.stops[key] // it may have a move that has yet to be carried out
		s.StopPrice = st.machine.withinBound(key, o.Side, s.StopPrice)
		_ = st.setStop(key, s) // the report's own record fails too
	}
}

// reportBound tells the runtime of a bracket that the price in e is a bound. It would otherwise
// move the order back to its own level.
func (st *stops) reportBound(e *Event) {
	if e.Kind != EventRestated && e.Kind != EventAccepted && e.Kind != EventReplaced || e.Reason == stoprule.Tightened {
		return
	}
	o := st.machine.byID(e.Order)
	if o == nil || o.Parent == noCause || st.machine.boundOf(idempotencyKey{o.Strategy, o.Parent}) != e.StopPrice {
		return
	}
	if e.Kind == EventRestated {
		e.Reason = stoprule.Tightened
		return
	}
	restated := eventOf(EventRestated, st.machine.copyOf(o))
	restated.Reason = stoprule.Tightened
	st.host.emitCopy(restated)
}
