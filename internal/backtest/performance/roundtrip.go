package performance

import (
	"cmp"
	"math"
	"slices"

	"github.com/failshut/failshut/market"
)

// maxTrips is the number of round trips that Curves lists.
const maxTrips = 1000

// Trip describes a round trip: a strategy's position from flat until it is flat again or reversed.
type Trip struct {
	Strategy, Symbol string
	Opened, Closed   market.Timestamp
	Open             bool            // it had not ended; Closed is not set, and PnL is at the last price
	Qty              float64         // of all entries; negative for a short position
	Entry, Exit      float64         // average prices; Exit is 0 without an exit
	PnL              market.Notional // after fees
}

// Position is what one strategy holds of one instrument.
type Position struct {
	Strategy   string
	Instrument int
	Qty        market.Qty
	Last       market.Price
}

type tripKey struct {
	strategy   string
	instrument int
}

// strategyState holds the amounts of one strategy, in the base currency.
type strategyState struct {
	Strategy
	flow market.Notional // proceeds and dividends less costs and fees
}

// roundTrip follows one strategy's position in one instrument.
type roundTrip struct {
	owner    *strategyState
	position market.Qty
	flow     market.Notional // proceeds less costs and fees since the position was opened
	offset   market.Notional // the part of flow that Reprice has added
	inCoins  bool            // the position has paid a fee in coins

	opened      market.Timestamp
	entry, exit average
}

// isDust reports whether position is a fraction of a lot that fees have left. It counts as flat.
func (r *roundTrip) isDust(h *holding, position market.Qty) bool {
	return r.inCoins && position > 0 && position < h.Lot
}

// average accumulates a mean price, weighted by signed quantities.
type average struct{ qty, value float64 }

func (a *average) add(qty market.Qty, price market.Price) {
	a.qty, a.value = a.qty+float64(qty)/1e9, a.value+float64(qty)/1e9*priceToFloat(price)
}

func (a average) price() float64 {
	if a.qty == 0 {
		return 0
	}
	return a.value / a.qty
}

func (t *Tracker) tripOf(strategy string, instrument int) *roundTrip {
	h, key := &t.holdings[instrument], tripKey{strategy, instrument}
	if h.lastTrip != nil && h.lastTrip.owner.Strategy.Strategy == strategy {
		return h.lastTrip
	}
	if trip := t.trips[key]; trip != nil {
		h.lastTrip = trip
		return trip
	}
	if t.strategies[strategy] == nil {
		t.strategies[strategy] = &strategyState{Strategy: Strategy{Strategy: strategy}}
	}
	t.trips[key] = &roundTrip{owner: t.strategies[strategy]}
	return t.trips[key]
}

// take applies a fill that cost the given amount, fee included. If the fill ends the round trip,
// take returns its PnL. A reversal divides the cost between the old trip and the new one.
func (t *Tracker) take(h *holding, r *roundTrip, f Fill, cost market.Notional) (pnl market.Notional, ended bool) {
	m, before := &t.math, r.position
	r.position = m.addQty(before, f.Qty)
	r.inCoins = r.inCoins || f.InCoins
	if before == 0 || r.isDust(h, before) {
		r.opened = f.Time
	}
	switch {
	case r.isDust(h, before) && r.position == 0:
		r.flow = market.Notional{}
		return pnl, false
	case r.isDust(h, before) && r.position < 0:
		before = 0 // it opens a short position
	case f.Qty < 0 && r.isDust(h, r.position): // the dust passes to the next trip at this price
		dust := m.worth(h.Instrument, f.Price, r.position)
		pnl = m.add(m.sub(r.flow, cost), dust)
		r.exit.add(f.Qty, f.Price)
		t.endTrip(h, r, f.Time, pnl)
		r.flow = m.sub(market.Notional{}, dust)
		return pnl, true
	}
	if before == 0 || r.position != 0 && (r.position > 0) == (before > 0) {
		if r.flow = m.sub(r.flow, cost); (f.Qty > 0) == (r.position > 0) {
			r.entry.add(f.Qty, f.Price)
		} else {
			r.exit.add(f.Qty, f.Price)
		}
		return pnl, false
	}
	opening := m.check(cost.Share(r.position, f.Qty, false))
	pnl = m.sub(r.flow, m.sub(cost, opening))
	r.exit.add(-before, f.Price)
	t.endTrip(h, r, f.Time, pnl)
	r.flow, r.opened = m.sub(market.Notional{}, opening), f.Time
	r.entry.add(r.position, f.Price)
	return pnl, true
}

// endTrip counts a round trip that has ended.
func (t *Tracker) endTrip(h *holding, r *roundTrip, at market.Timestamp, pnl market.Notional) {
	h.totals.addTrip(&t.math, pnl)
	r.owner.addTrip(&t.math, pnl)
	trip := r.describe(h, pnl)
	trip.Closed = at
	if t.charts != nil && len(t.charts.trips) < maxTrips {
		t.charts.trips = append(t.charts.trips, trip)
	}
	if t.ended != nil {
		t.ended(trip)
	}
	r.entry, r.exit = average{}, average{}
}

func (r *roundTrip) describe(h *holding, pnl market.Notional) Trip {
	return Trip{
		Strategy: r.owner.Strategy.Strategy, Symbol: h.Symbol, Opened: r.opened,
		Qty: math.Round(r.entry.qty*1e9) / 1e9, Entry: r.entry.price(), Exit: r.exit.price(), PnL: pnl,
	}
}

// Positions returns the open positions, sorted by strategy and instrument.
func (t *Tracker) Positions() (open []Position) {
	for key, trip := range t.trips {
		if trip.position != 0 {
			open = append(open, Position{key.strategy, key.instrument, trip.position, t.holdings[key.instrument].last})
		}
	}
	slices.SortFunc(open, func(a, b Position) int { return cmp.Or(cmp.Compare(a.Strategy, b.Strategy), a.Instrument-b.Instrument) })
	return open
}

// openTrips describes at most limit of the round trips that have not ended.
func (t *Tracker) openTrips(limit int) (out []Trip) {
	open := slices.DeleteFunc(t.Positions(), func(p Position) bool {
		return t.trips[tripKey{p.Strategy, p.Instrument}].isDust(&t.holdings[p.Instrument], p.Qty)
	})
	for _, p := range open[:min(len(open), limit)] {
		h, r := &t.holdings[p.Instrument], t.trips[tripKey{p.Strategy, p.Instrument}]
		trip := r.describe(h, t.math.add(r.flow, t.math.worth(h.Instrument, h.last, p.Qty)))
		trip.Open = true
		out = append(out, trip)
	}
	return out
}
