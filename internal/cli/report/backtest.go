package report

import (
	"io"
	"strconv"
)

// BacktestPage is the content of a backtest report. All its strings are plain text.
type BacktestPage struct {
	Kind            string // "backtest" if empty
	Title, Subtitle string
	Warnings        []string
	Figures         []Figure
	Charts          Charts
	ChartNote       string
	Tables          []Table
	Notices         []string
	Settings        []Figure
}

// Figure is a labelled value.
type Figure struct {
	Label, Value string
	Note         string
	Sign         int // a positive value is shown as good, and a negative one as bad
}

// Table is a list of records whose first column names the record.
type Table struct {
	Title   string
	Columns []string
	Rows    [][]string
	Note    string

	TextColumns int  // leading columns that are not numbers; the first never is
	Heat        bool // the cells are returns, shaded by size
}

// Charts is the data of web/src/backtest.ts. Times are the Unix seconds at which a clock in UTC shows
// the same as the run's clock.
type Charts struct {
	Equity    Line         `json:"equity"`
	Benchmark Series       `json:"benchmark"`
	Drawdown  Line         `json:"drawdown"` // in percent; never positive
	Sharpe    Line         `json:"sharpe"`   // of the last six months
	Returns   Histogram    `json:"returns"`  // of the days with a position
	Prices    []PriceChart `json:"prices"`
	Plots     []PlotChart  `json:"plots"`
	Folds     coordinates  `json:"folds"` // starts of the test windows of a walk-forward test
	Daily     bool         `json:"daily"` // the data has no time of day
}

// PriceChart holds the prices, positions and fills of one symbol.
type PriceChart struct {
	Symbol  string  `json:"symbol"`
	Candles Candles `json:"candles"`
	Buys    Line    `json:"buys"`
	Sells   Line    `json:"sells"`
	Splits  Line    `json:"splits"` // new shares for an old one
}

// Histogram counts values in bins. Bin n starts at (First+n)*Width.
type Histogram struct {
	First  float64 `json:"first"`
	Width  float64 `json:"width"`
	Counts []int   `json:"counts"`
}

// Candles holds one column for each field of a series of candles.
type Candles struct {
	Start coordinates `json:"start"`
	End   coordinates `json:"end"`
	Open  coordinates `json:"open"`
	High  coordinates `json:"high"`
	Low   coordinates `json:"low"`
	Close coordinates `json:"close"`
	Long  coordinates `json:"long"`  // the largest long position
	Short coordinates `json:"short"` // the largest short position; never positive
}

// PlotChart holds values that a strategy plotted.
type PlotChart struct {
	Title  string   `json:"title"`
	Series []Series `json:"series"`
}

// Series is a named line.
type Series struct {
	Name string `json:"name"`
	Line
}

// Line holds points in time order.
type Line struct {
	X coordinates `json:"x"`
	Y coordinates `json:"y"`
}

type coordinates []float64

// MarshalJSON keeps 13 significant digits, which is a millisecond in a Unix time.
func (c coordinates) MarshalJSON() ([]byte, error) {
	b := []byte{'['}
	for n, v := range c {
		if n > 0 {
			b = append(b, ',')
		}
		if whole := int64(v); float64(whole) == v {
			b = strconv.AppendInt(b, whole, 10)
		} else {
			b = strconv.AppendFloat(b, v, 'g', 13, 64)
		}
	}
	return append(b, ']'), nil
}

// Backtest writes p as one HTML page that makes no network requests.
func Backtest(w io.Writer, p *BacktestPage) error { return writePage(w, "backtest.html", p) }
