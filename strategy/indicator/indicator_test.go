package indicator_test

import (
	"math"
	"math/big"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/indicator"
)

// all holds one of each indicator, with the parameters of testdata/generate.py.
type all struct {
	sma   indicator.SMA
	ema   indicator.EMA
	rsi   indicator.RSI
	atr   indicator.ATR
	macd  indicator.MACD
	bands indicator.Bollinger
	vwap  indicator.VWAP

	wma        indicator.WMA
	obv        indicator.OBV
	cci        indicator.CCI
	adx        indicator.ADX
	stochastic indicator.Stochastic
	keltner    indicator.Keltner
	supertrend indicator.Supertrend
}

func (a *all) add(b feeds.Bar) {
	a.sma.Add(b.Close, 10)
	a.ema.Add(b.Close, 10)
	a.rsi.Add(b.Close, 14)
	a.atr.Add(b, 14)
	a.macd.Add(b.Close, 12, 26, 9)
	a.bands.Add(b.Close, 20, 2)
	a.vwap.AddBar(b)
	a.wma.Add(b.Close, 10)
	a.obv.Add(b)
	a.cci.Add(b, 20)
	a.adx.Add(b, 14)
	a.stochastic.Add(b, 14, 3, 4)
	a.keltner.Add(b, 20, 10, 2)
	a.supertrend.Add(b, 10, 3)
}

type output struct {
	ready bool
	value float64
}

func (a *all) outputs() map[string]output {
	of := func(ready bool, p market.Price) output { return output{ready, float64(p) / 1e9} }
	m, b := a.macd.Value(), a.bands.Value()
	d, s, k := a.adx.Value(), a.stochastic.Value(), a.keltner.Value()
	return map[string]output{
		"sma": of(a.sma.Ready(), a.sma.Value()), "ema": of(a.ema.Ready(), a.ema.Value()), "rsi": {a.rsi.Ready(), a.rsi.Value()},
		"atr": of(a.atr.Ready(), a.atr.Value()), "vwap": of(a.vwap.Ready(), a.vwap.Value()),
		"macd": of(a.macd.Ready(), m.Line), "signal": of(a.macd.Ready(), m.Signal), "histogram": of(a.macd.Ready(), m.Histogram),
		"upper": of(a.bands.Ready(), b.Upper), "middle": of(a.bands.Ready(), b.Middle), "lower": of(a.bands.Ready(), b.Lower),
		"wma": of(a.wma.Ready(), a.wma.Value()), "obv": {a.obv.Ready(), a.obv.Value()}, "cci": {a.cci.Ready(), a.cci.Value()},
		"adx": {a.adx.Ready(), d.ADX}, "plus_di": {a.adx.Ready(), d.PlusDI}, "minus_di": {a.adx.Ready(), d.MinusDI},
		"k": {a.stochastic.Ready(), s.K}, "d": {a.stochastic.Ready(), s.D},
		"keltner_upper": of(a.keltner.Ready(), k.Upper), "keltner_middle": of(a.keltner.Ready(), k.Middle),
		"keltner_lower": of(a.keltner.Ready(), k.Lower),
	}
}

func TestSMAComparesExactly(t *testing.T) {
	for _, c := range []struct {
		prices []market.Price
		want   int
	}{
		{[]market.Price{1, 1}, 0},    // the slow average is not ready
		{[]market.Price{2, 1, 3}, 0}, // 4/2 and 6/3
		{[]market.Price{1, 2, 2}, 1}, // 2 and 1.67 round to the same Price
		{[]market.Price{-1, -2, -2}, -1},
		{[]market.Price{math.MaxInt64, math.MaxInt64, math.MaxInt64 - 1}, -1},
	} {
		var fast, slow indicator.SMA
		for _, p := range c.prices {
			fast.Add(p, 2)
			slow.Add(p, 3)
		}
		if got := fast.Compare(&slow); got != c.want {
			t.Errorf("%d: Compare is %d, want %d", c.prices, got, c.want)
		}
	}
}

func TestSumsAgreeWithBigNumbersOverTheWholeRangeOfPrices(t *testing.T) {
	const n = 7
	r := rand.New(rand.NewPCG(1, 0))
	var bands indicator.Bollinger
	var prices []int64
	for len(prices) < 500 {
		p := int64(r.Uint64()) >> (len(prices) / 10)
		prices = append(prices, p)
		got := bands.Add(market.Price(p), n, 0.25)
		if len(prices) < n {
			continue
		}
		mean, variance := new(big.Rat), new(big.Rat)
		for _, p := range prices[len(prices)-n:] {
			mean.Add(mean, big.NewRat(p, n))
		}
		for _, p := range prices[len(prices)-n:] {
			d := new(big.Rat).Sub(big.NewRat(p, 1), mean)
			variance.Add(variance, d.Mul(d, d))
		}
		v, _ := variance.Float64()
		offset := 0.25 * math.Sqrt(v/n)
		if want := mean.FloatString(0); strconv.FormatInt(int64(got.Middle), 10) != want {
			t.Fatalf("price %d: the average is %d, want %s", len(prices), got.Middle, want)
		}
		if up := got.Upper - got.Middle; math.Abs(float64(up)-offset) > 0.5+offset*1e-14 || got.Middle-got.Lower != up {
			t.Fatalf("price %d: bands are %+v, want %g from the middle", len(prices), got, offset)
		}
	}
}

func TestExtremePricesDoNotWrapAround(t *testing.T) {
	const top = market.Price(math.MaxInt64)
	var a all
	for range 100 {
		a.add(feeds.Bar{High: top, Low: top, Close: top, Volume: feeds.SaturatedQty})
	}
	if b := a.bands.Value(); a.sma.Value() != top || a.ema.Value() != top || a.vwap.Value() != top || b.Lower != top || b.Upper != top {
		t.Errorf("constant prices give %+v", a.outputs())
	}
	if a.rsi.Value() != 50 || a.atr.Value() != 0 || a.macd.Value() != (indicator.MACDValue{}) {
		t.Errorf("constant prices give %+v", a.outputs())
	}
	if a.wma.Value() != top || a.keltner.Value() != (indicator.Bands{Lower: top, Middle: top, Upper: top}) ||
		a.supertrend.Value() != (indicator.SupertrendValue{Line: top}) || a.obv.Value() != feeds.SaturatedQty.Float() {
		t.Errorf("constant prices give %+v and %+v", a.outputs(), a.supertrend.Value())
	}
	if a.cci.Value() != 0 || a.adx.Value() != (indicator.ADXValue{}) || a.stochastic.Value() != (indicator.StochasticValue{K: 50, D: 50}) {
		t.Errorf("constant prices give %+v", a.outputs())
	}
	for n := range market.Price(100) {
		a.add(feeds.Bar{High: top, Low: -top, Close: top * (n%2*2 - 1)})
	}
	if b := a.bands.Value(); a.atr.Value() != top || b != (indicator.Bands{Lower: -top, Upper: top}) {
		t.Errorf("alternating prices give %+v", a.outputs())
	}
	// The weights 10, 8, … 2 are those of top, and 9, 7, … 1 those of −top.
	if a.wma.Value() != top/11+1 || a.keltner.Value().Upper != top || a.stochastic.Value().D != 50 || math.Abs(a.cci.Value()-200.0/3) > 1e-9 {
		t.Errorf("alternating prices give %+v", a.outputs())
	}
}

func TestFlatBarsKeepTheTrend(t *testing.T) {
	var a all
	for n := range market.Price(200) {
		p := (100 + min(n, 50)) * market.Price(market.Unit)
		a.add(feeds.Bar{High: p, Low: p, Close: p})
	}
	if v := a.adx.Value(); v != (indicator.ADXValue{ADX: 100, PlusDI: 100}) || !a.supertrend.Value().Up {
		t.Errorf("flat bars after a rise give %+v and %+v", v, a.supertrend.Value())
	}
}

func TestIndicatorEqualsANewOneAfterAChangeOfPeriod(t *testing.T) {
	for _, kind := range []func() any{
		func() any { return new(indicator.WMA) }, func() any { return new(indicator.CCI) },
		func() any { return new(indicator.ADX) }, func() any { return new(indicator.Stochastic) },
		func() any { return new(indicator.Keltner) }, func() any { return new(indicator.Supertrend) },
	} {
		r := rand.New(rand.NewPCG(3, 4))
		bar := func() feeds.Bar {
			p := market.Price(r.Int64N(100e9))
			return feeds.Bar{High: p + 1e9, Low: p - 2e9, Close: p}
		}
		changed := kind()
		for _, n := range []int{5, 3, 0, math.MaxInt} {
			fresh := kind()
			for i := range 20 {
				b := bar()
				advance(changed, b, n)
				advance(fresh, b, max(n, 1))
				if got, want := marshal(t, changed), marshal(t, fresh); string(got) != string(want) {
					t.Fatalf("period %d, bar %d: %T is %s, want %s", n, i, changed, got, want)
				}
			}
		}
	}
}

func TestChangeOfPeriodRestarts(t *testing.T) {
	var bands indicator.Bollinger
	var ema indicator.EMA
	for _, p := range []market.Price{900, 100, 500} {
		bands.Add(p, 3, 1)
		ema.Add(p, 3)
	}
	if bands.Add(10, 2, 1) != (indicator.Bands{}) || ema.Add(10, 2) != 0 {
		t.Error("there is a value after one price of the new period")
	}
	if b, e := bands.Add(30, 2, 1), ema.Add(30, 2); b != (indicator.Bands{Lower: 10, Middle: 20, Upper: 30}) || e != 20 {
		t.Errorf("bands are %d and the EMA is %d, want 10, 20, 30 and 20", b, e)
	}
	if b := bands.Add(7, -1, math.NaN()); b != (indicator.Bands{Lower: 7, Middle: 7, Upper: 7}) {
		t.Errorf("invalid parameters give %d, want the last price", b)
	}
}

func TestAddDoesNotAllocateOnceReady(t *testing.T) {
	var a all
	round := func() {
		for p := range market.Price(50) {
			a.add(feeds.Bar{High: p + 1, Low: p, Close: p, Volume: 1})
		}
	}
	if n := testing.AllocsPerRun(5, round); n != 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}

func BenchmarkAllIndicators(b *testing.B) {
	var a all
	for p := market.Price(1e11); b.Loop(); p += 7 {
		a.add(feeds.Bar{High: p + 1, Low: p, Close: p, Volume: 1})
	}
}

func BenchmarkCCI(b *testing.B) {
	for _, n := range []int{20, 200, 2000} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			var cci indicator.CCI
			for p := market.Price(1e11); b.Loop(); p += 7 {
				cci.Add(feeds.Bar{High: p + 1, Low: p, Close: p}, n)
			}
		})
	}
}
