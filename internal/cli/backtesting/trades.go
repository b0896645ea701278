package backtesting

import (
	"cmp"
	"encoding/csv"
	"io"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/backtest/performance"
	"github.com/failshut/failshut/internal/util/safetext"
	"github.com/failshut/failshut/market"
)

var tradeColumns = []string{
	"time", "symbol", "side", "qty", "price", "value", "fee", "position", "round_trip_pnl", "strategy", "account", "order", "maker",
}

// tradesWriter streams fills as CSV, in time order.
type tradesWriter struct {
	csv   *csv.Writer
	zone  *time.Location
	zones map[market.Symbol]*time.Location // of the symbols that are not in zone

	// A fill is reported at the end of its bar, so it can precede others by up to lag.
	lag     market.Timestamp
	pending []tradeRow // in time order
}

type tradeRow struct {
	at    market.Timestamp
	cells []string
}

func newTradesWriter(w io.Writer, zone *time.Location, data *backtest.Data) *tradesWriter {
	t := &tradesWriter{csv: csv.NewWriter(w), zone: zone, zones: data.Zones(), lag: 2 * market.Timestamp(data.LongestBar())}
	t.row(tradeColumns...)
	return t
}

func (t *tradesWriter) row(cells ...string) {
	_ = t.csv.Write(cells) // flush returns the error
}

func (t *tradesWriter) write(symbol string, f backtest.Fill, e performance.Effect) {
	var pnl string
	if e.EndsTrip {
		pnl = e.TripPnL.String()
	}
	n := sort.Search(len(t.pending), func(n int) bool { return t.pending[n].at > f.Time })
	t.pending = slices.Insert(t.pending, n, tradeRow{f.Time, []string{
		f.Time.Time().In(cmp.Or(t.zones[f.Instrument.Symbol()], t.zone)).Format(time.RFC3339Nano), textCell(symbol), f.Side.String(),
		f.Qty.String(), f.Price.String(), e.Value.String(), e.Fee.String(), e.Position.String(), pnl,
		textCell(f.Strategy), textCell(string(f.Account)), textCell(string(f.Order)), strconv.FormatBool(f.Maker),
	}})
	t.release(f.Time - t.lag)
}

func (t *tradesWriter) release(through market.Timestamp) {
	for len(t.pending) > 0 && t.pending[0].at <= through {
		t.row(t.pending[0].cells...)
		t.pending = t.pending[1:]
	}
}

func (t *tradesWriter) flush() error {
	t.release(math.MaxInt64)
	t.csv.Flush()
	return t.csv.Error()
}

// textCell puts an apostrophe before text that a spreadsheet would evaluate as a formula. In many
// locales a semicolon also starts a cell.
func textCell(text string) string {
	if isPlain(text) {
		return text
	}
	parts := strings.Split(safetext.Line(text), ";")
	for n, part := range parts {
		if strings.IndexAny(strings.TrimLeft(part, ` "`), "=+-@") == 0 {
			parts[n] = "'" + part
		}
	}
	return strings.Join(parts, ";")
}

// isPlain reports whether text is printable ASCII in which no formula can start.
func isPlain(text string) bool {
	for n := range len(text) {
		if c := text[n]; c < ' ' || c > '~' || c == ';' || n == 0 && (c < '0' || c == '=' || c == '@') {
			return false
		}
	}
	return true
}
