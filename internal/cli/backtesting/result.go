package backtesting

import (
	"slices"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/backtest/performance"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
)

// result is the JSON output of one backtest.
type result struct {
	Schema   string `json:"schema"`
	Strategy string `json:"strategy"`
	Params   string `json:"params"`
	performance.Figures
	Currency *string `json:"currency"` // known only from a config file

	Intents    uint64            `json:"intents"`
	Orders     uint64            `json:"orders"`
	Refused    map[string]uint64 `json:"refused"`
	Rejected   map[string]uint64 `json:"rejected"`
	Repeated   uint64            `json:"repeated"` // requests whose idempotency key was already used
	Lapsed     map[string]uint64 `json:"lapsed"`
	Unfilled   uint64            `json:"unfilled"`
	OpenOrders uint64            `json:"open_orders"`
	Replaces   uint64            `json:"replaces"`
	Cancels    uint64            `json:"cancels"`
	NoTrades   *string           `json:"no_trades"` // the cause, if there are no fills
	looseEnds

	performance.Breakdown
	performance.Profile
	Benchmark *benchmarkResult           `json:"benchmark"`
	Symbols   []performance.Symbol       `json:"symbols"`
	Actions   []action                   `json:"actions,omitempty"`
	Calls     []backtest.CallSummary     `json:"calls,omitempty"`
	Failures  []backtest.StrategyFailure `json:"failures"`
	Warnings  []string                   `json:"warnings"`
	Notices   []string                   `json:"notices"`
	Outside   int64                      `json:"rows_outside_sessions"`
	Data      dataSummary                `json:"data"`
	Costs     costs                      `json:"costs"`

	lacksCash    bool // it is the cause in NoTrades
	contracts    []market.Contract
	curves       performance.Curves
	days         []performance.Day
	equity, held performance.Daily
	folds        []*fold // of a walk-forward test
}

// dataSummary describes the part of the data that was traded.
type dataSummary struct {
	Format  string           `json:"format"`
	Kind    string           `json:"kind"`
	Rows    int64            `json:"rows"`
	Symbols int              `json:"symbols"`
	Start   market.Timestamp `json:"start"`
	End     market.Timestamp `json:"end"`
}

// costs holds the fees of the first venue, and of each venue if there are several.
type costs struct {
	fees
	Slippage market.Rate   `json:"slippage"`
	Latency  time.Duration `json:"latency_ns"`
	Venues   []venueFees   `json:"venues,omitempty"`
}

type fees struct {
	MakerFee market.Rate `json:"maker_fee"`
	TakerFee market.Rate `json:"taker_fee"`

	FeePerUnit market.Notional `json:"fee_per_unit,omitzero"`
	MinFee     market.Notional `json:"min_fee,omitzero"`
	BySymbol   bool            `json:"fees_by_symbol,omitzero"` // some symbols have amounts of their own
	InCoins    bool            `json:"fees_in_coins,omitzero"`  // purchases pay from the quantity bought
}

type venueFees struct {
	Venue market.Venue `json:"venue"`
	fees
}

func costsOf(s *backtest.Settings) costs {
	inForce := func(configured config.VenueFees) fees {
		f := s.Fees(market.Fees(configured.Fees))
		return fees{f.Maker, f.Taker, f.PerUnit, f.Min, hasFeesBySymbol(s), s.FeesInCoins || configured.InCoins}
	}
	c := costs{fees: inForce(config.VenueFees{}), Slippage: s.Slippage, Latency: s.Latency}
	if s.Config == nil {
		return c
	}
	for _, v := range s.Config.Node.Venues {
		c.Venues = append(c.Venues, venueFees{v.Name, inForce(v.Fees)})
	}
	if c.fees = c.Venues[0].fees; len(c.Venues) == 1 {
		c.Venues = nil
	}
	return c
}

func newResult(j *job, params, currency string, run backtest.Result, figures performance.Result) *result {
	s, contracts := j.settings, withData(run)
	r := &result{
		Schema: "failshut.backtest/1", Strategy: j.strategy.name, Params: params,
		Intents: run.Intents, Orders: run.Orders, Repeated: run.Repeated, Unfilled: run.Unfilled, OpenOrders: run.Open,
		Replaces: run.Replaces, Cancels: run.Cancels, looseEnds: looseEndsOf(&run),
		Refused: counts(run.Refused), Rejected: counts(run.RejectedBy), Lapsed: counts(run.LapsedBy),
		Failures: append([]backtest.StrategyFailure{}, run.Failures...),
		Notices:  append(append([]string{}, j.data.Notices...), run.Notices...), Warnings: []string{},
		Data:      dataSummary{j.data.Format, string(j.data.Kind), run.Rows, len(contracts), run.Start, run.End},
		Costs:     costsOf(&s),
		contracts: contracts,
	}
	r.setFigures(figures)
	r.Outside, r.Calls, r.Strategies = run.OutsideSessions, run.Calls, j.withIdle(r.Strategies)
	r.Actions = actionsOf(run.Actions)
	if s.Config != nil && currency != "" {
		r.Currency = &currency
	}
	if r.Fills == 0 {
		r.NoTrades, r.lacksCash = new(whyNoTrades(j, run)), lacksCash(run)
		r.Warnings = append(r.Warnings, "No trades: "+*r.NoTrades+".")
	}
	r.Warnings = append(r.Warnings, slices.Concat(run.Warnings, orderWarnings(j, run), runWarnings(run), equityWarnings(j, r.Figures))...)
	r.Warnings = append(r.Warnings, looseEndWarnings(j, &r.looseEnds, run.Loose.OneSided)...)
	r.Notices = append(r.Notices, looseEndNotices(j, &r.looseEnds)...)
	return r
}

func (r *result) setFigures(f performance.Result) {
	r.Figures, r.Breakdown, r.Profile, r.Symbols = f.Figures, f.Breakdown, f.Equity.Profile(f.Held), f.Symbols
	r.curves, r.days, r.equity, r.held = f.Curves, f.Days, f.Equity, f.Held
}

// withData returns the contracts that have data. A config file can list others.
func withData(run backtest.Result) []market.Contract {
	return slices.DeleteFunc(slices.Clone(run.Contracts), func(c market.Contract) bool {
		_, found := slices.BinarySearchFunc(run.WithData, c.Instrument, market.Instrument.Compare)
		return !found
	})
}

// counts returns m, or an empty map for nil, which JSON would show as null.
func counts(m map[string]uint64) map[string]uint64 {
	if m == nil {
		return map[string]uint64{}
	}
	return m
}
