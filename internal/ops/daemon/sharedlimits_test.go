package daemon_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/venuetest"
)

// runaway describes a flood of entries, and the limit that ends up refusing them.
type runaway struct {
	tif     market.TIF
	limits  string // of the account, in place of the preset's
	refusal risk.Code
	slow    bool          // the venue has its default rate limit
	lasts   time.Duration // from the first refusals until the neighbours exit
	cancels bool          // the strategy cancels its orders just before that

	on       atomic.Bool
	cancel   atomic.Bool // makes the strategy cancel its orders once
	refusals atomic.Int64
}

// noisyStrategy bids for a small quantity far from the market, twenty times a second.
type noisyStrategy struct {
	flood *runaway
	sent  int
}

func (*noisyStrategy) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("bid", 200*time.Millisecond)
	return nil
}

func (*noisyStrategy) OnQuote(*strategy.Context, feeds.Quote) error { return nil }

func (s *noisyStrategy) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	if s.flood.cancel.Swap(false) {
		for _, o := range c.Working(stock(0)) {
			c.Cancel(o.Decision)
		}
	}
	for n := 0; n < 4 && s.flood.on.Load(); n++ {
		s.sent++
		c.Buy(stock(0), share, strategy.Limit(95*dollar+market.Price(s.sent%100)*cent), strategy.TimeInForce(s.flood.tif))
	}
	return nil
}

func (s *noisyStrategy) OnOrder(_ *strategy.Context, e strategy.OrderEvent) error {
	if e.Reason == string(s.flood.refusal) {
		s.flood.refusals.Add(1)
	}
	return nil
}

// sharedAccount is an account in which the strategy noisy trades beside manual and idle. The operator
// flattens idle.
type sharedAccount struct {
	*onCall
	flood *runaway
	idle  nodetest.Manual
	side  market.Side // of the neighbours' entries
}

// The instruments of the neighbours, by what they do there.
var bySell, byTarget, byFlatten, partlyFilled, movedLevel, movedStop = stock(1), stock(2), stock(3), stock(4), stock(5), stock(6)

func withSharedAccount(t *testing.T, members []string, flood *runaway, side market.Side, test func(*sharedAccount)) {
	open := func(t *testing.T) *nodetest.Broker {
		b := nodetest.NewAlpaca(t, 7, len(members))
		if !flood.slow {
			b.Alpaca.SetRateLimit(10_000)
			b.Alpaca.SetIOC(true)
			b.AddOption("requests_per_minute: 10000, native_ioc: true")
		}
		return b
	}
	withOnCallAt(t, open, members, func(c *onCall) {
		a := &sharedAccount{onCall: c, flood: flood, idle: nodetest.NewManual(), side: side}
		c.defs = []strategy.Def{a.idle.Named("idle"), strategy.Define("noisy", func() *noisyStrategy { return &noisyStrategy{flood: flood} })}
		c.text = "instruments: [" + c.Instruments("") + "]\n" +
			"strategies: [{use: manual}, {use: idle}, {use: noisy}]\n" +
			"supervision: {stop_after_deaths: false}\n" +
			"risk:\n  first_open: auto\n" +
			"  preset: {name: standard, max_order_value: 5000, max_position_value: 50000, max_daily_loss: 1000, short_sales: true}\n" +
			"  limits: [{scope: +/*/*, " + flood.limits + "}]\n"
		for _, id := range members {
			c.Start(id)
		}
		a.awaitOpenOn(n1)
		test(a)
	})
}

func (a *sharedAccount) awaitOpenOn(id string) {
	a.t.Helper()
	a.Until("an open account on "+id, 2*time.Minute, func() bool {
		p := a.Owner("A1")
		if p == nil || p.ID != id {
			return false
		}
		mode, _ := p.Risk.Mode("A1", p.Now())
		return mode == risk.Open
	})
	a.Pass(5 * time.Second) // for quotes and copies
}

// behind returns the price that is some dollars from 100, on the losing side of the neighbours' positions.
func (a *sharedAccount) behind(dollars int64) market.Price {
	return market.Price(100-dollars*a.side.Sign()) * dollar
}

func (a *sharedAccount) signed(shares int64) market.Qty {
	return market.Qty(shares*a.side.Sign()) * share
}

// expectStop waits for a position whose stop is some dollars behind.
func (a *sharedAccount) expectStop(i market.Instrument, shares, dollars int64) {
	a.t.Helper()
	shown := a.behind(dollars)
	if a.side == market.Sell { // Alpaca gives a buy stop a limit 2.5% above its price
		shown = (shown + shown/40) / cent * cent
	}
	a.expect(i, 15*time.Second, fmt.Sprintf("holds %s, gtc %s %d stop %s", a.signed(shares), a.side.Opposite(), shares, shown))
}

func orderOn(side market.Side, c *strategy.Context, i market.Instrument, options ...strategy.PlaceOption) strategy.Decision {
	if side == market.Buy {
		return c.Buy(i, 10*share, options...)
	}
	return c.Sell(i, 10*share, options...)
}

// enter opens the neighbours' positions.
func (a *sharedAccount) enter() {
	a.t.Helper()
	a.do(func(c *strategy.Context) {
		orderOn(a.side, c, bySell)
		orderOn(a.side, c, movedStop)
	})
	a.Pass(time.Second)
	a.do(func(c *strategy.Context) {
		c.Target(byTarget, a.signed(10), strategy.Protect(a.behind(3)))
		c.Target(movedLevel, a.signed(10), strategy.Protect(a.behind(3)))
	})
	a.Pass(time.Second)
	a.idle.Do(a.Cluster, func(c *strategy.Context) { orderOn(a.side, c, byFlatten, strategy.StopLoss(a.behind(3))) })
	a.Pass(time.Second)
	a.do(func(c *strategy.Context) {
		orderOn(a.side.Opposite(), c, movedStop, strategy.StopAt(a.behind(3)), strategy.TimeInForce(market.GTC))
	})
	a.expect(bySell, 5*time.Second, "holds "+a.signed(10).String())
	for _, i := range []market.Instrument{byTarget, byFlatten, movedLevel, movedStop} {
		a.expectStop(i, 10, 3)
	}
}

// runAway starts the flood, and waits until its limit has refused it for a while.
func (a *sharedAccount) runAway() {
	a.t.Helper()
	a.flood.refusals.Store(0)
	a.flood.on.Store(true)
	a.Until("refusals with "+string(a.flood.refusal), time.Minute, func() bool { return a.flood.refusals.Load() >= 40 })
}

// exitBesideFlood requires that every exit and stop of the neighbours reaches the venue during the flood.
func (a *sharedAccount) exitBesideFlood() {
	a.t.Helper()
	a.do(func(c *strategy.Context) {
		orderOn(a.side, c, partlyFilled, strategy.Limit(a.behind(1)), strategy.StopLoss(a.behind(3)), strategy.TimeInForce(market.GTC))
	})
	a.expect(partlyFilled, 5*time.Second, fmt.Sprintf("holds 0, gtc %s 10 limit %s", a.side, a.behind(1)))
	a.runAway()
	a.Pass(a.flood.lasts)
	if a.flood.cancels {
		a.flood.cancel.Store(true)
		a.Pass(3 * time.Second)
	}

	bid, ask := a.behind(1)-cent, a.behind(1)
	if a.side == market.Sell {
		bid, ask = bid+cent, ask+cent
	}
	a.must(a.Exchange.Quote(partlyFilled.Symbol(), bid, ask, 4*share))
	a.do(func(c *strategy.Context) {
		orderOn(a.side.Opposite(), c, bySell)
		c.Target(byTarget, 0)
		c.Target(movedLevel, a.signed(10), strategy.Protect(a.behind(2)))
		c.Replace(c.Working(movedStop)[0].Decision, strategy.Terms{StopPrice: a.behind(2)})
	})
	a.expect(bySell, 15*time.Second, "holds 0")
	a.expect(byTarget, 15*time.Second, "holds 0")
	a.expectStop(partlyFilled, 4, 3)
	a.expectStop(movedLevel, 10, 2)
	a.expectStop(movedStop, 10, 2)

	a.runAway() // the fills have raised the order-to-trade allowance, and freed open orders
	_, _, err := a.Owner("A1").Admin.Flatten(a.t.Context(), control.FlattenRequest{
		Operation: control.Operation{Reason: "test", Who: "ann"}, Scope: "A1/idle/*", WaitMS: 15_000,
	})
	a.must(err)
	a.expect(byFlatten, time.Second, "holds 0")
}

var runaways = map[string]func() *runaway{
	"leaked orders": func() *runaway {
		return &runaway{tif: market.Day, limits: "max_open_orders: 30", refusal: risk.CodeOpenOrders}
	},
	"leaked value": func() *runaway {
		return &runaway{tif: market.Day, limits: "max_live_notional: 10000", refusal: risk.CodeLiveValue}
	},
	"unfilled IOC orders": func() *runaway {
		return &runaway{tif: market.IOC, limits: "max_order_to_trade: 40", refusal: risk.CodeOrderToTrade}
	},
	"order rate": func() *runaway {
		return &runaway{tif: market.IOC, limits: "submit_rate: 2, submit_burst: 10", refusal: risk.CodeRate}
	},
}

func TestNeighboursExitBesideRunawayStrategy(t *testing.T) {
	tier.Long(t)
	for name, flood := range runaways {
		for _, side := range []market.Side{market.Buy, market.Sell} {
			t.Run(name+"/"+side.String(), func(t *testing.T) {
				withSharedAccount(t, oneNode, flood(), side, func(a *sharedAccount) {
					a.enter()
					a.exitBesideFlood()
				})
			})
		}
	}
}

func TestNeighboursExitBesideRunawayAtStandardLimits(t *testing.T) {
	tier.Long(t)
	for name, flood := range map[string]*runaway{
		"200 open orders":                {tif: market.Day, limits: "max_open_orders: 200", refusal: risk.CodeOpenOrders},
		"the venue's rate":               {tif: market.Day, limits: "max_open_orders: 200", refusal: risk.CodeRate, slow: true},
		"the venue's rate, with cancels": {tif: market.IOC, limits: "max_open_orders: 200", refusal: risk.CodeRate, slow: true},
		"the venue's requests": {
			tif: market.Day, limits: "max_open_orders: 400", refusal: risk.CodeRate, slow: true, lasts: 25 * time.Second,
		},
		"the venue's requests, with all cancels at once": {
			tif: market.Day, limits: "max_open_orders: 400", refusal: risk.CodeRate, slow: true, lasts: 25 * time.Second, cancels: true,
		},
		"the venue's requests, with cancels": {
			tif: market.IOC, limits: "max_open_orders: 200", refusal: risk.CodeRate, slow: true, lasts: 15 * time.Second,
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSharedAccount(t, oneNode, flood, market.Buy, func(a *sharedAccount) {
				a.enter()
				a.exitBesideFlood()
			})
		})
	}
}

func TestReservesHoldAfterRestartAndFailover(t *testing.T) {
	tier.Long(t)
	for name, flood := range runaways {
		t.Run(name+"/restart", func(t *testing.T) {
			withSharedAccount(t, oneNode, flood(), market.Sell, func(a *sharedAccount) {
				a.killDuringFlood()
				a.Start(n1)
				a.awaitOpenOn(n1)
				a.exitBesideFlood()
			})
		})
		t.Run(name+"/failover", func(t *testing.T) {
			withSharedAccount(t, threeMembers, flood(), market.Buy, func(a *sharedAccount) {
				a.killDuringFlood()
				a.Pass(time.Minute)
				a.must(a.Fence("A1", n1))
				a.awaitOpenOn("n2")
				a.exitBesideFlood()
			})
		})
	}
}

func (a *sharedAccount) killDuringFlood() {
	a.t.Helper()
	a.enter()
	a.runAway()
	a.Kill(n1)
	a.flood.on.Store(false)
}

// The queue of a large batch of targets paces itself by the account's counters.
func TestManyTargetsCloseBesideOrderRateFlood(t *testing.T) {
	tier.Long(t)
	const positions = 12
	flood := &runaway{tif: market.IOC, refusal: risk.CodeRate}
	open := func(t *testing.T) *nodetest.Broker {
		b := nodetest.NewAlpaca(t, 1+positions, 1)
		b.Alpaca.SetRateLimit(10_000)
		b.Alpaca.SetIOC(true)
		b.AddOption("requests_per_minute: 10000, native_ioc: true")
		return b
	}
	withOnCallAt(t, open, oneNode, func(c *onCall) {
		c.defs = []strategy.Def{strategy.Define("noisy", func() *noisyStrategy { return &noisyStrategy{flood: flood} })}
		c.text = strings.Replace(c.text, "{use: manual}", "{use: manual}, {use: noisy}", 1) +
			"  limits: [{scope: +/*/*, submit_rate: 10, submit_burst: 100}]\n"
		c.start()
		targetAll := func(qty market.Qty) {
			c.do(func(s *strategy.Context) {
				for n := range positions {
					s.Target(stock(1+n), qty)
				}
			})
			for n := range positions {
				c.expect(stock(1+n), 10*time.Second, "holds "+qty.String())
			}
		}
		targetAll(share)
		(&sharedAccount{onCall: c, flood: flood}).runAway()
		targetAll(0)
	})
}

func TestPagesNameLargestUserOfSharedLimit(t *testing.T) {
	tier.Long(t)
	withSharedAccount(t, oneNode, runaways["leaked orders"](), market.Buy, func(a *sharedAccount) {
		a.enter()
		a.runAway()
		a.flood.on.Store(false)
		_, err := a.node().Admin.SetLimit(a.t.Context(), control.LimitRequest{
			Scope: "A1/*/*", Measure: "max_open_orders", Value: "10", Reason: "test", Who: "ann",
		})
		a.must(err)
		a.Pass(time.Second)
		a.do(func(c *strategy.Context) { c.Sell(bySell, 10*share) })
		for _, i := range []market.Instrument{byFlatten, movedLevel} { // the venue ends their stops
			open, err := a.Exchange.OpenOrders(i.Symbol())
			a.must(err)
			_, err = a.Exchange.Cancel(venuetest.Ref{Symbol: i.Symbol(), ClientID: open[0].ClientID}, "")
			a.must(err)
		}
		a.Pass(6 * time.Minute)

		a.inboxMu.Lock()
		inbox := slices.Clone(a.inbox)
		a.inboxMu.Unlock()
		var paged []string
		for _, m := range inbox {
			text := fmt.Sprint(m.Alerts) // a message gives a cause only once
			if !strings.Contains(text, "strategy manual") && !strings.Contains(text, "strategy idle") {
				continue
			}
			paged = append(paged, m.Alerts[0].Name)
			if !strings.Contains(text, "largest user is strategy noisy") ||
				!strings.Contains(text, "failshut trip --scope 'A1/noisy/*' --reason") {
				a.t.Errorf("the message does not name the largest user: %+v", m)
			}
		}
		for _, want := range []string{"FailshutUnprotectedPosition", "FailshutExitWaiting"} {
			if !slices.Contains(paged, want) {
				a.t.Errorf("received %+v, want %s", inbox, want)
			}
		}
	})
}
