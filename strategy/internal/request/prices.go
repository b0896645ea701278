package request

import (
	"cmp"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
)

// Beyond returns the price that is worse than p by bps for an order on side, or p on overflow.
func Beyond(p market.Price, side market.Side, bps int64) market.Price {
	step, _ := max(p, -p).Bps(bps, false)
	if worse, err := p.Add(step * market.Price(side.Sign())); err == nil {
		return worse
	}
	return p
}

// AtOrPast reports whether price is at least as aggressive as level for an order on side.
func AtOrPast(side market.Side, price, level market.Price) bool {
	return cmp.Compare(price, level)*int(side.Sign()) >= 0
}

// FarTouchBps is how far past the best opposite price a target sets its limit, in basis points.
const FarTouchBps = 5

// TouchOf returns the best price that an order on side could trade at.
func TouchOf(q *feeds.Quote, side market.Side) market.Price {
	if side == market.Sell {
		return q.Bid.Price
	}
	return q.Ask.Price
}

// FarTouch returns a marketable limit price: FarTouchBps past the best opposite price, rounded back
// to the tick. If the quote is finer than the tick, that could miss it, and the price is rounded
// outwards.
func FarTouch(s *run.State, i market.Instrument, q feeds.Quote, side market.Side) (market.Price, error) {
	touch, sign := TouchOf(&q, side), market.Price(side.Sign())
	beyond, err := touch.Bps(FarTouchBps, false)
	if err != nil {
		return 0, err
	}
	p, err := touch.Add(sign * beyond)
	if err != nil {
		return 0, err
	}
	c := s.Contract(i)
	limit, err := c.ToTick(p, side == market.Sell)
	if err == nil && sign*(limit-touch) < 0 && s.KeepsExits() {
		return ordersize.MarketableOn(c, side, p, touch), nil
	}
	return limit, err
}
