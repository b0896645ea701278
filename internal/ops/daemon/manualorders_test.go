package daemon_test

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/venuetest"
)

// onCallAtBothBrokers runs test at Alpaca and at Binance, before the members have started.
func onCallAtBothBrokers(t *testing.T, members []string, test func(*onCall, market.Instrument)) {
	t.Run("alpaca", func(t *testing.T) {
		withOnCall(t, 1, members, func(c *onCall) { test(c, stock(0)) })
	})
	t.Run("binance", func(t *testing.T) {
		open := func(t *testing.T) *nodetest.Broker { return nodetest.NewBinance(t, 1) }
		withOnCallAt(t, open, members, func(c *onCall) { test(c, coin(0)) })
	})
}

const ownersStop = "holds 25, gtc sell 25 stop 90"

// holdWithOwnStop buys 25 and places a stop for them, as the account's owner would on the venue's
// website.
func (r *trader) holdWithOwnStop(i market.Instrument) {
	r.t.Helper()
	r.buyByHand(i, 25*share)
	r.placeOwnersStop(i)
	r.expect(i, soon, ownersStop)
	r.Pass(5 * time.Minute)
}

func (r *trader) placeOwnersStop(i market.Instrument) {
	r.t.Helper()
	_, err := r.Exchange.PlaceManual(venuetest.OrderRequest{
		ClientID: "web-stop", Symbol: i.Symbol(), Side: market.Sell, Type: market.Stop, TIF: market.GTC,
		Qty: 25 * share, StopPrice: 90 * dollar,
	})
	r.must(err)
}

// bidByHand places a resting purchase of one unit.
func (r *trader) bidByHand(i market.Instrument, id string, price market.Price) {
	r.t.Helper()
	_, err := r.Exchange.PlaceManual(venuetest.OrderRequest{
		ClientID: id, Symbol: i.Symbol(), Side: market.Buy, Type: market.Limit, TIF: market.GTC, Qty: share, Price: price,
	})
	r.must(err)
}

// closings are the ways in which a node cancels all its orders.
var closings = map[string]func(*trader){
	"kill switch": func(r *trader) {
		_, err := r.node().Admin.Trip(control.TripRequest{
			Scope: "*/*/*", Mode: "CLOSED", KeepStops: new(false), Reason: "test", Who: "ann",
		})
		r.must(err)
	},
	"flatten": func(r *trader) {
		_, _, err := r.node().Admin.Flatten(r.t.Context(), control.FlattenRequest{
			Reason: "test", Who: "ann", Scope: "*/*/*", WaitMS: 5000,
		})
		r.must(err)
	},
	"shutdown": func(r *trader) {
		if status := r.Stop(n1); status != 0 {
			r.t.Errorf("the node exited with status %d, want 0", status)
		}
	},
}

// At Alpaca, the owner's shares are also a position mismatch.
func TestOwnersStopOutlastsTheFirstStartAndEveryClosing(t *testing.T) {
	tier.Long(t)
	for name, closeAll := range closings {
		t.Run(name, func(t *testing.T) {
			onCallAtBothBrokers(t, oneNode, func(c *onCall, i market.Instrument) {
				c.holdWithOwnStop(i)
				c.Start(n1)
				c.expectToStay(i, compared, ownersStop)
				if c.isOpen() {
					c.t.Error("the account is open beside an order that no operator has accepted")
				}
				closeAll(c.trader)
				c.expectToStay(i, time.Minute, ownersStop)
			})
		})
	}
}

func TestClosingCancelsOurOrderBesideAnAcceptedManualOne(t *testing.T) {
	tier.Long(t)
	for name, closeAll := range closings {
		t.Run(name, func(t *testing.T) {
			onCallAtBothBrokers(t, oneNode, func(c *onCall, i market.Instrument) {
				c.start()
				c.bidByHand(i, "web-bid", 98*dollar)
				c.acceptAndReset()
				c.do(func(ctx *strategy.Context) {
					ctx.Buy(i, 2*share, strategy.Limit(99*dollar), strategy.TimeInForce(market.GTC))
				})
				c.expect(i, soon, "holds 0, gtc buy 1 limit 98, gtc buy 2 limit 99")
				closeAll(c.trader)
				c.settles(i, "holds 0, gtc buy 1 limit 98")
			})
		})
	}
}

func TestOrderOfAnotherJournalIsCancelledBesideAManualOne(t *testing.T) {
	tier.Long(t)
	onCallAtBothBrokers(t, oneNode, func(c *onCall, i market.Instrument) {
		id, err := orders.MakeID("ZZ", 7, 1)
		c.must(err)
		c.start()
		c.bidByHand(i, "web-bid", 98*dollar)
		c.bidByHand(i, string(id), 99*dollar)
		c.settles(i, "holds 0, gtc buy 1 limit 98")
	})
}

func TestOrderOfALostDataDirectoryIsCancelledBesideAManualOne(t *testing.T) {
	tier.Long(t)
	onCallAtBothBrokers(t, oneNode, func(c *onCall, i market.Instrument) {
		c.start()
		c.do(func(ctx *strategy.Context) {
			ctx.Buy(i, 2*share, strategy.Limit(99*dollar), strategy.TimeInForce(market.GTC))
		})
		c.expect(i, soon, "holds 0, gtc buy 2 limit 99")
		c.Kill(n1)
		c.Wipe(n1)
		c.bidByHand(i, "web-bid", 98*dollar)
		c.Start(n1)
		c.Pass(time.Minute)
		closings["kill switch"](c.trader)
		c.settles(i, "holds 0, gtc buy 1 limit 98")
	})
}

func TestTakeoverWithoutACopyCompletesBesideAManualOrder(t *testing.T) {
	tier.Long(t)
	onCallAtBothBrokers(t, threeMembers, func(c *onCall, i market.Instrument) {
		c.Link.DropCopies(threeMembers[1]+"/A1", threeMembers[2]+"/A1")
		for _, id := range threeMembers {
			c.Start(id)
		}
		c.Pass(time.Minute)
		c.do(func(ctx *strategy.Context) {
			ctx.Buy(i, 2*share, strategy.Limit(99*dollar), strategy.TimeInForce(market.GTC))
		})
		c.expect(i, soon, "holds 0, gtc buy 2 limit 99")
		c.Kill(n1)
		c.bidByHand(i, "web-bid", 98*dollar)
		c.Pass(time.Minute)
		if c.Owner("A1") == nil {
			c.must(c.Fence("A1", n1))
		}
		c.Pass(3 * time.Minute)
		c.expect(i, 0, "holds 0, gtc buy 1 limit 98")
		s := c.Owner("A1").OwnedAccounts()[0].Status()
		if s.Heir || len(s.Differing) != 1 || !strings.Contains(s.Differing[0].Text, "web-bid") {
			c.t.Errorf("the account is %+v, want the takeover complete and the manual order listed", s)
		}
		if mode, why := c.Owner("A1").Risk.Mode("A1", c.Owner("A1").Now()); mode != risk.ReduceOnly {
			c.t.Errorf("the account is %s with %v, want REDUCE_ONLY", mode, why)
		}
	})
}

func TestOperatorCancelsAManualOrderByItsID(t *testing.T) {
	onCallAtBothBrokers(t, oneNode, func(c *onCall, i market.Instrument) {
		c.start()
		c.bidByHand(i, "web-bid", 98*dollar)
		c.settles(i, "holds 0, gtc buy 1 limit 98")
		c.must(c.node().OwnedAccounts()[0].Tell(orders.CancelOrder{ID: "web-bid"}))
		c.settles(i, "holds 0")
	})
}

// withOwnersStopBesideBrackets runs test while a strategy holds two instruments with brackets, and
// the owner has 25 more of the first, with a stop. At Binance, those are an opening balance.
func withOwnersStopBesideBrackets(t *testing.T, members []string, test func(c *onCall, same, other market.Instrument)) {
	for name, venue := range map[string]struct {
		open       func(*testing.T) *nodetest.Broker
		instrument func(int) market.Instrument
	}{
		"alpaca":  {func(t *testing.T) *nodetest.Broker { return nodetest.NewAlpaca(t, 2, len(members)) }, stock},
		"binance": {func(t *testing.T) *nodetest.Broker { return nodetest.NewBinance(t, 2) }, coin},
	} {
		t.Run(name, func(t *testing.T) {
			withOnCallAt(t, venue.open, members, func(c *onCall) {
				same, other := venue.instrument(0), venue.instrument(1)
				if c.Binance != nil {
					c.credit("25")
				}
				for _, id := range members {
					c.Start(id)
				}
				c.Pass(time.Minute)
				c.buyBracket(same, 5*share)
				c.buyBracket(other, 5*share)
				if c.Alpaca != nil {
					c.buyByHand(same, 25*share)
				}
				c.placeOwnersStop(same)
				c.Pass(compared)
				test(c, same, other)
			})
		})
	}
}

func TestExitsFillBesideTheOwnersStop(t *testing.T) {
	tier.Long(t)
	for when, interrupt := range map[string]func(*onCall){
		"running":   func(*onCall) {},
		"reconnect": func(c *onCall) { c.Exchange.Disconnect() },
		"restart":   func(c *onCall) { c.Kill(n1); c.Start(n1) },
	} {
		for _, how := range []string{"target", "take-profit"} {
			t.Run(when+"/"+how, func(t *testing.T) {
				withOwnersStopBesideBrackets(t, oneNode, func(c *onCall, same, other market.Instrument) {
					interrupt(c)
					c.Pass(time.Minute)
					waysOut[how](c.trader, same)
					waysOut[how](c.trader, other)
					c.settles(same, ownersStop)
					c.settles(other, "holds 0")
					c.do(func(ctx *strategy.Context) { ctx.Buy(same, share) })
					c.settles(same, ownersStop)
				})
			})
		}
	}
}

func TestFlattenClosesASpotPositionBesideTheOwnersStop(t *testing.T) {
	tier.Long(t)
	withCoins(t, 1, func(r *trader) {
		r.credit("25")
		r.start()
		r.buyBracket(coin(0), 5*share)
		r.placeOwnersStop(coin(0))
		r.Pass(compared)
		closings["flatten"](r)
		r.settles(coin(0), ownersStop)
	})
}
