package history_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/testing/recordings"
	"github.com/failshut/failshut/market"
)

func TestWhichVolumesAreTraded(t *testing.T) {
	for _, tc := range []struct {
		name, text string
		want       bool // of the last bar
	}{
		{"ACME.csv", days(",Volume", "10,500", "10,500"), true},
		{"ACME.csv", days(",Volume", "10,500", "10,0"), true},
		{"ACME.csv", days(",Volume", "10,", "10,500"), true},
		{"BTCUSD.csv", days(",Volume", "10,500", "10,500"), true},
		{"ACME.csv", days(",Volume", "10,500", "10,"), false},
		{"ACME.csv", "Date,Close,Volume\n2024-01-04,10,-\n2024-01-03,10,500\n2024-01-02,10,500\n", false},
		{"ACME.csv", days(",Volume", "10,0", "10,0"), false},
		{"ACME.csv", days("", "10", "10"), false},
		{"US30.csv", days(",tick_volume", "10,500", "10,500"), false},
		{"US30.csv", "2024.01.02,00:00,10,10,10,10,500\n2024.01.03,00:00,10,10,10,10,500\n", false},
		{"EURUSD.csv", days(",Volume", "10,500", "10,500"), false},
		{"x.csv", days(",Volume,Symbol", "10,500,XAU/USD", "10,500,XAU/USD"), false},
		{"x.csv", days(",Volume,Symbol", "10,500,^GSPC", "10,500,^GSPC"), false},
	} {
		s := inspectText(t, tc.name, tc.text, history.Options{})
		if got := s.HasTradedVolume(0, s.End); got != tc.want {
			t.Errorf("%s: got %t for the last bar of\n%s", tc.name, got, tc.text)
		}
	}
}

func TestLongRunOfZeroVolumesWithARangeIsUnrecorded(t *testing.T) {
	for zeros, want := range map[int]bool{19: true, 20: false} {
		text := "Date,Open,High,Low,Close,Volume\n"
		for n := range zeros + 2 {
			text += fmt.Sprintf("2024-01-%02d,10,11,9,10,%d\n", n+1, 500*(n/zeros))
		}
		s := inspectText(t, "ACME.csv", text, history.Options{})
		if got := s.HasTradedVolume(0, s.Start+market.Timestamp(24*time.Hour)); got != want || !s.HasTradedVolume(0, s.End) {
			t.Errorf("with %d zeros: got %t for the first bar, want %t, and true for the last", zeros, got, want)
		}
	}
}

func TestDerivativesAndTheirMultipliers(t *testing.T) {
	const databento = "ts_event,rtype,publisher_id,instrument_id,action,side,price,size,symbol\n2024-01-12T00:00:00Z,0,"
	for _, tc := range []struct {
		name, text string
		derivative bool
		multiplier market.Factor
	}{
		{"x.csv", databento + "1,7,T,B,5000000000,1,ESH4\n", true, 0},
		{"x.csv", databento + "2,7,T,B,5000000000,1,MSFT\n", false, 0},
		{"x.csv", days(",Symbol", "10,ES=F", "10,ES=F"), true, 0},
		{"ES.csv", days(",Multiplier", "10,50", "10,50"), false, 50 * market.One},
		{"ACME.csv", days("", "10", "10"), false, 0},
	} {
		if y := inspectText(t, tc.name, tc.text, history.Options{}).Symbols[0]; y.Derivative != tc.derivative || y.Multiplier != tc.multiplier {
			t.Errorf("got %t and %s, want %t and %s, for\n%s", y.Derivative, y.Multiplier, tc.derivative, tc.multiplier, tc.text)
		}
	}
	s, err := history.Inspect(t.Context(), []string{recordings.History(t, "databento_ESU4_NQU4_ohlcv-1m.dbn.zst")}, history.Options{})
	if err != nil || !s.Symbols[0].Derivative || !s.Symbols[1].Derivative {
		t.Errorf("got %+v, %v; want two futures", s.Symbols, err)
	}
}
