package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/node/charts"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
)

// candlesService returns the candles that a member keeps for the charts of its strategies.
const candlesService = "candles"

// maxReportCandles is divided among the instruments of a report. It bounds a response to a few MB.
const maxReportCandles = 32_000

// candlesRequest is the request of candlesService.
type candlesRequest struct {
	From        market.Timestamp    `json:"from"`
	To          market.Timestamp    `json:"to"`
	Instruments []market.Instrument `json:"instruments"`
	Limit       int                 `json:"limit"` // of one instrument, whose latest candles are kept
}

// chartedPrices is an element of the response of candlesService.
type chartedPrices struct {
	Instrument market.Instrument `json:"instrument"`
	HasBars    bool              `json:"has_bars"` // otherwise the candles are samples of the quote
	Candles    []charts.Candle   `json:"candles"`
}

// bestPrices holds the preferred chart of each instrument.
type bestPrices map[market.Instrument]chartedPrices

// offer prefers bars to samples, and then more candles to fewer.
func (b bestPrices) offer(p chartedPrices) {
	best := b[p.Instrument]
	better := len(p.Candles) > len(best.Candles)
	if p.HasBars != best.HasBars {
		better = p.HasBars
	}
	if better && len(p.Candles) > 0 {
		b[p.Instrument] = p
	}
}

func (b bestPrices) sorted() []chartedPrices {
	return slices.SortedFunc(maps.Values(b), func(x, y chartedPrices) int { return x.Instrument.Compare(y.Instrument) })
}

// candlesOf asks the owners of the accounts of h for the candles of its period. An owner that does
// not answer, or runs an older release, supplies none.
func (svc *Service) candlesOf(ctx context.Context, h *tradelog.History) (all []tradelog.Candles) {
	owners := map[string]bool{}
	for _, p := range h.Closing {
		owners[cmp.Or(svc.ownerOf(p.Account), svc.self())] = true
	}
	q := candlesRequest{
		From: h.From, To: h.To, Instruments: slices.Collect(maps.Keys(h.Contracts)),
		Limit: maxReportCandles / max(1, len(h.Contracts)),
	}
	best := bestPrices{}
	ask := func(id string) control.Reply { return svc.askCandles(ctx, id, q) }
	for _, reply := range eachNode(slices.Sorted(maps.Keys(owners)), ask) {
		prices, _ := answerOf[[]chartedPrices](reply) // the report then draws its fills and samples
		for _, p := range prices {
			best.offer(p)
		}
	}
	for _, p := range best.sorted() {
		all = append(all, tradelog.Candles{Instrument: p.Instrument, List: exactCandles(p.Candles)})
	}
	return all
}

func (svc *Service) askCandles(ctx context.Context, id string, q candlesRequest) control.Reply {
	if id == svc.self() {
		return control.Reply{Answer: svc.ownCandles(q)}
	}
	ctx, cancel := context.WithTimeout(ctx, queryWait)
	defer cancel()
	request, _ := json.Marshal(q) // times and strings
	response, err := svc.call(ctx, id, candlesService, request)
	var prices []chartedPrices
	if err == nil {
		err = json.Unmarshal(response, &prices)
	}
	return control.Reply{Answer: prices, Err: err}
}

func (svc *Service) serveCandles(_ context.Context, _ string, request []byte) []byte {
	var q candlesRequest
	if err := json.Unmarshal(request, &q); err != nil {
		return nil
	}
	b, _ := json.Marshal(svc.ownCandles(q)) // times and finite numbers
	return b
}

// ownCandles returns the candles that lie within the period, from any strategy of this member.
func (svc *Service) ownCandles(q candlesRequest) []chartedPrices {
	best := bestPrices{}
	for _, s := range svc.n.Plan().Strategies {
		store := svc.n.Charts(s.Name)
		if store == nil {
			continue
		}
		for _, i := range q.Instruments {
			candles, barLength := store.Prices(i)
			candles = slices.DeleteFunc(candles, func(c charts.Candle) bool { return c.Start < q.From || c.End > q.To })
			// A daily bar in a period of hours leaves only the one candle of samples that follows it.
			hasBars := barLength > 0 && len(candles) > 1
			best.offer(chartedPrices{i, hasBars, candles[max(0, len(candles)-max(0, q.Limit)):]})
		}
	}
	return best.sorted()
}

func exactCandles(candles []charts.Candle) []tradelog.Candle {
	price := func(f float64) market.Price {
		p, _ := market.PriceFromFloat(f) // it was a Price
		return p
	}
	exact := make([]tradelog.Candle, len(candles))
	for n, c := range candles {
		exact[n] = tradelog.Candle{
			Start: c.Start, End: c.End, Open: price(c.Open), High: price(c.High), Low: price(c.Low), Close: price(c.Close),
		}
	}
	return exact
}
