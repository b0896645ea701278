package performance

import "github.com/failshut/failshut/market"

// Open gives a strategy a position that it held before the first mark. Equity counts its PnL from
// price, and its round trip from entry. The trip's Opened is 0.
func (t *Tracker) Open(instrument int, strategy string, qty market.Qty, entry, price market.Price) {
	h, m, trip := &t.holdings[instrument], &t.math, t.tripOf(strategy, instrument)
	value := m.worth(h.Instrument, price, qty)
	h.flow = m.sub(h.flow, value)
	h.position = m.addQty(h.position, qty)
	h.last = price
	h.unmarked = true
	trip.owner.flow = m.sub(trip.owner.flow, value)
	trip.position = qty
	trip.flow = m.sub(trip.flow, m.worth(h.Instrument, entry, qty))
	trip.inCoins = h.Lot > 0 && qty%h.Lot != 0
	trip.entry.add(qty, entry)
}

// Reprice values a strategy's position at its own price, long or short by its side, instead of the
// instrument's last one. Call it again after each Mark of the instrument. Before a Fill or a Split, both
// prices must be the last one.
func (t *Tracker) Reprice(instrument int, strategy string, long, short market.Price) {
	h, m, trip := &t.holdings[instrument], &t.math, t.tripOf(strategy, instrument)
	price := long
	if trip.position < 0 {
		price = short
	}
	if price == h.last && trip.offset.IsZero() {
		return
	}
	offset := m.sub(m.worth(h.Instrument, price, trip.position), m.worth(h.Instrument, h.last, trip.position))
	change := m.sub(offset, trip.offset)
	trip.offset = offset
	trip.flow = m.add(trip.flow, change)
	trip.owner.flow = m.add(trip.owner.flow, change)
	h.flow = m.add(h.flow, change)
	t.revalue(h)
}

// Pass records that time has passed without a new price, so that a day without any still counts. It
// does nothing before the first mark.
func (t *Tracker) Pass(at market.Timestamp) {
	if t.started && at > t.now {
		t.sample()
		t.now = at
	}
}
