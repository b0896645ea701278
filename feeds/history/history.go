// Package history reads files of historical bars, trades and quotes: delimited text, JSON arrays,
// Parquet and Databento DBN, plain or compressed. It detects the format from the content. A [Format]
// adds another.
//
// [Open] streams the rows of several files in the order in which they became known, in bounded
// memory. [Inspect] reads the same rows and describes them. Input that has more than one meaning
// is an error that names the line and the option that settles it.
package history

import (
	"time"

	"github.com/failshut/failshut/market"
)

// Kind is the type of data in a row: a bar, a trade or a quote.
type Kind string

// The kinds of row.
const (
	Bars   Kind = "bars"
	Trades Kind = "trades"
	Quotes Kind = "quotes"
)

// Row is one bar, trade or quote. Fields that do not apply to the row's Kind are zero. A quantity
// that is too large for market.Qty is set to feeds.SaturatedQty. A quantity that is missing from
// the file is 0.
type Row struct {
	Kind   Kind
	Symbol market.Symbol
	// Series is the index of the row's symbol in Summary.Symbols, given the same files and options.
	// Symbols are numbered from 0 in the order in which they first appear.
	Series int
	// Time is when the row's data became known. For a bar, that is the end of the bar. For a trade
	// or quote, it is the receive time if the file has one, and otherwise the event time. Time
	// never decreases from one row to the next.
	Time market.Timestamp

	Start                  market.Timestamp // of a bar; not before the previous bar's Time
	Open, High, Low, Close market.Price

	Qty       market.Qty   // volume of a bar, or size of a trade
	Price     market.Price // of a trade
	Aggressor market.Side  // of a trade; 0 if unknown

	Bid, Ask       market.Price // 0 for an empty side
	BidQty, AskQty market.Qty
}

// Summary describes the rows of a set of files.
type Summary struct {
	Format      string           // of all files, or "mixed"
	Kind        Kind             // of all rows, or "mixed"
	Rows        int64            // rows delivered
	First, Last time.Time        // as stamped in the files: for bars, usually the start
	Start, End  market.Timestamp // the earliest Row.Start or Row.Time, and the last Row.Time
	Volume      market.Notional  // exact sum of volumes and trade sizes; Notional for its range
	Symbols     []Series         // indexed by Row.Series
	Files       []File           // a zip archive counts as its entries
	Gaps        int64            // of all symbols
	LongestGaps []Gap            // at most five, longest first
	Notices     []string         // what was rounded, skipped or assumed
	Zone        *time.Location   // the Series.Zone of all symbols, or UTC if they disagree
	// Actions holds the splits and dividends, in order of Action.Time. The rows are not adjusted for
	// them, except through Options.Adjusted. If Options.Actions has very many of symbols or dates
	// without prices, those farthest from the prices are left out, and a notice counts them.
	Actions []Action

	files   []*file
	wrong   [][]wrongPrice // by Row.Series
	flawed  []flawedRow
	skipped int64 // flawed rows, of which flawed holds the first

	badSteps []flawedRow // of adjusted closes; these rows were delivered
	jumps    []jump
	volumes  []volumeTally // by Row.Series
}

// Series describes the rows of one symbol.
type Series struct {
	Symbol      market.Symbol
	Venue       market.Venue // as given to [ScanVenues]; otherwise empty
	Kind        Kind         // of all rows, or "mixed"
	Rows        int64
	First, Last time.Time
	Start, End  market.Timestamp
	Interval    time.Duration // length of a bar; see Month; 0 without bars
	Tick        market.Price  // the largest power of ten, at most 0.01, that divides every price
	Lot         market.Qty    // the largest power of ten, at most 1, that divides every quantity
	Low, High   market.Price  // range of all prices
	Volume      market.Notional
	Gaps        int64
	// Zone is the time zone of the symbol's days: Options.Timezone, or else the zone of its calendar
	// or of the file's vendor, or else one with the UTC offsets of the rows, or else UTC.
	Zone *time.Location
	// ZoneAssumed is set if the rows have times of day without a zone, which were read as UTC.
	ZoneAssumed bool
	// Derivative is set for what the files show to be a future or an option.
	Derivative bool
	Multiplier market.Factor // from the column of that role; 0 without one
}

// Gap is a period without data for a symbol: any time between two consecutive bars, or more than an
// hour between two trades or quotes. A weekend counts as a gap only if the symbol has rows on a
// Saturday.
type Gap struct {
	Symbol   market.Symbol
	From, To time.Time
}

// File describes one input file.
type File struct {
	Name        string
	Format      string // such as "csv", "yahoo", "binance-klines", "parquet" or "dbn"
	Compression string // "none", "gzip", "zstd", "bzip2" or "zip"
	Kind        Kind
	Rows        int64             // rows delivered
	Columns     map[string]string // the column of each role, as in Options.Columns; nil for DBN
}
