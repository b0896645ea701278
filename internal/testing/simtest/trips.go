package simtest

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// tripCheck tracks a latch on one node. It is confirmed once the exchange answers a probe sent
// after it.
type tripCheck struct {
	risk.Latch
	m         *member
	account   market.Account
	confirmed bool
	wire      *wire // the connection of the last probe
	conn      int
	works     map[market.ClOrdID]market.Qty // open orders when the exchange read the probe
}

// tripped starts tracking a latch. REDUCE_ONLY latches are ignored because they still allow orders.
func (t *oracle) tripped(m *member, l risk.Latch) {
	if l.Mode != risk.ReduceOnly && !t.cleared(l.ID) { // an old snapshot has latches that were cleared since
		for _, a := range t.f.members {
			if l.Scope.Account == risk.All || l.Scope.Account == string(a.account) {
				t.trips = append(t.trips, &tripCheck{Latch: l, m: m, account: a.account})
			}
		}
	}
}

// probe sends a test request to the exchange for each unconfirmed latch of the node.
func (t *oracle) probe(m *member) {
	for _, s := range t.trips {
		at := m.p.sessionOf(s.account)
		if s.m != m || s.confirmed || at == nil || s.wire == at.wire && s.conn == at.wire.conn || at.orders.Machine().Session() != "open" {
			continue
		}
		w := at.wire
		s.wire, s.conn = w, w.conn
		w.echo(func() { s.works = t.openOrders(s.account) }, func() {
			if !s.confirmed {
				s.confirmed = true
				t.f.seen["confirmed shut"]++
			}
		})
	}
}

// openOrders returns the total quantity of each of the account's open orders.
func (t *oracle) openOrders(a market.Account) map[market.ClOrdID]market.Qty {
	out := map[market.ClOrdID]market.Qty{}
	for id, o := range t.at {
		if o.Account == a && o.Leaves > 0 {
			out[id] = o.Qty
		}
	}
	return out
}

// reopened forgets the latches that the log has cleared.
func (t *oracle) reopened() {
	latches := t.f.log.reference.Latches()
	for _, l := range latches {
		t.logged[l.ID] = true
	}
	t.trips = slices.DeleteFunc(t.trips, func(s *tripCheck) bool { return t.cleared(s.ID) })
}

// cleared reports whether a latch was in the log and has been reset.
func (t *oracle) cleared(id string) bool {
	return t.logged[id] && !slices.ContainsFunc(t.f.log.reference.Latches(), func(l risk.Latch) bool { return l.ID == id })
}
