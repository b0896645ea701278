package stoplevels

import (
	"os"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/util/records"
	"github.com/failshut/failshut/market"
)

func loadReleased(t *testing.T, release string) State {
	t.Helper()
	text, err := os.ReadFile("../../../testdata/" + release + "/stoplevels.txt")
	if err != nil {
		t.Fatal(err)
	}
	key, value, _ := strings.Cut(string(text), "\n")
	s := &Store{Account: "A1", Records: records.NewMemory(), Trusted: func() bool { return true }}
	if _, err := s.Records.Set(t.Context(), key, value, records.Any); err != nil {
		t.Fatal(err)
	}
	return s.Load()
}

func TestReleasedLevelsLoad(t *testing.T) {
	bolt := market.MustListed("SIM", "BOLT")
	for release, want := range map[string]State{
		"027794f9": {Levels: []Level{{
			Strategy: "keeper1", Instrument: bolt, Side: market.Sell, TIF: market.GTC,
			Qty: 3 * market.Unit, Stop: 30e9, ReduceOnly: true, Net: 3 * market.Unit, Order: "2000001000000004",
		}}},
		"26824195": {
			Levels: []Level{{
				Strategy: "keeper1", Instrument: bolt, Side: market.Sell, TIF: market.GTC,
				Qty: 3 * market.Unit, Stop: 30e9, ReduceOnly: true, Net: 3 * market.Unit, Adding: 2 * market.Unit, Order: "1001A7M000000002",
			}},
			Orders: []Order{{ID: "1001A7M000000003", Instrument: bolt, Side: market.Buy, Open: 2 * market.Unit}},
		},
	} {
		if got := loadReleased(t, release); !got.equal(want) {
			t.Errorf("%s: state = %+v, want %+v", release, got, want)
		}
	}
}
