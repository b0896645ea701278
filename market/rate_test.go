package market_test

import (
	"errors"
	"testing"

	"github.com/failshut/failshut/market"
)

func TestParseRate(t *testing.T) {
	for text, want := range map[string]market.Rate{
		"0.1%": 1_000_000, "10bps": 1_000_000, "0.001": 1_000_000, " 10 BP ": 1_000_000, "0": 0,
		"-0.025%": -250_000, "0.5bps": 50_000, "0.0000001%": 1, "9.99%": 99_900_000,
	} {
		if got, err := market.ParseRate(text); got != want || err != nil {
			t.Errorf("ParseRate(%q) = %d, %v, want %d", text, got, err, want)
		}
	}
	for text, want := range map[string]error{
		"": market.ErrSyntax, "%": market.ErrSyntax, "1e-3": market.ErrSyntax, "0,1%": market.ErrSyntax, "0.01s": market.ErrSyntax,
		"0.1": market.ErrInvalid, "10%": market.ErrInvalid, "-1000bps": market.ErrInvalid, "0.00000001%": market.ErrPrecision,
	} {
		if _, err := market.ParseRate(text); !errors.Is(err, want) {
			t.Errorf("ParseRate(%q): error %v, want %v", text, err, want)
		}
	}
}

func FuzzParseRate(f *testing.F) {
	for _, text := range []string{"0.1%", "-2.5bps", "0.001", "9223372036.854775807"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		r, err := market.ParseRate(text)
		if err != nil {
			return
		}
		if again, err := market.ParseRate(r.String()); again != r || err != nil || !r.Valid() {
			t.Errorf("%q is read as %s, which is read as %s (%v)", text, r, again, err)
		}
	})
}

func TestFeesAreRoundedAgainstTheTrader(t *testing.T) {
	fees := market.Fees{Maker: -market.BasisPoint, Taker: 10 * market.BasisPoint}
	for _, tt := range []struct {
		px         market.Price
		qty        market.Qty
		multiplier market.Factor
		maker      bool
		want       string
	}{
		{2_216_049_000, 100 * market.Unit, market.One, false, "0.2216049"},
		{4000e9, 2 * market.Unit, 50 * market.One, true, "-40"},
		{-5e9, market.Unit, market.One, false, "0.005"},
		{-5e9, market.Unit, market.One, true, "-0.0005"},
		{1, market.Unit, market.One, false, "0.000000001"},
		{1, market.Unit, market.One, true, "0"},
	} {
		got, err := fees.On(market.Contract{Multiplier: tt.multiplier}, tt.px, tt.qty, tt.maker)
		if err != nil || got.String() != tt.want {
			t.Errorf("%+v: fee = %s, %v", tt, got, err)
		}
	}
}
