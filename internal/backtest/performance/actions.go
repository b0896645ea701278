package performance

import (
	"math"

	"github.com/failshut/failshut/market"
)

// Adjust records a split or dividend of an instrument, held or not, before the fills of its ex-date.
// split is the number of new shares for an old one, or 1, and dividend is paid on each old share.
// before is the price that includes the dividend, or 0 for the last price. The last price is adjusted,
// and buy and hold reinvests the dividend.
func (t *Tracker) Adjust(instrument int, split float64, dividend, before market.Price) {
	if t.joined != nil {
		t.joined.Adjust(instrument, split, dividend, before)
	}
	h := &t.holdings[instrument]
	if h.chart != nil && split != 1 {
		h.chart.split = split
	}
	if before == 0 || h.last == 0 {
		before = h.last
	}
	if adjusted := math.Round(float64(before-dividend) / split); adjusted > 0 && adjusted < math.MaxInt64 {
		h.growth *= float64(before) / adjusted
		h.last, h.unmarked = market.Price(adjusted), true
	}
}

// Dividend pays a strategy an amount in the instrument's currency, which is negative for a short
// position. It enters equity at the instrument's next mark.
func (t *Tracker) Dividend(instrument int, strategy string, amount market.Notional) {
	if t.joined != nil {
		t.joined.Dividend(instrument, strategy, amount)
	}
	h, m, trip := &t.holdings[instrument], &t.math, t.tripOf(strategy, instrument)
	amount = m.convert(amount, h.Rate)
	h.totals.Dividends, trip.owner.Dividends = m.add(h.totals.Dividends, amount), m.add(trip.owner.Dividends, amount)
	t.credit(h, trip, amount)
}

// Split sets a strategy's position after a split, and pays it cash for a fraction of a share.
func (t *Tracker) Split(instrument int, strategy string, position market.Qty, cash market.Notional) {
	if t.joined != nil {
		t.joined.Split(instrument, strategy, position, cash)
	}
	h, m, trip := &t.holdings[instrument], &t.math, t.tripOf(strategy, instrument)
	t.credit(h, trip, m.convert(cash, h.Rate))
	before := trip.position
	if before == 0 {
		return
	}
	h.position, trip.position = m.addQty(h.position, position-before), position
	if position == 0 {
		t.endTrip(h, trip, t.now, trip.flow)
		trip.flow = market.Notional{}
		return
	}
	ratio := float64(position) / float64(before)
	trip.entry.qty, trip.exit.qty = trip.entry.qty*ratio, trip.exit.qty*ratio
}

// credit adds cash in the base currency to a holding and to a strategy's position in it.
func (t *Tracker) credit(h *holding, trip *roundTrip, amount market.Notional) {
	m := &t.math
	h.flow, h.unmarked = m.add(h.flow, amount), true
	if trip.owner.flow = m.add(trip.owner.flow, amount); trip.position != 0 {
		trip.flow = m.add(trip.flow, amount)
	}
}
