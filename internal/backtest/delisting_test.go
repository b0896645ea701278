package backtest_test

import (
	"fmt"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func TestDelistingClosesThePositionAndEndsItsStop(t *testing.T) {
	prices := []string{
		"1 GONE 100 100", "1 STAY 50 50", "2 GONE 100 102", "2 STAY 50 50", "3 STAY 50 50", "4 STAY 50 50", "5 STAY 50 50", "6 STAY 50 50",
	}
	for _, sign := range []int{1, -1} {
		for name, enter := range map[string]func(mirror){
			"target":  func(m mirror) { m.target(10, strategy.Protect(m.price(90))) },
			"bracket": func(m mirror) { m.enter(10, strategy.StopLoss(m.price(90)), strategy.TakeProfit(m.price(120))) },
		} {
			t.Run(fmt.Sprint(name, sign), func(t *testing.T) {
				var cash string
				s := scriptSettings(t, func(c *strategy.Context, day int, b feeds.Bar) {
					gone := mirror{c, instrumentNamed(c, "GONE"), sign}
					if day == 1 && b.Instrument == gone.i {
						enter(gone)
					} else if day == 4 {
						gone.target(5)
					}
					left, err := c.Cash()
					cash = fmt.Sprint(left, " ", c.Position(gone.i).Qty, " ", err)
				})
				s.Cash = money(t, "10000")
				result, p := run(t, dailyBars(t, prices...), s)
				sides := map[int][2]string{1: {"buy", "sell"}, -1: {"sell", "buy"}}[sign]
				scenario.Want(t, p.texts(), "2024-01-02T00:00 "+sides[0]+" 10 at 100", "2024-01-03T00:00 "+sides[1]+" 10 at 102")
				wantCounts(t, "rejects", result.RejectedBy, map[string]uint64{"delisted": 1})
				if want := fmt.Sprint(10000+20*sign, " 0 <nil>"); cash != want || result.Open != 0 || len(result.Failures) > 0 {
					t.Errorf("cash and position %s, %d open orders, failures %v; want %s and none", cash, result.Open, result.Failures, want)
				}
				if e := result.Loose.Ended; len(e) != 1 || e[0].Position != market.Qty(10*sign)*market.Unit {
					t.Errorf("ended = %v, want GONE with its position", e)
				}
			})
		}
	}
}

func TestDelistingClosesThePositionOfEachStrategy(t *testing.T) {
	s := withWideNodeFile(t, stepSettings(t, buyTenOfEach), 2, "[{name: a, use: script, account: A1}, {name: b, use: script, account: A1}]")
	result, p := run(t, file(t, "Date,Symbol,Close", "2024-01-01,S0000,10", "2024-01-01,S0001,10", "2024-01-02,S0000,10", "2024-01-02,S0001,12",
		"2024-01-03,S0000,10", "2024-01-04,S0000,10"), s)
	scenario.Want(t, p.trades(), "S0000 buy 10 at 10", "S0000 buy 10 at 10", "S0001 buy 10 at 12", "S0001 buy 10 at 12", "S0001 sell 10 at 12", "S0001 sell 10 at 12")
	if e := result.Loose.Ended; len(e) != 1 || e[0].Position != 20*market.Unit || len(result.Trips) > 0 {
		t.Errorf("ended = %v, trips = %v; want 20 shares and no trip", e, result.Trips)
	}
}

func TestSymbolThatOutlastsThePeriodIsNotDelisted(t *testing.T) {
	s := stepSettings(t, buyTenOfEach)
	s.Until = market.StampOf(start.AddDate(0, 0, 4))
	result, p := run(t, dailyBars(t, "1 AAA 10 10", "1 BBB 10 10", "2 AAA 10 10", "2 BBB 10 10", "3 AAA 10 10", "4 AAA 10 10", "9 BBB 10 10"), s)
	if scenario.Want(t, p.trades(), "AAA buy 10 at 10", "BBB buy 10 at 10"); len(result.Loose.Ended) > 0 {
		t.Errorf("ended = %v, want none", result.Loose.Ended)
	}
}
