package sim

import (
	"bytes"
	"testing"

	"github.com/failshut/failshut/market"
)

func TestInputLogKeepsCarriedProceeds(t *testing.T) {
	want, err := market.ParseNotional("-1234.000000005")
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	if err := NewInputLog(&file).write(1, Open{Carried: &Carryover{Proceeds: amounts{"A1": want}}}); err != nil {
		t.Fatal(err)
	}
	var got market.Notional
	for told, err := range ReadInputs(&file) {
		if err != nil {
			t.Fatal(err)
		}
		got = told.In.(Open).Carried.Proceeds["A1"]
	}
	if got != want {
		t.Errorf("proceeds = %s, want %s", got, want)
	}
}
