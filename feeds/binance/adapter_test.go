package binance_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/binance"
	"github.com/failshut/failshut/feeds/wsfeed"
	"github.com/failshut/failshut/internal/testing/recordings"
	"github.com/failshut/failshut/market"
)

func options(a feeds.Adapter) *binance.Options { return a.New().(*binance.Options) }

func TestDefaultEndpoints(t *testing.T) {
	testnet := options(binance.SpotAdapter())
	testnet.Environment = "testnet"
	for o, want := range map[*binance.Options][]string{
		options(binance.SpotAdapter()): {"wss://stream.binance.com/stream?streams=x@depth@100ms/x@bookTicker/x@trade", "https://api.binance.com/api/v3"},
		testnet:                        {"wss://stream.testnet.binance.vision/stream?streams=x@depth@100ms/x@bookTicker/x@trade", "https://testnet.binance.vision/api/v3"},
		options(binance.USDMAdapter()): {
			"wss://fstream.binance.com/public/stream?streams=x@depth@100ms/x@bookTicker",
			"wss://fstream.binance.com/market/stream?streams=x@aggTrade", "https://fapi.binance.com/fapi/v1",
		},
		options(binance.COINMAdapter()): {"wss://dstream.binance.com/stream?streams=x@depth@100ms/x@bookTicker/x@aggTrade", "https://dapi.binance.com/dapi/v1"},
	} {
		if got := o.URLs("X", "X"); !slices.Equal(got, want) || o.Validate() != nil || o.Profile().Production {
			t.Errorf("URLs = %q with %+v and error %v, want %q without live: true", got, o.Profile(), o.Validate(), want)
		}
		o.StreamURL, o.RESTURL = "ws://127.0.0.1:1/", "http://127.0.0.1:1/"
		if got := strings.Join(o.URLs("X"), " "); strings.Contains(got, "binance") || strings.Contains(got, "1//") {
			t.Errorf("overridden URLs = %s", got)
		}
	}
}

func TestProfileMarksTestPrices(t *testing.T) {
	for _, c := range []struct {
		environment, stream string
		want                bool
	}{
		{"", "", false},
		{"production", "ws://127.0.0.1:1", false},
		{"", "wss://stream.binance.com", false},
		{"testnet", "", true},
		{"demo", "", true},
		{"", "wss://stream.testnet.binance.vision", true},
	} {
		o := options(binance.SpotAdapter())
		o.Environment, o.StreamURL = c.environment, c.stream
		if got := o.Profile().TestPrices; got != c.want {
			t.Errorf("environment %q, stream_url %q: TestPrices = %t, want %t", c.environment, c.stream, got, c.want)
		}
	}
}

func TestOpenRejectsInvalidOptionsAndSymbols(t *testing.T) {
	for want, change := range map[string]func(*binance.Options, *feeds.Env){
		`environment is "demo"`:             func(o *binance.Options, _ *feeds.Env) { o.Environment = "demo" },
		"set both":                          func(o *binance.Options, _ *feeds.Env) { o.RESTURL = "" },
		"stream_url is invalid":             func(o *binance.Options, _ *feeds.Env) { o.StreamURL = o.RESTURL },
		"are base URLs":                     func(o *binance.Options, _ *feeds.Env) { o.StreamURL += "?streams=x" },
		"depth is 5000":                     func(o *binance.Options, _ *feeds.Env) { o.Depth = 5000 },
		"silence is -1ns":                   func(o *binance.Options, _ *feeds.Env) { o.Silence = -1 },
		"timing.ping":                       func(o *binance.Options, _ *feeds.Env) { o.Timing.Ping = 1 },
		"has 0 symbols":                     func(_ *binance.Options, e *feeds.Env) { e.Symbols = nil },
		`"btcusdt", want upper-case`:        func(_ *binance.Options, e *feeds.Env) { e.Symbols[0] = "btcusdt" },
		`symbol is "A&B"`:                   func(_ *binance.Options, e *feeds.Env) { e.Symbols[0] = "A&B" },
		"BTCUSD_PERP: COIN-M inverse contr": func(_ *binance.Options, e *feeds.Env) { e.Symbols[0] = "BTCUSD_PERP" },
	} {
		o, env := options(binance.USDMAdapter()), feeds.Env{Symbols: []market.Symbol{"BTCUSDT"}}
		o.StreamURL, o.RESTURL = "ws://127.0.0.1:1", "http://127.0.0.1:1"
		change(o, &env)
		if _, err := o.Open(env); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error = %v, want %q", err, want)
		}
	}
}

func TestShutdownNoticeEndsSession(t *testing.T) {
	if binance.Inspect([]byte(`{"stream":"!serverShutdown","data":{"e":"serverShutdown","E":1770123456789}}`)) == nil {
		t.Error("the notice was ignored")
	}
	if err := binance.Inspect([]byte(`{"e":"trade","s":"A","p":"1","q":"1"}`)); err != nil {
		t.Errorf("a trade ends the session: %v", err)
	}
}

func describe(l feeds.Listing) string {
	c := l.Contract
	return fmt.Sprintf("%s/%s tick %s lot %s from %s notional %s size %s %s inverse %t",
		l.Base, c.Currency, c.Tick, c.Lot, c.MinQty, l.MinNotional, c.Multiplier, l.Status, l.Inverse)
}

func TestRealSpotExchangeInfo(t *testing.T) {
	body, err := os.ReadFile(recordings.Venue(t, "binance_spot_exchange_info.json"))
	if err != nil {
		t.Fatal(err)
	}
	got, err := options(binance.SpotAdapter()).ParseExchangeInfo(body, "SHIBUSDT", "BCCBTC")
	if err != nil {
		t.Fatal(err)
	}
	for n, want := range []string{
		"SHIB/USDT tick 0.00000001 lot 1 from 1 notional 10 size 1 trading inverse false",
		"BCC/BTC tick 0.000001 lot 0.001 from 0.001 notional 0.0001 size 1 halted inverse false",
	} {
		if describe(got[n]) != want {
			t.Errorf("listing = %s, want %s", describe(got[n]), want)
		}
	}
}

const futuresInfo = `{"symbols":[{"symbol":"ODD","filters":7},
{"symbol":"XUSDT","status":"SETTLING","baseAsset":"X","quoteAsset":"USDT","filters":[{"filterType":"PRICE_FILTER","tickSize":"0.10"},
 {"filterType":"LOT_SIZE","minQty":"0.002","maxQty":"1000","stepSize":"0.001"},{"filterType":"MIN_NOTIONAL","notional":"100"}]},
{"symbol":"XUSD_PERP","contractStatus":"TRADING","contractSize":10,"baseAsset":"X","quoteAsset":"USD","filters":[
 {"filterType":"PRICE_FILTER","tickSize":"0.01"},{"filterType":"LOT_SIZE","minQty":"1","maxQty":"1000000","stepSize":"1"}]}]}`

func TestFuturesInstruments(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if uri := r.URL.RequestURI(); uri == "/fapi/v1/exchangeInfo" || uri == "/dapi/v1/exchangeInfo" {
			_, _ = w.Write([]byte(futuresInfo))
		}
	}))
	defer server.Close()
	for _, c := range []struct {
		adapter feeds.Adapter
		symbol  market.Symbol
		want    string
	}{
		{binance.USDMAdapter(), "XUSDT", "X/USDT tick 0.1 lot 0.001 from 0.002 notional 100 size 1 closed inverse false"},
		{binance.COINMAdapter(), "XUSD_PERP", "X/USD tick 0.01 lot 1 from 1 notional 0 size 10 trading inverse true"},
		{binance.COINMAdapter(), "XUSDT", `contractSize is ""`},
		{binance.USDMAdapter(), "YUSDT", "does not list the symbol YUSDT"},
		{binance.USDMAdapter(), "ODD", "exchangeInfo of ODD"},
	} {
		o := options(c.adapter)
		o.StreamURL, o.RESTURL = "ws"+strings.TrimPrefix(server.URL, "http"), server.URL
		listings, err := o.Instruments(t.Context(), feeds.Env{Symbols: []market.Symbol{c.symbol}})
		got := fmt.Sprint(err)
		if err == nil {
			got = describe(listings[0])
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s %s: got %s, want %s", c.adapter.Name, c.symbol, got, c.want)
		}
	}
}

func TestBanAppliesToEveryFeedOfHost(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.Header().Set("Retry-After", "3600")
		w.WriteHeader(http.StatusTeapot)
	}))
	defer server.Close()
	defer binance.ForgetBudget(server.URL) // a later test may get the same port
	for range 2 {
		o := options(binance.SpotAdapter())
		o.StreamURL, o.RESTURL = "ws"+strings.TrimPrefix(server.URL, "http"), server.URL
		_, err := o.Instruments(t.Context(), feeds.Env{Symbols: []market.Symbol{"A"}})
		if _, ok := errors.AsType[*wsfeed.ThrottledError](err); !ok || requests.Load() != 1 {
			t.Fatalf("error = %v after %d requests, want a ban after one", err, requests.Load())
		}
	}
}

func TestFirewallPausesRequests(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.Header().Set("Retry-After", "3600")
		w.WriteHeader(http.StatusForbidden)
	}))
	defer server.Close()
	defer binance.ForgetBudget(server.URL)
	o := options(binance.SpotAdapter())
	o.StreamURL, o.RESTURL = "ws"+strings.TrimPrefix(server.URL, "http"), server.URL
	var err error
	for range 2 {
		_, err = o.Instruments(t.Context(), feeds.Env{Symbols: []market.Symbol{"A"}})
	}
	if _, ok := errors.AsType[*wsfeed.ThrottledError](err); !ok || requests.Load() != 1 {
		t.Errorf("error = %v after %d requests, want a pause after one", err, requests.Load())
	}
}

func FuzzExchangeInfo(f *testing.F) {
	f.Add([]byte(futuresInfo))
	f.Fuzz(func(t *testing.T, body []byte) {
		for _, a := range []feeds.Adapter{binance.USDMAdapter(), binance.COINMAdapter()} {
			listings, err := options(a).ParseExchangeInfo(body, "XUSD_PERP")
			if err == nil && (len(listings) != 1 || listings[0].Contract.Validate() != nil) {
				t.Fatalf("listings = %+v without an error, want one valid contract", listings)
			}
		}
	})
}
