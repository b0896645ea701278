package performance_test

import (
	"math"
	"reflect"
	"testing"

	"github.com/failshut/failshut/internal/backtest/performance"
	"github.com/failshut/failshut/market"
)

// The expected values come from empyrical's formulas, evaluated with Python's statistics module.
func TestStatisticsOfWeekdaysUse252Periods(t *testing.T) {
	tr := tracker(shares("A"))
	tr.Fill(fill(0, 5, 100, 0))
	for n, p := range []int64{100, 102, 101, 105, 104, 103, 108, 107, 110, 106, 111} {
		tr.Mark(monday+market.Timestamp(22+n+n/5*2)*day, 0, price(p)) // from January 22 to February 5
	}
	r := finish(t, tr)
	for name, v := range map[string][2]float64{
		"periods": {*r.PeriodsPerYear, 252}, "CAGR": {*r.CAGR, 2.4095158}, "volatility": {*r.Volatility, 0.2293857},
		"Sortino": {*r.Sortino, 12.2324754}, "Calmar": {*r.Calmar, 126.4995813},
		"January": {*r.MonthlyReturns["2024-01"], 0.035}, "February": {*r.MonthlyReturns["2024-02"], 1055.0/1035 - 1}, "2024": {*r.YearlyReturns["2024"], 0.055},
	} {
		if math.Abs(v[0]-v[1]) > 1e-6 {
			t.Errorf("%s is %v, want %v", name, v[0], v[1])
		}
	}
}

func TestPnLAndTripsOfEachStrategy(t *testing.T) {
	tr := tracker(shares("A"))
	for _, f := range []struct {
		strategy     string
		qty, at, fee int64
	}{{"a", 1, 10, 1}, {"a", 3, 14, 0}, {"b", -2, 14, 0}, {"a", -5, 16, 5}, {"b", 2, 16, 0}} {
		next := fill(0, f.qty, f.at, f.fee)
		next.Strategy = f.strategy
		tr.Fill(next)
	}
	tr.Mark(monday, 0, price(13))
	r := finish(t, tr, `"net_pnl":"5"`, `"profit_factor":1.75,"average_trade":"1.5"`)
	if s := r.Strategies; len(s) != 2 || s[0].NetPnL != money(9) || s[0].Fees != money(6) || s[1].NetPnL != money(-4) || s[1].Fills != 2 {
		t.Errorf("the strategies are %+v", s)
	}
	want := []performance.Trip{
		{Strategy: "a", Symbol: "A", Qty: 4, Entry: 13, Exit: 16, PnL: money(7)},
		{Strategy: "b", Symbol: "A", Qty: -2, Entry: 14, Exit: 16, PnL: money(-4)},
		{Strategy: "a", Symbol: "A", Open: true, Qty: -1, Entry: 16, PnL: money(2)},
	}
	if !reflect.DeepEqual(r.Curves.Trips, want) {
		t.Errorf("the round trips are %+v, want %+v", r.Curves.Trips, want)
	}
}
