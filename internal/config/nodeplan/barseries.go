package nodeplan

import (
	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// seriesOf describes the data that the files have for each of the strategy's instruments.
func (s *StrategyPlan) seriesOf(files *history.Summary) map[market.Instrument]strategy.BarSeries {
	type listing struct {
		venue  market.Venue // empty for any
		symbol market.Symbol
	}
	listed := make(map[listing]strategy.BarSeries, len(files.Symbols))
	for _, x := range files.Symbols {
		listed[listing{x.Venue, x.Symbol}] = strategy.BarSeries{Length: x.Interval, Zone: x.Zone}
	}
	out := make(map[market.Instrument]strategy.BarSeries, len(s.Contracts))
	for _, k := range s.Contracts {
		i := k.Instrument
		series, ok := listed[listing{i.Venue(), i.Symbol()}]
		if !ok {
			series = listed[listing{"", i.Symbol()}]
		}
		out[i] = series
	}
	return out
}
