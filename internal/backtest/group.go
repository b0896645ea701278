package backtest

import (
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/util/handlers"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// warmUpInStep returns the time at which the node must be ready. If the strategies can exchange
// signals, that is the start of their warm-up data. Each then replays its files by the clock, so a
// subscriber gets every warm-up signal, and none before its own data of that time.
func (d *Data) warmUpInStep(r *runner) market.Timestamp {
	all, origin := r.plan.Strategies, d.Start
	if len(all) < 2 || !slices.ContainsFunc(all, subscribes) {
		return origin
	}
	earliest := r.result.End - market.Timestamp(maxSpan) // what precedes it is replayed at the start
	for i := range all {
		if events := all[i].Bars.Warmup; len(events) > 0 {
			origin = min(origin, max(startOfEvent(events[0]), earliest))
		}
	}
	if origin < d.Start {
		for i := range all {
			all[i].Bars.WarmupUntil = r.result.Start
		}
	}
	return origin
}

func subscribes(p nodeplan.StrategyPlan) bool {
	user, _ := p.Fresh() // Data.deaf has reported the error
	return handlers.Has[strategy.SignalHandler](user)
}

// startOfEvent returns the time at which a row of warm-up data begins.
func startOfEvent(e feeds.Event) (start market.Timestamp) {
	switch e := e.(type) {
	case feeds.Bar:
		start = e.Start
	case feeds.Trade:
		start = e.Recv
	case feeds.Quote:
		start = e.Recv
	}
	return start
}
