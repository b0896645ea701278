package binance

import (
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/binance/binancetest"
)

func TestCommissionIsTheAccountsOrElseTheStandard(t *testing.T) {
	for account, want := range map[string][2]market.Rate{
		`{"commissionRates":{"maker":"0.00090000","taker":"0.00150000"}}`: {900_000, 1_500_000},
		`{"commissionRates":{"maker":"0.00000000","taker":7}}`:            {1_000_000, 1_000_000},
		`{}`: {1_000_000, 1_000_000},
	} {
		var c conn
		c.commission.Store(new(testDecoder.commission([]byte(account))))
		if got := [2]market.Rate{c.Commission(true), c.Commission(false)}; got != want {
			t.Errorf("%s: got %v, want %v", account, got, want)
		}
	}
}

func TestCommissionIsReadWithTheInstruments(t *testing.T) {
	withMock(t, binancetest.Config{}, func(t *testing.T, f *fixture) {
		c := f.logon().(*conn)
		must(c.Instruments(f.ctx()))
		if got := c.commission.Load(); got == nil || got.Taker != market.Percent/10 {
			t.Errorf("got the rates %v, want those of the mock", got)
		}
	})
}
