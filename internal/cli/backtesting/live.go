package backtesting

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/backtest/performance"
	"github.com/failshut/failshut/internal/cli/report"
	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/tradereport"
	"github.com/failshut/failshut/internal/util/safetext"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// LiveOptions describes a report on a period of live trading.
type LiveOptions struct {
	Account, Strategy          string          // each may be empty
	Cash                       market.Notional // starting equity; zero takes the node's estimate
	Report, Trades, EquityFile string          // output files; may be empty
	PeriodsPerYear             string
	Zone                       *time.Location // of the output; nil takes that of the firm's trading day

	Fetch func() (*api.History, error)
}

// liveResult is the JSON output of a live report. It has the fields of a backtest's that apply.
type liveResult struct {
	Schema   string           `json:"schema"`
	Node     string           `json:"node"`
	Account  string           `json:"account"`
	Strategy string           `json:"strategy"`
	From     market.Timestamp `json:"from"`
	Until    market.Timestamp `json:"until"`
	Zone     string           `json:"zone"`
	Complete bool             `json:"complete"` // there are no gaps
	performance.Figures
	Currency   *string `json:"currency"`
	CashSource string  `json:"cash_source"` // flag, accounts or default

	EstimatedFees uint64                  `json:"fills_with_estimated_fee"`
	AssetFees     []tradereport.AssetFees `json:"asset_fees"`

	Realised   market.Notional      `json:"realised"`
	Unrealised market.Notional      `json:"unrealised"`
	Estimated  uint64               `json:"estimated_fills"`
	Slippage   tradereport.Slippage `json:"slippage"`
	Causes     []tradereport.Cause  `json:"causes"`
	Lapsed     map[string]uint64    `json:"lapsed"`
	Lapses     []lapseRow           `json:"lapses"`
	NotTrading time.Duration        `json:"not_trading_ns"` // in which any account was restricted
	Outages    []outageRow          `json:"outages"`
	Gaps       []gapRow             `json:"gaps"`
	Days       []dayRow             `json:"days"`

	performance.Breakdown
	performance.Profile
	Symbols  []performance.Symbol `json:"symbols"`
	Warnings []string             `json:"warnings"`
	Notices  []string             `json:"notices"`
}

// The values of liveResult.CashSource.
const (
	cashFromFlag     = "flag"
	cashFromAccounts = "accounts"
	cashByDefault    = "default"
)

// live is a report in the making. Its job and result serve the backtest's figures, tables and charts.
type live struct {
	liveResult
	job     *job
	history *tradelog.History
	shared  *result
}

// Live fetches a period's history and writes the backtest's outputs for it. complete is false if the
// history has gaps. The output files are replaced only if it succeeds.
func Live(o LiveOptions) (out Outcome, complete bool, err error) {
	j := &job{files: pendingFiles{private: true}} // like the data directory that they describe
	defer j.files.discard()
	if j.page, err = j.files.create("--report", o.Report); err != nil {
		return out, false, err
	}
	if j.trades, err = j.files.create("--trades", o.Trades); err != nil {
		return out, false, err
	}
	if err = j.setAnalysis(Analysis{EquityFile: o.EquityFile, PeriodsPerYear: o.PeriodsPerYear}); err != nil {
		return out, false, err
	}
	a, err := o.Fetch()
	if err != nil {
		return out, false, err
	}
	l, err := newLive(j, o, a)
	if err != nil {
		return out, false, fmt.Errorf("read the node's response: %w", err)
	}
	if err := l.measure(a); err != nil {
		return out, false, err
	}
	if err := l.save(); err != nil {
		return out, false, err
	}
	return Outcome{JSON: &l.liveResult, Text: l.text(), Warnings: l.Warnings}, l.Complete, nil
}

func newLive(j *job, o LiveOptions, a *api.History) (*live, error) {
	h, err := tradelog.Unpack(a.Packed)
	if err != nil {
		return nil, err
	}
	zone := o.Zone
	if zone == nil {
		if zone, err = time.LoadLocation(a.Zone); err != nil {
			return nil, err
		}
	}
	j.data = &backtest.Data{Zone: zone}
	if j.firmDays, err = datesOf(a.Days); err != nil {
		return nil, err
	}
	l := &live{job: j, history: h, liveResult: liveResult{
		Schema: "failshut.report/1", Node: a.Node, Account: o.Account, Strategy: o.Strategy, From: h.From, Until: h.To,
		Zone: zone.String(), Complete: len(h.Gaps) == 0,
	}}
	switch {
	case !o.Cash.IsZero():
		j.cash = o.Cash
		l.CashSource = cashFromFlag
	case a.Equity != nil && a.Equity.Sign() > 0:
		j.cash = *a.Equity
		l.CashSource = cashFromAccounts
	default:
		j.cash, err = ParseCash("")
		l.CashSource = cashByDefault
	}
	return l, err
}

// datesOf returns the function that finds a time's day among days. Later times belong to the last.
func datesOf(days []api.TradingDay) (performance.Days, error) {
	if len(days) == 0 {
		return nil, errors.New("it has no trading days")
	}
	dates := make([]performance.Date, len(days))
	for n, d := range days {
		t, err := time.Parse(time.DateOnly, d.Date)
		if err != nil {
			return nil, err
		}
		dates[n] = performance.DateOf(t)
	}
	return func(at market.Timestamp) (performance.Date, market.Timestamp) {
		n := sort.Search(len(days)-1, func(n int) bool { return days[n].End > at })
		return dates[n], days[n].End - 1
	}, nil
}

// measure computes the result and writes the trades file.
func (l *live) measure(a *api.History) error {
	j, h := l.job, l.history
	o := tradereport.Options{Tracking: j.tracking(), Currencies: risk.Currencies{Base: a.Base, Rates: a.Rates}, Days: a.Days}
	o.Tracking.Curves = j.page != nil
	var trades *liveTrades
	if j.trades != nil {
		trades = newLiveTrades(csv.NewWriter(j.trades), j.zone(), h)
		o.Each = trades.write
	}
	m, err := tradereport.Measure(h, o)
	if err != nil {
		return err
	}
	if trades != nil {
		if err := trades.flush(); err != nil {
			return fmt.Errorf("write --trades: %w", err)
		}
	}
	r := &result{Data: dataSummary{Symbols: len(h.Contracts), Start: h.From, End: h.To}}
	r.setFigures(m.Result)
	if m.Currency != "" {
		r.Currency = &m.Currency
	}
	l.shared = r
	l.Figures, l.Breakdown, l.Profile, l.Symbols, l.Currency = r.Figures, r.Breakdown, r.Profile, r.Symbols, r.Currency
	l.Realised, l.Unrealised, l.Estimated, l.Slippage = m.Realised, m.Unrealised, m.Estimated, m.Slippage
	l.EstimatedFees = m.EstimatedFees
	l.AssetFees = m.AssetFees
	l.Causes = append([]tradereport.Cause{}, m.Causes...)
	l.addActivity()
	l.addWarnings(a)
	return nil
}

func (l *live) save() error {
	j := l.job
	if j.equity != nil {
		var note string
		if l.CashSource == cashByDefault {
			note = "assumes a starting equity of " + j.cash.String() + "; set the real one with --cash"
		}
		if err := writeEquity(j.equity, l.shared.days, note); err != nil {
			return err
		}
	}
	if j.page != nil {
		if err := report.Backtest(j.page, l.page()); err != nil {
			return err
		}
	}
	return j.files.commit()
}

// addWarnings says what is missing or estimated.
func (l *live) addWarnings(a *api.History) {
	j, h := l.job, l.history
	l.Warnings, l.Notices = []string{}, []string{}
	warn := func(format string, args ...any) { l.Warnings = append(l.Warnings, fmt.Sprintf(format, args...)) }
	note := func(format string, args ...any) { l.Notices = append(l.Notices, fmt.Sprintf(format, args...)) }
	for _, g := range h.Gaps[:min(len(h.Gaps), maxTextRows)] {
		warn("Gap: fills of account %s may be missing from %s to %s: %s.", g.Account, j.formatTime(g.From), j.formatTime(g.To), g.Reason)
	}
	if more := len(h.Gaps) - maxTextRows; more > 0 {
		warn("%s more; --output json lists all.", plural(more, "gap"))
	}
	if l.Estimated > 0 {
		warn("Estimates: the venue did not confirm the price and time of %s; the column origin of --trades marks them.",
			plural(l.Estimated, "fill"))
	} else if l.Complete && slices.ContainsFunc(h.Days, func(d tradelog.Day) bool { return d.Estimated }) {
		warn("Estimates: on some days, an open position had no recorded price and kept an earlier one.")
	}
	if l.Fills == 0 && l.Complete {
		warn("No trades in this period.")
	}
	if l.CashSource == cashByDefault {
		warn("Equity and returns are based on an assumed starting equity of %s, because the real one is unknown (%s); "+
			"set it with --cash.", formatMoney(j.cash), cmp.Or(a.EquityUnknown, "the node gave none"))
	}
	for _, p := range h.Closing {
		if h.Contracts[p.Instrument].Currency == "" {
			warn("Estimates: %s was not configured, so its multiplier and currency rate count as 1.", p.Instrument)
		}
	}
	unconfirmed := l.EstimatedFees
	for _, f := range l.AssetFees {
		unconfirmed -= f.Estimated
		if f.Estimated > 0 {
			note("Estimates: the venue charged %s %s in fees for %s. The node had no price for that asset, so fees and "+
				"net PnL have the estimate from venues[].fees for %s; the columns fee_amount and fee_asset of --trades "+
				"list the charges.", f.Amount, safetext.Line(f.Asset), plural(f.Fills, "fill"), plural(f.Estimated, "fill"))
		}
	}
	if unconfirmed > 0 {
		note("Estimates: the venue did not confirm the fee of %s, so fees and net PnL may differ from its statement; "+
			"the column note of --trades marks them.", plural(unconfirmed, "fill"))
	}
	for _, why := range h.Unreachable {
		note("A member did not supply its history: %s.", why)
	}
	if len(h.Opening) > 0 {
		note("The period starts with %s. Net PnL counts from the price at the start, and round trips and realised PnL "+
			"from the average cost.", plural(len(h.Opening), "open position"))
	}
	l.noteOldPrices("start", h.From)
	if h.To > h.From {
		l.noteOldPrices("end", h.To)
	}
	if l.isSampled() {
		note("Drawdowns and the equity curve are measured at fills and at a price sample every 15 minutes. " +
			"A position was open between those, so the real drawdown may be larger.")
	}
}

// isSampled reports whether a position was open during the period.
func (l *live) isSampled() bool { return len(l.history.Closing) > 0 && l.Until > l.From }

// noteOldPrices names the old prices at which a limit of the period values open positions.
func (l *live) noteOldPrices(name string, limit market.Timestamp) {
	var prices []string
	for _, p := range l.history.PriceTimes {
		if p.Limit != limit {
			continue
		}
		price := "its average cost"
		if p.Priced != 0 {
			price = "its price of " + l.job.formatTime(p.Priced)
		}
		prices = append(prices, string(p.Instrument.Symbol())+" at "+price)
	}
	if more := len(prices) - maxTextRows; more > 0 {
		prices = append(prices[:maxTextRows], plural(more, "more symbol")+" at old prices")
	}
	if len(prices) > 0 {
		l.Notices = append(l.Notices, fmt.Sprintf("Old prices: the %s of the period values %s. The history has no later "+
			"price before that limit, so PnL and equity may differ from what the node showed then.",
			name, strings.Join(prices, ", ")))
	}
}
