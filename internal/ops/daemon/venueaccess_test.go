package daemon_test

import (
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/util/condition"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/alpaca/alpacatest"
)

// keyFault makes the venue refuse the key, and counts the requests that it refuses.
type keyFault struct {
	failure nodetest.Failure
	reads   bool // also for requests other than orders and cancels

	orders, all atomic.Int64
}

func (f *keyFault) judge(q nodetest.Request) nodetest.Treatment {
	if q.Kind == nodetest.PastBars || q.Kind == nodetest.Query && !f.reads {
		return nodetest.Treatment{}
	}
	if q.Kind == nodetest.NewOrder {
		f.orders.Add(1)
	}
	f.all.Add(1)
	return nodetest.Treatment{Failure: f.failure}
}

func (r *trader) stopIntercepting() {
	r.Gateway.Intercept(func(nodetest.Request) nodetest.Treatment { return nodetest.Treatment{} })
}

func (r *trader) accountCondition() condition.Condition {
	if all := r.node().AccountOf("A1").Conditions(); len(all) > 0 {
		return all[0]
	}
	return condition.Condition{}
}

// staysSuspended checks each second that the account shows one unbroken condition, and does not trade.
func (r *trader) staysSuspended(d time.Duration, code condition.Code, text string) {
	r.t.Helper()
	since := r.accountCondition().Since
	for range d / time.Second {
		r.Pass(time.Second)
		c, shown := r.accountCondition(), r.node().Admin.Firm(r.t.Context()).Accounts[0]
		if c.Code != code || c.Since != since || !strings.Contains(c.Text, text) {
			r.t.Fatalf("condition = %+v, want %s since %s with %q", c, code, since, text)
		}
		if shown.State == api.AccountTrading || string(shown.Reason) != string(code) {
			r.t.Fatalf("status shows the account as %s because of %q, want it restricted by %s", shown.State, shown.Reason, code)
		}
	}
}

func (r *trader) expectNoCondition() {
	r.t.Helper()
	if c := r.accountCondition(); !c.IsZero() || !r.isOpen() {
		r.t.Fatalf("condition = %+v, mode %s; want none and an open account", c, r.mode())
	}
}

const (
	binanceKeyText = "Invalid API-key, IP, or permissions for action."
	stoppedFive    = "holds 5, gtc sell 5 stop 97.03"
)

func TestExitWaitsForRefusedKey(t *testing.T) {
	for name, tc := range map[string]struct {
		with    func(*testing.T, int, func(*trader), ...string)
		asset   func(int) market.Instrument
		failure nodetest.Failure
		reads   bool
		text    string
	}{
		"Binance revokes the session": {withCoins, coin, nodetest.RevokeSession, false, binanceKeyText},
		"Binance keeps the session":   {withCoins, coin, nodetest.RefuseKey, false, binanceKeyText},
		"Alpaca refuses trading":      {withStocks, stock, nodetest.RefuseKey, false, "unauthorized."},
		"Alpaca refuses everything":   {withStocks, stock, nodetest.RefuseKey, true, "unauthorized."},
	} {
		for _, way := range []string{"take-profit", "target"} {
			t.Run(name+"/"+way, func(t *testing.T) {
				tc.with(t, 2, func(r *trader) {
					held, other := tc.asset(0), tc.asset(1)
					r.start()
					r.buyBracket(held, 5*share)
					fault := &keyFault{failure: tc.failure, reads: tc.reads}
					r.Gateway.Intercept(fault.judge)
					waysOut[way](r, held)
					r.Pass(soon)
					r.do(func(c *strategy.Context) { c.Buy(other, share) })
					r.staysSuspended(70*time.Second, condition.KeyRefused, tc.text)
					r.expect(held, 0, stoppedFive)
					if logons := r.Log.Count("code=logon"); fault.orders.Load() > 0 || fault.all.Load() > 30 || logons > 2 {
						r.t.Errorf("%d requests were refused, %d of them orders, and there were %d logons; want at most 30, 0 and 2",
							fault.all.Load(), fault.orders.Load(), logons)
					}
					if u := r.account().Unprotected; len(u) > 0 {
						r.t.Errorf("unprotected = %+v, although the stop is at the venue", u)
					}
					r.stopIntercepting()
					r.expect(held, 20*time.Second, "holds 0")
					r.Pass(soon)
					r.expect(other, 0, "holds 0")
					r.expectNoCondition()
					r.expectHealthy()
				})
			})
		}
	}
}

func TestTrailingStopMovesOnceKeyWorksAgain(t *testing.T) {
	withCoins(t, 1, func(r *trader) {
		r.start()
		r.do(func(c *strategy.Context) { c.Buy(coin(0), 5*share, strategy.Trail(2*dollar)) })
		r.Pass(soon)
		before := r.Holding(coin(0))
		fault := &keyFault{failure: nodetest.RevokeSession}
		r.Gateway.Intercept(fault.judge)
		r.must(r.Move(coin(0).Symbol(), 104*dollar))
		r.Pass(time.Minute)
		r.staysSuspended(time.Minute, condition.KeyRefused, binanceKeyText)
		r.expect(coin(0), 0, before)
		if logons := r.Log.Count("code=logon"); logons > 2 {
			r.t.Errorf("%d logons, want at most 2", logons)
		}
		r.stopIntercepting()
		r.expect(coin(0), 20*time.Second, "holds 5, gtc sell 5 stop 102")
	})
}

func TestExitFollowsDeletedKey(t *testing.T) {
	withCoins(t, 1, func(r *trader) {
		r.start()
		r.buyBracket(coin(0), 5*share)
		r.Gateway.Intercept((&keyFault{failure: nodetest.RevokeSession, reads: true}).judge)
		waysOut["target"](r, coin(0))
		r.Pass(soon)
		r.staysSuspended(time.Minute, condition.KeyRefused, binanceKeyText)
		r.expect(coin(0), 0, stoppedFive)
		r.stopIntercepting()
		r.expect(coin(0), time.Minute, "holds 0")
	})
}

func TestIdleAccountNoticesRefusedKey(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.buyBracket(stock(0), 5*share)
		r.Gateway.Intercept((&keyFault{failure: nodetest.RefuseKey, reads: true}).judge)
		r.Pass(16 * time.Second) // until the next poll for fills
		r.staysSuspended(time.Minute, condition.KeyRefused, "status 401: unauthorized.")
		r.must(r.Move(stock(0).Symbol(), 96*dollar))
		r.expect(stock(0), soon, "holds 0")
		r.stopIntercepting()
		r.Pass(40 * time.Second)
		r.expectNoCondition()
		r.expectHealthy()
	})
}

// A standby that takes over is in the same position: it has no record of the refusal, and no order to send.
func TestStartNoticesAKeyThatMayNotTrade(t *testing.T) {
	withCoins(t, 1, func(r *trader) {
		r.Gateway.Intercept((&keyFault{failure: nodetest.RefuseKey}).judge)
		r.Start(n1)
		r.Pass(soon)
		r.staysSuspended(20*time.Second, condition.KeyRefused, binanceKeyText)
		r.stopIntercepting()
		r.Pass(10 * time.Second)
		r.expectNoCondition()
	})
}

func TestRefusedKeyOutlastsRestartAndLogon(t *testing.T) {
	withCoins(t, 1, func(r *trader) {
		r.start()
		r.Gateway.Intercept((&keyFault{failure: nodetest.RefuseKey}).judge)
		r.do(func(c *strategy.Context) { c.Buy(coin(0), share) })
		r.Pass(soon)
		before := r.accountCondition()
		r.Kill(n1)
		r.Start(n1)
		r.Until("a logon", time.Minute, func() bool { return r.account().Session == "open" })
		if c := r.accountCondition(); c.Since != before.Since {
			r.t.Errorf("condition after the restart = %+v, want %+v", c, before)
		}
		r.staysSuspended(20*time.Second, condition.KeyRefused, binanceKeyText)
		r.stopIntercepting()
		r.Pass(10 * time.Second)
		r.expectNoCondition()
		r.Kill(n1)
		r.Start(n1)
		if c := r.accountCondition(); c.Code == condition.KeyRefused {
			r.t.Errorf("condition = %+v, although the key worked before the restart", c)
		}
	})
}

func TestNewKeyIsUsedWithoutRestart(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.buyBracket(stock(0), 5*share)
		r.Gateway.Intercept((&keyFault{failure: nodetest.RefuseKey, reads: true}).judge)
		waysOut["target"](r, stock(0))
		r.Pass(soon)
		file := regexp.MustCompile(`secret_key: "file:([^"]+)"`).FindStringSubmatch(r.text)[1]
		r.must(os.WriteFile(file, []byte("a-mistyped-secret"), 0o600))
		r.Pass(10 * time.Second)
		r.stopIntercepting() // the first key would work again
		r.staysSuspended(20*time.Second, condition.KeyRefused, "unauthorized.")
		r.must(os.WriteFile(file, []byte(alpacatest.SecretKey), 0o600))
		r.expect(stock(0), time.Minute, "holds 0")
	})
}

func TestForbiddenOrderIsNoEvidenceAboutKey(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.Gateway.Intercept((&keyFault{failure: nodetest.Reject}).judge)
		r.do(func(c *strategy.Context) { c.Buy(stock(0), share) })
		r.Pass(500 * time.Millisecond)
		if r.Log.Count("kind=rejected") != 1 {
			r.t.Error("the order was not rejected")
		}
		r.expectNoCondition()
	})
}

func TestBanIsNamedAndNothingIsSentDuringIt(t *testing.T) {
	withStocks(t, 2, func(r *trader) {
		r.start()
		r.buyBracket(stock(0), 5*share)
		r.Exchange.Ban(90 * time.Second)
		r.do(func(c *strategy.Context) { c.Buy(stock(1), share) })
		r.Pass(time.Second)
		sent := len(r.Alpaca.Requests())
		waysOut["target"](r, stock(0))
		r.staysSuspended(85*time.Second, condition.Banned, "status 429: rate limit exceeded")
		r.expect(stock(0), 0, stoppedFive)
		during := r.Alpaca.Requests()[sent:]
		if len(during) > 0 && during[0].Path == "/v2/clock" { // the feed reads the market's hours once a minute
			during = during[1:]
		}
		if s := r.account(); len(during)+s.Unknown+len(s.Unprotected) > 0 {
			r.t.Errorf("requests during the ban %v, %d UNKNOWN, unprotected %v; want none", during, s.Unknown, s.Unprotected)
		}
		r.expect(stock(0), 10*time.Second, "holds 0")
		r.expectNoCondition()
	})
}

func TestFeedWaitsForItsOneConnection(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		network := r.Network(n1)
		other, _, err := websocket.Dial(r.t.Context(), "ws://"+network.Addr().String()+"/v2/iex", &websocket.DialOptions{
			HTTPClient: &http.Client{Transport: &http.Transport{DialContext: network.Dial}},
		})
		r.must(err)
		auth := `{"action":"auth","key":"` + alpacatest.KeyID + `","secret":"` + alpacatest.SecretKey + `"}`
		r.must(other.Write(r.t.Context(), websocket.MessageText, []byte(auth)))
		go func() {
			for _, _, err := other.Read(r.t.Context()); err == nil; _, _, err = other.Read(r.t.Context()) {
			}
		}()
		r.Pass(time.Second)
		r.Start(n1)
		r.Pass(20 * time.Second)
		feed := r.node().Plan().Feeds[0].Name
		if c := r.node().FeedConditions.Of(feed); c.Code != condition.ConnectionLimit || !strings.Contains(c.Text, "connection limit exceeded") {
			r.t.Errorf("condition of the feed = %+v, want the connection limit", c)
		}
		r.must(other.CloseNow())
		r.Until("the feed", time.Minute, func() bool { return r.node().FeedConditions.Of(feed).IsZero() && r.isOpen() })
		r.Pass(soon)
		r.target(stock(0), share)
	})
}

func TestLastConnectionErrorIsShown(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.Network(n1).SetOffline(true)
		r.Pass(20 * time.Second)
		feed := r.node().Plan().Feeds[0].Name
		for _, c := range []condition.Condition{r.accountCondition(), r.node().FeedConditions.Of(feed)} {
			if c.Code != condition.Disconnected || !strings.Contains(c.Text, "connection refused") || time.Since(c.Since.Time()) < 19*time.Second {
				r.t.Errorf("condition = %+v, want the dialer's error since the outage began", c)
			}
		}
		r.Network(n1).SetOffline(false)
		r.Until("both connections", time.Minute, func() bool { return r.isOpen() && r.node().FeedConditions.Of(feed).IsZero() })
		r.expectNoCondition()
	})
}
