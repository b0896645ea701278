package stoplevels

import (
	"os"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/util/records"
	"github.com/failshut/failshut/market"
)

func TestReleasedLevelsLoad(t *testing.T) {
	text, err := os.ReadFile("../../../testdata/027794f9/stoplevels.txt")
	if err != nil {
		t.Fatal(err)
	}
	key, value, _ := strings.Cut(string(text), "\n")
	s := &Store{Account: "A1", Records: records.NewMemory(), Trusted: func() bool { return true }}
	if _, err := s.Records.Set(t.Context(), key, value, records.Any); err != nil {
		t.Fatal(err)
	}
	want := []Level{{
		Strategy: "keeper1", Instrument: market.MustListed("SIM", "BOLT"), Side: market.Sell, TIF: market.GTC,
		Qty: 3 * market.Unit, Stop: 30e9, ReduceOnly: true, Net: 3 * market.Unit, Order: "2000001000000004",
	}}
	if got := s.Load(); !got.equal(State{Levels: want}) {
		t.Errorf("levels = %+v, want %+v", got, want)
	}
}
