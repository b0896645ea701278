package daemon_test

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
)

const stopsLeft = "the shutdown leaves protective stops at the venue"

func TestShutdownListsTheStopsThatItLeaves(t *testing.T) {
	withCoins(t, 2, func(r *trader) {
		r.start()
		r.holdProtected(coin(0), 10, 97)
		r.holdProtected(coin(1), 5, 96)
		stopped := r.node()
		if status := r.Stop(n1); status != 0 {
			t.Errorf("exit status %d, want 0", status)
		}
		if left := stopped.StopsLeft(); len(left) != 1 || !strings.Contains(left[0], "stop 96") || !strings.Contains(left[0], "flatten") {
			t.Errorf("the result lists %q, want the stops and the next step", left)
		}
		r.expect(coin(0), 0, withStop(10, 97))
		r.expect(coin(1), 0, withStop(5, 96))
		for _, text := range []string{
			stopsLeft, "sell 10 SAAUSDT stop 97 (manual", "sell 5 SABUSDT stop 96 (manual", "failshut flatten --scope 'A1/*/*'",
		} {
			if r.Log.Count(text) != 1 {
				t.Errorf("the log lacks %q:\n%s", text, r.Log.Tail(10))
			}
		}

		r.start()
		r.flatten()
		r.Log.Reset()
		r.Stop(n1)
		r.expect(coin(0), 0, "holds 0")
		r.expect(coin(1), 0, "holds 0")
		if r.Log.Count(stopsLeft) > 0 {
			t.Errorf("the shutdown of a flat account lists stops:\n%s", r.Log.Tail(10))
		}
	})
}

// The owner's 20 coins let the venue accept a sale beside the stop, and would let that stop fill.
func TestStopOfPositionClosedByHandEndsAtTheStart(t *testing.T) {
	for kind, enter := range stopRequests {
		for stop, meanwhile := range map[string]func(*trader){"forgotten": func(*trader) {}, "cancelled": (*trader).cancelAtVenue} {
			t.Run(kind+"/"+stop, func(t *testing.T) {
				withCoins(t, 1, func(r *trader) {
					r.credit("20")
					r.start()
					enter(r, coin(0))
					r.settles(coin(0), "holds 30, gtc sell 10 stop 98")
					r.Stop(n1)
					meanwhile(r)
					r.sellByHand(10 * share)
					r.Pass(time.Minute)

					r.Start(n1)
					r.settles(coin(0), "holds 20")
					r.must(r.Move(coin(0).Symbol(), 90*dollar))
					r.expectToStay(coin(0), 2*compared, "holds 20")
				})
			})
		}
	}
}

func TestStopOfShortCoveredByHandIsNotPlacedAgain(t *testing.T) {
	for kind, enter := range shortEntries {
		t.Run(kind, func(t *testing.T) {
			withStocks(t, 1, func(r *trader) {
				r.start()
				r.openShort(enter)
				r.Stop(n1)
				r.expect(stock(0), 0, stopAt102)
				r.cancelAtVenue()
				r.tradeByHand(market.Buy, 10*share)

				r.Start(n1)
				r.must(r.Move("SAA", 110*dollar))
				r.expectToStay(stock(0), 2*compared, "holds 0")
			}, allowShorts...)
		})
	}
}
