package sim

import (
	"encoding/json"

	"github.com/failshut/failshut/market"
)

// Carryover is the account state, such as positions, that the simulated exchange inherits from its
// previous run. ledger.ReadCarryover builds it from that run's audit log.
type Carryover struct {
	Positions map[market.Account]map[market.Symbol]market.Qty `json:"positions,omitempty"`
	// Orders are finished orders, oldest first. The exchange answers status requests for them, so
	// a client can recover reports that it missed when the previous run ended.
	Orders []OrderLine `json:"orders,omitempty"`
	// Proceeds holds the sales less the purchases and fees of the accounts that have cash; since
	// format 3.
	Proceeds amounts `json:"proceeds,omitempty"`
}

// amounts can be written to the input log, unlike a plain map of market.Notional.
type amounts map[market.Account]market.Notional

// GobEncode implements gob.GobEncoder.
func (a amounts) GobEncode() ([]byte, error) { return json.Marshal(a) }

// GobDecode implements gob.GobDecoder.
func (a *amounts) GobDecode(b []byte) error { return json.Unmarshal(b, a) }

// inherit restores the positions and finished orders of configured accounts and symbols.
func (h *exchangeState) inherit(c *Carryover) {
	if c == nil {
		return
	}
	h.carried = *c
	for _, s := range h.sessions {
		s.inherited = true
	}
	for _, a := range h.accounts {
		a.inherited, a.proceeds = map[market.ClOrdID]*order{}, c.Proceeds[a.id]
		for i, s := range h.symbols {
			if a.pos[i] = c.Positions[a.id][s.sym]; a.pos[i] != 0 {
				h.exposure(a, i)
			}
		}
	}
	for _, l := range c.Orders {
		a := h.byAccount[l.Account]
		i, listed := h.bySymbol[l.Sym]
		if a == nil || !listed || l.Status.Open() {
			continue
		}
		o := &order{
			oid: l.OID, account: a, cl0: l.Cl0, cl: l.Cl, ids: l.IDs, sym: i, side: l.Side, typ: l.Type, tif: l.TIF,
			px: l.Px, qty: l.Qty, cum: l.Cum, status: l.Status,
		}
		o.cost, _ = h.symbols[i].c.Worth(l.Avg, l.Cum, false) // on overflow no average price is reported
		h.byOID.Set(o.oid, o)
		for _, id := range o.ids {
			a.inherited[id] = o
		}
	}
}

// closingPositions returns all non-zero positions, including inherited ones whose account or
// symbol is no longer configured.
func (h *exchangeState) closingPositions() map[market.Account]map[market.Symbol]market.Qty {
	all := map[market.Account]map[market.Symbol]market.Qty{}
	set := func(a market.Account, sym market.Symbol, q market.Qty) {
		if q == 0 {
			return
		}
		if all[a] == nil {
			all[a] = map[market.Symbol]market.Qty{}
		}
		all[a][sym] = q
	}
	for a, held := range h.carried.Positions {
		for sym, q := range held {
			if _, listed := h.bySymbol[sym]; !listed || h.byAccount[a] == nil {
				set(a, sym, q)
			}
		}
	}
	for _, a := range h.accounts {
		for i, q := range a.pos {
			set(a.id, h.symbols[i].sym, q)
		}
	}
	return all
}
