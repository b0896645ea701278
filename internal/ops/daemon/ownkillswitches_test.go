package daemon_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// expectOnlyExits requires a kill switch with that cause, and that no kill switch forbids exits.
func (r *trader) expectOnlyExits(cause string) {
	r.t.Helper()
	latches := r.Owner("A1").Risk.Latches()
	if !slices.ContainsFunc(latches, func(l risk.Latch) bool { return strings.HasPrefix(l.Reason, cause+":") }) ||
		slices.ContainsFunc(latches, func(l risk.Latch) bool { return l.Mode != risk.ReduceOnly }) {
		r.t.Fatalf("kill switches %+v, want only REDUCE_ONLY, and one for %s", latches, cause)
	}
}

// accountLimitOf returns the edit of a node file that sets a limit of the account.
func accountLimitOf(limit string) []string {
	return []string{"  first_open: auto\n", "  first_open: auto\n  limits: [{scope: +/*/*, " + limit + "}]\n"}
}

// allowShorts edits the node file so that the gate hides no sale beyond the position.
var allowShorts = []string{"max_daily_loss: 100}", "max_daily_loss: 100, short_sales: true}"}

// cancellingStops edits the node file so that a shutdown and an operator's kill switch cancel the
// stops.
var cancellingStops = []string{"strategies:", "orders: {keep_stops: false}\nstrategies:"}

// withShortSellers runs test with one stock at Alpaca, once all members have started.
func withShortSellers(t *testing.T, members []string, test func(*trader)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := nodetest.NewAlpaca(t, 1, len(members))
		r := &trader{Broker: b, t: t, manual: nodetest.NewManual()}
		r.text = strings.NewReplacer(allowShorts[0], allowShorts[1], "INSTRUMENTS", b.Instruments("")).Replace(traderKeys)
		r.Cluster = nodetest.New(t, nodetest.Setup{
			Members: members, Venues: []nodetest.Venue{b},
			File: func(id string) string { return b.Keys(id, members...) + r.text },
			Defs: func(*nodetest.Process) []strategy.Def { return r.strategies() },
		})
		t.Cleanup(r.logVenueOnFailure)
		for _, id := range members {
			r.Start(id)
		}
		r.Pass(20 * time.Second)
		test(r)
	})
}

// A position of ten moves 30 against its strategy, which is three times the daily limit.
func TestLossLimitKeepsStopsAndAllowsTheExit(t *testing.T) {
	tier.Long(t)
	for event, members := range map[string][]string{"nothing": oneNode, "restart": oneNode, "failover": threeMembers} {
		for _, side := range []market.Side{market.Buy, market.Sell} {
			for exit, target := range map[string]market.Qty{"exit": 0, "reversal": -10} {
				t.Run(fmt.Sprint(event, "/", side, "/", exit), func(t *testing.T) {
					withShortSellers(t, members, func(r *trader) {
						i, shares, against := stock(0), market.Qty(10*side.Sign()), market.Price(-side.Sign())
						r.holdProtected(i, shares, 100+40*against)
						r.must(r.Move("SAA", (100+30*against)*dollar))
						r.Pass(soon)
						switch event {
						case "restart":
							r.Stop(n1)
							r.Start(n1)
						case "failover":
							r.Kill(n1)
							r.Pass(time.Minute)
							r.must(r.Fence("A1", n1))
						}
						r.expectToStay(i, time.Minute, withStop(shares, 100+40*against))
						r.expectOnlyExits("DAILY_LOSS")

						r.holdProtected(i, shares, 100+36*against)
						r.setTarget(i, target*market.Qty(side.Sign())*share)
						r.expect(i, soon, "holds 0")
						r.expectToStay(i, time.Minute, "holds 0")
					})
				})
			}
		}
	}
}

func TestUpperLossLevelCancelsOnlyEntries(t *testing.T) {
	const (
		exits   = "holds 10, gtc sell 4 stop 60, gtc sell 6 limit 105"
		entries = "holds 0, gtc buy 1 limit 95"
	)
	withCoins(t, 2, func(r *trader) {
		r.start()
		r.target(coin(0), 10*share)
		gtc := strategy.TimeInForce(market.GTC)
		for _, request := range []func(*strategy.Context){
			func(c *strategy.Context) { c.Sell(coin(0), 4*share, strategy.StopAt(60*dollar), gtc) },
			func(c *strategy.Context) { c.Sell(coin(0), 6*share, strategy.Limit(105*dollar), gtc) },
			func(c *strategy.Context) { c.Buy(coin(1), share, strategy.Limit(95*dollar), gtc) },
		} {
			r.do(request)
			r.Pass(time.Second)
		}

		r.must(r.Move(coin(0).Symbol(), 85*dollar))
		r.expectToStay(coin(1), soon, entries)
		r.expectOnlyExits("DAILY_LOSS")

		r.must(r.Move(coin(0).Symbol(), 75*dollar))
		r.expect(coin(1), soon, "holds 0")
		r.expectToStay(coin(0), soon, exits)
		r.expectOnlyExits("DAILY_LOSS")
	}, cancellingStops...)
}

func TestPlainExitUnderLossLimitCannotExceedThePosition(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.start()
		r.target(stock(0), 10*share)
		r.must(r.Move("SAA", 70*dollar))
		r.Pass(soon)
		r.expectOnlyExits("DAILY_LOSS")
		for _, step := range []struct {
			sell market.Qty
			want string
		}{{6, "holds 4"}, {6, "holds 0"}, {1, "holds 0"}} {
			r.do(func(c *strategy.Context) { c.Sell(stock(0), step.sell*share) })
			r.settles(stock(0), step.want)
		}
	}, allowShorts...)
}

func TestChurnTripsTheGuardWhichAllowsTheExit(t *testing.T) {
	for name, targets := range map[string][]market.Qty{
		"round trips": {1, 0, 2, 0, 3, 0, 4},
		"reversals":   {1, -2, 3, -4},
		"additions":   {1, 2, 3, 4},
	} {
		t.Run(name, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				var held market.Qty
				for _, target := range targets {
					r.expectNoKillSwitch()
					for held != target {
						next := target
						if held*target < 0 { // Alpaca takes no order that reverses a position
							next = 0
						}
						change := (next - held) * share
						r.do(func(c *strategy.Context) {
							if change > 0 {
								c.Buy(stock(0), change)
							} else {
								c.Sell(stock(0), -change)
							}
						})
						r.expect(stock(0), soon, fmt.Sprintf("holds %d", int(next)))
						r.Pass(time.Second / 2)
						held = next
					}
				}
				r.expectOnlyExits("REPEAT_EXEC")
				r.setTarget(stock(0), 0)
				r.expect(stock(0), soon, "holds 0")
				r.setTarget(stock(0), share)
				r.expectToStay(stock(0), time.Minute, "holds 0")
			}, slices.Concat(allowShorts, accountLimitOf("max_repeat_executions: 3"))...)
		})
	}
}

func TestStopsThatFillTogetherTripNoGuard(t *testing.T) {
	const stocks = 5
	withStocks(t, stocks, func(r *trader) {
		r.start()
		for n := range stocks {
			r.holdProtected(stock(n), 1, 98)
			r.Pass(10 * time.Second)
		}
		for n := range stocks {
			r.must(r.Move(stock(n).Symbol(), 97*dollar))
		}
		for n := range stocks {
			r.expect(stock(n), soon, "holds 0")
		}
		r.Pass(time.Second)
		r.expectHealthy()
	}, accountLimitOf("max_repeat_executions: 3")...)
}

func TestRepeatedRejectsKeepStopsAndAllowTheExit(t *testing.T) {
	withCoins(t, 2, func(r *trader) {
		r.start()
		r.holdProtected(coin(0), 10, 97)
		r.rejectOrders(func(q nodetest.Request, _ time.Duration) bool { return q.Side == market.Buy })
		for range 3 {
			r.do(func(c *strategy.Context) { c.Buy(coin(1), share) })
			r.Pass(time.Second)
		}
		r.expectOnlyExits("REPEAT_REJECT")
		r.cancelAtVenue()
		r.settles(coin(0), withStop(10, 97))
		r.setTarget(coin(0), 0)
		r.settles(coin(0), "holds 0")
	}, accountLimitOf("max_repeat_rejects: 2")...)
}

func TestExitAfterManualSaleClosesOnlyTheRest(t *testing.T) {
	withCoins(t, 1, func(r *trader) {
		r.credit("20")
		r.start()
		r.do(protectAt(coin(0), 10, 97))
		r.settles(coin(0), "holds 30, gtc sell 10 stop 97")
		r.sellByHand(3 * share)
		r.settles(coin(0), "holds 27, gtc sell 7 stop 97")
		r.expectOnlyExits("MANUAL_ORDER")
		r.setTarget(coin(0), 0)
		r.settles(coin(0), "holds 20")
	})
}
