package indicator_test

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/indicator"
)

// eachKind returns one new indicator of each kind.
func eachKind() []any {
	return []any{
		new(indicator.SMA), new(indicator.EMA), new(indicator.RSI), new(indicator.ATR), new(indicator.MACD),
		new(indicator.Bollinger), new(indicator.VWAP), new(indicator.Window[market.Price]), new(indicator.Highest),
		new(indicator.Lowest), new(indicator.ROC), new(indicator.Deviation), new(indicator.WMA), new(indicator.OBV),
		new(indicator.CCI), new(indicator.ADX), new(indicator.Stochastic), new(indicator.Keltner), new(indicator.Supertrend),
	}
}

// advance adds b to an indicator and returns its results.
func advance(v any, b feeds.Bar, n int) string {
	switch v := v.(type) {
	case *indicator.SMA:
		return fmt.Sprint(v.Value(), v.Add(b.Close, n), v.Ready())
	case *indicator.EMA:
		return fmt.Sprint(v.Value(), v.Add(b.Close, n), v.Ready())
	case *indicator.RSI:
		return fmt.Sprint(v.Value(), v.Add(b.Close, n), v.Ready())
	case *indicator.ATR:
		return fmt.Sprint(v.Value(), v.Add(b, n), v.Ready())
	case *indicator.MACD:
		return fmt.Sprint(v.Value(), v.Add(b.Close, n, 2*n, 3), v.Ready())
	case *indicator.Bollinger:
		return fmt.Sprint(v.Value(), v.Add(b.Close, n, 1.7), v.Ready())
	case *indicator.Window[market.Price]:
		v.Add(b.Close, n)
		return fmt.Sprint(v.Values(), v.Ready())
	case *indicator.Highest:
		return fmt.Sprint(v.Value(), v.Add(b.Close, n), v.Ready())
	case *indicator.Lowest:
		return fmt.Sprint(v.Value(), v.Add(b.Close, n), v.Ready())
	case *indicator.ROC:
		return fmt.Sprint(v.Value(), v.Add(b.Close, n), v.Ready())
	case *indicator.Deviation:
		return fmt.Sprint(v.Value(), v.Add(b.Close.Float(), n), v.Mean(), v.Ready())
	case *indicator.WMA:
		return fmt.Sprint(v.Value(), v.Add(b.Close, n), v.Ready())
	case *indicator.OBV:
		return fmt.Sprint(v.Value(), v.Add(b), v.Ready())
	case *indicator.CCI:
		return fmt.Sprint(v.Value(), v.Add(b, n), v.Ready())
	case *indicator.ADX:
		return fmt.Sprint(v.Value(), v.Add(b, n), v.Ready())
	case *indicator.Stochastic:
		return fmt.Sprint(v.Value(), v.Add(b, n, 3, 2), v.Ready())
	case *indicator.Keltner:
		return fmt.Sprint(v.Value(), v.Add(b, n, 3, 1.7), v.Ready())
	case *indicator.Supertrend:
		return fmt.Sprint(v.Value(), v.Add(b, n, 0.3), v.Ready())
	default:
		vwap := v.(*indicator.VWAP)
		return fmt.Sprint(vwap.Value(), vwap.AddBar(b), vwap.Ready())
	}
}

func marshal(t testing.TB, v any) []byte {
	t.Helper()
	data, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// One indicator is saved and restored before every bar, and another never.
func TestRestoredIndicatorContinuesIdentically(t *testing.T) {
	for kind := range eachKind() {
		for _, scale := range []int64{100e9, math.MaxInt64} {
			r := rand.New(rand.NewPCG(1, 2))
			price := func() market.Price { return market.Price(r.Int64N(scale) - r.Int64N(scale)) }
			running, restored := eachKind()[kind], eachKind()[kind]
			for i := range 120 {
				data := marshal(t, restored)
				restored = eachKind()[kind]
				if err := json.Unmarshal(data, restored); err != nil {
					t.Fatalf("%s: %v", data, err)
				}
				b, n := feeds.Bar{High: price(), Low: price(), Close: price(), Volume: market.Qty(r.Int64N(scale))}, []int{7, 1, 4}[i/40]
				if got, want := advance(restored, b, n), advance(running, b, n); got != want {
					t.Fatalf("%T, bar %d: got %s, want %s", running, i, got, want)
				}
			}
		}
	}
}

const (
	zeroSum    = `"0000000000000000000000000000000000000000000000000000000000000000"`
	sixSum     = `"0000000000000000000000000000000000000000000000000000000000000006"`
	twoPrices  = `{"period":3,"values":["1","2.5"]}`
	noAverage  = `{"period":0,"seen":0,"value":0}`
	oneAverage = `{"period":2,"seen":1,"value":5}`
	noPrices   = `{"period":0,"prices":[]}`
	twoRanges  = `"high":{"highest_of":` + twoPrices + `},"low":{"lowest_of":` + twoPrices + `}`
	lastBar    = `"high":"3","low":"1","last":"2"`
	oneKeltner = `"middle":{"average":` + oneAverage + `},"range":{"range":` + noAverage + `,"last":"1","started":true}`
)

// storedStates has a state of each kind, in the order of eachKind. Snapshots hold these forms.
var storedStates = []string{
	`{"period":3,"prices":["1","2.5"]}`,
	`{"average":` + oneAverage + `}`,
	`{"gain":` + oneAverage + `,"loss":` + oneAverage + `,"last":"1","started":true}`,
	`{"range":` + oneAverage + `,"last":"1","started":true}`,
	`{"periods":[1,2,3],"fast":` + noAverage + `,"slow":` + oneAverage + `,"signal":` + noAverage + `}`,
	`{"mean":{"period":3,"prices":["1"]},"width":2}`,
	`{"value":` + sixSum + `,"volume":` + sixSum + `}`,
	twoPrices,
	`{"highest_of":` + twoPrices + `}`,
	`{"lowest_of":` + twoPrices + `}`,
	`{"change_of":` + twoPrices + `}`,
	`{"period":2,"values":["0.5","NaN"],"newer":1}`,
	`{"weighted":{"period":3,"prices":["1","2.5"]}}`,
	`{"balance":-2.5,"last":"1","started":true}`,
	`{"tripled_typical":{"period":3,"values":[3000000000,7]}}`,
	`{"up":` + oneAverage + `,"down":` + oneAverage + `,"range":` + oneAverage + `,"index":` + noAverage + `,` + lastBar + `}`,
	`{"periods":[3,2,2],` + twoRanges + `,"k":` + noPrices + `,"d":` + noPrices + `}`,
	`{"periods":[2,3],` + oneKeltner + `,"width":2}`,
	`{"range":{"period":1,"seen":1,"value":5},"lower":"1","upper":"3","last":"2","up":true}`,
}

func TestRestoreRejectsBadState(t *testing.T) {
	bad := []string{
		`null`, `{}`, `[]`, `7`,
		`{"period":3}`, `{"period":3,"prices":null}`, `{"period":3,"prices":[]}`, `{"period":3,"prices":[null]}`,
		`{"period":1,"prices":["1","2"]}`, `{"period":-1,"prices":["1"]}`, `{"period":3,"prices":["1"],"more":1}`,
		`{"average":{}}`, `{"average":{"period":2,"seen":3,"value":5}}`, `{"average":{"period":2,"seen":2,"value":1e308}}`,
		`{"gain":` + oneAverage + `,"loss":` + noAverage + `,"last":"1","started":true}`,
		`{"range":` + oneAverage + `,"last":"1","started":false}`,
		`{"periods":[1,2],"fast":` + noAverage + `,"slow":` + oneAverage + `,"signal":` + noAverage + `}`,
		`{"periods":[2,2,3],"fast":` + noAverage + `,"slow":` + oneAverage + `,"signal":` + noAverage + `}`,
		`{"mean":{"period":3,"prices":["1"]},"width":-2}`,
		`{"period":1,"values":["1","2"]}`, `{"period":2,"values":[null]}`, `{"change_of":{"period":1,"values":["1"]}}`,
		`{"period":2,"values":["1"],"newer":1}`, `{"period":2,"values":["1","2"],"newer":2}`, `{"period":2,"values":["x"],"newer":0}`,
		`{"value":` + sixSum + `,"volume":` + zeroSum + `}`, `{"value":"06","volume":"06"}`,
		`{"balance":1,"last":"1","started":false}`,
		`{"tripled_typical":{"period":3,"values":[1e308]}}`, `{"tripled_typical":{"period":3,"values":[0.5]}}`,
		`{"up":` + noAverage + `,"down":` + oneAverage + `,"range":` + oneAverage + `,"index":` + noAverage + `,` + lastBar + `}`,
		`{"up":` + oneAverage + `,"down":` + oneAverage + `,"range":` + oneAverage + `,"index":` + oneAverage + `,` + lastBar + `}`,
		`{"periods":[3,2],` + twoRanges + `,"k":` + noPrices + `,"d":` + noPrices + `}`,
		`{"periods":[4,2,2],` + twoRanges + `,"k":` + noPrices + `,"d":` + noPrices + `}`,
		`{"periods":[3,2,2],` + twoRanges + `,"k":{"period":2,"prices":["1"]},"d":` + noPrices + `}`,
		`{"periods":[2],` + oneKeltner + `,"width":2}`, `{"periods":[3,3],` + oneKeltner + `,"width":2}`,
		`{"periods":[2,3],` + oneKeltner + `,"width":-2}`,
		`{"range":` + oneAverage + `,"lower":"1","upper":"3","last":"2","up":true}`,
	}
	for kind, v := range eachKind() {
		if err := json.Unmarshal([]byte(storedStates[kind]), v); err != nil {
			t.Fatal(err)
		}
		for _, text := range append(bad, storedStates...) {
			if err := json.Unmarshal([]byte(text), v); err == nil && text != storedStates[kind] {
				t.Errorf("%T accepts %s", v, text)
			}
			if got := string(marshal(t, v)); got != storedStates[kind] {
				t.Fatalf("%T is %s after %s, want it unchanged", v, got, text)
			}
		}
	}
}

func FuzzRestore(f *testing.F) {
	for _, text := range storedStates {
		f.Add([]byte(text), 2)
	}
	f.Fuzz(func(t *testing.T, data []byte, n int) {
		for kind, v := range eachKind() {
			if json.Unmarshal(data, v) != nil {
				continue
			}
			again, b := eachKind()[kind], feeds.Bar{High: 3, Low: 1, Close: 2, Volume: 1}
			if err := json.Unmarshal(marshal(t, v), again); err != nil {
				t.Fatal(err)
			}
			if got, want := advance(again, b, n), advance(v, b, n); got != want {
				t.Errorf("%T gives %s after another restore, want %s", v, got, want)
			}
		}
	})
}
