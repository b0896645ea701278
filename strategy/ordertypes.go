package strategy

import (
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// Routing describes what a strategy's account and venue support.
type Routing struct {
	// Replace lets Rest and brackets amend their orders instead of cancelling and resending them.
	Replace bool
	// Unpriced is set in a backtest on history files, where each order waits for the next price.
	// Target then reverses a position with one order.
	Unpriced bool
	// SetExits journals the levels of a bracket; see [orders.SetExits]. It must not block. If it is
	// nil, brackets do not survive a restart.
	SetExits func(entry risk.Cause, to orders.Exits) error
}

// orderState is the shell's state for brackets and order warnings.
type orderState struct {
	onBars bool // the feed delivers bars, so the venue trades on them too
}

func (s *shell) hasGoals() bool { return len(s.goals) > 0 }

func (s *shell) trackOrder(e *orders.Event, _ bool) bool {
	_, _, replace := replaceOutcome(e)
	return replace
}

func (s *shell) restoreBrackets([]orders.Bracket) {}
