package e2e_test

import (
	"fmt"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds/feedtest"
	"github.com/failshut/failshut/internal/testing/binancefeed"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/binance/binancetest"
	"github.com/failshut/failshut/venues/venuetest"
)

// TestBinancePageNodeTrades runs the node file of the Binance page against the mocks. The fee of its
// buy is one lot of BTC, which is worth less than the minimum notional.
func TestBinancePageNodeTrades(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newDuel(t)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	amount := func(n int64) market.Notional {
		v, err := market.NotionalOf(n, 0)
		check(err)
		return v
	}
	x, err := venuetest.NewExchange(venuetest.Config{
		Listings: []venuetest.Listing{{Base: "BTC", Price: 50_000e9, Contract: market.Contract{
			Instrument: market.MustListed("BINANCE", "BTCUSDT"), Currency: "USDT",
			Tick: 1e7, Lot: 1e5, MinQty: 1e5, MaxQty: 9000 * market.Unit, Multiplier: market.One,
		}}},
		Balances: map[string]market.Notional{"USDT": amount(10_000), "BTC": amount(1)},
		Fees:     market.Fees{Taker: market.Percent}, FeeAsset: venuetest.FeeInReceived,
	})
	check(err)
	key := binancetest.NewKey()
	mock := httptest.NewServer(binancetest.New(x, binancetest.Config{Key: key, MinNotional: amount(10)}))
	t.Cleanup(mock.Close)
	prices := binancefeed.Synthetic(int(waitLimit / (10 * time.Millisecond)))
	feed := feedtest.NewServer(t, prices.Venue())

	page, err := os.ReadFile("docs/venues/binance.md")
	check(err)
	_, file, _ := strings.Cut(string(page), "```yaml\n")
	file, _, _ = strings.Cut(file, "```")
	file = strings.NewReplacer(
		"{environment: testnet}", binancefeed.Options(feed),
		"{environment: testnet,", fmt.Sprintf(`{recv_window: 1m, rest_url: %q, ws_url: "ws://%s%s",`, mock.URL, mock.Listener.Addr(), binancetest.WebSocketPath),
		"use: sma\n    bars: 1h", "use: cross", // hourly bars take too long
		"fast: 10, slow: 30", "fast: 2, slow: 5",
	).Replace(withLongTimeouts(file))
	if strings.Count(file, "rest_url") != 2 {
		t.Fatalf("an endpoint was not replaced:\n%s", file)
	}
	check(os.WriteFile(d.path("node.yaml"), []byte(file), 0o600))
	check(os.WriteFile(d.path("binance.pem"), []byte(key.PrivatePEM), 0o600))
	command := func(args ...string) *process {
		cmd := child(t, "product", args...)
		cmd.Dir, cmd.Env = d.dir, append(cmd.Env, "BINANCE_API_KEY="+key.APIKey)
		return startCommand(t, cmd)
	}
	var output string
	for _, args := range [][]string{
		{"config", "show", "node.yaml"}, {"venue", "check", "--config", "node.yaml"}, {"cluster", "init", "--config", "node.yaml"},
	} {
		p := command(args...)
		if p.end(t) != 0 {
			t.Fatalf("%v: %s%s", args, &p.out, &p.seen)
		}
		output += p.out.String() + p.seen.String()
	}
	node := command("run", "--config", "node.yaml")
	node.until(t, "gate: OPEN")
	for _, frame := range prices.Frames {
		if len(x.State().Fills) >= 2 {
			break
		}
		check(feed.Send(t.Context(), frame))
		nextPoll()
	}
	d.ask("failshut.trip/1", "trip", "--keep-stops=false", "--reason", "the end of the test", "--wait", "1m")
	positions := d.positionsSince(time.Now())
	if code := d.stop(node); code != 0 {
		t.Errorf("the node exited with status %d", code)
	}
	output += node.out.String() + node.seen.String()

	var fills []string
	for _, f := range x.State().Fills {
		fills = append(fills, fmt.Sprint(f.Order.Side, " ", f.Qty))
	}
	if got := strings.Join(fills, ", "); !strings.HasPrefix(got, "buy 0.01, sell 0.0099") {
		t.Fatalf("fills: %s; want a buy of 0.01 and a sale of what the fee left\n%s", got, output)
	}
	// The opening balance of 1 BTC is no position.
	want, err := x.State().Balances[0].Total.Sub(amount(1))
	if check(err); len(positions) != 1 || positions[0].(map[string]any)["qty"] != want.String() {
		t.Errorf("positions = %v, want %s BTC", positions, want)
	}
	for _, text := range []string{"below the venue's minimum", key.APIKey, strings.Split(key.PrivatePEM, "\n")[1]} {
		if strings.Contains(output, text) {
			t.Errorf("the output contains %q:\n%s", text, output)
		}
	}
}
