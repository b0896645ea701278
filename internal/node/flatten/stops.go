package flatten

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/orders"
)

// liftedOrder is an order that was cancelled. Only its order manager knows whether it stood for a stop,
// because that includes the exit which follows a stop that the market has passed.
type liftedOrder struct {
	holding
	strategy string
	stopLoss bool
}

// noteLifted remembers an order that is being cancelled.
func (c *Closer) noteLifted(h *exposure, r *orders.OrderRow) {
	if r.ID != "" && !Owns(r.Cause) {
		c.lifted[r.ID] = liftedOrder{h.holding, r.Strategy, h.protects(r)}
	}
}

// unclosed returns the instruments in which the scope is not flat.
func (c *Closer) unclosed(a *Account) []*exposure {
	return slices.DeleteFunc(exposuresOf(a, c.cfg.Scope), func(h *exposure) bool { return h.inScope == 0 })
}

// RestoreStops has the order manager place the stop-losses again that were cancelled for positions
// that are still open, and drop the others. Call it after the last round.
func (c *Closer) RestoreStops(a *Account) {
	open := map[holding]bool{}
	for _, h := range c.unclosed(a) {
		open[h.holding] = true
		for _, r := range h.open {
			if Owns(r.Cause) && a.EmulatesIOC { // it would keep the stop away
				_ = a.Tell(orders.CancelOrder{ID: r.ID, Lift: true}) // otherwise the order manager ends it later
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(c.lifted)) {
		switch o := c.lifted[id]; {
		case o.account != a.ID:
		case open[o.holding]:
			_ = a.Tell(orders.RestoreStop{ID: id}) // WithoutStops reports a failure
		default:
			_ = a.Tell(orders.DropStop{ID: id}) // if this fails, the stop stays lifted
		}
	}
}

// WithoutStops returns the open positions whose stop-loss was cancelled, and for which the venue has
// not accepted another. It leaves out those that are too small for an order.
func (c *Closer) WithoutStops(a *Account) (out []*orders.PositionRow) {
	lifted := slices.Collect(maps.Values(c.lifted))
	for _, h := range c.unclosed(a) {
		contract, _ := c.contract(a, h.instrument)
		for _, p := range h.positions {
			back := slices.ContainsFunc(h.open, func(r *orders.OrderRow) bool {
				return r.Strategy == p.Strategy && h.protects(r) && r.OrderID != "" && !r.Closing
			})
			qty := p.Inventory.Qty()
			if slices.Contains(lifted, liftedOrder{h.holding, p.Strategy, true}) && !back && max(qty, -qty) >= max(contract.Lot, contract.MinQty) {
				out = append(out, p)
			}
		}
	}
	return out
}
