package daemon_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/alpaca/alpacatest"
	"github.com/failshut/failshut/venues/venuetest"
)

func TestBinanceRecvWindowLimitsLateOrders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newAdapterNode(t, "WEST_OPTIONS, recv_window: 1m", "WEST_OPTIONS, recv_window: 20s")
		r.start()
		for i, wantOrders := range map[market.Instrument]int{east: 1, west: 0} {
			x := r.exchanges[i]
			x.Inject(venuetest.OpPlace, venuetest.HoldRequest)
			r.do(func(c *strategy.Context) { c.Buy(i, market.Unit, strategy.Limit(10_010*cent)) })
			r.until("the order", func() bool { return len(x.Received()) == 1 })
			x.StepClock(21 * time.Second)
			r.until("the order's release", func() bool { x.Release(); return len(x.State().Orders) >= wantOrders })
			if got := len(x.State().Orders); got != wantOrders {
				t.Errorf("%s accepted %d orders that were 21 s late, want %d", i.Venue(), got, wantOrders)
			}
			x.Disconnect() // ends the request that waits for an answer
		}
	})
}

func TestBinanceOrderLimitAndPollInterval(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newAdapterNode(t, "EAST_OPTIONS", "EAST_OPTIONS, order_limit: 1, poll_every: 100ms")
		r.start()
		r.do(func(c *strategy.Context) {
			for _, i := range []market.Instrument{east, west} {
				c.Buy(i, 2*market.Unit, strategy.Limit(insideSpread))
				c.Buy(i, 3*market.Unit, strategy.Limit(insideSpread))
			}
		})
		r.expect("accepted BTCUSDT@EAST", "accepted BTCUSDT@WEST", "accepted BTCUSDT@WEST")
		r.until("an unsent order", func() bool { return r.logged("rate limit reached") > 0 })

		x := r.exchanges[east]
		const fills = 15 // at the default interval, finding them would take longer than waitLimit
		found := 0
		r.until("the fills whose events were lost", func() bool {
			if len(x.State().Fills) == found {
				x.InjectEvent(venuetest.Traded, venuetest.LoseEvent)
				r.must(x.Trade("BTCUSDT", market.Sell, market.Unit/10, insideSpread))
			}
			if r.take("fill BTCUSDT@EAST 0.1") {
				found++
			}
			return found == fills
		})
	})
}

func TestBinanceCancelFallsBackToREST(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newAdapterNode(t)
		r.start()
		r.restOnBoth()
		r.exchanges[east].Inject(venuetest.OpCancel, venuetest.FailBefore)
		r.do(func(c *strategy.Context) { c.Cancel(c.Working(east)[0].Decision) })
		r.expect("EAST /api/v3/order?", "cancelled BTCUSDT@EAST")
	})
}

// No node starts, so nothing connects to an environment's own hosts.
func TestEnvironmentDecidesWhetherLiveIsNeeded(t *testing.T) {
	const feed = `{venue: EAST, format: binance-spot, options: {environment: %s, stream_url: "ws://127.0.0.1:1", rest_url: "http://127.0.0.1:1"}}`
	atAlpaca := func(environment string) []string {
		return []string{"venues:\n", "venues:\n  - {name: ALPACA, kind: alpaca, accounts: [], options: {environment: " + environment + `, rest_url: "http://127.0.0.1:1"}}` + "\n"}
	}
	for name, c := range map[string]struct {
		edits func(environment string) []string
		valid string
		other string
		want  string
	}{
		"binance": {func(e string) []string { return []string{"EAST_OPTIONS", "EAST_OPTIONS, environment: " + e} }, "demo", "production", "live: true"},
		"alpaca":  {atAlpaca, "paper", "live", "live: true"},
		"binance feed": {func(e string) []string {
			return []string{"name: EAST,", "name: EAST, live: true,", "{venue: EAST, format: steady}", fmt.Sprintf(feed, e)}
		}, "production", "testnet", "test"},
	} {
		for _, environment := range []string{c.valid, c.other} {
			t.Run(name+"/"+environment, func(t *testing.T) {
				file, _ := newRealDaemon(t, c.edits(environment)...).load()
				if err := file.Err(); (err == nil) != (environment == c.valid) || err != nil && !strings.Contains(err.Error(), c.want) {
					t.Errorf("error %v, want one with %q only for %s", err, c.want, c.other)
				}
			})
		}
	}
}

var acme = market.MustListed("ALPACA", "ACME")

// alpacaKey writes the mock's key to files, and returns the options that name them.
func (r *twoMocks) alpacaKey() string {
	r.must(os.WriteFile(filepath.Join(r.folder, "id"), []byte(alpacatest.KeyID), 0o600))
	r.must(os.WriteFile(filepath.Join(r.folder, "secret"), []byte(alpacatest.SecretKey), 0o600))
	return `key_id: "file:id", secret_key: "file:secret"`
}

// startAtAlpaca starts a node that trades only ACME. Each of the four URL options has its own server.
func startAtAlpaca(t *testing.T, options string) (*adapterNode, *venuetest.Exchange) {
	r := newAdapterNode(t)
	x, err := venuetest.NewExchange(alpacatest.ExchangeConfig())
	r.must(err)
	mock := alpacatest.New(x)
	r.text = fmt.Sprintf(`node: {data: data}
venues:
  - {name: ALPACA, kind: alpaca, options: {%s, %s, rest_url: "http://%s", stream_url: "ws://%s/stream"},
     rate: {orders: 100, cancels: 100, questions: 10, reserve_bps: 2000}}
feeds:
  - {format: alpaca, options: {%[2]s, source: sip, rest_url: "http://%[5]s/v2", stream_url: "ws://%s/v2", timing: {timeout: 1m}}}
instruments: [{symbol: ACME}]
strategies: [{use: remote}]
orders: {absent_needed: 1}
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 50000, max_position_value: 1000000, max_daily_loss: 500}
`, options, r.alpacaKey(), r.serve("orders", mock), r.serve("updates", mock), r.serve("instruments", mock), r.serve("quotes", mock))
	r.open()
	r.until("an open gate and a live book", func() bool {
		q, _ := r.node.Board.Read(acme)
		return r.node.Up() && q.State == feeds.Live
	})
	return r, x
}

func TestAlpacaEndpointsAndRateLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, x := startAtAlpaca(t, "requests_per_minute: 30")
		r.expect("orders /v2/clock", "updates /stream", "instruments /v2/stocks/quotes/latest", "quotes /v2/sip")
		const burst = 30 // with the default, all would fit
		r.do(func(c *strategy.Context) {
			for n := range market.Price(burst) {
				c.Buy(acme, market.Unit, strategy.Limit(9_990*cent-n*cent), strategy.TimeInForce(market.IOC))
			}
		})
		r.until("an unsent order", func() bool { return r.logged("rate limit reached") > 0 })
		if n := len(x.Received()); n >= burst {
			t.Errorf("the venue received %d orders, want fewer than %d", n, burst)
		}
	})
}

// By default the order stays UNKNOWN, as the conformance kit checks.
func TestAlpacaAbsentAfterEndsUnknownOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, x := startAtAlpaca(t, "absent_after: 1m, no_resend: true") // a resend would place the order
		x.Inject(venuetest.OpPlace, venuetest.FailBefore)
		r.do(func(c *strategy.Context) { c.Buy(acme, market.Unit, strategy.Limit(9_990*cent)) })
		r.expect("unknown ACME@ALPACA", "rejected ACME@ALPACA absent")
	})
}
