package risk_test

import (
	"errors"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/risk/plain"
)

// The mid price is 100 and the collar is 2%. Each order is for 5.
func TestStopOrdersAreCollaredAndValuedAtTheirStopPrice(t *testing.T) {
	const buy, sell = market.Buy, market.Sell
	for name, tt := range map[string]struct {
		position    string
		side        market.Side
		stop, limit string
		want        string    // the charge or the refusal code
		oldCode     risk.Code // the refusal under version 2 of the rules
	}{
		"protective sell":            {"5", sell, "50", "0", "255", risk.CodeTick},
		"protective buy":             {"-5", buy, "150", "0", "765", risk.CodeTick},
		"short entry":                {"0", sell, "50", "0", "510", risk.CodeTick},
		"limit at the stop's collar": {"0", buy, "150", "153", "765", risk.CodeCollar},
		"limit beyond it":            {"0", buy, "150", "153.01", "COLLAR", risk.CodeCollar},
		"sell limit beyond it":       {"5", sell, "50", "48.99", "COLLAR", risk.CodeCollar},
		"reached":                    {"5", sell, "100", "0", "STOP_REACHED", risk.CodeTick},
		"reached, with a limit":      {"5", sell, "110", "98", "510", ""},
		"reached, limit too low":     {"5", sell, "110", "97.99", "COLLAR", risk.CodeCollar},
		"too valuable":               {"0", buy, "1000000", "0", "ORDER_NOTIONAL", risk.CodeTick},
	} {
		t.Run(name, func(t *testing.T) {
			w, cfg := opened(t, nil), exampleConfig()
			cfg.Controls.Types = append(cfg.Controls.Types, market.Stop)
			cash := map[string]string{"5": "-500", "0": "0", "-5": "500"}[tt.position]
			w.restartWith(cfg, risk.Position{Strategy: "cross1", Instrument: acme, Qty: qty(tt.position), Price: px("100"), Cash: money(cash)})
			w.quotes[acme] = risk.Price{Bid: px("99.99"), Ask: px("100.01"), State: risk.PriceLive, Mono: w.now.Mono}
			g, in := w.engine.Gate("A1"), w.order(nil)
			in.Type, in.Side, in.Qty, in.StopPrice, in.Price = market.Stop, tt.side, qty("5"), px(tt.stop), px(tt.limit)
			old := g.CaseNow(in, w.now)
			old.Rules = 2
			if got := plain.Judge(old).Code; got != tt.oldCode {
				t.Errorf("version 2 code = %q, want %q", got, tt.oldCode)
			}
			p, err := judged(t, w.engine).check(g, in, w.now)
			got := p.Charge().String()
			if refusal, ok := errors.AsType[risk.Refusal](err); ok {
				got = string(refusal.Code)
			}
			if got != tt.want {
				t.Errorf("Check() = %s (%v), want %s", got, err, tt.want)
			}
		})
	}
}

// The collar is 2%, and its window begins at 100.
func TestStopOrderCannotFollowTheMarketOutOfTheCollarWindow(t *testing.T) {
	for _, tt := range []struct {
		side           market.Side
		bid, ask, stop string
		want           risk.Code
	}{
		{market.Buy, "129.99", "130.01", "130.02", risk.CodeCollar},
		{market.Sell, "69.99", "70.01", "69.98", risk.CodeCollar},
		{market.Buy, "100.99", "101.01", "130.02", ""},
	} {
		w, cfg := opened(t, nil), exampleConfig()
		cfg.Controls.Types = append(cfg.Controls.Types, market.Stop)
		w.restartWith(cfg)
		check := func(bid, ask, stop string) risk.Code {
			w.quotes[acme] = risk.Price{Bid: px(bid), Ask: px(ask), State: risk.PriceLive, Mono: w.now.Mono}
			in := w.order(nil)
			in.Type, in.Side, in.Qty, in.StopPrice, in.Price = market.Stop, tt.side, qty("1"), px(stop), 0
			_, err := judged(t, w.engine).check(w.engine.Gate("A1"), in, w.now)
			refusal, _ := errors.AsType[risk.Refusal](err)
			return refusal.Code
		}
		if code := check("99.99", "100.01", map[market.Side]string{market.Buy: "101", market.Sell: "99"}[tt.side]); code != "" {
			t.Fatalf("the first order was refused with %s", code)
		}
		if got := check(tt.bid, tt.ask, tt.stop); got != tt.want {
			t.Errorf("%v stop at %s: code = %q, want %q", tt.side, tt.stop, got, tt.want)
		}
	}
}

// The position is 5 long, the collar is 2%, and the only quote is a stale stub.
func TestOnlyProtectiveStopsPassOutsideTradingHours(t *testing.T) {
	const closed, sell = market.StatusClosed, market.Sell
	for name, tt := range map[string]struct {
		status           market.TradingStatus
		side             market.Side
		qty, stop, limit string
		noStops          bool
		want             string // the charge or the refusal code
	}{
		"closed":                     {closed, sell, "5", "98", "0", false, "499.8"},
		"before the open":            {market.StatusPreOpen, sell, "5", "98", "0", false, "499.8"},
		"limit at the stop's collar": {closed, sell, "5", "100", "98", false, "510"},
		"limit beyond it":            {closed, sell, "5", "100", "97.99", false, "COLLAR"},
		"too valuable":               {closed, sell, "5", "9800", "0", false, "LIVE_VALUE"},
		"more than the position":     {closed, sell, "6", "98", "0", false, "PHASE"},
		"an entry":                   {closed, market.Buy, "5", "110", "0", false, "PHASE"},
		"halted":                     {market.StatusHalted, sell, "5", "98", "0", false, "PHASE"},
		"stops are never allowed":    {closed, sell, "5", "98", "0", true, "PHASE"},
		"open":                       {market.StatusTrading, sell, "5", "98", "0", false, "499.8"},
		"open, and too large":        {market.StatusTrading, sell, "6", "98", "0", false, "STALE_PRICE"},
		"open, and an entry":         {market.StatusTrading, market.Buy, "5", "110", "0", false, "STALE_PRICE"},
	} {
		t.Run(name, func(t *testing.T) {
			w, cfg := opened(t, nil), exampleConfig()
			if !tt.noStops {
				cfg.Controls.Types = append(cfg.Controls.Types, market.Stop)
			}
			w.restartWith(cfg, risk.Position{Strategy: "cross1", Instrument: acme, Qty: qty("5"), Price: px("100"), Cash: money("-500")})
			w.quotes[acme] = risk.Price{Bid: px("80"), Ask: px("105"), State: risk.PriceStale, Status: tt.status}
			in := w.order(nil)
			in.Type, in.Side, in.Qty, in.StopPrice, in.Price = market.Stop, tt.side, qty(tt.qty), px(tt.stop), px(tt.limit)
			p, err := judged(t, w.engine).check(w.engine.Gate("A1"), in, w.now)
			got := p.Charge().String()
			if refusal, ok := errors.AsType[risk.Refusal](err); ok {
				got = string(refusal.Code)
			} else if err := p.Test(w.now); err != nil {
				t.Errorf("the permit is refused before sending: %v", err)
			}
			if got != tt.want {
				t.Errorf("Check() = %s (%v), want %s", got, err, tt.want)
			}
		})
	}
}

// The position is 10 long and was last marked at 100.
func TestStubQuoteDoesNotReachAProtectiveStop(t *testing.T) {
	for name, tt := range map[string]struct {
		bid, ask, last, limit string
		want                  risk.Code
	}{
		"stub bid":                  {"80", "100.02", "100", "0", ""},
		"stub bid, stop-limit":      {"80", "100.02", "100", "97", ""},
		"lone stub bid":             {"80", "0", "100", "0", ""},
		"a trade at the stop":       {"80", "100.02", "98", "0", risk.CodeStopReached},
		"the ask is below the stop": {"80", "97", "100", "0", risk.CodeStopReached},
		"stub ask, low trade":       {"97", "120", "97", "0", risk.CodeStopReached},
	} {
		t.Run(name, func(t *testing.T) {
			w, cfg := opened(t, nil), exampleConfig()
			cfg.Controls.Types = append(cfg.Controls.Types, market.Stop)
			w.show(regular, "100", "100.02", "100")
			w.restartWith(cfg, holding(acme))
			w.show(regular, tt.bid, tt.ask, tt.last)
			in := w.order(nil)
			in.Type, in.Side, in.Qty, in.StopPrice, in.Price = market.Stop, market.Sell, qty("5"), px("98"), px(tt.limit)
			g := w.engine.Gate("A1")
			g.Watch(w.now)
			_, err := judged(t, w.engine).check(g, in, w.now)
			if refusal, _ := errors.AsType[risk.Refusal](err); refusal.Code != tt.want {
				t.Errorf("Check() error = %v, want code %q", err, tt.want)
			}
		})
	}
}
