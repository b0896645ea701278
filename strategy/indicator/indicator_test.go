package indicator_test

import (
	"encoding/csv"
	"math"
	"math/big"
	"math/rand/v2"
	"os"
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
}

func (a *all) add(b feeds.Bar) {
	a.sma.Add(b.Close, 10)
	a.ema.Add(b.Close, 10)
	a.rsi.Add(b.Close, 14)
	a.atr.Add(b, 14)
	a.macd.Add(b.Close, 12, 26, 9)
	a.bands.Add(b.Close, 20, 2)
	a.vwap.AddBar(b)
}

type output struct {
	ready bool
	value float64
}

func (a *all) outputs() map[string]output {
	of := func(ready bool, p market.Price) output { return output{ready, float64(p) / 1e9} }
	m, b := a.macd.Value(), a.bands.Value()
	return map[string]output{
		"sma": of(a.sma.Ready(), a.sma.Value()), "ema": of(a.ema.Ready(), a.ema.Value()), "rsi": {a.rsi.Ready(), a.rsi.Value()},
		"atr": of(a.atr.Ready(), a.atr.Value()), "vwap": of(a.vwap.Ready(), a.vwap.Value()),
		"macd": of(a.macd.Ready(), m.Line), "signal": of(a.macd.Ready(), m.Signal), "histogram": of(a.macd.Ready(), m.Histogram),
		"upper": of(a.bands.Ready(), b.Upper), "middle": of(a.bands.Ready(), b.Middle), "lower": of(a.bands.Ready(), b.Lower),
	}
}

func TestIndicatorsAgreeWithTALib(t *testing.T) {
	f, err := os.Open("testdata/talib.csv")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	rows, err := csv.NewReader(f).ReadAll()
	if err != nil || len(rows) < 100 {
		t.Fatalf("read %d rows: %v", len(rows), err)
	}
	var a all
	for n, row := range rows[1:] {
		x := make([]float64, len(row)) // 0 for an empty field
		for i, text := range row {
			if x[i], err = strconv.ParseFloat(text, 64); err != nil && text != "" {
				t.Fatal(err)
			}
		}
		price := func(f float64) market.Price { return market.Price(math.Round(f * 1e9)) }
		a.add(feeds.Bar{High: price(x[0]), Low: price(x[1]), Close: price(x[2]), Volume: market.Qty(x[3]) * market.Unit})
		got := a.outputs()
		for i := 4; i < len(row); i++ {
			if o := got[rows[0][i]]; o.ready != (row[i] != "") || math.Abs(o.value-x[i]) > 2e-9 {
				t.Errorf("bar %d: %s is %+v, want %q", n, rows[0][i], o, row[i])
			}
		}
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
	for n := range market.Price(100) {
		a.add(feeds.Bar{High: top, Low: -top, Close: top * (n%2*2 - 1)})
	}
	if b := a.bands.Value(); a.atr.Value() != top || b != (indicator.Bands{Lower: -top, Upper: top}) {
		t.Errorf("alternating prices give %+v", a.outputs())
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
