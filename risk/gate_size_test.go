package risk_test

import (
	"errors"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// The position is 50 at 100. An order may be for 20, for 10 without confirmation, and worth 2,500.
func TestOnlyAStopWithinThePositionIsExemptFromSizeLimits(t *testing.T) {
	const position = "50"
	for name, tt := range map[string]struct {
		kind        market.OrderType
		before, qty string // before is a live stop
		want        risk.Code
	}{
		"stop for the position":   {market.Stop, "0", position, ""},
		"stop for more":           {market.Stop, "0", "51", risk.CodeOrderQty},
		"stop beside another":     {market.Stop, "1", position, risk.CodeOrderQty},
		"stop for what is left":   {market.Stop, "1", "49", ""},
		"limit order of the same": {market.Limit, "0", position, risk.CodeOrderQty},
	} {
		for side, sign := range map[market.Side]market.Qty{market.Sell: 1, market.Buy: -1} {
			t.Run(name+"/"+side.String(), func(t *testing.T) {
				w, cfg := opened(t, nil), exampleConfig()
				cfg.Controls.Types = append(cfg.Controls.Types, market.Stop)
				cash := map[market.Side]string{market.Sell: "-5000", market.Buy: "5000"}[side]
				w.restartWith(cfg, risk.Position{Strategy: "cross1", Instrument: acme, Qty: sign * qty(position), Price: px("100"), Cash: money(cash)})
				w.quotes[acme] = risk.Price{Bid: px("99.99"), Ask: px("100.01"), State: risk.PriceLive, Mono: w.now.Mono}
				check := func(kind market.OrderType, size string) risk.Code {
					in := w.order(nil)
					in.Type, in.Side, in.Qty, in.Price = kind, side, qty(size), px("100")
					if kind == market.Stop {
						in.Price, in.StopPrice = 0, px("100")-market.Price(sign)*px("5")
					}
					_, err := judged(t, w.engine).check(w.engine.Gate("A1"), in, w.now)
					refusal, _ := errors.AsType[risk.Refusal](err)
					return refusal.Code
				}
				if tt.before != "0" {
					check(market.Stop, tt.before)
				}
				if got := check(tt.kind, tt.qty); got != tt.want {
					t.Errorf("Check() = %q, want %q", got, tt.want)
				}
			})
		}
	}
}
