package ordersize

import "github.com/failshut/failshut/market"

// Ticks is the table of a venue whose price increment depends on the price. A nil *Ticks is empty.
type Ticks struct {
	Steps []Step // lowest price first
}

// Step is the increment from Price upwards.
type Step struct{ Price, Tick market.Price }

// At returns the increment at price of an instrument whose contract has the given tick, which may be 0.
func (t *Ticks) At(price, tick market.Price) market.Price {
	if t == nil {
		return tick
	}
	var venue market.Price
	for _, s := range t.Steps {
		if price >= s.Price {
			venue = s.Tick
		}
	}
	if tick <= 0 {
		return venue
	}
	return CommonMultiple(tick, venue)
}

// Round returns price on the increment of At, rounded up for a sale and down for a purchase. That makes
// a limit milder and a stop tighter. A price that cannot be rounded stays as it is.
func (t *Ticks) Round(side market.Side, price, tick market.Price) market.Price {
	rounded, err := market.Contract{Tick: t.At(price, tick)}.ToTick(price, side == market.Sell)
	if err != nil || rounded <= 0 {
		return price
	}
	return rounded
}

// Marketable returns limit on the increment of At, for an order that is meant to trade at quote. It
// rounds like Round, unless the order would then miss the quote. quote may be 0.
func (t *Ticks) Marketable(side market.Side, limit, quote, tick market.Price) market.Price {
	reaches := func(price market.Price) bool { return market.Price(side.Sign())*(price-quote) >= 0 }
	rounded := t.Round(side, limit, tick)
	if quote > 0 && reaches(limit) && !reaches(rounded) {
		return t.Round(side.Opposite(), limit, tick)
	}
	return rounded
}

// Stop returns a stop price on the increment of At. It rounds like Round, unless the market, which the
// order would meet at quote, would then have reached the stop. quote may be 0.
//
// A stop within one increment of quote, on the side of the spread, becomes quote. Rounded the other
// way, it would count as reached even if the middle of the spread has not passed it.
func (t *Ticks) Stop(side market.Side, stop, quote, tick market.Price) market.Price {
	waits := func(price market.Price) bool { return market.Price(side.Sign())*(price-quote) > 0 }
	rounded := t.Round(side, stop, tick)
	if quote <= 0 || waits(rounded) {
		return rounded
	}
	if away := t.Round(side.Opposite(), stop, tick); waits(stop) || away == quote {
		return away
	}
	return rounded
}

// MarketableOn is [Ticks.Marketable] for the tick of c alone.
func MarketableOn(c market.Contract, side market.Side, limit, quote market.Price) market.Price {
	var none *Ticks
	return none.Marketable(side, limit, quote, c.Tick)
}
