package daemon_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func (r *trader) expectOrdersReceived(want int) {
	r.t.Helper()
	if got := r.Exchange.Received(); len(got) != want {
		r.t.Errorf("the venue received %d orders, want %d: %+v", len(got), want, got)
	}
}

func TestTriggeredStopsStayWhileFillsAreSlow(t *testing.T) {
	withStocks(t, 8, func(r *trader) {
		r.start()
		for n := range 8 {
			r.protect(stock(n), 2*share)
		}
		r.Exchange.SetSlowFills(35*time.Second, 0)
		for n := range 8 {
			if n%2 == 0 { // the feed shows the gap well before any trade
				r.ShowQuote(stock(n).Symbol(), 9699*cent, 9701*cent)
			}
		}
		r.Pass(soon)
		for n := range 8 {
			r.must(r.Move(stock(n).Symbol(), 97*dollar))
		}
		r.Pass(36 * time.Second)
		for n := range 8 {
			r.expect(stock(n), 0, "holds 0")
		}
		r.expectOrdersReceived(16)
		r.expectHealthy()
	})
}

func TestStopsArePlacedWithoutFreshQuote(t *testing.T) {
	withStocks(t, 2, func(r *trader) {
		r.start()
		r.target(stock(1), 5*share)
		r.do(func(c *strategy.Context) {
			c.Buy(stock(0), 5*share, strategy.Limit(9995*cent), strategy.StopLoss(98*dollar))
		})
		r.PauseQuotes(stock(0).Symbol(), time.Hour)
		r.PauseQuotes(stock(1).Symbol(), time.Hour)
		r.Pass(2 * soon)
		r.must(r.Exchange.Quote(stock(0).Symbol(), 9990*cent, 9995*cent, 100*share))
		r.do(func(c *strategy.Context) { c.Sell(stock(1), 5*share, strategy.StopAt(98*dollar)) })
		for range 2 {
			r.expect(stock(0), soon, protected(5*share))
			r.expect(stock(1), soon, protected(5*share))
			r.do(func(c *strategy.Context) { c.Sell(stock(1), share, strategy.StopAt(97*dollar)) }) // not protective
			r.cancelAtVenue()
		}
	})
}

func TestTrailStartsFromFillDespiteWideAsk(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.ShowQuote(stock(0).Symbol(), 9990*cent, 103*dollar)
		r.Pass(2 * time.Second)
		r.do(func(c *strategy.Context) { c.Buy(stock(0), 2*share, strategy.Trail(dollar)) })
		r.settles(stock(0), "holds 2, gtc sell 2 stop 99.1")
	})
}

// showOutdatedBid makes the node see a quote for the first stock, while the market stays where it is.
func (r *trader) showOutdatedBid(bid market.Price) {
	r.ShowQuote(stock(0).Symbol(), bid, bid+20*cent)
	r.Pass(1200 * time.Millisecond)
	r.do(func(s *strategy.Context) {
		if q, _ := s.Quote(stock(0)); q.Bid.Price != bid {
			r.t.Errorf("the node's bid is %s, want %s", q.Bid.Price, bid)
		}
	})
}

func TestTrailIgnoresAQuoteFromBeforeItsFill(t *testing.T) {
	for name, c := range map[string]struct {
		shown market.Price // the bid, while the market is at 100
		short bool
		want  string
	}{
		"long after a fall":  {10150 * cent, false, "holds 2, gtc sell 2 stop 99.1"},
		"long after a rise":  {9850 * cent, false, "holds 2, gtc sell 2 stop 99.1"},
		"short after a fall": {10150 * cent, true, "holds -2, gtc buy 2 stop 103.42"}, // Alpaca adds a limit 2.5% above 100.9
		"short after a rise": {9850 * cent, true, "holds -2, gtc buy 2 stop 103.42"},
	} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				r.showOutdatedBid(c.shown)
				r.do(func(s *strategy.Context) {
					if c.short {
						s.Sell(stock(0), 2*share, strategy.Trail(dollar))
					} else {
						s.Buy(stock(0), 2*share, strategy.Trail(dollar))
					}
				})
				r.Pass(100 * time.Millisecond)
				r.ShowQuote(stock(0).Symbol(), 9990*cent, 10010*cent)
				r.settles(stock(0), c.want)
			}, shortSales...)
		})
	}
}

// The market is at 100, and the feed still shows a quote beyond the stop.
func TestQuoteFromBeforeAFillPassesNoStop(t *testing.T) {
	for name, c := range map[string]struct {
		shown, stop market.Price
		enter, exit func(*strategy.Context, market.Instrument, market.Qty, ...strategy.PlaceOption) strategy.Decision
		want        string
	}{
		"long":  {9850 * cent, 9950 * cent, (*strategy.Context).Buy, (*strategy.Context).Sell, "holds 2, gtc sell 2 stop 99.5"},
		"short": {10150 * cent, 10040 * cent, (*strategy.Context).Sell, (*strategy.Context).Buy, "holds -2, gtc buy 2 stop 102.91"},
	} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				r.showOutdatedBid(c.shown)
				r.do(func(s *strategy.Context) { c.enter(s, stock(0), 2*share) })
				r.Pass(100 * time.Millisecond)
				r.do(func(s *strategy.Context) { c.exit(s, stock(0), 2*share, strategy.StopAt(c.stop)) })
				r.Pass(100 * time.Millisecond)
				r.ShowQuote(stock(0).Symbol(), 9990*cent, 10010*cent)
				r.settles(stock(0), c.want)
			}, shortSales...)
		})
	}
}

func TestQuoteDecidesOnceTheVenueHasRejectedTheStop(t *testing.T) {
	for name, c := range map[string]struct {
		shown market.Price // the bid, while the market is at 100
		enter func(*strategy.Context, market.Instrument, market.Qty, ...strategy.PlaceOption) strategy.Decision
	}{"long": {9850 * cent, (*strategy.Context).Buy}, "short": {10150 * cent, (*strategy.Context).Sell}} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				r.rejectOrders(func(q nodetest.Request, _ time.Duration) bool { return q.Stop })
				r.showOutdatedBid(c.shown)
				r.PauseQuotes(stock(0).Symbol(), time.Minute)
				r.do(func(s *strategy.Context) { c.enter(s, stock(0), 2*share, strategy.Trail(dollar)) })
				r.Pass(1500 * time.Millisecond)
				r.expect(stock(0), 100*time.Millisecond, "holds 0")
				r.expectOrdersReceived(2) // the entry and the exit
			}, shortSales...)
		})
	}
}

func TestTrailStartsFromFillDuringDowntime(t *testing.T) {
	for want, options := range map[string][]strategy.PlaceOption{"99.1": nil, "99.5": {strategy.StopLoss(9950 * cent)}} {
		t.Run(want, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				r.ShowQuote(stock(0).Symbol(), 9990*cent, 103*dollar)
				r.Exchange.SetSlowFills(soon, 0)
				r.Pass(2 * time.Second)
				r.do(func(c *strategy.Context) {
					c.Buy(stock(0), 2*share, append(options, strategy.Limit(103*dollar), strategy.Trail(dollar))...)
				})
				r.expect(stock(0), time.Second, "holds 0, gtc buy 2 limit 103")
				for range 2 {
					r.Kill(n1)
					r.Pass(2 * soon)
					r.start()
					r.settles(stock(0), "holds 2, gtc sell 2 stop "+want)
				}
			})
		})
	}
}

// Twice the shares may be a split, so no exit is allowed.
func TestStopStaysIfMismatchForbidsItsSuccessor(t *testing.T) {
	for name, exit := range waysOut {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				r.buyBracket(stock(0), 5*share)
				r.credit("5")
				r.Pass(compared)
				exit(r, stock(0))
				r.settles(stock(0), "holds 10, gtc sell 5 stop 97.03")
				r.expectOrdersReceived(2)
			})
		})
	}
}

func TestStopStaysWhileRequestBudgetIsSpent(t *testing.T) {
	for _, name := range []string{"take-profit", "target"} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 2, func(r *trader) {
				r.start()
				r.buyBracket(stock(0), 5*share)
				r.target(stock(1), 40*share)
				for n := 0; r.node().OwnedAccounts()[0].ExitObstacle(stock(0)) == nil; n++ {
					if n == 300 {
						r.t.Fatal("the budget never ran out")
					}
					r.do(func(c *strategy.Context) {
						for _, w := range c.Working(stock(1)) {
							c.Cancel(w.Decision)
						}
						c.Sell(stock(1), share, strategy.Limit(101*dollar+market.Price(n)*cent))
					})
				}
				waysOut[name](r, stock(0))
				r.Until("the exit", 2*time.Minute, func() bool {
					if r.Holding(stock(0)) == "holds 5" {
						r.Pass(time.Second)
						r.expect(stock(0), 0, "holds 0")
					}
					return r.Holding(stock(0)) == "holds 0"
				})
			})
		})
	}
}

func TestStopReturnsIfItsSuccessorDoesNotFill(t *testing.T) {
	for _, name := range []string{"take-profit", "target"} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				r.buyBracket(stock(0), 5*share)
				r.Exchange.SetSlowFills(time.Minute, 0)
				waysOut[name](r, stock(0))
				r.Until("the exit order", soon, func() bool { return len(r.Exchange.Received()) == 3 })
				r.PauseQuotes(stock(0).Symbol(), time.Hour)
				r.Pass(soon)
				r.cancelAtVenue()
				r.settles(stock(0), "holds 5, gtc sell 5 stop 97.03")
			})
		})
	}
}

func TestFlattenWaitsForSlowFill(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.protect(stock(0), 5*share)
		r.Exchange.SetSlowFills(20*time.Second, 0)
		waysOut["flatten"](r, stock(0)) // it gives up after five seconds
		r.settles(stock(0), protected(5*share))
		r.flatten()
		r.expect(stock(0), 0, "holds 0")
		r.expectOrdersReceived(5)
	})
}

func TestStopStaysWhileNoExitCanBeSent(t *testing.T) {
	for name, enter := range waysIn {
		for outage, begin := range map[string]func(*trader){
			"session down": func(r *trader) {
				r.Network(n1).SetOffline(true)
				time.AfterFunc(time.Minute, func() { r.Network(n1).SetOffline(false) })
			},
			"market closed": func(r *trader) {
				r.Alpaca.SetHours(time.Now().Add(2*time.Minute), time.Now().Add(time.Hour))
				r.Pass(time.Minute)
			},
		} {
			t.Run(name+"/"+outage, func(t *testing.T) {
				withStocks(t, 1, func(r *trader) {
					r.start()
					enter(r, stock(0), 5*share)
					begin(r)
					r.Pass(soon)
					r.do(func(c *strategy.Context) { c.Target(stock(0), 2*share) })
					r.settles(stock(0), "holds 5, gtc sell 5 stop 97.03")
					r.expectOrdersReceived(2)
					r.expect(stock(0), 3*time.Minute, "holds 2, gtc sell 2 stop 97.03")
					r.expectOrdersReceived(4)
				})
			})
		}
	}
}
