package backtest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// trades returns the fills as "AAA buy 95 at 100".
func (p *tape) trades() (out []string) {
	for _, f := range p.fills {
		out = append(out, string(f.Instrument.Symbol())+" "+f.Side.String()+" "+f.Qty.String()+" at "+f.Price.String())
	}
	slices.Sort(out)
	return out
}

func TestSalePaysForPurchaseAtTheSameOpen(t *testing.T) {
	const size = 95 * market.Unit
	days := []string{"1 AAA 100 100", "1 BBB 100 100", "2 AAA 100 100", "2 BBB 100 100", "3 AAA 100 100", "3 BBB 100 110"}
	switched := []string{"AAA buy 95 at 100", "AAA sell 95 at 100", "BBB buy 95 at 100"}
	sell := func(c *strategy.Context, i market.Instrument) { c.Target(i, 0) }
	sellAt := func(price market.Price) func(*strategy.Context, market.Instrument) {
		return func(c *strategy.Context, i market.Instrument) {
			c.Sell(i, size, strategy.Limit(price*market.Price(market.Unit)))
		}
	}
	for name, tc := range map[string]struct {
		bars     []string
		sell     func(*strategy.Context, market.Instrument)
		want     []string
		rejected uint64
	}{
		"market sale":           {days, sell, switched, 0},
		"limit sale that fills": {days, sellAt(99), switched, 0},
		"limit sale that rests": {days, sellAt(120), switched[:1], 1},
		"no bar for the sale":   {append(days[:4:4], "3 BBB 100 110", "4 AAA 100 100", "4 BBB 110 110"), sell, switched[:2], 1},
		"sale at a gap down":    {append(days[:4:4], "3 AAA 50 50", "3 BBB 100 110"), sell, []string{switched[0], "AAA sell 95 at 50"}, 1},
		"no sale":               {days, func(*strategy.Context, market.Instrument) {}, switched[:1], 1},
	} {
		for order, latency := range map[string]time.Duration{"sale first": time.Millisecond, "purchase first": time.Millisecond, "separate handlers": 0} {
			t.Run(name+"/"+order, func(t *testing.T) {
				s := scriptSettings(t, func(c *strategy.Context, day int, b feeds.Bar) {
					aaa, bbb := instrumentNamed(c, "AAA"), instrumentNamed(c, "BBB")
					switch first := b.Instrument == aaa; {
					case day == 1 && first:
						c.Target(aaa, size)
					case day != 2:
					case first && order == "sale first":
						tc.sell(c, aaa)
						c.Target(bbb, size)
					case first && order == "purchase first":
						c.Target(bbb, size)
						tc.sell(c, aaa)
					case first:
						c.Target(bbb, size)
					case order == "separate handlers":
						tc.sell(c, aaa)
					}
					if cash, err := c.Cash(); err != nil || cash.Sign() < 0 {
						t.Errorf("cash on day %d is %v, %v", day, cash, err)
					}
				})
				s.Cash, s.Latency = money(t, "10000"), latency
				result, p := run(t, dailyBars(t, tc.bars...), s)
				if got := p.trades(); !slices.Equal(got, tc.want) || result.RejectedBy[backtest.ReasonCash] != tc.rejected {
					t.Errorf("fills %q and rejects %v, want %q and %d", got, result.RejectedBy, tc.want, tc.rejected)
				}
				if result.Intents != result.Orders+result.Rejected || result.Unfilled > 1 {
					t.Errorf("%d intents gave %d orders and %d rejects", result.Intents, result.Orders, result.Rejected)
				}
			})
		}
	}
}

// switcher buys AAA, and a minute later switches to BBB.
type switcher struct{ step int }

func (s *switcher) OnQuote(c *strategy.Context, q feeds.Quote) error {
	switch minute := c.Now().UTC().Minute(); {
	case s.step == 0:
		c.Target(instrumentNamed(c, "AAA"), 95*market.Unit)
		s.step++
	case s.step == 1 && minute == 2:
		c.Target(instrumentNamed(c, "AAA"), 0)
		c.Target(instrumentNamed(c, "BBB"), 95*market.Unit)
		s.step++
	}
	return nil
}

func TestSalePaysForPurchaseOnTradesAndQuotes(t *testing.T) {
	for header, values := range map[string]string{"price,size": "100,500", "bid,ask": "100,100.01"} {
		rows := []string{"time,symbol," + header}
		for _, row := range []string{"00:00Z,AAA", "00:01Z,BBB", "01:00Z,AAA", "02:00Z,BBB", "02:01Z,BBB", "02:02Z,AAA", "02:03Z,BBB"} {
			rows = append(rows, "2024-01-02T10:"+row+","+values)
		}
		s := settings(t, "switcher", "", strategy.Define("switcher", func() *switcher { return &switcher{} }))
		s.Cash = money(t, "10000")
		if result, p := run(t, file(t, rows...), s); len(p.fills) != 3 || p.fills[1].Side != market.Sell {
			t.Errorf("%s: fills %q and rejects %v, want a purchase, its sale and another purchase", header, p.trades(), result.RejectedBy)
		}
	}
}

func TestMarginLimitsFuturesAtTheOpen(t *testing.T) {
	const size = 3 * market.Unit
	src := dailyBars(t, "1 FUT 3000 3000", "2 FUT 3000 3010", "3 FUT 3100 3100", "4 FUT 3100 3320", "5 FUT 3334 3300", "6 FUT 3300 3300")
	var got []string
	s := scriptSettings(t, func(c *strategy.Context, day int, b feeds.Bar) {
		got = append(got, funds(t, c, b.Instrument))
		switch day {
		case 1, 5:
			c.Buy(b.Instrument, size)
		case 2:
			c.Target(b.Instrument, -size)
		case 4: // the equity covers a reversal at the close, but not at the open
			c.Buy(b.Instrument, size)
			c.Buy(b.Instrument, size)
		}
	})
	s.Cash = money(t, "10000")
	s.Terms = backtest.Terms{
		Multiplier: backtest.BySymbol[market.Factor]{"FUT": 10 * market.One},
		Margin:     backtest.BySymbol[market.Notional]{"": money(t, "2000")}, FeePerUnit: backtest.BySymbol[market.Notional]{"": money(t, "2")},
	}
	result, p := run(t, src, s)
	want := []string{"10000 10000 0", "10294 4294 300", "12982 6982 0", "6382 382 -6600", "5956 5956 0", "5956 5956 0"}
	if !slices.Equal(got, want) || len(p.fills) != 3 || result.RejectedBy[backtest.ReasonCash] != 2 {
		t.Errorf("equity, cash and unrealised PnL:\n%q, want\n%q\nfills %q, rejects %v", got, want, p.trades(), result.RejectedBy)
	}
}

// bidder places one resting order.
type bidder struct{ placed bool }

func (s *bidder) OnTrade(c *strategy.Context, x feeds.Trade) error {
	if !s.placed {
		c.Buy(x.Instrument, 300*market.Unit, strategy.Limit(x.Price-market.Price(market.Unit)))
	}
	s.placed = true
	return nil
}

func TestMinimumFeeIsChargedOnceForAnOrder(t *testing.T) {
	src := file(t, "time,price,size", "2024-01-02T10:00:00Z,100,1", "2024-01-02T10:00:01Z,98,100", "2024-01-02T10:00:02Z,98,50", "2024-01-02T10:00:03Z,98,150")
	s := settings(t, "bidder", "", strategy.Define("bidder", func() *bidder { return &bidder{} }))
	s.Terms.FeePerUnit = backtest.BySymbol[market.Notional]{"": money(t, "9"), "ACME": money(t, "0.005")}
	s.Terms.MinFee = backtest.BySymbol[market.Notional]{"": money(t, "1")}
	_, p := run(t, src, s)
	var got []string
	for _, f := range p.fills {
		got = append(got, f.Fee.String())
	}
	if want := []string{"1", "0", "0.5"}; !slices.Equal(got, want) {
		t.Errorf("fees are %q, want %q", got, want)
	}
}

func TestOrderAtTheCloseCannotSpendAnUnfilledSale(t *testing.T) {
	const size = 95 * market.Unit
	s := scriptSettings(t, func(c *strategy.Context, day int, b feeds.Bar) {
		switch {
		case b.Instrument.Symbol() != "AAA":
		case day == 1:
			c.Buy(b.Instrument, size)
		case day == 2:
			c.Sell(b.Instrument, size, strategy.Limit(120*market.Price(market.Unit)))
			c.Place(risk.Intent{Instrument: instrumentNamed(c, "BBB"), Side: market.Buy, Type: market.Market, TIF: market.AtClose, Qty: size})
		}
	})
	s.Cash = money(t, "10000")
	result, p := run(t, dailyBars(t, "1 AAA 100 100", "1 BBB 100 100", "2 AAA 100 100", "2 BBB 100 100", "3 AAA 100 100", "3 BBB 100 100"), s)
	if len(p.fills) != 1 || result.RejectedBy[backtest.ReasonCash] != 1 {
		t.Errorf("fills %q and rejects %v, want only the first purchase", p.trades(), result.RejectedBy)
	}
}
