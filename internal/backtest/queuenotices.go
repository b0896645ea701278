package backtest

import (
	"fmt"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// delayingLimits are the limits that can hold a queued target until a later bar.
var delayingLimits = []struct {
	code risk.Code
	name string
}{
	{risk.CodeOpenOrders, "max_open_orders"},
	{risk.CodeRepeatExecution, "max_repeat_executions"},
	{risk.CodeLiveValue, "max_live_notional"},
	{risk.CodeNotionalLimit, "max_long_notional or max_short_notional"},
	{risk.CodeGrossLimit, "max_gross"},
	{risk.CodeCredit, "credit"},
}

func (t *tally) noteHeld(_, reason string) {
	if t.heldBy == nil {
		t.heldBy = map[string]uint64{}
	}
	t.held = reason
	t.heldBy[reason]++
}

// noteQueues adds to the result what delayed or reduced the strategies' queued targets.
func (r *runner) noteQueues() {
	if n := r.tally.heldBy[strategy.ReasonCash]; n > 0 {
		r.result.Notices = append(r.result.Notices, fmt.Sprintf("purchases by weight that were reduced to the strategy's cash: %d", n))
	}
	if h, ok := r.channel.(*historyChannel); !ok || h.data.Kind != history.Bars {
		return
	}
	for _, l := range delayingLimits {
		if r.tally.heldBy[string(l.code)] > 0 {
			r.result.Warnings = append(r.result.Warnings, fmt.Sprintf("Targets waited for the limit %s, so some may have filled at a later "+
				"open. On bars, an order counts against the limits until the next bar ends. Raise the limit in the node file.", l.name))
		}
	}
}
