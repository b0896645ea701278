package orders

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// A manual order stays at the venue, and says nothing against the node's own records. It therefore
// blocks entries until it ends or is accepted, but no exit.

// isOwnersSale reports whether h is a manual sale at a spot venue. The venue has locked its coins,
// which may be those of the opening balance. The gate knows only the positions, so it would take
// their exits for short sales.
func (m *Manager) isOwnersSale(h risk.Held) bool {
	if h.Side != market.Sell || !m.deps.Rules.CashOnly {
		return false
	}
	_, _, _, ours := ParseID(h.Order)
	return !ours
}

// withoutOwnersSales removes the reservations of such sales from the outputs of a step.
func (m *Manager) withoutOwnersSales(out []Output) []Output {
	return slices.DeleteFunc(out, func(o Output) bool { return o.Kind == OutHold && m.isOwnersSale(o.Held) })
}

// crossesOwnersSale is the gate's self-trade check for the purchase in and such sales.
func (m *Manager) crossesOwnersSale(in *risk.Intent) bool {
	return in.Side == market.Buy && slices.ContainsFunc(m.crossedBy(in, in.Price), (*order).isManual)
}

// hasOwnersSales reports whether the account can have such sales. A backtest has none.
func (m *Manager) hasOwnersSales() bool { return m.deps.Rules.CashOnly && !m.discarding }
