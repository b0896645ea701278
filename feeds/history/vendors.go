package history

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Formats that need more than a choice of columns.
const (
	formatMT4       = "metatrader4"
	formatMT5       = "metatrader5"
	formatDatabento = "databento-csv"

	formatNinjaTrader = "ninjatrader"
	formatHistData    = "histdata"
	formatLean        = "lean"
)

// vendor holds what a format specifies and its files do not show.
type vendor struct {
	zone       *time.Location
	interval   time.Duration
	endStamped bool
	exponent   int         // added to the exponent of prices
	style      numberStyle // sinceMidnight, or 0 to detect it
	midnight   int64       // see timeFormat
	minguo     bool        // see timeFormat
	assumed    []note

	derivatives bool // the rows are of futures or options
}

// useVendor applies what the format of l specifies, where the options leave it open.
func (f *file) useVendor(l *layout) {
	o := &f.options
	f.assumed = slices.DeleteFunc(slices.Clone(l.assumed), func(n note) bool {
		return o.Timezone != nil && (n == noteLeanZone || n == noteNinjaTrader) || o.BarTime != "" && (n == noteNinjaTrader || n == noteCoinGecko)
	})
	o.Timezone, o.Interval = cmp.Or(o.Timezone, l.zone), cmp.Or(o.Interval, l.interval)
	f.derivatives = l.derivatives
	f.endStamped = f.endStamped || l.endStamped && o.BarTime == ""
}

// headerMarks gives the format of a file whose header has all of the names.
var headerMarks = []struct{ format, names string }{
	{"binance-klines", "opentime closetime ignore"},
	{"binance-aggtrades", "aggtradeid transacttime"},
	{"binance-trades", "id qty time isbuyermaker"},
	{"tardis", "exchange symbol timestamp localtimestamp"},
	{formatDatabento, "tsevent rtype publisherid instrumentid"},
	{"yfinance", "dividends stocksplits"},
	{"yahoo", "date open high low close adjclose volume"},
}

// vendorOf names the format of delimited text by its header.
func vendorOf(header []string) string {
	if slices.Contains(header, "<TICKVOL>") || slices.Contains(header, "<BID>") {
		return formatMT5
	}
	if assets := slices.DeleteFunc(slices.Clone(header), func(name string) bool { return assetOf(name) == "" }); len(assets) == 2 && hasAll(header, "date symbol") {
		return "cryptodatadownload"
	}
	for _, m := range headerMarks {
		if hasAll(header, m.names) {
			return m.format
		}
	}
	return "csv"
}

// hasAll reports whether header has all of the normalized names, which are separated by spaces.
func hasAll(header []string, names string) bool {
	missing := strings.Fields(names)
	for _, name := range header {
		if i := slices.Index(missing, normalize(name)); i >= 0 {
			missing = slices.Delete(missing, i, i+1)
		}
	}
	return len(missing) == 0
}

var errBookUpdates = errors.New("the rows are order book updates; want bars, trades or quotes")

// isBookUpdates recognises Tardis incremental_book_L2 and Databento MBO, which have the columns of
// trades.
func isBookUpdates(header []string) bool {
	return hasAll(header, "issnapshot") || hasAll(header, "action orderid")
}

// headerless lists the formats without a header. shape has a letter for each cell; see fits.
var headerless = []struct {
	format, shape, header string
	sep                   byte // 0 for any
}{
	{"freqtrade", "mnnnnn", "time,open,high,low,close,volume", '['},
	{"freqtrade", "m??wnnn", "time,id,-,side,price,volume,-", '['},
	{formatHistData, "snnnn0", "time,open,high,low,close,volume", ';'},
	{formatHistData, "Snn0", "time,bid,ask,-", 0},
	{formatNinjaTrader, "snnnnn", "time,open,high,low,close,volume", ';'},
	{formatNinjaTrader, "8nnnnn", "time,open,high,low,close,volume", ';'},
	{formatNinjaTrader, "fnnnn", "time,price,-,-,volume", ';'},
	{formatNinjaTrader, "fnn", "time,price,volume", ';'},
	{formatNinjaTrader, "snI", "time,price,volume", ';'},
	{"binance-klines", "ennnnnennnnn", "time,open,high,low,close,volume,end,-,-,-,-,-", 0},
	{"binance-aggtrades", "nnnnnebb", "id,price,volume,-,-,time,buyer_maker,-", 0},
	{"binance-aggtrades", "nnnnneb", "id,price,volume,-,-,time,buyer_maker", 0},
	{"binance-trades", "nnnnebb", "id,price,volume,-,time,buyer_maker,-", 0},
	{"binance-trades", "nnnneb", "id,price,volume,-,time,buyer_maker", 0},
	{formatMT4, "dcnnnnn", "date,time,open,high,low,close,volume", 0},
	{"kraken-ohlcvt", "unnnnni", "time,open,high,low,close,volume,-", 0},
	{"kraken-trades", "unn", "time,price,volume", 0},
	{"truefx", "wdnn", "symbol,time,bid,ask", 0},
}

// digitShapes holds the shapes of cells that are told apart by their digits.
var digitShapes = map[rune]*regexp.Regexp{
	'I': regexp.MustCompile(`^\d+$`),
	'L': regexp.MustCompile(`^\d{4,}$`),            // a price of Lean, from ten cents
	'm': regexp.MustCompile(`^\d{12,13}(\.0)?$`),   // milliseconds since 1970
	'8': regexp.MustCompile(`^(19|20)\d{6}$`),      // date
	's': regexp.MustCompile(`^\d{8} \d{6}$`),       // date and time
	'S': regexp.MustCompile(`^\d{8} \d{9}$`),       // with milliseconds
	'f': regexp.MustCompile(`^\d{8} \d{6} \d{7}$`), // with a fraction
}

// fits reports whether a cell has the shape that a letter stands for.
func fits(shape rune, cell []byte) bool {
	point, comma := readings(cell)
	number := point || comma
	switch shape {
	case 'n':
		return number || isNull(cell)
	case 'i': // integer
		_, fraction, _ := bytes.Cut(cell, []byte("."))
		return point && len(bytes.Trim(fraction, "0")) == 0
	case 'e': // time since 1970 in any unit
		_, err := (&timeFormat{mark: '.'}).number(cell)
		return number && len(cell) >= 9 && (err == nil || bytes.Contains(cell, []byte("E+")))
	case 'u': // seconds since 1970
		_, digits, _ := leadingInt(cell, 11)
		return number && digits == 10
	case 'd': // date
		return isTime(cell)
	case 'c': // time of day
		return bytes.Contains(cell, []byte(":")) && new(timeFormat).addClock(&stamp{}, cell) == nil
	case '?':
		return true
	case '0':
		return string(cell) == "0"
	case 'I', 'L', 'm', '8', 's', 'S', 'f':
		return digitShapes[shape].Match(cell)
	case 'b':
		return isAnyOf(cell, "true", "false")
	}
	return len(cell) > 0 && !number // a word
}

// origin is what is known about a file besides its rows.
type origin struct {
	input
	sep byte // '[' for JSON
}

// histDataName matches the symbol in the name of a file from HistData.
var histDataName = regexp.MustCompile(`(?i)^(?:DAT_(?:ASCII|MT|NT)|HISTDATA_COM_(?:ASCII|MT|NT))_([a-z0-9]+)_`)

// knownLayout returns the layout of rows that have no header, or nil.
func knownLayout(rows []headRow, from origin) (*layout, error) {
	if len(rows) == 0 {
		return nil, nil
	}
	if l, err := leanLayout(rows, from); l != nil || err != nil {
		return l, err
	}
	named := histDataName.MatchString(stem(from.base())) || histDataName.MatchString(stem(from.path))
	for _, h := range headerless {
		matches := 0
		for _, row := range rows {
			if hasShape(row.cells, h.shape) {
				matches++
			}
		}
		// A bad row among good ones gets its own error when it is read.
		if 2*matches <= len(rows) || h.shape == "unn" && couldBeQuotes(rows) || h.sep != 0 && h.sep != from.sep && !named {
			continue
		}
		format := h.format
		if named && (format == formatMT4 || format == formatNinjaTrader) {
			format = formatHistData
		}
		l, err := newLayout(format, strings.Split(h.header, ","), rows[0].cells, nil)
		switch {
		case err != nil:
		case format == formatNinjaTrader && h.shape[0] != '8': // a daily bar has its trading date
			l.zone, l.endStamped, l.assumed = time.UTC, l.kind == Bars, []note{noteNinjaTrader}
		}
		return l, err
	}
	return nil, nil
}

// coinGeckoLayout reads CoinGecko's prices, each taken at its time. Its volume is turnover.
func coinGeckoLayout(header []string, first [][]byte, chosen map[role]string) (*layout, error) {
	column := func(name string) string { return header[slices.Index(columnNames(header), name)] }
	pairs := map[role]string{colTime: column("snappedat"), colVolume: "-"}
	if chosen[colPrice] == "" {
		pairs[colClose] = column("price")
	}
	maps.Copy(pairs, chosen)
	l, err := newLayout("coingecko", header, first, pairs)
	if err == nil && l.kind == Bars {
		l.zone, l.endStamped, l.assumed = time.UTC, true, []note{noteCoinGecko}
	}
	return l, err
}

func hasShape(cells [][]byte, shape string) bool {
	for len(cells) > len(shape) && len(cells[len(cells)-1]) == 0 {
		cells = cells[:len(cells)-1]
	}
	match := len(cells) == len(shape)
	for i, letter := range shape {
		match = match && fits(letter, cells[i])
	}
	return match
}

// couldBeQuotes reports whether the second and third cells are always as close as a bid and an ask.
func couldBeQuotes(rows []headRow) bool {
	value := func(cell []byte) int64 {
		v, ok := plainNumber(cell, '.')
		if !ok {
			v, _ = plainNumber(cell, ',')
		}
		return v
	}
	return !slices.ContainsFunc(rows, func(r headRow) bool {
		a, b := value(cellAt(r.cells, 1)), value(cellAt(r.cells, 2))
		return max(a-b, b-a) > a/20
	})
}

// tickerLayout reads the header that pandas writes for yfinance.download: a row of column names and
// a row of tickers, in either order. It returns nil if the rows are not such a header.
func tickerLayout(names, tickers []string, first [][]byte, pairs map[role]string) *layout {
	if strings.EqualFold(names[0], "Ticker") {
		names, tickers = tickers, names
	}
	if len(names) != len(tickers) || tickers[0] != "" && !strings.EqualFold(tickers[0], "Ticker") {
		return nil
	}
	if strings.EqualFold(names[0], "Price") { // the label of the row, above the index
		names[0] = ""
	}
	tickers[0] = ""
	return groupLayout(names, tickers, first, pairs)
}

// groupLayout returns a layout with a group for each ticker, or nil if one lacks a price. Columns
// without a ticker are shared.
func groupLayout(names, tickers []string, first [][]byte, pairs map[role]string) *layout {
	var all *layout
	for i, ticker := range tickers {
		if ticker == "" || slices.Index(tickers, ticker) < i {
			continue
		}
		header := slices.Clone(names)
		for j, other := range tickers {
			if other != ticker && other != "" {
				header[j] = "-"
			}
		}
		l, err := newLayout("yfinance", header, first, pairs)
		if err != nil {
			return nil
		}
		l.groups[0].symbol = ticker
		if all == nil {
			all, l.header = l, names
		} else {
			all.groups, all.width = append(all.groups, l.groups[0]), max(all.width, l.width)
		}
	}
	return all
}
