package daemon_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	orderlog "github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/notify"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/shortdays"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

const phoneReceivers = `notify:
  - {name: hook, format: json, url: "file:hook", severity: page, fills: true, daily_summary: true}
  - {name: desk, format: slack, url: "file:desk", severity: page, fills: true}
  - {name: phone, format: telegram, url: "file:phone", token: "file:bot", chat: "-42", severity: page, daily_summary: true}
`

// phone is a trader at Alpaca with the strategies manual and second, whose receivers get its trades.
type phone struct {
	*trader
	second nodetest.Manual

	mu    sync.Mutex
	texts map[string][]string // of the messages about trades, by receiver; of the webhook, the whole body
	busy  bool                // the receivers answer with status 503
	seen  int                 // of the webhook's
}

// withPhone runs test before the members have started.
func withPhone(t *testing.T, members []string, test func(*phone)) {
	t.Parallel()
	p := &phone{texts: map[string][]string{}}
	server := httptest.NewServer(http.HandlerFunc(p.receive))
	t.Cleanup(server.Close)
	synctest.Test(t, func(t *testing.T) {
		b := nodetest.NewAlpaca(t, 2, len(members))
		p.second = nodetest.NewManual()
		p.trader = &trader{Broker: b, t: t, manual: nodetest.NewManual(), defs: []strategy.Def{p.second.Named("second")}}
		p.text = strings.NewReplacer(
			"INSTRUMENTS", b.Instruments(""), "{use: manual}", "{use: manual}, {use: second}",
			"name: standard", "name: standard, short_sales: true",
		).Replace(traderKeys) + phoneReceivers + "supervision: {stop_after_deaths: false}\n"
		p.Cluster = nodetest.New(t, nodetest.Setup{
			Members: members, Venues: []nodetest.Venue{b}, Alerts: true, Poll: 250 * time.Millisecond, Attach: p.notifiers,
			File: func(id string) string { return b.Keys(id, members...) + p.text },
			Defs: func(*nodetest.Process) []strategy.Def { return p.strategies() },
		})
		for _, name := range []string{"hook", "desk", "phone"} {
			p.write(name, server.URL+"/"+name)
		}
		p.write("bot", "1:key")
		t.Cleanup(p.logVenueOnFailure)
		test(p)
	})
}

func (p *phone) write(name, text string) {
	p.must(os.WriteFile(filepath.Join(p.Folder, name), []byte(text), 0o600))
}

func (p *phone) notifiers(n *nodetest.Process) []supervision.Child {
	file, _ := p.load(p.File(n.ID))
	children, err := notify.Children(n.Node, n.Alerts, n.Admin, file.Node.Notify, filepath.Join(p.Dir(n.ID), "notifications"))
	p.must(err)
	return children
}

func (p *phone) receive(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	var m struct{ Text, Severity string }
	_ = json.Unmarshal(body, &m)
	receiver := strings.Split(r.URL.Path, "/")[1]
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.busy:
		w.WriteHeader(http.StatusServiceUnavailable)
	case m.Severity == "info":
		p.texts[receiver] = append(p.texts[receiver], string(body))
	case strings.HasPrefix(m.Text, "[FILL]"), strings.HasPrefix(m.Text, "[SUMMARY]"):
		p.texts[receiver] = append(p.texts[receiver], m.Text)
	}
	_, _ = io.WriteString(w, `{"ok":true}`)
}

func (p *phone) received(receiver string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.texts[receiver])
}

// expectLines lets time pass, and compares the lines that the webhook has got since the last call.
func (p *phone) expectLines(d time.Duration, want ...string) {
	p.t.Helper()
	p.Pass(d)
	var got []string
	for _, body := range p.received("hook")[p.seen:] {
		var m notification
		p.must(json.Unmarshal([]byte(body), &m))
		if m.Incident != "Fills" {
			got = append(got, m.Title)
		}
		for _, l := range m.Alerts {
			got = append(got, l.Summary)
		}
		p.seen++
	}
	if !slices.Equal(got, want) {
		p.t.Fatalf("received %q, want %q", got, want)
	}
}

func (p *phone) buy(qty market.Qty, holding string) {
	p.t.Helper()
	p.do(func(c *strategy.Context) { c.Buy(stock(0), qty*share) })
	p.expect(stock(0), soon, holding)
}

func (p *phone) awaitOwner() {
	p.t.Helper()
	p.Until("an open account", 3*time.Minute, func() bool {
		owner := p.Owner("A1")
		if owner == nil {
			return false
		}
		mode, _ := owner.Risk.Mode("A1", owner.Now())
		return mode == risk.Open
	})
	p.Pass(2 * time.Second)
}

func TestFillsOfTwoStrategiesAndTheirStopsAreSent(t *testing.T) {
	withPhone(t, oneNode, func(p *phone) {
		p.start()
		p.do(func(c *strategy.Context) { c.Buy(stock(0), 10*share, strategy.StopLoss(98*dollar)) })
		p.second.Do(p.Cluster, func(c *strategy.Context) { c.Sell(stock(1), 5*share, strategy.StopLoss(102*dollar)) })
		p.expectLines(30*time.Second,
			"manual in A1 bought 10 SAA@ALPACA at 100.1", "second in A1 sold 5 SAB@ALPACA at 99.9")

		p.must(p.Move("SAA", 9790*cent))
		p.expect(stock(0), soon, "holds 0")
		p.expectLines(30*time.Second, "manual in A1 sold 10 SAA@ALPACA at 97.9 (stop)")
		p.must(p.Move("SAB", 10_210*cent))
		p.expect(stock(1), soon, "holds 0")
		p.expectLines(30*time.Second, "second in A1 bought 5 SAB@ALPACA at 102.11 (stop)")

		slack, hook := p.received("desk"), p.received("hook")
		if last := slack[len(slack)-1]; !strings.HasPrefix(last, "[FILL] second in A1 bought 5 SAB@ALPACA at 102.11 (stop)\n") {
			t.Errorf("Slack got %q", last)
		}
		const fields = `"fills":[{"account":"A1","strategy":"second","symbol":"SAB@ALPACA","side":"buy","cause":"stop","order":"`
		if last := hook[len(hook)-1]; !strings.Contains(last, fields) || !strings.Contains(last, `"qty":"5","avg":"102.11"`) {
			t.Errorf("the webhook got %s", last)
		}
		if got := p.received("phone"); len(got) > 0 {
			t.Errorf("a receiver without fills got %q", got)
		}
	})
}

func TestPartialFillsAreMerged(t *testing.T) {
	withPhone(t, oneNode, func(p *phone) {
		p.start()
		p.Exchange.SetSlowFills(time.Second, share)
		p.do(func(c *strategy.Context) { c.Buy(stock(0), 20*share, strategy.Limit(10_020*cent)) })
		p.expectLines(40*time.Second, "manual in A1 bought 20 SAA@ALPACA at 100.1 (average of 20 fills)")

		p.Exchange.SetSlowFills(0, 0)
		p.do(func(c *strategy.Context) { c.Buy(stock(1), 10*share, strategy.Limit(9995*cent)) })
		p.expect(stock(1), soon, "holds 0, gtc buy 10 limit 99.95")
		p.must(p.Exchange.Trade("SAB", market.Sell, 3*share, 9995*cent))
		p.expectLines(30 * time.Second)
		p.must(p.Exchange.Trade("SAB", market.Sell, share, 9995*cent))
		p.expectLines(45*time.Second, "manual in A1 bought 4 SAB@ALPACA at 99.95 (average of 2 fills, 6 still open)")
		p.must(p.Exchange.Trade("SAB", market.Sell, 6*share, 9995*cent))
		p.expectLines(25*time.Second, "manual in A1 bought 6 SAB@ALPACA at 99.95")
	})
}

func TestRestartSendsEachFillOnce(t *testing.T) {
	withPhone(t, oneNode, func(p *phone) {
		p.start()
		p.buy(1, "holds 1")
		p.expectLines(10*time.Second, "manual in A1 bought 1 SAA@ALPACA at 100.1")
		p.buy(2, "holds 3") // it waits for the rate limit
		p.Kill(n1)
		p.start()
		p.expectLines(30*time.Second, "manual in A1 bought 2 SAA@ALPACA at 100.1")
		p.Stop(n1)
		p.start()
		p.expectLines(30 * time.Second)
	})
}

func (p *phone) setBusy(busy bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.busy = busy
}

func TestFillThatWaitsForARetryIsCountedWithoutALaterFill(t *testing.T) {
	test := func(p *phone, members []string, interrupt func()) {
		for _, id := range members {
			p.Start(id)
		}
		p.awaitOwner()
		p.Raft.Elect(n1)
		p.Pass(5 * time.Second)
		p.setBusy(true)
		p.buy(1, "holds 1")
		p.expectLines(10 * time.Second)
		p.setBusy(false)
		interrupt()
		p.expectLines(90*time.Second, "Earlier fills that may not have reached you: 1; see `failshut report`")
	}
	t.Run("restart", func(t *testing.T) {
		withPhone(t, oneNode, func(p *phone) {
			test(p, oneNode, func() {
				p.Stop(n1)
				p.start()
			})
		})
	})
	t.Run("transfer", func(t *testing.T) {
		tier.Long(t)
		withPhone(t, threeMembers, func(p *phone) { test(p, threeMembers, func() { p.Raft.Elect("n2") }) })
	})
}

// The node gets an older journal, so the venue reports fills again that were sent already.
func TestTakeoverWithAStaleJournalRepeatsNoFill(t *testing.T) {
	withPhone(t, oneNode, func(p *phone) {
		p.start()
		p.buy(1, "holds 1")
		p.do(func(c *strategy.Context) { c.Buy(stock(0), 2*share, strategy.Limit(9995*cent)) })
		p.expectLines(10*time.Second, "manual in A1 bought 1 SAA@ALPACA at 100.1")
		options := p.node().Plan().JournalOptions()
		p.Kill(n1)
		backup := p.Disk(n1).Clone(1)
		p.must(p.Exchange.Trade("SAA", market.Sell, 2*share, 9995*cent))
		p.start()
		p.buy(4, "holds 7")
		p.expectLines(40*time.Second,
			"manual in A1 bought 2 SAA@ALPACA at 99.95", "manual in A1 bought 4 SAA@ALPACA at 100.1")
		p.Kill(n1)

		log, _, err := orderlog.Open(backup, "journal", options)
		p.must(err)
		p.must(log.Close()) // that has used up the epoch of the lost run
		p.SetDisk(n1, backup.Clone(1))
		p.Configure = func(_ *nodetest.Process, _ *nodeplan.Plan, env *node.Env) {
			env.Restored = map[market.Account]uint64{"A1": 1}
		}
		p.Start(n1)
		p.expectLines(time.Minute)
		p.flatten()
		p.expectLines(30*time.Second, "manual in A1 sold 7 SAA@ALPACA at 99.9 (by an operator)")
	})
}

func TestReceiverGetsNoFillsFromBeforeItOptedIn(t *testing.T) {
	withPhone(t, oneNode, func(p *phone) {
		with := p.text
		p.start()
		p.Pass(10 * time.Second)
		p.Stop(n1)
		p.text = strings.ReplaceAll(with, "fills: true", "fills: false")
		p.start()
		p.buy(1, "holds 1")
		p.Stop(n1)
		p.text = with
		p.start()
		p.buy(2, "holds 3")
		p.expectLines(30*time.Second, "manual in A1 bought 2 SAA@ALPACA at 100.1")
	})
}

// setSession gives the instruments a session from now until the returned time, and a night of an hour.
func (p *phone) setSession(length time.Duration) (closes time.Time) {
	opens := time.Now()
	closes = opens.Add(length)
	p.SetHours(opens, closes, length+time.Hour)
	p.write("hours.csv", shortdays.Calendar(opens, closes, length+time.Hour, 10))
	p.text = strings.ReplaceAll(p.text, "multiplier: 1", "multiplier: 1, calendar: hours.csv")
	return closes
}

func TestSummaryFollowsTheCloseOnce(t *testing.T) {
	withPhone(t, oneNode, func(p *phone) {
		closes := p.setSession(2 * time.Minute)
		p.start()
		p.buy(10, "holds 10")
		p.second.Do(p.Cluster, func(c *strategy.Context) { c.Sell(stock(1), 5*share) })
		p.expect(stock(1), soon, "holds -5")
		p.must(p.Move("SAA", 102*dollar))
		p.must(p.Move("SAB", 101*dollar))
		p.Pass(2 * time.Second)
		p.do(func(c *strategy.Context) { c.Sell(stock(0), 4*share) })
		p.expectLines(time.Until(closes)+30*time.Second, "manual in A1 bought 10 SAA@ALPACA at 100.1",
			"second in A1 sold 5 SAB@ALPACA at 99.9", "manual in A1 sold 4 SAA@ALPACA at 102")
		p.Stop(n1) // the node is down when the summary is due
		p.Pass(5 * time.Minute)
		p.Start(n1)
		// 4 × (102 − 100.10) + 6 × (102 − 100.10), and 5 × (99.90 − 101.01).
		p.expectLines(30*time.Second,
			"PnL of 2000-01-01: +13.45 USD",
			"Fills: 3, open positions: 2",
			"manual in A1: +19.00 USD (realised +7.60, fees 0.00)",
			"second in A1: -5.55 USD (realised 0.00, fees 0.00)",
			"manual in A1 is long 6 SAA@ALPACA at 100.1, last price 102",
			"second in A1 is short 5 SAB@ALPACA at 99.9, last price 101.01")
		p.Kill(n1)
		p.Start(n1)
		p.expectLines(2 * time.Minute)
		if got := p.received("phone"); len(got) != 1 || !strings.HasPrefix(got[0], "[SUMMARY] PnL of 2000-01-01: +13.45 USD\n") {
			t.Errorf("Telegram got %q, want the summary", got)
		}
	})
}

func TestFailoverRepeatsNeitherFillsNorTheSummary(t *testing.T) {
	tier.Long(t)
	withPhone(t, threeMembers, func(p *phone) {
		closes := p.setSession(4 * time.Minute)
		for _, id := range threeMembers {
			p.Start(id)
		}
		p.awaitOwner()
		p.Raft.Elect(n1)
		p.Pass(5 * time.Second)
		p.buy(1, "holds 1")
		p.expectLines(10*time.Second, "manual in A1 bought 1 SAA@ALPACA at 100.1")
		p.buy(2, "holds 3")
		p.Kill(n1)
		p.Pass(30 * time.Second)
		p.must(p.Fence("A1", n1))
		p.awaitOwner()
		p.Start(n1)
		p.Raft.Elect("n3") // which does not own the account
		p.buy(4, "holds 7")
		p.expectLines(time.Until(closes),
			"manual in A1 bought 2 SAA@ALPACA at 100.1", "manual in A1 bought 4 SAA@ALPACA at 100.1")
		p.expectLines(90*time.Second,
			"PnL of 2000-01-01: -1.40 USD", // 7 × (99.90 − 100.10)
			"Fills: 3, open positions: 1",
			"manual in A1: -1.40 USD (realised 0.00, fees 0.00)",
			"manual in A1 is long 7 SAA@ALPACA at 100.1, last price 99.9")
		p.Kill("n3")
		p.expectLines(90 * time.Second)
	})
}
