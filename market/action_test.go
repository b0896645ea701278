package market_test

import (
	"math"
	"testing"

	"github.com/failshut/failshut/market"
)

func TestCorporateActionConvertsOrders(t *testing.T) {
	type terms struct {
		qty         market.Qty
		limit, stop market.Price
	}
	c := market.Contract{Tick: 0.01e9, Lot: market.Unit}
	split, dividend := market.CorporateAction{NewShares: 3, OldShares: 2}, market.CorporateAction{Dividend: 0.125e9}
	for name, tc := range map[string]struct {
		action   market.CorporateAction
		side     market.Side
		in, want terms
	}{
		"split, buy limit":     {split, market.Buy, terms{101e9, 100e9, 0}, terms{151e9, 66.66e9, 0}},
		"split, sell limit":    {split, market.Sell, terms{100e9, 101e9, 0}, terms{150e9, 67.34e9, 0}},
		"split, sell stop":     {split, market.Sell, terms{100e9, 97e9, 100e9}, terms{150e9, 64.66e9, 66.66e9}},
		"split, buy stop":      {split, market.Buy, terms{100e9, 0, 101e9}, terms{150e9, 0, 67.34e9}},
		"dividend, buy limit":  {dividend, market.Buy, terms{100e9, 50e9, 0}, terms{100e9, 49.87e9, 0}},
		"dividend, sell stop":  {dividend, market.Sell, terms{100e9, 0, 50e9}, terms{100e9, 0, 49.87e9}},
		"dividend, sell limit": {dividend, market.Sell, terms{100e9, 50e9, 0}, terms{100e9, 50e9, 0}},
		"dividend, buy stop":   {dividend, market.Buy, terms{100e9, 0, 50e9}, terms{100e9, 0, 50e9}},
		"at least one tick":    {dividend, market.Buy, terms{1e9, 0.1e9, 0}, terms{1e9, 0.01e9, 0}},
		"less than a lot":      {market.CorporateAction{NewShares: 1, OldShares: 20}, market.Buy, terms{19e9, 1e9, 0}, terms{0, 20e9, 0}},
	} {
		var got terms
		if got.qty, got.limit, got.stop = tc.action.Order(c, tc.side, tc.in.qty, tc.in.limit, tc.in.stop); got != tc.want {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}

func TestCorporateActionAdjustsHistory(t *testing.T) {
	a := market.CorporateAction{NewShares: 3, OldShares: 1, Dividend: 2e9, Close: 100e9}
	if p, q := a.Price(50e9), a.Qty(-7e9); p != 16.333333333e9 || q != -21e9 {
		t.Errorf("got a price of %s and a quantity of %s, want 16.333333333 and -21", p, q)
	}
	if q := a.Qty(math.MaxInt64 / 2); q != math.MaxInt64 {
		t.Errorf("got %s after an overflow, want the largest quantity", q)
	}
}
