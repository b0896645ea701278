package risk_test

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// orders places so many ordinary orders of A1, some time apart, and ends them.
func orders(n int, apart time.Duration, change func(*risk.Intent)) func(*world) {
	return func(w *world) {
		w.t.Helper()
		for range n {
			in := w.order(change)
			if _, err := w.engine.Gate("A1").Check(in, w.now); err != nil {
				w.t.Fatalf("Check() of an order before error = %v", err)
			}
			w.engine.Gate("A1").Hold(risk.Held{Order: in.ID, Strategy: in.Strategy, Instrument: in.Instrument, Side: in.Side, Price: in.Price})
			w.advance(apart)
		}
	}
}

func deeds(n int, d risk.Deed, strategy string) func(*world) {
	return func(w *world) {
		for range n {
			w.engine.Gate("A1").Count(d, strategy, w.now)
		}
	}
}

func all(do ...func(*world)) func(*world) {
	return func(w *world) {
		for _, f := range do {
			f(w)
		}
	}
}

func wait(d time.Duration) func(*world) { return func(w *world) { w.pass(d) } }

func rest(id market.ClOrdID, change func(*risk.Intent)) func(*world) {
	return func(w *world) {
		w.t.Helper()
		if _, err := w.check(func(in *risk.Intent) {
			change(in)
			in.ID = id
		}); err != nil {
			w.t.Fatalf("Check() of an order before error = %v", err)
		}
	}
}

func ended(id market.ClOrdID) func(*world) { return func(w *world) { w.engine.Gate("A1").Veto(id) } }

// amends gives the live order a, of 1 at 100, another price.
func amends(id market.ClOrdID, to string) func(*risk.Intent) {
	return func(in *risk.Intent) {
		in.Amends, in.Price = risk.Amends{Order: id, Least: qty("1"), Price: px("100")}, px(to)
	}
}

// partOf makes an order a part of a decision.
func partOf(whole string) func(*risk.Intent) {
	return func(in *risk.Intent) { in.Parent, in.Whole = risk.Cause{1}, qty(whole) }
}

// filled is an execution of a live order.
func filled(id market.ClOrdID, n string) func(*world) {
	return func(w *world) {
		w.engine.Gate("A1").Execute(risk.Execution{Exec: string(id) + n, Order: id, Strategy: "cross1", Instrument: acme, Side: market.Buy, Qty: qty(n), Price: px("100")})
	}
}

func buy(*risk.Intent) {}

func controls(change func(*risk.Controls)) func(*risk.Config) {
	return func(c *risk.Config) { change(&c.Controls) }
}

func twoOf(a, b func(*risk.Config)) func(*risk.Config) {
	return func(c *risk.Config) { a(c); b(c) }
}

// conductTable are the controls that watch how an account trades.
func conductTable() []control {
	burst := limits(map[string]string{"+/*/* submit_burst": "2"})
	own := limits(map[string]string{"+/cross1/* submit_rate": "10", "+/cross1/* submit_burst": "1"})
	twice := limits(map[string]string{"+/+/+ max_duplicates": "2"})
	ratio := limits(map[string]string{"+/*/* max_order_to_trade": "2"})
	short := func(q string) func(*risk.Config) {
		return controls(func(c *risk.Controls) { c.Locates = []risk.Locate{{Account: "A1", Instrument: acme, Qty: qty(q)}} })
	}
	share := func(from string) func(*risk.Config) {
		return controls(func(c *risk.Controls) { c.ConcentrationFrom = money(from) })
	}
	watch := func(w *world) { w.engine.Gate("A1").Watch(w.now) }
	marked := func(at string) func(*world) {
		return all(quote(func(p *risk.Price) { p.Bid, p.Ask, p.Last = px(at), px(at)+10_000_000, px(at) }), watch)
	}
	different := market.Price(0)
	dark := quote(func(p *risk.Price) { p.State = risk.PriceSuspect })
	live := quote(func(p *risk.Price) { p.State, p.Bid, p.Ask = risk.PriceLive, px("99.99"), px("100.01") })
	return []control{
		{name: "rate: the last of a burst", config: burst, before: orders(1, 0, nil), want: ""},
		{name: "rate: above the burst", config: burst, before: orders(2, 0, nil), want: risk.CodeRate},
		{name: "rate: not yet due", config: burst, before: all(orders(2, 0, nil), func(w *world) { w.advance(20*time.Millisecond - 1) }), want: risk.CodeRate},
		{name: "rate: due again", config: burst, before: all(orders(2, 0, nil), func(w *world) { w.advance(20 * time.Millisecond) }), want: ""},
		{name: "rate: zero denies", config: limits(map[string]string{"+/*/* submit_rate": "0"}), want: risk.CodeRate},
		{name: "rate: no burst denies", config: limits(map[string]string{"+/*/* submit_burst": "0"}), want: risk.CodeRate},
		{name: "rate: unset", config: limits(map[string]string{"+/*/* submit_rate": ""}), want: risk.CodeNoLimit},
		{name: "rate: of the strategy", config: own, before: orders(1, 0, nil), want: risk.CodeRate},
		{name: "rate: of another strategy", config: own, before: orders(1, 0, nil), intent: func(in *risk.Intent) { in.Strategy = "ann" }, want: ""},
		{name: "rate: replaces have their own", config: burst, before: all(orders(1, 0, nil), rest("a", buy)), intent: amends("a", "100.01"), want: ""},
		{name: "rate: of replaces", config: limits(map[string]string{"+/*/* modify_burst": "0"}), before: rest("a", buy), intent: amends("a", "100.01"), want: risk.CodeRate},
		{name: "rate: of replaces unset", config: limits(map[string]string{"+/*/* modify_rate": ""}), want: risk.CodeNoLimit},

		{name: "order to trade: at the limit", config: ratio, before: orders(1, 0, nil), want: ""},
		{name: "order to trade: above", config: ratio, before: orders(2, 0, nil), want: risk.CodeOrderToTrade},
		{name: "order to trade: cancels count", config: ratio, before: all(orders(1, 0, nil), deeds(1, risk.Cancelled, "")), want: risk.CodeOrderToTrade},
		{name: "order to trade: trades make room", config: ratio, before: all(orders(2, 0, nil), deeds(2, risk.Traded, "cross1")), want: ""},
		{name: "order to trade: forgotten with the window", config: twoOf(ratio, controls(func(c *risk.Controls) { c.OrderToTradeWindow = time.Second })), before: all(orders(2, 0, nil), wait(1100*time.Millisecond)), want: ""},
		{name: "order to trade: unset", config: limits(map[string]string{"+/*/* max_order_to_trade": ""}), want: risk.CodeNoLimit},

		{name: "duplicate order: at the limit", config: twice, before: orders(1, 0, nil), want: ""},
		{name: "duplicate order: above", config: twice, before: orders(2, 0, nil), want: risk.CodeDuplicateOrder},
		{name: "duplicate order: another price", config: twice, before: orders(2, 0, nil), intent: price("99"), want: ""},
		{name: "duplicate order: another quantity", config: twice, before: orders(2, 0, nil), intent: quantity("2"), want: ""},
		{name: "duplicate order: another side", config: twice, before: orders(2, 0, nil), intent: sell, want: ""},
		{name: "duplicate order: another strategy", config: twice, before: orders(2, 0, nil), intent: func(in *risk.Intent) { in.Strategy = "ann" }, want: ""},
		{name: "duplicate order: the window is over", config: twice, before: all(orders(2, 0, nil), func(w *world) { w.pass(time.Second + 1) }), want: ""},
		{name: "duplicate order: more than the gate has slots", config: twoOf(limits(map[string]string{"+/*/* submit_burst": "10000", "+/+/+ max_duplicates": "10000", "+/*/* max_order_to_trade": "10000"}), func(c *risk.Config) { c.MaxOrders = 64 }), before: orders(2047, 0, nil), want: ""},
		{name: "duplicate order: more than can be compared", config: twoOf(limits(map[string]string{"+/*/* submit_burst": "10000", "+/+/+ max_duplicates": "10000", "+/*/* max_order_to_trade": "10000"}), func(c *risk.Config) { c.MaxOrders = 64 }), before: orders(2048, 0, nil), want: risk.CodeDuplicateOrder},
		{name: "duplicate order: zero denies", config: limits(map[string]string{"+/+/+ max_duplicates": "0"}), want: risk.CodeDuplicateOrder},
		{name: "duplicate order: unset", config: limits(map[string]string{"+/+/+ max_duplicates": ""}), want: risk.CodeNoLimit},

		{name: "self trade: at the price of an own order", before: rest("a", sell), want: risk.CodeSelfTrade},
		{name: "self trade: below it", before: rest("a", sell), intent: price("99.99"), want: ""},
		{name: "self trade: a sell", before: rest("a", buy), intent: with(sell, price("99")), want: risk.CodeSelfTrade},
		{name: "self trade: of another strategy", before: rest("a", with(sell, func(in *risk.Intent) { in.Strategy = "ann" })), want: risk.CodeSelfTrade},
		{name: "self trade: of another instrument", before: rest("a", with(sell, price("50"), func(in *risk.Intent) { in.Instrument = bolt })), want: ""},
		{name: "self trade: the own order has ended", before: all(rest("a", sell), ended("a")), want: ""},
		{name: "self trade: by other terms", before: all(rest("a", price("99")), rest("b", with(sell, price("100.5")))), intent: func(in *risk.Intent) {
			in.Amends, in.Price = risk.Amends{Order: "a", Price: px("99")}, px("100.5")
		}, want: risk.CodeSelfTrade},

		{name: "parent: none", intent: quantity("5"), want: ""},
		{name: "parent: all of it", intent: with(quantity("5"), partOf("5")), want: ""},
		{name: "parent: more than it is", intent: with(quantity("6"), partOf("5")), want: risk.CodeOverParent},
		{name: "parent: without a quantity", intent: partOf("0"), want: risk.CodeInvalid},
		{name: "parent: what lives of it counts", before: rest("a", with(quantity("3"), partOf("5"))), intent: with(quantity("3"), partOf("5")), want: risk.CodeOverParent},
		{name: "parent: what has ended does not", before: all(rest("a", with(quantity("3"), partOf("5"))), ended("a")), intent: with(quantity("3"), partOf("5")), want: ""},
		{name: "parent: what has executed counts", before: all(rest("a", with(quantity("3"), partOf("5"))), filled("a", "3"), ended("a")), intent: with(quantity("3"), partOf("5")), want: risk.CodeOverParent},
		{name: "parent: what was busted does not", before: all(rest("a", with(quantity("3"), partOf("5"))), filled("a", "3"), filled("a", "-3"), ended("a")), intent: with(quantity("3"), partOf("5")), want: ""},
		{name: "parent: a part of another one", before: rest("a", with(quantity("3"), partOf("5"))), intent: with(quantity("3"), partOf("5"), func(in *risk.Intent) { in.Parent[1]++ }), want: ""},
		{name: "parent: after a restart", before: func(w *world) {
			w.engine.Gate("A1").Restore(nil, []risk.Held{{Order: "a", Strategy: "cross1", Instrument: acme, Side: market.Buy, Parent: risk.Cause{1}, Done: qty("3")}})
			watch(w)
		}, intent: with(quantity("3"), partOf("5")), want: risk.CodeOverParent},
		{name: "parent: other terms of its only part", before: rest("a", with(quantity("3"), partOf("5"))), intent: with(quantity("5"), partOf("5"), amends("a", "100")), want: ""},
		{name: "parent: and more than it is", before: rest("a", with(quantity("3"), partOf("5"))), intent: with(quantity("6"), partOf("5"), amends("a", "100")), want: risk.CodeOverParent},

		{name: "parent: a late execution of an order that is gone", before: func(w *world) {
			w.engine.Gate("A1").Execute(risk.Execution{Exec: "l", Order: "gone", Strategy: "cross1", Instrument: acme, Side: market.Buy, Qty: qty("3"), Price: px("100"), Parent: risk.Cause{1}})
			marked("100")(w)
		}, intent: with(quantity("3"), partOf("5")), want: risk.CodeOverParent},
		{name: "parent: other terms that make a part larger, and do not name it", before: rest("a", with(quantity("3"), partOf("5"))), intent: with(quantity("4"), amends("a", "100")), want: risk.CodeOverParent},

		{name: "short sale: nothing located", config: controls(func(c *risk.Controls) { c.Locates = nil }), intent: sell, want: risk.CodeNoLocate},
		{name: "short sale: of what is there", config: controls(func(c *risk.Controls) { c.Locates = nil }), before: fill(market.Buy, acme, "1", "100"), intent: sell, want: ""},
		{name: "short sale: more than is there", config: controls(func(c *risk.Controls) { c.Locates = nil }), before: fill(market.Buy, acme, "1", "100"), intent: with(sell, quantity("2")), want: risk.CodeNoLocate},
		{name: "short sale: all that was located", config: short("5"), intent: with(sell, quantity("5")), want: ""},
		{name: "short sale: more than was located", config: short("5"), intent: with(sell, quantity("6")), want: risk.CodeNoLocate},
		{name: "short sale: a live sell counts", config: short("5"), before: rest("a", with(sell, quantity("3"))), intent: with(sell, quantity("3")), want: risk.CodeNoLocate},

		{name: "concentration: up to where it is judged", config: share("100"), want: ""},
		{name: "concentration: one instrument is all", config: share("99"), want: risk.CodeConcentration},
		{name: "concentration: at the share", config: twoOf(share("0"), limits(map[string]string{"*/*/+ max_concentration_bps": "5000"})), before: fill(market.Buy, bolt, "2", "50"), want: ""},
		{name: "concentration: above the share", config: twoOf(share("0"), limits(map[string]string{"*/*/+ max_concentration_bps": "4999"})), before: fill(market.Buy, bolt, "2", "50"), want: risk.CodeConcentration},
		{name: "concentration: what only reduces", config: share("0"), before: fill(market.Sell, acme, "5", "100"), want: ""},
		{name: "concentration: unset", config: limits(map[string]string{"*/*/+ max_concentration_bps": ""}), want: risk.CodeNoLimit},

		{name: "collar: the price has run away within the window", before: all(orders(1, 0, nil), quote(func(p *risk.Price) { p.Bid, p.Ask = px("101.49"), px("101.51") })), intent: price("102.01"), want: risk.CodeCollar},
		{name: "collar: still within that of the window's start", before: all(orders(1, 0, nil), quote(func(p *risk.Price) { p.Bid, p.Ask = px("101.49"), px("101.51") })), intent: price("102"), want: ""},
		{name: "collar: the next window", before: all(orders(1, 0, nil), quote(func(p *risk.Price) { p.Bid, p.Ask = px("101.49"), px("101.51") }), wait(time.Minute)), intent: price("102.01"), want: ""},

		{name: "repeated executions: at the limit", before: deeds(100, risk.Executed, "cross1"), want: ""},
		{name: "repeated executions: above", before: deeds(101, risk.Executed, "cross1"), want: risk.CodeReduceOnly},
		{name: "repeated executions: of another strategy", before: deeds(101, risk.Executed, "ann"), want: ""},
		{name: "repeated executions: over more than the window", before: all(deeds(60, risk.Executed, "cross1"), wait(11*time.Second), deeds(60, risk.Executed, "cross1")), want: ""},
		{name: "repeated executions: unset", config: limits(map[string]string{"+/*/* max_repeat_executions": ""}), want: risk.CodeNoLimit},
		{name: "repeated rejects: at the limit", before: deeds(20, risk.Rejected, "cross1"), want: ""},
		{name: "repeated rejects: above", before: deeds(21, risk.Rejected, "cross1"), want: risk.CodeReduceOnly},
		{name: "repeated rejects: unset", config: limits(map[string]string{"+/*/* max_repeat_rejects": ""}), want: risk.CodeNoLimit},

		{name: "daily loss: at the first step", before: all(marked("100"), fill(market.Buy, acme, "50", "100"), marked("90")), intent: price("90"), want: ""},
		{name: "daily loss: above the first step", before: all(marked("100"), fill(market.Buy, acme, "50", "100"), marked("89.99")), intent: price("89.99"), want: risk.CodeReduceOnly},
		{name: "daily loss: what reduces goes on", before: all(marked("100"), fill(market.Buy, acme, "50", "100"), marked("89.99")), intent: with(sell, price("89.99")), want: ""},
		{name: "daily loss: above the second step", before: all(marked("100"), fill(market.Buy, acme, "50", "100"), marked("79.99")), intent: with(sell, price("79.99")), want: ""},
		{name: "daily loss: realised", before: all(marked("100"), fill(market.Buy, acme, "50", "100"), fill(market.Sell, acme, "50", "89"), marked("100")), want: risk.CodeReduceOnly},
		{name: "daily loss: a book in doubt for a moment says nothing", before: all(marked("100"), fill(market.Buy, acme, "50", "100"), marked("95"), marked("109"), dark, watch, quote(func(p *risk.Price) { p.State = risk.PriceLive }), watch), intent: price("109"), want: ""},
		{name: "daily loss: a dark book counts at its last price", before: all(marked("100"), fill(market.Buy, acme, "50", "100"), marked("89.99"), dark, wait(time.Minute), watch, live), want: risk.CodeReduceOnly},
		{name: "daily loss: a restored position without a price", before: func(w *world) {
			delete(w.quotes, bolt)
			w.engine.Gate("A1").Restore([]risk.Position{{Strategy: "cross1", Instrument: bolt, Qty: qty("1"), Price: px("50")}}, nil)
			watch(w)
		}, want: risk.CodeStalePrice},
		{name: "daily loss: once it has one", before: func(w *world) {
			w.engine.Gate("A1").Restore([]risk.Position{{Strategy: "cross1", Instrument: bolt, Qty: qty("1"), Price: px("50")}}, nil)
			watch(w)
		}, want: ""},
		{name: "daily loss: a price is corrected", before: all(marked("100"), fill(market.Buy, acme, "40", "100"), fill(market.Sell, acme, "40", "100"), func(w *world) {
			w.engine.Gate("A1").Execute(risk.Execution{Strategy: "cross1", Instrument: acme, Side: market.Sell, Price: px("85"), Was: qty("40"), WasPrice: px("100"), Exec: "y", Order: "old"})
		}, marked("100")), want: risk.CodeReduceOnly},
		{name: "daily loss: a clock that goes ahead and back forgives nothing", before: all(marked("100"), fill(market.Buy, acme, "40", "100"), fill(market.Sell, acme, "40", "89"), marked("100"),
			func(w *world) { w.now.Wall += int64(24 * time.Hour) }, watch, func(w *world) { w.now.Wall -= int64(24 * time.Hour) }, watch,
			fill(market.Buy, acme, "40", "100"), fill(market.Sell, acme, "40", "89"), marked("100")), want: risk.CodeReduceOnly},
		{name: "daily loss: unset", config: limits(map[string]string{"+/*/* daily_loss_reduce": ""}), want: risk.CodeNoLimit},
		{name: "drawdown: unset", config: limits(map[string]string{"+/*/* drawdown_close": ""}), want: risk.CodeNoLimit},
		{name: "drawdown: from the day's peak", before: all(marked("100"), fill(market.Buy, acme, "50", "100"), marked("109"), marked("98.99")), intent: price("98"), want: risk.CodeReduceOnly},
		{name: "drawdown: the next day begins anew", before: all(marked("100"), fill(market.Buy, acme, "50", "100"), marked("109"), marked("100"), func(w *world) { w.now.Wall += int64(24 * time.Hour) },
			watch, wait(3*time.Second), watch, marked("91")), intent: price("91"), want: ""},

		{name: "repeated executions: a latch of somebody else does not cover them", before: all(func(w *world) { w.trip("A1/*/*", risk.Closed) }, deeds(101, risk.Executed, "cross1"), func(w *world) {
			if r := w.reset("A1/*/*"); r.Err != nil || len(r.Cleared) != 1 {
				w.t.Fatalf("reset: %+v", r)
			}
			w.pass(time.Second)
		}), want: risk.CodeReduceOnly},
		{name: "rate: a faster one holds at once", config: limits(map[string]string{"+/*/* submit_rate": "0.01", "+/*/* submit_burst": "40"}), before: all(orders(40, 0, func(in *risk.Intent) { different++; in.Price = px("99") + different*10_000_000 }), func(w *world) {
			l, err := risk.ParseLimit("+/*/*", "submit_rate", "1000")
			if err != nil {
				w.t.Fatal(err)
			}
			w.tell(risk.SetLimit{Request: risk.LimitRequest{Limit: l, Reason: "test"}})
			w.pass(2 * time.Second)
			_, _ = w.check(nil)
			w.advance(100 * time.Millisecond)
		}), want: ""},
		{name: "self trade: a stop order that waits", config: controls(func(c *risk.Controls) { c.Types = append(c.Types, market.Stop) }), before: rest("a", with(sell, func(in *risk.Intent) {
			in.Type, in.StopPrice, in.Price = market.Stop, px("99"), px("98.5")
		})), want: ""},
	}
}

func TestOrderActivityControls(t *testing.T) {
	for _, c := range conductTable() {
		t.Run(c.name, func(t *testing.T) {
			w := opened(t, c.config)
			if c.before != nil {
				c.before(w)
			}
			_, err := w.check(c.intent)
			var r risk.Refusal
			if errors.As(err, &r); r.Code != c.want || err != nil && c.want == "" {
				t.Fatalf("Check() error = %v, want %q", err, c.want)
			}
		})
	}
}

func TestPotentialShortSaleIsMarked(t *testing.T) {
	for name, c := range map[string]struct {
		before func(*world)
		intent func(*risk.Intent)
		want   bool
	}{
		"short sale: nothing is there":                {nil, sell, true},
		"short sale: all is there":                    {fill(market.Buy, acme, "1", "100"), sell, false},
		"short sale: it was promised before":          {all(fill(market.Buy, acme, "1", "100"), rest("a", sell)), sell, true},
		"short sale: its strategy is wrong about it":  {fill(market.Buy, acme, "1", "100"), with(sell, func(in *risk.Intent) { in.Short = true }), false},
		"short sale: a buy is none":                   {nil, buy, false},
		"short sale: other terms of one that is none": {all(fill(market.Buy, acme, "1", "100"), rest("a", sell)), with(sell, price("100.5"), func(in *risk.Intent) { in.Amends = risk.Amends{Order: "a", Price: px("100")} }), false},
	} {
		t.Run(name, func(t *testing.T) {
			w := opened(t, nil)
			if c.before != nil {
				c.before(w)
			}
			p, err := w.check(c.intent)
			if err != nil || p.Intent().Short != c.want {
				t.Errorf("marked %v, error %v, want marked %v", p.Intent().Short, err, c.want)
			}
		})
	}
	w := opened(t, nil)
	fill(market.Buy, acme, "1", "100")(w)
	rest("a", sell)(w)
	var r risk.Refusal
	_, err := w.check(with(sell, quantity("2"), func(in *risk.Intent) { in.Amends = risk.Amends{Order: "a", Price: px("100")} }))
	if errors.As(err, &r); r.Code != risk.CodeNoLocate {
		t.Errorf("an unmarked sale becomes a short one: %v, want %s", err, risk.CodeNoLocate)
	}
}

// TestPaceAgreesWithANaiveModel sends random orders at random times, and holds the gate to lists that are searched from end to end.
func TestPaceAgreesWithANaiveModel(t *testing.T) {
	r := rand.New(rand.NewPCG(drawSeed(t), 2))
	w := opened(t, limits(map[string]string{
		"+/*/* submit_rate": "20", "+/*/* submit_burst": "6", "+/*/* max_order_to_trade": "1000000", "+/+/+ max_duplicates": "3",
	}))
	g := w.engine.Gate("A1")
	const each, burst, same = int64(50 * time.Millisecond), 6, 3
	type sent struct {
		at    int64
		qty   market.Qty
		price market.Price
	}
	var log []sent
	seen := map[risk.Code]int{}
	for step := range 20_000 {
		w.advance(time.Duration(r.Int64N(int64(60 * time.Millisecond))))
		if step%3 == 0 {
			w.tell(risk.Renew{})
		}
		in := w.order(func(in *risk.Intent) {
			in.Qty, in.Price = market.Qty(1+r.IntN(2))*market.Unit, px("99")+market.Price(r.IntN(4))*10_000_000
		})
		want, due, twins := risk.Code(""), int64(0), 0
		for n, s := range log {
			due = max(due, s.at+int64(len(log)-n)*each)
			if s.at >= w.now.Mono-int64(time.Second) && s.qty == in.Qty && s.price == in.Price {
				twins++
			}
		}
		switch {
		case due-w.now.Mono > (burst-1)*each:
			want = risk.CodeRate
		case twins >= same:
			want = risk.CodeDuplicateOrder
		}
		_, err := g.Check(in, w.now)
		var no risk.Refusal
		if errors.As(err, &no); no.Code != want {
			t.Fatalf("step %d: Check() error = %v, the model says %q", step, err, want)
		}
		seen[no.Code]++
		if err == nil {
			log = append(log, sent{w.now.Mono, in.Qty, in.Price})
			if len(log) > 200 { // as good as all: the rest is minutes old
				log = log[1:]
			}
			g.Hold(risk.Held{Order: in.ID, Strategy: in.Strategy, Instrument: in.Instrument, Side: in.Side, Price: in.Price})
		}
	}
	if seen[""] == 0 || seen[risk.CodeRate] == 0 || seen[risk.CodeDuplicateOrder] == 0 {
		t.Errorf("vacuous: %v", seen)
	}
}

// TestDailyLossSurvivesRestart ends the process after a loss that is not yet too much.
func TestDailyLossSurvivesRestart(t *testing.T) {
	life := func(t *testing.T, forget bool) *world {
		w := opened(t, nil)
		w.engine.Gate("A1").Watch(w.now)
		fill(market.Buy, acme, "40", "100")(w)
		fill(market.Sell, acme, "40", "89")(w) // 440 of 500
		w.engine.Gate("A1").Watch(w.now)
		if forget {
			w.trips = &risk.MemTrips{}
		}
		w.restart(2)
		for _, a := range w.engine.Accounts() {
			w.engine.Gate(a).Restore([]risk.Position{{Strategy: "cross1", Instrument: acme, Cash: money("-440")}}, nil)
			w.tell(risk.Session{Account: a, Up: true}, risk.Reconciled{Account: a, Epoch: 2})
		}
		w.tell(risk.Leading{Term: 1, Yes: true}, risk.Journal{State: risk.JournalOK, Group: "10", Epoch: 2})
		w.pass(time.Second)
		w.engine.Gate("A1").Watch(w.now)
		return w
	}
	t.Run("kept", func(t *testing.T) {
		w := life(t, false)
		if _, err := w.check(nil); err != nil {
			t.Fatalf("Check() at a loss of 440 error = %v, want a permit", err)
		}
		fill(market.Buy, acme, "10", "107")(w) // marked at 99.99
		w.engine.Gate("A1").Watch(w.now)
		if _, err := w.check(nil); !errors.Is(err, risk.ErrShut) {
			t.Fatalf("Check() at a loss of 510 error = %v, want ErrShut", err)
		}
	})
	t.Run("lost", func(t *testing.T) {
		w := life(t, true)
		latches := w.engine.Latches()
		if len(latches) == 0 || latches[0].Mode != risk.ReduceOnly || !strings.Contains(latches[0].Reason, string(risk.CodeDailyLoss)) {
			t.Fatalf("latches = %+v, want one to REDUCE_ONLY, for nobody knows what was lost", latches)
		}
	})
}

// TestDailyLossStartsFromPreviousDaysLastValue: nobody has looked overnight, and a position opens
// 400 lower, of the 500 that a day may lose.
func TestDailyLossStartsFromPreviousDaysLastValue(t *testing.T) {
	w := opened(t, nil)
	look := func(at string) {
		w.quotes[acme] = risk.Price{Bid: px(at), Ask: px(at), Last: px(at), State: risk.PriceLive, Mono: w.now.Mono}
		w.engine.Gate("A1").Watch(w.now)
	}
	fill(market.Buy, acme, "40", "100")(w)
	look("100")
	w.now.Wall += int64(24 * time.Hour)
	look("90")
	w.pass(3 * time.Second)
	look("90")
	if l := w.engine.Latches(); len(l) != 0 {
		t.Fatalf("a loss of 400 has latched %+v", l)
	}
	look("87")
	if len(w.engine.Latches()) == 0 {
		t.Fatal("a loss of 520 since the day before has latched nothing")
	}
}

func TestFillBeforeTheLimitsAreKnownActivatesNoKillSwitch(t *testing.T) {
	w := newWorld(t, nil)
	w.tell(risk.Renew{})
	w.engine.Gate("A1").Count(risk.Executed, "cross1", w.now)
	w.engine.Gate("A1").Count(risk.Rejected, "cross1", w.now)
	if got := w.engine.Latches(); len(got) > 0 {
		t.Errorf("got the kill switches %+v, want none", got)
	}
}
