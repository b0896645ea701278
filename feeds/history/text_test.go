package history_test

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/klauspost/compress/zstd"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/history"
)

const (
	header = "Date,Open,High,Low,Close,Volume\n"
	row1   = "2024-01-12,1200.5,1234.5,1190,1210.25,1500000\n"
	row2   = "2024-01-15,1211,1250,1205.75,1249,2000\n"
	row3   = "2024-01-16,1248,1260,1240,1255.5,30\n"
	plain  = header + row1 + row2 + row3
	bars   = "X 2024-01-12 2024-01-13 1200.5 1234.5 1190 1210.25 1500000\n" +
		"X 2024-01-15 2024-01-16 1211 1250 1205.75 1249 2000\n" +
		"X 2024-01-16 2024-01-17 1248 1260 1240 1255.5 30\n"
)

func edit(pairs ...string) []string { return one(strings.NewReplacer(pairs...).Replace(plain)) }

func dates(a, b, c string) []string { return edit("2024-01-12", a, "2024-01-15", b, "2024-01-16", c) }

func inUTF16(text string, bigEndian bool) string {
	var b []byte
	for _, u := range utf16.Encode([]rune(text)) {
		if bigEndian {
			u = u<<8 | u>>8
		}
		b = append(b, byte(u), byte(u>>8))
	}
	return string(b)
}

func pack(t testing.TB, text string, compressor func(io.Writer) io.WriteCloser) string {
	var b bytes.Buffer
	w := compressor(&b)
	if _, err := io.WriteString(w, text); err != nil || w.Close() != nil {
		t.Fatal("cannot compress")
	}
	return b.String()
}

func inGzip(t testing.TB, text string) string {
	return pack(t, text, func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) })
}

func inZstd(t testing.TB, text string) string {
	return pack(t, text, func(w io.Writer) io.WriteCloser {
		z, _ := zstd.NewWriter(w, zstd.WithWindowSize(1<<16)) // the option is valid
		return z
	})
}

func inZip(t testing.TB, pairs ...string) string {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for i := 0; i < len(pairs); i += 2 {
		w, err := z.Create(pairs[i])
		if err == nil {
			_, err = io.WriteString(w, pairs[i+1])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func savedForms(t testing.TB) []example {
	return []example{
		{name: "plain", files: one(plain), format: "csv"},
		{name: "no final newline", files: one(strings.TrimSpace(plain))},
		{name: "CRLF and BOM", files: edit("\n", "\r\n", "Date", "\ufeffDate")},
		{name: "CR", files: edit("\n", "\r")},
		{name: "tabs", files: edit(",", "\t")},
		{name: "pipes", files: edit(",", " | ")},
		{name: "spaces", files: edit(",", "   ")},
		{name: "decimal comma", files: edit(",", ";", ".", ",")},
		{name: "decimal comma and grouping", files: edit(",", ";", "1500000", "1.500.000", "2000", "2.000", "1234.5", "1 234,5", ".", ",")},
		{name: "quoted decimal comma", files: one(`"` + strings.TrimSuffix(edit(",", `","`, "\n", "\"\n\"", ".", ",")[1], `"`))},
		{name: "Excel separator line", files: edit(",", ";", "Date", "sep=;\nDate")},
		{name: "UTF-16LE", files: one(inUTF16("\ufeff"+plain, false))},
		{name: "UTF-16BE", files: one(inUTF16("\ufeff"+plain, true))},
		{name: "UTF-16 without BOM", files: one(inUTF16(plain, false)), options: history.Options{Encoding: "utf-16le"}},
		{name: "title rows", files: one("Prices, daily\nPeriod,2024-01-01,2024-02-01\n\"A note\non two lines\",,\n\n" + plain)},
		{name: "row of units", files: one(header + ",USD,USD,USD,USD,shares\n" + row1 + row2 + row3)},
		{name: "empty rows", files: edit("\n", "\n\n,,,,,\n")},
		{name: "trailing separators", files: edit("\n", ",\n")},
		{name: "null rows", files: one(header + "2024-01-11,null,null,null,null,null\n" + row1 + row2 + row3), notice: "rows without prices were skipped (X.csv, line 2)"},
		{name: "footers", files: one(plain + "# end\nTotal,1,2,3,4,5\n\"Downloaded today\"\n"), notice: "lines of text among the rows were skipped (X.csv, line 5 and 2 more)"},
		{name: "concatenated", files: one(header + row1 + "\ufeff" + header + row2 + row3)},
		{name: "newest first", files: one(header + row3 + row2 + row1)},
		{name: "duplicate row", files: one(header + row1 + row2 + row2 + row3), notice: "duplicate rows were skipped (X.csv, line 4)"},
		{name: "pandas row numbers", files: one("," + header + "45000," + row1 + "45001," + row2 + "45002," + row3)},
		{name: "pandas unnamed index", files: edit("Date", "")},
		{name: "decorated names", files: edit("Open", "1. open", "High", "High [$]", "Low", "low_price", "Close", "Close (USD)", "Volume", "Volume BTC")},
		{name: "ticker before each name", files: edit("Open,High,Low,Close,Volume", "MA.Open,MA.High,MA.Low,MA.Close,MA.Volume")},
		{name: "scientific notation", files: edit("1200.5", "1.2005e3", "1500000", "1.5E+06", ",30", ",300e-1")},
		{name: "month first", files: dates("1/12/2024", "1/15/2024", "1/16/2024")},
		{name: "day first", files: dates("12/01/2024 0:00", "15/01/2024 0:00", "16/01/2024 0:00")},
		{name: "two-digit years", files: dates("12/01/24", "15/01/24", "16/01/24")},
		{name: "dots", files: dates("12.01.2024", "15.01.2024", "16.01.2024")},
		{name: "month names", files: dates("12-Jan-24", `"Jan 15, 2024"`, `"Tuesday, January 16th, 2024 12:00 AM"`)},
		{name: "compact dates", files: dates("20240112", "20240115", "20240116")},
		{name: "compact times", files: dates("20240112000000", "20240115 000000", "202401160000")},
		{name: "serial numbers", files: dates("45303", "45306", "45307.0"), notice: "serial numbers"},
		{name: "epoch units", files: dates("1705017600", "1705276800000", "1705363200000000")},
		{name: "epoch forms", files: dates("1705017600000000000", "1705276800.0", "1.7053632e+12")},
		{name: "offsets", files: dates("2024-01-12T05:30:00+05:30", "2024-01-14 19:00:00.000 GMT-0500", "2024-01-16 00:00 UTC")},
		{name: "gzip", files: []string{"x.csv.gz", inGzip(t, plain)}},
		{name: "zstd", files: []string{"x.csv.zst", inZstd(t, plain)}},
		{name: "zip", files: []string{"X.zip", inZip(t, "__MACOSX/._data.csv", "\x00", "README.txt", "hello", "in/data.csv", plain)}},
		{name: "zip of parts", files: []string{"all.zip", inZip(t, "X-2.csv", header+row2+row3, "X-1.csv.gz", inGzip(t, header+row1))}},
		{name: "columns in order", files: one(row1 + row2 + row3), options: history.Options{Columns: "time,open,high,low,close,volume"}},
		{name: "columns over a header", files: edit("Open", "a", "High", "b", "Low", "d", "Close", "e"), options: history.Options{Columns: "date,o,h,l,c,v"}},
		{name: "columns by name and number", files: edit("Date", "When", "Close", "Settle"), options: history.Options{Columns: "time=when,close=5"}},
		{name: "symbol option", files: []string{"other.csv", plain}, options: history.Options{Symbol: "X"}},
		{name: "Nasdaq.com", files: one("Date,Close/Last,Volume,Open,High,Low\n" +
			`01/16/2024,"$1,255.50",30,"$1,248.00","$1,260.00","$1,240.00"` + "\n" +
			`01/15/2024,$1249.00,"2,000",$1211,$1250,$1205.75` + "\n01/12/2024,$1210.25,1500000,$1200.5,$1234.5,$1190\n")},
		{name: "Investing.com", files: one(`"Date","Price","Open","High","Low","Vol.","Change %"
"01/16/2024","1,255.50","1,248.00","1,260.00","1,240.00","0.03K","0.52%"
"01/15/2024","1,249.00","1,211.00","1,250.00","1,205.75","2.00K","3.20%"
"01/12/2024","1,210.25","1,200.50","1,234.50","1,190.00","1.50M","-0.10%"`)},
		{name: "yfinance", files: []string{"other.csv", "Price,Open,High,Low,Close,Volume\nTicker,X,X,X,X,X\nDate,,,,,\n" + row1 + row2 + row3}, format: "yfinance"},
		{name: "MetaTrader 4", files: one(
			"2024.01.12,00:00,1200.5,1234.5,1190,1210.25,1500000\n2024.01.15,00:00,1211,1250,1205.75,1249,2000\n2024.01.16,00:00,1248,1260,1240,1255.5,30\n"), format: "metatrader4"},
		{name: "Kraken", files: one(strings.NewReplacer("2024-01-12", "1705017600", "2024-01-15", "1705276800", "2024-01-16", "1705363200", "\n", ",7\n").Replace(row1 + row2 + row3)), format: "kraken-ohlcvt"},
	}
}

func TestSavedFormsGiveTheSameBars(t *testing.T) {
	examples := savedForms(t)
	for i := range examples {
		examples[i].want = bars
	}
	check(t, examples)
}

func TestLayouts(t *testing.T) {
	const trades = "X 2024-01-12T00:00:00.25 2@10.5 -1\nX 2024-01-12T00:00:01 0.001@10.75 +1\n"
	check(t, []example{
		{
			name: "Binance spot trades", format: "binance-trades", want: trades,
			files: one("7,10.50,2.0,21.0,1705017600250,True,True\n8,10.75,0.001,0.01075,1705017601000,False,True\n"),
		},
		{
			name: "Binance futures trades", format: "binance-trades", want: trades,
			files: one("id,price,qty,quote_qty,time,is_buyer_maker\n7,10.50,2.0,21.0,1705017600250,true\n8,10.75,0.001,0.01075,1705017601000,false\n"),
		},
		{
			name: "Binance futures aggTrades", format: "binance-aggtrades", want: trades,
			files: one("7,10.50,2.0,70,71,1705017600250,true\n8,10.75,0.001,72,72,1705017601000,false\n"),
		},
		{
			name: "Binance klines", format: "binance-klines", want: "X 2024-01-12 2024-01-12T00:01:00 2 4 1 3 5\n",
			files: one("1705017600000000,2,4,1,3,5,1705017659999999,15,9,1,3,0\n"),
		},
		{
			name: "Kraken trades", format: "kraken-trades", want: strings.NewReplacer("-1\n", "+0\n", "+1\n", "+0\n").Replace(trades),
			files: one("1705017600.25,10.5,2\n1705017601,10.75,0.001\n"),
		},
		{
			name: "TrueFX", format: "truefx", want: "EUR/USD 2024-01-12T20:59:56.418 0@1.10001 0@1.10004\n",
			files: one("EUR/USD,20240112 20:59:56.418,1.10001,1.10004\n"),
		},
		{
			name: "Tardis in order of receipt", format: "tardis", want: "A 2024-01-12T00:00:03 1@10 +1\nA 2024-01-12T00:00:04 2@11 -1\n",
			files: one("exchange,symbol,timestamp,local_timestamp,id,side,price,amount\n" +
				"e,A,1705017602000000,1705017603000000,a,buy,10,1\ne,A,1705017601000000,1705017604000000,b,sell,11,2\n"),
		},
		{
			name: "quotes with an empty side", want: "X 2024-01-12T09:00:00 5@10 7@11\nX 2024-01-12T09:00:01 5@10 0@0\n",
			files: one("time,ask_size,ask,bid,bid_size\n2024-01-12 09:00:00,7,11,10,5\n2024-01-12 09:00:01,,,10,5\n"),
		},
		{
			name: "MetaTrader 5 ticks", format: "metatrader5", want: "X 2024-01-12T09:00:00.1 0@10 0@11\nX 2024-01-12T09:00:01 0@10 0@12\n",
			files: one("<DATE>\t<TIME>\t<BID>\t<ASK>\t<LAST>\t<VOLUME>\t<FLAGS>\n2024.01.12\t09:00:00.100\t10\t11\t\t\t6\n2024.01.12\t09:00:01.000\t\t12\t\t\t4\n"),
		},
		{
			name: "Databento CSV in units of 1e-9", format: "databento-csv", want: "A 2024-01-12 2024-01-12T00:01:00 2 4 1 3.5 5\n", options: history.Options{Interval: 60e9},
			files: one("ts_event,rtype,publisher_id,instrument_id,open,high,low,close,volume,symbol\n1705017600000000000,33,1,9,2000000000,4000000000,1000000000,3500000000,5,A\n"),
		},
		{
			name: "Databento CSV without symbols", want: "7 2024-01-12 1@5 +1\n8 2024-01-12 2@6 -1\n", notice: "rows without prices were skipped (X.csv, line 3)",
			files: one("ts_event,rtype,publisher_id,instrument_id,action,side,price,size\n2024-01-12T00:00:00Z,0,1,7,T,B,5000000000,1\n" +
				"2024-01-12T00:00:00Z,0,1,7,T,N,9223372036854775807,1\n2024-01-12T00:00:00Z,0,1,8,T,A,6000000000,2\n"),
		},
		{name: "close only", want: "X 2024-01-12 2024-01-13 5 5 5 5 0\n", notice: "each bar opens at its close", files: one("Date,Price\n2024-01-12,5\n")},
		{
			name: "yfinance with two tickers", notice: "rows without prices",
			want:  "A 2024-01-11 2024-01-12 1 2 1 2 7\nA 2024-01-12 2024-01-13 2 3 2 3 8\nB 2024-01-12 2024-01-13 40 40 30 30 9\n",
			files: one("Price,Close,Close,Open,Open,Volume,Volume\nTicker,A,B,A,B,A,B\nDate,,,,,,\n2024-01-11,2,,1,,7,\n2024-01-12,3,30,2,40,8,9\n"),
		},
		{
			name: "yfinance grouped by ticker", notice: "no high or low column", want: "A 2024-01-12 2024-01-13 2 3 2 3 8\nB 2024-01-12 2024-01-13 40 40 30 30 9\n",
			files: one("Ticker,A,A,A,B,B,B\nPrice,Open,Close,Volume,Open,Close,Volume\nDate,,,,,,\n2024-01-12,2,3,8,40,30,9\n"),
		},
		{
			name: "the user's price column makes trades", want: "X 2024-01-12T09:00:00 4@3 +0\n", options: history.Options{Columns: "price=last"},
			files: one("time,open,close,last,size\n2024-01-12 09:00,1,2,3,4\n"),
		},
		{
			name: "negative prices", want: "X 2020-04-20 2020-04-21 17.5 18 -40.25 -37.5 1\n", files: one(header + "2020-04-20,17.5,18,-40.25,-$37.50,1\n"),
			notice: "above zero (X.csv, line 2)",
		},
		{
			name: "negative bids", want: "X 2020-04-20T10:00:00 0@1 0@2\nX 2020-04-20T10:00:01 0@-1 0@2\nX 2020-04-20T10:00:02 0@-2 0@-1\n",
			files:  one("time,bid,ask\n2020-04-20T10:00:00Z,1,2\n2020-04-20T10:00:01Z,-1,2\n2020-04-20T10:00:02Z,-2,-1\n"),
			notice: "above zero (X.csv, line 3 and 1 more)",
		},
		{name: "before 1970", want: "X 1950-01-03 1950-01-04 1 1 1 1 1\n", files: one(header + "1950-01-03,1,1,1,1,1\n")},
		{
			name: "rounding", want: "X 2024-01-12 2024-01-13 0.3 1 0.000000001 0.123456789 1\n", notice: "rounded to nine decimals (X.csv, line 2 and 3 more)",
			files: one(header + "2024-01-12,0.30000000000000004,0.9999999995,5e-10,0.1234567894,1\n"),
		},
		{
			name: "close just outside the range", want: "X 2024-01-12 2024-01-13 100 101.5 99 101.5 1\n", notice: "high or low was moved",
			files: one(header + "2024-01-12,100,101,99,101.5,1\n"),
		},
		{
			name: "decimal option", want: "X 2024-01-12 2024-01-13 71200 71200 71200 71200 5\n", options: history.Options{Decimal: "point"}, notice: "no open",
			files: one("date,close,volume\n2024-01-12,\"71,200\",5\n"),
		},
		{name: "date order option", want: "X 2024-04-03 2024-04-04 1 1 1 1 1\n", options: history.Options{DateOrder: "dmy"}, files: one(header + "03/04/2024,1,1,1,1,1\n")},
	})
}

func TestVolumeBeyondQtyIsSummedExactly(t *testing.T) {
	rows, s, err := read(t, write(t, edit("1500000", "123456789012345678901.5", "2000", "9223372037")...), history.Options{})
	if err != nil || s.Volume.String() != "123456789021569050968.5" || strings.Count(rows, feeds.SaturatedQty.String()) != 2 || s.Symbols[0].Lot.String() != "1" {
		t.Errorf("got volume %s, error %v, symbols %+v and rows\n%s", s.Volume, err, s.Symbols, rows)
	}
}

func TestAmbiguityNamesLineAndFlag(t *testing.T) {
	check(t, []example{
		{name: "date order", files: dates("03/04/2024", "03/05/2024", "03/06/2024"), err: `X.csv: line 2: date "03/04/2024" is ambiguous; set --date-order dmy or mdy`},
		{name: "year first or last", files: dates("24-01-12", "24-01-15", "24-01-16"), err: "set --date-order dmy or ymd"},
		{name: "two date orders", files: dates("13/01/2024", "14/01/2024", "01/15/2024"), err: `line 4: time "01/15/2024" does not have the date order`},
		{name: "decimal mark", files: one("date,close\n2024-01-12,\"71,200\"\n"), err: `line 2: number "71,200" is ambiguous; set --decimal`},
		{name: "two decimal marks", files: edit("1255.5", `"1255,5"`), err: `line 4: close "1255,5" does not have the decimal mark`},
		{name: "no header", files: one(row1 + row2), err: `line 1: the file has no header and no known layout, and its first row has the 6 cells "2024-01-12,1200.5,`},
		{name: "trades or quotes", files: one("1705017600,10.5,10.6\n1705017601,10.4,10.5\n"), err: "give --columns a role for each in order"},
		{name: "unknown names", files: one("when,a,b\n1705017600,10.5,2\n"), err: `line 1: no price among the columns "when,a,b"`},
		{name: "no time", files: one("n,close\n1,10.5\n"), err: "line 1: no time column"},
		{name: "row numbers as time", files: one("time,close\n1,10.5\n"), err: `line 2: "1" is not a date or time`},
		{name: "two closes", files: edit("Open", "close"), err: "line 1: columns 2 (\"close\") and 5 (\"Close\") can both be the close; choose one with --columns close=2"},
		{name: "missing column", files: one(plain), options: history.Options{Columns: "close=Last"}, err: `line 1: --columns names the column "Last"`},
		{name: "too many columns", files: one(plain), options: history.Options{Columns: "-,-,time,open,high,low,close"}, err: "line 2: --columns has 7 columns"},
		{name: "zone name", files: dates("2024-01-12 09:00 CST", "2024-01-15 09:00 CST", "2024-01-16 09:00 CST"), err: "line 2: time \"2024-01-12 09:00 CST\" has a zone name"},
		{name: "zone name, day first", files: one(stamped("13/01/2024 09:00 CET")), err: "has a zone name"},
		{name: "with and without zone", files: edit("2024-01-15", "2024-01-15T00:00:00Z"), err: "line 3: time \"2024-01-15T00:00:00Z\" is among times with and without a zone; set --timezone"},
		{name: "invalid symbol", files: one("symbol,date,close\n@ES,2024-01-12,1\n"), err: `line 2: symbol "@ES"`},
		{name: "symbol option and two symbols", files: one("symbol,date,close\nA,2024-01-12,1\nB,2024-01-12,1\n"), options: history.Options{Symbol: "C"}, err: "line 3: --symbol is C"},
		{name: "interval of trades", files: one("1705017600,10.5,2\n"), options: history.Options{Interval: 60e9}, err: "does not resample"},
	})
}

func TestBadInputNamesLineAndCause(t *testing.T) {
	var long strings.Builder
	for i := range 9000 {
		fmt.Fprintf(&long, "%d,%d.5,2\n", 1705017600+i, 100+i*7919%1000)
	}
	cut := func(s string) []string { return one(s[:len(s)-20]) }
	damage := func(s string) []string { return one(s[:len(s)/2] + "\xff\xff\xff" + s[len(s)/2+3:]) }
	check(t, []example{
		{name: "high below low", files: edit("1250,1205.75", "1205.75,1250"), err: "X.csv: line 3: high 1205.75 is below low 1250"},
		{name: "close far outside", files: edit("1249", "12490"), err: "line 3: open 1211 or close 12490 is more than 1% outside"},
		{name: "zero price", files: edit("1211", "0"), err: "line 3: the bar's open, high, low or close is zero"},
		{name: "huge price", files: edit("1250", "1e10"), err: `line 3: high "1e10" is out of range`},
		{name: "huge volume", files: edit("2000", "1e999"), err: `line 3: volume "1e999" is out of range`},
		{name: "negative volume", files: edit("2000", "-2"), err: `line 3: volume "-2" is negative`},
		{name: "text as price", files: edit("1249", "#REF!"), err: `line 3: close "#REF!" is not a number`},
		{name: "missing close", files: edit("1249", "NaN"), err: `line 3: close "NaN" is missing`},
		{name: "bad cell in the first row", files: one("1705017600,x1,2\n1705017601,10,2\n1705017602,10,2\n"), err: `line 1: price "x1" is not a number`},
		{name: "no such date", files: edit("2024-01-15", "2024-02-30"), err: `line 3: time "2024-02-30" is not a date or time`},
		{name: "far future", files: edit("2024-01-16", "9999-01-16"), err: "line 4: time \"9999-01-16\" is outside the years"},
		{name: "time shortened by Excel", files: dates("1.70502E+12", "1.70528E+12", "1.70536E+12"), err: "line 2: time \"1.70502E+12\" has lost digits"},
		{name: "time goes back", files: one(plain + "2024-01-14,1,1,1,1,1\n"), err: "line 5: time 2024-01-14T00:00:00Z goes back from 2024-01-16T00:00:00Z on line 4"},
		{name: "newest first broken", files: one(header + row3 + row2 + row1 + "2024-01-15,1,1,1,1,1\n"), err: "line 5: time 2024-01-15T00:00:00Z breaks the newest-first order"},
		{name: "conflicting bars", files: one(plain + strings.Replace(row3, "30", "31", 1)), err: "line 5: the bar of X at 2024-01-16T00:00:00Z differs from the one on line 4"},
		{name: "short row", files: one(plain + "2024-01-17,12"), err: "line 5: the row has 2 cells, want 6"},
		{name: "unquoted thousands", files: edit("2000", "2,000"), err: "line 3: the row has 7 cells, want 6"},
		{name: "open quote", files: edit("1249", `"1249`), err: "line 3: a quoted cell has no closing quote"},
		{name: "huge line", files: one(plain + strings.Repeat("9", 3<<20)), err: "line 5: the line is longer than 1 MiB"},
		{name: "huge first line", files: one(strings.Repeat("9", 1<<17)), err: "line 1: the line is longer"},
		{name: "empty", files: one(""), err: "the file has no rows"},
		{name: "header only", files: one(header), err: "the file has no rows"},
		{name: "Tardis book updates", files: one("symbol,timestamp,is_snapshot,side,price,amount\nA,1705017600,true,bid,1,2\n"), err: "line 1: the rows are order book updates"},
		{name: "Databento MBO", files: one("ts_event,action,side,price,size,order_id\n1705017600,A,B,1,2,3\n"), err: "line 1: the rows are order book updates"},
		{name: "JSON", files: one(`[{"close": 1}]`), err: "this is JSON"},
		{name: "binary", files: one("\x7fELF\x02\x01\x01\x00\x00\x00\x00"), err: "unknown format"},
		{name: "workbook", files: one(inZip(t, "[Content_Types].xml", "")), err: "save the sheet as CSV"},
		{name: "truncated gzip", files: cut(inGzip(t, long.String())), err: "the gzip data is truncated"},
		{name: "truncated small gzip", files: cut(inGzip(t, plain)), err: "the gzip data is truncated"},
		{name: "truncated zstd", files: cut(inZstd(t, long.String())), err: "the zstd data is truncated"},
		{name: "truncated zip", files: cut(inZip(t, "X.csv", plain)), err: "the zip archive is truncated"},
		{name: "damaged zstd", files: damage(inZstd(t, plain)), err: "the zstd data is damaged"},
	})
}

func TestInvalidOptionsAreRejected(t *testing.T) {
	for want, o := range map[string]history.Options{
		`--columns has "volum", want -`: {Columns: "time,close,volum"},
		`--columns has "close" twice`:   {Columns: "time,close,close"},
		"only role=column pairs":        {Columns: "time,close=2"},
		"--date-order":                  {DateOrder: "us"},
		"--decimal":                     {Decimal: ","},
		"--bar-time":                    {BarTime: "close"},
		"--interval":                    {Interval: -1},
		"--symbol":                      {Symbol: "A B"},
	} {
		if _, err := history.Open(t.Context(), write(t, one(plain)...), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want an error with %q", o, err, want)
		}
	}
}

func TestSymbolFromFileName(t *testing.T) {
	for name, want := range map[string]string{
		"yahoo_ORCL_1d.csv": "ORCL", "orcl.csv": "ORCL", "orcl-1995-2014.txt": "ORCL", "ORCL (1).csv": "ORCL", "ORCL - Copy.csv": "ORCL",
		"BTCUSDT-1h-2025-10.csv": "BTCUSDT", "1INCHUSDT-aggTrades-2025-10-01.csv": "1INCHUSDT", "BTC_USDT-5m.csv": "BTC_USDT",
		"BTC-USD.csv": "BTC-USD", "BRK.B.csv": "BRK.B", "^GSPC.csv": "^GSPC", "EURUSD=X.csv": "EURUSD=X", "7203.T.csv": "7203.T",
		"600519_2023.csv": "600519", "XBTUSD_1440.csv": "XBTUSD", "EURUSD_H1_202001020000_202401020000.csv": "EURUSD",
		"SPOT_daily.csv": "SPOT", "btc_jan.csv": "BTC", "Tesla Stock Price History.csv": "TESLA", "NAS100.csv": "NAS100",
		"0700-HK.csv": "0700-HK", "2020_hk_1d.csv": "2020_HK", "yahoo-7203-T-1d.csv": "7203-T", "2024-01-02-T.csv": "T", "2024-SPY.csv": "SPY",
		"my data (1).csv": "DATA", "2024.csv": "DATA", "株価.csv": "DATA",
	} {
		s, err := history.Inspect(t.Context(), write(t, name, plain), history.Options{})
		if err != nil || string(s.Symbols[0].Symbol) != want {
			t.Errorf("%s: got %+v and error %v, want %s", name, s.Symbols, err, want)
		}
	}
}
