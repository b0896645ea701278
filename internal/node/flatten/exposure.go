package flatten

import (
	"cmp"
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// Left is a position, or a whole account, that a flatten has not closed.
type Left struct {
	Account    market.Account `json:"account"`
	Strategy   *string        `json:"strategy"`
	Symbol     *market.Symbol `json:"symbol"`
	Qty        *market.Qty    `json:"qty"`
	OpenOrders *int           `json:"open_orders"`
	Code       string         `json:"code"`
	Why        string         `json:"detail"`

	Retry  bool `json:"-"` // a later round may close it
	Netted bool `json:"-"` // positions within the scope cancel it out
}

// exposure is what a scope has in one instrument of one account.
type exposure struct {
	holding
	atVenue   market.Qty // the account's position
	inScope   market.Qty // the sum of positions
	buying    market.Qty // what open orders can still buy, in any scope
	selling   market.Qty // and sell
	positions []*orders.PositionRow
	open      []*orders.OrderRow
	abandoned []*orders.OrderRow // UNKNOWN orders that exits need not wait for; not in open, buying or selling
	closing   bool               // a flatten order is open, possibly outside the scope
}

// exposuresOf returns the instruments in which a scope has a position or an open order.
func exposuresOf(account *Account, k risk.Scope) []*exposure {
	a, b := account.ID, account.Blotter
	all := map[market.Instrument]*exposure{}
	of := func(i market.Instrument) *exposure {
		if all[i] == nil {
			all[i] = &exposure{holding: holding{a, i}}
		}
		return all[i]
	}
	for n := range b.Positions {
		p := &b.Positions[n]
		h, qty := of(p.Instrument), p.Inventory.Qty()
		h.atVenue += qty
		if qty != 0 && k.Covers(ScopeOf(a, p.Strategy, p.Instrument)) {
			h.inScope, h.positions = h.inScope+qty, append(h.positions, p)
		}
	}
	for r := range b.Orders() {
		if r.Closed {
			continue
		}
		h := of(r.Instrument)
		inScope := k.Covers(ScopeOf(a, r.Strategy, r.Instrument))
		if r.Status == orders.StatusUnknown && slices.Contains(account.Status.Abandoned, r.ID) {
			if inScope {
				h.abandoned = append(h.abandoned, r)
			}
			continue
		}
		h.closing = h.closing || Owns(r.Cause)
		_, _, _, ours := orders.ParseID(r.ID)
		manual := r.Foreign && !ours
		if leaves := max(r.Leaves, r.Held); r.Side == market.Buy {
			h.buying += leaves
		} else if !manual || !account.Balances { // otherwise it may be for coins that are no position
			h.selling += leaves
		}
		if inScope && !manual {
			h.open = append(h.open, r)
		}
	}
	maps.DeleteFunc(all, func(_ market.Instrument, h *exposure) bool { return len(h.positions)+len(h.open)+len(h.abandoned) == 0 })
	return slices.SortedFunc(maps.Values(all), func(x, y *exposure) int { return x.instrument.Compare(y.instrument) })
}

// breaksOf returns a row for each difference from the venue that may hide a position in the scope.
// A difference belongs to no strategy. Instruments in exposures already have rows.
func breaksOf(s orders.AccountStatus, k risk.Scope, exposures []*exposure) (out []Left) {
	row := Left{Account: s.Account, Code: string(risk.CodeBreak)}
	for _, d := range s.Differing {
		row.Why = d.Text + "; see failshut orders"
		out = append(out, row)
	}
	for _, m := range s.PositionCheck.Mismatches {
		listed := slices.ContainsFunc(exposures, func(h *exposure) bool { return h.instrument == m.Instrument })
		if !listed && k.Covers(ScopeOf(s.Account, k.Strategy, m.Instrument)) {
			row.Symbol, row.Qty = new(m.Instrument.Symbol()), new(m.Venue-m.Own)
			row.Why = "the position differs from the venue's (" + m.String() + "); see failshut status"
			out = append(out, row)
		}
	}
	return out
}

// closable returns the part of the scope's position whose closing also reduces the account's, even
// if all open orders on the closing side fill. It is negative for a short position.
func (h *exposure) closable() market.Qty {
	return overlap(h.inScope, max(0, h.atVenue-h.selling)+min(0, h.atVenue+h.buying))
}

// overlap returns whichever of a and b is nearer to zero, or zero if their signs differ.
func overlap(a, b market.Qty) market.Qty { return max(0, min(a, b)) + min(0, max(a, b)) }

// rows returns a row with the given reason for each strategy that has a position or open orders.
func (h *exposure) rows(reason Left) (out []Left) {
	held, open := map[string]market.Qty{}, map[string]int{}
	for _, r := range slices.Concat(h.open, h.abandoned) {
		held[r.Strategy] = 0
		open[r.Strategy]++
	}
	for _, p := range h.positions {
		held[p.Strategy] = p.Inventory.Qty()
	}
	for _, strategy := range slices.Sorted(maps.Keys(held)) {
		row := reason
		row.Account, row.Symbol = h.account, new(h.instrument.Symbol())
		if strategy != "" && strategy != "-" {
			row.Strategy = &strategy
		}
		row.Qty, row.OpenOrders = new(held[strategy]), new(open[strategy])
		out = append(out, row)
	}
	return out
}

// protects reports whether r is a stop order on the closing side of its strategy's position. One without a
// strategy may protect any position.
func (h *exposure) protects(r *orders.OrderRow) bool {
	return r.Type == market.Stop && slices.ContainsFunc(h.positions, func(p *orders.PositionRow) bool {
		return (p.Strategy == r.Strategy || r.Strategy == "") && (p.Inventory.Qty() > 0) == (r.Side == market.Sell)
	})
}

// ScopeOf returns the scope of one position. The strategy "-" stands for none.
func ScopeOf(a market.Account, strategy string, i market.Instrument) risk.Scope {
	return risk.Scope{Account: string(a), Strategy: cmp.Or(strategy, "-"), Instrument: i.String()}
}
