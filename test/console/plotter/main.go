// Command plotter is a node for the console's tests. Its strategy plots values and trades with stops.
package main

import (
	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

const (
	holdBars  = 8
	stopTicks = 12
)

// plotter holds a bracket for a few bars at a time.
type plotter struct {
	fast, slow float64
	bars       int
}

// OnBar plots two averages and their distance, and trades.
func (s *plotter) OnBar(c *strategy.Context, b feeds.Bar) error {
	price := b.Close.Float()
	if s.bars == 0 {
		s.fast = price
		s.slow = price
	}
	s.bars++
	s.fast += (price - s.fast) / 3
	s.slow += (price - s.slow) / 10
	c.Plot("average/fast", s.fast)
	c.Plot("average/slow", s.slow)
	c.Plot("<b>distance", s.fast-s.slow) // the page must show the markup as text

	i := b.Instrument
	distance := stopTicks * c.Contract(i).Tick
	switch held := c.Position(i).Qty; {
	case s.bars%holdBars == 0 && held != 0:
		c.Target(i, 0)
	case s.bars%holdBars == 2 && held == 0:
		c.Buy(i, 10*market.Unit, strategy.StopLoss(b.Close-distance), strategy.TakeProfit(b.Close+distance))
	}
	return nil
}

func main() {
	failshut.Main(failshut.Strategy("plotter", func() *plotter { return &plotter{} }))
}
