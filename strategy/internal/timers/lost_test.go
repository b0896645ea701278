package timers

import (
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/run"
)

func TestKeyNamesOnlyItsLongestSymbol(t *testing.T) {
	a, aapl := market.MustListed("SIM", "A"), market.MustListed("SIM", "AAPL")
	ts := Set{run: &run.State{Instruments: []market.Instrument{a, aapl}}}
	for _, c := range []struct {
		key  string
		of   market.Instrument
		want bool
	}{
		{"exit AAPL", aapl, false},
		{"exit AAPL", a, true},
		{"exit A", aapl, true},
		{"exit A", a, false},
		{"exit", a, false},
	} {
		if got := ts.namesAnother(c.key, c.of); got != c.want {
			t.Errorf("%q names another instrument than %s: got %t, want %t", c.key, c.of, got, c.want)
		}
	}
}
