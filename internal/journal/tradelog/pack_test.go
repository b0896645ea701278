package tradelog_test

import (
	"reflect"
	"testing"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/market"
)

// everyField returns a History in which no field is zero.
func everyField() *tradelog.History {
	i := market.MustListed("SIM", "ACME")
	k := tradelog.Key{Account: "A1", Strategy: "s", Instrument: i}
	n := func(units uint64) market.Notional { return market.NotionalFromWords(-1, units) }
	p := []tradelog.Position{{k, market.Opened(3, 4), n(5), 6}}
	return &tradelog.History{
		From: 1, To: 2, Contracts: map[market.Instrument]tradelog.Contract{i: {"USD", 7, 8}}, Opening: p, Closing: p,
		Fills: []tradelog.Fill{
			{k, 9, "o", "e", -10, 11, n(12), tradelog.Inferred, true, "stop", 13, 14, 15, &tradelog.AssetFee{n(35), "BNB"}},
		},
		Splits:      []tradelog.Split{{k, 16, 17, 18, 19, 1}},
		Marks:       []tradelog.Mark{{20, i, 21, 22}},
		Days:        []tradelog.Day{{23, "A1", "s", "USD", n(24), n(25), n(26), n(27), true}},
		Lapses:      []tradelog.Lapse{{k, 28, market.Sell, 29, "why", 30}},
		Outages:     []tradelog.Outage{{"A1", 31, 32, "CLOSED", "TRIPPED"}},
		Gaps:        []tradelog.Gap{{"A1", 33, 34, "lost"}},
		Unreachable: []string{"n2"},
		Candles:     []tradelog.Candles{{i, []tradelog.Candle{{36, 37, 38, 39, 40, 41}}}},
		PriceTimes:  []tradelog.PriceTime{{i, 42, 43}},
	}
}

func TestUnpackRestoresEveryFieldAndSkipsLaterOnes(t *testing.T) {
	want := everyField()
	packed := want.Pack()
	if got, err := tradelog.Unpack(append(packed, 1, 2, 3)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	old, older := everyField(), everyField()
	old.PriceTimes = nil
	older.PriceTimes = nil
	older.Fills[0].AssetFee = nil
	older.Candles = nil
	// An older release has neither the empty lists nor the fill's flag.
	bySize := map[int]*tradelog.History{len(old.Pack()) - 1: old, len(older.Pack()) - 3: older}
	for n := range packed {
		got, err := tradelog.Unpack(packed[:n])
		if (err == nil) != (bySize[n] != nil) || err == nil && !reflect.DeepEqual(got, bySize[n]) {
			t.Errorf("the first %d of %d bytes give %+v, %v", n, len(packed), got, err)
		}
	}
}

func FuzzUnpack(f *testing.F) {
	f.Add(everyField().Pack())
	f.Fuzz(func(t *testing.T, b []byte) {
		h, err := tradelog.Unpack(b)
		if err != nil {
			return
		}
		if again, err := tradelog.Unpack(h.Pack()); err != nil || !reflect.DeepEqual(again, h) {
			t.Errorf("packed again: %+v, %v; want %+v", again, err, h)
		}
	})
}
