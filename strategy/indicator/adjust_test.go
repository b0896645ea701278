package indicator_test

import (
	"math"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/indicator"
)

// everyIndicator holds one indicator of each kind.
type everyIndicator struct {
	sma        indicator.SMA
	ema        indicator.EMA
	bands      indicator.Bollinger
	atr        indicator.ATR
	macd       indicator.MACD
	rsi        indicator.RSI
	vwap       indicator.VWAP
	roc        indicator.ROC
	high       indicator.Highest
	low        indicator.Lowest
	deviation  indicator.Deviation
	wma        indicator.WMA
	obv        indicator.OBV
	cci        indicator.CCI
	adx        indicator.ADX
	stochastic indicator.Stochastic
	keltner    indicator.Keltner
	supertrend indicator.Supertrend
}

func (x *everyIndicator) add(p market.Price, volume market.Qty) []float64 {
	b := feeds.Bar{Open: p, High: p + p/50, Low: p - p/50, Close: p, Volume: volume}
	adx, stochastic := x.adx.Add(b, 3), x.stochastic.Add(b, 4, 2, 2)
	return []float64{
		x.sma.Add(p, 4).Float(), x.ema.Add(p, 4).Float(), x.bands.Add(p, 4, 2).Upper.Float(), x.atr.Add(b, 4).Float(),
		x.macd.Add(p, 2, 4, 2).Histogram.Float(), x.rsi.Add(p, 4), x.vwap.AddBar(b).Float(), x.roc.Add(p, 4),
		x.high.Add(p, 4).Float(), x.low.Add(p, 4).Float(), x.deviation.Add(p.Float(), 4),
		x.wma.Add(p, 4).Float(), x.obv.Add(b), x.cci.Add(b, 4), adx.ADX, adx.PlusDI, adx.MinusDI, stochastic.K, stochastic.D,
		x.keltner.Add(b, 4, 3, 2).Upper.Float(), x.supertrend.Add(b, 4, 1).Line.Float(),
	}
}

func TestAdjustEqualsAdjustedInput(t *testing.T) {
	action := market.CorporateAction{NewShares: 4, OldShares: 1, Dividend: 2e9, Close: 100e9}
	var raw, adjusted everyIndicator
	for _, p := range []market.Price{90e9, 95e9, 93e9, 99e9, 104e9, 97e9, 100e9} {
		raw.add(p, 10*market.Unit)
		adjusted.add(p*98/400, 40*market.Unit)
	}
	for _, x := range []interface{ Adjust(market.CorporateAction) }{
		&raw.sma, &raw.ema, &raw.bands, &raw.atr, &raw.macd, &raw.rsi, &raw.vwap, &raw.roc, &raw.high, &raw.low,
		&raw.wma, &raw.obv, &raw.cci, &raw.adx, &raw.stochastic, &raw.keltner, &raw.supertrend,
	} {
		x.Adjust(action)
	}
	raw.deviation.Convert(func(x float64) float64 { return x * 98 / 400 })
	for _, p := range []market.Price{25e9, 22e9, 27e9} { // which reverse the Supertrend twice
		got, want := raw.add(p, 40*market.Unit), adjusted.add(p, 40*market.Unit)
		for n := range want {
			if math.Abs(got[n]-want[n]) > 1e-7 || want[n] == 0 {
				t.Errorf("at %s, indicator %d is %v, want %v", p, n, got[n], want[n])
			}
		}
	}
}
