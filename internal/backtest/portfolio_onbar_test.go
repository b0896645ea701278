package backtest_test

import (
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// eachBar holds ten shares of a symbol until its bar closes at 103 or more.
type eachBar struct{}

func (*eachBar) OnBar(c *strategy.Context, b feeds.Bar) error {
	if b.Close < 103e9 {
		c.Target(b.Instrument, 10*market.Unit)
	} else {
		c.Target(b.Instrument, 0)
	}
	return nil
}

func TestTargetsFromOnBarWaitOnlyWhereALimitBinds(t *testing.T) {
	for symbols, want := range map[int]map[string]uint64{
		200: {"100": 200, "104": 200},
		300: {"100": 150, "101": 150, "104": 200, "105": 100},
	} {
		s := settings(t, "script", "", strategy.Define("script", func() *eachBar { return &eachBar{} }))
		s = withWideNodeFile(t, s, symbols, "[{use: script}]")
		result, p := run(t, wideBars(t, symbols, 99, 100, 101, 102, 103, 104, 105, 106), s)
		if symbols > 200 { // an exit may try alone at the limit on open orders, and then waits
			wantCounts(t, "refusals", result.Refused, map[string]uint64{"OPEN_ORDERS": 1})
			result.Refused = nil
		}
		wantCounts(t, "fills", fillsByPrice(t, result, p), want)
	}
}
