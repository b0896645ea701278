package daemon_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/internal/util/condition"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/venuetest"
)

const wrongAccountPage = "page: Account A1 on n1 sends no orders, exits or cancels"

// deployAt restarts n1 with the keys of b, after pairs of old and new text.
func (c *onCall) deployAt(b *nodetest.Broker, edits ...string) {
	c.Kill(n1)
	c.Venues = []nodetest.Venue{b}
	c.File = func(id string) string { return strings.NewReplacer(edits...).Replace(b.Keys(id)) + c.text }
	c.Start(n1)
}

// ownersAccount gives b's owner 50 of i, bought just now, and an open order.
func (c *onCall) ownersAccount(b *nodetest.Broker, i market.Instrument) (holding string) {
	c.must(b.Move(i.Symbol(), 100*dollar))
	for _, o := range []venuetest.OrderRequest{
		{ClientID: "own1", Side: market.Buy, Qty: 50 * share, Price: 101 * dollar},
		{ClientID: "own2", Side: market.Sell, Qty: 10 * share, Price: 120 * dollar},
	} {
		o.Symbol, o.Type, o.TIF = i.Symbol(), market.Limit, market.GTC
		_, err := b.Exchange.PlaceManual(o)
		c.must(err)
	}
	return "holds 50, gtc sell 10 limit 120"
}

func TestAnotherAccountIsLeftAlone(t *testing.T) {
	tier.Long(t)
	alpaca := func(t *testing.T) *nodetest.Broker { return nodetest.NewAlpaca(t, 1, 1) }
	otherAlpaca := func(t *testing.T) *nodetest.Broker {
		b := alpaca(t)
		b.Alpaca.SetAccountID("other")
		return b
	}
	binance := func(t *testing.T) *nodetest.Broker { return nodetest.NewBinance(t, 1) }
	otherBinance := func(t *testing.T) *nodetest.Broker { return nodetest.NewBinanceAccount(t, 1, 2) }
	for name, tc := range map[string]struct {
		own, other func(*testing.T) *nodetest.Broker
		held       market.Instrument
		edits      []string
		text       string
	}{
		"Alpaca key": {alpaca, otherAlpaca, stock(0), nil, `lead to the test alpaca account "other"`},
		"Alpaca live": {
			alpaca, alpaca, stock(0),
			[]string{"kind: alpaca, options: {", "kind: alpaca, live: true, options: {environment: live, "},
			"lead to a live alpaca account",
		},
		"Binance key": {binance, otherBinance, coin(0), nil, `lead to the test binance-spot account "2"`},
	} {
		t.Run(name, func(t *testing.T) {
			var other *nodetest.Broker
			open := func(t *testing.T) *nodetest.Broker {
				other = tc.other(t)
				return tc.own(t)
			}
			withOnCallAt(t, open, oneNode, func(c *onCall) {
				c.start()
				c.buyBracket(tc.held, 5*share)
				owners := c.ownersAccount(other, tc.held)
				c.deployAt(other, tc.edits...)
				page := c.expectPages(time.Minute, "firing "+wrongAccountPage)[0]
				c.says(page, tc.text, "restore the earlier key and config", "new data directory")

				c.must(other.Move(tc.held.Symbol(), 104*dollar)) // past the take-profit
				c.staysSuspended(time.Minute, condition.WrongAccount, tc.text)
				other.Gateway.Intercept(func(q nodetest.Request) nodetest.Treatment {
					if q.Kind == nodetest.NewOrder || q.Kind == nodetest.CancelOrder {
						c.t.Errorf("the other account received %+v", q)
					}
					return nodetest.Treatment{}
				})
				c.expectPages(5 * time.Minute)
				if got := other.Holding(tc.held); got != owners {
					c.t.Fatalf("the other account %s, want that it %s", got, owners)
				}

				c.deployAt(c.Broker)
				c.expectPages(2*time.Minute, "resolved "+wrongAccountPage)
				c.expectNoCondition()
				c.expectHealthy()
				c.expect(tc.held, 0, stoppedFive)
				waysOut["take-profit"](c.trader, tc.held)
				c.expect(tc.held, 20*time.Second, "holds 0")
			})
		})
	}
}

// reconnectAs makes Alpaca end the connection, and name the account id from then on.
func (r *trader) reconnectAs(id string) {
	r.Alpaca.SetAccountID(id)
	r.Exchange.Disconnect()
	r.Pass(time.Minute)
}

func TestWrongKeyBlocksCancelsUntilTheRightOneIsBack(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.Alpaca.SetAccountID("own")
		r.start()
		r.buyBracket(stock(0), 5*share)
		r.reconnectAs("other")
		waysOut["target"](r, stock(0))
		r.staysSuspended(10*time.Second, condition.WrongAccount, `"other"`)

		r.reconnectAs("") // an answer without the ID does not end it
		r.staysSuspended(10*time.Second, condition.WrongAccount, `"other"`)
		r.expect(stock(0), 0, stoppedFive)

		r.reconnectAs("own")
		r.expect(stock(0), soon, "holds 0")
		r.expectNoCondition()
	})
}

func TestFlattenDoesNotReachAnotherAccount(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.buyBracket(stock(0), 5*share)
		r.reconnectAs("other")
		_, _, _ = r.node().Admin.Flatten(r.t.Context(), control.FlattenRequest{ // it may fail or time out
			Operation: control.Operation{Reason: "test", Who: "ann"}, Scope: "*/*/*", WaitMS: 5000,
		})
		r.expectToStay(stock(0), time.Minute, stoppedFive)
	})
}

func TestUnknownAccountIDRestrictsNothing(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.Alpaca.SetAccountID("")
		r.start()
		r.buyBracket(stock(0), 5*share)
		for _, id := range []string{"own", "", "own"} { // the journal lacks it, and then the venue
			r.Kill(n1)
			r.Alpaca.SetAccountID(id)
			r.start()
			r.expectNoCondition()
		}
		r.reconnectAs("other")
		r.staysSuspended(time.Second, condition.WrongAccount, `the test alpaca account "own"`)
	})
}

func TestPaperJournalDoesNotLogOnToTheBroker(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		atBroker := r.text
		entry := atBroker[strings.Index(atBroker, "{name: ALPACA"):strings.Index(atBroker, "feeds:")]
		r.text = strings.Replace(atBroker, entry, "{name: ALPACA, kind: paper}\n", 1)
		paper := nodetest.NewExchange(r.t, "ALPACA", []market.Symbol{"SAA"}, sim.DefaultSession("A1"))
		r.Venues = append(r.Venues, paper)
		r.start()
		r.Kill(n1)

		r.text = atBroker
		r.Venues = r.Venues[:1]
		r.Start(n1)
		r.Pass(soon)
		r.staysSuspended(time.Minute, condition.WrongAccount, "the journal belongs to a simulated account")
		for _, q := range r.Alpaca.Requests() {
			if q.Path != "/v2/clock" && !strings.HasPrefix(q.Path, "/v2/stocks/") { // those are the feed's
				r.t.Errorf("the broker received %+v", q)
			}
		}
	})
}

// A restore and a takeover without a copy take their positions from the venue, and reset the
// cursors.
func TestRestoredJournalKeepsItsAccount(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.buyBracket(stock(0), 5*share)
		r.Kill(n1)
		r.Alpaca.SetAccountID("other")
		r.Configure = func(_ *nodetest.Process, _ *nodeplan.Plan, env *node.Env) {
			env.Restored = map[market.Account]uint64{"A1": 1}
		}
		for range 2 { // the second start replays the takeover
			r.Start(n1)
			r.Pass(soon)
			if c := r.accountCondition(); c.Code != condition.WrongAccount || !r.account().Heir {
				r.t.Fatalf("condition = %+v, account %+v; want a takeover that waits", c, r.account())
			}
			r.Kill(n1)
		}
	})
}

func TestStandbyWithAnotherAccountsKeySendsNothing(t *testing.T) {
	tier.Long(t)
	members := []string{n1, "n2", "n3"}
	withOnCall(t, 1, members, func(c *onCall) {
		c.Alpaca.SetAccountID("own")
		for _, id := range members {
			c.Start(id)
		}
		c.Pass(20 * time.Second)
		c.buyBracket(stock(0), 5*share)
		c.Kill(n1)
		c.Alpaca.SetAccountID("other")
		c.Pass(30 * time.Second)
		c.must(c.Fence("A1", n1))
		c.Until("the condition", time.Minute, func() bool {
			owner := c.Owner("A1")
			if owner == nil {
				return false
			}
			all := owner.AccountOf("A1").Conditions()
			return len(all) == 1 && all[0].Code == condition.WrongAccount
		})
		waysOut["take-profit"](c.trader, stock(0))
		c.expectToStay(stock(0), 20*time.Second, stoppedFive)
		c.Alpaca.SetAccountID("own")
		c.expect(stock(0), 2*time.Minute, "holds 0")
	})
}

func TestFIXAccountIsItsBrokerAndEnvironment(t *testing.T) {
	const (
		noTag1    = "venues[0].session.omit=[{messages: [D], tags: [1]}]"
		newSender = "venues[0].accounts[0].sender=NEW"
	)
	for name, tc := range map[string]struct {
		before, edit string
		wrong        bool
	}{
		"live":                 {"venues[0].live=false", "venues[0].live=true", true},
		"broker":               {"venues[0].live=false", "venues[0].accounts[0].target=OTHER", true},
		"sender without tag 1": {noTag1, newSender, true},
		"sender beside tag 1":  {"venues[0].live=false", newSender, false},
		"address":              {noTag1, `venues[0].accounts[0].addr="127.0.0.1:9"`, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				set := []string{"venues[0].kind=fix", "strategies[0]={name: s1, use: manual}", tc.before}
				x := nodetest.NewExchange(t, "SIM", []market.Symbol{"ACME", "BOLT"}, sim.DefaultSession("A1"))
				c := nodetest.New(t, nodetest.Setup{
					Venues: []nodetest.Venue{x},
					File:   func(string) string { return string(scenario.NodeFile(t, set...)) },
					Defs:   func(*nodetest.Process) []strategy.Def { return []strategy.Def{nodetest.NewManual().Def()} },
				})
				a := c.Start(n1).AccountOf("A1")
				c.Until("an open session", time.Minute, func() bool { return a.Status().Session == "open" })
				c.Pass(time.Second)
				c.Kill(n1)
				set = append(set, tc.edit)
				a = c.Start(n1).AccountOf("A1")
				c.Pass(10 * time.Second)
				all := a.Conditions()
				wrong := len(all) > 0 && all[0].Code == condition.WrongAccount
				if wrong != tc.wrong || wrong && a.Status().Session != "down" {
					t.Errorf("conditions %+v, session %s; want wrong: %t", all, a.Status().Session, tc.wrong)
				}
			})
		})
	}
}

func TestFlatJournalIsBoundToItsAccount(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.Kill(n1)
		r.Alpaca.SetAccountID("other")
		r.Start(n1)
		r.Pass(soon)
		r.staysSuspended(time.Second, condition.WrongAccount, `"other"`)
	})
}
