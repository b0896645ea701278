package notify

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/market"
)

// daySummary is the content of a daily summary. Its figures are those of `failshut report`.
type daySummary struct {
	Date      string           `json:"date"`
	From      market.Timestamp `json:"from"`
	Until     market.Timestamp `json:"until"`
	Complete  bool             `json:"complete"` // no fills may be missing
	Error     string           `json:"error"`    // why there are no figures
	Fills     int              `json:"fills"`
	PnL       []dayPnL         `json:"pnl"`
	Positions []dayPosition    `json:"positions"`
}

// dayPnL is a tradelog.Day.
type dayPnL struct {
	Account    market.Account  `json:"account"`
	Strategy   string          `json:"strategy"`
	Currency   string          `json:"currency"`
	Realised   market.Notional `json:"realised"`
	Fees       market.Notional `json:"fees"`
	Unrealised market.Notional `json:"unrealised"`
	PnL        market.Notional `json:"pnl"`
	Estimated  bool            `json:"estimated"`
}

// dayPosition is a position that is open at the end of a day.
type dayPosition struct {
	Account  market.Account `json:"account"`
	Strategy string         `json:"strategy"`
	Symbol   string         `json:"symbol"`
	Qty      market.Qty     `json:"qty"`
	Avg      market.Price   `json:"avg"`
	Mark     market.Price   `json:"mark"`
}

// fill takes the figures from the history of the day.
func (s *daySummary) fill(h *tradelog.History, aliases map[string]string) {
	s.Complete = len(h.Gaps) == 0
	for i := range h.Fills {
		if isTrade(&h.Fills[i]) {
			s.Fills++
		}
	}
	for _, d := range h.Days {
		s.PnL = append(s.PnL, dayPnL{
			Account: d.Account, Strategy: cmp.Or(aliases[d.Strategy], d.Strategy), Currency: d.Currency,
			Realised: d.Realised, Fees: d.Fees, Unrealised: d.Unrealised, PnL: d.PnL, Estimated: d.Estimated,
		})
	}
	for _, p := range h.Closing {
		if p.Inventory.Qty() == 0 {
			continue
		}
		avg, _ := p.Inventory.Average() // 0 after an overflow
		s.Positions = append(s.Positions, dayPosition{
			Account: p.Account, Strategy: cmp.Or(aliases[p.Strategy], p.Strategy), Symbol: p.Instrument.String(),
			Qty: p.Inventory.Qty(), Avg: avg, Mark: p.Price,
		})
	}
}

// message completes m. It counts the lines that do not fit.
func (s *daySummary) message(m message, missed uint64) *message {
	m.Since = s.From.Time().UTC()
	m.Summary = s
	m.Title = fmt.Sprintf("PnL of %s: %s", s.Date, s.total())
	m.addMissed(missed, "summaries")
	lines := s.lines()
	for len(lines) > 0 && m.addLine(lines[0]) {
		lines = lines[1:]
	}
	m.More = len(lines)
	return &m
}

// total returns the PnL in each currency.
func (s *daySummary) total() string {
	if s.Error != "" {
		return "unknown"
	}
	sums := map[string]market.Notional{}
	for _, d := range s.PnL {
		sum, err := sums[d.Currency].Add(d.PnL)
		if err != nil {
			return "unknown"
		}
		sums[d.Currency] = sum
	}
	var parts []string
	for _, currency := range slices.Sorted(maps.Keys(sums)) {
		parts = append(parts, amountText(sums[currency], currency))
	}
	return cmp.Or(shorten(strings.Join(parts, ", "), maxReason, unitsOf), "0")
}

func amountText(pnl market.Notional, currency string) string {
	return strings.TrimSpace(pnlText(pnl) + " " + shortName(currency))
}

func (s *daySummary) lines() []line {
	if s.Error != "" {
		return []line{{Name: "Error", Summary: "Cannot read the trade history: " + shorten(s.Error, maxReason, unitsOf)}}
	}
	lines := []line{{Name: "Totals", Summary: fmt.Sprintf("Fills: %d, open positions: %d", s.Fills, len(s.Positions))}}
	if !s.Complete {
		lines = append(lines, line{Name: "Gap", Summary: "Fills may be missing; see `failshut report --from " + s.Date + "`"})
	}
	for _, d := range s.PnL {
		lines = append(lines, line{Name: "PnL", Summary: d.text(), Account: string(d.Account)})
	}
	for _, p := range s.Positions {
		lines = append(lines, line{Name: "Position", Summary: p.text(), Account: string(p.Account)})
	}
	return lines
}

func (d dayPnL) text() string {
	notes := fmt.Sprintf("realised %s, fees %s", pnlText(d.Realised), moneyText(d.Fees))
	if d.Estimated {
		notes += ", estimated"
	}
	return fmt.Sprintf("%s: %s (%s)", holderText(d.Account, d.Strategy), amountText(d.PnL, d.Currency), notes)
}

func (p dayPosition) text() string {
	side, qty := "long", p.Qty
	if qty < 0 {
		side = "short"
		qty = -qty
	}
	return fmt.Sprintf("%s is %s %s %s at %s, last price %s",
		holderText(p.Account, p.Strategy), side, qty, shortName(p.Symbol), priceText(p.Avg), priceText(p.Mark))
}
