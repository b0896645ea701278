package daemon_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/venuetest"
)

// These tests buy at 100 and pay 0.1% in coins. The lot is 0.001, and an order must be worth 5.

const (
	milli         = share / 1000
	lostStopAlert = "FailshutUnprotectedPosition"
)

// coinHolder runs a test's commands, and passes its fills to the test.
type coinHolder struct {
	strategy.Saved[struct{ Fills int }]
	Variant int

	commands nodetest.Manual
	onFill   *func(*strategy.Context, strategy.Fill)
}

func (*coinHolder) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("poll", 250*time.Millisecond)
	return nil
}

func (*coinHolder) OnQuote(*strategy.Context, feeds.Quote) error { return nil }

func (s *coinHolder) OnTimer(c *strategy.Context, t strategy.Timer) error {
	if t.Key == "exit" {
		c.Target(coin(0), 0)
		return nil
	}
	select {
	case f := <-s.commands:
		f(c)
	default:
	}
	return nil
}

func (s *coinHolder) OnFill(c *strategy.Context, f strategy.Fill) error {
	s.State.Fills++
	(*s.onFill)(c, f)
	return nil
}

func (*coinHolder) OnOrder(c *strategy.Context, e strategy.OrderEvent) error {
	c.Log().Info("order event", "kind", e.Kind, "reason", e.Reason)
	return nil
}

// coinPayer is a trader whose strategies "holder" and "manual" pay their fees in coins.
type coinPayer struct {
	*trader
	holder nodetest.Manual
	onFill func(*strategy.Context, strategy.Fill)
}

// withCoinFees runs test on a node that has started.
func withCoinFees(t *testing.T, test func(*coinPayer)) {
	withCoins(t, 1, func(r *trader) {
		p := &coinPayer{trader: r, holder: nodetest.NewManual(), onFill: func(*strategy.Context, strategy.Fill) {}}
		r.defs = []strategy.Def{strategy.Define("holder", func() *coinHolder { return &coinHolder{commands: p.holder, onFill: &p.onFill} })}
		r.Alerts = true
		r.Exchange.SetFees(market.Fees{Maker: market.Percent / 10, Taker: market.Percent / 10}, venuetest.FeeInReceived)
		r.start()
		test(p)
	}, "[{use: manual}]", "[{use: manual}, {use: holder, params: {variant: 1}}]")
}

// hold runs f in a handler of "holder", and waits for its orders.
func (p *coinPayer) hold(f func(*strategy.Context)) {
	p.t.Helper()
	p.holder.Do(p.Cluster, f)
	p.Pass(soon)
}

func (p *coinPayer) buy(qty market.Qty, options ...strategy.PlaceOption) {
	p.t.Helper()
	p.hold(func(c *strategy.Context) { c.Buy(coin(0), qty, options...) })
}

func (p *coinPayer) moveTo(price market.Price) {
	p.must(p.Move(coin(0).Symbol(), price))
	p.Pass(soon)
}

// quote moves the book without a trade. Each side has only qty.
func (p *coinPayer) quote(bid market.Price, qty market.Qty) {
	p.must(p.Exchange.Quote(coin(0).Symbol(), bid, bid+cent, qty))
	p.ShowQuote(coin(0).Symbol(), bid, bid+cent)
	p.Pass(soon)
}

func (p *coinPayer) restart() {
	p.Kill(n1)
	p.start()
	p.Pass(soon)
}

func (p *coinPayer) expectSeen(want market.Qty) {
	p.t.Helper()
	var got market.Qty
	p.hold(func(c *strategy.Context) { got = c.Position(coin(0)).Qty })
	if got != want {
		p.t.Errorf("Position.Qty is %s, want %s", got, want)
	}
}

// expectQuiet checks that two minutes pass without a failed order or a page, and that the strategies
// have been told of so many remainders.
func (p *coinPayer) expectQuiet(remainders int) {
	p.t.Helper()
	p.Pass(compared)
	for kind, want := range map[string]int{"refused": 0, "unsent": 0, "rejected": 0, "lapsed": 0, "remainder": remainders} {
		if got := p.Log.Count("kind=" + kind); got != want {
			p.t.Errorf("%d order events of kind %s, want %d", got, kind, want)
		}
	}
	if u := p.account().Unprotected; len(u) > 0 || p.firing(lostStopAlert) {
		p.t.Errorf("unprotected positions %+v, want none and no page", u)
	}
	p.expectHealthy()
}

func stopEachFill(c *strategy.Context, f strategy.Fill) {
	if f.Side == market.Buy {
		c.Sell(f.Instrument, f.Qty, strategy.StopAt(97*dollar))
	}
}

func TestStopForAFillsQuantityCoversWhatTheFeeLeaves(t *testing.T) {
	withCoinFees(t, func(p *coinPayer) {
		p.onFill = stopEachFill
		p.do(func(c *strategy.Context) { c.Buy(coin(0), 5*share) }) // 4.995 that the other strategy must keep
		p.buy(1234 * milli)
		p.expect(coin(0), 0, "holds 6.227766, gtc sell 1.232 stop 97")
		p.restart()
		p.buy(1234 * milli)
		p.expect(coin(0), 0, "holds 7.460532, gtc sell 1.232 stop 97, gtc sell 1.233 stop 97")
		p.moveTo(96 * dollar)
		p.expect(coin(0), 0, "holds 4.995532")
		p.expectSeen(0)
		p.expectQuiet(0)
	})
}

func TestStopsForSlowFillsCoverWhatTheFeesLeave(t *testing.T) {
	withCoinFees(t, func(p *coinPayer) {
		p.onFill = stopEachFill
		p.Exchange.SetSlowFills(time.Second, 4*share)
		p.buy(9900*milli, strategy.Limit(101*dollar))
		p.settles(coin(0), "holds 9.8901, gtc sell 3.996 stop 97, gtc sell 3.996 stop 97, gtc sell 1.898 stop 97")
		p.expectQuiet(0)
	})
}

func TestStopForAFillDuringDowntimeCoversWhatTheFeeLeaves(t *testing.T) {
	withCoinFees(t, func(p *coinPayer) {
		p.onFill = stopEachFill
		p.buy(1234*milli, strategy.Limit(99*dollar))
		p.Kill(n1)
		p.must(p.Move(coin(0).Symbol(), 98*dollar))
		p.start()
		p.settles(coin(0), "holds 1.232766, gtc sell 1.232 stop 97")
	})
}

func TestPositionQtySellsAndEndsFlat(t *testing.T) {
	tier.Long(t)
	withCoinFees(t, func(p *coinPayer) {
		// Each purchase adds 1.232766, so the dust makes up another lot in some of the trips.
		for _, sold := range []market.Qty{1232, 1233, 1233, 1233, 1232} {
			p.expectSeen(0)
			p.buy(1234 * milli)
			p.expectSeen(sold * milli)
			p.hold(func(c *strategy.Context) { c.Sell(coin(0), c.Position(coin(0)).Qty) })
		}
		p.restart()
		p.expectSeen(0)
		p.expect(coin(0), 0, "holds 0.00083")
		if books := p.account().Positions; len(books) != 1 || books[0].Qty != 830_000 {
			t.Errorf("the account's positions are %+v, want exactly 0.00083", books)
		}
		p.expectQuiet(0)
	})
}

func TestSaleIsTrimmedOnlyForFees(t *testing.T) {
	withCoinFees(t, func(p *coinPayer) {
		p.buy(10 * share)
		p.hold(func(c *strategy.Context) { c.Sell(coin(0), 10*share+milli, strategy.TimeInForce(market.IOC)) })
		p.expect(coin(0), 0, "holds 9.99")
		if p.Log.Count("kind=refused") != 1 {
			t.Error("a sale of more than was bought was not refused")
		}
		p.hold(func(c *strategy.Context) { c.Sell(coin(0), 5*share) })
		p.expect(coin(0), 0, "holds 4.99")
		p.restart()
		p.hold(func(c *strategy.Context) { c.Sell(coin(0), 5*share) })
		p.expect(coin(0), 0, "holds 0")
	})
}

func TestFeeEndsNoTarget(t *testing.T) {
	withCoinFees(t, func(p *coinPayer) {
		p.quote(100*dollar, 4*share)
		p.hold(func(c *strategy.Context) { c.Target(coin(0), 9900*milli) })
		p.moveTo(100 * dollar)
		// 4 and then 5.904 are bought. The second fee is too small to buy back.
		p.settles(coin(0), "holds 9.894096")
		p.expectQuiet(1)
	})
}

func TestFeeFillIsMarked(t *testing.T) {
	withCoinFees(t, func(p *coinPayer) {
		var fills []string
		p.onFill = func(c *strategy.Context, f strategy.Fill) {
			fills = append(fills, fmt.Sprint(f.Side, f.Qty, f.IsFee()))
			switch {
			case f.IsFee():
			case f.Side == market.Buy:
				c.After("exit", time.Minute)
			default:
				c.Stop("exit")
			}
		}
		p.buy(10 * share)
		p.expect(coin(0), compared, "holds 0")
		p.Pass(soon)
		if got, want := strings.ToLower(strings.Join(fills, ", ")), "buy 10 false, sell 0.01 true, sell 9.99 false"; got != want {
			t.Errorf("fills: %s, want %s", got, want)
		}
	})
}

func TestOnlyATradablePositionSuspendsAfterAParameterChange(t *testing.T) {
	for name, tc := range map[string]struct {
		sold        market.Qty
		suspensions int
	}{
		"dust":                    {1232 * milli, 0},
		"below the minimum value": {1200 * milli, 0},
		"tradable":                {1100 * milli, 1},
	} {
		t.Run(name, func(t *testing.T) {
			withCoinFees(t, func(p *coinPayer) {
				p.buy(1234 * milli)
				p.hold(func(c *strategy.Context) { c.Sell(coin(0), tc.sold) })
				p.text = strings.Replace(p.text, "variant: 1}", "variant: 2}, keep_state: false", 1)
				p.restart()
				if got := p.Log.Count("code=STATE_LOST"); min(got, 1) != tc.suspensions {
					t.Errorf("%d suspensions, want %d", got, tc.suspensions)
				}
				before := p.Holding(coin(0))
				p.buy(share)
				if entered := p.Holding(coin(0)) != before; entered != (tc.suspensions == 0) {
					t.Errorf("the strategy entered: %t", entered)
				}
			})
		})
	}
}

func bracketAt(stopLoss, takeProfit market.Price) []strategy.PlaceOption {
	return []strategy.PlaceOption{strategy.StopLoss(stopLoss * dollar), strategy.TakeProfit(takeProfit * dollar)}
}

func TestBracketTripsEndFlatWithoutRefusals(t *testing.T) {
	withCoinFees(t, func(p *coinPayer) {
		for n, stop := range []string{"1.232", "1.233", "1.233", "1.233", "1.232"} {
			p.buy(1234*milli, bracketAt(97, 102)...)
			if got := p.Holding(coin(0)); !strings.HasSuffix(got, ", gtc sell "+stop+" stop 97") {
				t.Fatalf("trip %d: the venue %s, want a stop for %s", n, got, stop)
			}
			p.moveTo([]market.Price{103, 96}[n%2] * dollar)
			p.moveTo(100 * dollar)
			p.expectSeen(0)
		}
		p.expect(coin(0), 0, "holds 0.00083")
		p.expectOrdersReceived(13) // an entry and a stop each, and three take-profits
		p.expectQuiet(0)
	})
}

func TestOverlappingBracketsLeaveNoRest(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("restarts=", restarts), func(t *testing.T) {
			withCoinFees(t, func(p *coinPayer) {
				p.buy(10*share, bracketAt(97, 110)...)
				p.buy(10*share, bracketAt(98, 102)...)
				if restarts {
					p.restart()
				}
				p.moveTo(103 * dollar)
				p.buy(10*share, bracketAt(99, 110)...)
				p.expectQuiet(0)
				p.expect(coin(0), 0, "holds 19.98, gtc sell 9.99 stop 97, gtc sell 9.99 stop 99")
				p.hold(func(c *strategy.Context) {
					if open := c.Brackets(coin(0)); len(open) != 2 || open[0].Open != 9990*milli || open[1].Open != 9990*milli {
						t.Errorf("brackets %+v, want two of 9.99", open)
					}
				})
				p.expectOrdersReceived(7)
				p.moveTo(111 * dollar)
				p.expect(coin(0), 0, "holds 0")
			})
		})
	}
}

func TestRestOfATakeProfitIsOneRemainder(t *testing.T) {
	withCoinFees(t, func(p *coinPayer) {
		p.buy(share, bracketAt(97, 102)...)
		p.quote(103*dollar, 980*milli)
		p.moveTo(100 * dollar)
		p.restart()
		p.expectQuiet(1)
		p.expect(coin(0), 0, "holds 0.019")
		p.expectSeen(19 * milli)

		// A real loss still pages.
		p.buy(10*share, bracketAt(97, 102)...)
		p.expect(coin(0), 0, "holds 10.009, gtc sell 9.99 stop 97")
		p.Gateway.Intercept(func(q nodetest.Request) (t nodetest.Treatment) {
			if q.Kind == nodetest.NewOrder {
				t.Failure = nodetest.Reject
			}
			return t
		})
		p.cancelAtVenue()
		p.Until("the page", compared, func() bool { return p.firing(lostStopAlert) })
	})
}

// The stop for 0.059 is worth 5.31. At 80 no order can sell that.
func TestFallBelowTheMinimumValueKeepsPositionAndStop(t *testing.T) {
	withCoinFees(t, func(p *coinPayer) {
		p.buy(60*milli, strategy.StopLoss(90*dollar))
		p.quote(80*dollar, 100*share) // without a trade to trigger the stop
		p.expectQuiet(1)
		p.expect(coin(0), 0, "holds 0.05994, gtc sell 0.059 stop 90")
		p.expectSeen(59 * milli)
		p.quote(89*dollar, 100*share)
		p.settles(coin(0), "holds 0.00094")
	})
}

func TestTargetSellsOnceThePriceMakesThePositionTradable(t *testing.T) {
	tier.Long(t)
	for _, then := range []string{"waits", "repeats", "restarts"} {
		t.Run(then, func(t *testing.T) {
			withCoinFees(t, func(p *coinPayer) {
				exit := func(c *strategy.Context) { c.Target(coin(0), 0) }
				p.buy(60 * milli)
				p.moveTo(80 * dollar)
				p.hold(exit)
				p.hold(exit)
				p.expectQuiet(1)
				p.expectSeen(59 * milli)
				if then == "restarts" {
					p.Kill(n1)
					p.start()
				}
				p.moveTo(95 * dollar)
				if then == "repeats" {
					p.hold(exit)
				}
				p.expect(coin(0), time.Minute, "holds 0.00094")
			})
		})
	}
}

func TestBracketsStayNetOfFeesAfterAFailover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, members := nodetest.NewBinance(t, 1), []string{n1, "n2", "n3"}
		r := &trader{Broker: b, t: t, manual: nodetest.NewManual()}
		keys := strings.ReplaceAll(traderKeys, "INSTRUMENTS", b.Instruments(""))
		r.Cluster = nodetest.New(t, nodetest.Setup{
			Members: members,
			Venues:  []nodetest.Venue{b},
			File:    func(id string) string { return b.Keys(id, members...) + keys },
			Defs:    func(*nodetest.Process) []strategy.Def { return r.strategies() },
		})
		r.chargeFeesInCoins()
		r.Start("n2")
		r.Start("n3")
		r.start()
		for _, takeProfit := range []market.Price{102, 110} {
			r.do(func(c *strategy.Context) { c.Buy(coin(0), 10*share, bracketAt(97, takeProfit)...) })
			r.Pass(soon)
		}
		r.Kill(n1)
		r.Pass(time.Minute)
		r.must(r.Move(coin(0).Symbol(), 103*dollar))
		r.settles(coin(0), "holds 9.99, gtc sell 9.99 stop 97")
		r.expectOrdersReceived(5)
		r.do(func(c *strategy.Context) {
			if open := c.Brackets(coin(0)); len(open) != 1 || open[0].Open != 9990*milli {
				t.Errorf("brackets %+v, want one of 9.99", open)
			}
		})
	})
}
