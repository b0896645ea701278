package daemon_test

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/failshut/failshut/feeds/feedtest"
	"github.com/failshut/failshut/internal/testing/binancefeed"
)

// openWithFeed starts a node whose only feed has the given format and options, and reads from h.
func (r *realDaemon) openWithFeed(format, options string, h http.Handler) {
	addr := r.serve("request", h)
	if format == "alpaca" {
		options += ", " + r.alpacaKey()
	}
	r.openOnPaper(format, fmt.Sprintf(`stream_url: "ws://%s", rest_url: "http://%[1]s", %s`, addr, options))
}

func (r *realDaemon) openOnPaper(format, options string) {
	r.text = fmt.Sprintf(`node: {data: data}
venues: [{name: X, kind: paper}]
feeds: [{format: %s, options: {%s}}]
instruments: [{symbol: BTCUSDT, currency: USDT, tick: 0.01, lot: 1, multiplier: 1}]
strategies: [{use: remote}]
risk:
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}
`, format, options)
	r.must(r.open())
}

// silentVenue accepts subscriptions, sends no market data and counts pings.
func silentVenue(format string, pings *atomic.Int64) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		c, err := websocket.Accept(w, q, &websocket.AcceptOptions{OnPingReceived: func(context.Context, []byte) bool { pings.Add(1); return true }})
		if err != nil {
			return
		}
		defer func() { _ = c.CloseNow() }()
		if format == "alpaca" {
			for _, text := range []string{"connected", "authenticated"} {
				_ = c.Write(q.Context(), websocket.MessageText, fmt.Appendf(nil, `[{"T":"success","msg":%q}]`, text)) // Read fails too
			}
		}
		for err == nil {
			_, _, err = c.Read(q.Context())
		}
	}
}

// With the defaults, 30 pings or 30 timeouts would take longer than waitLimit.
func TestFeedTiming(t *testing.T) {
	for _, format := range []string{"binance-spot", "alpaca"} {
		t.Run(format+"/ping", func(t *testing.T) {
			r, pings := newRealDaemon(t), new(atomic.Int64)
			r.openWithFeed(format, "timing: {ping: 2ms, timeout: 1m}", silentVenue(format, pings))
			r.until("30 pings", func() bool { return pings.Load() >= 30 })
		})
		t.Run(format+"/timeout and reconnect", func(t *testing.T) {
			r := newRealDaemon(t)
			r.openWithFeed(format, "timing: {timeout: 2ms, reconnect: 1ms, reconnect_max: 8ms}",
				http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
					if r.logged("no minimum order values") > 0 { // the node tries to load them before it starts
						<-q.Context().Done()
					}
				}))
			r.until("30 timeouts", func() bool { return r.logged("retry_in=") >= 30 })
			r.stop()
			for n, match := range regexp.MustCompile(`retry_in=(\S+)`).FindAllStringSubmatch(r.log.String(), -1) {
				bound := time.Millisecond << min(n, 3)
				if wait, err := time.ParseDuration(match[1]); err != nil || wait > bound {
					t.Errorf("retry %d came after %s, want at most %v", n+1, match[1], bound)
				}
			}
		})
	}
}

func TestBinanceFeedReconnectsAfterSilence(t *testing.T) {
	r := newRealDaemon(t)
	r.openWithFeed("binance-spot", "silence: 20ms, timing: {reconnect: 1ms}", silentVenue("binance-spot", new(atomic.Int64)))
	r.until("two reconnects", func() bool { return r.logged("no data for 20ms") >= 2 })
}

func TestBinanceFeedDepthLimitsSnapshots(t *testing.T) {
	r, prices := newRealDaemon(t), binancefeed.Synthetic(1)
	venue := prices.Venue()
	answer := venue.HTTP
	venue.HTTP = func(w http.ResponseWriter, q *http.Request) {
		_ = r.record("request", q.URL)
		answer(w, q)
	}
	server := feedtest.NewServer(t, venue)
	r.openOnPaper("binance-spot", fmt.Sprintf("stream_url: %q, rest_url: %q, depth: 500, timing: {timeout: 1m}", server.WebSocketURL, server.URL))
	r.must(server.Send(t.Context(), prices.Frames[0]))
	r.expect("request /api/v3/depth?symbol=BTCUSDT&limit=500")
}
