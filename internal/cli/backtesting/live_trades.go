package backtesting

import (
	"encoding/csv"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/ops/tradereport"
	"github.com/failshut/failshut/market"
)

// liveColumns follow tradeColumns. A cell is empty if its value is unknown.
var liveColumns = []string{"cause", "bid", "ask", "reference", "slippage", "currency", "exec", "origin", "note"}

// assetFeeColumns come last, and only if a fill has such a fee. Other files keep their released form.
var assetFeeColumns = []string{"fee_amount", "fee_asset"}

var originNames = map[tradelog.Origin]string{
	tradelog.Reported: "venue", tradelog.CoinFee: "coin_fee", tradelog.Adjusted: "adjustment",
	tradelog.Inferred: "estimate", tradelog.Bridged: "gap_estimate",
}

// liveTrades writes fills in the order of the books, with a row for each gap.
type liveTrades struct {
	csv   *csv.Writer
	zone  *time.Location
	gaps  []tradelog.Gap // not written yet
	cells []string
	width int // of a row
}

func newLiveTrades(w *csv.Writer, zone *time.Location, h *tradelog.History) *liveTrades {
	header := slices.Concat(tradeColumns, liveColumns)
	if slices.ContainsFunc(h.Fills, func(f tradelog.Fill) bool { return f.AssetFee != nil }) {
		header = append(header, assetFeeColumns...)
	}
	_ = w.Write(header) // flush returns the error
	return &liveTrades{csv: w, zone: zone, gaps: h.Gaps, width: len(header)}
}

func (w *liveTrades) format(t market.Timestamp) string {
	return t.Time().In(w.zone).Format(time.RFC3339Nano)
}

func (w *liveTrades) write(t *tradereport.Trade) {
	w.writeGaps(t.Time)
	side, qty := market.Buy, t.Qty
	if qty < 0 {
		side, qty = market.Sell, -qty
	}
	fee := t.Effect.Fee.String()
	var pnl, slippage, note, feeAmount, feeAsset string
	if t.EndsTrip {
		pnl = t.TripPnL.String()
	}
	if t.Reference != 0 {
		slippage = t.Slippage.String()
	}
	if t.Estimated() && t.Effect.Fee.IsZero() {
		fee = ""
	} else if t.FeeEstimated {
		note = "estimated fee"
	}
	if t.AssetFee != nil {
		feeAmount = t.AssetFee.Amount.String()
		feeAsset = textCell(t.AssetFee.Asset)
	}
	w.cells = append(w.cells[:0],
		w.format(t.Time), textCell(t.Symbol), side.String(), qty.String(), t.Price.String(), t.Value.String(), fee,
		t.Position.String(), pnl, textCell(t.Strategy), textCell(string(t.Account)), textCell(string(t.Order)), "",
		textCell(t.Cause), priceCell(t.Bid), priceCell(t.Ask), priceCell(t.Reference), slippage, textCell(t.Currency),
		textCell(t.Exec), originNames[t.Origin], note, feeAmount, feeAsset)
	_ = w.csv.Write(w.cells[:w.width]) // flush returns the error
}

func priceCell(p market.Price) string {
	if p == 0 {
		return ""
	}
	return p.String()
}

// writeGaps writes the gaps that have begun by a time.
func (w *liveTrades) writeGaps(through market.Timestamp) {
	for ; len(w.gaps) > 0 && w.gaps[0].From <= through; w.gaps = w.gaps[1:] {
		g := w.gaps[0]
		known := map[string]string{
			"time": w.format(g.From), "account": textCell(string(g.Account)), "origin": "gap",
			"note": textCell("fills may be missing until " + w.format(g.To) + ": " + g.Reason),
		}
		row := slices.Concat(tradeColumns, liveColumns, assetFeeColumns)[:w.width]
		for n, column := range row {
			row[n] = known[column]
		}
		_ = w.csv.Write(row) // flush returns the error
	}
}

func (w *liveTrades) flush() error {
	w.writeGaps(math.MaxInt64)
	w.csv.Flush()
	return w.csv.Error()
}
