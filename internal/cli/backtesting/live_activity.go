package backtesting

import (
	"cmp"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/backtest/performance"
	"github.com/failshut/failshut/market"
)

// lapseRow sums the lapsed entries of one strategy and instrument that have one reason.
type lapseRow struct {
	Strategy   string            `json:"strategy"`
	Instrument market.Instrument `json:"instrument"`
	Reason     string            `json:"reason"`
	Count      uint64            `json:"count"`
	Last       market.Timestamp  `json:"last"`
}

// outageRow sums the times in which one account could not trade freely for one reason.
type outageRow struct {
	Account  market.Account   `json:"account"`
	Mode     string           `json:"mode"`
	Reason   string           `json:"reason"`
	Count    uint64           `json:"count"`
	Duration time.Duration    `json:"duration_ns"`
	Last     market.Timestamp `json:"last"` // when the last began
}

type gapRow struct {
	Account market.Account   `json:"account"`
	From    market.Timestamp `json:"from"`
	To      market.Timestamp `json:"to"`
	Reason  string           `json:"reason"`
}

// dayRow is a strategy's closing PnL of one day, in the currency of its instruments.
type dayRow struct {
	Date       performance.Date `json:"date"`
	Account    market.Account   `json:"account"`
	Strategy   string           `json:"strategy"`
	Currency   string           `json:"currency"`
	Realised   market.Notional  `json:"realised"`
	Fees       market.Notional  `json:"fees"`
	Unrealised market.Notional  `json:"unrealised"`
	PnL        market.Notional  `json:"pnl"`
	Estimated  bool             `json:"estimated"` // PnL contains an estimate

	FeesEstimated bool `json:"fees_estimated"`
}

// addActivity sums the lapses and outages, largest first, and lists the gaps and days.
func (l *live) addActivity() {
	h := l.history
	l.Lapsed = map[string]uint64{}
	var lapses sums[lapseRow]
	for _, x := range h.Lapses {
		row := lapses.of(lapseRow{Strategy: x.Strategy, Instrument: x.Instrument, Reason: x.Reason})
		row.Count += x.Count
		row.Last = x.Time
		l.Lapsed[x.Reason] += x.Count
	}
	l.Lapses = lapses.sorted(func(a, b lapseRow) int { return cmp.Compare(b.Count, a.Count) })

	var outages sums[outageRow]
	var covered market.Timestamp
	for _, x := range h.Outages {
		row := outages.of(outageRow{Account: x.Account, Mode: x.Mode, Reason: x.Reason})
		row.Count++
		row.Duration += time.Duration(x.To - x.From)
		row.Last = x.From
		l.NotTrading += time.Duration(max(0, x.To-max(x.From, covered)))
		covered = max(covered, x.To)
	}
	l.Outages = outages.sorted(func(a, b outageRow) int { return cmp.Compare(b.Duration, a.Duration) })

	l.Gaps = []gapRow{}
	for _, g := range h.Gaps {
		l.Gaps = append(l.Gaps, gapRow(g))
	}
	l.addDays()
}

// addDays lists the days, and marks those with an estimated fee.
func (l *live) addDays() {
	h := l.history
	type rowKey struct {
		date               performance.Date
		account            market.Account
		strategy, currency string
	}
	estimatedFee := map[rowKey]bool{}
	latest := h.From // a fill that was booked after a later one counts on that one's day
	for i := range h.Fills {
		f := &h.Fills[i]
		latest = max(latest, f.Time)
		if f.FeeEstimated {
			date, _ := l.job.dayOf(latest)
			estimatedFee[rowKey{date, f.Account, f.Strategy, h.Contracts[f.Instrument].Currency}] = true
		}
	}
	l.Days = []dayRow{}
	for _, d := range h.Days {
		date, _ := l.job.dayOf(d.Start)
		fees := estimatedFee[rowKey{date, d.Account, d.Strategy, d.Currency}]
		l.Days = append(l.Days, dayRow{
			Date: date, Account: d.Account, Strategy: d.Strategy, Currency: d.Currency,
			Realised: d.Realised, Fees: d.Fees, Unrealised: d.Unrealised, PnL: d.PnL,
			Estimated: d.Estimated || fees, FeesEstimated: fees,
		})
	}
}

// sums holds rows that are found by their first value.
type sums[R comparable] struct {
	index map[R]int
	rows  []R
}

func (s *sums[R]) of(first R) *R {
	if s.index == nil {
		s.index = map[R]int{}
	}
	n, found := s.index[first]
	if !found {
		n = len(s.rows)
		s.index[first] = n
		s.rows = append(s.rows, first)
	}
	return &s.rows[n]
}

func (s *sums[R]) sorted(compare func(a, b R) int) []R {
	slices.SortStableFunc(s.rows, compare)
	return append([]R{}, s.rows...)
}
