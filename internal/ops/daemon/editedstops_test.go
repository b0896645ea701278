package daemon_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// editedStop is a position of ten at 100, whose stop the account's owner edits on Alpaca's website.
type editedStop struct {
	*trader
	how  string
	sign market.Price // of the position
}

// at returns the stop price that is the given number of dollars from the market.
func (e *editedStop) at(distance market.Price) market.Price { return (100 - e.sign*distance) * dollar }

func (e *editedStop) enter() {
	qty, stop := 10*share*market.Qty(e.sign), e.at(4)
	in, out := (*strategy.Context).Buy, (*strategy.Context).Sell
	if e.sign < 0 {
		in, out = out, in
	}
	switch e.how {
	case "bracket":
		e.do(func(c *strategy.Context) { in(c, stock(0), 10*share, strategy.StopLoss(stop)) })
	case "protect":
		e.do(func(c *strategy.Context) { c.Target(stock(0), qty, strategy.Protect(stop)) })
	default:
		e.do(func(c *strategy.Context) { c.Target(stock(0), qty) })
		e.Pass(2 * time.Second)
		e.do(func(c *strategy.Context) { out(c, stock(0), 10*share, strategy.StopAt(stop)) })
	}
	e.expectStop(10, 4)
}

func (e *editedStop) edit(distance market.Price) {
	e.must(e.Alpaca.EditStops(stock(0).Symbol(), e.at(distance)))
}

func (e *editedStop) setLevel(distance market.Price) {
	e.do(func(c *strategy.Context) {
		if e.how == "protect" {
			c.Protect(stock(0), e.at(distance))
		} else {
			levelChanges[e.how](c, stock(0), e.at(distance))
		}
	})
}

// expectStop checks that the venue has one order, a stop, once all retries are over.
func (e *editedStop) expectStop(shares market.Qty, distance market.Price) {
	e.t.Helper()
	e.Pass(20 * time.Second)
	var got []string
	for _, o := range e.Exchange.State().Orders {
		if o.Status.Open() {
			got = append(got, fmt.Sprint(o.Leaves(), " at ", o.StopPrice))
		}
	}
	if want := fmt.Sprint(shares*share, " at ", e.at(distance)); strings.Join(got, ", ") != want {
		e.t.Fatalf("the venue has stops for %q, want %s", got, want)
	}
}

func withEditedStop(t *testing.T, test func(*editedStop)) {
	tier.Long(t)
	for how := range stopRequests {
		for side, sign := range map[string]market.Price{"long": 1, "short": -1} {
			t.Run(how+"/"+side, func(t *testing.T) {
				withStocks(t, 1, func(r *trader) {
					r.Alerts = true
					r.start()
					e := &editedStop{r, how, sign}
					e.enter()
					test(e)
					r.expectHealthy()
				}, shortSales...)
			})
		}
	}
}

func TestTightenedStopStaysAndClosesThePosition(t *testing.T) {
	withEditedStop(t, func(e *editedStop) {
		e.edit(2)
		e.expectStop(10, 2)
		e.setLevel(3)
		e.expectStop(10, 2)
		e.expectOrdersReceived(2)
		if e.firing("FailshutEditUndone") {
			e.t.Error("FailshutEditUndone fires for a stop that stays")
		}
		e.must(e.Move(stock(0).Symbol(), e.at(3)))
		e.settles(stock(0), "holds 0")
		e.must(e.Move(stock(0).Symbol(), 100*dollar))
		e.Pass(soon)
		e.enter()
	})
}

func TestTightenedPriceOutlastsARestartAndItsOrder(t *testing.T) {
	for name, whileDown := range map[string]bool{"edited before": false, "edited while down": true} {
		t.Run(name, func(t *testing.T) {
			withEditedStop(t, func(e *editedStop) {
				if !whileDown {
					e.edit(2)
					e.Pass(soon)
				}
				e.Kill(n1)
				if whileDown {
					e.edit(2)
				}
				e.start()
				e.expectStop(10, 2)
				e.setLevel(4)
				e.expectStop(10, 2)
				e.cancelAtVenue()
				e.expectStop(10, 2)
				e.do(func(c *strategy.Context) { c.Target(stock(0), 6*share*market.Qty(e.sign)) })
				e.expectStop(6, 2)
			})
		})
	}
}

func TestTighterLevelOfTheStrategyEndsTheOwnersPrice(t *testing.T) {
	withEditedStop(t, func(e *editedStop) {
		e.edit(2)
		e.expectStop(10, 2)
		e.setLevel(1)
		e.expectStop(10, 1)
		e.setLevel(3)
		e.expectStop(10, 3)
	})
}

func TestLoosenedStopIsPutBackWithANotification(t *testing.T) {
	withEditedStop(t, func(e *editedStop) {
		e.edit(5)
		e.expectStop(10, 4)
		if !e.firing("FailshutEditUndone") {
			e.t.Error("FailshutEditUndone does not fire")
		}
		e.edit(2)
		e.expectStop(10, 2)
		e.edit(3)
		e.expectStop(10, 2)
	})
}

func TestDividendDoesNotLoosenATightenedStop(t *testing.T) {
	withEditedStop(t, func(e *editedStop) {
		e.edit(2)
		e.expectStop(10, 2)
		e.must(e.Alpaca.PayDividend(stock(0).Symbol(), 50*cent))
		e.expectStop(10, 2)
	})
}

// The owner's price of 98 would be far beyond the market of 50, and close the position.
func TestSplitEndsATightenedPrice(t *testing.T) {
	tier.Long(t)
	for _, how := range []string{"bracket", "protect"} {
		t.Run(how, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				e, symbol := &editedStop{r, how, 1}, stock(0).Symbol()
				e.enter()
				e.edit(2)
				e.expectStop(10, 2)
				r.SetHours(time.Now().Add(time.Minute), time.Now().Add(time.Hour), oneDay)
				_, err := r.node().Admin.Trip(control.TripRequest{
					Scope: "A1/*/*", Mode: "CLOSED", KeepStops: new(false), Reason: "split", Who: "ann",
				})
				r.must(err)
				r.expect(stock(0), soon, "holds 10")
				r.must(r.Split(symbol, 2, 1))
				r.ShowQuote(symbol, 50*dollar, 5001*cent)
				r.Pass(2 * time.Second)
				_, err = r.node().Admin.AdjustPosition(r.t.Context(), control.AdjustRequest{
					ID: "split", Account: "A1", Symbol: string(symbol), Split: "2:1", Price: "100", EndBrackets: true, Reason: "test", Who: "ann",
				})
				r.must(err)
				r.Pass(2 * time.Minute)
				_, err = r.node().Admin.Reset(r.t.Context(), control.ResetRequest{Scope: "A1/*/*", Reason: "split", Person: "ann"})
				r.must(err)
				r.Until("an open account", time.Minute, r.isOpen)
				r.do(func(c *strategy.Context) { c.Protect(stock(0), 47*dollar) })
				r.settles(stock(0), "holds 20, gtc sell 20 stop 47")
			})
		})
	}
}

func TestTightenedPriceOutlastsAFailover(t *testing.T) {
	tier.Long(t)
	for side, sign := range map[string]market.Price{"long": 1, "short": -1} {
		t.Run(side, func(t *testing.T) {
			withShortSellers(t, threeMembers, func(r *trader) {
				e := &editedStop{r, "protect", sign}
				e.enter()
				e.edit(2)
				e.expectStop(10, 2)
				e.Kill(n1)
				e.Pass(time.Minute)
				e.must(e.Fence("A1", n1))
				e.Pass(time.Minute)
				e.setLevel(4)
				e.cancelStop(stock(0))
				e.expectStop(10, 2)
			})
		})
	}
}
