package exec

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/target"
)

// RoleOf implements shell.RoleOf.
func (x *Executor) RoleOf(i market.Instrument, d risk.Cause) (rest, exit bool) {
	a := x.goalOf(i, d)
	return a != nil && a.key.Side != 0, x.brackets.WithExit(i, d) != nil
}

// ForgetRests ends each Rest without cancelling its order, which the next one adopts.
func (x *Executor) ForgetRests() {
	for _, i := range x.run.Instruments {
		for side, a := range x.goalsOf(i) {
			if a == nil || side == 0 {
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

// ForgetQuotes drops the quote of each target's latest order, which a restart does not keep. On bars, an
// order that was lost is then retried at once, and so still fills in the next bar.
func (x *Executor) ForgetQuotes() {
	for _, i := range x.run.Instruments {
		if a := x.goalsOf(i)[0]; a != nil {
			a.target().SentAt = target.Touch{}
		}
	}
}
