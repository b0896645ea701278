package orders

import "github.com/failshut/failshut/market"

// cancelEntries cancels the node's open orders that can add risk, while Deps.CancelsEntries
// requires that. What stays can only reduce its strategy's position: the protective stops, the
// resting exits that fit beside them, and immediate orders against the position, which end by
// themselves.
func (m *Manager) cancelEntries() {
	if m.deps.CancelsEntries == nil || m.machine.session != sessionOpen || len(m.machine.sweep()) == 0 ||
		!m.deps.CancelsEntries() {
		return
	}
	stops, exits := m.stops.keptStops(), m.machine.restingExits(m.reducible)
	for _, o := range m.machine.needCancel(func(o *order) bool {
		closes := o.Type != market.Stop && o.executesAtOnce() && m.reducible(o.exitKey()) > 0
		return !o.foreign && !stops[o] && !exits[o] && !closes
	}) {
		if m.cancelDue(o) {
			m.retryCancel(o)
		}
	}
}
