package recordings

import "testing"

// historyFolder holds the files of bars, trades and quotes, relative to FAILSHUT_DATA.
const historyFolder = "../history"

// History is like [Open] for a file of bars, trades or quotes. These are kept in the directory
// "history" beside the one that FAILSHUT_DATA names.
func History(t testing.TB, name string) string {
	t.Helper()
	return locate(t, historyFolder, name, historySums)
}

// historySums holds the SHA-256 of every history file.
var historySums = map[string]string{
	"ADABTC-1m-2021-11-27.csv":             "5ceb1568e561c967b8fb0baff3e797207b69ace9cf00e9614bbdb5421762f751",
	"BTCUSDT-1h-2023-01.zip":               "dc06b1a54e18b2dc60fbd07a02c7c07369d92083440dd5b1e35d9f29a97cae0e",
	"BTCUSDT-1h-2025-06.csv":               "85d6c9090ef693f7ccb44c82d4a66cd504e57d3927ef8219a48005015f378c5b",
	"BTCUSDT-1h-2025-10.csv":               "5e26097b7c1842117f2bce0a9d57a58cd64cb0a9cb63bf0ece7fbb98135fb7a7",
	"FXSUSDT-aggTrades-2023-10-29.csv":     "bdb99d2b167c865c7cfd9cc3bb624d092efee803c7fe601d56d66dc7ad982877",
	"binance_BTCUSDT_trades.parquet":       "87a2f05284caea745ab6555553d63699b43fd2d399a11706535e35497a1db011",
	"databento_ESU4_NQU4_ohlcv-1m.dbn.zst": "14d5e1be0160566862dbe2e0b89c4b28131cbead14f921a04afc9539fd39a1ea",
	"mt4_GBPCAD1440.csv":                   "cae4efbe7e9854a65a878d427bd59cbff03cd96549e07e2428cfb557f8b4223d",
	"mt5_XAUUSD_Daily.csv":                 "e99029f94d9005fadb4e4f8f6a4fc1458d30e2a053b1b9ce79a382d923ae6fa0",
	"mt5_XAUUSD_H4.csv":                    "e3eb47e780d8aaa465bcd393e885628f5313fa51e64374330700cffa7b6532d4",
	"tardis_bitmex_trades_XBTUSD.csv":      "4ebcc8565f4941ff8879da65f2084cce127a5054edcf038a678fc13cc3eacc25",
	"tardis_huobi_quotes_BTC-USD.csv":      "c2a394bf40d10a5f02f652b941eaa9e091c3567ff78eb26ecaf86a65d33502ed",
	"truefx_USDJPY_ticks.csv":              "7f225e7aa3b5761ab3faa1be01a643dd30432d0700dbf6fc4bf6152a69a8a3e4",
	"yahoo_ORCL_1d.csv":                    "352b9e0985969d2eb27bfbf65049da3c68fd2a5eebc2d43bec7ccfe553521253",
	"yfinance_CALM_1d.csv":                 "901022e0014ca663cd6dd5b7aa176aac9b1ee54f182776beef2fcbb93ae4b74e",
}
