package strategy_test

import (
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// No timer fires during a warm-up.
func TestMissingStopOfABracketDoesNotWaitForASlowWarmup(t *testing.T) {
	for side, level := range map[market.Side]market.Price{market.Buy: 45e9, market.Sell: 55e9} {
		t.Run(side.String(), func(t *testing.T) {
			inBubble(t, func(t *testing.T, r *liveRig) {
				r.cfg.Warmup = slices.Repeat([]feeds.Event{trade(acme, 1)}, 10)
				var placed []int // at each call
				u := &trader{trade: func(*strategy.Context, feeds.Trade) error {
					placed = append(placed, len(r.desk.placed))
					<-time.After(time.Second)
					return nil
				}}
				qty := 10 * market.Unit
				r.rig.start(u, strategy.State{
					Positions: []strategy.Position{{Instrument: acme, Qty: qty * market.Qty(side.Sign())}},
					Brackets:  []orders.Bracket{{Entry: [24]byte{1}, Exits: orders.Exits{StopLoss: level}, Instrument: acme, Side: side, Filled: qty}},
				})
				r.pass(time.Minute)
				if len(placed) != 10 || placed[2] != 1 || len(r.desk.placed) != 1 || r.desk.placed[0].StopPrice != level {
					t.Errorf("the warm-up calls saw %v orders, and all are %+v; want one stop at %v by the third", placed, r.desk.placed, level)
				}
			})
		})
	}
}
