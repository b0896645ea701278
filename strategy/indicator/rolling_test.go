package indicator_test

import (
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/indicator"
)

func TestRollingIndicatorsAgreeWithTheirDefinitions(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var (
		window  indicator.Window[market.Price]
		highest indicator.Highest
		lowest  indicator.Lowest
		roc     indicator.ROC
	)
	for _, n := range []int{5, 1, 2, 9} { // a change of period restarts them
		var prices []market.Price
		var bars []feeds.Bar
		for range 60 {
			p := market.Price(r.IntN(21)-10) * dollar
			prices, bars = append(prices, p), append(bars, feeds.Bar{High: p, Low: p})
			last := prices[max(0, len(prices)-n):]
			var high, low market.Price
			if len(last) == n {
				high, low = slices.Max(last), slices.Min(last)
			}
			var change float64
			if len(prices) > n && prices[len(prices)-1-n] != 0 {
				change = (p.Float()/prices[len(prices)-1-n].Float() - 1) * 100
			}
			window.Add(p, n)
			if !slices.Equal(window.Values(), last) || window.Ago(0) != p || window.Ago(window.Len()-1) != last[0] || window.Ago(n) != 0 {
				t.Fatalf("Window(%d) of %v = %v", n, prices, window.Values())
			}
			if highest.Add(p, n) != high || lowest.Add(p, n) != low || highest.Ready() != (len(last) == n) || lowest.Ready() != highest.Ready() {
				t.Fatalf("Highest and Lowest of %v = %s and %s", last, highest.Value(), lowest.Value())
			}
			if got := roc.Add(p, n); math.Abs(got-change) > 1e-9 || roc.Ready() != (len(prices) > n) {
				t.Fatalf("ROC(%d) of %v = %v, want %v", n, prices, got, change)
			}
			if of := bars[len(bars)-len(last):]; indicator.HighestHigh(of) != slices.Max(last) || indicator.LowestLow(of) != slices.Min(last) {
				t.Fatalf("HighestHigh and LowestLow of %v = %s and %s", last, indicator.HighestHigh(of), indicator.LowestLow(of))
			}
		}
	}
}

func TestMeanCloseDoesNotOverflow(t *testing.T) {
	bars := []feeds.Bar{{Close: math.MaxInt64}, {Close: math.MaxInt64 - 3}}
	if got := indicator.MeanClose(bars); got != math.MaxInt64-1 || indicator.MeanClose(nil) != 0 {
		t.Errorf("MeanClose() = %d, want %d", got, int64(math.MaxInt64-1))
	}
}

func TestDeviationOfATextbookSample(t *testing.T) {
	var d indicator.Deviation
	for _, x := range []float64{100, 2, 4, 4, 4, 5, 5, 7, 9} {
		d.Add(x, 8)
	}
	got, want := []float64{d.Mean(), d.Value(), d.Sample(), d.Score()}, []float64{5, 2, math.Sqrt(32.0 / 7), 2}
	if !slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) < 1e-14 }) {
		t.Errorf("mean, deviation, sample deviation and score = %v, want %v", got, want)
	}
}

// exactDeviation returns the population standard deviation from rational sums.
func exactDeviation(values []float64) float64 {
	var sum, squares big.Rat
	for _, v := range values {
		x := new(big.Rat).SetFloat64(v)
		sum.Add(&sum, x)
		squares.Add(&squares, x.Mul(x, x))
	}
	n := big.NewRat(int64(len(values)), 1)
	mean := sum.Quo(&sum, n)
	variance, _ := squares.Sub(squares.Quo(&squares, n), mean.Mul(mean, mean)).Float64()
	return math.Sqrt(variance)
}

func TestDeviationRecoversFromOutliersAndKeepsSmallDifferences(t *testing.T) {
	const n = 7
	r := rand.New(rand.NewPCG(1, 2))
	var d indicator.Deviation
	var values []float64
	for i := range 200 {
		x := 1e8 + r.Float64()
		if outlier, ok := map[int]float64{20: 1e30, 50: math.NaN(), 80: math.Inf(1)}[i]; ok {
			x = outlier
		} else if i > 150 {
			x = 0.1
		}
		values = append(values, x)
		got := d.Add(x, n)
		switch last := values[max(0, len(values)-n):]; {
		case len(last) < n:
		case slices.ContainsFunc(last, func(x float64) bool { return math.IsNaN(x) || math.IsInf(x, 0) }):
			if !math.IsNaN(got) {
				t.Fatalf("deviation of %v = %v, want NaN", last, got)
			}
		case !(math.Abs(got-exactDeviation(last)) <= 1e-6*exactDeviation(last)):
			t.Fatalf("deviation of %v = %v, want %v", last, got, exactDeviation(last))
		}
	}
	if d.Score() != 0 {
		t.Errorf("score among equal values = %v, want 0", d.Score())
	}
}
