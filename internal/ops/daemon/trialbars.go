package daemon

import (
	"slices"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// simulatedBars is the default bar length on an in-process exchange. Its prices are random, so
// longer bars would only delay a strategy's first order.
const simulatedBars = 200 * time.Millisecond

// shortenBars sets the bar length of the strategies that trade only on simulated exchanges, and
// reports it.
func shortenBars(plan *nodeplan.Plan, venues []config.Venue, progress func(format string, args ...any)) {
	for i := range plan.Strategies {
		s := &plan.Strategies[i]
		length := trialBarsOf(s, venues)
		if length == 0 {
			continue
		}
		if user, err := s.Fresh(); err == nil && strategy.NeedsOf(user).Bars {
			s.Bars.Interval = length
			progress("strategy %s: bars last %v on the simulated exchange", s.Name, length)
		}
	}
}

// trialBarsOf returns the longest bar length that the venues of s give it, or 0 if one gives none.
func trialBarsOf(s *nodeplan.StrategyPlan, venues []config.Venue) (longest time.Duration) {
	for _, v := range venues {
		switch {
		case !slices.ContainsFunc(s.Contracts, func(c market.Contract) bool { return c.Instrument.Venue() == v.Name }):
		case v.TrialBars != 0 && len(s.Bars.Warmup) == 0:
			longest = max(longest, v.TrialBars)
		case v.Kind == kindSim && s.Bars.Interval == 0:
			longest = max(longest, simulatedBars)
		default:
			return 0
		}
	}
	return longest
}
