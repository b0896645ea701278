package risk

import (
	"math"

	"github.com/failshut/failshut/market"
)

// touch bounds the account's own best bid and ask in an instrument. It is not updated when orders
// end; checkSelfTrade recomputes it when an order appears to cross.
type touch struct{ bid, ask market.Price }

// noTouch is the touch of an instrument without live orders.
var noTouch = touch{0, math.MaxInt64}

// reach returns an order's effective limit price, treating 0 as unlimited.
func reach(s market.Side, limit market.Price) market.Price {
	if limit == 0 && s == market.Buy {
		return math.MaxInt64
	}
	return limit
}

// sooner returns the more aggressive of two limit prices.
func sooner(s market.Side, a, b market.Price) market.Price {
	if (reach(s, a) > reach(s, b)) == (s == market.Buy) {
		return a
	}
	return b
}

func (t *touch) widen(s market.Side, limit market.Price) {
	if s == market.Buy {
		t.bid = max(t.bid, reach(s, limit))
	} else {
		t.ask = min(t.ask, reach(s, limit))
	}
}

func (t touch) meets(s market.Side, limit market.Price) bool {
	if s == market.Buy {
		return reach(s, limit) >= t.ask
	}
	return reach(s, limit) <= t.bid
}

// checkSelfTrade refuses an order that could match a live order of the same account, from any
// strategy. Stop orders and unpriced market orders are exempt, and rely on the venue's self-trade
// prevention.
func (g *Gate) checkSelfTrade(l *leaf, in *Intent) error {
	t := &l.line.touch
	if in.Type != market.Limit || !t.meets(in.Side, in.Price) {
		return nil
	}
	*t = noTouch
	for s := l.line.live; s != nil; s = s.next {
		if !s.stop && (s.leaves > 0 || s.unknown) {
			t.widen(s.side, s.limit)
		}
	}
	if !t.meets(in.Side, in.Price) {
		return nil
	}
	own := t.ask
	if in.Side == market.Sell {
		own = t.bid
	}
	return Refusal{Code: CodeSelfTrade, Scope: l.scope(accountInstrumentScope), Value: in.Price.String(), Limit: own.String()}
}
