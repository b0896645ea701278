package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/tradereport"
	"github.com/failshut/failshut/market"
)

// Bounds of a StrategyTrades.
const (
	maxChartFills = 5000
	maxGapsNamed  = 3
)

// StrategyTrades returns a strategy's closed trades, and its fills in one symbol. The strategy need
// not be configured any more. whole is false if fills may be missing.
func (svc *Service) StrategyTrades(
	ctx context.Context, q control.StrategyQuery,
) (a api.StrategyTrades, whole bool, err error) {
	from := market.Timestamp(svc.n.Now().Wall - int64(q.Period))
	end, err := svc.beginTradeQuery(ctx)
	if err != nil {
		return a, false, err
	}
	defer end()
	h, err := svc.queryTrades(ctx, tradelog.Query{From: from, Strategy: q.Strategy})
	if err != nil {
		return a, false, err
	}
	a = api.StrategyTrades{
		Schema: "failshut.strategy.trades/1", Strategy: q.Strategy, From: h.From, To: h.To, Symbols: []string{},
		Fills: []api.ChartFill{}, Closed: []api.ClosedTrade{}, Warnings: gapWarnings(h.Gaps),
	}
	a.Symbols = slices.AppendSeq(a.Symbols, maps.Keys(symbolsOf(slices.Collect(maps.Keys(h.Contracts)))))
	slices.Sort(a.Symbols)
	for i := range h.Fills {
		if f := &h.Fills[i]; f.Origin != tradelog.CoinFee && q.Symbol != "" && node.Names(q.Symbol, f.Instrument) {
			a.Fills = append(a.Fills, api.ChartFill{At: f.Time, Qty: f.Qty, Price: f.Price, Cause: f.Cause})
		}
	}
	a.OmittedFills = max(0, len(a.Fills)-maxChartFills)
	a.Fills = a.Fills[a.OmittedFills:]
	r, err := tradereport.Measure(h, tradereport.Options{Currencies: svc.n.Plan().Risk.Controls.Currencies})
	if err != nil { // the fills are still of use
		a.Warnings = append(a.Warnings, err.Error())
		return a, false, nil
	}
	a.Currency = r.Currency
	a.RoundTrips = r.RoundTrips
	for _, t := range slices.Backward(r.Closed) {
		a.Closed = append(a.Closed, api.ClosedTrade{
			Symbol: t.Symbol, Opened: t.Opened, Closed: t.Closed, Qty: t.Qty, Entry: t.Entry, Exit: t.Exit, PnL: t.PnL,
		})
	}
	if r.Estimated > 0 {
		a.Warnings = append(a.Warnings, fmt.Sprintf("fills with an estimated price: %d", r.Estimated))
	}
	if r.EstimatedFees > 0 {
		a.Warnings = append(a.Warnings,
			fmt.Sprintf("fills with an estimated fee, which the PnL includes: %d", r.EstimatedFees))
	}
	return a, len(h.Gaps) == 0, nil
}

func gapWarnings(gaps []tradelog.Gap) []string {
	out := []string{}
	for _, g := range gaps[:min(len(gaps), maxGapsNamed)] {
		out = append(out, fmt.Sprintf("fills of account %s may be missing from %.19s to %.19s: %s",
			g.Account, g.From, g.To, g.Reason))
	}
	if len(gaps) > maxGapsNamed {
		out = append(out, fmt.Sprintf("failshut report lists %d more gaps", len(gaps)-maxGapsNamed))
	}
	return out
}
