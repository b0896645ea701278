package strategy_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// portfolio is a strategy in the symbols S000, S001 and so on, each quoted at 49.99 to 50.01.
type portfolio struct {
	*rig
	u       *trader
	feed    feeds.Sink
	seq     uint64
	all     []market.Instrument
	capital strategy.Capital
	unknown error // of the capital
	limits  risk.Throttles

	statuses []strategy.TargetStatus
}

// newPortfolio starts with an equity of 10,000, and with held shares of each of the last symbols.
func newPortfolio(t *testing.T, symbols int, held ...market.Qty) *portfolio {
	t.Helper()
	return newPortfolioWith(t, func(*rig) {}, symbols, held...)
}

// oneAttempt is `continuity: false`.
func oneAttempt(r *rig) { r.cfg.NoContinuity = true }

func newPortfolioWith(t *testing.T, change func(*rig), symbols int, held ...market.Qty) *portfolio {
	t.Helper()
	none := risk.Throttle{Limit: 1e9}
	p := &portfolio{u: &trader{}, limits: risk.Throttles{Rates: [3]risk.Throttle{none, none, none}, OpenOrders: none, Executions: none, Rejects: none}}
	p.capital.Cash, _ = market.NotionalOf(10_000, 0)
	p.rig = newRig(t, func(r *rig) {
		r.cfg.Contracts, r.box = nil, strategy.Box(symbols, 1)
		for n := range symbols {
			i := market.MustListed("SIM", market.Symbol(fmt.Sprintf("S%03d", n)))
			p.all, r.cfg.Contracts, r.board.quotes[i] = append(p.all, i), append(r.cfg.Contracts, contract(i)), quote(i, 1)
		}
		r.cfg.Funds.Capital = func() (strategy.Capital, error) { return p.capital, p.unknown }
		r.cfg.Pacing.Throttles = func(market.Instrument, int64) (risk.Throttles, bool) { return p.limits, true }
		r.cfg.Events.Target = func(_ string, s strategy.TargetStatus) { p.statuses = append(p.statuses, s) }
		change(r)
	})
	var state strategy.State
	for n, qty := range held {
		state.Executions = append(state.Executions, strategy.Execution{
			Exec: fmt.Sprint("H", n), Instrument: p.all[symbols-len(held)+n], Qty: qty * market.Unit, Price: 50e9,
		})
	}
	p.start(p.u, state)
	p.feed = strategy.Inlet(p.to, 0, p.cfg.Contracts, strategy.NeedsOf(p.u))
	return p
}

// do runs f as a handler.
func (p *portfolio) do(f func(c *strategy.Context)) {
	p.t.Helper()
	p.u.trade = func(c *strategy.Context, _ feeds.Trade) error { f(c); return nil }
	p.seq++
	p.feed.Trade(trade(p.all[0], p.seq))
	p.pass(time.Microsecond)
}

func (p *portfolio) targetAll(qty market.Qty) {
	p.t.Helper()
	p.do(func(c *strategy.Context) {
		for _, i := range p.all {
			c.Target(i, qty*market.Unit)
		}
	})
}

// rebalance takes the weights of the first symbols.
func (p *portfolio) rebalance(first ...float64) {
	p.t.Helper()
	weights := map[market.Instrument]float64{}
	for n, w := range first {
		weights[p.all[n]] = w
	}
	p.do(func(c *strategy.Context) { c.Rebalance(weights) })
}

func (p *portfolio) orders() (out []string) {
	for _, in := range p.desk.placed {
		out = append(out, fmt.Sprint(in.Side, " ", in.Qty, " ", in.Instrument.Symbol()))
	}
	return out
}

func (p *portfolio) wantOrders(want ...string) { p.t.Helper(); same(p.t, p.orders(), want) }

func (p *portfolio) wantSent(want int) {
	p.t.Helper()
	if got := len(p.desk.placed); got != want {
		p.t.Fatalf("%d orders were sent, want %d", got, want)
	}
}

// count returns the number of events of a kind and reason since the last call.
func (p *portfolio) count(kind, reason string) (n int) {
	for _, e := range p.u.told() {
		if e.Kind == kind && e.Reason == reason {
			n++
		}
	}
	return n
}

func TestQueuedTargetsSendSalesFirstAndAwaitAnswers(t *testing.T) {
	p := newPortfolio(t, 200, 5, 5)
	p.targetAll(1)
	p.wantSent(64)
	same(t, p.orders()[:3], []string{"sell 4 S198", "sell 4 S199", "buy 1 S000"})
	p.pass(5 * time.Second) // longer than a target's time to live
	p.targetAll(1)
	p.wantSent(64)
	keys := map[risk.Cause]bool{}
	for n := range 200 {
		p.filled(n)
		p.pass(time.Microsecond)
		keys[p.desk.placed[n].Cause] = true
	}
	if p.wantSent(200); len(keys) != 200 || len(p.noes) != 0 {
		t.Errorf("%d different keys and the refusals %v, want 200 and none", len(keys), p.noes)
	}
}

func TestQueueLeavesAQuarterOfEachLimit(t *testing.T) {
	for code, limit := range map[risk.Code]func(*risk.Throttles) *risk.Throttle{
		risk.CodeRate:            func(t *risk.Throttles) *risk.Throttle { return &t.Rates[2] },
		risk.CodeOpenOrders:      func(t *risk.Throttles) *risk.Throttle { return &t.OpenOrders },
		risk.CodeRepeatExecution: func(t *risk.Throttles) *risk.Throttle { return &t.Executions },
		risk.CodeRepeatReject:    func(t *risk.Throttles) *risk.Throttle { return &t.Rejects },
	} {
		t.Run(string(code), func(t *testing.T) {
			p := newPortfolio(t, 100)
			*limit(&p.limits) = risk.Throttle{Limit: 40, Used: 10}
			p.targetAll(1)
			p.wantSent(20)
			p.do(func(c *strategy.Context) { c.Target(p.all[99], 2*market.Unit) }) // a single target does not wait
			p.wantSent(21)
			limit(&p.limits).Used = 5
			p.pass(time.Second)
			p.wantSent(25) // the single order counts too
			p.pass(6 * time.Minute)
			if n := p.count(strategy.KindLapsed, string(code)); n != 75 {
				t.Errorf("%d targets lapsed for the limit, want the other 75", n)
			}
		})
	}
}

func TestQueueRetriesOnlyWhatWaitingResolves(t *testing.T) {
	p := newPortfolio(t, 9)
	p.desk.err = mailbox.ErrFull
	p.targetAll(1)
	p.desk.err = nil
	p.pass(time.Second)
	p.wantSent(9)
	p.event(p.refusal(0, risk.CodeRate))
	p.event(p.refusal(1, risk.CodeLongLimit))
	p.wantSent(9)
	p.pass(time.Second)
	same(t, p.orders()[9:], p.orders()[:1])
}

func TestQueueEndsWith(t *testing.T) {
	for name, end := range map[string]func(p *portfolio){
		"CancelAll": func(p *portfolio) { p.do(func(c *strategy.Context) { c.CancelAll() }) },
		"a closed gate": func(p *portfolio) {
			p.board.mode = risk.CancelOnly
			p.event(p.refusal(0, risk.CodeShut))
			p.pass(2 * time.Second)
			p.board.mode = risk.Open
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPortfolioWith(t, func(r *rig) { r.cfg.NoContinuity = name != "CancelAll" }, 100)
			p.targetAll(1)
			end(p)
			for n := 1; n < 64; n++ {
				p.filled(n)
			}
			p.pass(time.Minute)
			p.wantSent(64)
			if n := p.count(strategy.KindLapsed, map[bool]string{true: "cancelled", false: "gate"}[name == "CancelAll"]); n != 36 {
				t.Errorf("%d targets lapsed, want 36", n)
			}
		})
	}
}

func TestQueueGivesUpWhenTheVenueRejectsEverything(t *testing.T) {
	p := newPortfolioWith(t, oneAttempt, 100)
	p.limits.Rejects.Limit = 20
	p.targetAll(1)
	for n := 0; n < len(p.desk.placed); n++ {
		p.limits.Rejects.Used++
		p.event(p.of(n, orders.EventRejected))
		p.event(p.closed(n, 0))
	}
	if p.wantSent(15); p.count(strategy.KindLapsed, string(risk.CodeRepeatReject)) != 85 {
		t.Error("the other 85 targets did not lapse")
	}
}

func TestBracketKeepsItsStopUntilItsTargetHasATurn(t *testing.T) {
	p := newPortfolio(t, 20)
	p.do(func(c *strategy.Context) { c.Buy(p.all[0], 5*market.Unit, strategy.StopLoss(40e9)) })
	p.filled(0)
	stop := p.of(1, orders.EventAccepted)
	stop.StopPrice = 40e9
	p.event(stop)
	p.limits.Rates[0] = risk.Throttle{Limit: 4, Used: 3}
	p.do(func(c *strategy.Context) {
		for n, i := range p.all {
			c.Target(i, market.Qty(n)*market.Unit)
		}
	})
	if p.pass(5 * time.Second); len(p.desk.cancelled) != 0 {
		t.Fatal("the stop was cancelled while its target was queued")
	}
	p.limits.Rates[0].Used = 2
	if p.pass(100 * time.Millisecond); len(p.desk.cancelled) != 1 {
		t.Fatal("the stop did not make way")
	}
	p.limits.Rates[0].Used = 3 // the exit must not wait again without its stop
	p.event(p.closed(1, 0))
	p.wantOrders("buy 5 S000", "sell 5 S000", "sell 5 S000")
	if in := p.desk.placed[2]; in.TIF != market.IOC {
		t.Errorf("the third order is %+v, want the target's", in)
	}
}

func TestWeightsAreExactAndRoundTowardZero(t *testing.T) {
	third, rest := 1.0/3, 0.55
	for _, c := range []struct {
		weight float64
		cash   int64
		want   string
	}{
		{0.45, 10_000, "buy 90 S000"},
		{0.29, 10_000, "buy 58 S000"}, // 0.29 * 10000 / 50 is 57.99999999999999
		{1 - rest, 10_000, "buy 90 S000"},
		{third, 15_000, "buy 100 S000"},
		{0.449999999, 10_000, "buy 89 S000"},
		{-0.2999, 10_000, "sell 59 S000"},
	} {
		p := newPortfolio(t, 1)
		p.capital.Cash, _ = market.NotionalOf(c.cash, 0)
		p.do(func(x *strategy.Context) { x.TargetWeight(p.all[0], c.weight) })
		p.wantOrders(c.want)
	}
}

func TestPurchasesSpendWhatTheSalesRaised(t *testing.T) {
	// The sale's limit is 49.97, and that of a purchase 50.03.
	for name, c := range map[string]struct {
		sale func(p *portfolio)
		want []string
	}{
		"filled":  {func(p *portfolio) { p.filled(0) }, []string{"buy 199 S000"}},
		"refused": {func(p *portfolio) { p.event(p.refusal(0, risk.CodePhase)); p.rebalance(1) }, nil},
		"partly filled": {func(p *portfolio) {
			p.event(p.fill(0, 50*market.Unit, 50*market.Unit))
			p.wantSent(1)
			p.event(p.closed(0, 50*market.Unit))
		}, []string{"buy 49 S000"}},
		"never ends": {func(p *portfolio) {
			p.event(p.fill(0, 20*market.Unit, 20*market.Unit))
			p.pass(9 * time.Second)
			p.wantSent(1)
			p.pass(2 * time.Second)
		}, []string{"buy 19 S000"}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPortfolioWith(t, oneAttempt, 2, 200)
			p.rebalance(1)
			p.wantOrders("sell 200 S001")
			c.sale(p)
			same(t, p.orders()[1:], c.want)
			if p.count(strategy.KindRemainder, strategy.ReasonCash) != 1 {
				t.Error("the reduction was not reported")
			}
		})
	}
}

func TestLeverageAndShortSalesPayForPurchases(t *testing.T) {
	p := newPortfolio(t, 2)
	p.rebalance(1, 1)
	p.wantOrders("buy 200 S000", "buy 200 S001")

	p = newPortfolio(t, 2)
	p.rebalance(1.2, -0.3)
	p.wantOrders("sell 60 S001")
	p.filled(0)
	p.wantOrders("sell 60 S001", "buy 240 S000")
}

func TestWeightsThatCannotBeSizedTradeNothing(t *testing.T) {
	for _, c := range []struct {
		reason string
		call   func(p *portfolio)
	}{
		{"BAD_INTENT:Weight", func(p *portfolio) { p.rebalance(0.5, math.NaN()) }},
		{"BAD_INTENT:Weight", func(p *portfolio) { p.rebalance(0.5, math.Inf(-1)) }},
		{"BAD_INTENT:Weight", func(p *portfolio) { p.rebalance(0.5, 1e30) }},
		{"BAD_INTENT:At", func(p *portfolio) { p.do(func(c *strategy.Context) { c.Rebalance(nil, strategy.At(50e9)) }) }},
		{"UNKNOWN_INSTRUMENT", func(p *portfolio) { p.all[1] = dart; p.rebalance(0.5, 0.1) }},
		{strategy.ReasonUnknownPrice, func(p *portfolio) { delete(p.board.quotes, p.all[1]); p.rebalance(0.5, 0.1) }},
		{strategy.ReasonUnknownEquity, func(p *portfolio) { p.unknown = errors.New("no report"); p.rebalance(0.5) }},
		{strategy.ReasonNoEquity, func(p *portfolio) { p.capital.Cash, _ = market.NotionalOf(-1, 0); p.rebalance(0.5) }},
	} {
		p := newPortfolioWith(t, func(r *rig) { r.cfg.NoContinuity = c.reason == strategy.ReasonUnknownPrice }, 3, 10)
		c.call(p)
		if n := p.count(strategy.KindRefused, c.reason); n != 1 || len(p.desk.placed) != 0 {
			t.Errorf("refusals %v and orders %q, want only %s", p.noes, p.orders(), c.reason)
		}
	}
	p := newPortfolio(t, 3, 10)
	p.unknown = errors.New("no report")
	p.rebalance()
	p.wantOrders("sell 10 S002")
}

// protect buys qty of symbol n with a stop-loss, and returns the number of the stop order.
func (p *portfolio) protect(n int, qty market.Qty) int {
	p.t.Helper()
	entry := len(p.desk.placed)
	p.do(func(c *strategy.Context) { c.Buy(p.all[n], qty*market.Unit, strategy.StopLoss(40e9)) })
	p.filled(entry)
	p.acceptStop(entry + 1)
	return entry + 1
}

func (p *portfolio) acceptStop(n int) {
	p.t.Helper()
	e := p.of(n, orders.EventAccepted)
	e.StopPrice = 40e9
	p.event(e)
}

func (p *portfolio) fillStop(n int, qty market.Qty) {
	p.t.Helper()
	e := p.fill(n, qty*market.Unit, qty*market.Unit)
	e.StopPrice, e.LastPx = 40e9, 40e9
	if p.event(e); e.Leaves == 0 {
		p.event(p.closed(n, e.Cum))
	}
}

func TestQueuedExitsAreNotBlockedByTheirStops(t *testing.T) {
	for limit, atOnce := range map[int64]int{50: 10, 40: 1} {
		p := newPortfolio(t, 40)
		for n := range p.all {
			p.protect(n, 1)
		}
		p.limits.OpenOrders = risk.Throttle{Limit: limit, Used: 40}
		p.rebalance()
		if got := len(p.desk.cancelled); got != atOnce {
			t.Fatalf("with a limit of %d, %d stops made way at once, want %d", limit, got, atOnce)
		}
		for n := range p.all {
			p.event(p.closed(2*n+1, 0))
			p.limits.OpenOrders.Used--
			p.filled(80 + n)
			p.pass(time.Microsecond)
			same(t, p.orders()[80+n:], []string{fmt.Sprintf("sell 1 S%03d", n)})
		}
	}
}

func TestFailedSaleOfAnEarlierCallDoesNotBecomeCredit(t *testing.T) {
	for name, fail := range map[string]func(p *portfolio, sell func()){
		"missed":  func(p *portfolio, sell func()) { sell(); p.event(p.closed(0, 0)) },
		"refused": func(p *portfolio, sell func()) { sell(); p.event(p.refusal(0, risk.CodePhase)) },
		"lapsed": func(p *portfolio, sell func()) {
			p.board.mode = risk.CancelOnly
			sell()
			p.pass(2 * time.Second)
			p.board.mode = risk.Open
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPortfolioWith(t, oneAttempt, 2, 200)
			fail(p, func() { p.do(func(c *strategy.Context) { c.TargetWeight(p.all[1], 0) }) })
			sent := len(p.desk.placed)
			p.do(func(c *strategy.Context) { c.TargetWeight(p.all[0], 1) })
			if p.wantSent(sent); p.count(strategy.KindRemainder, strategy.ReasonCash) != 1 {
				t.Error("the reduction was not reported")
			}
		})
	}

	p := newPortfolioWith(t, oneAttempt, 2, 200) // a position that is meant to stay
	p.do(func(c *strategy.Context) { c.TargetWeight(p.all[0], 1) })
	p.wantOrders("buy 200 S000")
}

func TestQueuedTargetDoesNotUndoAStop(t *testing.T) {
	bracket := func(p *portfolio) int { return p.protect(0, 100) }
	own := func(p *portfolio) int {
		p.do(func(c *strategy.Context) { c.Buy(p.all[0], 100*market.Unit) })
		p.filled(0)
		p.do(func(c *strategy.Context) {
			c.Place(risk.Intent{Instrument: p.all[0], Side: market.Sell, Type: market.Stop, TIF: market.GTC, Qty: 100 * market.Unit, StopPrice: 40e9})
		})
		p.acceptStop(1)
		return 1
	}
	for name, c := range map[string]struct {
		enter   func(p *portfolio) int
		weight  float64 // the rig fills the entry for nothing, so 100 shares are a third
		hasTurn bool    // the stop fills while it is being cancelled
		lapses  int
		want    []string
	}{
		"reduction":     {enter: bracket, weight: 0.25, lapses: 1},
		"addition":      {enter: bracket, weight: 0.4, lapses: 1},
		"during a turn": {enter: bracket, weight: 0.25, hasTurn: true, lapses: 1},
		"own stop":      {enter: own, weight: 0.25, lapses: 1},
		"exit":          {enter: bracket},
		"reversal":      {enter: bracket, weight: -0.1, want: []string{"sell 30 S000"}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPortfolio(t, 9)
			stop := c.enter(p)
			if !c.hasTurn {
				p.limits.Rates[0] = risk.Throttle{Limit: 4, Used: 3}
			}
			p.do(func(x *strategy.Context) {
				x.TargetWeight(p.all[0], c.weight)
				for _, i := range p.all[1:] { // enough targets for the limits to apply
					x.Target(i, market.Unit, strategy.At(45e9))
				}
			})
			p.fillStop(stop, 100)
			p.limits.Rates[0] = risk.Throttle{Limit: 1e9}
			p.pass(100 * time.Millisecond)
			same(t, slices.DeleteFunc(p.orders()[2:], func(o string) bool { return !strings.HasSuffix(o, "S000") }), c.want)
			if n := p.count(strategy.KindLapsed, "exited"); n != c.lapses {
				t.Errorf("%d targets lapsed, want %d", n, c.lapses)
			}
		})
	}
}
