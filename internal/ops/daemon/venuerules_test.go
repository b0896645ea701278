package daemon_test

import (
	"errors"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/venuetest"
)

// withTwoStrategies runs test on a started node whose strategies, a and b, may sell stock(0) short.
func withTwoStrategies(t *testing.T, test func(*trader, market.Instrument)) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		test(r, stock(0))
		r.expectHealthy()
	}, "[{use: manual}]", "[{name: a, use: manual}, {name: b, use: manual}]", "max_daily_loss: 100", "max_daily_loss: 100, short_sales: true")
}

// as runs f in a handler of the named strategy.
func (r *trader) as(name string, f func(*strategy.Context)) {
	r.t.Helper()
	done := make(chan bool, 1)
	var relay func(*strategy.Context)
	relay = func(c *strategy.Context) {
		if c.Gate().Scope.Strategy != name {
			r.manual <- relay
			return
		}
		done <- true
		f(c)
	}
	r.manual <- relay
	r.Until("strategy "+name+" to run a command", time.Minute, func() bool { return len(done) == 1 })
}

// refuses runs f as the named strategy, and expects a refusal that changes nothing at the venue.
func (r *trader) refuses(name, reason string, f func(*strategy.Context)) {
	r.t.Helper()
	count := func() int { return r.Log.Count("kind=refused instrument=" + stock(0).String() + " reason=" + reason) }
	r.Pass(time.Second)
	before, sent := count(), len(r.Exchange.Received())
	r.as(name, f)
	r.Until("the refusal "+reason, soon, func() bool { return count() > before })
	if got := r.Exchange.Received()[sent:]; len(got) > 0 {
		r.t.Errorf("the venue received %+v, want nothing", got)
	}
}

func enter(i market.Instrument, shares market.Qty, options ...strategy.PlaceOption) func(*strategy.Context) {
	return func(c *strategy.Context) {
		c.Buy(i, shares*share, append(options, strategy.Limit(10_020*cent), strategy.TimeInForce(market.GTC))...)
	}
}

func aimAt(i market.Instrument, shares market.Qty) func(*strategy.Context) {
	return func(c *strategy.Context) { c.Target(i, shares*share) }
}

func bidAt99(i market.Instrument) func(*strategy.Context) {
	return func(c *strategy.Context) { c.Rest(i, market.Buy, 99*dollar, share) }
}

var stopAt98 = strategy.StopLoss(98 * dollar)

// Alpaca limits the buy stop at 102 to 104.55.
func TestShortBracketAtAlpacaClosesAfterAGap(t *testing.T) {
	withTwoStrategies(t, func(r *trader, i market.Instrument) {
		r.as("a", func(c *strategy.Context) {
			c.Sell(i, 2*share, strategy.Limit(9_980*cent), strategy.StopLoss(102*dollar))
		})
		r.expect(i, soon, "holds -2, gtc buy 2 stop 104.55")
		r.Exchange.Disconnect() // the order list that follows shows the limit
		r.Pass(20 * time.Second)
		if got := len(r.Exchange.Received()); got != 2 {
			r.t.Errorf("the venue received %d orders, want the entry and one stop", got)
		}
		r.must(r.Move(i.Symbol(), 105*dollar))
		r.Pass(time.Second)
		r.Alpaca.SetQuoteInterval(0)
		r.expect(i, 3*time.Second, "holds 0")
	})
}

func TestHalfFilledEntryAtAlpacaGetsAStop(t *testing.T) {
	halfFilled := func(r *trader, i market.Instrument) {
		r.must(r.Exchange.Quote(i.Symbol(), 9_999*cent, 10_001*cent, 2*share))
		r.as("a", enter(i, 4, stopAt98))
		r.expect(i, time.Second, "holds 2, gtc buy 2 limit 100.2")
	}
	t.Run("the rest is cancelled", func(t *testing.T) {
		withTwoStrategies(t, func(r *trader, i market.Instrument) {
			halfFilled(r, i)
			r.expect(i, 2500*time.Millisecond, protected(2*share))
		})
	})
	t.Run("the rest fills", func(t *testing.T) {
		withTwoStrategies(t, func(r *trader, i market.Instrument) {
			halfFilled(r, i)
			r.Pass(time.Second)
			r.must(r.Exchange.Trade(i.Symbol(), market.Sell, 2*share, 10_020*cent))
			r.expect(i, 200*time.Millisecond, protected(4*share))
		})
	})
}

func TestAddingAtAlpacaLiftsTheStop(t *testing.T) {
	t.Run("bracket", func(t *testing.T) {
		withTwoStrategies(t, func(r *trader, i market.Instrument) {
			r.as("a", enter(i, 2, stopAt98, strategy.TakeProfit(102*dollar)))
			r.expect(i, soon, protected(2*share))
			r.refuses("a", "WASH_TRADE", bidAt99(i))
			r.as("a", aimAt(i, 4))
			r.expect(i, 2*time.Second, "holds 4, gtc sell 2 stop 98")
			r.Pass(time.Second)
			r.as("a", enter(i, 1, strategy.StopLoss(97*dollar)))
			r.Until("both stops", 3*time.Second, func() bool { // they are sent at once, and arrive in either order
				got := r.Holding(i)
				return got == "holds 5, gtc sell 2 stop 98, gtc sell 1 stop 97" || got == "holds 5, gtc sell 1 stop 97, gtc sell 2 stop 98"
			})
			r.must(r.Move(i.Symbol(), 103*dollar))
			r.expect(i, soon, "holds 3, gtc sell 1 stop 97")
			r.as("a", aimAt(i, 0))
			r.expect(i, soon, "holds 0")
		})
	})
	t.Run("plain stop", func(t *testing.T) {
		withTwoStrategies(t, func(r *trader, i market.Instrument) {
			r.as("a", func(c *strategy.Context) {
				c.Buy(i, 2*share)
				c.Sell(i, 2*share, strategy.StopAt(98*dollar))
			})
			r.expect(i, soon, protected(2*share))
			r.Pass(time.Second)
			r.as("a", aimAt(i, 4))
			r.expect(i, 2*time.Second, "holds 4, gtc sell 2 stop 98")
			r.Pass(time.Second)
			r.as("a", aimAt(i, 1))
			r.expect(i, 2*time.Second, protected(share))
			r.Pass(time.Second)
			r.as("a", aimAt(i, 0))
			r.expect(i, 2*time.Second, "holds 0")
			r.Pass(soon)
			r.expect(i, 0, "holds 0")
		})
	})
	t.Run("an addition that keeps failing", func(t *testing.T) {
		withTwoStrategies(t, func(r *trader, i market.Instrument) {
			r.as("a", enter(i, 2, stopAt98))
			r.expect(i, soon, protected(2*share))
			for range 120 {
				r.as("a", aimAt(i, 1000)) // above the position limit
			}
			r.expect(i, 2*time.Second, protected(2*share))
			if got := len(r.Exchange.Received()); got > 12 {
				r.t.Errorf("the venue received %d orders, want the stop to be lifted ever more rarely", got)
			}
		})
	})
}

func TestTwoStrategiesShareAlpacasRules(t *testing.T) {
	for name, protect := range map[string]func(*trader, market.Instrument){
		"bracket": func(r *trader, i market.Instrument) { r.as("a", enter(i, 2, stopAt98)) },
		"plain stop": func(r *trader, i market.Instrument) {
			r.as("a", enter(i, 2))
			r.Pass(time.Second)
			r.as("a", func(c *strategy.Context) { c.Sell(i, 2*share, strategy.StopAt(98*dollar)) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			withTwoStrategies(t, func(r *trader, i market.Instrument) {
				r.as("b", bidAt99(i))
				r.expect(i, soon, "holds 0, day buy 1 limit 99")
				protect(r, i)
				r.expect(i, 2500*time.Millisecond, protected(2*share))
				for range 25 { // more than max_repeat_rejects
					r.as("b", aimAt(i, 1))
				}
				r.refuses("b", "WASH_TRADE", aimAt(i, 2))
				r.refuses("b", "OPPOSITE_POSITION", aimAt(i, -1))
				r.expect(i, 0, protected(2*share))
			})
		})
	}
}

func TestReversalsAtAlpaca(t *testing.T) {
	withTwoStrategies(t, func(r *trader, i market.Instrument) {
		r.as("a", bidAt99(i))
		r.expect(i, soon, "holds 0, day buy 1 limit 99")
		r.refuses("a", "REVERSAL", func(c *strategy.Context) { c.Rest(i, market.Sell, 101*dollar, share) })
		r.as("a", func(c *strategy.Context) { c.CancelAll(); c.Sell(i, 2*share) })
		r.expect(i, soon, "holds -2")
		r.as("a", func(c *strategy.Context) { c.Buy(i, 3*share, strategy.Limit(99*dollar)) })
		r.expect(i, soon, "holds -2, gtc buy 2 limit 99") // the venue allows only the part that closes
		r.as("a", aimAt(i, 3))
		r.expect(i, soon, "holds 3")
		r.Pass(time.Second)
		r.as("a", func(c *strategy.Context) { c.Sell(i, 5*share, strategy.StopLoss(102*dollar)) })
		r.expect(i, soon, "holds -2, gtc buy 2 stop 104.55")
	})
}

func TestPreMarketQuoteDoesNotFireABracket(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		i, now := stock(0), r.Exchange.Now()
		opens := now.Add(2 * time.Minute)
		r.Alpaca.SetHours(opens.Add(-24*time.Hour), now.Add(30*time.Second))
		r.start()
		r.protect(i, 2*share)
		r.Stop(n1)
		r.expect(i, 0, "holds 2")
		r.Pass(time.Minute)
		r.ShowQuote(i.Symbol(), 97*dollar, 103*dollar)
		r.Start(n1)
		r.expect(i, soon, protected(2*share))
		r.Pass(opens.Sub(r.Exchange.Now()) + time.Second)
		r.ShowQuote(i.Symbol(), 97*dollar, 103*dollar) // now in regular hours
		r.Pass(10 * time.Second)
		r.expect(i, 0, protected(2*share))
		if got := len(r.Exchange.Received()); got != 3 {
			r.t.Errorf("the venue received %d orders, want the entry and two stops", got)
		}
		r.expectHealthy()
	}, cancellingStops...)
}

func TestBracketStopAtAlpacaThroughFailures(t *testing.T) {
	cancel := func(r *trader) {
		for _, o := range r.Exchange.State().Orders {
			if o.Status.Open() {
				_, err := r.Exchange.Cancel(venuetest.Ref{Serial: o.Serial}, "")
				r.must(err)
			}
		}
	}
	for name, c := range map[string]struct {
		fail  func(*trader)
		stops int // that the venue receives afterwards
	}{
		"node crash":                       {func(r *trader) { r.Kill(n1); r.start() }, 0},
		"strategy crash":                   {func(r *trader) { r.do(func(*strategy.Context) { panic(errors.New("injected")) }) }, 0},
		"cancelled while the node is down": {func(r *trader) { r.Kill(n1); cancel(r); r.start() }, 1},
		"cancelled in REDUCE_ONLY": {func(r *trader) {
			_, err := r.node().Risk.Trip(risk.TripRequest{Scope: risk.AccountScope("A1"), Mode: risk.ReduceOnly, By: "ann", Reason: "test"}, r.node().Now())
			r.must(err)
			r.Pass(time.Second)
			cancel(r)
			r.Pass(100 * time.Millisecond)
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				r.protect(stock(0), 2*share)
				c.fail(r)
				r.expect(stock(0), 0, protected(2*share))
				r.Pass(soon)
				if got := len(r.Exchange.Received()) - 2; got != c.stops {
					r.t.Errorf("the venue received %d more stops, want %d", got, c.stops)
				}
				r.must(r.Move(stock(0).Symbol(), 97*dollar))
				r.expect(stock(0), soon, "holds 0")
			})
		})
	}
}

func TestRejectedBracketStopsDoNotTrip(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		i := stock(0)
		r.start()
		r.protect(i, 2*share)
		r.Alpaca.SetTradable(i.Symbol(), false)
		_, err := r.Exchange.Cancel(venuetest.Ref{Serial: r.Exchange.State().Orders[1].Serial}, "")
		r.must(err)
		r.Pass(20 * time.Second)
		r.Alpaca.SetTradable(i.Symbol(), true)
		r.expect(i, 70*time.Second, protected(2*share))
		if latches := r.node().Risk.Latches(); len(latches) > 0 {
			r.t.Errorf("kill switches %+v, want none", latches)
		}
	}, "  first_open: auto\n", "  first_open: auto\n  limits: [{scope: +/*/*, max_repeat_rejects: 2}]\n")
}
