package daemon_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

const (
	opening = 14*time.Hour + 30*time.Minute
	closing = 21 * time.Hour
	oneDay  = 24 * time.Hour
)

// wednesday is the first one after the start of a synctest bubble's clock.
var wednesday = time.Date(2000, 1, 5, 0, 0, 0, 0, time.UTC)

// keepHours gives the mock New York's hours in winter, and sets its clock to midday of the first
// session. The node's own day, and its loss day, end two minutes later.
func (r *trader) keepHours() {
	r.Alpaca.SetHours(wednesday.Add(opening), wednesday.Add(closing))
	r.Alpaca.SkipWeekends()
	r.Pass(time.Until(wednesday.Add(-2 * time.Minute)))
	r.Exchange.StepClock(wednesday.Add(17 * time.Hour).Sub(r.Exchange.Now()))
}

// advanceTo lets the venue's clock reach the given time after the start of wednesday. A running node
// costs CPU time for each virtual second, so the venue's clock skips all but the time that the node
// needs to read it again.
func (r *trader) advanceTo(d time.Duration) {
	left := wednesday.Add(d).Sub(r.Exchange.Now())
	if skip := left - 70*time.Second; skip > 0 && r.node() != nil {
		r.Exchange.StepClock(skip)
		left -= skip
	}
	r.Pass(left)
}

func TestAlpacaWeekNeedsNoOperator(t *testing.T) {
	tier.Long(t)
	whole, fraction, plain, traded := stock(0), stock(1), stock(2), stock(3)
	withStocks(t, 4, func(r *trader) {
		r.keepHours()
		r.Alpaca.DelayCancels()
		r.start()
		r.protect(whole, 30*share)
		r.protect(fraction, 15*share/10)
		r.target(plain, 25*share/10)
		r.do(func(c *strategy.Context) {
			c.Sell(plain, 25*share/10, strategy.StopAt(98*dollar), strategy.TimeInForce(market.GTC))
		})
		expectStops := func() {
			r.t.Helper()
			r.expect(whole, soon, protected(30*share))
			r.expect(fraction, soon, protected(15*share/10))
			r.expect(plain, soon, protected(25*share/10))
			r.expectHealthy()
		}
		// IEX's book is nearly empty outside regular hours. At its bid, the position would have lost
		// 187 dollars and passed every stop.
		showStubs := func() {
			for n := range 4 {
				r.ShowQuote(stock(n).Symbol(), 9450*cent, 10_490*cent)
			}
		}
		nights := []struct {
			evening, morning time.Duration
			event            func()
		}{
			{0, oneDay, func() { r.Pass(soak.N(0, 17*time.Hour)) }},
			{oneDay, 2 * oneDay, func() { r.must(r.Alpaca.PayDividend(whole.Symbol(), 50*cent)); r.Pass(soon) }},
			{2 * oneDay, 5 * oneDay, func() { r.advanceTo(3*oneDay + 17*time.Hour); r.Exchange.Disconnect(); r.Pass(soon) }},
			{5 * oneDay, 6 * oneDay, func() {
				if code := r.Stop(n1); code != 0 {
					r.t.Errorf("the node exited with status %d", code)
				}
				r.advanceTo(6*oneDay + 12*time.Hour)
				r.start()
			}},
			{6 * oneDay, 7 * oneDay, func() {
				r.Kill(n1)
				r.must(r.Alpaca.PayDividend(whole.Symbol(), 50*cent))
				r.advanceTo(7*oneDay + 12*time.Hour)
				r.start()
			}},
		}
		for _, night := range nights {
			r.target(traded, share)
			r.target(traded, 0)
			r.advanceTo(night.evening + closing)
			showStubs()
			r.Pass(soon)
			expectStops()
			night.event()
			r.advanceTo(night.morning + opening - soon)
			expectStops()
			r.Pass(2 * soon)
			expectStops()
		}

		// A real fall still reaches the stops, and costs less than the daily loss limit.
		for _, i := range []market.Instrument{whole, fraction, plain} {
			r.must(r.Move(i.Symbol(), 9790*cent))
			r.expect(i, soon, "holds 0")
		}
		r.target(traded, share)
		r.expectHealthy()
		for _, f := range r.Exchange.State().Fills {
			if f.Order.Symbol != traded.Symbol() && f.Order.Side == market.Sell && f.Order.Type != market.Stop {
				r.t.Errorf("a position was closed by another order than its stop: %+v", f)
			}
		}
	}, "strategies:", "orders: {keep_stops: true}\nstrategies:")
}

func TestCancelAtAlpacaStaysPendingUntilOpen(t *testing.T) {
	withStocks(t, 1, func(r *trader) {
		r.keepHours()
		r.Alpaca.DelayCancels()
		r.start()
		r.protect(stock(0), 2*share)
		r.advanceTo(closing + time.Minute)
		if code := r.Stop(n1); code != 7 {
			r.t.Errorf("the node exited with status %d, want 7", code)
		}
		r.start()
		r.advanceTo(oneDay + opening + soon)
		r.expect(stock(0), soon, protected(2*share))
		if r.expectHealthy(); len(r.Exchange.Received()) != 3 {
			r.t.Errorf("the venue received %+v, want the entry and two stops", r.Exchange.Received())
		}
	}, cancellingStops...)
}

// The feed cannot read the clock here, so the gate lets every order through at night.
func TestAlpacaSessionSendsOnlyProtectiveStopsAtNight(t *testing.T) {
	withStocks(t, 2, func(r *trader) {
		r.keepHours()
		r.start()
		r.target(stock(0), 2*share)
		r.advanceTo(oneDay + opening - 40*time.Second)
		since := r.Exchange.Now()
		r.ShowQuote(stock(0).Symbol(), 9990*cent, 10_010*cent)
		r.ShowQuote(stock(1).Symbol(), 9990*cent, 10_010*cent)
		r.Pass(2 * time.Second)
		r.do(func(c *strategy.Context) { c.Buy(stock(1), share, strategy.StopAt(101*dollar)) })
		r.do(func(c *strategy.Context) {
			c.Sell(stock(0), share, strategy.Limit(101*dollar), strategy.TimeInForce(market.IOC))
		})
		for n := range market.Price(100) { // more than a minute's rate limit
			r.do(func(c *strategy.Context) {
				c.Buy(stock(1), share, strategy.Limit(100*dollar-n*cent))
				c.Buy(stock(1), 2*share, strategy.Limit(100*dollar-n*cent))
			})
		}
		r.do(func(c *strategy.Context) { c.Sell(stock(0), 2*share, strategy.StopAt(98*dollar)) })
		r.expect(stock(0), time.Second, protected(2*share))
		if sent, dropped := r.requestsSince(since, http.MethodPost, ""), r.Log.Count("the market is closed"); sent != 1 || dropped != 202 {
			r.t.Errorf("%d orders were sent at night and %d dropped, want only the stop and 202", sent, dropped)
		}
		r.advanceTo(oneDay + opening + time.Second)
		r.do(func(c *strategy.Context) { c.Buy(stock(1), share) })
		r.expect(stock(1), time.Second, "holds 1")
	}, "stream_url:", `clock_url: "http://HOST/missing", stream_url:`)
}
