package daemon_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/venuetest"
)

const (
	share  = market.Unit
	dollar = market.Price(market.Unit)
	cent   = dollar / 100
	soon   = 5 * time.Second
)

func (r *trader) target(i market.Instrument, qty market.Qty) {
	r.t.Helper()
	r.do(func(c *strategy.Context) { c.Target(i, qty) })
	r.expect(i, soon, "holds "+qty.String())
	r.Pass(2 * time.Second)
}

// protect buys qty of i with a stop-loss at 98.
func (r *trader) protect(i market.Instrument, qty market.Qty) {
	r.t.Helper()
	r.do(func(c *strategy.Context) { c.Buy(i, qty, strategy.Limit(10_020*cent), strategy.StopLoss(98*dollar)) })
	r.expect(i, soon, protected(qty))
	r.Pass(time.Second)
}

// protected describes a position with its stop at 98.
func protected(qty market.Qty) string {
	tif := market.GTC
	if qty%share != 0 {
		tif = market.Day
	}
	return fmt.Sprintf("holds %s, %s sell %[1]s stop 98", qty, tif)
}

func (r *trader) cutStream() {
	r.t.Helper()
	r.Alpaca.SetStreamDown(true)
	r.Pass(soon)
}

func TestKillSwitchCancelsAtAlpacaWithoutEventStream(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.do(func(c *strategy.Context) { c.Buy(stock(0), share, strategy.Limit(99*dollar)) })
		r.expect(stock(0), soon, "holds 0, gtc buy 1 limit 99")
		r.cutStream()
		r.node().TripFirm("ann", "test")
		r.expect(stock(0), time.Second, "holds 0")
		r.Until("the node to confirm the cancel", soon, func() bool { return r.account().Live == 0 })
	})
}

func TestOnlyExitsAreSentToAlpacaWithoutEventStream(t *testing.T) {
	withStocks(t, 4, func(r *trader) {
		r.start()
		r.target(stock(0), 2*share)
		r.protect(stock(1), 2*share)
		r.protect(stock(2), 2*share)
		r.cutStream()
		if warnings := fmt.Sprint(r.node().Warnings()); !strings.Contains(warnings, "event stream is down") {
			r.t.Errorf("warnings %s, want one about the stream", warnings)
		}
		r.do(func(c *strategy.Context) { c.Buy(stock(3), share) })
		r.target(stock(0), 0)
		r.must(r.Move(stock(1).Symbol(), 9790*cent))
		r.Pass(2 * soon)
		r.do(func(c *strategy.Context) {
			if a, b := c.Position(stock(0)).Qty, c.Position(stock(1)).Qty; a != 0 || b != 0 {
				r.t.Errorf("the strategy holds %s and %s, want neither", a, b)
			}
		})
		r.expect(stock(2), 0, protected(2*share))
		r.expect(stock(3), 0, "holds 0")

		r.Alpaca.SetStreamDown(false)
		r.Pass(3 * soon)
		r.target(stock(3), share)
		r.expectHealthy()

		r.cutStream()
		r.flatten()
		r.expect(stock(2), 0, "holds 0")
		r.expect(stock(3), 0, "holds 0")
	})
}

func TestExitsWorkAtAlpacaWithoutIOC(t *testing.T) {
	for _, qty := range []market.Qty{2 * share, 15 * share / 10} {
		t.Run(qty.String()+" shares", func(t *testing.T) {
			withStocks(t, 3, func(r *trader) {
				r.Alpaca.SetIOC(false)
				r.start()
				r.target(stock(0), qty)
				r.target(stock(0), 0)
				r.do(func(c *strategy.Context) {
					c.Buy(stock(1), qty, strategy.StopLoss(98*dollar), strategy.TakeProfit(101*dollar))
				})
				r.expect(stock(1), soon, protected(qty))
				r.must(r.Move(stock(1).Symbol(), 10_110*cent))
				r.expect(stock(1), soon, "holds 0")
				r.protect(stock(2), qty)
				r.expectHealthy()
				r.flatten()
				r.expect(stock(2), 0, "holds 0")
			})
		})
	}
}

func TestAlpacaIOCThatDoesNotFillIsCancelled(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		rest := func() {
			r.do(func(c *strategy.Context) {
				c.Buy(stock(0), share, strategy.Limit(99*dollar), strategy.TimeInForce(market.IOC))
			})
			r.expect(stock(0), time.Second, "holds 0, day buy 1 limit 99")
		}
		rest()
		r.expect(stock(0), 2*time.Second, "holds 0")

		rest()
		r.Exchange.Inject(venuetest.OpCancel, venuetest.FailBefore)
		r.expect(stock(0), 2*soon, "holds 0")

		rest()
		r.Kill(n1)
		r.expect(stock(0), 0, "holds 0, day buy 1 limit 99")
		r.start()
		r.expect(stock(0), 0, "holds 0")
		r.expectHealthy()
	})
}

func TestAlpacaNativeIOCIsSentAsSuch(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.target(stock(0), share)
		r.target(stock(0), share/2)
		if sent := r.Exchange.Received(); len(sent) != 2 || sent[0].TIF != market.IOC || sent[1].TIF != market.Day {
			r.t.Errorf("the venue received %+v, want an IOC order and a fractional day order", sent)
		}
	}, "rest_url:", "native_ioc: true, rest_url:")
}

func TestStopIsPlacedAgainAfterAlpacaReplacesIt(t *testing.T) {
	for name, during := range map[string]func(r *trader, pay func()){
		"running":       func(_ *trader, pay func()) { pay() },
		"events lost":   func(r *trader, pay func()) { r.loseEvents(); pay() },
		"stream down":   func(r *trader, pay func()) { r.cutStream(); pay() },
		"stopped":       func(r *trader, pay func()) { r.Kill(n1); pay(); r.start() },
		"stopped twice": func(r *trader, pay func()) { r.Kill(n1); pay(); pay(); r.start() },
	} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				r.protect(stock(0), 2*share)
				during(r, func() { r.must(r.Alpaca.PayDividend(stock(0).Symbol(), 50*cent)) })
				r.expect(stock(0), time.Minute, protected(2*share))
				r.Pass(soon)
				r.expectHealthy()
			})
		})
	}
}

func TestStopThatAlpacaAdjustsForSplitStays(t *testing.T) {
	for name, down := range map[string]bool{"running": false, "stopped": true} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				r.protect(stock(0), 2*share)
				if down {
					r.Kill(n1)
				}
				if r.must(r.Alpaca.SplitOrders(stock(0).Symbol(), 2)); down {
					r.start()
				}
				r.Pass(2 * time.Minute)
				r.expect(stock(0), 0, "holds 2, gtc sell 4 stop 49")
				r.expectHealthy()
			})
		})
	}
}

func (r *trader) loseEvents() {
	r.Exchange.InjectEvent(venuetest.Cancelled, venuetest.LoseEvent)
	r.Exchange.InjectEvent(venuetest.Accepted, venuetest.LoseEvent)
}

func TestFillOfAlpacaSuccessorIsBookedToItsStrategy(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.protect(stock(0), 2*share)
		r.Kill(n1)
		r.must(r.Alpaca.PayDividend(stock(0).Symbol(), 50*cent))
		r.must(r.Move(stock(0).Symbol(), 97*dollar))
		r.start()
		r.do(func(c *strategy.Context) {
			if held := c.Position(stock(0)).Qty; held != 0 {
				r.t.Errorf("the strategy holds %s, want 0", held)
			}
		})
		r.expect(stock(0), 0, "holds 0")
		r.expectHealthy()
	})
}

func TestAlpacaSuccessorStaysWhileItCannotBePlacedAgain(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.protect(stock(0), 2*share)
		r.node().Risk.TripAccount("A1", risk.CancelOnly, "test", r.node().Now())
		r.must(r.Alpaca.PayDividend(stock(0).Symbol(), 50*cent))
		r.Pass(time.Minute)
		r.expect(stock(0), 0, "holds 2, gtc sell 2 stop 97.5")
		if latches := r.node().Risk.Latches(); len(latches) != 1 {
			r.t.Errorf("kill switches %+v, want only that of the test", latches)
		}
		r.node().TripFirm("ann", "test")
		r.expect(stock(0), time.Second, "holds 2")
	}, cancellingStops...)
}

func TestStatus500AtAlpacaBlocksOnlyItsInstrument(t *testing.T) {
	withStocks(t, 2, func(r *trader) {
		r.start()
		r.target(stock(1), share)
		r.Exchange.Inject(venuetest.OpPlace, venuetest.FailBefore)
		r.do(func(c *strategy.Context) { c.Buy(stock(0), share) })
		r.Pass(soon)
		for _, interrupt := range []func(){r.Exchange.Disconnect, func() { r.Kill(n1); r.Start(n1) }} {
			interrupt()
			r.Pass(time.Minute)
			r.target(stock(1), 0)
			r.target(stock(1), share)
			r.do(func(c *strategy.Context) { c.Buy(stock(0), share) })
			r.Pass(soon)
		}
		sent := slices.DeleteFunc(r.Exchange.Received(), func(o venuetest.OrderRequest) bool { return o.Symbol != stock(0).Symbol() })
		if s := r.account(); len(sent) != 1 || s.Unknown != 1 {
			r.t.Errorf("the venue received %+v and %d orders are UNKNOWN, want only the first and 1", sent, s.Unknown)
		}
	}, noResend...)
}

func TestSilentOrdersBecomeUnknownIfAlpacaListsNone(t *testing.T) {
	for name, fault := range map[string]venuetest.Fault{"error": venuetest.FailBefore, "no answer": venuetest.LoseRequest} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 3, func(r *trader) {
				r.start()
				for n := range 3 {
					r.do(func(c *strategy.Context) { c.Buy(stock(n), share, strategy.Limit(99*dollar)) })
				}
				r.Exchange.Inject(venuetest.OpRead, slices.Repeat([]venuetest.Fault{fault}, 1000)...)
				r.Until("three UNKNOWN orders", time.Minute, func() bool { return r.account().Unknown == 3 })
			})
		})
	}
}

func TestAlpacaRateDefaultsToThatOfAdapter(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		read := func(key string) (config.Rate, map[string]string) {
			file, defs := r.load(strings.Replace(r.text, "kind: alpaca,", "kind: alpaca,"+key, 1))
			hashes, err := file.Fingerprint(defs)
			r.must(err)
			return file.Node.Venues[0].Rate, hashes
		}
		rate, omitted := read("")
		if want := (config.Rate{Orders: 10, Cancels: 40, Questions: 1, ReserveBps: 2000}); rate != want {
			r.t.Errorf("rate %+v, want %+v", rate, want)
		}
		// An earlier release reads the same file with this rate, and must be able to join the cluster.
		rate, earlier := read(" rate: {orders: 100, cancels: 100, questions: 10, reserve_bps: 2000},")
		_, other := read(" rate: {orders: 2, cancels: 3, questions: 1, reserve_bps: 2000},")
		if rate.Orders != 100 || !maps.Equal(omitted, earlier) || maps.Equal(omitted, other) {
			r.t.Errorf("rate %+v; want it as written, and only the third file to differ:\n%v\n%v\n%v", rate, omitted, earlier, other)
		}
	})
}

// requestsSince counts the venue's REST requests since the given time whose path starts with prefix.
func (r *trader) requestsSince(since time.Time, method, prefix string) (n int) {
	for _, q := range r.Alpaca.Requests() {
		if !q.Time.Before(since) && (method == "" || q.Method == method) && strings.HasPrefix(q.Path, prefix) {
			n++
		}
	}
	return n
}

func TestHundredStocksLeaveHalfOfAlpacasRateLimit(t *testing.T) {
	tier.Long(t)
	const count, half = 100, 100
	withStocks(t, count, func(r *trader) {
		r.Alpaca.SetQuoteInterval(2 * time.Second)
		r.Alpaca.SetTradable(stock(count-1).Symbol(), false)
		minute := func(what string, during func()) {
			began, placed := r.Exchange.Now(), len(r.Exchange.Received())
			during()
			r.Pass(began.Add(time.Minute).Sub(r.Exchange.Now()))
			own := r.requestsSince(began, "", "") - (len(r.Exchange.Received()) - placed)
			if r.t.Logf("%s: %d requests", what, own); own > half {
				r.t.Errorf("%s: the node made %d requests besides orders in a minute, want at most %d", what, own, half)
			}
		}
		minute("start", r.start)
		minute("placing", func() {
			for n := range count {
				r.do(func(c *strategy.Context) {
					c.Buy(stock(n%(count-1)), share/10, strategy.Limit(9980*cent-market.Price(n)*cent))
				})
			}
		})
		for range 2 {
			minute("resting", func() {
				for range 50 {
					r.Pass(time.Second)
					r.expectHealthy()
				}
			})
		}
		minute("reconnect", r.Exchange.Disconnect)
		r.expectHealthy()
		if live, assets := r.account().Live, r.requestsSince(time.Time{}, http.MethodGet, "/v2/assets"); live != count || assets > 7 {
			r.t.Errorf("%d orders rest after %d requests for assets, want %d and at most 7", live, assets, count)
		}

		// The list still reveals an order that ended without an event, and a refused symbol returns.
		r.Exchange.InjectEvent(venuetest.Cancelled, venuetest.LoseEvent)
		_, err := r.Exchange.Cancel(venuetest.Ref{Serial: r.Exchange.State().Orders[0].Serial}, "")
		r.must(err)
		r.Alpaca.SetTradable(stock(count-1).Symbol(), true)
		minute("changes", func() {})
		r.target(stock(count-1), share)
		if r.expectHealthy(); r.account().Live != count-1 {
			r.t.Errorf("%d orders rest, want %d", r.account().Live, count-1)
		}
	})
}
