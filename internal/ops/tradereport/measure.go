// Package tradereport measures a period of live trading with the backtest's tracker, and adds what
// only a live period has: causes, slippage, lapsed entries and time without trading.
package tradereport

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/backtest/performance"
	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// NoStrategy names the holder of the trades that belong to no strategy.
const NoStrategy = "(no strategy)"

const (
	keptTrips = 1000
	// splitWithin is how long after its ex-date a split is expected to be booked in every account.
	splitWithin = market.Timestamp(7 * 24 * time.Hour)
)

// Options says how to measure a History. The zero value suffices for Report.Closed in one currency.
type Options struct {
	Tracking   performance.Config // Measure sets Instruments and Ended; a zero Cash means 1
	Currencies risk.Currencies
	Days       []api.TradingDay // those that have ended count in the daily figures even without a price
	Each       func(*Trade)     // may be nil; called for each fill in order, and must not keep its argument
}

// Trade is a fill with its effect. Amounts are in Report.Currency.
type Trade struct {
	*tradelog.Fill
	performance.Effect
	Symbol, Currency string
	Reference        market.Price    // from which Slippage counts; 0 if that is unknown
	Slippage         market.Notional // positive if the price was worse than Reference
}

// Report holds the figures of a History. Amounts are in Currency.
type Report struct {
	performance.Result
	Currency string
	Closed   []performance.Trip // the last 1,000 round trips, oldest first; Opened is 0 if before the period

	Realised, Unrealised market.Notional // at average cost and before fees, as in the books
	Causes               []Cause         // those with fills, by name
	Slippage             Slippage
	Estimated            uint64      // fills whose price the venue did not confirm
	EstimatedFees        uint64      // fills whose fee it did not confirm
	AssetFees            []AssetFees // by asset; not nil
}

// AssetFees sums the fees that the venue charged in one asset other than the instruments' currency.
type AssetFees struct {
	Asset     string          `json:"asset"`
	Amount    market.Notional `json:"amount"` // in Asset
	Fills     uint64          `json:"fills"`
	Estimated uint64          `json:"fills_with_estimated_fee"`
}

// Cause holds the figures of the fills with one cause.
type Cause struct {
	Cause    string          `json:"cause"`
	Fills    uint64          `json:"fills"`
	Turnover market.Notional `json:"turnover"`
	Slippage Slippage        `json:"slippage"`
}

// Slippage is the cost of the fills that have a reference price. Amount and Ratio are nil if none
// has.
type Slippage struct {
	Fills  uint64           `json:"fills"`
	Amount *market.Notional `json:"amount"`
	Ratio  *float64         `json:"ratio"` // of the value of those fills

	value float64
}

// Measure computes the figures of h. It fails if its currencies cannot be added, or an amount
// overflows.
func Measure(h *tradelog.History, o Options) (*Report, error) {
	m := &measurement{h: h, each: o.Each, causes: map[string]*Cause{}, splits: h.Splits, days: o.Days}
	if err := m.list(o.Currencies); err != nil {
		return nil, err
	}
	cfg := o.Tracking
	cfg.Cash = cmp.Or(cfg.Cash, m.must(market.ParseNotional("1")))
	cfg.Instruments = m.instruments
	cfg.Ended = m.ended
	m.moved = make([]market.Timestamp, len(m.instruments))
	m.tracker = performance.New(cfg)
	m.AssetFees = []AssetFees{}
	m.drawCandles()
	m.replay()
	m.addBooks()
	for _, name := range slices.Sorted(maps.Keys(m.causes)) {
		m.Causes = append(m.Causes, *m.causes[name])
	}
	m.Closed = m.Closed[max(0, len(m.Closed)-keptTrips):]
	var err error
	m.Result, err = m.tracker.Finish()
	if err = cmp.Or(m.err, err); err != nil {
		return nil, fmt.Errorf("measure the trade history: %w", err)
	}
	return &m.Report, nil
}

// measurement is the state of one call of Measure.
type measurement struct {
	Report
	h           *tradelog.History
	each        func(*Trade)
	tracker     *performance.Tracker
	instruments []performance.Instrument
	index       map[market.Instrument]int // into instruments
	moved       []market.Timestamp        // the time of each instrument's last price
	holders     map[tradelog.Key]string   // the tracker's name for the strategy of each position
	shared      map[int][]string          // those names, of each instrument
	splits      []tradelog.Split          // not booked yet
	days        []api.TradingDay          // not ended yet
	causes      map[string]*Cause
	trade       Trade
	err         error
}

// Rates returns the common currency of some contracts, and the rate into it of each of their
// currencies. A contract without a currency counts as being in the common one.
func Rates(contracts map[market.Instrument]tradelog.Contract, c risk.Currencies) (string, map[string]market.Factor, error) {
	rates := map[string]market.Factor{"": market.One}
	common := map[string]bool{}
	for _, k := range contracts {
		if rate := c.Rates[k.Currency]; rate != 0 {
			rates[k.Currency] = rate
			common[c.Base] = true
		} else if k.Currency != "" {
			rates[k.Currency] = market.One
			common[k.Currency] = true
		}
	}
	switch names := slices.Sorted(maps.Keys(common)); len(names) {
	case 0:
		return c.Base, rates, nil
	case 1:
		return names[0], rates, nil
	default:
		return "", nil, fmt.Errorf("the period has trades in %s and %s, and risk.controls.currency has no rate between them; "+
			"add one, or select an account, a strategy or a period with one currency", names[0], names[1])
	}
}

// list names the instruments as a backtest does, and the holders of positions.
func (m *measurement) list(c risk.Currencies) error {
	currency, rates, err := Rates(m.h.Contracts, c)
	if err != nil {
		return err
	}
	m.Currency = currency
	m.index = map[market.Instrument]int{}
	all := slices.SortedFunc(maps.Keys(m.h.Contracts), market.Instrument.Compare)
	several := slices.ContainsFunc(all, func(i market.Instrument) bool { return i.Venue() != all[0].Venue() })
	for n, i := range all {
		k, symbol := m.h.Contracts[i], string(i.Symbol())
		if several {
			symbol += "@" + string(i.Venue())
		}
		m.index[i] = n
		m.instruments = append(m.instruments, performance.Instrument{
			Symbol: symbol, Multiplier: k.Multiplier, Rate: rates[k.Currency], Lot: k.Lot,
		})
	}
	accounts := map[tradelog.Key]int{}
	for _, p := range m.h.Closing {
		if _, listed := m.index[p.Instrument]; !listed {
			return fmt.Errorf("the trade history has no contract for %s", p.Instrument)
		}
		accounts[tradelog.Key{Strategy: p.Strategy, Instrument: p.Instrument}]++
	}
	m.holders = map[tradelog.Key]string{}
	m.shared = map[int][]string{}
	for _, p := range m.h.Closing {
		name := cmp.Or(p.Strategy, NoStrategy)
		if accounts[tradelog.Key{Strategy: p.Strategy, Instrument: p.Instrument}] > 1 { // they must not be netted
			name += " in " + string(p.Account)
		}
		m.holders[p.Key] = name
		m.shared[m.index[p.Instrument]] = append(m.shared[m.index[p.Instrument]], name)
	}
	return nil
}

// drawCandles passes the market's candles to the charts. They change no figure.
func (m *measurement) drawCandles() {
	for _, c := range m.h.Candles {
		n, listed := m.index[c.Instrument]
		if !listed {
			continue
		}
		candles := make([]performance.Candle, len(c.List))
		for i, k := range c.List {
			candles[i] = performance.Candle{Start: k.Start, End: k.End, Open: k.Open, High: k.High, Low: k.Low, Close: k.Close}
		}
		m.tracker.Draw(n, candles)
	}
}

// replay passes the history to the tracker in order of time.
func (m *measurement) replay() {
	prices := openingPrices(m.h.Opening)
	for _, p := range m.h.Opening {
		entry, err := p.Inventory.Average()
		m.err = cmp.Or(m.err, err)
		m.tracker.Open(m.index[p.Instrument], m.holders[p.Key], p.Inventory.Qty(), entry, p.Price)
		m.tracker.Mark(m.h.From, m.index[p.Instrument], prices[p.Instrument])
		m.tracker.Reprice(m.index[p.Instrument], m.holders[p.Key], p.Price, p.Price)
	}
	marks := m.h.Marks
	markUntil := func(at market.Timestamp) {
		for ; len(marks) > 0 && marks[0].Time < at; marks = marks[1:] {
			m.endDays(marks[0].Time)
			m.mark(marks[0])
		}
		m.endDays(min(at, m.h.To))
	}
	for n := 0; ; n++ {
		for len(m.splits) > 0 && m.splits[0].Fills <= n {
			markUntil(m.splits[0].Time)
			m.split()
		}
		if n == len(m.h.Fills) {
			break
		}
		markUntil(m.h.Fills[n].Time)
		m.fill(&m.h.Fills[n])
	}
	markUntil(math.MaxInt64)
}

// openingPrices returns the price of each instrument's net position; see mark.
func openingPrices(positions []tradelog.Position) map[market.Instrument]market.Price {
	net := map[market.Instrument]market.Qty{}
	for _, p := range positions {
		net[p.Instrument] += p.Inventory.Qty()
	}
	prices := map[market.Instrument]market.Price{}
	for _, p := range positions {
		qty, short := p.Inventory.Qty(), net[p.Instrument] < 0
		if prices[p.Instrument] == 0 || short && qty < 0 || !short && qty > 0 {
			prices[p.Instrument] = p.Price
		}
	}
	return prices
}

// endDays ends the days before a time. A day that ends in a gap is left out, and not shown as flat.
func (m *measurement) endDays(at market.Timestamp) {
	for ; len(m.days) > 0 && m.days[0].End <= at; m.days = m.days[1:] {
		last := m.days[0].End - 1
		if !slices.ContainsFunc(m.h.Gaps, func(g tradelog.Gap) bool { return g.From <= last && last < g.To }) {
			m.tracker.Pass(last)
		}
	}
}

// mark skips a price that already reflects a split which the books do not have yet. It would show as
// a loss or a gain.
func (m *measurement) mark(k tradelog.Mark) {
	n, listed := m.index[k.Instrument]
	if !listed {
		return
	}
	position, last := m.tracker.Holding(n)
	price := cmp.Or(k.Long, k.Short)
	if position < 0 {
		price = cmp.Or(k.Short, k.Long)
	}
	if s := m.nextSplit(k.Instrument, k.Time); s != nil && last > 0 && price > 0 {
		move := math.Log(float64(last) / float64(price))
		if math.Abs(move-math.Log(ratioOf(s))) < math.Abs(move) {
			return
		}
	}
	m.moveTo(k.Time, n, price)
	if price != 0 {
		m.reprice(n, cmp.Or(k.Long, price), cmp.Or(k.Short, price))
	}
}

// reprice values each position in an instrument at its own side of the quote, as the loss limits do.
// The tracker's price is that of the net position, which differs if strategies hold opposite ones.
func (m *measurement) reprice(instrument int, long, short market.Price) {
	if holders := m.shared[instrument]; len(holders) > 1 {
		for _, holder := range holders {
			m.tracker.Reprice(instrument, holder, long, short)
		}
	}
}

// repriceAtLast values all positions in an instrument at the tracker's price.
func (m *measurement) repriceAtLast(instrument int) {
	_, last := m.tracker.Holding(instrument)
	m.reprice(instrument, last, last)
}

// moveTo marks a price as the close of a candle since the previous one, so that the charts are
// continuous.
func (m *measurement) moveTo(at market.Timestamp, instrument int, price market.Price) {
	const longest = market.Timestamp(15 * time.Minute) // between two marks of an open market
	if _, last := m.tracker.Holding(instrument); last != 0 && price != 0 {
		start := min(at, max(m.moved[instrument], at-longest, m.h.From))
		m.tracker.Bar(instrument, start, last, max(last, price), min(last, price))
	}
	m.moved[instrument] = at
	m.tracker.Mark(at, instrument, price)
}

// nextSplit returns the split of an instrument that is booked soon after a time, or nil.
func (m *measurement) nextSplit(i market.Instrument, at market.Timestamp) *tradelog.Split {
	for n := 0; n < len(m.splits) && m.splits[n].Time-at < splitWithin; n++ {
		if m.splits[n].Instrument == i {
			return &m.splits[n]
		}
	}
	return nil
}

func ratioOf(s *tradelog.Split) float64 {
	return float64(max(1, s.NewShares)) / float64(max(1, s.OldShares))
}

// split books the next split. The last of an instrument's positions also adjusts its price.
func (m *measurement) split() {
	s := &m.splits[0]
	m.splits = m.splits[1:]
	n := m.index[s.Instrument]
	m.repriceAtLast(n)
	m.tracker.Split(n, m.holders[s.Key], s.Qty, market.Notional{})
	if next := m.nextSplit(s.Instrument, s.Time); next == nil || next.Key == s.Key || ratioOf(next) != ratioOf(s) {
		m.tracker.Adjust(n, ratioOf(s), 0, 0)
	}
}

func (m *measurement) fill(f *tradelog.Fill) {
	n, isFee := m.index[f.Instrument], f.Origin == tradelog.CoinFee
	in, t := &m.instruments[n], &m.trade
	*t = Trade{Fill: f, Symbol: in.Symbol, Currency: m.Currency, Reference: referenceOf(f)}
	if f.Origin != tradelog.Adjusted { // its price may be long past
		m.moveTo(f.Time, n, f.Price)
	}
	m.repriceAtLast(n)
	t.Effect = m.tracker.Fill(performance.Fill{
		Time: f.Time, Instrument: n, Strategy: m.holders[f.Key], Qty: f.Qty, Price: f.Price, Fee: f.Fee,
		InCoins: isFee, Uncounted: isFee,
	})
	_, last := m.tracker.Holding(n)
	m.tracker.Mark(f.Time, n, last) // the fill enters equity
	if f.Estimated() {
		m.Estimated++
	}
	if f.FeeEstimated {
		m.EstimatedFees++
	}
	if f.AssetFee != nil {
		m.addAssetFee(f)
	}
	if !isFee {
		m.addCause(in, t)
	}
	if m.each != nil {
		m.each(t)
	}
}

func (m *measurement) addAssetFee(f *tradelog.Fill) {
	n, found := slices.BinarySearchFunc(m.AssetFees, f.AssetFee.Asset, func(s AssetFees, asset string) int {
		return cmp.Compare(s.Asset, asset)
	})
	if !found {
		m.AssetFees = slices.Insert(m.AssetFees, n, AssetFees{Asset: f.AssetFee.Asset})
	}
	sum := &m.AssetFees[n]
	sum.Amount = m.must(sum.Amount.Add(f.AssetFee.Amount))
	sum.Fills++
	if f.FeeEstimated {
		sum.Estimated++
	}
}

// referenceOf returns the price that the decision for a fill expected, or 0.
func referenceOf(f *tradelog.Fill) market.Price {
	switch {
	case f.Origin != tradelog.Reported:
		return 0
	case f.Level != 0:
		return f.Level
	case f.Qty > 0:
		return f.Ask
	}
	return f.Bid
}

func (m *measurement) addCause(in *performance.Instrument, t *Trade) {
	c := m.causes[t.Cause]
	if c == nil {
		c = &Cause{Cause: t.Cause}
		m.causes[t.Cause] = c
	}
	c.Fills++
	c.Turnover = m.must(c.Turnover.Add(t.Value))
	if t.Reference == 0 {
		return
	}
	worth := func(p market.Price) market.Notional { return m.must(market.Worth(p, t.Qty, in.Multiplier, false)) }
	t.Slippage = m.convert(m.must(worth(t.Price).Sub(worth(t.Reference))), in)
	for _, s := range [...]*Slippage{&c.Slippage, &m.Slippage} {
		if s.Fills == 0 {
			s.Amount = new(market.Notional)
			s.Ratio = new(float64)
		}
		s.Fills++
		s.value += t.Value.Float()
		*s.Amount = m.must(s.Amount.Add(t.Slippage))
		if s.value > 0 {
			*s.Ratio = math.Round(s.Amount.Float()/s.value*1e9) / 1e9
		}
	}
}

// addBooks sums the PnL of the closing positions.
func (m *measurement) addBooks() {
	for _, p := range m.h.Closing {
		in := &m.instruments[m.index[p.Instrument]]
		realised := m.convert(m.must(p.Inventory.Realised(in.Multiplier)), in)
		unrealised := m.convert(m.must(p.Inventory.Unrealised(p.Price, in.Multiplier)), in)
		m.Realised = m.must(m.Realised.Add(realised))
		m.Unrealised = m.must(m.Unrealised.Add(unrealised))
	}
}

func (m *measurement) ended(trip performance.Trip) {
	if len(m.Closed) == 2*keptTrips {
		m.Closed = slices.Delete(m.Closed, 0, keptTrips)
	}
	m.Closed = append(m.Closed, trip)
}

func (m *measurement) convert(n market.Notional, in *performance.Instrument) market.Notional {
	if in.Rate == market.One {
		return n
	}
	return m.must(n.Share(market.Qty(in.Rate), market.Qty(market.One), false))
}

func (m *measurement) must(n market.Notional, err error) market.Notional {
	m.err = cmp.Or(m.err, err)
	return n
}
