package simtest

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// shut is a latch at one node, and whether the exchange has answered behind it.
type shut struct {
	risk.Latch
	m         *member
	account   market.Account
	confirmed bool
	wire      *wire // on which was asked last, and on which connection
	conn      int
	works     map[market.ClOrdID]market.Qty // what worked there when that came
}

// tripped notes a latch that a node has set. One that lets orders reduce is confirmed by nothing.
func (t *truth) tripped(m *member, l risk.Latch) {
	if l.Mode != risk.ReduceOnly && !t.cleared(l.ID) { // an old snapshot has latches that were cleared since
		for _, a := range t.f.members {
			if l.Scope.Account == risk.All || l.Scope.Account == string(a.account) {
				t.shuts = append(t.shuts, &shut{Latch: l, m: m, account: a.account})
			}
		}
	}
}

// probe asks the exchange for a word behind the latches of a node.
func (t *truth) probe(m *member) {
	for _, s := range t.shuts {
		at := m.p.seat(s.account)
		if s.m != m || s.confirmed || at == nil || s.wire == at.wire && s.conn == at.wire.conn || at.orders.Machine().Session() != "open" {
			continue
		}
		w := at.wire
		s.wire, s.conn = w, w.conn
		w.echo(func() { s.works = t.works(s.account) }, func() {
			if !s.confirmed {
				s.confirmed = true
				t.f.seen["confirmed shut"]++
			}
		})
	}
}

// works is how much each order of an account is for that works at the exchange.
func (t *truth) works(a market.Account) map[market.ClOrdID]market.Qty {
	out := map[market.ClOrdID]market.Qty{}
	for id, o := range t.at {
		if o.Account == a && o.Leaves > 0 {
			out[id] = o.Qty
		}
	}
	return out
}

// reopened forgets the latches that the log has cleared.
func (t *truth) reopened() {
	latches := t.f.log.witness.Latches()
	for _, l := range latches {
		t.logged[l.ID] = true
	}
	t.shuts = slices.DeleteFunc(t.shuts, func(s *shut) bool { return t.cleared(s.ID) })
}

// cleared reports whether a latch stood in the log and does not any more.
func (t *truth) cleared(id string) bool {
	return t.logged[id] && !slices.ContainsFunc(t.f.log.witness.Latches(), func(l risk.Latch) bool { return l.ID == id })
}
