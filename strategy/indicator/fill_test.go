package indicator_test

import (
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/lookback"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/indicator"
)

func TestFillCountsInputsUntilReady(t *testing.T) {
	var x struct {
		sma        indicator.SMA
		bollinger  indicator.Bollinger
		ema        indicator.EMA
		rsi        indicator.RSI
		atr        indicator.ATR
		macd       indicator.MACD
		highest    indicator.Highest
		lowest     indicator.Lowest
		roc        indicator.ROC
		deviation  indicator.Deviation
		window     indicator.Window[int]
		wma        indicator.WMA
		cci        indicator.CCI
		adx        indicator.ADX
		stochastic indicator.Stochastic
		keltner    [2]indicator.Keltner
		supertrend indicator.Supertrend
	}
	const p = market.Price(100)
	for _, c := range []struct {
		of   interface{ Ready() bool }
		add  func()
		need int
	}{
		{&x.sma, func() { x.sma.Add(p, 5) }, 5},
		{&x.bollinger, func() { x.bollinger.Add(p, 5, 2) }, 5},
		{&x.ema, func() { x.ema.Add(p, 5) }, 5},
		{&x.rsi, func() { x.rsi.Add(p, 5) }, 6},
		{&x.atr, func() { x.atr.Add(feeds.Bar{}, 5) }, 6},
		{&x.macd, func() { x.macd.Add(p, 3, 5, 4) }, 8},
		{&x.highest, func() { x.highest.Add(p, 5) }, 5},
		{&x.lowest, func() { x.lowest.Add(p, 5) }, 5},
		{&x.roc, func() { x.roc.Add(p, 5) }, 6},
		{&x.deviation, func() { x.deviation.Add(1, 5) }, 5},
		{&x.window, func() { x.window.Add(1, 5) }, 5},
		{&x.wma, func() { x.wma.Add(p, 5) }, 5},
		{&x.cci, func() { x.cci.Add(feeds.Bar{}, 5) }, 5},
		{&x.adx, func() { x.adx.Add(feeds.Bar{}, 5) }, 10},
		{&x.stochastic, func() { x.stochastic.Add(feeds.Bar{}, 5, 3, 4) }, 10},
		{&x.keltner[0], func() { x.keltner[0].Add(feeds.Bar{}, 5, 2, 2) }, 5},
		{&x.keltner[1], func() { x.keltner[1].Add(feeds.Bar{}, 2, 5, 2) }, 6},
		{&x.supertrend, func() { x.supertrend.Add(feeds.Bar{}, 5, 3) }, 5},
	} {
		if got := lookback.Of(c.of); got != (lookback.Fill{}) {
			t.Errorf("unused %T has the fill %+v", c.of, got)
		}
		c.add()
		for n := 2; n <= c.need+2; n++ {
			c.add()
			got := lookback.Of(c.of)
			if got.Have != min(n, c.need) || got.Need != c.need || c.of.Ready() != (n >= c.need) {
				t.Errorf("%T after %d inputs: fill %+v, ready %t; want it to need %d", c.of, n, got, c.of.Ready(), c.need)
			}
		}
	}
}
