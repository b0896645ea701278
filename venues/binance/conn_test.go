package binance

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"github.com/failshut/failshut/internal/wire/binanceapi"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
	"github.com/failshut/failshut/venues/binance/binancetest"
	"github.com/failshut/failshut/venues/venuetest"
)

func withMock(t *testing.T, cfg binancetest.Config, test func(*testing.T, *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, newFixture(t, cfg)) })
}

func TestOrderTypesReachTheExchange(t *testing.T) {
	withMock(t, binancetest.Config{}, func(t *testing.T, f *fixture) {
		c := f.logon()
		for i, n := range []orders.New{
			{Type: market.Limit, TIF: market.GTC, Price: px("49000.01")},
			{Type: market.Limit, TIF: market.GTC, Price: px("49000"), PostOnly: true},
			{Type: market.Limit, TIF: market.IOC, Price: px("49000")},
			{Type: market.Limit, TIF: market.FOK, Price: px("49000")},
			{Type: market.Market, TIF: market.IOC},
			{Type: market.Stop, TIF: market.GTC, StopPrice: px("51000")},
			{Type: market.Stop, TIF: market.GTC, StopPrice: px("51000"), Price: px("51001")},
		} {
			n.ID, n.Instrument, n.Side, n.Qty = f.nextID(), btc.Contract.Instrument, market.Buy, qty("0.012")
			f.place(c, n, venues.Taken)
			want := venuetest.OrderRequest{
				ClientID: string(n.ID), Symbol: "BTCUSDT", Side: n.Side, Type: n.Type, TIF: n.TIF, Qty: n.Qty,
				Price: n.Price, StopPrice: n.StopPrice, PostOnly: n.PostOnly, Deadline: time.Now().Add(5 * time.Second),
			}
			got := f.x.Received()[i]
			if got.Deadline.Equal(want.Deadline) {
				want.Deadline = got.Deadline
			}
			if got != want {
				t.Errorf("the exchange received %+v, want %+v", got, want)
			}
		}
	})
}

func TestUnsupportedOrdersAreRefusedByName(t *testing.T) {
	for want, n := range map[string]orders.New{
		"limit orders with time in force day":           {Type: market.Limit, TIF: market.Day},
		"market orders with time in force fok":          {Type: market.Market, TIF: market.FOK},
		"stop orders with time in force ioc":            {Type: market.Stop, TIF: market.IOC},
		"post-only limit orders with time in force ioc": {Type: market.Limit, TIF: market.IOC, PostOnly: true},
		"post-only stop orders with time in force gtc":  {Type: market.Stop, TIF: market.GTC, PostOnly: true},
	} {
		_, err := orderParams(n)
		wantError(t, err, want)
	}
}

func TestRejectionsGiveBinancesReason(t *testing.T) {
	withMock(t, binancetest.Config{MinNotional: amount("100")}, func(t *testing.T, f *fixture) {
		c := f.logon()
		for want, change := range map[string]func(*orders.New){
			"Filter failure: NOTIONAL":              func(n *orders.New) { n.Type, n.Price, n.Qty = market.Market, 0, qty("0.001") },
			"Filter failure: PERCENT_PRICE_BY_SIDE": func(n *orders.New) { n.Price = px("9000") },
			"insufficient balance":                  func(n *orders.New) { n.Qty = qty("21") },
			"immediately match":                     func(n *orders.New) { n.Price, n.PostOnly = px("50001"), true },
			"trigger immediately":                   func(n *orders.New) { n.Type, n.StopPrice = market.Stop, px("49000") },
		} {
			n := f.bid()
			change(&n)
			wantError(t, f.place(c, n, venues.Refused).Err, want)
		}
		if out := c.Place(f.ctx(), f.bid(), f.env.Now()-market.Timestamp(6*time.Second)); !errors.Is(out.Err, venues.ErrClock) {
			t.Errorf("old timestamp: %v, want ErrClock", out.Err)
		}
	})
}

func TestOnlyDocumentedRejectionsAreDefinite(t *testing.T) {
	for _, c := range []struct {
		e    apiError
		want venues.Result
	}{
		{apiError{status: 400, code: -1013}, venues.Refused},
		{apiError{status: 400, code: -1014}, venues.Refused},
		{apiError{status: 400, code: -1018}, venues.Refused},
		{apiError{status: 400, code: -1020}, venues.Refused},
		{apiError{status: 400, code: -1102}, venues.Refused},
		{apiError{status: 400, code: -1220}, venues.Refused},
		{apiError{status: 400, code: -1008}, venues.Unknown},
		{apiError{status: 400, code: -1016}, venues.Unknown},
		{apiError{status: 401, code: -2015}, venues.Refused},
		{apiError{status: 418, code: -1003}, venues.Refused},
		{apiError{status: 400, code: -2010, msg: "Market is closed."}, venues.Refused},
		{apiError{status: 400, code: -2010, msg: "Duplicate order sent."}, venues.Unknown},
		{apiError{status: 400, code: -1000}, venues.Unknown},
		{apiError{status: 400, code: -1001}, venues.Unknown},
		{apiError{status: 400, code: -1006}, venues.Unknown},
		{apiError{status: 408, code: -1007}, venues.Unknown},
		{apiError{status: 403}, venues.Unknown},
		{apiError{status: 500, code: -2010}, venues.Unknown},
		{apiError{status: 503, code: -2013}, venues.Unknown},
		{apiError{code: -1013}, venues.Unknown},
	} {
		if got := resultOf(&c.e); got != c.want || errors.Is(&c.e, venues.ErrNotFound) {
			t.Errorf("%v: %s, want %s and no proof of absence", &c.e, got, c.want)
		}
	}
}

func TestCancelledOrderIsFoundByItsOriginalID(t *testing.T) {
	withMock(t, binancetest.Config{}, func(t *testing.T, f *fixture) {
		c, n := f.logon(), f.bid()
		f.place(c, n, venues.Taken)
		f.cancel(c, n, venues.Taken)
		o, err := c.Order(f.ctx(), orders.Question{ID: n.ID, Instrument: n.Instrument})
		if err != nil || o.ID != n.ID || o.Status != orders.StatusCanceled {
			t.Errorf("Order = %+v, %v; want %s cancelled", o, err, n.ID)
		}
		if out := f.cancel(c, n, venues.Refused); errors.Is(out.Err, venues.ErrNotFound) {
			t.Error("a refused cancel counts as absence")
		}
	})
}

func TestReusedOrderNumberIsNotTakenForTheOldOrder(t *testing.T) {
	withMock(t, binancetest.Config{}, func(t *testing.T, f *fixture) {
		old := f.bid()
		number := f.place(f.logon(), old, venues.Taken).Order.OrderID
		f.x.Wipe()
		c := f.logon()
		f.place(c, f.bid(), venues.Taken)
		if _, err := c.Order(f.ctx(), orders.Question{ID: old.ID, OrderID: number, Instrument: old.Instrument}); !errors.Is(err, venues.ErrNotFound) {
			t.Errorf("Order: %v, want ErrNotFound", err)
		}
		out := c.Cancel(f.ctx(), orders.Cancel{ID: f.nextID(), Orig: old.ID, OrderID: number, Instrument: old.Instrument})
		if out.Result != venues.Refused || !f.x.State().Orders[0].Status.Open() {
			t.Errorf("Cancel = %s, want it refused and the new order open", out.Result)
		}
	})
}

func TestCancelFallsBackToREST(t *testing.T) {
	for name, c := range map[string]struct {
		fault venuetest.Fault
		want  venues.Result
	}{
		"request lost": {venuetest.LoseRequest, venues.Taken},
		"server error": {venuetest.FailBefore, venues.Taken},
		"answer lost":  {venuetest.LoseAnswer, venues.Unknown},
	} {
		t.Run(name, func(t *testing.T) {
			withMock(t, binancetest.Config{}, func(t *testing.T, f *fixture) {
				conn, n := f.logon(), f.bid()
				f.place(conn, n, venues.Taken)
				f.x.Inject(venuetest.OpCancel, c.fault)
				f.cancel(conn, n, c.want)
				if calls := f.restCalls.Load(); calls != 1 || f.x.State().Orders[0].Status.Open() {
					t.Errorf("%d REST requests and %+v, want 1 and the order cancelled", calls, f.x.State().Orders)
				}
			})
		})
	}
}

func TestOrdersCanBeCancelledWhileTheWebSocketAPIIsDown(t *testing.T) {
	withMock(t, binancetest.Config{}, func(t *testing.T, f *fixture) {
		c, first := f.logon(), f.bid()
		f.place(c, first, venues.Taken)
		f.place(c, f.bid(), venues.Taken)
		f.serveSocket(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })

		c = f.logon()
		wantError(t, f.place(c, f.bid(), venues.Unsent).Err, "WebSocket API is unavailable")
		if listings, err := c.Instruments(f.ctx()); len(listings) != 2 {
			t.Errorf("Instruments = %v, %v", listings, err)
		}
		f.cancel(c, first, venues.Taken)
		if err := c.CancelAll(f.ctx(), market.Instrument{}); err != nil {
			t.Error(err)
		}
		f.stream.tasks.Wait()
		wantError(t, f.stream.failure, "retrying the WebSocket API")

		_, err := f.tryLogon() // nothing is left to cancel
		wantError(t, err, "status 503")
	})
}

func TestFirewallPausesTheSessionOnceNothingCanBeCancelled(t *testing.T) {
	withMock(t, binancetest.Config{}, func(t *testing.T, f *fixture) {
		n := f.bid()
		f.place(f.logon(), n, venues.Taken)
		f.serveSocket(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
		f.cancel(f.logon(), n, venues.Taken)
		wantError(t, binanceapi.For(f.opts.RESTURL).Take(time.Now(), 1, binanceapi.Normal), "status 403")

		_, err := f.tryLogon()
		if _, pauses := errors.AsType[*venues.RateLimitError](err); !pauses {
			t.Errorf("logon: %v, want a RateLimitError", err)
		}
	})
}

func TestTooManyOrdersDoNotPauseCancels(t *testing.T) {
	withMock(t, binancetest.Config{OrderLimit: 1}, func(t *testing.T, f *fixture) {
		c, n := f.logon(), f.bid()
		f.place(c, n, venues.Taken)
		if _, pausesAll := errors.AsType[*venues.RateLimitError](f.place(c, f.bid(), venues.Refused).Err); pausesAll {
			t.Error("the order limit would stop the session's cancels")
		}
		f.cancel(c, n, venues.Taken)
		<-time.After(11 * time.Second)
		f.place(c, f.bid(), venues.Taken)
	})
}

func TestRateLimitIsSharedWithFeeds(t *testing.T) {
	withMock(t, binancetest.Config{WeightLimit: 100}, func(t *testing.T, f *fixture) {
		c, feed := f.logon(), binanceapi.For(f.opts.RESTURL)
		must(c.Working(f.ctx()))
		wantError(t, feed.Take(time.Now(), 5, binanceapi.Normal), "86 of 100")

		_, err := c.Working(f.ctx())
		if limited, ok := errors.AsType[*venues.RateLimitError](err); !ok || limited.RetryAfter.Truncate(time.Second) != time.Minute {
			t.Fatalf("over the limit: %v, want a wait until the next minute", err)
		}
		wantError(t, feed.Take(time.Now(), 0, binanceapi.Cancel), "limit was exceeded")

		<-time.After(61 * time.Second)
		feed.Block(time.Now(), http.StatusTeapot, time.Hour)
		f.place(c, f.bid(), venues.Unsent)
	})
}

func TestFillsAreReadAcrossPagesAndDays(t *testing.T) {
	withMock(t, binancetest.Config{}, func(t *testing.T, f *fixture) {
		must(f.x.PlaceManual(venuetest.OrderRequest{
			Symbol: "BTCUSDT", Side: market.Buy, Type: market.Limit, TIF: market.GTC, Qty: qty("2"), Price: px("50000"),
		}))
		fill := func(n int) {
			for range n {
				must(0, f.x.Trade("BTCUSDT", market.Sell, qty("0.001"), px("50000")))
			}
		}
		fill(3)
		<-time.After(time.Second)
		since := f.env.Now()
		fill(pageSize + 1) // in the same millisecond
		<-time.After(72 * time.Hour)
		fill(1)
		fills := must(f.logon().Fills(f.ctx(), since))
		want := venues.Fill{
			ExecID: "BTCUSDT/1/4", OrderID: "BTCUSDT/1", Instrument: btc.Contract.Instrument, Side: market.Buy,
			Qty: qty("0.001"), Price: px("50000"), Time: since, Fee: qty("0.000001"), FeeAsset: "BTC", Maker: true,
		}
		if len(fills) != pageSize+2 || fills[0] != want {
			t.Errorf("%d fills, the first %+v; want %d, the first %+v", len(fills), fills[0], pageSize+2, want)
		}
	})
}

func TestInstrumentsOmitsUnknownSymbols(t *testing.T) {
	withMock(t, binancetest.Config{MinNotional: amount("5")}, func(t *testing.T, f *fixture) {
		f.env.Contracts = []market.Contract{listing("NONE", "1").Contract, eth.Contract}
		got := must(f.logon().Instruments(f.ctx()))
		if want := usualListing(eth, "5"); len(got) != 1 || got[0] != want {
			t.Errorf("Instruments = %+v, want only %+v", got, want)
		}
	})
}

// script serves a socket that answers the first request with frames, in which KEY is the API key.
// It then stops reading, so it answers no ping.
func (f *fixture) script(frames ...string) {
	f.serveSocket(func(w http.ResponseWriter, r *http.Request) {
		ws := must(websocket.Accept(w, r, nil))
		defer func() { _ = ws.CloseNow() }()
		_, _, _ = ws.Read(f.t.Context())
		for _, frame := range frames {
			_ = ws.Write(f.t.Context(), websocket.MessageText, []byte(strings.ReplaceAll(frame, "KEY", f.key.APIKey)))
		}
		<-f.t.Context().Done()
	})
}

func TestBadFramesEndTheConnectionWithoutRevealingTheKey(t *testing.T) {
	for want, frame := range map[string]string{
		"malformed frame":        `{"id":`,
		"neither a response":     `{}`,
		"code -2015":             `{"id":null,"status":401,"error":{"code":-2015,"msg":"Bad key KEY"}}`,
		"ended the event stream": `{"subscriptionId":0,"event":{"e":"eventStreamTerminated","E":1}}`,
		"shutting down":          `{"event":{"e":"serverShutdown","E":1}}`,
		"unknown value":          `{"event":{"e":"KEY"}}`,
		"binance: ping":          `{"id":1,"status":400,"error":{"code":-1022,"msg":"Bad signature for KEY"}}`,
	} {
		withMock(t, binancetest.Config{}, func(t *testing.T, f *fixture) {
			f.script(frame)
			c, err := f.tryLogon()
			<-time.After(time.Minute)
			_ = c.Close()
			f.stream.tasks.Wait()
			wantError(t, f.stream.failure, want)
			if text := fmt.Sprintf("%+v %+v", err, f.stream.failure); err == nil || strings.Contains(text, f.key.APIKey) {
				t.Errorf("errors = %s, want a failed logon and no API key", text)
			}
		})
	}
}

func TestBadCredentialsAreExplainedAndNotQuoted(t *testing.T) {
	other := binancetest.NewKey()
	body := strings.Split(other.PrivatePEM, "\n")[1]
	for _, c := range []struct{ apiKey, privateKey, want string }{
		{privateKey: other.PrivatePEM, want: "Signature for this request is not valid"},
		{privateKey: body, want: "private_key: not in PEM format"},
		{privateKey: strings.ReplaceAll(other.PrivatePEM, "PRIVATE", "ENCRYPTED PRIVATE"), want: "encrypted keys"},
		{privateKey: strings.Replace(other.PrivatePEM, "MC4C", "MC5C", 1), want: "not an Ed25519 private key"},
		{apiKey: other.APIKey, want: "Invalid API-key"},
		{apiKey: other.PrivatePEM, want: "api_key: contains spaces"},
	} {
		withMock(t, binancetest.Config{}, func(t *testing.T, f *fixture) {
			if c.apiKey != "" {
				f.opts.APIKey = secretFile(t, c.apiKey)
			} else {
				f.opts.PrivateKey = secretFile(t, c.privateKey)
			}
			_, err := f.tryLogon()
			wantError(t, err, c.want)
			if text := fmt.Sprint(err); strings.Contains(text, body[30:]) || strings.Contains(text, other.APIKey) {
				t.Errorf("error %q quotes a credential", text)
			}
		})
	}
}
