package strategy_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// target sets the target of the first symbol.
func (p *portfolio) target(qty market.Qty, options ...strategy.TargetOption) {
	p.t.Helper()
	p.do(func(c *strategy.Context) { c.Target(p.all[0], qty*market.Unit, options...) })
}

// quoteAt quotes symbol n one cent around mid, which is in cents. The strategy gets no message.
func (p *portfolio) quoteAt(n int, mid market.Price) {
	q := quote(p.all[n], 1)
	q.Bid.Price, q.Ask.Price, q.Mono = (mid-1)*cent, (mid+1)*cent, p.sys.Mono()
	p.board.quotes[p.all[n]] = q
}

func (p *portfolio) setStatus(n int, s market.TradingStatus) {
	q := p.board.quotes[p.all[n]]
	q.Status = s
	p.board.quotes[p.all[n]] = q
}

// end closes order n after a fill of cum shares.
func (p *portfolio) end(n int, cum market.Qty, status orders.Status) {
	p.t.Helper()
	if cum *= market.Unit; cum > 0 {
		p.event(p.fill(n, cum, cum))
	}
	e := p.closed(n, cum)
	e.Status = status
	p.event(e)
}

// wantUnreached compares the targets that operators were alerted to.
func (p *portfolio) wantUnreached(want ...string) {
	p.t.Helper()
	var got []string
	for _, s := range p.statuses {
		if s.State == strategy.TargetUnreached {
			got = append(got, fmt.Sprint(s.Remainder, " ", s.Reason, map[bool]string{true: " exit"}[s.Exit], map[bool]string{true: " hedge"}[s.Hedge]))
		}
	}
	same(p.t, got, want)
}

// withSessions opens every symbol from 09:00 to 10:00 UTC, and sets the clock to 09:50.
func withSessions(r *rig) {
	cal, err := calendar.Read(strings.NewReader("timezone UTC\nmon-sun 09:00-10:00\n"), "hour")
	if err != nil {
		r.t.Fatal(err)
	}
	r.cfg.Calendars = map[market.Instrument]*calendar.Calendar{}
	for _, c := range r.cfg.Contracts {
		r.cfg.Calendars[c.Instrument] = cal
	}
	r.pass(r.sys.Now().Truncate(24 * time.Hour).Add(33*time.Hour + 50*time.Minute).Sub(r.sys.Now()))
}

func TestTargetWaitsAndOnlyAnEntryExpires(t *testing.T) {
	for reason, block := range map[string]func(*portfolio){
		"gate":    func(p *portfolio) { p.board.mode = risk.CancelOnly },
		"book":    func(p *portfolio) { p.board.quotes[p.all[0]] = feeds.Quote{State: feeds.Stale} },
		"closed":  func(p *portfolio) { p.setStatus(0, market.StatusClosed) },
		"auction": func(p *portfolio) { p.setStatus(0, market.StatusAuction) },
		"quiet":   func(p *portfolio) { p.pass(time.Hour + time.Second) },
	} {
		for _, c := range []struct {
			qty       market.Qty
			wait      time.Duration
			orders    []string
			unreached []string
		}{
			{qty: 0, wait: 10 * time.Minute, orders: []string{"sell 30 S000"}},
			{qty: 40, wait: 299 * time.Second, orders: []string{"buy 10 S000"}},
			{qty: 40, wait: 301 * time.Second, unreached: []string{"10 " + reason}},
		} {
			t.Run(fmt.Sprint(reason, c.qty, c.wait), func(t *testing.T) {
				p := newPortfolioWith(t, func(r *rig) { r.cfg.MaxQuoteAge = time.Hour }, 1, 30)
				block(p)
				p.target(c.qty)
				p.pass(c.wait)
				p.wantOrders()
				s := p.statuses[0]
				if s.State != strategy.TargetWaiting || s.Reason != reason || s.Exit != s.Deadline.IsZero() || !s.Exit && s.Deadline.Sub(s.Since) != 5*time.Minute {
					t.Errorf("the first status is %+v", s)
				}
				p.board.mode = risk.Open
				p.quoteAt(0, 5000)
				p.pass(300 * time.Millisecond)
				p.wantOrders(c.orders...)
				p.wantUnreached(c.unreached...)
				if n := p.count(strategy.KindLapsed, reason); n != len(c.unreached) {
					t.Errorf("OnOrder got %d lapses", n)
				}
			})
		}
	}
}

func TestHaltEndsOnlyAnEntryWithDefaultBounds(t *testing.T) {
	halted := func(qty market.Qty, options ...strategy.TargetOption) *portfolio {
		p := newPortfolio(t, 1, 30)
		p.setStatus(0, market.StatusHalted)
		p.target(qty, options...)
		p.pass(time.Minute)
		p.setStatus(0, market.StatusTrading)
		p.pass(time.Second)
		return p
	}
	halted(40).wantOrders()
	halted(40, strategy.Within(100, time.Hour)).wantOrders("buy 10 S000")
	p := halted(-10)
	p.filled(0)
	p.wantOrders("sell 30 S000")
	p.wantUnreached("-10 halted")
}

func TestTargetRetriesWhatWaitingResolves(t *testing.T) {
	failures := map[string]func(p *portfolio, n int){
		"missed": func(p *portfolio, n int) { p.end(n, 0, orders.StatusCanceled) },
		"unsent": func(p *portfolio, n int) { p.event(p.of(n, orders.EventUnsent)); p.end(n, 0, orders.StatusRejected) },
		"absent": func(p *portfolio, n int) {
			e := p.closed(n, 0)
			e.Status, e.Reason = orders.StatusRejected, orders.ReasonAbsent
			p.event(e)
		},
	}
	for _, code := range []risk.Code{risk.CodeRate, risk.CodeNoCapacity, risk.CodeCollar, risk.CodeStalePrice, risk.CodeShut, risk.CodePhase, "session"} {
		failures[string(code)] = func(p *portfolio, n int) { p.event(p.refusal(n, code)) }
	}
	for name, fail := range failures {
		t.Run(name, func(t *testing.T) {
			p := newPortfolio(t, 1)
			p.target(10)
			for n := range 5 {
				fail(p, n)
				p.wantSent(n + 1)
				p.pass(5 * time.Second)
			}
			p.filled(5)
			p.pass(time.Hour)
			p.wantOrders(slices.Repeat([]string{"buy 10 S000"}, 6)...)
			if p.wantUnreached(); p.statuses[len(p.statuses)-1].State != strategy.TargetEnded {
				t.Error("the target is still shown as waiting")
			}
		})
	}
}

func TestTargetEndsForGood(t *testing.T) {
	waiting := func(then func(*portfolio)) func(*portfolio) {
		return func(p *portfolio) { p.event(p.refusal(0, risk.CodeRate)); then(p) }
	}
	calls := func(f func(*strategy.Context, market.Instrument)) func(*portfolio) {
		return func(p *portfolio) { p.do(func(c *strategy.Context) { f(c, p.all[0]) }) }
	}
	cancelAll := calls(func(c *strategy.Context, _ market.Instrument) { c.CancelAll() })
	cancel := calls(func(c *strategy.Context, i market.Instrument) { c.Cancel(c.Working(i)[0].Decision) })
	for _, c := range []struct {
		reason string
		end    func(*portfolio)
		sent   int
	}{
		{"ORDER_QTY", func(p *portfolio) { p.event(p.refusal(0, risk.CodeOrderQty)) }, 1},
		{"NOT_ENTITLED", func(p *portfolio) { p.event(p.refusal(0, risk.CodeNotEntitled)) }, 1},
		{"cancelled", waiting(cancelAll), 1},
		{"cancelled", func(p *portfolio) { cancelAll(p); p.end(0, 0, orders.StatusCanceled) }, 1},
		{"cancelled", func(p *portfolio) { cancel(p); p.end(0, 0, orders.StatusCanceled) }, 1},
		{"order", waiting(calls(func(c *strategy.Context, i market.Instrument) { c.Buy(i, market.Unit) })), 2},
		{"TRIPPED", waiting(func(p *portfolio) {
			p.board.mode, p.board.why = risk.CancelOnly, risk.CodeTripped
			p.tell(strategy.GateChanged(strategy.Gate{}))
			p.board.mode, p.board.why = risk.Open, ""
		}), 1},
	} {
		t.Run(c.reason, func(t *testing.T) {
			p := newPortfolio(t, 1, 30)
			p.target(0)
			c.end(p)
			p.pass(time.Hour)
			if p.wantSent(c.sent); p.count(strategy.KindLapsed, c.reason) != 1 {
				t.Error("OnOrder did not get the end once")
			}
			if c.reason == "cancelled" {
				p.wantUnreached()
			} else {
				p.wantUnreached("-30 " + c.reason + " exit")
			}
		})
	}
}

func TestRejectedExitWaitsWithTheVenuesText(t *testing.T) {
	p := newPortfolio(t, 1, 30)
	p.target(0)
	for n := range 20 {
		in := p.desk.placed[n]
		p.event(orders.Event{
			Kind: orders.EventRejected, Status: orders.StatusRejected, Order: market.ClOrdID(fmt.Sprint("o", n)), Cause: in.Cause,
			Instrument: in.Instrument, Side: in.Side, Qty: in.Qty, Reason: orders.ReasonVenue, Text: "market is in maintenance",
		})
		p.end(n, 0, orders.StatusRejected)
		p.pass(30 * time.Second)
		p.wantSent(n + 2)
		if s := p.statuses[len(p.statuses)-1]; s.State != strategy.TargetWaiting || s.Reason != "rejected" || s.Text != "market is in maintenance" {
			t.Fatalf("status after rejection %d: %+v, want it waiting with the venue's text", n+1, s)
		}
		if !in.Paced {
			t.Fatal("the exit counts towards max_repeat_rejects")
		}
	}
	p.filled(20)
	p.wantUnreached()
}

func TestExitWaitsForItsOwnUnknownOrderButNotForAPurchase(t *testing.T) {
	p := newPortfolio(t, 1, 30)
	p.do(func(c *strategy.Context) { c.Place(buy(p.all[0])) })
	p.target(0)
	p.event(p.of(0, orders.EventUnknown))
	p.event(p.of(1, orders.EventUnknown))
	p.pass(10 * time.Minute)
	p.wantSent(2)
	p.end(1, 10, orders.StatusCanceled)
	p.pass(time.Second)
	p.wantOrders("buy 1 S000", "sell 30 S000", "sell 20 S000")
}

func TestRestOfAnEntryMayPayWhatItsFirstPartPaid(t *testing.T) {
	p := newPortfolio(t, 1)
	p.target(10)
	p.end(0, 0, orders.StatusCanceled)
	p.quoteAt(0, 5010) // above the first limit of 50.03
	p.pass(time.Second)
	p.end(1, 4, orders.StatusCanceled)
	p.pass(time.Second)
	p.wantOrders("buy 10 S000", "buy 10 S000", "buy 6 S000")
	if second, third := p.desk.placed[1].Price, p.desk.placed[2].Price; third != second {
		t.Errorf("the rest has the limit %s, want %s", third, second)
	}
}

func TestEntryStaysWithinItsPriceBound(t *testing.T) {
	// The ask at the call is 50.01, the first limit 50.03, and 0.5% above that ask is 50.26.
	for name, c := range map[string]struct {
		cum     market.Qty
		options []strategy.TargetOption
		bound   market.Price
	}{
		"missed":        {0, nil, 5026},
		"partly filled": {4, nil, 5003},
		"Within":        {4, []strategy.TargetOption{strategy.Within(200, time.Hour)}, 5101},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPortfolio(t, 1)
			p.target(10, c.options...)
			p.quoteAt(0, c.bound)
			p.end(0, c.cum, orders.StatusCanceled)
			p.pass(time.Minute)
			p.wantSent(1)
			p.quoteAt(0, c.bound-1)
			p.pass(time.Second)
			if p.wantSent(2); p.desk.placed[1].Price != c.bound*cent || p.desk.placed[1].Qty != (10-c.cum)*market.Unit {
				t.Errorf("the second order is %+v, want the rest at the bound", p.desk.placed[1])
			}
		})
	}
}

func TestReductionFollowsTheMarketDespiteTheExecutionLimit(t *testing.T) {
	p := newPortfolio(t, 1, 30)
	p.target(0)
	p.quoteAt(0, 4800)
	p.limits.Executions = risk.Throttle{Limit: 40, Used: 30}
	p.end(0, 4, orders.StatusCanceled)
	p.pass(time.Second)
	if p.wantOrders("sell 30 S000", "sell 26 S000"); p.desk.placed[1].Price != 4797*cent {
		t.Errorf("the limit is %v, want 47.97", p.desk.placed[1].Price)
	}
}

func TestSlowEntryIsCancelledWhenItsTargetEnds(t *testing.T) {
	for reason, end := range map[string]func(p *portfolio, stop int){
		"10 unfilled": func(p *portfolio, _ int) { p.pass(2 * time.Minute) },
		"40 exited":   func(p *portfolio, stop int) { p.fillStop(stop, 30) },
	} {
		p := newPortfolio(t, 1)
		stop := p.protect(0, 30)
		p.target(40)
		p.event(p.of(2, orders.EventAccepted))
		if p.pass(4 * time.Minute); len(p.desk.cancelled) != 0 {
			t.Fatal("the order was cancelled early")
		}
		if end(p, stop); !slices.Contains(p.desk.cancelled, p.desk.placed[2].Cause) {
			t.Fatalf("%s: the order was not cancelled", reason)
		}
		p.end(2, 0, orders.StatusCanceled)
		p.pass(time.Minute)
		p.wantSent(3)
		p.wantUnreached(reason)
	}
}

func TestStopReturnsBetweenTheAttemptsOfAnExit(t *testing.T) {
	p := newPortfolio(t, 1)
	stop := p.protect(0, 30)
	p.target(0)
	p.end(stop, 0, orders.StatusCanceled)
	p.end(2, 4, orders.StatusCanceled)
	if p.wantSent(4); p.desk.placed[3].Type != market.Stop || p.desk.placed[3].Qty != 26*market.Unit {
		t.Fatalf("the next order is %+v, want the stop for the rest", p.desk.placed[3])
	}
	p.acceptStop(3)
	p.setStatus(0, market.StatusHalted)
	if p.pass(10 * time.Minute); len(p.desk.cancelled) != 1 {
		t.Fatal("the stop was cancelled in a halt")
	}
	p.setStatus(0, market.StatusTrading)
	p.pass(time.Second)
	p.end(3, 0, orders.StatusCanceled)
	p.filled(4)
	p.wantOrders("buy 30 S000", "sell 30 S000", "sell 30 S000", "sell 26 S000", "sell 26 S000")
}

func TestEntryWaitsOvernightAndTradesTheGap(t *testing.T) {
	overnight := func(set func(p *portfolio)) *portfolio {
		p := newPortfolioWith(t, withSessions, 3)
		p.pass(10 * time.Minute)
		set(p)
		p.pass(23*time.Hour - time.Second)
		p.wantOrders()
		if s := p.statuses[0]; s.Reason != "closed" || s.Deadline.Format(time.TimeOnly) != "09:05:00" {
			t.Errorf("the status is %+v, want a deadline five minutes after the open", s)
		}
		for n := range p.all {
			p.quoteAt(n, 5500)
		}
		p.pass(2 * time.Second)
		for n := 0; n < len(p.desk.placed); n++ {
			p.filled(n)
		}
		p.pass(10 * time.Minute)
		return p
	}
	overnight(func(p *portfolio) { p.target(10) }).wantOrders("buy 10 S000")
	overnight(func(p *portfolio) { p.target(10, strategy.At(49e9)) }).wantOrders("buy 10 S000")
	overnight(func(p *portfolio) { p.target(10, strategy.Within(500, 5*time.Minute)) }).wantUnreached("10 price")
	// 120, 60 and 20 shares cost 11,006 at the limit of 55.03, so each shrinks by 9.1%.
	overnight(func(p *portfolio) { p.rebalance(0.6, 0.3, 0.1) }).wantOrders("buy 109 S000", "buy 55 S001", "buy 17 S002")
}

func TestTargetTradesInExtendedHoursOnACurrentQuote(t *testing.T) {
	p := newPortfolioWith(t, withSessions, 1)
	p.pass(time.Hour)
	p.target(10)
	p.end(0, 0, orders.StatusRejected)
	p.pass(22 * time.Hour)
	p.wantSent(1)
	p.pass(11 * time.Minute)
	p.wantSent(2)
}

func TestRestingTargetOutlastsACancelButNotItsExpiry(t *testing.T) {
	p := newPortfolio(t, 1)
	p.target(10, strategy.At(49e9))
	p.pass(time.Hour)
	p.end(0, 4, orders.StatusCanceled)
	p.pass(time.Hour)
	p.end(1, 0, orders.StatusExpired)
	p.pass(time.Hour)
	p.wantOrders("buy 10 S000", "buy 6 S000")
	p.wantUnreached()
}

func TestPurchasesWaitForTheSalesThatPayForThem(t *testing.T) {
	stalled := func() *portfolio {
		p := newPortfolio(t, 3, 100) // half of the equity
		p.setStatus(2, market.StatusHalted)
		p.rebalance(0.6, 0.3)
		p.pass(time.Minute)
		p.filled(0)
		p.filled(1)
		p.pass(20 * time.Minute)
		p.wantOrders("buy 67 S000", "buy 32 S001")
		p.setStatus(2, market.StatusTrading)
		p.pass(time.Second)
		return p
	}
	p := stalled()
	p.filled(2)
	p.pass(time.Second)
	same(t, p.orders()[2:], []string{"sell 100 S002", "buy 28 S001", "buy 53 S000"})
	p.wantUnreached()

	p = stalled()
	p.event(p.refusal(2, risk.CodeNotEntitled))
	p.pass(time.Minute)
	p.wantSent(3)
	p.wantUnreached("-100 NOT_ENTITLED exit", "28 CASH", "53 CASH")
}

func TestWeightWaitsForItsPriceAndTheEquity(t *testing.T) {
	p := newPortfolio(t, 3)
	delete(p.board.quotes, p.all[1])
	delete(p.board.quotes, p.all[2])
	p.unknown, p.board.mode = errors.New("the venue is not connected"), risk.CancelOnly
	p.rebalance(0.5, 0.1, 0.1)
	p.pass(time.Minute)
	p.unknown, p.board.mode = nil, risk.Open
	p.pass(time.Minute)
	p.wantOrders("buy 100 S000")
	p.quoteAt(1, 2000)
	p.pass(time.Second)
	p.filled(0)
	p.filled(1)
	p.pass(4 * time.Minute)
	p.wantOrders("buy 100 S000", "buy 50 S001")
	p.wantUnreached("0 UNKNOWN_PRICE")
}

func TestUnreachedHedgeIsMarkedAndRepeatsAlertOnce(t *testing.T) {
	p := newPortfolio(t, 2)
	p.u.fill = func(c *strategy.Context, f strategy.Fill) error { c.Target(p.all[1], -f.Qty); return nil }
	p.setStatus(1, market.StatusHalted)
	for n := range 3 {
		p.target(market.Qty(10 * (n + 1)))
		p.filled(n)
		p.pass(time.Second)
	}
	p.wantUnreached("-10 halted hedge")
}

func TestSessionTimerWaitsForTheGateUntilTheClose(t *testing.T) {
	for outage, want := range map[time.Duration][]string{
		7 * time.Minute:  {"buy 10 S000", "sell 30 S001"},
		20 * time.Minute: {"sell 30 S001"}, // after its session it may only reduce
	} {
		p := newPortfolioWith(t, withSessions, 2, 30)
		var mode risk.Mode
		p.u.timer = func(c *strategy.Context, _ strategy.Timer) error {
			mode = c.Gate().Mode
			c.Target(p.all[0], 10*market.Unit)
			c.Target(p.all[1], 0)
			return nil
		}
		p.do(func(c *strategy.Context) { c.AtClose("close", -5*time.Minute) })
		p.board.mode = risk.CancelOnly
		p.pass(outage)
		p.board.mode = risk.Open
		if p.pass(time.Second); (mode == risk.Open) != (len(want) == 2) {
			t.Errorf("after an outage of %v the timer fired in mode %v", outage, mode)
		}
		if len(want) == 1 {
			p.pass(22*time.Hour + 51*time.Minute)
			p.wantUnreached("10 late")
		}
		p.wantOrders(want...)
	}
}

func TestWithinRefusesWhatItCannotHonour(t *testing.T) {
	for n, options := range [][]strategy.TargetOption{
		{strategy.Within(50, time.Minute)},
		{strategy.Within(-1, time.Minute)},
		{strategy.Within(10_000, time.Minute)},
		{strategy.Within(50, 0)},
		{strategy.Within(50, time.Minute), strategy.At(50e9)},
	} {
		p := newPortfolioWith(t, func(r *rig) { r.cfg.NoContinuity = n == 0 }, 1)
		p.target(10, options...)
		p.do(func(c *strategy.Context) { c.TargetWeight(p.all[0], 0.5, options...) })
		if p.wantOrders(); p.noes["BAD_INTENT:Within"] != 2 {
			t.Errorf("case %d: refusals %v", n, p.noes)
		}
	}
}

func TestMarketableTargetReplacesItsRestingOrder(t *testing.T) {
	p := newPortfolio(t, 1, 10)
	p.target(0, strategy.At(60e9))
	p.target(0)
	for range 2 {
		p.event(p.of(0, orders.EventCancelRejected))
		p.pass(time.Second)
	}
	p.end(0, 0, orders.StatusCanceled)
	if p.wantSent(2); len(p.desk.cancelled) != 3 || !p.desk.placed[1].Marketable {
		t.Errorf("%d cancels and then %+v, want 3 and a marketable order", len(p.desk.cancelled), p.desk.placed[1])
	}
}

func TestOutcomeOfAnEarlierOrderDoesNotEndANewTarget(t *testing.T) {
	p := newPortfolio(t, 1, 10)
	p.u.order = func(c *strategy.Context, e strategy.OrderEvent) error {
		if e.Kind == strategy.KindRefused || e.Kind == "closed" {
			c.Target(p.all[0], 0, strategy.At(60e9))
		}
		return nil
	}
	p.target(20)
	p.event(p.refusal(0, risk.CodeLongLimit))
	p.end(1, 0, orders.StatusExpired)
	p.wantOrders("buy 10 S000", "sell 10 S000", "sell 10 S000")
}

func TestRestingReversalEntersAfterASlowClose(t *testing.T) {
	p := newPortfolio(t, 1, 10)
	p.target(-5, strategy.At(60e9))
	p.pass(time.Hour)
	p.filled(0)
	p.wantOrders("sell 10 S000", "sell 5 S000")
}

func TestReversalDoesNotExpireInTheQueue(t *testing.T) {
	p := newPortfolio(t, 9, slices.Repeat([]market.Qty{10}, 9)...)
	p.limits.Rates[0] = risk.Throttle{Limit: 4, Used: 2} // one order at a time
	p.targetAll(-5)
	for n := range 18 {
		p.pass(time.Minute)
		p.filled(n)
	}
	p.wantUnreached()
}

func TestWithinDoesNotTradeAGapThatItCannotMeasure(t *testing.T) {
	p := newPortfolioWith(t, withSessions, 1)
	p.pass(10 * time.Minute)
	delete(p.board.quotes, p.all[0])
	p.target(10, strategy.Within(100, time.Minute))
	p.wantUnreached("10 UNKNOWN_PRICE")
}

func TestPurchaseThatLosesItsTurnStaysWithinTheCash(t *testing.T) {
	p := newPortfolio(t, 2, 100)
	var bid strategy.Decision
	p.do(func(c *strategy.Context) { bid = c.Place(buy(p.all[0])) })
	p.rebalance(1)
	p.do(func(c *strategy.Context) { c.Cancel(bid) })
	p.event(p.refusal(1, risk.CodeNotEntitled))
	p.end(0, 0, orders.StatusCanceled)
	p.wantOrders("buy 1 S000", "sell 100 S001", "buy 99 S000")
}

func TestHedgeDoesNotWaitBehindPurchases(t *testing.T) {
	p := newPortfolio(t, 3, 100)
	p.rebalance(0, 1)
	p.target(10)
	p.end(1, 0, orders.StatusCanceled)
	p.pass(time.Second)
	p.wantOrders("sell 100 S002", "buy 10 S000", "buy 10 S000")
}

func TestCallAfterAnEndIsANewRequest(t *testing.T) {
	p := newPortfolio(t, 2, 30)
	p.u.order = func(c *strategy.Context, e strategy.OrderEvent) error {
		if e.Kind == strategy.KindLapsed && e.Reason == "gate" {
			c.Target(e.Instrument, e.Qty)
		}
		return nil
	}
	p.board.mode = risk.CancelOnly
	for range 2 {
		p.do(func(c *strategy.Context) { c.CancelAll(); c.Target(p.all[1], 0) })
	}
	p.target(10)
	p.pass(6 * time.Minute)
	p.board.mode = risk.Open
	p.pass(time.Second)
	p.wantOrders("sell 30 S001", "buy 10 S000")
}
