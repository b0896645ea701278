package daemon_test

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/venuetest"
)

// compared is long enough for the position check to confirm a difference.
const compared = 2 * time.Minute

// ownerHas20 edits the node file so that 20 coins belong to no strategy.
var ownerHas20 = []string{"kind: binance-spot,", "kind: binance-spot, accounts: [{account: A1, opening_balances: [{asset: SAA, qty: 20}]}],"}

func (r *trader) credit(amount string) {
	n, err := market.ParseNotional(amount)
	r.must(err)
	r.Exchange.Deposit("SAA", n)
}

// withdrawPosition takes coins that a stop has locked, and ends that stop once the node has seen the mismatch.
func (r *trader) withdrawPosition(amount string) {
	r.credit("-" + amount)
	r.Pass(compared)
	r.cancelAtVenue()
}

// buyBracket buys qty with a stop-loss at 97.03 and a take-profit at 102.03.
func (r *trader) buyBracket(i market.Instrument, qty market.Qty) {
	r.do(func(c *strategy.Context) {
		c.Buy(i, qty, strategy.StopLoss(9703*cent), strategy.TakeProfit(10_203*cent))
	})
	r.Pass(soon)
}

// buyWithPlainStop buys qty and places a stop at 97.03.
func (r *trader) buyWithPlainStop(i market.Instrument, qty market.Qty) {
	r.do(func(c *strategy.Context) { c.Buy(i, qty) })
	r.Pass(soon)
	r.do(func(c *strategy.Context) {
		c.Sell(i, qty, strategy.StopAt(9703*cent), strategy.TimeInForce(market.GTC))
	})
	r.Pass(soon)
}

// settles checks what the venue has once all retries are over.
func (r *trader) settles(i market.Instrument, want string) {
	r.t.Helper()
	r.Pass(4 * soon)
	r.expect(i, 0, want)
}

func (r *trader) cancelAtVenue() {
	for _, o := range r.Exchange.State().Orders {
		if o.Status.Open() {
			_, err := r.Exchange.Cancel(venuetest.Ref{Serial: o.Serial}, "")
			r.must(err)
		}
	}
}

func (r *trader) sellByHand(qty market.Qty) {
	_, err := r.Exchange.PlaceManual(venuetest.OrderRequest{Symbol: coin(0).Symbol(), Side: market.Sell, Type: market.Market, TIF: market.IOC, Qty: qty})
	r.must(err)
}

// acceptAndReset resumes trading after a manual order, as an operator would.
func (r *trader) acceptAndReset() {
	r.Pass(soon)
	for _, d := range r.account().Differing {
		r.must(r.node().OwnedAccounts()[0].Tell(orders.AcceptDifference{Accept: orders.Accept{Difference: d.Number, By: "ann", Why: "test"}, Reply: func(orders.Signed) {}}))
	}
	r.Pass(soon)
	_, err := r.node().Admin.Reset(r.t.Context(), control.ResetRequest{Scope: "A1/*/*", Reason: "test", Person: "ann"})
	r.must(err)
	r.Until("an open account", time.Minute, r.isOpen)
}

var (
	waysIn  = map[string]func(*trader, market.Instrument, market.Qty){"bracket": (*trader).buyBracket, "plain stop": (*trader).buyWithPlainStop}
	waysOut = map[string]func(*trader, market.Instrument){
		"take-profit": func(r *trader, i market.Instrument) { r.must(r.Move(i.Symbol(), 104*dollar)) },
		"target":      func(r *trader, i market.Instrument) { r.do(func(c *strategy.Context) { c.Target(i, 0) }) },
		"flatten": func(r *trader, _ market.Instrument) {
			_, _, err := r.node().Admin.Flatten(r.t.Context(), control.FlattenRequest{
				Operation: control.Operation{Reason: "test", Who: "ann"}, Scope: "*/*/*", WaitMS: 5000,
			})
			r.must(err)
		},
	}
)

func TestExitsWorkThroughMismatchAndChangedTerms(t *testing.T) {
	tier.Long(t)
	const whole = ", gtc sell 4.995 stop 97.03"
	credit := func(amount string) func(*trader) {
		return func(r *trader) { r.credit(amount); r.Pass(compared) }
	}
	lot := func(r *trader) { r.Exchange.SetTerms(coin(0).Symbol(), cent, share/10) }
	for name, tc := range map[string]struct {
		change        func(*trader)
		before, after string
		open          bool
	}{
		"dust credited":      {credit("0.00000004"), "4.99500004" + whole, "0.00000004", true},
		"dust taken":         {credit("-0.0004"), "4.9946, gtc sell 4.994 stop 97.03", "0.0006", true},
		"deposit":            {credit("4.995"), "9.99" + whole, "4.995", false},
		"withdrawal":         {func(r *trader) { r.withdrawPosition("2") }, "2.995, gtc sell 2.995 stop 97.03", "0", false},
		"lot":                {lot, "4.995" + whole, "0.095", true},
		"lot, read at logon": {func(r *trader) { lot(r); r.Exchange.Disconnect() }, "4.995" + whole, "0.095", true},
		"tick":               {func(r *trader) { r.Exchange.SetTerms(coin(0).Symbol(), 10*cent, share/1000) }, "4.995" + whole, "0", true},
		"lost stop": {
			func(r *trader) { r.Exchange.SetTerms(coin(0).Symbol(), 10*cent, share/10); r.cancelAtVenue() },
			"4.995, gtc sell 4.9 stop 97.1", "0.095", true,
		},
	} {
		for _, way := range [][2]string{{"bracket", "take-profit"}, {"bracket", "target"}, {"bracket", "flatten"}, {"plain stop", "target"}} {
			t.Run(name+"/"+way[0]+"/"+way[1], func(t *testing.T) {
				withCoins(t, 1, func(r *trader) {
					r.start()
					waysIn[way[0]](r, coin(0), 4995*share/1000)
					tc.change(r)
					r.settles(coin(0), "holds "+tc.before)
					if r.isOpen() != tc.open {
						r.t.Errorf("mode %s, want open: %t", r.mode(), tc.open)
					}
					waysOut[way[1]](r, coin(0))
					r.settles(coin(0), "holds "+tc.after)
					if sent := len(r.Exchange.Received()); sent > 6 {
						r.t.Errorf("the venue received %d orders, want at most 6", sent)
					}
				})
			})
		}
	}
}

func TestExitsInMismatchLeaveOwnersCoins(t *testing.T) {
	tier.Long(t)
	for name, exit := range waysOut {
		t.Run(name, func(t *testing.T) {
			withCoins(t, 1, func(r *trader) {
				r.credit("20")
				r.start()
				r.buyBracket(coin(0), 5*share)
				r.credit("-2")
				r.Pass(compared + soon)
				r.expect(coin(0), 0, "holds 23, gtc sell 5 stop 97.03")
				exit(r, coin(0))
				r.Pass(compared)
				r.expect(coin(0), 0, "holds 20, gtc sell 2 stop 97.03")
			})
		})
	}
}

// Each round trip leaves 0.000766, so two sweeps together exceed a lot.
func TestSweptDustDoesNotStopEntries(t *testing.T) {
	withCoins(t, 1, func(r *trader) {
		r.chargeFeesInCoins()
		r.start()
		for range 3 {
			r.buyBracket(coin(0), 1234*share/1000)
			r.expect(coin(0), 0, "holds 1.232766, gtc sell 1.232 stop 97.03")
			waysOut["target"](r, coin(0))
			r.settles(coin(0), "holds 0.000766")
			r.credit("-0.000766")
			r.Pass(compared)
			r.expectHealthy()
		}
	})
}

func (r *trader) chargeFeesInCoins() {
	var fees market.Fees
	r.must(fees.Taker.UnmarshalText([]byte("0.1%")))
	r.Exchange.SetFees(fees, venuetest.FeeInReceived)
}

func TestManualSaleShrinksStopsAndExits(t *testing.T) {
	for name, enter := range waysIn {
		for sold, want := range map[market.Qty]string{5 * share: "holds 20", 2 * share: "holds 23, gtc sell 3 stop 97.03"} {
			t.Run(name+"/"+sold.String(), func(t *testing.T) {
				withCoins(t, 1, func(r *trader) {
					r.credit("20")
					r.start()
					enter(r, coin(0), 5*share)
					r.sellByHand(sold)
					r.settles(coin(0), want)
					r.acceptAndReset()
					r.settles(coin(0), want)
					r.Kill(n1)
					r.start()
					r.settles(coin(0), want)
					waysOut["target"](r, coin(0))
					r.settles(coin(0), "holds 20")
					r.expectHealthy()
				}, ownerHas20...)
			})
		}
	}
}

func TestSaleOfOwnersCoinsIsNotBookedToLaterEntry(t *testing.T) {
	withCoins(t, 1, func(r *trader) {
		r.credit("20")
		r.start()
		r.sellByHand(10 * share)
		r.acceptAndReset()
		r.buyBracket(coin(0), 5*share)
		if r.expect(coin(0), 0, "holds 10"); r.Log.Count("reason=OPPOSITE_POSITION") == 0 {
			r.t.Error("an entry whose stop would be a short sale was not refused")
		}
		r.do(func(c *strategy.Context) { c.Buy(coin(0), 5*share) })
		r.settles(coin(0), "holds 15")
		r.Kill(n1)
		r.start()
		r.do(func(c *strategy.Context) {
			if held := c.Position(coin(0)).Qty; held != 5*share {
				r.t.Errorf("the strategy holds %s, want 5", held)
			}
		})
	}, ownerHas20...)
}

// The minimum is 5. A stop for 0.052 would be worth 5.05, but the fee leaves only 0.051 to sell.
func TestEntryIsRefusedIfItsStopIsTooSmall(t *testing.T) {
	withCoins(t, 1, func(r *trader) {
		r.chargeFeesInCoins()
		r.start()
		r.buyBracket(coin(0), 52*share/1000)
		if r.expect(coin(0), 0, "holds 0"); r.Log.Count("reason=STOP_TOO_SMALL") == 0 {
			r.t.Error("the strategy was not told why")
		}
		r.buyBracket(coin(0), 53*share/1000)
		r.expect(coin(0), 0, "holds 0.052947, gtc sell 0.052 stop 97.03")
	})
}

// The venue's largest market order is 40.
func TestEntryIsRefusedIfItsStopIsTooLarge(t *testing.T) {
	withCoins(t, 1, func(r *trader) {
		r.start()
		r.buyBracket(coin(0), 41*share)
		if r.expect(coin(0), 0, "holds 0"); r.Log.Count("reason=STOP_TOO_LARGE") == 0 {
			r.t.Error("the strategy was not told why")
		}
		r.buyBracket(coin(0), 40*share)
		r.expect(coin(0), 0, "holds 40, gtc sell 40 stop 97.03")
	})
}

func TestManualSaleDuringDowntimeCancelsStop(t *testing.T) {
	withCoins(t, 1, func(r *trader) {
		r.credit("20")
		r.start()
		r.buyBracket(coin(0), 5*share)
		r.Kill(n1)
		r.sellByHand(5 * share)
		r.Start(n1)
		r.settles(coin(0), "holds 20")
		r.must(r.Move(coin(0).Symbol(), 96*dollar))
		r.settles(coin(0), "holds 20")
	}, ownerHas20...)
}

func TestStopGrowsBackAfterMismatch(t *testing.T) {
	for name, enter := range waysIn {
		t.Run(name, func(t *testing.T) {
			withCoins(t, 1, func(r *trader) {
				r.start()
				enter(r, coin(0), 5*share)
				r.withdrawPosition("2")
				r.expect(coin(0), compared, "holds 3, gtc sell 3 stop 97.03")
				r.credit("2")
				r.settles(coin(0), "holds 5, gtc sell 5 stop 97.03")
				r.expectOrdersReceived(4)
				r.expectHealthy()
			})
		})
	}
}

func TestRestOfManualSaleKeepsAStopUnderItsKillSwitch(t *testing.T) {
	const want = "holds 23, gtc sell 3 stop 97.03"
	for name, enter := range waysIn {
		for when, sell := range map[string]func(*trader){
			"running":  func(r *trader) { r.sellByHand(2 * share) },
			"down":     func(r *trader) { r.Kill(n1); r.sellByHand(2 * share); r.Start(n1) },
			"restarts": func(r *trader) { r.sellByHand(2 * share); r.Pass(soon); r.Kill(n1); r.cancelAtVenue(); r.Start(n1) },
		} {
			t.Run(name+"/"+when, func(t *testing.T) {
				withCoins(t, 1, func(r *trader) {
					r.credit("20")
					r.start()
					enter(r, coin(0), 5*share)
					sell(r)
					r.settles(coin(0), want)
					if when == "running" {
						r.do(func(c *strategy.Context) { c.Buy(coin(0), share) })
						r.settles(coin(0), want)
					}
					r.must(r.Move(coin(0).Symbol(), 96*dollar))
					r.settles(coin(0), "holds 20")
				}, ownerHas20...)
			})
		}
	}
}

func TestRestOfManualSalePagesWhileStateIsInDoubt(t *testing.T) {
	const alert = "FailshutUnprotectedPosition"
	for name, enter := range waysIn {
		t.Run(name, func(t *testing.T) {
			withCoins(t, 1, func(r *trader) {
				r.Alerts = true
				r.credit("20")
				r.start()
				enter(r, coin(0), 5*share)
				r.sellByHand(2 * share)
				r.Pass(soon)
				r.node().Risk.TripAccount("A1", risk.CancelOnly, "the journal lacks an order", r.node().Now())
				r.cancelAtVenue()
				r.Until("the page", 2*time.Minute, func() bool { return r.firing(alert) })
				r.expect(coin(0), 0, "holds 23")
				if u := r.account().Unprotected; len(u) != 1 || u[0].Qty != 3*share || !strings.Contains(u[0].Why, string(risk.CodeTripped)) {
					r.t.Errorf("unprotected positions %+v, want 3 because of the kill switch", u)
				}
				r.acceptAndReset()
				r.settles(coin(0), "holds 23, gtc sell 3 stop 97.03")
				r.Until("the page to end", time.Minute, func() bool { return !r.firing(alert) })
			})
		})
	}
}

func TestReportedManualSaleCannotBeEnteredAgain(t *testing.T) {
	withCoins(t, 1, func(r *trader) {
		r.credit("20")
		r.start()
		r.buyBracket(coin(0), 5*share)
		r.sellByHand(2 * share)
		r.acceptAndReset()
		enter := func() error {
			_, err := r.node().Admin.AdjustPosition(r.t.Context(), control.AdjustRequest{
				Account: "A1", Symbol: string(coin(0).Symbol()), ID: "T1", Qty: "-2", Price: "100", Reason: "test", Who: "ann",
			})
			return err
		}
		if err := enter(); err == nil || !strings.Contains(err.Error(), "already booked") {
			r.t.Errorf("entering the sale: %v, want a refusal", err)
		}
		r.settles(coin(0), "holds 23, gtc sell 3 stop 97.03")
		r.credit("-2") // a withdrawal of the same size
		r.Pass(compared)
		r.must(enter())
		r.settles(coin(0), "holds 21, gtc sell 1 stop 97.03")
		r.expectHealthy()
	})
}
