package history

import (
	"bytes"
	"errors"
	"slices"
	"strings"
)

// Formats that need more than a choice of columns.
const (
	formatMT4       = "metatrader4"
	formatMT5       = "metatrader5"
	formatDatabento = "databento-csv"
)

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
var headerless = []struct{ format, shape, header string }{
	{"binance-klines", "ennnnnennnnn", "time,open,high,low,close,volume,end,-,-,-,-,-"},
	{"binance-aggtrades", "nnnnnebb", "id,price,volume,-,-,time,buyer_maker,-"},
	{"binance-aggtrades", "nnnnneb", "id,price,volume,-,-,time,buyer_maker"},
	{"binance-trades", "nnnnebb", "id,price,volume,-,time,buyer_maker,-"},
	{"binance-trades", "nnnneb", "id,price,volume,-,time,buyer_maker"},
	{formatMT4, "dcnnnnn", "date,time,open,high,low,close,volume"},
	{"kraken-ohlcvt", "unnnnni", "time,open,high,low,close,volume,-"},
	{"kraken-trades", "unn", "time,price,volume"},
	{"truefx", "wdnn", "symbol,time,bid,ask"},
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
	case 'b':
		return isAnyOf(cell, "true", "false")
	}
	return len(cell) > 0 && !number // a word
}

// knownHeader returns the format and header of rows that have no header, or "" and nil.
func knownHeader(rows []headRow) (string, []string) {
	for _, h := range headerless {
		matches := 0
		for _, row := range rows {
			if hasShape(row.cells, h.shape) {
				matches++
			}
		}
		// A bad row among good ones gets its own error when it is read.
		if 2*matches > len(rows) && (h.shape != "unn" || !couldBeQuotes(rows)) {
			return h.format, strings.Split(h.header, ",")
		}
	}
	return "", nil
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
