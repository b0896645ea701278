package admin

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// leftRow is a position, or a whole account, that a flatten has not closed.
type leftRow struct {
	Account    market.Account `json:"account"`
	Strategy   *string        `json:"strategy"`
	Symbol     *market.Symbol `json:"symbol"`
	Qty        *market.Qty    `json:"qty"`
	OpenOrders *int           `json:"open_orders"`
	Code       string         `json:"code"`
	Why        string         `json:"detail"`

	retry  bool // a later round may close it
	netted bool // positions within the scope cancel it out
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
	closing   bool // a flatten order is open, possibly outside the scope
}

// exposuresOf returns the instruments in which a scope has a position or an open order.
func exposuresOf(a market.Account, k risk.Scope, b *orders.Blotter) []*exposure {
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
		if qty != 0 && k.Covers(scopeOf(a, p.Strategy, p.Instrument)) {
			h.inScope, h.positions = h.inScope+qty, append(h.positions, p)
		}
	}
	for r := range b.Orders() {
		if r.Closed {
			continue
		}
		h := of(r.Instrument)
		h.closing = h.closing || node.Flattens(r.Cause)
		if leaves := max(r.Leaves, r.Held); r.Side == market.Buy {
			h.buying += leaves
		} else {
			h.selling += leaves
		}
		if k.Covers(scopeOf(a, r.Strategy, r.Instrument)) {
			h.open = append(h.open, r)
		}
	}
	maps.DeleteFunc(all, func(_ market.Instrument, h *exposure) bool { return len(h.positions)+len(h.open) == 0 })
	return slices.SortedFunc(maps.Values(all), func(x, y *exposure) int { return x.instrument.Compare(y.instrument) })
}

// breaksOf returns a row for each difference from the venue that may hide a position in the scope.
// A difference belongs to no strategy. Instruments in exposures already have rows.
func breaksOf(s orders.AccountStatus, k risk.Scope, exposures []*exposure) (out []leftRow) {
	row := leftRow{Account: s.Account, Code: string(risk.CodeBreak)}
	for _, d := range s.Differing {
		row.Why = d.Text + "; see failshut orders"
		out = append(out, row)
	}
	for _, m := range s.PositionCheck.Mismatches {
		listed := slices.ContainsFunc(exposures, func(h *exposure) bool { return h.instrument == m.Instrument })
		if !listed && k.Covers(scopeOf(s.Account, k.Strategy, m.Instrument)) {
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
func (h *exposure) rows(reason leftRow) (out []leftRow) {
	held, open := map[string]market.Qty{}, map[string]int{}
	for _, r := range h.open {
		held[r.Strategy] = 0
		open[r.Strategy]++
	}
	for _, p := range h.positions {
		held[p.Strategy] = p.Inventory.Qty()
	}
	for _, strategy := range slices.Sorted(maps.Keys(held)) {
		row := reason
		row.Account, row.Strategy, row.Symbol = h.account, textOrNil(strategy), new(h.instrument.Symbol())
		row.Qty, row.OpenOrders = new(held[strategy]), new(open[strategy])
		out = append(out, row)
	}
	return out
}

// order returns the next order that reduces h, or why there is none.
func (f *flatten) order(a *node.Account, h *exposure) (risk.Intent, *leftRow) {
	c, listed := f.svc.n.Catalogue().Contract(h.instrument)
	if !listed {
		return risk.Intent{}, &leftRow{Code: string(risk.CodeUnknownInstrument), Why: "add the symbol to instruments and restart"}
	}
	in := risk.Intent{Instrument: h.instrument, Side: market.Sell, Type: market.Market, TIF: market.IOC, ReduceOnly: true, Exemption: f.exemption}
	for _, p := range h.positions {
		if part := overlap(p.Inventory.Qty(), h.closable()); max(part, -part) > in.Qty {
			in.Strategy, in.Qty = p.Strategy, max(part, -part)
		}
	}
	most, known := f.exemption.OrderSizeLimit(a.ID(), in.Strategy, h.instrument)
	if !known || most < max(c.Lot, c.MinQty) {
		most = in.Qty // the gate names the limit that is missing or too low
	}
	quote, _ := f.svc.n.Board.Read(h.instrument)
	price := quote.Bid.Price
	if h.closable() < 0 {
		in.Side, price = market.Buy, quote.Ask.Price
	}
	if in.Qty = slice(in.Qty, most, c, price, a.MinOrderValue(h.instrument)); in.Qty == 0 {
		return in, &leftRow{Code: string(risk.CodeLot), Why: "the position is smaller than the smallest order that the venue accepts"}
	}
	plan := f.svc.n.Plan()
	if !plan.Risk.Controls.MarketAtCollar || !slices.Contains(plan.Risk.Controls.Types, market.Market) {
		if price <= 0 {
			return in, &leftRow{Code: string(risk.CodeStalePrice), Why: "there is no quote to trade against", retry: true}
		}
		in.Type, in.Price = market.Limit, price
	}
	in.TIF = closingTIF(in.Qty, plan.VenueOf(a.ID()).Traits.TIFs)
	return in, nil
}

// closingTIF returns IOC where it can be used. Otherwise a later round cancels what has not filled.
// An empty list offers every time in force.
func closingTIF(qty market.Qty, offered []market.TIF) market.TIF {
	switch {
	case qty%market.Unit != 0 && slices.Contains(offered, market.Day): // Alpaca requires it
		return market.Day
	case len(offered) == 0 || slices.Contains(offered, market.IOC):
		return market.IOC
	}
	return offered[0]
}

// slice returns how much of total to send in one order of at most most, or 0 if that is below the
// contract's minimum. It splits total evenly, which keeps the last order as far as possible above
// the venue's minimum quantity and value. If no split meets them, it closes as much as it can.
func slice(total, most market.Qty, c market.Contract, price market.Price, minValue market.Notional) market.Qty {
	lots, perOrder := total/c.Lot, most/c.Lot
	if lots == 0 || perOrder == 0 {
		return 0
	}
	count := (lots-1)/perOrder + 1
	qty, last := ((lots-1)/count+1)*c.Lot, lots/count*c.Lot
	if value, err := c.Worth(price, last, false); last < c.MinQty || err == nil && value.Cmp(minValue) < 0 {
		qty = min(lots, perOrder) * c.Lot
	}
	if qty < c.MinQty {
		return 0
	}
	return qty
}
