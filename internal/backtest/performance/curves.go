package performance

import (
	"math"

	"github.com/failshut/failshut/market"
)

// Limits on chart data. Numbers of buckets are even, because buckets merge in pairs.
const (
	maxBuckets    = 2048    // for one series; a bucket yields one candle, or up to two points
	plotBuckets   = 512     // for one plot
	sharedBuckets = 12288   // divided among the charted instruments
	maxCharts     = 40      // instruments whose prices are returned
	keptBuckets   = 1 << 18 // divided among all instruments while the run lasts
	minBuckets    = 64      // for one instrument among thousands
)

// Point is one value of a time series.
type Point struct {
	Time  market.Timestamp
	Value float64
}

// Curves holds the data of a report. Long series are downsampled to a few thousand points that
// include the first, the last and the extremes of each period.
type Curves struct {
	Equity    []Point
	Benchmark []Point      // the starting equity, invested equally in all instruments
	Drawdown  []Point      // the fall from the peak as a ratio; never negative
	Prices    []PriceCurve // the instruments with the highest turnover
	Plots     []Plot       // in the order of their first values
	Trips     []Trip       // the first ones to end, then open ones; at most 1,000
	AllTrips  uint64       // including those left out
}

// PriceCurve holds the prices and fills of one instrument.
type PriceCurve struct {
	Symbol      string
	Candles     []Candle
	Buys, Sells []Point // every nth fill of that side, if there are many
	Splits      []Point // new shares for an old one, at the start of the first bar after the split
	Fills       uint64  // including those left out
}

// Candle summarises a run of consecutive bars or prices.
type Candle struct {
	Start, End             market.Timestamp
	Open, High, Low, Close market.Price
	Long, Short            market.Qty // the largest position on each side; Short is zero or negative
}

func (c *Candle) merge(next Candle) {
	c.End, c.High, c.Low, c.Close = next.End, max(c.High, next.High), min(c.Low, next.Low), next.Close
	c.Long, c.Short = max(c.Long, next.Long), min(c.Short, next.Short)
}

// Plot is a series that a strategy recorded.
type Plot struct {
	Strategy, Name string
	Points         []Point
}

type plotKey struct{ strategy, name string }

// charts collects the data of Curves.
type charts struct {
	equity, drawdown *sampler
	benchmark        *sampler // of gains
	trips            []Trip
	plots            map[plotKey]*sampler
	plotOrder        []plotKey
}

func newCharts() *charts {
	return &charts{
		equity: newSampler(maxBuckets), drawdown: newSampler(maxBuckets), benchmark: newSampler(maxBuckets),
		plots: map[plotKey]*sampler{},
	}
}

// Plot records a finite value for Curves. The caller bounds the number of names.
func (t *Tracker) Plot(at market.Timestamp, strategy, name string, value float64) {
	if t.joined != nil {
		t.joined.Plot(at, strategy, name, value)
	}
	c, key := t.charts, plotKey{strategy, name}
	if c == nil {
		return
	}
	if c.plots[key] == nil {
		c.plots[key], c.plotOrder = newSampler(plotBuckets), append(c.plotOrder, key)
	}
	c.plots[key].add(Point{at, value})
}

// Bar gives the start and range of the bar whose close is the instrument's next mark.
func (t *Tracker) Bar(instrument int, start market.Timestamp, open, high, low market.Price) {
	if t.joined != nil {
		t.joined.Bar(instrument, start, open, high, low)
	}
	if c := t.holdings[instrument].chart; c != nil {
		c.next.Start, c.next.Open, c.next.High, c.next.Low, c.isBar = start, open, high, low, true
	}
}

// curves returns the chart data. The holdings are sorted by turnover. Instruments without fills are
// charted only if nothing traded. members is the number of instruments in the benchmark.
func (t *Tracker) curves(holdings []*holding, closedTrips uint64, members float64) Curves {
	c := Curves{
		Equity: t.charts.equity.points(), Drawdown: t.charts.drawdown.points(),
		Trips: append(t.charts.trips, t.openTrips(maxTrips-len(t.charts.trips))...), AllTrips: closedTrips + uint64(len(t.Positions())),
	}
	if members > 0 {
		for _, p := range t.charts.benchmark.points() {
			c.Benchmark = append(c.Benchmark, Point{p.Time, toFloat(t.cash) * (1 + p.Value/members)})
		}
	}
	for _, h := range holdings[:min(len(holdings), maxCharts)] {
		if h.listed() || holdings[0].totals.Fills == 0 {
			if given := h.chart.given; given != nil {
				given.drawUntil(h.chart, math.MaxInt64, h.position)
			}
			c.Prices = append(c.Prices, PriceCurve{h.Symbol, h.chart.candles, h.chart.buys.kept, h.chart.sells.kept, h.chart.splits, h.totals.Fills})
		}
	}
	for _, key := range t.charts.plotOrder {
		c.Plots = append(c.Plots, Plot{key.strategy, key.name, t.charts.plots[key].points()})
	}
	return c
}

// priceChart downsamples the prices of one instrument as a sampler does.
type priceChart struct {
	candles     []Candle
	limit       int
	width, room int
	next        Candle // what is known before the next mark
	isBar       bool   // next has prices
	splits      []Point
	split       float64 // the ratio of a split that precedes the next mark, or 0
	buys, sells thinner
	given       *givenCandles // nil without Tracker.Draw
}

func newPriceChart(instruments int) *priceChart {
	buckets := min(sharedBuckets/min(instruments, maxCharts), max(keptBuckets/instruments, minBuckets), maxBuckets) &^ 7
	fills := thinner{limit: buckets / 4, stride: 1}
	return &priceChart{limit: buckets, width: 1, buys: fills, sells: fills}
}

func (c *priceChart) addFill(f Fill, position market.Qty) {
	if c.given != nil {
		c.given.drawUntil(c, f.Time, position)
	}
	side := &c.buys
	if f.Qty < 0 {
		side = &c.sells
	}
	side.add(Point{f.Time, priceToFloat(f.Price)})
	c.hold(position)
}

func (c *priceChart) hold(position market.Qty) {
	c.next.Long, c.next.Short = max(c.next.Long, position), min(c.next.Short, position)
}

// mark adds the latest price of h to the candles.
func (c *priceChart) mark(at market.Timestamp, h *holding) {
	c.hold(h.position)
	c.next.End, c.next.Close = at, h.last
	if !c.isBar {
		c.next.Start, c.next.Open, c.next.High, c.next.Low = at, h.last, h.last, h.last
	}
	if c.split != 0 && len(c.splits) < c.limit {
		c.splits = append(c.splits, Point{c.next.Start, c.split})
	}
	if c.given == nil {
		c.add(c.next)
	} else {
		c.given.drawAround(c, c.next, h.position)
	}
	c.next, c.isBar, c.split = Candle{}, false, 0
}

func (c *priceChart) add(next Candle) {
	if c.room > 0 {
		c.candles[len(c.candles)-1].merge(next)
		c.room--
		return
	}
	if len(c.candles) == c.limit {
		for n := range c.limit / 2 {
			c.candles[n] = c.candles[2*n]
			c.candles[n].merge(c.candles[2*n+1])
		}
		c.candles, c.width = c.candles[:c.limit/2], 2*c.width
	}
	c.candles, c.room = append(c.candles, next), c.width-1
}
