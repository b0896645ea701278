package history_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/testing/recordings"
)

func TestLookalikeColumnsAreNotUsed(t *testing.T) {
	const want = "X 2024-01-12 2024-01-13 10 12 9 11 7\n"
	file := func(names, cells string) []string {
		return one("Date,Open,High,Low," + names + "\n2024-01-12,10,12,9," + cells + "\n")
	}
	var examples []example
	for _, decoy := range []string{
		"PREV. CLOSE", "PREV.CLOSE", "PR.CLOSE", "Close (prev)", "Close (T-1)", "Close (Bid)", "BID.CLOSE", "Close %", "Price (VWAP)", "vwap", "Average Price",
	} {
		for _, right := range []string{"close", "CLOSE PRICE", "LAST", "LTP"} {
			examples = append(examples, example{name: decoy + " and " + right, files: file(decoy+","+right+",Volume", "9.5,11,7"), want: want})
		}
		examples = append(examples, example{name: decoy + " alone", files: file(decoy, "9.5"), err: "no close, price, or bid and ask"})
	}
	for _, decoy := range []string{"Volume USD", "Volume ($)", "volumeto", "Volume MA", "Volume Weighted Average Price", "Volume (000s)", "Vol %", "Turnover"} {
		examples = append(examples,
			example{name: decoy, files: file("Close,"+decoy+",Qty", "11,77,7"), want: want},
			example{name: decoy + " alone", files: file("Close,"+decoy, "11,77"), want: strings.Replace(want, " 7", " 0", 1), notice: "no volume column"})
	}
	check(t, append(examples, []example{
		{
			name: "52-week range", notice: "no high or low column", want: "X 2024-01-12 2024-01-13 10 11 10 11 7\n",
			files: one("Date,Open,High (52W),YR.LOW,Close,Volume\n2024-01-12,10,20,5,11,7\n"),
		},
		{name: "only a previous close", files: one("Date,PREV.CLOSE\n2024-01-12,10\n"), err: "--columns"},
		{name: "adjusted in a remark", files: file("Close (adj),Close (USD),Volume", "5,11,7"), want: want},
		{name: "only an adjusted close", files: file("Adj Close,Volume", "11,7"), want: want, notice: "the only close is an adjusted one"},
		{name: "two assets", files: file("Close,Volume ETH,Volume BTC", "11,7,77"), err: "--columns volume=6 or volume=7"},
		{name: "conditions of a trade", files: one("t,p,size,c\n1705017600,10,2,12\n"), want: "X 2024-01-12 2@10 +0\n"},
		{name: "unknown side", files: one("t,p,size,side\n1705017600,10,2,0\n"), want: "X 2024-01-12 2@10 +0\n", notice: "read as unknown"},
	}...))
}

const (
	candles = "[[1705017600000,2.0,4.0,1.0,3.0,5.0],[1705017660000,3.0,3.5,3e0,3.5,1e-05]]"
	minutes = "2024-01-12 2024-01-12T00:01:00 2 4 1 3 5\n%[1]s 2024-01-12T00:01:00 2024-01-12T00:02:00 3 3.5 3 3.5 0.00001\n"
)

// vendorForms holds a small file in each vendor's layout.
func vendorForms(t testing.TB) []example {
	const (
		ninja    = "20240712 133100;10;12;9;11;7\n20240712 133200;11;11;11;11;8\n"
		histData = "20240712 093000;10;12;9;11;0\n20240712 093100;11;11;11;11;0\n"
		lean     = "34200000,100000,120000,90000,110000,7\n34260000,110000,110000,110000,110000,8\n"
		twoBars  = "%s 2024-07-12T13:30:00 2024-07-12T13:31:00 10 12 9 11 %d\n%[1]s 2024-07-12T13:31:00 2024-07-12T13:32:00 11 11 11 11 %[3]d\n"
	)
	traded, quoted, pair := fmt.Sprintf(twoBars, "SPY", 7, 8), fmt.Sprintf(twoBars, "EURUSD", 0, 0), fmt.Sprintf("%s "+minutes, "BTC_USDT")
	return []example{
		{name: "NinjaTrader minutes", files: []string{"SPY.Last.txt", ninja}, format: "ninjatrader", want: traded, notice: "in UTC and at the end"},
		{
			name: "NinjaTrader with options", files: []string{"SPY.txt", ninja}, want: traded,
			options: history.Options{BarTime: "start", Timezone: time.FixedZone("", 60)},
		},
		{name: "NinjaTrader days", files: one("20240112;10;12;9;11;7\n"), format: "ninjatrader", want: "X 2024-01-12 2024-01-13 10 12 9 11 7\n"},
		{name: "NinjaTrader ticks", files: one("20240112 090000 0960000;10;9.75;10;7\n"), want: "X 2024-01-12T09:00:00.096 7@10 +0\n", notice: "NinjaTrader"},
		{name: "NinjaTrader 7 ticks", files: one("20240112 090000;10.25;7\n"), want: "X 2024-01-12T09:00:00 7@10.25 +0\n", notice: "NinjaTrader"},
		{name: "NinjaTrader's times with commas", files: one(strings.ReplaceAll(ninja, ";", ",")), err: "no known layout"},
		{name: "HistData renamed", files: []string{"EURUSD.csv", histData}, format: "histdata", want: quoted, notice: "no week's end in summer confirms"},
		{
			name: "HistData zip", want: quoted, notice: "America/New_York",
			files: []string{"HISTDATA_COM_ASCII_EURUSD_M1202407.zip", inZip(t, "DAT_ASCII_EURUSD_M1_202407.csv", histData, "DAT_ASCII_EURUSD_M1_202407.txt", "Gap of 61s found")},
		},
		{
			name: "HistData for MetaTrader", want: quoted, notice: "America/New_York",
			files: []string{"DAT_MT_EURUSD_M1_2024.csv", "2024.07.12,09:30,10,12,9,11,0\n2024.07.12,09:31,11,11,11,11,0\n"},
		},
		{name: "HistData ticks", files: one("20240712 093000660,1.3066,1.30677,0\n"), format: "histdata", want: "X 2024-07-12T13:30:00.66 0@1.3066 0@1.30677\n", notice: "America/New_York"},
		{
			name: "CoinGecko", format: "coingecko", want: "BTC-USD 2024-01-11 2024-01-12 5 5 5 5 0\nBTC-USD 2024-01-12 2024-01-13 6 6 6 6 0\n", notice: "ends at its time",
			files: []string{"btc-usd-max.csv", "snapped_at,price,market_cap,total_volume\n2024-01-12 00:00:00 UTC,5,,70\n2024-01-13 00:00:00 UTC,6.0,900,80\n"},
		},
		{
			name: "CryptoDataDownload with a swapped row", format: "cryptodatadownload", notice: "were swapped back (X.csv, line 4)",
			want: "ETH/BTC 2024-01-12 2024-01-13 10 12 9 11 7\nETH/BTC 2024-01-13 2024-01-14 11 11 11 11 8\n",
			files: one("a title\nunix,date,symbol,open,high,low,close,Volume BTC,Volume ETH\n" +
				"1705104000000,2024-01-13,ETH/BTC,11,11,11,11,88,8\n1705017600,2024-01-12,ETH/BTC,10,12,9,11,7,77\n"),
		},
		{
			name: "CryptoDataDownload hours", want: "BTCUSD 2024-01-12T20:00:00 2024-01-12T21:00:00 10 12 9 11 7\n",
			files: []string{"X_1h.csv", "Date,Symbol,Open,High,Low,Close,Volume BTC,Volume USD\n2024-01-12 08-PM,BTCUSD,10,12,9,11,7,77\n"},
		},
		{
			name: "Lean days", format: "lean", want: "SPY 2024-01-12T05:00:00 2024-01-13T05:00:00 10 12 9 11.0001 7\nSPY 2024-01-16T05:00:00 2024-01-17T05:00:00 1 1 1 1 8\n", notice: "divided by 10,000",
			files: []string{"spy.zip", inZip(t, "spy.csv", "20240112 00:00,100000,120000,90000,110001,7\n20240116 00:00,10000,10000,10000,10000,8\n")},
		},
		{
			name: "Lean hours", want: "X 2024-07-12T13:00:00 2024-07-12T14:00:00 1 1 1 1 7\nX 2024-07-12T14:00:00 2024-07-12T15:00:00 1 1 1 1 8\n", notice: "divided",
			files: one("20240712 09:00,10000,10000,10000,10000,7\n20240712 10:00,10000,10000,10000,10000,8\n"),
		},
		{name: "Lean minutes", files: []string{"20240712_trade.zip", inZip(t, "20240712_spy_minute_trade.csv", lean)}, format: "lean", want: traded, notice: "divided"},
		{
			name: "Lean crypto minutes", want: "BTCUSD 2024-01-12 2024-01-12T00:01:00 40000 40000 40000 40000 0.5\n",
			files: []string{"20240112_btcusd_minute_trade.csv", "0,40000,40000,40000,40000,0.5\n"},
		},
		{
			name: "Lean futures days", notice: "read as UTC", want: "YM_202403 2024-01-11 2024-01-12 37000 37000 37000 37000 7\nYM_202403 2024-01-12 2024-01-13 37001 37001 37001 37001 8\n",
			files: []string{"ym_trade.zip", inZip(t, "ym_trade_202403.csv", "20240111 00:00,37000,37000,37000,37000,7\n20240112 00:00,37001,37001,37001,37001,8\n")},
		},
		{name: "Lean quote bars", files: []string{"20240712_spy_minute_quote.csv", "34200000,1,1,1,1,1,2,2,2,2,2\n"}, err: "only trade bars"},
		{name: "Lean's times with decimals", files: one("20240712 09:00,10.5,11,10,11,7\n"), err: "no known layout"},
		{name: "freqtrade", files: []string{"BTC_USDT-1m.json", candles}, format: "freqtrade", want: pair},
		{name: "freqtrade gzipped", files: []string{"BTC_USDT-1m-futures.json.gz", inGzip(t, candles)}, want: pair},
		{name: "freqtrade indented", files: []string{"BTC_USDT-1m.json", "\ufeff" + strings.NewReplacer("[", "[\r\n ", ",", ",\n ", "]", "\n]\n").Replace(candles)}, want: pair},
		{
			name: "freqtrade trades", want: "XRP_ETH 2024-01-12T00:00:00.25 2@10.5 -1\n",
			files: []string{"XRP_ETH-trades.json", `[[1705017600250,"13",null,"sell",10.5,2.0,21.0]]`},
		},
		{name: "freqtrade funding rates", files: []string{"X-8h-funding_rate.json", candles}, err: "funding rates"},
		{name: "freqtrade Feather", files: one("ARROW1\x00\x00\xff\xff"), err: "freqtrade convert-data --format-from feather --format-to json"},
		{name: "empty JSON", files: one("[ ]"), err: "the file has no rows"},
		{name: "truncated JSON", files: one(candles[:len(candles)-1]), err: "row 3: the JSON data is truncated"},
		{name: "JSON after the array", files: one(candles + candles), err: "more data follows"},
		{name: "nested JSON", files: one("[[[1,2]]]"), err: "row 1: want a JSON array of rows"},
		{name: "endless JSON row", files: one("[[" + strings.Repeat("1,", 50000)), err: "longer than 64 KiB"},
		{name: "long JSON of objects", files: one("[" + strings.Repeat(`{"a":1},`, 9000)), err: "this is JSON"},
		{name: "JSON in another order", files: one("[[1705017600,9,12,10,11,700]]"), err: `the 6 cells "1705017600,9,12,10,11,700"`},
		{
			name: "JSON strings with commas and escapes", options: history.Options{Columns: "time,-,close,volume"}, notice: "no open",
			files: one(`[["2024-01-1\u0032", "a, [b]", "1,200.50", 7]]`), want: "X 2024-01-12 2024-01-13 1200.5 1200.5 1200.5 1200.5 7\n",
		},
	}
}

func TestVendorLayoutsNeedNoOptions(t *testing.T) { check(t, vendorForms(t)) }

func TestLeanFolderGivesClassAndZone(t *testing.T) {
	for folder, want := range map[string]string{
		"equity/india/hour":    "X 2024-01-12T03:30:00 2024-01-12T04:30:00 5 5 5 5 7\n",
		"crypto/coinbase/hour": "X 2024-01-12T09:00:00 2024-01-12T10:00:00 50000 50000 50000 50000 7\n",
	} {
		dir := filepath.Join(t.TempDir(), folder)
		path := filepath.Join(dir, "x.csv")
		if os.MkdirAll(dir, 0o700) != nil || os.WriteFile(path, []byte("20240112 09:00,50000,50000,50000,50000,7\n"), 0o600) != nil {
			t.Fatal("cannot write", path)
		}
		if got, _, err := read(t, []string{path}, history.Options{Interval: time.Hour}); err != nil || got != want {
			t.Errorf("%s: got %q and error %v, want %q", folder, got, err, want)
		}
	}
}

func TestWeeksAndMonthsDatedByTheirLastDay(t *testing.T) {
	fridays := stamped("2024-03-15", "2024-03-22", "2024-03-28", "2024-04-05", "2024-04-12", "2024-04-16")
	weeks := spans("2024-03-11 2024-03-16", "2024-03-18 2024-03-23", "2024-03-25 2024-03-29", "2024-04-01 2024-04-06", "2024-04-08 2024-04-13", "2024-04-15 2024-04-17")
	two, fromFriday := stamped("2024-03-15", "2024-03-22"), spans("2024-03-15 2024-03-22", "2024-03-22 2024-03-29")
	check(t, []example{
		{name: "Fridays", files: one(fridays), want: weeks, notice: "were read as with --bar-time end"},
		{name: "the option", files: one(fridays), options: history.Options{BarTime: "end"}, want: weeks},
		{name: "with midnight", files: one(strings.ReplaceAll(fridays, ",1,1,1,1,1", " 00:00:00,1,1,1,1,1")), options: history.Options{BarTime: "end"}, want: weeks},
		{name: "the option overrides", files: one(two), options: history.Options{BarTime: "start"}, want: fromFriday},
		{name: "Yahoo", files: one(strings.NewReplacer("Close", "Close,Adj Close", ",1\n", ",1,1\n").Replace(two)), want: fromFriday, notice: "set --bar-time end"},
		{name: "Sundays", files: one(stamped("2024-03-17", "2024-03-24")), want: spans("2024-03-17 2024-03-24", "2024-03-24 2024-03-31"), notice: "set --bar-time end"},
		{
			name: "months", files: one(stamped("2024-02-29", "2024-03-28", "2024-04-30")), notice: "were read as with --bar-time end",
			want: spans("2024-02-01 2024-03-01", "2024-03-01 2024-03-29", "2024-04-01 2024-05-01"),
		},
		{
			name: "days at the close", files: one(stamped("2024-03-14 16:00", "2024-03-15 16:00")), notice: "if that is the close, set --bar-time end",
			want: spans("2024-03-14T16:00:00 2024-03-15T16:00:00", "2024-03-15T16:00:00 2024-03-16T16:00:00"),
		},
	})
}

// The rows, times and volumes were computed without Failshut.
func TestDownloadsGiveKnownFigures(t *testing.T) {
	for name, want := range map[string]string{
		"Quote-Equity-TCS-EQ-04-07-2025-to-04-08-2025.csv": "csv 21 close 63746228",
		"btc-usd-max.csv":           "coingecko 39 price 0",
		"nt-spy-minute-2011-03.csv": "ninjatrader 40 close 86882",
		"Gemini_BTCUSD_d.csv":       "cryptodatadownload 39 close 28591.5038277",
	} {
		s, err := history.Inspect(t.Context(), []string{recordings.Reference(t, "field/real/"+name)}, history.Options{BadRows: history.RepairBadRows})
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(s.Format, " ", s.Rows, " ", s.Files[0].Columns["close"], " ", s.Volume); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

// FuzzVendors covers the layouts that depend on the file's name, JSON, and flawed rows.
func FuzzVendors(f *testing.F) {
	names := []string{"X.csv", "20240712_spy_minute_trade.csv", "x_trade.csv", "DAT_ASCII_EURUSD_M1_2024.csv"}
	for _, e := range vendorForms(f) {
		if len(e.files[1]) < 1000 {
			f.Add([]byte(e.files[1]), uint8(0))
		}
	}
	f.Add([]byte("34200000,10000,12000,9000,11000,7\n34260000,0,11000,11000,11000,8\n"), uint8(9))
	f.Add([]byte(stamped("2024-03-15", "2024-03-22", "2024-03-28")+"2024-04-05,1,1,2,x,1\n"), uint8(4))
	f.Fuzz(func(t *testing.T, content []byte, choice uint8) {
		o := history.Options{BadRows: []string{"", history.SkipBadRows, history.RepairBadRows}[choice/4%3]}
		_, _, _ = read(t, write(t, names[choice%4], string(content)), o)
	})
}
