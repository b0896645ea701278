package orders

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// While a successor could lack a copy, two kinds of request wait until the saved levels include them:
//
//   - The move of a stop. The successor would otherwise place the stop at its previous prices.
//   - An entry on the other side of a stop. Its fill could hide that of the stop, which the
//     successor would then place again.
//
// The stop keeps working meanwhile. Exits and cancels never wait.

// heldRequest is a new order or a replace that waits for the saved levels.
type heldRequest struct {
	pending
	order  *order
	change uint64 // see stoplevels.Store.Latest
}

// holds reports whether w must wait. releaseHeld then hands it over.
func (st *stops) holds(w *pending) bool {
	store := st.deps.StopLevels
	if store == nil || len(st.held) == 0 && !store.Needed() {
		return false
	}
	o := st.machine.byID(w.id)
	q := requestNamed(o, w.id)
	if q == nil {
		return false
	}
	follows := slices.ContainsFunc(st.held, func(h heldRequest) bool { return h.order == o })
	if !follows && !(store.Needed() && (movesStop(o, q) || st.couldHideFill(o, q))) {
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

func movesStop(o *order, q *request) bool {
	return o.Type == market.Stop && q.kind == kindReplace && (q.stop != o.stopPrice(false) || q.px != o.px)
}

// couldHideFill reports whether q adds to what the saved levels allow for on its side; see openOrClosable.
func (st *stops) couldHideFill(o *order, q *request) bool {
	if q.kind == kindReplace && q.qty <= o.qty || !st.deps.StopLevels.Lists(o.Instrument, o.Side.Opposite()) {
		return false
	}
	k, qty := o.exitKey(), o.worstCase()
	for _, other := range st.machine.sweep() {
		if other != o && other.exitKey() == k && o.Type != market.Stop && other.Type != market.Stop && !other.closing {
			qty = sumQty(qty, other.worstCase())
		}
	}
	return qty > opposing(st.positions[k.positionKey], k.side)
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
