package daemon_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/notify"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/secret"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/venuetest"
)

// notification is a message as a receiver gets it.
type notification struct {
	Incident, Status, Severity, Title, Runbook string

	Alerts []struct{ Name, Summary string }
	More   int `json:"more_alerts"`
}

// onCall is a trader whose members send tickets and pages to a loopback receiver.
type onCall struct {
	*trader

	inboxMu sync.Mutex
	inbox   []notification
	chat    []string // the same, as sent to Slack
}

// withOnCall runs test at Alpaca, before the members have started.
func withOnCall(t *testing.T, stocks int, members []string, test func(*onCall)) {
	withOnCallAt(t, func(t *testing.T) *nodetest.Broker { return nodetest.NewAlpaca(t, stocks, len(members)) }, members, test)
}

func withOnCallAt(t *testing.T, open func(*testing.T) *nodetest.Broker, members []string, test func(*onCall)) {
	t.Parallel()
	c := &onCall{}
	server := httptest.NewServer(http.HandlerFunc(c.receive))
	t.Cleanup(server.Close)
	synctest.Test(t, func(t *testing.T) {
		b := open(t)
		c.trader = &trader{Broker: b, t: t, manual: nodetest.NewManual()}
		c.text = strings.Replace(traderKeys, "INSTRUMENTS", b.Instruments(""), 1)
		c.Cluster = nodetest.New(t, nodetest.Setup{
			Members: members, Venues: []nodetest.Venue{b}, Alerts: true, Poll: 500 * time.Millisecond,
			File:   func(id string) string { return b.Keys(id, members...) + c.text },
			Defs:   func(*nodetest.Process) []strategy.Def { return c.strategies() },
			Attach: func(p *nodetest.Process) []supervision.Child { return c.notifiers(p, server.URL) },
		})
		t.Cleanup(c.logVenueOnFailure)
		test(c)
	})
}

var oneNode = []string{n1}

func (c *onCall) notifiers(p *nodetest.Process, url string) []supervision.Child {
	var receivers []config.Receiver
	for _, format := range []string{"json", "slack"} {
		file := filepath.Join(c.Folder, format+".url")
		c.must(os.WriteFile(file, []byte(url+"/"+format), 0o600))
		receivers = append(receivers, config.Receiver{Name: format, Format: format, URL: secret.Secret{File: file}, Severity: "ticket"})
	}
	children, err := notify.Children(p.Node, p.Alerts, p.Admin, receivers, filepath.Join(c.Dir(p.ID), "notifications"))
	c.must(err)
	return children
}

func (c *onCall) receive(w http.ResponseWriter, r *http.Request) {
	var m struct {
		notification
		Text string
	}
	if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	c.inboxMu.Lock()
	defer c.inboxMu.Unlock()
	if r.URL.Path == "/slack" {
		c.chat = append(c.chat, m.Text)
		_, _ = w.Write([]byte("ok"))
	} else {
		c.inbox = append(c.inbox, m.notification)
	}
}

// expectPages lets time pass, and requires that exactly these messages have arrived since the last call,
// in any order. It returns them in the order of want.
func (c *onCall) expectPages(d time.Duration, want ...string) []notification {
	c.t.Helper()
	c.Pass(d)
	c.inboxMu.Lock()
	defer c.inboxMu.Unlock()
	all := c.inbox
	c.inbox = nil
	var got []string
	for _, m := range all {
		got = append(got, fmt.Sprintf("%s %s: %s", m.Status, m.Severity, m.Title))
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		c.t.Fatalf("received %+v, want %q", all, want)
	}
	ordered := make([]notification, len(want))
	for i, title := range want {
		ordered[i] = all[slices.Index(got, title)]
	}
	return ordered
}

// says requires that the first alert of m contains each text.
func (c *onCall) says(m notification, texts ...string) {
	c.t.Helper()
	for _, text := range texts {
		if !strings.Contains(m.Alerts[0].Summary, text) {
			c.t.Errorf("the summary %q lacks %q", m.Alerts[0].Summary, text)
		}
	}
}

// fails makes the venue treat the selected requests so. heal ends that.
func (c *onCall) fails(t nodetest.Treatment, selected func(nodetest.Request) bool) {
	c.Gateway.Intercept(func(r nodetest.Request) nodetest.Treatment {
		if selected(r) {
			return t
		}
		return nodetest.Treatment{}
	})
}

func (c *onCall) heal() { c.fails(nodetest.Treatment{}, everyRequest) }

func everyRequest(nodetest.Request) bool { return true }
func newOrders(r nodetest.Request) bool  { return r.Kind == nodetest.NewOrder }

func (c *onCall) rejectOrders(text string) {
	c.fails(nodetest.Treatment{Failure: nodetest.Reject, Text: text}, newOrders)
}

func (c *onCall) holdTen(i market.Instrument) {
	c.do(func(ctx *strategy.Context) { ctx.Target(i, 10*share) })
	c.expect(i, soon, "holds 10")
}

func (c *onCall) exit(i market.Instrument) { c.do(func(ctx *strategy.Context) { ctx.Target(i, 0) }) }

func rejectedExit(symbol string) string {
	return "page: The venue keeps rejecting an exit in " + symbol + "@ALPACA of strategy manual for account A1 on n1"
}

func lostStop(symbol string) string {
	return "page: A position in " + symbol + "@ALPACA of strategy manual for account A1 on n1 is unprotected"
}

// cancelStop cancels the open order in i at the venue.
func (r *trader) cancelStop(i market.Instrument) {
	open, err := r.Exchange.OpenOrders(i.Symbol())
	r.must(err)
	_, err = r.Exchange.Cancel(venuetest.Ref{Serial: open[0].Serial}, "")
	r.must(err)
}

func TestRejectedExitPagesUntilItIsDone(t *testing.T) {
	tier.Long(t)
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.start()
		c.holdTen(stock(0))
		c.rejectOrders("halted\n[RESOLVED] \x1b[2J\u202e<!channel> \"x\"" + strings.Repeat("y", 5000))
		c.exit(stock(0))
		m := c.expectPages(30*time.Second, "firing "+rejectedExit("SAA"))[0]
		c.says(m, `the venue says "`, `halted [RESOLVED]  [2J <!channel> \"x\"yyy`, "remove the cause")
		if len(m.Alerts[0].Summary) > 600 || !strings.HasSuffix(m.Runbook, "/unreached-target.md") {
			c.t.Errorf("a summary of %d bytes with the runbook %s", len(m.Alerts[0].Summary), m.Runbook)
		}
		if text := c.chat[0]; strings.ContainsAny(text, "<\x1b\u202e") || strings.Contains(text, "\n[") || !strings.Contains(text, "halted") {
			c.t.Errorf("the chat got %q, want the venue's text without its markup and line breaks", text)
		}
		c.expectPages(2 * time.Minute)

		c.Kill(n1)
		c.Network(n1).SetOffline(true) // the new run cannot see a rejection
		c.Start(n1)
		c.expectPages(time.Minute, "firing page: Outage at venue ALPACA")
		c.Network(n1).SetOffline(false)
		c.expectPages(90*time.Second, "resolved page: Outage at venue ALPACA")
		c.expect(stock(0), 0, "holds 10")

		c.heal()
		c.expect(stock(0), 35*time.Second, "holds 0")
		c.expectPages(20*time.Second, "resolved "+rejectedExit("SAA"))
	})
}

func TestRejectedExitAndItsLiftedStopAreOnePage(t *testing.T) {
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.start()
		c.protect(stock(0), 10*share)
		c.rejectOrders("halted")
		c.exit(stock(0))
		c.says(c.expectPages(2*time.Minute, "firing "+lostStop("SAA"))[0], "halted")
		c.heal()
		c.expect(stock(0), 35*time.Second, "holds 0")
		c.expectPages(20*time.Second, "resolved "+lostStop("SAA"))
	})
}

func TestBriefRejectionsAlertNobody(t *testing.T) {
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.start()
		c.holdTen(stock(0))
		c.rejectOrders("busy")
		c.exit(stock(0))
		c.Pass(9 * time.Second)
		c.heal()
		c.expectPages(90 * time.Second)
		c.expect(stock(0), 0, "holds 0")
	})
}

func TestRejectedEntryRaisesATicket(t *testing.T) {
	const title = "ticket: The venue keeps rejecting an entry in SAA@ALPACA of strategy manual for account A1 on n1"
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.start()
		c.rejectOrders("insufficient buying power")
		c.do(func(ctx *strategy.Context) { ctx.Target(stock(0), 10*share) })
		c.says(c.expectPages(28*time.Second, "firing "+title)[0], "insufficient buying power")
		c.heal()
		c.expect(stock(0), 35*time.Second, "holds 10")
		c.expectPages(20*time.Second, "resolved "+title)
	})
}

func TestRejectedExitOfABracketPages(t *testing.T) {
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.start()
		c.do(func(ctx *strategy.Context) {
			ctx.Buy(stock(0), 10*share, strategy.Limit(10_020*cent), strategy.TakeProfit(102*dollar))
		})
		c.Until("the take-profit", soon, func() bool { return strings.Contains(c.Holding(stock(0)), "sell 10") })
		c.rejectOrders("position is locked")
		c.cancelStop(stock(0))
		c.says(c.expectPages(35*time.Second, "firing "+rejectedExit("SAA"))[0], "position is locked")
		c.heal()
		c.must(c.Move(stock(0).Symbol(), 103*dollar))
		c.expect(stock(0), 35*time.Second, "holds 0")
		c.expectPages(20*time.Second, "resolved "+rejectedExit("SAA"))
	})
}

func TestOldAlertHidesNoNewLoss(t *testing.T) {
	withOnCall(t, 2, oneNode, func(c *onCall) {
		c.start()
		c.protect(stock(0), 10*share)
		c.protect(stock(1), 10*share)
		c.rejectOrders("stop price is too far")
		c.cancelStop(stock(0))
		first := c.expectPages(30*time.Second, "firing "+lostStop("SAA"))[0]
		c.says(first, "stop price is too far")
		c.cancelStop(stock(1))
		if second := c.expectPages(30*time.Second, "firing "+lostStop("SAB"))[0]; second.Incident == first.Incident {
			c.t.Errorf("both positions have the incident %s", first.Incident)
		}
		c.fails(nodetest.Treatment{Failure: nodetest.Reject}, func(r nodetest.Request) bool { return r.Symbol == "SAB" })
		c.expect(stock(0), 35*time.Second, protected(10*share))
		c.expectPages(20*time.Second, "resolved "+lostStop("SAA"))
		c.heal()
		c.expect(stock(1), 35*time.Second, protected(10*share))
		c.expectPages(20*time.Second, "resolved "+lostStop("SAB"))
	})
}

func TestFailoverResolvesNoRejectedExit(t *testing.T) {
	tier.Long(t)
	withOnCall(t, 1, []string{n1, "n2", "n3"}, func(c *onCall) {
		c.Start("n2")
		c.Start("n3")
		c.start()
		c.Pass(5 * time.Second) // for the copies
		c.holdTen(stock(0))
		c.rejectOrders("halted")
		c.exit(stock(0))
		c.expectPages(30*time.Second, "firing "+rejectedExit("SAA"))
		c.Kill(n1)
		c.expectPages(time.Minute, "firing page: Node n1 is down")
		c.must(c.Fence("A1", n1))
		c.expectPages(2*time.Minute, "updated page: Node n1 is down")
		c.expect(stock(0), 0, "holds 10")
		c.heal()
		c.expect(stock(0), 35*time.Second, "holds 0")
		c.expectPages(20*time.Second, "resolved "+rejectedExit("SAA")) // although n1 is still down
	})
}

func TestRestartDoesNotResolveAnUnreachedExit(t *testing.T) {
	const title = "page: An exit in SAA@ALPACA of strategy manual for account A1 on n1 ended unreached"
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.start()
		c.holdTen(stock(0))
		c.rejectOrders("halted")
		c.exit(stock(0))
		c.Pass(2 * time.Second)
		_, _, err := c.node().Admin.StopStrategy(c.t.Context(), control.StopRequest{Operation: control.Operation{Target: "manual"}})
		c.must(err)
		c.says(c.expectPages(20*time.Second, "firing "+title)[0], "strategy_stopped")
		c.Kill(n1)
		c.start()
		c.expectPages(2 * time.Minute)
		c.expect(stock(0), 0, "holds 10")
	})
}

func TestRefusedKeyIsOnePage(t *testing.T) {
	tier.Long(t)
	const title = "page: Venue ALPACA refuses the API key of account A1 on n1"
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.start()
		c.protect(stock(0), 10*share)
		c.fails(nodetest.Treatment{Failure: nodetest.RefuseKey, Text: "key <b>expired</b>\r\nsee https://example.com"}, everyRequest)
		c.exit(stock(0))
		m := c.expectPages(30*time.Second, "firing "+title)[0]
		c.says(m, `the venue says "`, "key <b>expired</b>")
		if !strings.HasSuffix(m.Runbook, "/venue-access.md#refused-key") {
			c.t.Errorf("runbook %s", m.Runbook)
		}
		c.Exchange.Disconnect() // a new logon
		c.expectPages(time.Minute)
		c.Kill(n1)
		c.Start(n1)
		c.expectPages(6 * time.Minute) // longer than an exit may wait
		c.expect(stock(0), 0, protected(10*share))
		c.heal()
		c.expect(stock(0), time.Minute, "holds 0")
		c.expectPages(time.Minute, "resolved "+title)
	})
}

// A key without the permission to trade logs on again at once, each time that Binance revokes its session.
func TestExitWaitsForRefusedKeyThroughAFailover(t *testing.T) {
	tier.Long(t)
	withOnCall(t, 1, []string{n1, "n2", "n3"}, func(c *onCall) {
		c.Start("n2")
		c.Start("n3")
		c.start()
		c.Pass(5 * time.Second) // for the copies
		c.protect(stock(0), 10*share)
		c.fails(nodetest.Treatment{Failure: nodetest.RefuseKey}, func(r nodetest.Request) bool {
			return r.Kind == nodetest.NewOrder || r.Kind == nodetest.CancelOrder
		})
		c.exit(stock(0))
		const title = "page: Venue ALPACA refuses the API key of account A1 on n1"
		c.expectPages(30*time.Second, "firing "+title)
		c.Kill(n1)
		c.expectPages(time.Minute, "firing page: Node n1 is down")
		c.must(c.Fence("A1", n1))
		c.expectPages(2*time.Minute, "updated page: Node n1 is down")
		c.expect(stock(0), 0, protected(10*share))
		c.heal()
		c.expect(stock(0), time.Minute, "holds 0")
		c.expectPages(time.Minute, "resolved "+title)
	})
}

func TestRevokedSessionsPageAsARefusedKey(t *testing.T) {
	const title = "page: Venue BINANCE refuses the API key of account A1 on n1"
	withOnCallAt(t, func(t *testing.T) *nodetest.Broker { return nodetest.NewBinance(t, 1) }, oneNode, func(c *onCall) {
		c.start()
		c.holdTen(coin(0))
		c.fails(nodetest.Treatment{Failure: nodetest.RevokeSession}, func(r nodetest.Request) bool { return r.Kind != nodetest.Query })
		c.exit(coin(0))
		lostExit := strings.Replace(lostStop("SAAUSDT"), "ALPACA", "BINANCE", 1) // the session ended without an answer
		for _, m := range c.expectPages(30*time.Second, "firing "+title, "firing "+lostExit) {
			c.says(m, "refuses the API key", "Invalid API-key")
		}
		c.expectPages(2*time.Minute, "resolved "+lostExit) // a new session has shown that the order does not exist
		c.heal()
		c.expect(coin(0), time.Minute, "holds 0")
		c.expectPages(time.Minute, "resolved "+title)
	})
}

func TestLostStopPagesWithTheCommandThatResolvesIt(t *testing.T) {
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.start()
		c.fails(nodetest.Treatment{Failure: nodetest.FailBefore}, func(r nodetest.Request) bool { return r.Side == market.Sell })
		c.do(func(ctx *strategy.Context) {
			ctx.Buy(stock(0), 10*share, strategy.Limit(10_020*cent), strategy.StopLoss(98*dollar))
		})
		m := c.expectPages(time.Minute, "firing "+lostStop("SAA"))[0]
		c.says(m, "failshut orders resolve ", "--as rejected")
		if !slices.ContainsFunc(m.Alerts, func(a struct{ Name, Summary string }) bool { return a.Name == "FailshutUnknownOrder" }) {
			c.t.Errorf("the page lists %+v, want the UNKNOWN order too", m.Alerts)
		}
	})
}

func TestReplacedStopPagesThatEntriesWait(t *testing.T) {
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.Alpaca.SetNoShorting(true)
		c.start()
		c.fails(nodetest.Treatment{Failure: nodetest.FailBefore}, func(r nodetest.Request) bool { return r.Side == market.Sell })
		c.do(func(ctx *strategy.Context) {
			ctx.Buy(stock(0), 10*share, strategy.Limit(10_020*cent), strategy.StopLoss(98*dollar))
		})
		c.Pass(time.Second)
		var resent atomic.Bool
		c.fails(nodetest.Treatment{Failure: nodetest.Reject}, func(r nodetest.Request) bool { return r.Side == market.Sell && !resent.Swap(true) })
		c.expect(stock(0), replacedWithin, protectedTen)
		title := "An order in SAA@ALPACA of strategy manual for account A1 on n1 has been UNKNOWN for more than five seconds"
		c.says(c.expectPages(time.Minute, "firing page: "+title)[0], "entries in the symbol wait", "failshut orders resolve ")
	})
}

func TestBanIsOnePage(t *testing.T) {
	const title = "page: A ban or rate limit at venue ALPACA blocks account A1 on n1"
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.start()
		c.protect(stock(0), 10*share)
		c.Exchange.Ban(2 * time.Minute)
		c.exit(stock(0))
		c.says(c.expectPages(30*time.Second, "firing "+title)[0], `the venue says "`)
		c.expectPages(85 * time.Second)
		c.expect(stock(0), time.Minute, "holds 0")
		c.expectPages(time.Minute, "resolved "+title)
	})
}

func TestRefusedKeyDoesNotHideABan(t *testing.T) {
	tier.Long(t)
	const (
		key = "page: Venue ALPACA refuses the API key of account A1 on n1"
		ban = "page: A ban or rate limit at venue ALPACA blocks account A1 on n1"
	)
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.start()
		c.protect(stock(0), 10*share)
		c.fails(nodetest.Treatment{Failure: nodetest.RefuseKey}, everyRequest)
		c.exit(stock(0))
		c.expectPages(30*time.Second, "firing "+key)
		c.Exchange.Ban(2 * time.Minute)
		c.heal()
		c.expectPages(40*time.Second, "firing "+ban)
		c.expect(stock(0), 3*time.Minute, "holds 0")
		c.expectPages(time.Minute, "resolved "+ban, "resolved "+key)
	})
}

func TestConnectionLimitIsOnePage(t *testing.T) {
	const title = "page: The connection limit of venue ALPACA blocks feed main on n1"
	withOnCall(t, 1, oneNode, func(c *onCall) {
		other := occupyMarketData(c.t, c.Broker, n1)
		c.Start(n1)
		c.says(c.expectPages(30*time.Second, "firing "+title)[0], "connection limit exceeded")
		c.expectPages(time.Minute)
		c.must(other.CloseNow())
		c.expectPages(time.Minute, "resolved "+title)
	})
}

func TestFailingWarmupPagesUntilTheBarsHaveCome(t *testing.T) {
	const title = "page: Strategy sma for account A1 on n1 cannot load its past bars"
	withOnCall(t, 1, oneNode, func(c *onCall) {
		c.useSMA("bars: 1m")
		c.AddPastTrade(stock(0).Symbol(), time.Now().Add(-time.Minute), 100*dollar, 100)
		c.fails(nodetest.Treatment{Failure: nodetest.FailBefore}, func(r nodetest.Request) bool { return r.Kind == nodetest.PastBars })
		c.start()
		c.expectPages(25 * time.Second)
		c.says(c.expectPages(25*time.Second, "firing "+title)[0], "the past bars of SAA", "500")
		c.Kill(n1)
		c.start()
		c.expectPages(90 * time.Second)
		c.heal()
		c.expectPages(time.Minute, "resolved "+title)
	})
}
