package opening

import (
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/request"
)

func TestGapInAWideMarketTakesATradeOrBothSides(t *testing.T) {
	const dollar = 100 * cent
	for name, c := range map[string]struct {
		bid, ask, last market.Price // for a purchase with a stop-loss at 98 and a take-profit at 104
		closes         market.Qty
		want           Step
	}{
		"one side":            {97, 105, 101, 0, Step{Hold, request.HeldBook}},
		"one side, no trade":  {97, 105, 0, 0, Step{Hold, request.HeldBook}},
		"one side, reversal":  {97, 105, 101, 4, Step{DropEntry, request.HeldPrice}},
		"a trade":             {97, 105, 104, 0, Step{End, request.EndedGap}},
		"both sides":          {104, 108, 101, 0, Step{End, request.EndedGap}},
		"both sides, at stop": {90, 98, 101, 0, Step{End, request.EndedGap}},
		"within the exits":    {97, 103, 101, 0, Step{Action: Send}},
	} {
		for _, side := range []market.Side{market.Buy, market.Sell} {
			at := func(p market.Price) market.Price { // a sale has the prices mirrored at 101
				if side == market.Sell && p != 0 {
					p = 202 - p
				}
				return p * dollar
			}
			o, v := waitingBuy(c.closes)
			o.Intent.Side = side
			o.Exits = orders.Exits{StopLoss: at(98), TakeProfit: at(104)}
			q := feeds.Quote{Last: at(c.last)}
			q.Bid.Price = min(at(c.bid), at(c.ask))
			q.Ask.Price = max(at(c.bid), at(c.ask))
			v.Price = at(c.ask)
			v.Mark = EntryMark(&q, side)
			if step := o.Next(v); step != c.want {
				t.Errorf("%s, %s: the step is %+v, want %+v", name, side, step, c.want)
			}
			if c.want.Action == Hold && o.Anchor != 0 {
				t.Errorf("%s, %s: the price bound counts from %s, want it to wait for a better quote", name, side, o.Anchor)
			}
		}
	}
}
