package orders

import (
	"slices"

	"github.com/failshut/failshut/internal/util/stoplevels"
	"github.com/failshut/failshut/market"
)

// While a successor could lack a copy, these requests wait until the saved levels include them:
//
//   - The move of a stop. The successor would otherwise place the stop at its previous prices.
//   - An entry on the other side of a stop. Its fill could hide that of the stop, which the
//     successor would then place again.
//   - An order that takes the place of a saved stop or executes it, while such an entry is open.
//     The successor can then tell its fill only from its status, and needs its ID for that.
//
// Other stops, other immediate exits and cancels never wait.

// heldRequest is a new order or a replace that waits for the saved levels.
type heldRequest struct {
	pending
	order  *order
	change uint64 // see stoplevels.Store.Latest
}

// holds reports whether w must wait. releaseHeld then hands it over.
func (st *stops) holds(w *pending) bool {
	store := st.deps.StopLevels
	if store == nil || !st.hadLevels && len(st.machine.stops) == 0 {
		return false
	}
	o := st.machine.byID(w.id)
	q := requestNamed(o, w.id)
	if q == nil {
		return false
	}
	follows := slices.ContainsFunc(st.held, func(h heldRequest) bool { return h.order == o })
	if !follows && (!store.Needed() || !st.outdatesLevels(o, q)) {
		return false
	}
	st.saveLevels(true)
	change := store.Latest(o.Instrument)
	if !follows && store.Saved(o.Instrument, change) {
		return false
	}
	st.held = append(st.held, heldRequest{*w, o, change})
	return true
}

// outdatesLevels reports whether q is of a kind that waits.
func (st *stops) outdatesLevels(o *order, q *request) bool {
	isStop := o.Type == market.Stop
	switch {
	case q.kind == kindReplace && isStop && (q.stop != o.stopPrice(false) || q.px != o.px):
		return true
	case q.kind == kindReplace && q.qty <= o.qty:
		return false
	}
	newStop, adds := q.kind == kindNew && (isStop || st.executesStop(o)), !st.countsAsClosable(o)
	return (newStop || adds) && st.deps.StopLevels.Lists(o.Instrument, func(l stoplevels.Level) bool {
		return adds && l.Side != o.Side || newStop && l.Adding > 0 && st.succeeds(o, &l)
	})
}

// countsAsClosable reports whether o is a stop or an immediate exit within its strategy's position,
// for which the saved levels already allow; see openOrClosable.
func (st *stops) countsAsClosable(o *order) bool {
	k, qty := o.exitKey(), o.worstCase()
	room := opposing(st.positions[k.positionKey], k.side)
	if qty > room || !immediate(o.TIF) {
		return qty <= room && o.Type == market.Stop
	}
	for _, other := range st.machine.sweep() {
		if other != o && other.exitKey() == k && immediate(other.TIF) && !other.abandoned() {
			qty = sumQty(qty, other.worstCase())
		}
	}
	return qty <= room
}

// succeeds reports whether o may be in place of l, which names no order that stays open.
func (st *stops) succeeds(o *order, l *stoplevels.Level) bool {
	named := st.machine.byID(l.Order)
	return l.Strategy == o.Strategy && l.Side == o.Side && (named == nil || named.closing || named.leaves() == 0 && !named.waits())
}

// heldIDs returns those of the requests that wait, oldest first.
func (st *stops) heldIDs() (ids []market.ClOrdID) {
	for n := range st.held {
		ids = append(ids, st.held[n].id)
	}
	return ids
}

// releaseHeld hands over the requests whose levels are saved, and those that can no longer be sent.
func (st *stops) releaseHeld() {
	if st.levelsUnsaved {
		st.saveLevels(false)
	}
	held := st.held
	st.held = nil
	for _, h := range held {
		q := requestNamed(h.order, h.id)
		sendable := q != nil && q.ev == journalled && !h.order.isStale(q, st.now.Mono) && h.permit.Test(st.now) == nil
		if sendable && !st.deps.StopLevels.Saved(h.order.Instrument, h.change) {
			st.held = append(st.held, h)
		} else {
			st.host.handOver(&h.pending)
		}
	}
}
