// Package performance computes the results of a backtest from a stream of fills and prices.
//
// Money is exact to nine decimal places. Only ratios and chart points use floating point. Memory
// grows with the number of instruments and days, not with the number of prices or fills.
package performance

import (
	"fmt"
	"time"

	"github.com/failshut/failshut/market"
)

// Config describes the portfolio that a Tracker follows.
type Config struct {
	Cash        market.Notional // starting equity in the base currency; positive
	Instruments []Instrument    // Mark and Fill refer to these by index
	Curves      bool            // keep downsampled series for charts

	Days           Days    // nil for UTC days
	PeriodsPerYear float64 // of Statistics; 0 derives it from the days that have data
	// HasSession reports whether the calendar has a session on a date, given at midnight UTC. It
	// may be nil.
	HasSession func(date time.Time) bool

	// Joined also receives everything that this Tracker records, and so joins consecutive runs of the
	// same instruments. It may be nil.
	Joined *Tracker
	// Ended is called for each round trip that ends. It may be nil.
	Ended func(Trip)
}

// Instrument holds the terms that convert prices to money.
type Instrument struct {
	Symbol     string
	Multiplier market.Factor
	Rate       market.Factor // units of the base currency for one unit of the instrument's currency
	Lot        market.Qty
}

// Fill is one execution.
type Fill struct {
	Time       market.Timestamp
	Instrument int
	Strategy   string     // round trips are counted separately for each strategy
	Qty        market.Qty // negative for a sale
	Price      market.Price
	Fee        market.Notional // in the instrument's currency; negative for a rebate
	InCoins    bool            // the fee was taken from the purchase, and Qty is what it left
	Uncounted  bool            // it changes the position and the PnL, but is no trade
}

// Tracker accumulates fills and prices. It is not safe for concurrent use.
//
// Equity is sampled once for each timestamp, after all its marks, so that offsetting positions do
// not show a drawdown between their two marks. A fill enters equity at its instrument's next mark,
// so that a fill at a bar's open is not valued at the previous close.
type Tracker struct {
	cash       market.Notional
	holdings   []holding
	trips      map[tripKey]*roundTrip
	strategies map[string]*strategyState
	math       arithmetic
	joined     *Tracker
	ended      func(Trip)

	equity, exposure market.Notional
	now              market.Timestamp
	started          bool
	sampled          bool    // equity and exposure are unchanged since the last sample
	equityNow        float64 // equity at the last sample

	gains  float64 // the sum of the holdings' gain
	filled bool    // a fill has entered equity since the last sample

	drawdown    drawdown
	daily       dailyEquity
	periods     float64
	hasSession  func(time.Time) bool
	maxExposure market.Notional
	maxLeverage float64
	depleted    bool
	depletedAt  market.Timestamp

	charts *charts // nil without Config.Curves
}

// holding is the state of one instrument. Its amounts are in the base currency.
type holding struct {
	position    market.Qty
	first, last market.Price
	growth      float64         // shares that one share has become by splits and reinvested dividends
	gain        float64         // the result of change at the last mark
	unmarked    bool            // a fill or an action has arrived since the last mark
	filled      bool            // a fill has
	flow        market.Notional // proceeds less costs and fees
	pnl, worth  market.Notional // this holding's parts of the tracker's equity and exposure
	chart       *priceChart     // nil without Config.Curves
	Instrument
	totals Totals

	lastTrip *roundTrip // of the latest fill; saves a lookup
}

// listed reports whether the instrument was traded or held.
func (h *holding) listed() bool { return h.totals.Fills > 0 || h.position != 0 }

// change returns the result of buying at the first price, which must be positive, and holding.
func (h *holding) change() float64 { return float64(h.last)/float64(h.first)*h.growth - 1 }

// New returns a Tracker with no positions.
func New(cfg Config) *Tracker {
	t := &Tracker{
		cash: cfg.Cash, equity: cfg.Cash, holdings: make([]holding, len(cfg.Instruments)),
		trips: map[tripKey]*roundTrip{}, drawdown: drawdown{peak: cfg.Cash},
		strategies: map[string]*strategyState{}, joined: cfg.Joined, periods: cfg.PeriodsPerYear,
		daily: dailyEquity{dateOf: cfg.Days}, hasSession: cfg.HasSession,
		ended: cfg.Ended,
	}
	if cfg.Days == nil {
		t.daily.dateOf = utcDays
	}
	for n, in := range cfg.Instruments {
		t.holdings[n] = holding{Instrument: in, growth: 1}
		if cfg.Curves {
			t.holdings[n].chart = newPriceChart(len(cfg.Instruments))
		}
	}
	if cfg.Curves {
		t.charts = newCharts()
	}
	return t
}

// Mark records the price of an instrument. A time before the latest one counts as the latest, and
// a zero price is ignored.
func (t *Tracker) Mark(at market.Timestamp, instrument int, price market.Price) {
	if !price.Valid() {
		return
	}
	if t.joined != nil {
		t.joined.Mark(at, instrument, price)
	}
	switch {
	case !t.started:
		t.now, t.drawdown.peakAt, t.started = at, at, true
	case at > t.now:
		t.sample()
		t.now = at
	}
	h := &t.holdings[instrument]
	changed := h.unmarked || h.position != 0 && price != h.last
	h.last = price
	if h.first == 0 {
		h.first = price
	}
	if h.first > 0 {
		gain := h.change()
		t.gains, h.gain = t.gains+(gain-h.gain), gain
	}
	if changed {
		t.revalue(h)
	}
	if t.charts != nil {
		h.chart.mark(t.now, h)
	}
}

// Fill records an execution and returns its effect.
func (t *Tracker) Fill(f Fill) Effect {
	if t.joined != nil {
		t.joined.Fill(f)
	}
	h, m := &t.holdings[f.Instrument], &t.math
	value, fee := m.worth(h.Instrument, f.Price, f.Qty), m.convert(f.Fee, h.Rate)
	h.flow = m.sub(h.flow, m.add(value, fee))
	h.position, h.unmarked, h.filled = m.addQty(h.position, f.Qty), true, true
	if h.last == 0 {
		h.last = f.Price
	}
	if h.chart != nil && !f.Uncounted {
		h.chart.addFill(f, h.position)
	}

	trip, effect := t.tripOf(f.Strategy, f.Instrument), Effect{Value: m.abs(value), Fee: fee}
	h.totals.addFill(m, effect, f.Uncounted)
	trip.owner.addFill(m, effect, f.Uncounted)
	trip.owner.flow = m.sub(trip.owner.flow, m.add(value, fee))
	effect.TripPnL, effect.EndsTrip = t.take(h, trip, f, m.add(value, fee))
	effect.Position = trip.position
	return effect
}

// Holding returns the position and the last price of an instrument.
func (t *Tracker) Holding(instrument int) (position market.Qty, last market.Price) {
	return t.holdings[instrument].position, t.holdings[instrument].last
}

// PnL returns the profit so far, after fees and with positions at their last prices.
func (t *Tracker) PnL() (sum market.Notional) {
	for n := range t.holdings {
		h := &t.holdings[n]
		sum = t.math.add(sum, t.math.add(h.flow, t.math.worth(h.Instrument, h.last, h.position)))
	}
	return sum
}

// Effect describes one fill. Its amounts are in the base currency.
type Effect struct {
	Value, Fee market.Notional
	Position   market.Qty      // the strategy's position after the fill
	EndsTrip   bool            // the fill closed or reversed that position
	TripPnL    market.Notional // PnL of the round trip that ended, after fees
}

// revalue updates equity and exposure for the current position and price of h.
func (t *Tracker) revalue(h *holding) {
	m := &t.math
	value := m.worth(h.Instrument, h.last, h.position)
	pnl, worth := m.add(h.flow, value), m.abs(value)
	t.equity = m.add(t.equity, m.sub(pnl, h.pnl))
	t.exposure = m.add(t.exposure, m.sub(worth, h.worth))
	h.pnl, h.worth, h.unmarked = pnl, worth, false
	t.sampled, t.filled, h.filled = false, t.filled || h.filled, false
}

// sample records the equity at the end of the current timestamp.
func (t *Tracker) sample() {
	if !t.sampled {
		t.updateExtremes()
	}
	t.drawdown.advance(t.now)
	t.daily.add(t.now, t.equity)
	day := &t.daily.days[len(t.daily.days)-1]
	day.gains, day.inMarket, t.filled = t.gains, day.inMarket || t.filled || !t.exposure.IsZero(), false
	if c := t.charts; c != nil {
		c.equity.add(Point{t.now, t.equityNow})
		c.benchmark.add(Point{t.now, t.gains})
		c.drawdown.add(Point{t.now, t.drawdown.below(&t.math, t.equity)})
	}
}

// updateExtremes records a new equity and exposure.
func (t *Tracker) updateExtremes() {
	equity := toFloat(t.equity)
	t.equityNow, t.sampled = equity, true
	t.drawdown.add(&t.math, t.now, t.equity)
	t.maxExposure = t.maxExposure.Max(t.exposure)
	if equity > 0 {
		t.maxLeverage = max(t.maxLeverage, toFloat(t.exposure)/equity)
	} else if !t.depleted {
		t.depleted, t.depletedAt = true, t.now
	}
}

// Settle makes the fills since the last marks part of the equity at the latest time, and returns it.
func (t *Tracker) Settle() market.Notional {
	for n := range t.holdings {
		if h := &t.holdings[n]; h.unmarked {
			t.revalue(h)
		}
	}
	return t.equity
}

// Finish values open positions at their last prices and returns the results. It fails only if an
// amount overflowed. The Tracker must not be used afterwards.
func (t *Tracker) Finish() (Result, error) {
	t.Settle()
	if t.started {
		t.sample()
		t.drawdown.end(t.now, false)
	}
	r := t.result()
	if t.math.err != nil {
		return Result{}, fmt.Errorf("compute PnL: %w", t.math.err)
	}
	return r, nil
}
