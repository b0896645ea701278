package ordersize_test

import (
	"testing"

	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
)

func TestIntoBandMovesOnlyPricesThatStillExecute(t *testing.T) {
	const unit = market.Price(market.Unit)
	terms := ordersize.Terms{Tick: unit, Band: ordersize.Band{BuyLow: 5e8, BuyHigh: 12e8, SellLow: 8e8}}
	for _, c := range []struct {
		side                   market.Side
		tif                    market.TIF
		price, stop, mid, want market.Price // the reference is 1000; want 0 is a refusal
	}{
		{market.Sell, market.IOC, 792, 0, 880, 820},
		{market.Sell, market.GTC, 792, 0, 880, 820},
		{market.Sell, market.IOC, 730, 0, 810, 805},
		{market.Sell, market.IOC, 809, 0, 810, 809},
		{market.Sell, market.IOC, 789, 0, 790, 0},
		{market.Sell, market.GTC, 800, 0, 790, 800},
		{market.Sell, market.GTC, 9000, 0, 1000, 9000},
		{market.Sell, market.IOC, 700, 0, 0, 820},
		{market.Sell, market.GTC, 700, 0, 0, 0},
		{market.Sell, market.GTC, 780, 820, 1000, 810},
		{market.Sell, market.GTC, 780, 790, 1000, 0},
		{market.Buy, market.IOC, 1232, 0, 1120, 1180},
		{market.Buy, market.IOC, 1211, 0, 1210, 0},
		{market.Buy, market.GTC, 499, 0, 1000, 0},
		{market.Buy, market.GTC, 500, 0, 1000, 500},
	} {
		o := ordersize.Order{Side: c.side, TIF: c.tif, Price: c.price * unit, StopPrice: c.stop * unit}
		if got, ok := terms.IntoBand(o, 1000*unit, c.mid*unit); got != c.want*unit || ok == (c.want == 0) {
			t.Errorf("%s %s at %d, stop %d, market %d: got %v, %v; want %d", c.side, c.tif, c.price, c.stop, c.mid, got, ok, c.want)
		}
	}
}

func TestStopFitsOnlyWellInsideABandThatBindsIt(t *testing.T) {
	const unit = market.Price(market.One)
	band := ordersize.Band{BuyLow: market.One / 2, BuyHigh: 2 * market.One, SellLow: market.One / 2, SellHigh: 2 * market.One}
	for _, c := range []struct {
		side               market.Side
		stop, limit, quote market.Price
		binds              bool
		want               string
	}{
		{market.Sell, 300, 0, 100, true, ""}, // the market has passed it
		{market.Sell, 55, 0, 100, true, ""},
		{market.Sell, 54, 0, 100, true, "STOP_TOO_FAR"},
		{market.Sell, 54, 0, 0, true, ""},
		{market.Sell, 10, 0, 100, false, ""},
		{market.Sell, 10, 9, 100, false, "STOP_TOO_FAR"},
		{market.Buy, 190, 0, 100, true, ""},
		{market.Buy, 191, 0, 100, true, "STOP_TOO_FAR"},
	} {
		terms := ordersize.Terms{Band: band, BandBindsStops: c.binds}
		stop := ordersize.Order{Side: c.side, Qty: market.Unit, StopPrice: c.stop * unit, Price: c.limit * unit, Quote: c.quote * unit}
		if got := terms.FitStop(stop).StopReason(); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
