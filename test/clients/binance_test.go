//go:build linux

package clients_test

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/binance/binancetest"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/venuetest"
)

func TestBinanceClients(t *testing.T) {
	requireClients(t)
	for _, client := range []string{"sdk", "ccxt"} {
		t.Run(client, func(t *testing.T) {
			funds, _ := market.NotionalOf(10_000, 0)
			x, err := venuetest.NewExchange(venuetest.Config{
				Listings: []venuetest.Listing{{Base: "BTC", Price: 50_000e9, Contract: market.Contract{
					Instrument: market.MustListed("BINANCE", "BTCUSDT"), Currency: "USDT",
					Tick: 1e7, Lot: 1e6, MinQty: 1e6, MaxQty: 9000 * market.Unit, Multiplier: market.One,
				}}},
				Balances: map[string]market.Notional{"USDT": funds},
				Fees:     market.Fees{Taker: market.Percent / 10}, FeeAsset: venuetest.FeeInReceived,
			})
			if err != nil {
				t.Fatal(err)
			}
			cfg := binancetest.Config{Key: binancetest.NewKey()}
			cfg.MinNotional, _ = market.NotionalOf(5, 0)
			server := httptest.NewServer(binancetest.New(x, cfg))
			defer server.Close()

			runClient(t, "binance-"+client, map[string]string{
				"API_KEY": cfg.Key.APIKey, "PRIVATE_KEY": cfg.Key.PrivatePEM, "REST_URL": server.URL,
				"WS_URL": "ws" + strings.TrimPrefix(server.URL, "http") + binancetest.WebSocketPath,
			})

			var ids []string
			var statuses []sim.OrdStatus
			for _, o := range x.State().Orders {
				ids, statuses = append(ids, o.OrigClientID), append(statuses, o.Status)
			}
			if !slices.Equal(ids, []string{client + "-rest", client + "-ws", client + "-market"}) ||
				!slices.Equal(statuses, []sim.OrdStatus{sim.StatusCancelled, sim.StatusCancelled, sim.StatusFilled}) {
				t.Errorf("the exchange has the orders %q with the statuses %v", ids, statuses)
			}
		})
	}
}
