package daemon_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/venuetest"
)

const insideSpread = 9995 * cent

// restOnBoth rests a bid for 2 at EAST and one for 3 at WEST.
func (r *adapterNode) restOnBoth() {
	r.t.Helper()
	r.do(func(c *strategy.Context) {
		c.Rest(east, market.Buy, insideSpread, 2*market.Unit)
		c.Rest(west, market.Buy, insideSpread, 3*market.Unit)
	})
	r.expect("accepted BTCUSDT@EAST", "accepted BTCUSDT@WEST")
}

func (r *adapterNode) trip(scope string) {
	r.t.Helper()
	k, err := risk.ParseScope(scope, false)
	r.must(err)
	_, err = r.node.Risk.Trip(risk.TripRequest{Scope: k, Mode: risk.Closed, By: "test", Reason: "test"}, r.node.Now())
	r.must(err)
}

func TestStrategyTradesOnTwoVenuesAndRecovers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newAdapterNode(t, "{use: remote}", "{use: remote, accounts: [W1, E1], instruments: [BTCUSDT@EAST, BTCUSDT@WEST]}")
		r.start()
		r.expect("start 0 0")
		r.restOnBoth()
		for i, x := range r.exchanges {
			if got := x.Received(); len(got) != 1 || got[0].TIF != market.GTC {
				t.Errorf("%s received %+v, want one GTC order, because it has no day orders", i.Venue(), got)
			}
			r.must(x.Trade("BTCUSDT", market.Sell, 3*market.Unit, insideSpread))
		}
		r.expect("fill BTCUSDT@EAST 2", "fill BTCUSDT@WEST 3")

		buyOnce := func(i market.Instrument) {
			r.do(func(c *strategy.Context) { c.Buy(i, market.Unit, strategy.Limit(10_010*cent), strategy.Once("entry")) })
		}
		buyOnce(east)
		r.expect("fill BTCUSDT@EAST 1")
		crash := func() { r.commands <- func(*strategy.Context) error { return errors.New("injected") } }
		for _, restart := range []func(){nil, crash, func() { r.cluster.Stop(n1); r.start() }} {
			if restart != nil {
				restart()
				r.expect("start 3 3")
			}
			buyOnce(west)
			r.expect("refused BTCUSDT@WEST REPEATED:E1")
		}
		r.until("status to show both positions", func() bool {
			var got []string
			for _, a := range r.cluster.Process(n1).Admin.Status().Accounts {
				got = append(got, fmt.Sprint(a.Account, " ", a.Venue, " ", a.Positions))
			}
			return slices.Equal(got, []string{"E1 EAST [{BTCUSDT 3}]", "W1 WEST [{BTCUSDT 3}]"})
		})
	})
}

func TestCancelsAndKillSwitchesReachTheRightVenue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newAdapterNode(t)
		r.start()
		r.restOnBoth()
		r.do(func(c *strategy.Context) { c.Cancel(c.Working(west)[0].Decision) })
		r.expect("cancelled BTCUSDT@WEST")
		r.do(func(c *strategy.Context) { c.CancelAll() })
		r.expect("cancelled BTCUSDT@EAST")

		r.do(func(c *strategy.Context) {
			c.Buy(east, market.Unit, strategy.Limit(insideSpread))
			c.Buy(west, market.Unit, strategy.Limit(insideSpread))
		})
		r.expect("accepted BTCUSDT@EAST", "accepted BTCUSDT@WEST")
		r.trip("W1/*/BTCUSDT")
		r.expect("cancelled BTCUSDT@WEST")
		r.trip("W1/*/*")
		r.do(func(c *strategy.Context) {
			_ = r.record("gates", c.Gate(east).Mode, c.Gate(west).Mode, c.Gate().Mode, len(c.Working(east)))
		})
		r.expect("gates OPEN CLOSED CLOSED 1")
	})
}

func TestCrashCancelsOrdersAtEveryVenue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newAdapterNode(t)
		r.start()
		r.expect("start 0 0")
		r.restOnBoth()
		r.commands <- func(*strategy.Context) error { return errors.New("injected") }
		r.expect("start 0 0")
		r.until("the restarted strategy to see both orders end", func() (none bool) {
			r.do(func(c *strategy.Context) { none = len(c.Working(east))+len(c.Working(west)) == 0 })
			return none
		})
		for i, x := range r.exchanges {
			if open, err := x.OpenOrders("BTCUSDT"); err != nil || len(open) > 0 {
				t.Errorf("%s has open orders %+v (error %v)", i.Venue(), open, err)
			}
		}
	})
}

func TestEachVenueHasItsOwnSettings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newAdapterNode(t, "accounts: [{account: W1}]", `accounts: [{account: W1}], calendar: {day_starts: "17:00", zone: America/New_York},
     rate: {orders: 1, cancels: 10, questions: 10, reserve_bps: 0}`,
			"  first_open: auto\n", "  first_open: auto\n  limits: [{scope: +/+/BTCUSDT@EAST, max_order_qty: 2}]\n")
		r.start()
		r.do(func(c *strategy.Context) {
			_ = r.record("ticks", c.Contract(east).Tick, c.Contract(west).Tick, c.Contract(east).Currency, c.Contract(east).MaxQty)
			c.Buy(east, market.Unit, strategy.Limit(insideSpread), strategy.TimeInForce(market.Day))
			for _, qty := range []market.Qty{3 * market.Unit, 2 * market.Unit, market.Unit} {
				c.Buy(east, qty, strategy.Limit(insideSpread))
				c.Buy(west, qty, strategy.Limit(insideSpread))
			}
		})
		r.expect("ticks 0.01 0.05 USDT 900", "refused BTCUSDT@EAST UNSUPPORTED:TIF", "refused BTCUSDT@EAST "+string(risk.CodeOrderQty),
			"accepted BTCUSDT@EAST", "accepted BTCUSDT@EAST", "accepted BTCUSDT@WEST", "refused BTCUSDT@WEST "+string(risk.CodeRate))

		noon := time.Date(2026, 1, 6, 12, 0, 0, 0, time.UTC)
		for account, ago := range map[market.Account]time.Duration{"E1": 12 * time.Hour, "W1": 14 * time.Hour} {
			if got := time.Unix(0, r.node.Plan().VenueOf(account).Calendar.Begun(noon.UnixNano())); !got.Equal(noon.Add(-ago)) {
				t.Errorf("the day of %s began at %v, want %v", account, got.UTC(), noon.Add(-ago))
			}
		}
	})
}

func TestFeedOutageLeavesOtherFeedsLive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const terms = ", venue: EAST, currency: USDT, tick: 0.01, lot: 1, multiplier: 1}"
		r := newAdapterNode(t, "instruments: [", "instruments: [{symbol: ETHUSDT"+terms+", ",
			"feeds:\n", "feeds:\n  - {venue: EAST, format: steady, instruments: [ETHUSDT], options: {bid: 42}}\n")
		r.start()
		ether := market.MustListed("EAST", "ETHUSDT")
		wantBids := func(want string) {
			t.Helper()
			r.until("bids "+want, func() bool {
				var bids []string
				r.do(func(c *strategy.Context) {
					for _, i := range []market.Instrument{ether, east, west} {
						bid := "none"
						if book, err := c.Book(i); err == nil {
							level, _ := book.Best(market.Buy)
							bid = level.Price.String()
						}
						bids = append(bids, bid)
					}
				})
				return strings.Join(bids, " ") == want
			})
		}
		wantBids("42 99.9 99.8")
		r.offline.Store(ether, true)
		wantBids("none 99.9 99.8")
		r.offline.Store(west, true)
		wantBids("none 99.9 none")
		r.offline.Clear()
		wantBids("42 99.9 99.8")
		if r.take("feed  ") {
			t.Error("the strategy received a state change without an instrument")
		}
	})
}

func TestOpeningBalancesAreTheBaseline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newAdapterNode(t, "{account: E1}", "{account: E1, opening_balances: [{asset: BTC, qty: 5}]}",
			"{account: W1}", "{account: W1, opening_balances: [{asset: BTC, qty: 3}]}")
		r.open()
		r.until("EAST to agree and WEST to hold 2 too many", func() bool {
			e, w := r.node.Account("E1").PositionCheck, r.node.Account("W1").PositionCheck
			return e.State == orders.PositionsVerified && len(w.Mismatches) == 1 && w.Mismatches[0].Venue == 2*market.Unit
		})
	})
}

func TestManualOrderStopsOnlyItsAccount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newAdapterNode(t)
		r.start()
		_, err := r.exchanges[west].PlaceManual(venuetest.OrderRequest{
			Symbol: "BTCUSDT", Side: market.Buy, Type: market.Limit, TIF: market.GTC, Qty: market.Unit, Price: insideSpread,
		})
		r.must(err)
		r.until("a kill switch", func() bool { return len(r.node.Risk.Latches()) > 0 })
		if got := r.node.Risk.Latches()[0].Scope; got != risk.AccountScope("W1") {
			t.Errorf("the kill switch covers %s, want account W1", got)
		}
	})
}

func TestUnlistedInstrumentStopsTheStart(t *testing.T) {
	r := newRealDaemon(t, "{symbol: BTCUSDT, venue: WEST}", "{symbol: BTCUSD, venue: WEST}")
	if err := r.open(); err == nil || !strings.Contains(err.Error(), "node.yaml:8:") || !strings.Contains(err.Error(), "WEST does not list BTCUSD") {
		t.Errorf("error %v, want the line of the unlisted instrument", err)
	}
}
