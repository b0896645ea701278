package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/performance"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// backtestResult is the JSON output of one backtest.
type backtestResult struct {
	Schema   string `json:"schema"`
	Strategy string `json:"strategy"`
	Params   string `json:"params"`
	performance.Figures
	Currency *string `json:"currency"` // known only from a config file

	Intents    uint64            `json:"intents"`
	Orders     uint64            `json:"orders"`
	Refused    map[string]uint64 `json:"refused"`
	Rejected   map[string]uint64 `json:"rejected"`
	Lapsed     map[string]uint64 `json:"lapsed"`
	Unfilled   uint64            `json:"unfilled"`
	OpenOrders uint64            `json:"open_orders"`
	NoTrades   *string           `json:"no_trades"` // the cause, if there are no fills

	Symbols  []performance.Symbol       `json:"symbols"`
	Failures []backtest.StrategyFailure `json:"failures"`
	Warnings []string                   `json:"warnings"`
	Notices  []string                   `json:"notices"`
	Data     backtestData               `json:"data"`
	Costs    backtestCosts              `json:"costs"`

	contracts []market.Contract
	curves    performance.Curves
}

// backtestData describes the part of the data that was traded.
type backtestData struct {
	Format  string           `json:"format"`
	Kind    string           `json:"kind"`
	Rows    int64            `json:"rows"`
	Symbols int              `json:"symbols"`
	Start   market.Timestamp `json:"start"`
	End     market.Timestamp `json:"end"`
}

type backtestCosts struct {
	MakerFee market.Rate   `json:"maker_fee"`
	TakerFee market.Rate   `json:"taker_fee"`
	Slippage market.Rate   `json:"slippage"`
	Latency  time.Duration `json:"latency_ns"`
}

func newBacktestResult(job *backtestJob, params, currency string, run backtest.Result, figures performance.Result) *backtestResult {
	s := job.settings
	r := &backtestResult{
		Schema: "failshut.backtest/1", Strategy: job.strategy.name, Params: params, Figures: figures.Figures,
		Intents: run.Intents, Orders: run.Orders, Unfilled: run.Unfilled, OpenOrders: run.Open,
		Refused: counts(run.Refused), Rejected: counts(run.RejectedBy), Lapsed: counts(run.LapsedBy),
		Symbols: figures.Symbols, Failures: append([]backtest.StrategyFailure{}, run.Failures...),
		Notices: append(append([]string{}, job.data.Notices...), run.Notices...), Warnings: []string{},
		Data:      backtestData{job.data.Format, string(job.data.Kind), run.Rows, len(run.Contracts), run.Start, run.End},
		Costs:     backtestCosts{s.Fees.Maker, s.Fees.Taker, s.Slippage, s.Latency},
		contracts: run.Contracts, curves: figures.Curves,
	}
	if s.Config != nil && currency != "" {
		r.Currency = &currency
	}
	if r.Fills == 0 {
		r.NoTrades = new(whyNoTrades(job, run))
		r.Warnings = append(r.Warnings, "No trades: "+*r.NoTrades+".")
	}
	r.Warnings = append(r.Warnings, slices.Concat(orderWarnings(job, run), runWarnings(run), equityWarnings(job, r.Figures))...)
	return r
}

// counts returns m, or an empty map for nil, which JSON would show as null.
func counts(m map[string]uint64) map[string]uint64 {
	if m == nil {
		return map[string]uint64{}
	}
	return m
}

func total(m map[string]uint64) (sum uint64) {
	for _, n := range m {
		sum += n
	}
	return sum
}

// byCount returns the keys of m, the most frequent first.
func byCount(m map[string]uint64) []string {
	return slices.SortedFunc(maps.Keys(m), func(a, b string) int { return cmp.Or(cmp.Compare(m[b], m[a]), cmp.Compare(a, b)) })
}

// whyNoTrades returns the most likely cause of a run without fills.
func whyNoTrades(job *backtestJob, run backtest.Result) string {
	switch report := job.data.Report; {
	case report != nil && report.NeverLive():
		return neverLiveWarning
	case len(run.Deaf) > 0 && run.Intents == 0:
		return missingHandler(job, run)
	case run.Orders > 0:
		return fmt.Sprintf("the venue accepted %s, but %s cancelled or expired and %s still open when the data ended",
			plural(run.Orders, "order"), wasOrWere(run.Unfilled), wasOrWere(run.Open))
	case len(run.Refused) > 0:
		return "no order passed the pre-trade checks (" + strings.Join(byCount(run.Refused), ", ") + ")"
	case len(run.RejectedBy) > 0:
		return "the venue rejected every order (" + strings.Join(byCount(run.RejectedBy), ", ") + ")"
	case len(run.Failures) > 0:
		return "the strategy failed before it placed an order"
	case len(run.LapsedBy) > 0:
		return "the strategy's targets expired before an order could be sent (" + strings.Join(byCount(run.LapsedBy), ", ") + ")"
	case run.Remainders > 0:
		return "the strategy's target positions are smaller than one lot"
	case run.Intents > 0:
		return "the data ended before the strategy's orders reached the venue"
	}
	return fmt.Sprintf("the strategy requested no orders in %s; check that its parameters and warm-up period fit the data",
		describeRows(run.Rows, string(job.data.Kind)))
}

func missingHandler(job *backtestJob, run backtest.Result) string {
	kind := string(job.data.Kind)
	need := cmp.Or(map[string]string{"bars": "OnBar", "trades": "OnTrade or OnBar", "quotes": "OnQuote"}[kind], "market data")
	return fmt.Sprintf("the data holds %s, and strategy %s has no %s handler", kind, strings.Join(run.Deaf, ", "), need)
}

func wasOrWere(n uint64) string {
	if n == 1 {
		return "1 was"
	}
	return formatCount(n) + " were"
}

// refusalHints explains the refusals that are common in backtests.
var refusalHints = map[string]string{
	string(risk.CodeTick):       "the price is not a multiple of the tick",
	string(risk.CodeLot):        "the quantity is not a multiple of the lot, or is outside the instrument's range",
	string(risk.CodeStalePrice): "there was no current price",
	string(risk.CodePhase):      "the trading status does not allow the order type",
	string(risk.CodeShut):       "trading was stopped",
	string(risk.CodeReduceOnly): "only orders that reduce a position were allowed",
	string(risk.CodeSelfTrade):  "the order could have matched another order of the account",
	string(risk.CodeNoLocate):   "short sales are not allowed",
	string(risk.CodeCollar):     "the price is too far from the market",
	string(risk.CodeOrderQty):   "the quantity is above max_order_qty",
	string(risk.CodeLongLimit):  "the position could exceed max_long_qty",
	string(risk.CodeShortLimit): "the position could exceed max_short_qty",
	strategy.ReasonBadIntent:    "the order is incomplete or invalid",
	backtest.ReasonCash:         "raise --cash, trade less, or allow leverage with --borrow",
}

// orderWarnings lists, by reason, the requests that did not become orders.
func orderWarnings(job *backtestJob, run backtest.Result) (out []string) {
	for _, group := range []struct {
		noun, verb string
		reasons    map[string]uint64
	}{
		{"order", "refused", run.Refused},
		{"order", "rejected by the venue", run.RejectedBy},
		{"target", "expired while blocked", run.LapsedBy},
	} {
		for _, reason := range byCount(group.reasons) {
			text := fmt.Sprintf("%s %s: %s", plural(group.reasons[reason], group.noun), group.verb, reason)
			if why := cmp.Or(run.Details[reason], refusalHints[reason]); why != "" {
				text += " (" + why + ")"
			}
			out = append(out, text+".")
		}
	}
	if run.Remainders > 0 {
		fix := "--lot"
		if job.settings.Config != nil {
			fix = "the instrument's lot in the config file"
		}
		out = append(out, fmt.Sprintf("%s missed by less than one lot; check the quantity and %s.", plural(run.Remainders, "target"), fix))
	}
	if len(run.Deaf) > 0 && run.Intents > 0 {
		out = append(out, "Not every strategy saw prices: "+missingHandler(job, run)+".")
	}
	return out
}

func runWarnings(run backtest.Result) (out []string) {
	for _, t := range run.Trips {
		out = append(out, fmt.Sprintf("A kill switch set %s to %s at %s (%s) and stayed active to the end.",
			t.Scope, t.Mode, formatTime(t.Time.String()), t.Reason))
	}
	for _, f := range run.Failures {
		out = append(out, fmt.Sprintf("Strategy %s failed %s, first at %s: %s", f.Strategy, plural(f.Count, "time"), formatTime(f.FirstTime), f.FirstError))
	}
	return out
}

func equityWarnings(job *backtestJob, f performance.Figures) []string {
	switch {
	case f.MaxLeverage == nil:
		return []string{"Equity fell to zero or below. A real account would have been closed out."}
	case *f.MaxLeverage > 1 && job.settings.Cash.IsZero():
		return []string{fmt.Sprintf("Positions reached %.2f times equity. The result includes no cost of borrowing.", *f.MaxLeverage)}
	}
	return nil
}
