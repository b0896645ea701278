package performance

import "github.com/failshut/failshut/market"

// Draw sets the candles that an instrument's chart shows in place of the marks of their time. They
// must be in order, and need no positions. Call it before the first mark.
func (t *Tracker) Draw(instrument int, candles []Candle) {
	if c := t.holdings[instrument].chart; c != nil && len(candles) > 0 {
		c.given = &givenCandles{from: candles[0].Start, to: candles[len(candles)-1].End, pending: candles}
	}
}

// givenCandles adds the candles of Draw to a chart as time passes, each with the positions of its time.
type givenCandles struct {
	from, to market.Timestamp
	pending  []Candle
	position market.Qty // since the last call
	held     Candle     // only Long and Short: the earlier positions during the first pending candle
}

// drawUntil adds the candles that have ended by a time, from which on the position is held.
func (g *givenCandles) drawUntil(c *priceChart, at market.Timestamp, position market.Qty) {
	for ; len(g.pending) > 0 && g.pending[0].Start < at; g.pending = g.pending[1:] {
		g.held.Long = max(g.held.Long, g.position)
		g.held.Short = min(g.held.Short, g.position)
		k := g.pending[0]
		if k.End > at {
			break
		}
		k.Long = g.held.Long
		k.Short = g.held.Short
		c.add(k)
		g.held = Candle{}
	}
	g.position = position
}

// drawAround adds the candle of a mark, unless the given ones cover its end.
func (g *givenCandles) drawAround(c *priceChart, k Candle, position market.Qty) {
	g.drawUntil(c, k.End, position)
	if g.from < k.End && k.End <= g.to {
		return
	}
	if k.End > g.to && k.Start < g.to { // its open is older than the last given candle
		k = Candle{Start: g.to, End: k.End, Open: k.Close, High: k.Close, Low: k.Close, Close: k.Close, Long: k.Long, Short: k.Short}
	}
	c.add(k)
}
