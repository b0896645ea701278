package exec

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/target"
)

// This file supports package strategytest, which compares a restart with a pause of the same
// length. These methods make a paused run lose what a restart would lose. A live node never calls
// them.

// RoleOf reports whether the order d in i belongs to a Rest, or is the exit of a bracket. The shell
// calls it for strategytest.
func (x *Executor) RoleOf(i market.Instrument, d risk.Cause) (rest, exit bool) {
	a := x.goalOf(i, d)
	return a != nil && !a.isTarget(), x.brackets.WithExit(i, d) != nil
}

// ForgetRests ends each Rest without cancelling its order, which the next one adopts. The shell
// calls it at the end of a pause.
func (x *Executor) ForgetRests() {
	for _, i := range x.run.Instruments {
		for side, a := range x.goalsOf(i) {
			if a == nil || side == 0 { // 0 is the slot of the target
				continue
			}
			if a.hasOrder() {
				x.run.Blotter.Release(a.order)
			}
			x.run.Scheduler.Cancel(a.key)
			x.goalSets.Of(i).goalSet[side] = nil
		}
	}
}

// ForgetQuotes drops the quote of each target's latest order, which a restart does not keep. On
// bars, an order that was lost is then retried at once, and so still fills in the next bar. The
// shell calls it at the end of a pause.
func (x *Executor) ForgetQuotes() {
	for _, i := range x.run.Instruments {
		if a := x.goalsOf(i)[targetSlot]; a != nil {
			a.target().SentAt = target.Touch{}
		}
	}
}
