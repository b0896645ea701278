package binance

import "github.com/failshut/failshut/market"

const production = "production"

// service holds the endpoints and request weights of one segment.
type service struct {
	name    string
	venue   market.Venue
	example market.Symbol
	hosts   map[string]hosts // by environment
	routes  []route

	api          string      // path prefix of REST requests
	depthWeights map[int]int // by number of levels
	infoWeight   int
}

// hosts holds base URLs.
type hosts struct{ stream, rest string }

// route is a WebSocket path and the streams that it serves for each symbol.
type route struct {
	path    string
	streams []string
}

var futuresWeights = map[int]int{100: 5, 500: 10, 1000: 20}

var services = [...]service{
	spot: {
		name: "binance-spot", venue: "BINANCE", example: "BTCUSDT",
		hosts: map[string]hosts{
			production: {"wss://stream.binance.com", "https://api.binance.com"},
			"demo":     {"wss://demo-stream.binance.com", "https://demo-api.binance.com"},
			"testnet":  {"wss://stream.testnet.binance.vision", "https://testnet.binance.vision"},
		},
		routes: []route{{"/stream", []string{"depth@100ms", "bookTicker", "trade"}}},
		api:    "/api/v3", depthWeights: map[int]int{100: 5, 500: 25, 1000: 50, 5000: 250}, infoWeight: 20,
	},
	usdM: {
		name: "binance-usdm", venue: "BINANCE-USDM", example: "BTCUSDT",
		hosts: map[string]hosts{production: {"wss://fstream.binance.com", "https://fapi.binance.com"}},
		// Each path accepts the streams of the other, but never delivers them.
		routes: []route{{"/public/stream", []string{"depth@100ms", "bookTicker"}}, {"/market/stream", []string{"aggTrade"}}},
		api:    "/fapi/v1", depthWeights: futuresWeights, infoWeight: 1,
	},
	coinM: {
		name: "binance-coinm", venue: "BINANCE-COINM", example: "BTCUSD_PERP",
		hosts:  map[string]hosts{production: {"wss://dstream.binance.com", "https://dapi.binance.com"}},
		routes: []route{{"/stream", []string{"depth@100ms", "bookTicker", "aggTrade"}}},
		api:    "/dapi/v1", depthWeights: futuresWeights, infoWeight: 1,
	},
}
