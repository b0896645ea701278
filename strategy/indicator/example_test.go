package indicator_test

import (
	"fmt"
	"math"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/indicator"
)

const dollar = market.Price(1e9)

func ExampleSMA() {
	var avg indicator.SMA
	for _, p := range []market.Price{10, 11, 15, 13} {
		fmt.Println(avg.Add(p*dollar, 3), avg.Ready())
	}
	// Output:
	// 0 false
	// 0 false
	// 12 true
	// 13 true
}

func ExampleEMA() {
	var avg indicator.EMA
	for _, p := range []market.Price{10, 11, 15, 13} {
		avg.Add(p*dollar, 3)
	}
	fmt.Println(avg.Value())
	// Output: 12.5
}

func ExampleRSI() {
	var rsi indicator.RSI
	for _, p := range []market.Price{10, 13, 12} {
		rsi.Add(p*dollar, 2)
	}
	fmt.Println(rsi.Value())
	// Output: 75
}

func ExampleATR() {
	var atr indicator.ATR
	atr.Add(feeds.Bar{High: 11 * dollar, Low: 9 * dollar, Close: 10 * dollar}, 2)
	atr.Add(feeds.Bar{High: 11 * dollar, Low: 10 * dollar, Close: 11 * dollar}, 2)
	atr.Add(feeds.Bar{High: 15 * dollar, Low: 14 * dollar, Close: 14 * dollar}, 2) // the gap counts
	fmt.Println(atr.Value())
	// Output: 2.5
}

func ExampleMACD() {
	var macd indicator.MACD
	for p := range market.Price(40) {
		macd.Add(p*dollar, 12, 26, 9)
	}
	fmt.Printf("%+v\n", macd.Value())
	// Output: {Line:7 Signal:7 Histogram:0}
}

func ExampleBollinger() {
	var bands indicator.Bollinger
	for _, p := range []market.Price{9, 11, 9, 11} {
		bands.Add(p*dollar, 4, 2)
	}
	fmt.Printf("%+v\n", bands.Value())
	// Output: {Lower:8 Middle:10 Upper:12}
}

func ExampleVWAP() {
	var vwap indicator.VWAP
	vwap.Add(10*dollar, 300*market.Unit)
	vwap.Add(12*dollar, 100*market.Unit)
	fmt.Println(vwap.Value())
	// Output: 10.5
}

func ExampleDeviation() {
	var spread indicator.Deviation
	for _, closes := range [][2]market.Price{{20, 10}, {21, 10}, {20, 11}, {26, 10}} {
		spread.Add(math.Log((closes[0]*dollar).Float()/(closes[1]*dollar).Float()), 4)
	}
	fmt.Printf("%.2f\n", spread.Score())
	// Output: 1.59
}

func ExampleSupertrend() {
	var trend indicator.Supertrend
	for _, p := range []market.Price{10, 10, 14, 15, 14, 10} {
		v := trend.Add(feeds.Bar{High: (p + 1) * dollar, Low: (p - 1) * dollar, Close: p * dollar}, 2, 1)
		fmt.Println(v.Line, v.Up)
	}
	// Output:
	// 0 false
	// 12 false
	// 10.5 true
	// 12.25 true
	// 12.25 true
	// 13.6875 false
}
