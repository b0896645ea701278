package nodeplan

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
)

// warmupSource says where the warm-up data was read from.
type warmupSource struct {
	files      []string
	options    history.Options
	hasActions bool
}

// prepareWarmupFor records the backtest that follows the warm-up data. The files of a node file were
// read without knowledge of it, so they are read again if there are splits or dividends.
func (s *StrategyPlan) prepareWarmupFor(ctx context.Context, o BarOptions) error {
	b := &s.Bars
	b.next = o
	matters := b.source.hasActions || o.History.Adjusted || o.Data != nil && len(o.Data.Actions) > 0
	if len(o.Warmup) > 0 || b.source.files == nil || !matters {
		return nil
	}
	options := b.source.options
	options.Actions, options.Adjusted = o.History.Actions, o.History.Adjusted
	options.AcceptJumps = o.History.AcceptJumps
	options.PriceBasis = cmp.Or(options.PriceBasis, o.History.PriceBasis)
	options.DividendBasis = cmp.Or(options.DividendBasis, o.History.DividendBasis)
	return s.readWarmup(ctx, b.source.files, options)
}

// adjustWarmup converts the warm-up data for the splits and dividends that precede trading, and
// sets Bars.WarmupActions. warmup describes its files. A backtest plays the later actions itself.
func (s *StrategyPlan) adjustWarmup(warmup *history.Summary) {
	b, o, instruments := &s.Bars, &s.Bars.next, s.bySymbol()
	starts := map[market.Symbol]market.Timestamp{}
	if o.Data != nil {
		for _, y := range o.Data.Symbols {
			starts[y.Symbol] = y.Start
		}
	}
	b.WarmupActions = nil
	for _, a := range warmup.Actions {
		start, known := starts[a.Symbol]
		if !known {
			start = o.Start
		}
		if a.Instrument = instruments[a.Symbol]; a.Instrument.Valid() && a.Time != 0 && (start == 0 || a.Start <= start) {
			b.WarmupActions = append(b.WarmupActions, a)
		}
	}
	if o.Data != nil {
		b.addActionsBeforeData(warmup, o.Data, instruments)
	} else {
		b.noteDoubtfulActions()
	}
	b.applyWarmupActions()
}

// noteDoubtfulActions names the first action that the prices contradict or leave in doubt. A backtest
// on history files reports them itself.
func (b *Bars) noteDoubtfulActions() {
	keys := strings.NewReplacer("--price-basis", "warmup_price_basis", "--dividend-basis", "warmup_dividend_basis")
	for _, a := range b.WarmupActions {
		if a.Doubt != "" || a.Status == history.ActionConflict {
			b.Notices = append(b.Notices, fmt.Sprintf("the split or dividend at %s is in doubt: %s", a.Place, keys.Replace(cmp.Or(a.Doubt, a.Note))))
			return
		}
	}
}

// addActionsBeforeData adds the actions between the last warm-up price of a symbol and the first of
// the data, which neither set of files could compare with prices.
func (b *Bars) addActionsBeforeData(warmup, data *history.Summary, instruments map[market.Symbol]market.Instrument) {
	closes := map[market.Instrument]market.Price{}
	for _, e := range b.Warmup {
		if i, _, price := summarize(e); price > 0 {
			closes[i] = price
		}
	}
	for _, a := range data.Actions {
		a.Instrument = instruments[a.Symbol]
		n := slices.IndexFunc(warmup.Symbols, func(y history.Series) bool { return y.Symbol == a.Symbol })
		if a.Status != history.ActionBeforeData || n < 0 || closes[a.Instrument] == 0 {
			continue
		}
		if last := warmup.Symbols[n].Last.In(warmup.Symbols[n].Zone); a.Date.Format("20060102") <= last.Format("20060102") {
			continue
		}
		a.Close = closes[a.Instrument]
		adjusted := a.Price(a.Close)
		from := func(p market.Price) float64 { return math.Abs(math.Log(float64(a.Open) / float64(p))) }
		const smallSplit = 0.18 // of the logarithm of the ratio: an ordinary gap can hide it
		stated := b.source.options.PriceBasis == history.Raw && b.next.History.PriceBasis == history.Raw
		if a.Status = history.ActionApplies; !stated && a.IsSplit() && from(a.Close) < from(adjusted) && from(adjusted)-from(a.Close) > smallSplit/2 {
			a.Status = history.ActionInPrices
		} else {
			closes[a.Instrument] = adjusted
		}
		b.WarmupActions = append(b.WarmupActions, a)
	}
}

func (b *Bars) applyWarmupActions() {
	of := map[market.Instrument][]history.Action{}
	for _, a := range b.WarmupActions {
		if a.Status == history.ActionApplies {
			of[a.Instrument] = append(of[a.Instrument], a)
		}
	}
	if len(of) == 0 {
		return
	}
	for n, e := range b.Warmup {
		i, at, _ := summarize(e)
		for k := range of[i] {
			if a := &of[i][k]; at < a.Time {
				b.Warmup[n] = adjustEvent(b.Warmup[n], a.CorporateAction)
			}
		}
	}
}

// summarize returns the instrument of a warm-up event, its Row.Time and its last price.
func summarize(e feeds.Event) (market.Instrument, market.Timestamp, market.Price) {
	switch e := e.(type) {
	case feeds.Bar:
		return e.Instrument, e.End, e.Close
	case feeds.Trade:
		return e.Instrument, e.Recv, e.Price
	case feeds.Quote:
		return e.Instrument, e.Recv, e.Bid.Price
	default:
		return market.Instrument{}, 0, 0
	}
}

func adjustEvent(e feeds.Event, a market.CorporateAction) feeds.Event {
	size := func(q market.Qty) market.Qty {
		if q == feeds.SaturatedQty {
			return q
		}
		return a.Qty(q)
	}
	switch e := e.(type) {
	case feeds.Bar:
		e.Open, e.High, e.Low, e.Close, e.Volume = a.Price(e.Open), a.Price(e.High), a.Price(e.Low), a.Price(e.Close), size(e.Volume)
		return e
	case feeds.Trade:
		e.Price, e.Qty = a.Price(e.Price), size(e.Qty)
		return e
	case feeds.Quote:
		e.Bid, e.Ask = feeds.Level{Price: a.Price(e.Bid.Price), Qty: size(e.Bid.Qty)}, feeds.Level{Price: a.Price(e.Ask.Price), Qty: size(e.Ask.Qty)}
		return e
	default:
		return e
	}
}
