package recordings

import "testing"

// Venue is like [Open] for a file of responses from a real venue. These are kept in the directory
// "venues" beside the one that FAILSHUT_DATA names.
func Venue(t testing.TB, name string) string {
	t.Helper()
	return locate(t, "../venues", name, venueSums)
}

// venueSums holds the SHA-256 of every file of venue responses.
var venueSums = map[string]string{
	"alpaca_paper_rest.jsonl":         "b1944a47495620859dbdc577aaab8f2f4024a14cd44ae21cd7f03621f891adff",
	"alpaca_trade_updates.jsonl":      "ce23ce23da77b8313679e78104d7d66fa04845267c3de4f997d1435d160c44d7",
	"binance_spot_exchange_info.json": "dcb918ea6b600736b41cc11346355d3b3735eed14eede6e033d4f3a176d312d8",
	"binance_spot_rest.jsonl":         "bb0964c5966bea00c2e19d6abba2b4ac9b20acb8048969fb9de7809d676db835",
	"binance_user_events.jsonl":       "b1685f9448811133ef4929a4d8956799d2a71b9a6dcfc3613c40b6a2b4073837",
	"coinbase_advanced_trades.jsonl":  "87da72079b6f52675791b30a7cc7b44ac00ee11c7656c477db3ddaaeb0efb867",
	"kraken_v2_book.jsonl":            "71fbb83ed0925a81de2b0a8e287d18e0261584b0e50d2ac1cb88506902ac46ce",
}
